//! Repeatable schedules: shuttle decides which thread runs, and prints the schedule of a failure for
//! `shuttle::replay`. The tested code uses the locks, atomics and threads of shuttle.

use linearizable::{Counter, FetchAdd, Recorder, assert_linearizable};
use shuttle::sync::Mutex;
use shuttle::{check_random_with_seed, thread};

const SEED: u64 = 1;
const SCHEDULES: usize = 100;

/// Lets two clients add to a counter.
fn test(fetch_add: fn(&Mutex<i64>) -> i64) {
    let (count, record) = (Mutex::new(0), Recorder::new(Counter));
    thread::scope(|s| {
        for _ in 0..2 {
            s.spawn(|| record.client().call(FetchAdd(1), || fetch_add(&count)));
        }
    });
    assert_linearizable!(record);
}

#[test]
fn a_locked_counter_is_linearizable() {
    let fetch_add = |count: &Mutex<i64>| {
        let mut count = count.lock().unwrap();
        *count += 1;
        *count - 1
    };
    check_random_with_seed(move || test(fetch_add), SEED, SCHEDULES);
}

#[test]
#[should_panic(expected = "fetch_add(1) returned 0, but had to return 1")]
fn a_schedule_that_loses_an_update_is_found() {
    let fetch_add = |count: &Mutex<i64>| {
        let old = *count.lock().unwrap();
        *count.lock().unwrap() = old + 1;
        old
    };
    check_random_with_seed(move || test(fetch_add), SEED, SCHEDULES);
}
