//! Finds the longest legal prefix of any order of a large core, and why no operation can follow it.
//!
//! For small cores, every order is reported instead.

use super::super::free_updates::{FreeUpdates, ReachedState, Visited};
use super::super::verify::CORE_MAX;
use super::{Counterexample, STATES_MAX};
use crate::proof::parts;
use crate::verdict::sentence::unmarked;
use crate::{Frontier, SequentialSpec};
use rustc_hash::FxHashSet;
use std::collections::BTreeSet;

/// The search ends without a result after this many states, over all prefixes.
const TOTAL_STATES_MAX: usize = 200_000;
/// If more states are possible, only their number is given.
const LISTED_MAX: usize = 3;

/// A legal prefix, and a state that it leads to.
struct Prefix<S: SequentialSpec + ?Sized> {
    order: Vec<usize>,
    state: ReachedState<S>,
}

impl<S: SequentialSpec + ?Sized> Counterexample<'_, S> {
    /// Returns `None` if there are too many states.
    pub(super) fn longest_prefix(&self) -> Option<Frontier> {
        let updates = FreeUpdates::new(&self.free);
        let order = self.find_longest(&updates)?;
        // All states that this order can lead to, over all choices of free updates.
        let mut reached = FxHashSet::from_iter([updates.begin(self.spec)]);
        let mut states = Vec::new();
        for index in &order {
            updates.spread(self.spec, &mut reached, STATES_MAX)?;
            reached = reached
                .iter()
                .filter_map(|state| self.state_after(state, *index))
                .collect();
            states.push(self.show_states(&reached));
        }
        updates.spread(self.spec, &mut reached, STATES_MAX)?;
        let mut next = Vec::new();
        for index in (0..self.kept.len()).filter(|index| !order.contains(index)) {
            let longer: Vec<usize> = order.iter().copied().chain([index]).collect();
            next.push(match self.missing_predecessor(&order, index) {
                Some(other) => parts::too_early(&longer, other, index),
                None if reached
                    .iter()
                    .any(|state| self.state_after(state, index).is_some()) =>
                {
                    return None;
                }
                None => self.wrong_response(&longer, index, &reached),
            });
        }
        Some(Frontier { order, states, next })
    }

    /// Lists the possible states; `None` if they cannot be printed.
    fn show_states(&self, reached: &FxHashSet<ReachedState<S>>) -> Option<String> {
        let all = reached.iter().map(|(_, state)| self.spec.show_state(state));
        let all: BTreeSet<String> = all.collect::<Option<_>>()?;
        let shown = match all.len() {
            0..=LISTED_MAX => all.into_iter().collect::<Vec<_>>().join(" or "),
            more => format!("one of {more} states"),
        };
        Some(unmarked(&shown))
    }

    /// The members of a longest prefix that respects real time and every response. Extends all
    /// legal prefixes by one member at a time.
    fn find_longest(&self, updates: &FreeUpdates<'_, S>) -> Option<Vec<usize>> {
        if self.kept.len() > CORE_MAX {
            return None;
        }
        let mut prefixes: Vec<Prefix<S>> = vec![Prefix {
            order: Vec::new(),
            state: updates.begin(self.spec),
        }];
        let mut total_states = 0;
        loop {
            let mut longer: Vec<Prefix<S>> = Vec::new();
            let mut known = Visited::new();
            for prefix in &prefixes {
                let mut reached = FxHashSet::from_iter([prefix.state.clone()]);
                updates.spread(self.spec, &mut reached, STATES_MAX)?;
                total_states += reached.len();
                if total_states > TOTAL_STATES_MAX || self.is_late() {
                    return None;
                }
                for index in (0..self.kept.len()).filter(|index| !prefix.order.contains(index)) {
                    if self.missing_predecessor(&prefix.order, index).is_some() {
                        continue;
                    }
                    let order: Vec<usize> = prefix.order.iter().copied().chain([index]).collect();
                    let members: u64 = order.iter().map(|index| 1 << index).sum();
                    for state in reached.iter().filter_map(|state| self.state_after(state, index)) {
                        if known.insert(&(members, state.1.clone()), &state.0) {
                            let order = order.clone();
                            longer.push(Prefix { order, state });
                        }
                    }
                }
            }
            if longer.is_empty() {
                return prefixes.into_iter().next().map(|prefix| prefix.order);
            }
            prefixes = longer;
        }
    }

    /// A member that real time forces before `index` and that is not in `order`.
    fn missing_predecessor(&self, order: &[usize], index: usize) -> Option<usize> {
        (0..self.kept.len()).find(|other| !order.contains(other) && self.precedes(*other, index))
    }
}

#[cfg(test)]
mod tests {
    use super::super::explain_core;
    use crate::proof::format::Subject;
    use crate::proof::shrink::Core;
    use crate::tests::register::TestRegister;
    use crate::{Budget, Calls, Limits, Violation};
    use std::time::Instant;

    /// Explains calls on a register, using all of them as the core.
    fn explain(calls: &Calls<Option<u32>, u32>) -> Violation {
        let subject = Subject {
            states_rule: true,
            history: None,
            key: 0,
            name: "x".to_owned(),
        };
        let count = calls.as_slice().len();
        let core = Core {
            members: (0..count as u32).collect(),
            answer_counts: vec![true; count],
            ..Core::default()
        };
        explain_core(
            &TestRegister::<u32>::default(),
            &subject,
            calls.as_slice(),
            core,
            Instant::now(),
            &Budget::new(&Limits::default()),
        )
        .unwrap()
    }

    /// Concurrent writes of 1 (A) and 2 (B), and sequential reads during them.
    fn two_writes_and_reads(outputs: &[u32]) -> Calls<Option<u32>, u32> {
        let mut calls = Calls::new();
        let writes = [1, 2].map(|value| calls.invoke(Some(value)));
        for value in outputs {
            let read = calls.invoke(None);
            calls.ok(read, *value);
        }
        writes.into_iter().for_each(|write| calls.ok(write, 0));
        calls
    }

    #[test]
    fn a_large_core_has_a_longest_legal_prefix() {
        let violation = explain(&two_writes_and_reads(&[1, 1, 2, 1, 2, 2]));
        assert!(violation.orders.is_empty());
        let frontier = violation.frontier.unwrap();
        // A, the reads of 1, B, and the read of 2. C, D and E are the reads.
        assert_eq!(frontier.order, [0, 2, 3, 1, 4]);
        let states: Vec<&str> = frontier.states.iter().flatten().map(String::as_str).collect();
        assert_eq!(states, ["1", "1", "1", "2", "2"]);
        let next: Vec<(usize, &str)> = frontier
            .next
            .iter()
            .map(|order| (order.fails_at, order.sentence.as_str()))
            .collect();
        assert_eq!(
            next,
            [
                (5, "F cannot return 1 here."),
                (6, "F completed before G began."),
                (7, "F completed before H began."),
            ]
        );
        assert_eq!(frontier.next[0].order, [0, 2, 3, 1, 4, 5]);
        assert_eq!(frontier.next[0].was.as_deref(), Some("1"));
    }

    #[test]
    fn a_small_core_has_all_orders_instead() {
        let violation = explain(&two_writes_and_reads(&[1, 2, 1]));
        assert!(!violation.orders.is_empty());
        assert_eq!(violation.frontier, None);
    }
}
