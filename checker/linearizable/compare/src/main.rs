//! Compares `linearizable` with `porcupine-rs` and `todc-utils`: the lines of code for the same test, and the
//! time to check the same queue histories.
//!
//! `cargo run --release registers` instead compares `checker` with these crates, on register histories. A
//! further argument selects the rows whose names contain it.
//!
//! The histories are converted to each checker's types before the clock starts, and all verdicts must agree.
//!
//! Read next: `same_test` for the tests, `histories` for the queues, `registers` for the registers.

mod histories;
mod registers;
mod same_test;

use histories::{Call, exchange_responses, for_linearizable, for_porcupine, for_todc, random};
use linearizable::Queue;
use linearizable_core::{Limits, check_calls};
use porcupine_rs::check_operations;
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;
use same_test::todc;
use std::hint::black_box;
use std::time::{Duration, Instant};
use todc_utils::{History, WGLChecker};

/// Number of measurements; the median is printed.
const ROUNDS: usize = 5;

fn main() {
    let mut arguments = std::env::args().skip(1);
    match arguments.next().as_deref() {
        None => compare_queues(),
        Some("registers") => registers::run(&arguments.next().unwrap_or_default()),
        Some(_) => eprintln!("usage: cargo run --release [registers [FILTER]]"),
    }
}

fn compare_queues() {
    same_test::run();
    let columns = ["linearizable", "porcupine-rs", "todc-utils"];
    println!(
        "\n{:36} {:>12} {:>16} {:>18}",
        "milliseconds", columns[0], columns[1], columns[2]
    );
    for (histories, calls) in [(10_000, 12), (200, 100)] {
        for are_exchanged in [false, true] {
            let mut rng = ChaCha8Rng::seed_from_u64(1);
            let draw = |_| {
                let mut history = random(&mut rng, calls);
                if are_exchanged {
                    exchange_responses(&mut history, &mut rng);
                }
                history
            };
            let drawn: Vec<Vec<Call>> = (0..histories).map(draw).collect();
            let kind = if are_exchanged {
                "responses exchanged"
            } else {
                "legal"
            };
            measure(&format!("{histories} of {calls} calls, {kind}"), &drawn);
        }
    }
}

fn measure(name: &str, drawn: &[Vec<Call>]) {
    let calls: Vec<_> = drawn.iter().map(|calls| for_linearizable(calls)).collect();
    let operations: Vec<_> = drawn.iter().map(|calls| for_porcupine(calls)).collect();
    let mut times: [Vec<Duration>; 3] = Default::default();
    for _ in 0..ROUNDS {
        // `todc-utils` consumes its histories, so build them again in each round.
        let histories = drawn.iter().map(|calls| History::from_actions(for_todc(calls)));
        let histories: Vec<History<todc::Call>> = histories.collect();
        let check = |calls| check_calls(&Queue::<u32>::default(), calls, &Limits::default()).is_legal();
        let ours: Vec<bool> = timed(&mut times[0], || calls.iter().map(check).collect());
        let porcupine: Vec<bool> = timed(&mut times[1], || {
            operations
                .iter()
                .map(|operations| check_operations(operations))
                .collect()
        });
        let todc: Vec<bool> = timed(&mut times[2], || {
            histories
                .into_iter()
                .map(WGLChecker::<todc::Queue>::is_linearizable)
                .collect()
        });
        assert!(ours == porcupine && ours == todc, "{name}: the verdicts differ");
    }
    let [ours, porcupine, todc] = times.map(median);
    let (times_porcupine, times_todc) = (porcupine / ours, todc / ours);
    println!(
        "{name:36} {ours:12.2} {porcupine:8.2} ({times_porcupine:4.1}x) {todc:10.2} ({times_todc:4.1}x)"
    );
}

fn timed<T>(times: &mut Vec<Duration>, work: impl FnOnce() -> T) -> T {
    let began = Instant::now();
    let result = black_box(work());
    times.push(began.elapsed());
    result
}

/// The median in milliseconds.
fn median(mut times: Vec<Duration>) -> f64 {
    times.sort_unstable();
    times[times.len() / 2].as_secs_f64() * 1e3
}
