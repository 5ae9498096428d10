//! Histories with many unknown outcomes, of a register that the search knows only by its steps.

use crate::search::frontier::search;
use crate::{Budget, Call, Calls, Limits, SearchResult, SequentialSpec};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Op {
    Read,
    Write(u32),
    Cas(u32, u32),
    Increment,
}

struct Register;

impl SequentialSpec for Register {
    type Input = Op;
    type Output = u32;
    type State = u32;

    fn initial(&self) -> u32 {
        0
    }

    fn step(&self, state: &u32, op: &Op, output: Option<&u32>) -> Option<u32> {
        match *op {
            Op::Read => output.is_none_or(|read| read == state).then_some(*state),
            Op::Write(new) => Some(new),
            Op::Cas(old, new) => (*state == old).then_some(new),
            Op::Increment => Some(state + 1),
        }
    }

    fn is_pure(&self, op: &Op, _: Option<&u32>) -> bool {
        *op == Op::Read
    }
}

fn read(calls: &mut Calls<Op, u32>, value: u32) {
    let call = calls.invoke(Op::Read);
    calls.ok(call, value);
}

/// Whether `order` can be extended by calls that began before `end`, until it has all that completed by then.
fn has_order(calls: &[Call<Op, u32>], end: u32, order: &mut Vec<usize>, state: u32) -> bool {
    let missing = (0..calls.len()).filter(|index| calls[*index].invoke < end && !order.contains(index));
    let missing: Vec<usize> = missing.collect();
    let is_next = |index: &&usize| {
        !missing
            .iter()
            .any(|other| calls[*other].precedes(&calls[**index]))
    };
    missing.iter().all(|index| calls[*index].complete > end)
        || missing.iter().filter(is_next).any(|index| {
            let call = &calls[*index];
            order.push(*index);
            let next = Register.step(&state, &call.input, call.output.as_ref());
            let found = next.is_some_and(|next| has_order(calls, end, order, next));
            order.pop();
            found
        })
}

#[test]
fn orders_and_first_contradictions_match_brute_force() {
    let mut rng = ChaCha8Rng::seed_from_u64(65);
    let budget = Budget::new(&Limits::default());
    let mut legal = 0;
    for _ in 0..2000 {
        let mut calls = Calls::new();
        let mut open = None;
        for _ in 0..10 {
            let (old, new) = (rng.random_range(0..3), rng.random_range(0..3));
            match rng.random_range(0..12) {
                0..3 => _ = calls.invoke(Op::Write(new)),
                3..5 => _ = calls.invoke(Op::Cas(old, new)),
                5 => _ = calls.invoke(Op::Increment),
                6..8 => match open.take() {
                    Some(call) => calls.ok(call, 0),
                    None => open = Some(calls.invoke(Op::Cas(old, new))),
                },
                _ => read(&mut calls, old),
            }
        }
        let calls = calls.as_slice();
        let mut ends: Vec<u32> = calls
            .iter()
            .filter(|call| call.is_required())
            .map(|call| call.complete)
            .collect();
        ends.sort_unstable();
        let first = ends
            .iter()
            .find(|end| !has_order(calls, **end, &mut Vec::new(), 0));
        match (search(&Register, calls, &budget), first) {
            (SearchResult::Illegal { suspects }, Some(end)) => {
                let invoked = calls.iter().filter(|call| call.invoke < *end).count();
                assert_eq!(suspects.len(), invoked, "{calls:?}");
            }
            (SearchResult::Legal { order }, None) => {
                let mut state = 0;
                for (position, index) in order.iter().enumerate() {
                    let call = &calls[*index as usize];
                    let is_later = |other: &u32| other != index && !calls[*other as usize].precedes(call);
                    assert!(
                        order[position + 1..].iter().all(is_later),
                        "{order:?} of {calls:?}"
                    );
                    state = Register.step(&state, &call.input, call.output.as_ref()).unwrap();
                }
                legal += 1;
            }
            other => panic!("{other:?} for {calls:?}"),
        }
    }
    assert!((200..1800).contains(&legal), "{legal}");
}

#[test]
fn counts_that_do_not_matter_cost_few_steps() {
    for (reads_of_five, is_legal) in [(2, true), (3, false)] {
        let mut calls = Calls::new();
        for (old, new) in (0..500).map(|number| (number % 5, number / 5 % 5)) {
            calls.invoke(Op::Cas(old, new));
        }
        calls.invoke(Op::Cas(5, 0));
        calls.invoke(Op::Cas(5, 1));
        calls.invoke(Op::Cas(2, 5));
        calls.invoke(Op::Write(5));
        for round in 0..10 {
            (0..5).for_each(|value| read(&mut calls, value));
            if round < reads_of_five {
                read(&mut calls, 5);
            }
        }
        let budget = Budget::new(&Limits::default()).at_most_steps(1_000_000);
        let result = search(&Register, calls.as_slice(), &budget);
        assert_eq!(
            (result.is_legal(), result.is_illegal()),
            (is_legal, !is_legal),
            "{result:?}"
        );
    }
}
