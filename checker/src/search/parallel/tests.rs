//! The same history has the same analysis with any number of threads and at any speed.

use super::search_each;
use crate::proof::explain::explain;
use crate::proof::format::Subject;
use crate::search::frontier;
use crate::tests::register::BYTE_REGISTER;
use crate::{Analysis, Budget, CallOf, Calls, Limit, Limits, Model, SearchResult, SequentialSpec, Settings};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use std::sync::Barrier;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

fn with_threads<T: Send>(threads: usize, work: impl FnOnce() -> T + Send) -> T {
    let pool = rayon::ThreadPoolBuilder::new().num_threads(threads).build();
    pool.unwrap().install(work)
}

#[test]
fn searches_that_only_fit_one_at_a_time_are_repeated_alone() {
    let budget = Budget::new(&Limits {
        time: None,
        memory_bytes: Some(100),
    });
    let (searches, both) = (AtomicUsize::new(0), Barrier::new(2));
    let search = |object: usize, budget: &Budget| {
        let mut account = budget.account();
        account.add_states(1);
        let result = account.set_held_bytes(60 + object);
        // The first two searches hold their memory at the same time.
        if searches.fetch_add(1, Relaxed) < 2 {
            both.wait();
        }
        result
    };
    let results = with_threads(2, || search_each(2, 1, &budget, |_| None, search, Some));
    assert_eq!(results, [Ok(()), Ok(())]);
    assert_eq!(
        (searches.into_inner(), budget.peak_bytes(), budget.states()),
        (3, 61, 2)
    );
    let too_large = |_, budget: &Budget| budget.account().set_held_bytes(101);
    assert_eq!(
        search_each(1, 1, &budget, |_| None, too_large, Some),
        [Err(Limit::Memory)]
    );
}

/// Registers with three values and four clients. Some reads return a random value.
fn faulty_registers(keys: usize, rounds: usize) -> history::History {
    let mut rng = ChaCha8Rng::seed_from_u64(1);
    let mut lines = String::new();
    for key in 0..keys {
        let mut current = 0;
        for round in 0..rounds {
            let mut completions = String::new();
            for process in 0..4 {
                let is_write = round == 0 || rng.random_bool(0.3);
                let other = rng.random_range(0..3);
                let value = if is_write || rng.random_bool(0.2) {
                    other
                } else {
                    current
                };
                let (f, argument) = if is_write {
                    ("write", value.to_string())
                } else {
                    ("read", "null".to_owned())
                };
                current = if is_write { value } else { current };
                let common = format!(r#""process":{process},"f":"{f}","key":{key}"#);
                lines += &format!("{{{common},\"type\":\"invoke\",\"value\":{argument}}}\n");
                completions += &format!("{{{common},\"type\":\"ok\",\"value\":{value}}}\n");
            }
            lines += &completions;
        }
    }
    history::read_bytes(lines.as_bytes()).unwrap()
}

fn without_timings(mut analysis: Analysis) -> String {
    analysis.stats.took = Duration::ZERO;
    for violation in &mut analysis.violations {
        violation.shrink.took = Duration::ZERO;
    }
    format!("{analysis:#?}")
}

#[test]
fn the_analysis_is_the_same_with_any_number_of_threads() {
    let history = faulty_registers(8, 10);
    let [one, four] =
        [1, 4].map(|threads| with_threads(threads, || crate::check(&history, Model::CasRegister).unwrap()));
    assert!(
        one.keys.invalid > 2 && !one.reached_time_limit(),
        "{:?}",
        one.keys
    );
    assert_eq!(without_timings(one), without_timings(four));
}

#[test]
fn the_first_malformed_key_is_reported() {
    let line = |key, kind| {
        format!("{{\"process\":0,\"type\":\"{kind}\",\"f\":\"enqueue\",\"key\":{key},\"value\":null}}\n")
    };
    let lines: String = (0..1_000)
        .map(|key| line(key, "invoke") + &line(key, "ok"))
        .collect();
    let history = history::read_bytes(lines.as_bytes()).unwrap();
    let error = with_threads(4, || Model::Queue.check(&history, &Settings::default())).unwrap_err();
    assert!(error.to_string().starts_with("event 0:"), "{error}");
}

/// A register that stalls in its first search, as on an overloaded machine.
struct Stalling(AtomicBool);

impl SequentialSpec for Stalling {
    type Input = Option<u8>;
    type Output = u8;
    type State = u8;

    fn initial(&self) -> u8 {
        BYTE_REGISTER.initial()
    }

    fn step(&self, state: &u8, input: &Option<u8>, output: Option<&u8>) -> Option<u8> {
        BYTE_REGISTER.step(state, input, output)
    }

    fn is_pure(&self, input: &Option<u8>, output: Option<&u8>) -> bool {
        BYTE_REGISTER.is_pure(input, output)
    }

    fn search(&self, calls: &[CallOf<Self>], budget: &Budget) -> SearchResult {
        if self.0.swap(false, Relaxed) {
            std::thread::sleep(Duration::from_millis(400));
        }
        if budget.is_late() {
            SearchResult::not_begun(Limit::Time, calls)
        } else {
            frontier::search(self, calls, budget)
        }
    }
}

#[test]
fn a_stall_does_not_change_the_explanation() {
    let mut calls = Calls::new();
    for (input, output) in [(Some(1), 0), (Some(2), 0)]
        .into_iter()
        .chain([(None, 2); 20])
        .chain([(None, 1)])
    {
        let call = calls.invoke(input);
        calls.ok(call, output);
    }
    let calls = calls.as_slice();
    let suspects: Vec<u32> = (0..calls.len() as u32).collect();
    let subject = Subject {
        states_rule: true,
        history: None,
        key: 0,
        name: "x".to_owned(),
    };
    let [idle, stalled] = [false, true].map(|stalls| {
        let budget = Budget::new(&Limits::default());
        let mut violation = explain(&Stalling(stalls.into()), &subject, calls, &suspects, &budget).unwrap();
        violation.shrink.took = Duration::ZERO;
        violation
    });
    assert_eq!(idle, stalled);
}
