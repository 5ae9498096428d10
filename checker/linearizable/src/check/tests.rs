//! Tests on random small histories of five objects that every violation is explained, and that every
//! explanation is correct. The test verifies explanations by brute force, and shares no code with the search.
//!
//! `CHECKER_RANDOM_HISTORIES=100000` explains more violations, and `CHECKER_RANDOM_SEED=2` different ones.
//! With `--nocapture` the test prints its timings.

use super::*;
use crate::objects::{Access, Map, Queue, Register, Stack};
use crate::random_calls::{access, exchange_responses, legal_calls, transfer};
use linearizable_core::NEVER;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use std::collections::{BTreeSet, HashSet};

/// A user-defined model with only the required methods: an account that is never overdrawn.
struct Account;

impl SequentialSpec for Account {
    /// The amount to deposit, or to withdraw if it is negative.
    type Input = i32;
    /// Whether the balance sufficed.
    type Output = bool;
    type State = i32;

    fn initial(&self) -> i32 {
        0
    }

    fn step(&self, balance: &i32, amount: &i32, output: Option<&bool>) -> Option<i32> {
        let sufficed = balance + amount >= 0;
        let balance = if sufficed { balance + amount } else { *balance };
        output.is_none_or(|output| *output == sufficed).then_some(balance)
    }
}

/// The states after all legal orders of the calls that completed before the event `end`, plus any subset of
/// the calls that were open then. Omits the call with the number `except`.
fn states_at<S: SequentialSpec>(
    spec: &S,
    calls: &[CallOf<S>],
    end: u32,
    except: Option<u32>,
) -> HashSet<S::State> {
    let has_begun = |call: &&CallOf<S>| call.invoke < end && Some(call.number) != except;
    let begun: Vec<&CallOf<S>> = calls.iter().filter(has_begun).collect();
    let (mut states, mut known) = (HashSet::new(), HashSet::new());
    let mut reached = vec![(0_u32, spec.initial())];
    while let Some((done, state)) = reached.pop() {
        if !known.insert((done, state.clone())) {
            continue;
        }
        let missing: Vec<usize> = (0..begun.len())
            .filter(|index| (done >> *index) & 1 == 0)
            .collect();
        for next in &missing {
            let call = begun[*next];
            let comes_too_early = missing.iter().any(|other| begun[*other].precedes(call));
            if !comes_too_early && let Some(after) = spec.step(&state, &call.input, call.output.as_ref()) {
                reached.push((done | (1 << *next), after));
            }
        }
        if missing.iter().all(|index| begun[*index].complete >= end) {
            states.insert(state);
        }
    }
    states
}

/// Checks every statement of an explanation.
fn verify<S: SequentialSpec>(spec: &S, calls: &[CallOf<S>], core: &Core<S>, violation: &Violation) {
    assert!(core.calls.iter().all(|call| calls[call.number as usize] == *call));
    let show = |state: &S::State| spec.show_state(state).unwrap_or_else(|| format!("{state:?}"));

    // The last call's response is illegal in every reachable state.
    let last = core.last();
    let states = states_at(spec, &core.calls, last.complete, Some(last.number));
    let fits = |state: &S::State| spec.step(state, &last.input, last.output.as_ref()).is_some();
    assert!(!states.is_empty() && !states.iter().any(fits));
    let shown: BTreeSet<String> = states.iter().map(show).collect();
    assert!(shown.iter().eq(&violation.states));

    // The object would have returned something else.
    let answers = states.iter().map(|state| {
        let answer = spec.answer(state, &last.input)?;
        Some(spec.show_output(&answer))
    });
    if let Some(answers) = answers.collect::<Option<BTreeSet<String>>>()
        && answers.len() <= 3
    {
        let expected = violation.sentence.split_once(", but had to return ").unwrap().1;
        assert!(
            answers.iter().eq(expected.split(" or ")),
            "{answers:?}: {violation}"
        );
    }

    // The steps respect real time, and each shows the correct state.
    let (end, steps) = violation.steps.split_last().unwrap();
    let order = &core.contradiction.order;
    assert!(end.state.is_none() && steps.len() == order.len());
    let mut state = spec.initial();
    for (position, (step, index)) in steps.iter().zip(order).enumerate() {
        let call = &core.calls[*index as usize];
        let later = violation.steps[position..].iter();
        assert!(
            later
                .filter_map(|later| later.completed)
                .all(|completed| completed > step.invoked)
        );
        state = spec.step(&state, &call.input, call.output.as_ref()).unwrap();
        assert_eq!(step.state.as_ref(), Some(&show(&state)));
    }
}

/// Explains random violations of an object, and prints how long that takes.
fn explain<S: SequentialSpec>(
    name: &str,
    spec: &S,
    random_input: impl Fn(&mut ChaCha8Rng) -> S::Input,
    answer: impl Fn(&S::State, &S::Input) -> Option<S::Output>,
) {
    let number = |name: &str, otherwise: u64| {
        let given = std::env::var(name).ok();
        given.map_or(otherwise, |text| text.parse().expect("the variable has a number"))
    };
    let wanted = number("CHECKER_RANDOM_HISTORIES", 200).div_ceil(5).max(1) as usize;
    let mut rng = ChaCha8Rng::seed_from_u64(number("CHECKER_RANDOM_SEED", 20_261_220));
    let mut times = Vec::new();
    while times.len() < wanted {
        let mut drawn = legal_calls(spec, &mut rng, &random_input, &answer);
        exchange_responses(&mut drawn, &mut rng);
        let records: Vec<Record<S>> = drawn.into_iter().map(record::<S>).collect();
        let (calls, clients) = merge(&records);
        let calls = calls.as_slice();

        let began = Instant::now();
        let core = find_contradiction(spec, calls, Duration::MAX).unwrap();
        let explained = core.map(|core| {
            let violation = Violation::new(spec, &core, calls, &clients);
            (violation.to_string(), violation, core)
        });
        let time = began.elapsed();

        let is_legal = !states_at(spec, calls, NEVER, None).is_empty();
        assert_eq!(explained.is_none(), is_legal, "{calls:?}");
        if let Some((text, violation, core)) = explained {
            verify(spec, calls, &core, &violation);
            assert!(text.contains(&violation.sentence));
            times.push(time);
        }
    }
    times.sort_unstable();
    let percentile = |percent: usize| times[(times.len() - 1) * percent / 100];
    let [half, most, all] = [50, 99, 100].map(percentile);
    println!("{name}: {wanted} violations explained, 50 % within {half:?}, 99 % {most:?}, all {all:?}");
}

fn record<S: SequentialSpec>(call: CallOf<S>) -> Record<S> {
    Record {
        client: call.number + 1,
        input: call.input,
        invoked: call.invoke.into(),
        completed: call.output.map(|output| (call.complete.into(), output)),
    }
}

#[test]
fn every_explanation_of_a_random_violation_holds_by_definition() {
    let (queue, stack) = (Queue::<u8>::default(), Stack::<u8>::default());
    explain("queue", &queue, transfer, |state, input| {
        queue.answer(state, input)
    });
    explain("stack", &stack, transfer, |state, input| {
        stack.answer(state, input)
    });
    let register = Register::new(0_u8);
    explain("register", &register, access, |state, input| {
        register.answer(state, input)
    });
    let map = Map::<u8, _>::new(register);
    let keyed = |rng: &mut ChaCha8Rng| -> (u8, Access<u8>) { (rng.random_range(0..2), access(rng)) };
    explain("map", &map, keyed, |state, input| map.answer(state, input));
    let amount = |rng: &mut ChaCha8Rng| rng.random_range(-4..5);
    explain("account", &Account, amount, |balance, amount| {
        Some(balance + amount >= 0)
    });
}
