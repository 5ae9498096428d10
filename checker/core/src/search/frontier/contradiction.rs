//! Finds the completion at which an illegal history has no legal order left, and the possible states at that
//! point.
//!
//! This explains a violation for any object and any number of calls: the events before that completion have
//! legal orders, but no order leads to a state in which the completing call can return its response.

use super::{Counting, STEPS_PER_CHECK, Search, Visited};
use crate::{Budget, CallOf, Limit, SequentialSpec};
use rustc_hash::FxHashSet;

/// The first completion that leaves no legal order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Contradiction<T> {
    /// Index of the completing call.
    pub call: u32,
    /// Every state that is possible just before the completion, without the effect of this call.
    pub states: Vec<T>,
    /// A legal order that leads to the first of these states, as indices of the calls.
    pub order: Vec<u32>,
}

/// Finds the first completion that leaves no legal order. Returns `None` if the history is legal. The calls
/// must be in invocation order.
///
/// # Errors
/// The limit that was reached.
pub fn contradiction<S: SequentialSpec + ?Sized>(
    spec: &S,
    calls: &[CallOf<S>],
    budget: &Budget,
) -> Result<Option<Contradiction<S::State>>, Limit> {
    let broken_at = Search::new(spec, calls, budget, Counting::all()).place(usize::MAX)?;
    let Some(end) = broken_at else {
        return Ok(None);
    };
    // That completion removed all configurations, so repeat the search and stop just before it.
    let mut search = Search::new(spec, calls, budget, Counting::all());
    search.place(end)?;
    search.before(search.ends[end]).map(Some)
}

impl<S: SequentialSpec + ?Sized> Search<'_, S> {
    /// Collects the states that the open calls can lead to before `call` takes effect.
    fn before(&mut self, call: u32) -> Result<Contradiction<S::State>, Limit> {
        let slot = self.slots[&call];
        let mut reached = std::mem::take(&mut self.frontier);
        let mut known = Visited::new();
        for one in &reached {
            known.insert(&one.configuration);
        }
        let mut next = 0;
        while next < reached.len() {
            for later in self.successors(&reached[next], call, slot) {
                if known.insert(&later.configuration) {
                    reached.push(later);
                }
            }
            next += 1;
            if self.steps >= STEPS_PER_CHECK {
                self.report_steps(self.spec.state_bytes(&reached[next - 1].configuration.state));
                let held = self.bytes(known.len());
                self.account.set_held_bytes(held)?;
            }
        }
        let order = self.trail.calls(reached[0].path);
        let mut distinct = FxHashSet::default();
        let states = reached.into_iter().map(|one| one.configuration.state);
        let states = states.filter(|state| distinct.insert(state.clone())).collect();
        Ok(Contradiction { call, states, order })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_register::BYTE_REGISTER;
    use crate::{Call, Calls, Limits};
    use rand::{RngExt, SeedableRng};
    use rand_chacha::ChaCha8Rng;
    use std::collections::BTreeSet;

    type RegisterCall = Call<Option<u8>, u8>;

    /// Reads and writes of three clients with random responses. The last ones never complete.
    fn random_calls(rng: &mut ChaCha8Rng) -> Calls<Option<u8>, u8> {
        let mut calls = Calls::new();
        let mut open = [None; 3];
        for _ in 0..12 {
            let client = rng.random_range(0..3);
            open[client] = match open[client].take() {
                Some(call) => {
                    calls.ok(call, rng.random_range(0..3));
                    None
                }
                None => {
                    let input = rng.random_bool(0.5).then(|| rng.random_range(1..3));
                    Some(calls.invoke(input))
                }
            };
        }
        calls
    }

    /// The states after every legal order of the calls that completed before `last`, plus any subset of the
    /// calls that were open then.
    fn states_by_definition(calls: &[RegisterCall], last: usize) -> BTreeSet<u8> {
        let end = calls[last].complete;
        let begun = |index: &usize| *index != last && calls[*index].invoke < end;
        let mut states = BTreeSet::new();
        let mut orders = vec![(Vec::new(), BYTE_REGISTER.initial())];
        while let Some((order, state)) = orders.pop() {
            let missing: Vec<usize> = (0..calls.len())
                .filter(begun)
                .filter(|index| !order.contains(index))
                .collect();
            if missing.iter().all(|index| calls[*index].complete > end) {
                states.insert(state);
            }
            for next in &missing {
                let call = &calls[*next];
                let is_first = missing.iter().all(|other| !calls[*other].precedes(call));
                let after = BYTE_REGISTER.step(&state, &call.input, call.output.as_ref());
                if let Some(after) = after.filter(|_| is_first) {
                    orders.push((order.iter().copied().chain([*next]).collect(), after));
                }
            }
        }
        states
    }

    #[test]
    fn possible_states_match_brute_force() {
        let mut rng = ChaCha8Rng::seed_from_u64(6);
        let budget = Budget::new(&Limits::default());
        let (mut broken, mut with_choice) = (0, 0);
        for _ in 0..3000 {
            let calls = random_calls(&mut rng);
            let calls = calls.as_slice();
            let is_illegal = super::super::search(&BYTE_REGISTER, calls, &budget).is_illegal();
            let found = contradiction(&BYTE_REGISTER, calls, &budget).unwrap();
            assert_eq!(found.is_some(), is_illegal, "{calls:?}");
            let Some(Contradiction { call, states, order }) = found else {
                continue;
            };
            let distinct: BTreeSet<u8> = states.iter().copied().collect();
            assert_eq!(distinct.len(), states.len());
            assert_eq!(
                distinct,
                states_by_definition(calls, call as usize),
                "{call} of {calls:?}"
            );
            let last = order.iter().try_fold(BYTE_REGISTER.initial(), |state, index| {
                let call = &calls[*index as usize];
                BYTE_REGISTER.step(&state, &call.input, call.output.as_ref())
            });
            assert_eq!(last, Some(states[0]), "{order:?} of {calls:?}");
            let call = &calls[call as usize];
            let fits = |state| {
                BYTE_REGISTER
                    .step(state, &call.input, call.output.as_ref())
                    .is_some()
            };
            assert!(!states.iter().any(fits), "{call:?} after {states:?}");
            broken += 1;
            with_choice += usize::from(states.len() > 1);
        }
        assert!(broken > 1000 && with_choice > 100, "{broken}, {with_choice}");
    }
}
