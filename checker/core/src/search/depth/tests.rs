//! Tests that the search finds an order for each legal history and that the order is legal, that the search
//! gives up when stuck, and how it reports a limit.

use super::*;
use crate::search::{best_first, frontier};
use crate::test_register::BYTE_REGISTER;
use crate::{Call, Calls, Limits};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use std::time::Duration;

/// Random reads and writes on a register. Some calls never complete, and in half of the histories the
/// responses are random.
fn random_calls(rng: &mut ChaCha8Rng) -> Calls<Option<u8>, u8> {
    let mut calls = Calls::new();
    let (clients, count) = (rng.random_range(1..5), rng.random_range(1..12));
    let is_correct = rng.random_bool(0.5);
    let mut open: Vec<Option<(_, Option<u8>)>> = vec![None; clients];
    let (mut invoked, mut value) = (0, 0);
    while invoked < count || open.iter().any(Option::is_some) {
        let client = rng.random_range(0..clients);
        match open[client].take() {
            Some((call, input)) => {
                value = input.unwrap_or(value);
                let output = if is_correct { value } else { rng.random_range(0..3) };
                if rng.random_bool(0.8) {
                    calls.ok(call, output);
                }
            }
            None if invoked < count => {
                invoked += 1;
                let input = rng.random_bool(0.5).then(|| rng.random_range(0..3));
                open[client] = Some((calls.invoke(input), input));
            }
            None => {}
        }
    }
    calls
}

/// The definition of a legal order: it has every completed call once, respects real time, and
/// explains every response.
fn is_legal_order(calls: &[Call<Option<u8>, u8>], order: &[u32]) -> bool {
    let ordered: Vec<&Call<Option<u8>, u8>> = order.iter().map(|index| &calls[*index as usize]).collect();
    let keeps_time =
        (0..order.len()).all(|then| (0..then).all(|first| !ordered[then].precedes(ordered[first])));
    let is_complete = (0u32..).zip(calls).all(|(index, call)| {
        let times = order.iter().filter(|other| **other == index).count();
        times == 1 || times == 0 && !call.is_required()
    });
    let last_state = ordered.iter().try_fold(BYTE_REGISTER.initial(), |state, call| {
        BYTE_REGISTER.step(&state, &call.input, call.output.as_ref())
    });
    keeps_time && is_complete && last_state.is_some()
}

#[test]
fn a_legal_history_has_an_order() {
    let (mut legal, mut others) = (0, 0);
    for seed in 0..20_000 {
        let calls = random_calls(&mut ChaCha8Rng::seed_from_u64(seed));
        let (calls, budget) = (calls.as_slice(), Budget::new(&Limits::default()));
        let expected = frontier::search(&BYTE_REGISTER, calls, &budget).is_legal();
        let found = best_first::search(&BYTE_REGISTER, calls, &budget);
        let depth_first = search(&BYTE_REGISTER, calls, &budget);
        if calls.iter().all(Call::is_required) {
            assert_eq!(depth_first.is_some(), found.is_some(), "seed {seed}");
        }
        if let Some(SearchResult::Legal { order }) = depth_first {
            assert!(is_legal_order(calls, &order), "seed {seed}");
        }
        match found {
            Some(SearchResult::Legal { order }) => {
                assert!(
                    is_legal_order(calls, &order),
                    "seed {seed}: {order:?} of {calls:?}"
                );
                assert!(expected, "seed {seed}");
                legal += 1;
            }
            other => {
                assert_eq!((other, expected), (None, false), "seed {seed}: {calls:?}");
                others += 1;
            }
        }
    }
    assert!(legal > 5_000 && others > 2_000, "{legal} and {others}");
}

#[test]
fn a_write_of_unknown_outcome_takes_effect_only_if_needed() {
    let mut calls = Calls::new();
    for value in [7, 8] {
        calls.invoke(Some(value));
    }
    for output in [0, 0, 7, 7] {
        let read = calls.invoke(None);
        calls.ok(read, output);
    }
    let found = best_first::search(&BYTE_REGISTER, calls.as_slice(), &Budget::new(&Limits::default()));
    let order = vec![2, 3, 0, 4, 5];
    assert_eq!(found, Some(SearchResult::Legal { order }));
}

/// Rounds of concurrent writes, and then a read of a value that was never written.
fn illegal_calls(rounds: usize) -> Calls<Option<u8>, u8> {
    let mut calls = Calls::new();
    for _ in 0..rounds {
        let open: Vec<_> = (1..=12).map(|value| calls.invoke(Some(value))).collect();
        open.into_iter().for_each(|write| calls.ok(write, 0));
    }
    let read = calls.invoke(None);
    calls.ok(read, 99);
    calls
}

#[test]
fn the_search_gives_up_without_progress() {
    let calls = illegal_calls(40);
    let budget = Budget::new(&Limits::default());
    assert_eq!(search(&BYTE_REGISTER, calls.as_slice(), &budget), None);
    // The history has forty rounds with thousands of configurations each; the search must visit few of them.
    let most = calls.as_slice().len() * STEPS_WITHOUT_PROGRESS + 2 * STEPS_PER_CHECK;
    assert!(budget.states() <= most, "{} states", budget.states());
}

#[test]
fn a_time_limit_is_reported_and_a_memory_limit_is_left_to_the_frontier_search() {
    let calls = illegal_calls(40);
    let time = Limits {
        time: Some(Duration::ZERO),
        memory_bytes: None,
    };
    let Some(SearchResult::Unknown(unfinished)) =
        search(&BYTE_REGISTER, calls.as_slice(), &Budget::new(&time))
    else {
        panic!("the time limit is zero")
    };
    assert_eq!((unfinished.limit, unfinished.of), (Limit::Time, 40 * 12 + 1));
    assert!(unfinished.placed <= 40 * 12, "{unfinished:?}");
    assert!(!unfinished.open.is_empty() && unfinished.open.len() <= OPEN_MAX);
    let memory = Limits {
        time: None,
        memory_bytes: Some(1_000),
    };
    assert_eq!(
        search(&BYTE_REGISTER, calls.as_slice(), &Budget::new(&memory)),
        None
    );
}

#[test]
fn concurrent_reads_take_linear_time() {
    const READS: usize = 400_000;
    let mut calls = Calls::new();
    let open: Vec<_> = (0..READS).map(|_| calls.invoke(None)).collect();
    open.into_iter().for_each(|read| calls.ok(read, 0));
    let budget = Budget::new(&Limits::default()).at_most_steps(10 * READS as u64);
    let found = search(&BYTE_REGISTER, calls.as_slice(), &budget);
    assert!(matches!(found, Some(SearchResult::Legal { .. })), "{found:?}");
}
