//! Tests the memory use of the search and its report at a limit. Its verdicts are compared with brute force
//! in `checker/src/tests/random.rs`.

use super::*;
use crate::test_register::TestRegister;
use crate::{Calls, Limits};
use std::time::Duration;

/// A set of numbered items that only grows.
struct GrowingSet;

impl SequentialSpec for GrowingSet {
    type Input = u32;
    type Output = ();
    type State = u64;

    fn initial(&self) -> u64 {
        0
    }

    fn step(&self, items: &u64, item: &u32, _: Option<&()>) -> Option<u64> {
        Some(items | 1 << item)
    }
}

/// Three sequential additions, then `unknown` additions with an unknown outcome, then fourteen concurrent
/// additions. Also returns the event at which the first of the fourteen completes.
fn fourteen_concurrent_calls(unknown: u32) -> (Calls<u32, ()>, u32) {
    let mut calls = Calls::new();
    for item in 0..3 {
        let call = calls.invoke(item);
        calls.ok(call, ());
    }
    for item in 0..unknown {
        calls.invoke(3 + item);
    }
    let open: Vec<_> = (0..14).map(|item| calls.invoke(40 + item)).collect();
    for call in open {
        calls.ok(call, ());
    }
    let first = calls.as_slice()[(3 + unknown) as usize].complete;
    (calls, first)
}

#[test]
fn a_search_that_reaches_a_limit_reports_its_progress() {
    for (unknown, named) in [(0, 14), (2, 16), (22, 20)] {
        let (calls, event) = fourteen_concurrent_calls(unknown);
        let memory = Limits {
            time: None,
            memory_bytes: Some(100_000),
        };
        let time = Limits {
            time: Some(Duration::ZERO),
            memory_bytes: None,
        };
        for (limit, limits) in [(Limit::Memory, memory), (Limit::Time, time)] {
            let SearchResult::Unknown(unfinished) =
                search(&GrowingSet, calls.as_slice(), &Budget::new(&limits))
            else {
                panic!("{limits:?} does not suffice for thousands of configurations");
            };
            assert_eq!(
                (unfinished.limit, unfinished.placed, unfinished.of),
                (limit, 3, 17),
                "{unfinished:?}"
            );
            assert_eq!(unfinished.event, event);
            assert!(unfinished.width > 0);
            // Expect the calls after the first three; calls with an unknown outcome are listed first.
            assert_eq!(unfinished.open, (3..3 + named).collect::<Vec<u32>>());
        }
    }
}

#[test]
fn memory_and_configurations_grow_as_expected() {
    let (calls, _) = fourteen_concurrent_calls(0);
    let budget = Budget::new(&Limits::default());
    assert!(search(&GrowingSet, calls.as_slice(), &budget).is_legal());
    // One configuration per subset of the fourteen calls.
    let (sets, each) = (1 << 14, budget.peak_bytes() >> 14);
    assert!(
        (64..=1024).contains(&each),
        "{each} bytes for each of {sets} sets"
    );
    // Each configuration is reached by at most fourteen calls.
    let states = budget.states();
    assert!((sets - 1..=sets * 14).contains(&states), "{states} states");
}

#[test]
fn paths_without_configurations_are_freed() {
    const ROUNDS: usize = 300;
    let mut calls = Calls::new();
    for round in 0..ROUNDS as u32 {
        let writes: Vec<_> = (0..6).map(|number| calls.invoke(Some(number))).collect();
        for write in writes {
            calls.ok(write, 0);
        }
        let read = calls.invoke(None);
        calls.ok(read, round % 6);
    }
    let budget = Budget::new(&Limits::default());
    let result = search(&TestRegister::<u32>::default(), calls.as_slice(), &budget);
    let SearchResult::Legal { order } = result else {
        panic!("the history is legal");
    };
    assert_eq!(order.len(), calls.as_slice().len());
    // A round has seven calls and about two hundred configurations; one configuration is kept.
    let each = budget.peak_bytes() / ROUNDS;
    assert!(each < 7 * 100, "{each} bytes a round");
}

#[test]
fn sequential_calls_are_decided() {
    let check = |output: u32| {
        let mut calls = Calls::new();
        for (input, output) in [(Some(1), 0), (None, output)] {
            let call = calls.invoke(input);
            calls.ok(call, output);
        }
        let result = search(
            &TestRegister::<u32>::default(),
            calls.as_slice(),
            &Budget::new(&Limits::default()),
        );
        (result.is_legal(), result.is_illegal())
    };
    assert_eq!((check(1), check(2)), ((true, false), (false, true)));
}

#[test]
fn concurrent_reads_take_linear_time() {
    const READS: usize = 400_000;
    let mut calls = Calls::new();
    let open: Vec<_> = (0..READS).map(|_| calls.invoke(None)).collect();
    for read in open {
        calls.ok(read, 0);
    }
    let budget = Budget::new(&Limits::default()).at_most_steps(10 * READS as u64);
    let result = search(&TestRegister::<u32>::default(), calls.as_slice(), &budget);
    assert!(result.is_legal(), "{result:?}");
}
