//! Counts the new states of a custom model towards the step limits.
//!
//! A new state means calls of the machine, which may be another process. Without their reads, the appends of a
//! history reach millions of states; without this charge, an optional search would run until the time limit, and
//! end differently each time.

use super::memo::{Input, StateSet};
use super::object::MachineObject;
use crate::search::search;
use crate::{Budget, CallOf, SearchResult, SequentialSpec};
use history::Value;
use rustc_hash::FxHashSet;
use std::sync::{Mutex, PoisonError};

/// The first states of each key cost nothing extra.
const FREE_STATES: usize = 1_000;
/// About ten calls of a program for each state.
const STEPS_PER_STATE: usize = 10_000;

/// The states that the searches of one key have reached. The memo cannot tell that, because all keys fill it in
/// parallel.
pub(super) type Reached = Mutex<FxHashSet<u32>>;

/// A machine during one search.
struct Metered<'a, 'h> {
    machine: &'a MachineObject<'h>,
    reached: &'a Reached,
    budget: &'a Budget,
}

impl<'h> MachineObject<'h> {
    pub(super) fn metered_search(
        &self,
        calls: &[CallOf<MachineObject<'h>>],
        budget: &Budget,
    ) -> SearchResult {
        let operations = &self.history.operations;
        let first = calls
            .first()
            .and_then(|call| operations.get(call.number as usize));
        match first.and_then(|operation| self.reached.get(operation.key as usize)) {
            Some(reached) => {
                let metered = Metered {
                    machine: self,
                    reached,
                    budget,
                };
                search::<Metered<'_, 'h>>(&metered, calls, budget)
            }
            None => search(self, calls, budget),
        }
    }
}

impl SequentialSpec for Metered<'_, '_> {
    type Input = Input;
    type Output = Value;
    type State = StateSet;

    fn initial(&self) -> StateSet {
        self.machine.initial()
    }

    fn step(&self, set: &StateSet, input: &Input, output: Option<&Value>) -> Option<StateSet> {
        let next = SequentialSpec::step(self.machine, set, input, output)?;
        if next.index != set.index {
            let mut reached = self.reached.lock().unwrap_or_else(PoisonError::into_inner);
            if reached.insert(next.index) && reached.len() > FREE_STATES {
                self.budget.add_steps(STEPS_PER_STATE);
            }
        }
        Some(next)
    }

    fn is_pure(&self, input: &Input, output: Option<&Value>) -> bool {
        SequentialSpec::is_pure(self.machine, input, output)
    }
}
