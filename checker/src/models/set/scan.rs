//! Decides whether the calls of a set have a legal order, in one scan over their events. The scan branches
//! mainly where reads overlap with removals.
//!
//! Each change of an element between absent and present needs an `add` or a `remove`. The changes of an
//! element therefore form a line of slots, and the scan is lazy as in [`crate::search::slots`]. An element
//! changes only when a completing call needs the change, and the suitable update that completes first makes
//! it. A call that observes the current state of the element takes effect immediately. An update that may
//! have been a no-op (an `add` that returned no flag) waits as long as possible. If both such an update and
//! an update that certainly changed the element could make a change, the scan tries both. When such an update
//! completes without being needed, the scan tries it both as a change and as a no-op.
//!
//! A read observes all elements at one point. It takes effect as soon as the set equals its response. Suppose
//! that an element agrees with a pending read and is about to change. Then the read takes effect either now,
//! after the other changes that it needs, or after the element has changed back. If the element can change
//! back, the scan tries both. In a grow-only set it never can, so there is a single configuration. There are
//! many configurations only if many reads overlap with many removals.

mod configuration;

use super::{ReadSet, Set, SetCall, context};
use crate::budget::Account;
use crate::objects::indices::{among_all, indices};
use crate::search::Inconclusive;
use crate::search::calls::select;
use crate::search::trail::{START, Trail};
use crate::{Budget, Limit, SearchResult};
use configuration::{Configuration, Indices, Need, differences, distinct, need};
use history::NEVER;
use linearizable_core::call::by_completion;
use rustc_hash::FxHashMap;
use std::sync::Arc;

/// The number of steps between two budget checks.
const STEPS_PER_BUDGET_CHECK: usize = 4096;
/// The cost of one more configuration, in budget steps.
const STEPS_PER_CONFIGURATION: usize = 16;
/// The cost of one change of an element, in budget steps. A single read can need thousands of changes.
const STEPS_PER_CHANGE: usize = 32;
/// Approximate size of an element that is present or has pending calls, in one version of the set.
const ELEMENT_BYTES: usize = 160;
/// Approximate number of bytes that are copied when an element changes in only one version of the set.
const CHANGE_BYTES: usize = 1536;
/// Approximate size of a configuration without its elements, but with its tasks.
const CONFIGURATION_BYTES: usize = 512;
/// Maximum number of updates of an element that are examined to see whether it can change back.
const RETURNS_MAX: usize = 64;

/// A remaining step in a configuration.
#[derive(Clone, Debug)]
enum Task {
    /// Let this completing call take effect.
    Complete(u32),
    /// Let this call take effect, now that its element has changed.
    CompleteAfterChange(u32, u32),
    /// Let this read take effect, after these elements have changed.
    PlaceRead(u32, Vec<u32>),
    /// Make this element present or absent, after the reads that must precede the change.
    Change(u32, bool, Indices),
}

pub(super) fn scan(set: &Set<'_>, calls: &[SetCall], budget: &Budget) -> SearchResult {
    if calls.iter().any(|call| matches!(need(call), Need::Read(_))) {
        return scan_together(set, calls, budget);
    }
    // Check each element separately, then merge the orders by the latest invocation so far.
    let mut by_element: FxHashMap<u32, Vec<u32>> = FxHashMap::default();
    for (call, index) in calls.iter().zip(0u32..) {
        if let Some(element) = context::element(call) {
            by_element.entry(element).or_default().push(index);
        }
    }
    let mut elements: Vec<Vec<u32>> = by_element.into_values().collect();
    elements.sort_unstable();
    let mut placed = Vec::with_capacity(calls.len());
    for indices in elements {
        let order = match among_all(scan_together(set, &select(calls, &indices), budget), &indices) {
            SearchResult::Legal { order } => order,
            other => return other,
        };
        let mut latest = 0;
        for index in order {
            latest = latest.max(calls[index as usize].invoke);
            placed.push((latest, index));
        }
    }
    placed.sort_by_key(|(latest, _)| *latest);
    SearchResult::Legal {
        order: placed.into_iter().map(|(_, index)| index).collect(),
    }
}

fn scan_together(set: &Set<'_>, calls: &[SetCall], budget: &Budget) -> SearchResult {
    let mut scan = Scan::new(set, calls, budget);
    match scan.run() {
        Ok(judgement) => judgement,
        Err(limit) => SearchResult::Unknown(Inconclusive {
            placed: scan.placed,
            event: scan.event,
            width: scan.width,
            open: scan.pending_calls(),
            course: scan.account.take_profile(),
            ..Inconclusive::at_start(limit, calls)
        }),
    }
}

struct Scan<'a, 'h> {
    set: &'a Set<'h>,
    calls: &'a [SetCall],
    account: Account<'a>,
    /// The updates that can change each element, by direction. Empty if there are no reads.
    updates: [FxHashMap<u32, Vec<u32>>; 2],

    /// All pasts of the set that are possible.
    configurations: Vec<Configuration>,
    /// The number of configurations, including those that are being extended.
    width: usize,
    /// The number of elements in the first configuration that are present or have pending calls.
    elements: usize,
    /// The calls that took effect, with their times.
    trail: Trail<(u32, u64)>,
    /// The length of the trail when there was last only one configuration.
    shared_trail: usize,
    steps: usize,
    event: u32,
    placed: usize,
    /// The elements that could not change as the completing call needs it.
    blocked: Vec<u32>,
}

impl<'a, 'h> Scan<'a, 'h> {
    fn new(set: &'a Set<'h>, calls: &'a [SetCall], budget: &'a Budget) -> Self {
        let has_reads = calls.iter().any(|call| matches!(need(call), Need::Read(_)));
        let mut updates = [FxHashMap::default(), FxHashMap::default()];
        if has_reads {
            for (call, index) in calls.iter().zip(0u32..) {
                if let Need::Changes(element, to) | Need::Ensures(element, to) = need(call) {
                    let indices: &mut Vec<u32> = updates[usize::from(to)].entry(element).or_default();
                    indices.push(index);
                }
            }
        }
        Scan {
            set,
            calls,
            account: budget.account(),
            updates,
            configurations: vec![Configuration::new(START)],
            width: 1,
            elements: 0,
            trail: Trail::default(),
            shared_trail: 0,
            steps: 0,
            event: 0,
            placed: 0,
            blocked: Vec::new(),
        }
    }

    fn run(&mut self) -> Result<SearchResult, Limit> {
        let has_duplicate = |call: &SetCall| matches!(need(call), Need::Read(number) if self.set.read_set(number).duplicate.is_some());
        if let Some(index) = self.calls.iter().position(has_duplicate) {
            return Ok(SearchResult::Illegal {
                suspects: vec![index as u32],
            });
        }
        let mut begun = 0;
        for end in by_completion(self.calls) {
            let complete = self.calls[end as usize].complete;
            while let Some(call) = self.calls.get(begun)
                && call.invoke < complete
            {
                let mut configurations = std::mem::take(&mut self.configurations);
                for configuration in &mut configurations {
                    self.begin(configuration, begun as u32);
                }
                self.configurations = configurations;
                begun += 1;
            }
            self.event = complete;
            self.finish(end)?;
            if self.configurations.is_empty() {
                let suspects = self.suspects(&self.calls[end as usize]);
                return Ok(SearchResult::Illegal { suspects });
            }
            self.placed += 1;
            self.account.set_placed(self.placed);
            self.check_budget()?;
        }
        let mut order = self.trail.calls(self.configurations[0].by);
        order.sort_by_key(|(_, time)| *time);
        Ok(SearchResult::Legal {
            order: order.into_iter().map(|(call, _)| call).collect(),
        })
    }

    /// The calls that probably contradict a call that cannot take effect: the calls on the blocked elements, and the reads
    /// from the last one before that call. Thousands of other updates would exhaust the budget for shrinking.
    fn suspects(&mut self, failed: &SetCall) -> Vec<u32> {
        self.blocked.sort_unstable();
        let reads = self.calls.iter().filter(|call| context::set_of(call).is_some());
        let earlier = reads.filter(|read| read.precedes(failed)).map(|read| read.invoke);
        let since = earlier.max().unwrap_or(0);
        let is_suspect = |call: &SetCall| match context::element(call) {
            Some(element) => self.blocked.binary_search(&element).is_ok(),
            None => call.is_required() && call.complete >= since,
        };
        indices(self.calls, |call| {
            call.invoke < failed.complete
                && (call.number == failed.number || self.blocked.is_empty() || is_suspect(call))
        })
    }

    /// Checks the budget periodically.
    fn check_budget(&mut self) -> Result<(), Limit> {
        self.steps += 1;
        if self.steps < STEPS_PER_BUDGET_CHECK {
            return Ok(());
        }
        self.account.add_steps(std::mem::take(&mut self.steps));
        let held = self.bytes();
        self.account.set_held_bytes(held)
    }

    /// Approximate number of bytes in use. Configurations share all data that is unchanged since there was
    /// last only one. While an event is processed, the configurations before and after it both exist.
    fn bytes(&self) -> usize {
        let shared = self.elements * ELEMENT_BYTES;
        let changes = self.trail.len().saturating_sub(self.shared_trail) + self.width;
        let copied = (self.width * shared).min(changes * CHANGE_BYTES);
        shared + 2 * (copied + self.width * CONFIGURATION_BYTES) + self.trail.bytes()
    }

    fn pending_calls(&self) -> Vec<u32> {
        let mut pending = indices(self.calls, |it| {
            it.invoke < self.event && it.complete > self.event
        });
        pending.sort_by_key(|index| self.calls[*index as usize].is_required());
        pending.truncate(20);
        pending
    }

    fn record(&mut self, configuration: &mut Configuration, call: u32) {
        configuration.time += 2;
        self.trail
            .extend(&mut configuration.by, (call, configuration.time));
    }

    /// Copies a configuration to explore an alternative.
    fn fork(&mut self, configuration: &Configuration) -> Configuration {
        self.trail.retain(configuration.by);
        configuration.clone()
    }

    /// Handles an invocation: the call can take effect from now on.
    fn begin(&mut self, configuration: &mut Configuration, index: u32) {
        let complete = self.calls[index as usize].complete;
        match need(&self.calls[index as usize]) {
            Need::Nothing => {}
            Need::Observes(element, is_present) if configuration.members.has(element) == is_present => {
                self.record(configuration, index)
            }
            Need::Observes(element, is_present) => {
                configuration.pending_mut(element).waits[usize::from(is_present)].push(index);
            }
            Need::Changes(element, to) => {
                let must = &mut configuration.pending_mut(element).must[usize::from(to)];
                let at = must.partition_point(|other| *other < (complete, index));
                must.insert(at, (complete, index));
            }
            Need::Ensures(element, to) => {
                let found = configuration.members.has(element) == to;
                let can = &mut configuration.pending_mut(element).can[usize::from(to)];
                let at = can.partition_point(|(other, number, _)| (*other, *number) < (complete, index));
                can.insert(at, (complete, index, found));
            }
            Need::Read(number) => {
                let read_set = self.set.read_set(number);
                if configuration.members.matches(read_set) {
                    self.record(configuration, index);
                    return;
                }
                let shared = read_set
                    .elements
                    .iter()
                    .filter(|it| configuration.members.has(**it));
                let shared = shared.count();
                let differing = read_set.elements.len() + configuration.members.len() - 2 * shared;
                configuration.reads.push((index, differing as u32));
            }
        }
    }

    /// Handles a completion: the call must have taken effect in every remaining configuration.
    fn finish(&mut self, index: u32) -> Result<(), Limit> {
        let mut next: Vec<Configuration> = Vec::new();
        let mut unfinished: Vec<(Configuration, Vec<Task>)> = Vec::new();
        let mut processed = 0;
        self.blocked.clear();
        let first = self.configurations.first();
        self.elements = first.map_or(0, |configuration| {
            configuration.members.len() + configuration.pending.len()
        });
        for configuration in std::mem::take(&mut self.configurations) {
            unfinished.push((configuration, vec![Task::Complete(index)]));
        }
        while let Some((configuration, tasks)) = unfinished.pop() {
            processed += 1;
            self.account.add_states(usize::from(processed > 1));
            if processed > 1 {
                self.steps += configuration.reads.len() + STEPS_PER_CONFIGURATION;
                self.width = next.len() + unfinished.len() + 1;
                self.check_budget()?;
            }
            next.extend(self.extend(configuration, tasks, &mut unfinished));
        }
        self.configurations = distinct(next, &mut self.trail);
        self.width = self.configurations.len();
        if self.width == 1 {
            self.shared_trail = self.trail.len();
        }
        Ok(())
    }

    /// Works through the tasks of a configuration. Returns `None` if one of them is impossible.
    /// Alternatives are added to `unfinished`.
    fn extend(
        &mut self,
        mut configuration: Configuration,
        mut tasks: Vec<Task>,
        unfinished: &mut Vec<(Configuration, Vec<Task>)>,
    ) -> Option<Configuration> {
        while let Some(task) = tasks.pop() {
            match task {
                Task::Complete(index) => {
                    if let Some(element) = self.may_still_change(&configuration, index) {
                        let is_present = configuration.members.has(element);
                        let mut changes = tasks.clone();
                        changes.push(Task::CompleteAfterChange(index, element));
                        changes.push(Task::Change(element, !is_present, Indices::new()));
                        unfinished.push((self.fork(&configuration), changes));
                    }
                    if let Some(first) = self.settle(&mut configuration, index) {
                        tasks.extend([Task::Complete(index), first]);
                    }
                }
                Task::CompleteAfterChange(index, element) => {
                    // The element may have changed to the opposite of the state that the call ensures.
                    if let Need::Ensures(_, to) = need(&self.calls[index as usize])
                        && configuration.members.has(element) != to
                    {
                        tasks.push(Task::CompleteAfterChange(index, element));
                        tasks.push(Task::Change(element, to, Indices::new()));
                    } else if self.settle(&mut configuration, index).is_some() {
                        self.trail.release(configuration.by);
                        return None;
                    }
                }
                Task::PlaceRead(read, mut elements) => {
                    if !configuration.reads.iter().any(|(waits, _)| *waits == read) {
                        continue;
                    }
                    let read_set = self.read_set(read);
                    if elements.is_empty() {
                        self.steps += configuration.members.len() + read_set.elements.len();
                        elements = differences(&configuration.members, read_set);
                    }
                    let element = elements.pop().expect("a pending read differs from the set");
                    let to = read_set.has(element);
                    tasks.push(Task::PlaceRead(read, elements));
                    tasks.push(Task::Change(element, to, Indices::new()));
                }
                Task::Change(element, to, _) if configuration.members.has(element) == to => {}
                Task::Change(element, to, mut after) => {
                    // Without reads, a change costs no more than its event.
                    self.steps += usize::from(!configuration.reads.is_empty()) * STEPS_PER_CHANGE;
                    let before = configuration.reads.iter().map(|(read, _)| *read).find(|read| {
                        let is_taken =
                            |task: &Task| matches!(task, Task::PlaceRead(other, _) if other == read);
                        self.read_set(*read).has(element) != to
                            && !after.contains(read)
                            && !tasks.iter().any(is_taken)
                    });
                    let Some(read) = before else {
                        match self.change(&mut configuration, element, to) {
                            Some(Some(other)) => unfinished.push((other, tasks.clone())),
                            Some(None) => {}
                            None => {
                                self.blocked.push(element);
                                self.trail.release(configuration.by);
                                return None;
                            }
                        }
                        continue;
                    };
                    if self.can_return(element, !to, self.calls[read as usize].complete) {
                        let mut later = tasks.clone();
                        after.push(read);
                        later.push(Task::Change(element, to, after.clone()));
                        unfinished.push((self.fork(&configuration), later));
                        after.pop();
                    }
                    tasks.push(Task::Change(element, to, after));
                    tasks.push(Task::PlaceRead(read, Vec::new()));
                }
            }
        }
        Some(configuration)
    }

    fn read_set(&self, read: u32) -> &'a ReadSet {
        let number = context::set_of(&self.calls[read as usize]);
        self.set.read_set(number.expect("only reads are pending as such"))
    }

    /// Whether an element that changes now can change back before the event `before`.
    fn can_return(&self, element: u32, to: bool, before: u32) -> bool {
        let Some(updates) = self.updates[usize::from(to)].get(&element) else {
            return false;
        };
        let begun = updates.partition_point(|index| self.calls[*index as usize].invoke < before);
        let is_pending = |index: &u32| self.calls[*index as usize].complete >= self.event;
        begun > RETURNS_MAX || updates[..begun].iter().rev().any(is_pending)
    }

    /// The element of a completing call that may have been a no-op, if it is worth trying the call as a
    /// change at this last opportunity. If the element is already in the ensured state, that only helps calls
    /// that still have to change it to the opposite state, or observe that state.
    fn may_still_change(&self, configuration: &Configuration, index: u32) -> Option<u32> {
        let Need::Ensures(element, to) = need(&self.calls[index as usize]) else {
            return None;
        };
        let pending = configuration.pending.get(&element)?;
        let mut entry = pending.can[usize::from(to)]
            .iter()
            .filter(|(_, other, _)| *other == index);
        let (.., found) = entry.next()?;
        let is_awaited = || {
            let (must, can) = (&pending.must[usize::from(!to)], &pending.can[usize::from(!to)]);
            let unmet = |(complete, _, found): &(u32, u32, bool)| *complete != NEVER && !found;
            let is_seen = !pending.waits[usize::from(!to)].is_empty() || !configuration.reads.is_empty();
            !must.is_empty() || can.iter().any(unmet) || is_seen && !can.is_empty()
        };
        if configuration.members.has(element) == to {
            is_awaited().then_some(element)
        } else {
            found.then_some(element)
        }
    }

    /// Lets a completing call take effect, or returns the step that has to come first.
    fn settle(&mut self, configuration: &mut Configuration, index: u32) -> Option<Task> {
        let (element, to, must_change) = match need(&self.calls[index as usize]) {
            Need::Nothing => return None,
            Need::Read(_) => {
                let waits = configuration.reads.iter().any(|(read, _)| *read == index);
                return waits.then(|| Task::PlaceRead(index, Vec::new()));
            }
            Need::Observes(element, is_present) => {
                let waits =
                    configuration.pending.get(&element)?.waits[usize::from(is_present)].contains(&index);
                return waits.then(|| Task::Change(element, is_present, Indices::new()));
            }
            Need::Changes(element, to) => (element, to, true),
            Need::Ensures(element, to) => (element, to, false),
        };
        let is_ensured = configuration.members.has(element) == to;
        let pending = configuration.pending.get(&element)?;
        if must_change {
            let unused = pending.must[usize::from(to)]
                .iter()
                .any(|(_, other)| *other == index);
            // If the element is already in that state, it must first change to the opposite state.
            return unused.then(|| Task::Change(element, to != is_ensured, Indices::new()));
        }
        let can = &pending.can[usize::from(to)];
        let at = can.iter().position(|(_, other, _)| *other == index)?;
        let (found, changed) = (can[at].2, pending.changed);
        if !is_ensured && !found {
            return Some(Task::Change(element, to, Indices::new()));
        }
        configuration.pending_mut(element).can[usize::from(to)].remove(at);
        configuration.forget_if_idle(element);
        if is_ensured {
            self.record(configuration, index);
        } else {
            // The element was in the ensured state before its last change, so place the call there.
            self.trail.extend(&mut configuration.by, (index, changed - 1));
        }
        None
    }

    /// Changes an element. Returns `None` if no update can make the change, and a second configuration if two
    /// different updates can.
    fn change(
        &mut self,
        configuration: &mut Configuration,
        element: u32,
        to: bool,
    ) -> Option<Option<Configuration>> {
        let pending = configuration.pending.get(&element)?;
        let must = pending.must[usize::from(to)].first().map(|(_, index)| *index);
        let can = pending.can[usize::from(to)]
            .first()
            .map(|(complete, index, _)| (*complete, *index));
        let (first, second) = match (must, can) {
            (Some(must), Some((complete, can))) if complete != NEVER => (must, Some(can)),
            (Some(must), _) => (must, None),
            (None, can) => (can?.1, None),
        };
        let other = second.map(|second| {
            let mut other = self.fork(configuration);
            self.change_by(&mut other, element, to, second);
            other
        });
        self.change_by(configuration, element, to, first);
        Some(other)
    }

    fn change_by(&mut self, configuration: &mut Configuration, element: u32, to: bool, by: u32) {
        self.record(configuration, by);
        configuration.members.set(element, to);
        let mut observers = Indices::new();
        if let Some(pending) = configuration.pending.get_mut(&element) {
            let pending = Arc::make_mut(pending);
            let direction = usize::from(to);
            pending.changed = configuration.time;
            pending.must[direction].retain(|(_, index)| *index != by);
            pending.can[direction].retain(|(_, index, _)| *index != by);
            for (_, _, found) in &mut pending.can[direction] {
                *found = true;
            }
            observers = std::mem::take(&mut pending.waits[direction]);
        }
        configuration.forget_if_idle(element);
        for index in observers {
            self.record(configuration, index);
        }
        let mut reads = std::mem::take(&mut configuration.reads);
        for (read, differing) in &mut reads {
            if self.read_set(*read).has(element) == to {
                *differing -= 1;
            } else {
                *differing += 1;
            }
            if *differing == 0 {
                self.record(configuration, *read);
            }
        }
        reads.retain(|(_, differing)| *differing > 0);
        configuration.reads = reads;
    }
}
