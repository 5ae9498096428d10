//! Checks a queue with repeated elements, by searching for the order in which the queue served them.
//!
//! An order of a queue's calls is a sequence of empty dequeues and of *pairs*, each an enqueue with the
//! dequeue that returned its element. Enqueues of elements that were never removed come last. A sequence is
//! legal if and only if no call is placed after a call that was invoked after its completion. This condition
//! applies to an enqueue after an enqueue or a dequeue, to a dequeue after a dequeue, and to all calls before
//! an empty dequeue. The search therefore places one pair at a time, and a configuration only records which
//! enqueues and dequeues are placed: two windows, regardless of the length of the queue. (This also gives the
//! bound of Lee and Mathur, 2025, for repeated elements.)
//!
//! Among equivalent calls that could come next, the call that completes first is placed first, so the search
//! branches only by element. It tries narrow layers first (a beam search), which quickly finds an order if
//! there are many.

use super::elements::AFTER;
use super::fifo::Schedule;
use super::{CollectionCall, Op, Response};
use crate::budget::Account;
use crate::search::trail::{START, Trail};
use crate::search::{Inconclusive, SearchResult};
use crate::{Budget, Limit, Sample};
use history::Value;
use indexmap::IndexMap;
use rustc_hash::{FxBuildHasher, FxHashSet};
use smallvec::SmallVec;

/// The maximum number of configurations per layer in each successive attempt. The last attempt is exhaustive.
const WIDTHS: [usize; 3] = [8, 512, usize::MAX];
/// The number of configurations between two budget checks.
const STEPS_PER_BUDGET_CHECK: usize = 256;
/// The cost of building or extending a configuration, in budget steps.
const STEPS_PER_CONFIGURATION: usize = 4;

/// The calls of one kind that are placed: all before `next`, and those in `ahead`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Window {
    next: u32,
    ahead: SmallVec<u32, 6>,
}

impl Window {
    fn take(&mut self, index: u32) {
        if index == self.next {
            self.next += 1;
            while self.ahead.first() == Some(&self.next) {
                self.ahead.remove(0);
                self.next += 1;
            }
        } else if let Err(at) = self.ahead.binary_search(&index) {
            self.ahead.insert(at, index);
        }
    }

    /// The highest index of a placed call.
    fn latest(&self) -> Option<u32> {
        self.ahead.last().copied().or(self.next.checked_sub(1))
    }

    /// The calls that can come next, which are unplaced and were invoked before the first unplaced call
    /// completed. Also returns the last point of that first call.
    fn pending(&self, calls: &[Span]) -> (SmallVec<u32, 16>, u32) {
        let (mut pending, mut limit) = (SmallVec::new(), AFTER);
        for index in self.next..calls.len() as u32 {
            let call = &calls[index as usize];
            if call.first > limit {
                break;
            }
            if self.ahead.binary_search(&index).is_err() {
                limit = limit.min(call.last);
                pending.push(index);
            }
        }
        (pending, limit)
    }
}

/// A call that certainly took effect, with its first and last possible point.
#[derive(Clone, Copy, Debug)]
struct Span {
    call: u32,
    value: Value,
    first: u32,
    last: u32,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Configuration {
    adds: Window,
    removes: Window,
    empties: Window,
    /// Number of placed removals with an unknown outcome. They are placed in invocation order.
    unknown_removes: u32,
    /// Number of placed additions with an unknown outcome for each class, sorted by class. They are placed in
    /// invocation order.
    unknown_adds: SmallVec<(u32, u32), 2>,
}

/// A member of a layer, with the trail that led to it.
struct Reached {
    configuration: Configuration,
    by: u32,
}

pub(crate) fn search(calls: &[CollectionCall], budget: &Budget) -> SearchResult {
    let mut search = Search::new(calls);
    for width in WIDTHS {
        let mut account = budget.account();
        match search.layers(width, &mut account) {
            Ok(Some(judgement)) => return judgement,
            Ok(None) => {}
            Err(limit) => return SearchResult::Unknown(search.stuck(limit, account.take_profile())),
        }
    }
    unreachable!("the widest search leaves nothing out")
}

#[derive(Default)]
struct Search<'a> {
    calls: &'a [CollectionCall],
    adds: Vec<Span>,
    removes: Vec<Span>,
    empties: Vec<Span>,
    unknown_removes: Vec<u32>,
    /// The additions with an unknown outcome by value. The index of a value is its class.
    unknown_adds: IndexMap<Value, Vec<u32>, FxBuildHasher>,
    /// Progress to report if a limit is reached: the number of pairs placed in the last layer, its width, and
    /// one of its configurations.
    depth: usize,
    width: usize,
    last: Configuration,
}

impl<'a> Search<'a> {
    fn new(calls: &'a [CollectionCall]) -> Self {
        let mut search = Search {
            calls,
            ..Search::default()
        };
        for (call, index) in calls.iter().zip(0u32..) {
            let span = |value| Span {
                call: index,
                value,
                first: call.invoke,
                last: call.complete - 1,
            };
            match (call.input, call.output) {
                (Op::Add(value), _) if call.is_required() => search.adds.push(span(value)),
                (Op::Add(value), _) => search.unknown_adds.entry(value).or_default().push(index),
                (Op::Remove, None) => search.unknown_removes.push(index),
                (Op::Remove, Some(Response::Element(value))) => search.removes.push(span(value)),
                (Op::Remove, Some(_)) => search.empties.push(span(Value::NULL)),
            }
        }
        search
    }

    /// Places one pair per layer, with at most `width` configurations in a layer. `None` if no order was
    /// found but configurations were pruned.
    fn layers(&mut self, width: usize, account: &mut Account<'_>) -> Result<Option<SearchResult>, Limit> {
        let mut trail = Trail::default();
        let mut is_exhaustive = true;
        let mut layer = vec![Reached {
            configuration: Configuration::default(),
            by: START,
        }];
        self.depth = 0;
        loop {
            let mut next = Vec::new();
            let mut seen: FxHashSet<Configuration> = FxHashSet::default();
            for (count, mut reached) in layer.into_iter().enumerate() {
                self.place_empty_removes(&mut reached, &mut trail);
                if self.is_done(&reached.configuration) {
                    let order = self.order(&trail.calls(reached.by), &reached.configuration);
                    return Ok(Some(SearchResult::Legal { order }));
                }
                account.add_steps(STEPS_PER_CONFIGURATION);
                for (add, remove, configuration) in self.pairs(&reached.configuration) {
                    account.add_steps(STEPS_PER_CONFIGURATION);
                    if next.len() >= width {
                        is_exhaustive = false;
                        break;
                    }
                    if seen.insert(configuration.clone()) {
                        let mut by = trail.then(reached.by, add);
                        trail.extend(&mut by, remove);
                        account.add_states(1);
                        next.push(Reached { configuration, by });
                    }
                }
                trail.release(reached.by);
                self.last = reached.configuration;
                if count % STEPS_PER_BUDGET_CHECK == 0 {
                    let each = size_of::<Reached>() + size_of::<Configuration>() * 2;
                    account.set_held_bytes(
                        trail.bytes() + next.len() * each + self.spans() * size_of::<Span>(),
                    )?;
                }
            }
            if next.is_empty() {
                let suspects = (0..self.calls.len() as u32).collect();
                return Ok(is_exhaustive.then_some(SearchResult::Illegal { suspects }));
            }
            self.depth += 1;
            account.set_placed(2 * self.depth);
            self.width = next.len();
            layer = next;
        }
    }

    /// Places all empty dequeues that are possible now. This never rules out a legal order.
    fn place_empty_removes(&self, reached: &mut Reached, trail: &mut Trail) {
        loop {
            let configuration = &mut reached.configuration;
            let (pending, limit) = configuration.empties.pending(&self.empties);
            if pending.is_empty() {
                return;
            }
            let (_, add_by) = configuration.adds.pending(&self.adds);
            let (_, remove_by) = configuration.removes.pending(&self.removes);
            let removed = configuration.removes.latest();
            let removed = removed.map(|latest| self.removes[latest as usize].first);
            let unknown = configuration.unknown_removes.checked_sub(1);
            let unknown = unknown.map(|latest| self.unknown_removes[latest as usize]);
            let unknown = unknown.map(|call| self.calls[call as usize].invoke);
            let first = removed.max(unknown).unwrap_or(0);
            let limit = limit.min(add_by).min(remove_by);
            let fits = |index: &&u32| self.empties[**index as usize].first <= limit && first <= add_by;
            let Some(index) = pending.iter().find(fits) else {
                return;
            };
            trail.extend(&mut reached.by, self.empties[*index as usize].call);
            configuration.empties.take(*index);
        }
    }

    fn is_done(&self, configuration: &Configuration) -> bool {
        configuration.removes.next as usize == self.removes.len()
            && configuration.empties.next as usize == self.empties.len()
    }

    /// All pairs that can come next, each with the resulting configuration. The removal either returned the
    /// element or has an unknown outcome.
    fn pairs(&self, configuration: &Configuration) -> Vec<(u32, u32, Configuration)> {
        let (adds, add_by) = configuration.adds.pending(&self.adds);
        let (removes, remove_by) = configuration.removes.pending(&self.removes);
        let (_, empty_by) = configuration.empties.pending(&self.empties);
        let add_limit = add_by.min(remove_by).min(empty_by);
        let remove_limit = remove_by.min(empty_by);
        let mut pairs = Vec::new();
        // Among several additions of the same element, choose the addition with the earliest deadline.
        let best_add = |value: Value| {
            let fits = |index: &&u32| {
                let add = &self.adds[**index as usize];
                add.value == value && add.first <= add_limit
            };
            adds.iter()
                .filter(fits)
                .min_by_key(|index| self.adds[**index as usize].last)
                .copied()
        };
        let mut ready: SmallVec<(u32, Span), 8> = SmallVec::new();
        let fits = |index: &&u32| self.removes[**index as usize].first <= remove_limit;
        for index in removes.iter().filter(fits) {
            let span = self.removes[*index as usize];
            let is_better = |(_, other): &(u32, Span)| {
                other.value == span.value && other.first <= span.first && other.last <= span.last
            };
            if !ready.iter().any(is_better) {
                ready.push((*index, span));
            }
        }
        ready.sort_by_key(|(_, span)| span.last);
        for (index, remove) in ready {
            let mut next = configuration.clone();
            next.removes.take(index);
            if let Some(add) = best_add(remove.value) {
                next.adds.take(add);
                pairs.push((self.adds[add as usize].call, remove.call, next));
            } else if let Some((class, add)) = self.unknown_add(configuration, remove.value, add_limit) {
                match next
                    .unknown_adds
                    .binary_search_by_key(&class, |(class, _)| *class)
                {
                    Ok(at) => next.unknown_adds[at].1 += 1,
                    Err(at) => next.unknown_adds.insert(at, (class, 1)),
                }
                pairs.push((add, remove.call, next));
            }
        }
        if let Some(remove) = self.unknown_removes.get(configuration.unknown_removes as usize)
            && self.calls[*remove as usize].invoke <= remove_limit
        {
            let mut values: SmallVec<Value, 8> = SmallVec::new();
            for index in &adds {
                let value = self.adds[*index as usize].value;
                if values.contains(&value) {
                    continue;
                }
                values.push(value);
                if let Some(add) = best_add(value) {
                    let mut next = configuration.clone();
                    next.adds.take(add);
                    next.unknown_removes += 1;
                    pairs.push((self.adds[add as usize].call, *remove, next));
                }
            }
        }
        pairs
    }

    /// The class and the next unplaced addition of `value` with an unknown outcome, if it was invoked by
    /// `limit`.
    fn unknown_add(&self, configuration: &Configuration, value: Value, limit: u32) -> Option<(u32, u32)> {
        let (class, _, adds) = self.unknown_adds.get_full(&value)?;
        let mut used = configuration.unknown_adds.iter();
        let used = used.find(|(other, _)| *other == class as u32);
        let add = *adds.get(used.map_or(0, |(_, count)| *count as usize))?;
        (self.calls[add as usize].invoke <= limit).then_some((class as u32, add))
    }

    /// Orders all calls, given the sequence of pairs and empty removals.
    fn order(&self, sequence: &[u32], configuration: &Configuration) -> Vec<u32> {
        let mut schedule = Schedule::default();
        for index in sequence {
            let call = &self.calls[*index as usize];
            match (call.input, call.output) {
                (Op::Add(_), _) => schedule.add(*index, call.invoke),
                (Op::Remove, Some(Response::Empty)) => schedule.empty(*index, call.invoke),
                (Op::Remove, _) => schedule.remove(*index, call.invoke),
            }
        }
        let unremoved = (configuration.adds.next..self.adds.len() as u32)
            .filter(|index| configuration.adds.ahead.binary_search(index).is_err());
        let mut unremoved: Vec<Span> = unremoved.map(|index| self.adds[index as usize]).collect();
        unremoved.sort_by_key(|add| add.last);
        for add in unremoved {
            schedule.add(add.call, add.first);
        }
        schedule.order()
    }

    /// The number of calls that certainly took effect.
    fn spans(&self) -> usize {
        self.adds.len() + self.removes.len() + self.empties.len()
    }

    fn stuck(&self, limit: Limit, course: Vec<Sample>) -> Inconclusive {
        let (adds, _) = self.last.adds.pending(&self.adds);
        let (removes, by) = self.last.removes.pending(&self.removes);
        let pending = adds.iter().map(|index| self.adds[*index as usize].call);
        let pending = pending.chain(removes.iter().map(|index| self.removes[*index as usize].call));
        Inconclusive {
            limit,
            placed: 2 * self.depth,
            of: self.spans(),
            event: by.min(self.calls.last().map_or(0, |call| call.invoke)),
            width: self.width,
            open: pending.take(20).collect(),
            course,
        }
    }
}
