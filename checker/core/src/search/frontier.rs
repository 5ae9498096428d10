//! Breadth-first search by event, which tracks every configuration that is possible so far.
//!
//! The search visits the events in order. When a call completes, each configuration in which the call has not
//! taken effect is extended by letting open calls take effect, in every order that ends with that call
//! (just-in-time linearization: Lowe, "Testing for linearizability", 2017; `linear` in Knossos). Memory grows
//! with the number of concurrent calls, not with the length of the history. For an illegal history, the
//! search ends at the event that makes the history illegal. In addition:
//!
//! * Calls that leave the state unchanged ([`SequentialSpec::is_pure`]) take effect as soon as they are
//!   legal, so they never branch.
//! * Calls with an unknown outcome and equal inputs form a class. The search only tracks how many calls of
//!   a class have taken effect, and only if that matters (`counting`). It drops configurations that used more
//!   of these calls than necessary (`visited`).
//! * Each configuration records the calls that led to it, so the search can return the order of a legal
//!   history.
//!
//! Read next: `contradiction` for the possible states at the event that makes a history illegal.

mod contradiction;
mod counting;
mod visited;

pub use contradiction::{Contradiction, contradiction};

use super::configuration::Configuration;
use super::spec::{CallOf, SequentialSpec, after, is_pure};
use super::trail::{START, Trail};
use super::{Inconclusive, SearchResult};
use crate::calls::by_completion;
use crate::{Budget, Limit};
use counting::Counting;
use rustc_hash::FxBuildHasher;
use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap, VecDeque};
use visited::Visited;

const STEPS_PER_CHECK: usize = 1024;
/// Visiting this many slots counts as one step.
const SLOTS_PER_STEP: usize = 8;
/// Maximum number of open calls that are reported when a limit is reached.
const OPEN_MAX: usize = 20;

/// Searches for a legal order of the calls, which are given in the order of their invocations.
pub fn search<S: SequentialSpec + ?Sized>(spec: &S, calls: &[CallOf<S>], budget: &Budget) -> SearchResult {
    let mut counting = Counting::default();
    loop {
        let mut search = Search::new(spec, calls, budget, counting);
        let broken_at = match search.place(usize::MAX) {
            Ok(broken_at) => broken_at,
            Err(limit) => return SearchResult::Unknown(search.inconclusive(limit)),
        };
        // For an illegal history, the order confirms that no earlier event makes the history illegal.
        let last = search.frontier.first();
        let order = search
            .trail
            .calls(last.map_or(search.last_path, |last| last.path));
        let class_of = |input: &S::Input| search.class_of[input];
        match (
            search.counting.confirm(order, calls, &search.classes, class_of),
            broken_at,
        ) {
            (Err(next), _) => counting = next,
            (Ok(order), None) => return SearchResult::Legal { order },
            (Ok(_), Some(end)) => {
                let complete = calls[search.ends[end] as usize].complete;
                let invoked = calls.partition_point(|call| call.invoke < complete) as u32;
                let suspects = (0..invoked).collect();
                return SearchResult::Illegal { suspects };
            }
        }
    }
}

struct Search<'a, S: SequentialSpec + ?Sized> {
    spec: &'a S,
    calls: &'a [CallOf<S>],
    account: crate::budget::Account<'a>,
    /// Required calls in the order of their completions.
    ends: Vec<u32>,
    /// The open required call in each slot.
    open: Vec<Option<u32>>,
    /// Free slots, the lowest first.
    free_slots: BinaryHeap<Reverse<u32>>,
    /// The slot of each open call.
    slots: HashMap<u32, u32, FxBuildHasher>,
    /// Invoked calls with unknown outcome, grouped by input.
    classes: Vec<Vec<u32>>,
    class_of: HashMap<S::Input, u32, FxBuildHasher>,
    counting: Counting,
    frontier: Vec<Reached<S::State>>,
    /// The path of a configuration before the last completion.
    last_path: u32,
    trail: Trail,
    steps: usize,
    event: u32,
    placed: usize,
}

/// A configuration, and the path of calls that led to it.
struct Reached<T> {
    configuration: Configuration<T>,
    path: u32,
}

impl<'a, S: SequentialSpec + ?Sized> Search<'a, S> {
    fn new(spec: &'a S, calls: &'a [CallOf<S>], budget: &'a Budget, counting: Counting) -> Self {
        let configuration = Configuration {
            state: spec.initial(),
            done: Default::default(),
            used: Default::default(),
        };
        Search {
            spec,
            calls,
            account: budget.account(),
            ends: by_completion(calls),
            open: Vec::new(),
            free_slots: BinaryHeap::new(),
            slots: HashMap::default(),
            classes: Vec::new(),
            class_of: HashMap::default(),
            counting,
            last_path: START,
            frontier: vec![Reached {
                configuration,
                path: START,
            }],
            trail: Trail::default(),
            steps: 0,
            event: 0,
            placed: 0,
        }
    }

    /// Processes the events before the completion with rank `until`. If an earlier completion leaves no
    /// configuration, returns its rank.
    fn place(&mut self, until: usize) -> Result<Option<usize>, Limit> {
        let mut next_invoke = 0;
        for end in 0..self.ends.len() {
            let call = self.ends[end];
            let complete = self.calls[call as usize].complete;
            while let Some(next) = self.calls.get(next_invoke)
                && next.invoke < complete
            {
                self.begin(next_invoke as u32)?;
                next_invoke += 1;
            }
            if end == until {
                break;
            }
            self.event = complete;
            self.finish(call)?;
            if self.frontier.is_empty() {
                return Ok(Some(end));
            }
            self.placed += 1;
            self.account.set_placed(self.placed);
        }
        Ok(None)
    }

    /// Handles an invocation: the call may take effect from now on.
    fn begin(&mut self, index: u32) -> Result<(), Limit> {
        let call = &self.calls[index as usize];
        self.event = call.invoke;
        if !call.is_required() {
            // A call that changes nothing and has no known response need not take effect.
            if !is_pure(self.spec, call) {
                let next = self.classes.len() as u32;
                let class = *self.class_of.entry(call.input.clone()).or_insert(next);
                if class == next {
                    self.classes.push(Vec::new());
                }
                self.classes[class as usize].push(index);
            }
            return Ok(());
        }
        let slot = match self.free_slots.pop() {
            Some(Reverse(slot)) => slot,
            None => {
                self.open.push(None);
                self.open.len() as u32 - 1
            }
        };
        self.open[slot as usize] = Some(index);
        self.slots.insert(index, slot);
        if is_pure(self.spec, call) {
            for reached in &mut self.frontier {
                self.steps += 1;
                let configuration = &mut reached.configuration;
                if let Some(state) = after(self.spec, &configuration.state, call) {
                    configuration.state = state;
                    configuration.done.insert(slot);
                    self.trail.extend(&mut reached.path, index);
                }
            }
        }
        self.check_budget()
    }

    /// Handles a completion: drops the configurations where the call cannot have taken effect.
    fn finish(&mut self, call: u32) -> Result<(), Limit> {
        let slot = self
            .slots
            .remove(&call)
            .unwrap_or_else(|| unreachable!("an open call has a slot"));
        let frontier = std::mem::take(&mut self.frontier);
        self.trail.retain(frontier[0].path);
        let earlier = std::mem::replace(&mut self.last_path, frontier[0].path);
        self.trail.release(earlier);
        let (mut done, pending): (Vec<_>, Vec<_>) = frontier
            .into_iter()
            .partition(|reached| reached.configuration.done.contains(slot));
        // `pending` is usually empty, because the call is pure and has already taken effect.
        if !pending.is_empty() {
            done = self.extend(done, pending.into(), call, slot)?;
        }
        self.open[slot as usize] = None;
        self.free_slots.push(Reverse(slot));
        for reached in &mut done {
            reached.configuration.done.remove(slot);
        }
        self.frontier = done;
        self.check_budget()
    }

    /// Lets calls take effect in the `pending` configurations until `call` has taken effect, and adds the
    /// results to `done`. Returns no configuration if the search has to start again.
    fn extend(
        &mut self,
        mut done: Vec<Reached<S::State>>,
        mut pending: VecDeque<Reached<S::State>>,
        call: u32,
        slot: u32,
    ) -> Result<Vec<Reached<S::State>>, Limit> {
        let mut visited = Visited::new();
        for reached in pending.iter().chain(&done) {
            visited.insert(&reached.configuration);
        }
        // Short paths go first if they may save calls with an unknown outcome.
        let pop = if self.classes.is_empty() {
            VecDeque::pop_back
        } else {
            VecDeque::pop_front
        };
        while let Some(reached) = pop(&mut pending) {
            for next in self.successors(&reached, call, slot) {
                self.account.add_states(1);
                if !visited.insert(&next.configuration) {
                    self.trail.release(next.path);
                } else if next.configuration.done.contains(slot) {
                    done.push(next);
                } else {
                    pending.push_back(next);
                }
            }
            self.trail.release(reached.path);
            if self.counting.has_too_many_states() {
                return Ok(Vec::new());
            }
            if self.steps >= STEPS_PER_CHECK {
                self.report_steps(self.spec.state_bytes(&reached.configuration.state));
                self.frontier = done;
                let held = self.bytes(visited.len() + pending.len());
                self.account.set_held_bytes(held)?;
                done = std::mem::take(&mut self.frontier);
            }
        }
        if done.iter().any(|reached| !reached.configuration.used.is_empty()) {
            self.drop_wasteful(&mut done);
        }
        Ok(done)
    }

    /// Drops each configuration that has used more calls with an unknown outcome than an otherwise equal one.
    fn drop_wasteful(&mut self, all: &mut Vec<Reached<S::State>>) {
        all.sort_by_cached_key(|reached| reached.configuration.used_in_total());
        let mut visited = Visited::new();
        for wasteful in all.extract_if(.., |reached| !visited.insert(&reached.configuration)) {
            self.trail.release(wasteful.path);
        }
    }

    /// Checks the budget every [`STEPS_PER_CHECK`] steps.
    fn check_budget(&mut self) -> Result<(), Limit> {
        if self.steps < STEPS_PER_CHECK {
            return Ok(());
        }
        let first = self.frontier.first();
        self.report_steps(first.map_or(0, |first| self.spec.state_bytes(&first.configuration.state)));
        let held = self.bytes(0);
        self.account.set_held_bytes(held)
    }

    /// Charges the steps since the last check to the budget, weighted by the size of a typical state.
    fn report_steps(&mut self, state_bytes: usize) {
        let tries = std::mem::take(&mut self.steps);
        self.account.add_steps(super::steps_of(tries, state_bytes));
    }

    /// All configurations after one more call has taken effect: the completing call `ending`, another open
    /// call, or a call with an unknown outcome.
    fn successors(&mut self, from: &Reached<S::State>, ending: u32, slot: u32) -> Vec<Reached<S::State>> {
        let mut next = Vec::new();
        let calls = self.calls;
        self.steps += self.open.len() / SLOTS_PER_STEP;
        let open = (0..self.open.len() as u32).filter_map(|slot| Some((slot, self.open[slot as usize]?)));
        let open: Vec<(u32, u32)> = open
            .filter(|(_, index)| *index != ending && !is_pure(self.spec, &calls[*index as usize]))
            .collect();
        for (slot, index) in open.into_iter().chain([(slot, ending)]) {
            if from.configuration.done.contains(slot) {
                continue;
            }
            let call = &calls[index as usize];
            self.steps += 1;
            if let Some(state) = after(self.spec, &from.configuration.state, call) {
                let mut configuration = from.configuration.clone();
                configuration.state = state;
                configuration.done.insert(slot);
                let path = self.trail.then(from.path, index);
                next.push(self.with_pure_calls(configuration, path));
            }
        }
        for class in 0..self.classes.len() {
            let members = &self.classes[class];
            let used = from.configuration.used_of(class as u32) as usize;
            let Some(index) = members.get(used).copied() else {
                continue;
            };
            self.steps += 1;
            let call = &calls[index as usize];
            if let Some(state) = self.spec.step(&from.configuration.state, &call.input, None)
                && state != from.configuration.state
            {
                let mut configuration = from.configuration.clone();
                if self.counting.counts(class as u32, &state) {
                    configuration.use_one(class as u32);
                }
                configuration.state = state;
                let path = self.trail.then(from.path, index);
                next.push(self.with_pure_calls(configuration, path));
            }
        }
        next
    }

    /// The configuration after all legal open calls that leave the state unchanged.
    fn with_pure_calls(
        &mut self,
        mut configuration: Configuration<S::State>,
        mut path: u32,
    ) -> Reached<S::State> {
        self.steps += self.open.len() / SLOTS_PER_STEP;
        for slot in 0..self.open.len() as u32 {
            let Some(index) = self.open[slot as usize] else {
                continue;
            };
            let call = &self.calls[index as usize];
            if configuration.done.contains(slot) || !is_pure(self.spec, call) {
                continue;
            }
            self.steps += 1;
            if let Some(state) = after(self.spec, &configuration.state, call) {
                configuration.state = state;
                configuration.done.insert(slot);
                self.trail.extend(&mut path, index);
            }
        }
        Reached { configuration, path }
    }

    /// Approximate memory in bytes, with `others` configurations besides the frontier.
    fn bytes(&self, others: usize) -> usize {
        let one = self.frontier.first().map_or(64, |reached| {
            reached.configuration.heap_bytes() + self.spec.state_bytes(&reached.configuration.state)
        });
        let each = size_of::<Reached<S::State>>() + one;
        (self.frontier.len() + others * 2) * each + self.trail.bytes()
    }

    fn inconclusive(&mut self, limit: Limit) -> Inconclusive {
        let unknown = self.classes.iter().flatten().copied();
        let open = unknown.chain(self.open.iter().copied().flatten());
        Inconclusive {
            limit,
            placed: self.placed,
            of: self.ends.len(),
            event: self.event,
            width: self.frontier.len(),
            open: open.take(OPEN_MAX).collect(),
            course: self.account.take_profile(),
        }
    }
}

#[cfg(test)]
mod tests;
