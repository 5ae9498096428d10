//! Local counterexamples of random histories with repeated values, confirmed by the general search.

use super::*;
use crate::search::{SearchResult, frontier};
use crate::tests::register::BYTE_REGISTER;
use crate::{Call, Calls, Limits, Violation};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

type RegisterCall = Call<Option<u8>, u8>;

/// A call that has not completed, with its input and its response.
type Pending = (crate::Invoked, Option<u8>, Option<u8>);

/// Calls on a simulated register with three values. Some outcomes are unknown, and some reads are wrong.
fn random_calls(rng: &mut ChaCha8Rng) -> Calls<Option<u8>, u8> {
    let mut calls = Calls::new();
    let mut value = 0;
    let mut pending: Vec<Option<Pending>> = vec![None; 4];
    for _ in 0..400 {
        let client = rng.random_range(0..pending.len());
        match pending[client].take() {
            None => {
                let input = rng.random_bool(0.4).then(|| rng.random_range(0..3));
                pending[client] = Some((calls.invoke(input), input, None));
            }
            Some(_) if rng.random_bool(0.01) => {}
            Some((call, input, None)) => {
                value = input.unwrap_or(value);
                pending[client] = Some((call, input, Some(value)));
            }
            Some((call, None, Some(_))) if rng.random_bool(0.02) => calls.ok(call, rng.random_range(0..3)),
            Some((call, _, Some(output))) => calls.ok(call, output),
        }
    }
    calls
}

/// The calls that a local counterexample covers: all calls before its moment, the core, and the concurrent
/// updates.
fn claimed(calls: &[RegisterCall], proof: &LocalProof<u8>) -> Vec<RegisterCall> {
    let counts = |(index, call): &(u32, &RegisterCall)| {
        call.invoke < proof.event || proof.core.contains(index) || proof.updates.contains(index)
    };
    let claimed = (0u32..).zip(calls).filter(counts);
    claimed.map(|(_, call)| *call).collect()
}

#[test]
fn a_few_operations_contradict_the_possible_states() {
    let budget = Budget::new(&Limits::default());
    let mut rng = ChaCha8Rng::seed_from_u64(33);
    let (mut illegal, mut found, mut single) = (0, 0, 0);
    for number in 0..150 {
        let calls = random_calls(&mut rng);
        let calls = calls.as_slice();
        let SearchResult::Illegal { suspects } = frontier::search(&BYTE_REGISTER, calls, &budget) else {
            continue;
        };
        illegal += 1;
        let Some(proof) = find(&BYTE_REGISTER, calls, &suspects, &budget) else {
            continue;
        };
        let shown = || format!("history {number}, {:?} at {}: {calls:?}", proof.core, proof.event);
        assert!(
            proof.core.len() <= CORE_MAX && proof.core.is_sorted(),
            "{}",
            shown()
        );
        let claimed = claimed(calls, &proof);
        let judged = frontier::search(&BYTE_REGISTER, &claimed, &budget);
        assert!(judged.is_illegal(), "{}", shown());
        found += 1;
        single += usize::from(proof.core.len() == 1);
    }
    assert!(illegal > 40, "{illegal}");
    assert!(found * 100 >= illegal * 95, "{found} of {illegal}");
    assert!(single * 2 > found, "{single} of {found}");
}

/// A balance that refuses to become negative.
struct Account;

impl SequentialSpec for Account {
    type Input = i64;
    type Output = bool;
    type State = i64;

    fn initial(&self) -> i64 {
        0
    }

    fn step(&self, balance: &i64, amount: &i64, output: Option<&bool>) -> Option<i64> {
        let is_enough = balance + amount >= 0;
        let next = if is_enough { balance + amount } else { *balance };
        output.is_none_or(|output| *output == is_enough).then_some(next)
    }

    fn show_state(&self, balance: &i64) -> Option<String> {
        Some(balance.to_string())
    }
}

/// Explains deposits of 1 to `deposits`, and then a refused withdrawal of all.
fn refused_withdrawal(deposits: i64) -> Violation {
    let mut calls = Calls::new();
    for amount in 1..=deposits {
        let call = calls.invoke(amount);
        calls.ok(call, true);
    }
    let all = calls.invoke(-deposits * (deposits + 1) / 2);
    calls.ok(all, false);
    crate::explain(&Account, &calls, &Limits::default()).unwrap()
}

#[test]
fn one_refusal_is_explained_by_the_only_possible_state() {
    let violation = refused_withdrawal(40);
    assert_eq!(
        violation.sentence,
        "After 40 operations the object was certainly 820; since then nothing else was under way; -820 returned false."
    );
    assert_eq!((violation.core.len(), violation.code), (1, "impossible-response"));
    let possible = violation.possible.unwrap();
    assert_eq!((possible.states, possible.count), (vec!["820".to_owned()], 1));
    assert_eq!((possible.since, possible.updates), (0, Vec::new()));
}
