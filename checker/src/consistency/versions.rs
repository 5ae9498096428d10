//! k-atomicity: the smallest k such that every read observed one of the last k states.

use super::Bound;
use crate::search::calls::metered_search;
use crate::search::{beam, frontier};
use crate::{Budget, CallOf, SearchResult, SequentialSpec};
use std::collections::VecDeque;

/// Largest k that is tried. Each k needs another search, which tracks one more past state.
pub const VERSIONS_MAX: u32 = 8;
/// With at most this many calls, tracking all configurations is as fast as finding one order.
const FEW_CALLS: usize = 32;

/// Returns the smallest k; 1 if the calls are linearizable.
///
/// `min` is a known lower bound, and is raised as smaller values are ruled out. An update always applies to
/// the latest state. The result is [`Bound::Unknown`] if [`VERSIONS_MAX`] states do not suffice, whether or
/// not a larger number would.
pub fn versions<S: SequentialSpec + ?Sized>(
    spec: &S,
    calls: &[CallOf<S>],
    min: &mut u32,
    budget: &Budget,
) -> Bound<u32> {
    for k in *min..=VERSIONS_MAX {
        let last_states = LastStates { spec, k };
        let result = if k == 1 {
            metered_search(spec, calls, budget)
        } else if let Some(order) = (calls.len() > FEW_CALLS)
            .then(|| beam::find_order(&last_states, calls, |_| false, budget))
            .flatten()
        {
            SearchResult::Legal { order }
        } else if budget.is_late() {
            return Bound::Unknown;
        } else {
            frontier::search(&last_states, calls, budget)
        };
        match result {
            SearchResult::Legal { .. } => return Bound::AtMost(k),
            SearchResult::Illegal { .. } => *min = k + 1,
            SearchResult::Unknown(_) => return Bound::Unknown,
        }
    }
    Bound::Unknown
}

/// The same object, except that a read may observe any of its last `k` states.
struct LastStates<'a, S: SequentialSpec + ?Sized> {
    spec: &'a S,
    k: u32,
}

impl<S: SequentialSpec + ?Sized> SequentialSpec for LastStates<'_, S> {
    type Input = S::Input;
    type Output = S::Output;
    /// The last `k` states, oldest first.
    type State = VecDeque<S::State>;

    fn initial(&self) -> Self::State {
        VecDeque::from([self.spec.initial()])
    }

    fn step(
        &self,
        states: &Self::State,
        input: &S::Input,
        output: Option<&S::Output>,
    ) -> Option<Self::State> {
        if self.spec.is_pure(input, output) {
            let mut legal = states
                .iter()
                .filter(|state| self.spec.step(state, input, output).is_some());
            return legal.next().map(|_| states.clone());
        }
        let latest = states.back()?;
        let mut next = states.clone();
        next.push_back(self.spec.step(latest, input, output)?);
        if next.len() > self.k as usize {
            next.pop_front();
        }
        Some(next)
    }

    fn is_pure(&self, input: &S::Input, output: Option<&S::Output>) -> bool {
        self.spec.is_pure(input, output)
    }

    fn state_bytes(&self, states: &Self::State) -> usize {
        size_of::<Self::State>()
            + states
                .iter()
                .map(|state| self.spec.state_bytes(state))
                .sum::<usize>()
    }
}
