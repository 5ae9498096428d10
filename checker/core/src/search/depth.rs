//! Depth-first search for one legal order, with backtracking.
//!
//! One order is enough to prove a history legal, and most legal histories have many. So this search runs
//! before the frontier search, which tracks all configurations (Wing and Gong, "Testing and verifying
//! concurrent objects", 1993). A dead end is memoised as a state and a set of calls, and is not visited again
//! (Lowe, "Testing for linearizability", 2017; Porcupine). In addition:
//!
//! * Calls that leave the state unchanged ([`SequentialSpec::is_pure`]) are placed as soon as they are legal.
//!   They are not branch points, so backtracking never stops at them.
//! * Calls with an unknown outcome never take effect. `best_first` is for histories that may need them.
//! * The search gives up after too many steps without progress. The frontier search cannot get stuck below a
//!   wrong early choice, and can prove that there is no order.
//!
//! Any order that the search finds is correct. Visited states are stored only as hashes, so a collision can
//! hide an order, but cannot produce a wrong one.

mod linked_indices;

use super::spec::{after, is_pure};
use super::{Inconclusive, SearchResult};
use crate::calls::by_completion;
use crate::{Budget, CallOf, Limit, NEVER, SequentialSpec};
use linked_indices::LinkedIndices;
use rustc_hash::{FxBuildHasher, FxHashSet};
use std::hash::BuildHasher;

pub(super) const STEPS_PER_CHECK: usize = 1024;
/// The search gives up after this many steps per call without progress.
pub(super) const STEPS_WITHOUT_PROGRESS: usize = 64;
/// Lower bound on the allowed steps without progress. The wrong choice is often an early one.
const STEPS_WITHOUT_PROGRESS_MIN: usize = 200_000;
pub(super) const STEPS_WITHOUT_PROGRESS_MAX: usize = 4_000_000;
/// The search gives up after this many steps per call in total.
pub(super) const STEPS_PER_CALL: usize = 512;
/// Maximum number of open calls that are reported when a limit is reached.
pub(super) const OPEN_MAX: usize = 20;

/// Searches for a legal order of the calls, which are given in the order of their invocations.
/// Returns `None` if it gives up.
pub fn search<S: SequentialSpec + ?Sized>(
    spec: &S,
    calls: &[CallOf<S>],
    budget: &Budget,
) -> Option<SearchResult> {
    let mut search = Search::new(spec, calls, budget);
    match search.run() {
        Ok(order) => order.map(|order| SearchResult::Legal { order }),
        // Fall back to the frontier search, which gives a better report of the memory use.
        Err(Limit::Memory) => None,
        Err(limit) => Some(SearchResult::Unknown(search.inconclusive(limit))),
    }
}

struct Search<'a, S: SequentialSpec + ?Sized> {
    spec: &'a S,
    calls: &'a [CallOf<S>],
    account: crate::budget::Account<'a>,
    /// Required calls that are not in the order yet, by invocation.
    remaining: LinkedIndices,
    /// The same calls in completion order, identified by their rank in that order.
    remaining_ends: LinkedIndices,
    /// The call of each rank, and the rank of each call.
    ends: Vec<u32>,
    ranks: Vec<u32>,
    state: S::State,
    order: Vec<Placed<S::State>>,
    /// Hashes of visited configurations: the calls in the order, and the state.
    visited: FxHashSet<u64>,
    /// The calls in the order, as the sum of their hashes.
    placed: u64,
    state_bytes: usize,
    /// Number of required calls in the order, and its maximum so far.
    done: usize,
    furthest: usize,
    /// Steps since the last check of the budget, since the last progress, and in total.
    steps: usize,
    steps_without_progress: usize,
    total_steps: usize,
}

struct Placed<T> {
    call: u32,
    before: T,
    /// The next candidate to try if the search backtracks to this call.
    then: Option<u32>,
}

impl<'a, S: SequentialSpec + ?Sized> Search<'a, S> {
    fn new(spec: &'a S, calls: &'a [CallOf<S>], budget: &'a Budget) -> Self {
        let ends = by_completion(calls);
        let mut ranks = vec![0; calls.len()];
        for (index, rank) in ends.iter().zip(0u32..) {
            ranks[*index as usize] = rank;
        }
        Search {
            spec,
            calls,
            account: budget.account(),
            remaining_ends: LinkedIndices::new(ends.iter().map(|_| true)),
            ends,
            ranks,
            remaining: LinkedIndices::new(calls.iter().map(|call| call.is_required())),
            state: spec.initial(),
            order: Vec::new(),
            visited: FxHashSet::default(),
            placed: 0,
            state_bytes: 0,
            done: 0,
            furthest: 0,
            steps: 0,
            steps_without_progress: 0,
            total_steps: 0,
        }
    }

    fn run(&mut self) -> Result<Option<Vec<u32>>, Limit> {
        let calls = self.calls.len();
        let max_without_progress =
            (calls * STEPS_WITHOUT_PROGRESS).clamp(STEPS_WITHOUT_PROGRESS_MIN, STEPS_WITHOUT_PROGRESS_MAX);
        let steps_max = (calls * STEPS_PER_CALL).max(2 * STEPS_WITHOUT_PROGRESS_MIN);
        let mut next = self.first_candidate();
        while !self.remaining.is_empty() {
            let found = self.next_call(next);
            match found {
                Some((call, state, then)) => {
                    self.place(call, state, then);
                    next = self.first_candidate();
                }
                None => match self.backtrack() {
                    Some(then) => next = then,
                    None => return Ok(None),
                },
            }
            if self.steps >= STEPS_PER_CHECK {
                self.steps_without_progress += self.steps;
                self.total_steps += self.steps;
                let state_bytes = self.spec.state_bytes(&self.state);
                self.account.add_steps(super::steps_of(self.steps, state_bytes));
                self.steps = 0;
                let held = self.bytes();
                self.account.set_held_bytes(held)?;
                if self.steps_without_progress > max_without_progress || self.total_steps > steps_max {
                    return Ok(None);
                }
            }
        }
        Ok(Some(self.order.iter().map(|placed| placed.call).collect()))
    }

    /// Approximate memory in bytes.
    fn bytes(&self) -> usize {
        let order = self.order.capacity() * size_of::<Placed<S::State>>() + self.state_bytes;
        // The hash table has one extra byte per entry, and a load factor of at most 7/8.
        let visited = self.visited.capacity() * 8 / 7 * (size_of::<u64>() + 1);
        // Two linked lists with two links per call, `ends` and `ranks`.
        order + visited + self.calls.len() * 6 * size_of::<u32>()
    }

    fn first_candidate(&mut self) -> u32 {
        if self.done > self.furthest {
            self.furthest = self.done;
            self.steps_without_progress = 0;
            self.account.set_placed(self.done);
        }
        self.remaining.first()
    }

    /// The next legal call, the state after it, and the candidates after that.
    fn next_call(&mut self, from: u32) -> Option<(u32, S::State, Option<u32>)> {
        let deadline = self.deadline();
        if from == self.remaining.first()
            && let Some((call, state)) = self.pure(deadline)
        {
            return Some((call, state, None));
        }
        let mut index = from;
        while self.is_open(index, deadline) {
            let (call, next) = (&self.calls[index as usize], self.remaining.after(index));
            self.steps += 1;
            // Pure calls were already tried above.
            if !is_pure(self.spec, call)
                && let Some(state) = after(self.spec, &self.state, call)
                && self.is_new(index, &state)
            {
                return Some((index, state, Some(next)));
            }
            index = next;
        }
        None
    }

    /// The earliest completion among the remaining calls. The next call in the order must be invoked before
    /// this event.
    fn deadline(&self) -> u32 {
        let first = self.ends.get(self.remaining_ends.first() as usize);
        first.map_or(NEVER, |index| self.calls[*index as usize].complete)
    }

    fn is_open(&self, index: u32, deadline: u32) -> bool {
        self.calls
            .get(index as usize)
            .is_some_and(|call| call.invoke < deadline)
    }

    /// An open call that is legal and leaves the state unchanged.
    fn pure(&mut self, deadline: u32) -> Option<(u32, S::State)> {
        let mut index = self.remaining.first();
        while self.is_open(index, deadline) {
            let call = &self.calls[index as usize];
            self.steps += 1;
            if is_pure(self.spec, call)
                && let Some(state) = after(self.spec, &self.state, call)
            {
                return Some((index, state));
            }
            index = self.remaining.after(index);
        }
        None
    }

    /// Whether the configuration after `call` is new. Marks it as visited.
    fn is_new(&mut self, call: u32, state: &S::State) -> bool {
        let calls = self.placed.wrapping_add(hash_of(call));
        let is_new = self.visited.insert(FxBuildHasher.hash_one((calls, state)));
        self.account.add_states(usize::from(is_new));
        is_new
    }

    fn place(&mut self, call: u32, state: S::State, then: Option<u32>) {
        self.remaining.remove(call);
        self.remaining_ends.remove(self.ranks[call as usize]);
        self.done += 1;
        self.placed = self.placed.wrapping_add(hash_of(call));
        self.state_bytes += self.spec.state_bytes(&self.state);
        let before = std::mem::replace(&mut self.state, state);
        self.order.push(Placed { call, before, then });
    }

    /// Pops calls from the end of the order until one has untried alternatives, and returns the next
    /// alternative.
    fn backtrack(&mut self) -> Option<u32> {
        loop {
            let Placed { call, before, then } = self.order.pop()?;
            self.steps += 1;
            self.remaining.restore(call);
            self.remaining_ends.restore(self.ranks[call as usize]);
            self.done -= 1;
            self.placed = self.placed.wrapping_sub(hash_of(call));
            self.state = before;
            self.state_bytes -= self.spec.state_bytes(&self.state);
            if then.is_some() {
                return then;
            }
        }
    }

    fn inconclusive(&mut self, limit: Limit) -> Inconclusive {
        let deadline = self.deadline();
        let mut open = Vec::new();
        let mut index = self.remaining.first();
        while self.is_open(index, deadline) && open.len() < OPEN_MAX {
            open.push(index);
            index = self.remaining.after(index);
        }
        Inconclusive {
            limit,
            placed: self.furthest,
            of: self.calls.iter().filter(|call| call.is_required()).count(),
            event: deadline,
            width: 1,
            open,
            course: self.account.take_profile(),
        }
    }
}

/// Hash of a call. Sums of these hashes identify sets of calls.
pub(super) fn hash_of(call: u32) -> u64 {
    let mixed = (u64::from(call) + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed ^ (mixed >> 31)
}

#[cfg(test)]
mod tests;
