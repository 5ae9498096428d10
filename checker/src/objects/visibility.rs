//! Whether a response shows the effect of an earlier update. Each model answers that question for its calls, and
//! `cause` draws the conclusions.

use crate::{Call, CallOf};
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;
use std::hash::Hash;

/// What a response says about an update that had completed before its call began.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Effect {
    /// The response fits a state without the update, and no state with it.
    Missing,
    /// Only this update explains the response.
    Visible,
    /// The response fits both cases, for example because a later update has replaced the value.
    Hidden,
}

impl Effect {
    /// `is_only_source` is whether no other update can have had the same effect.
    pub fn new(is_present: bool, is_only_source: bool) -> Effect {
        match (is_present, is_only_source) {
            (false, _) => Effect::Missing,
            (true, true) => Effect::Visible,
            (true, false) => Effect::Hidden,
        }
    }
}

/// Takes an acknowledged update and a later completed call. Returns `None` if the call does not observe the part of
/// the object that the update changes.
pub(crate) type Visibility<'a, S> = Box<dyn Fn(&CallOf<S>, &CallOf<S>) -> Option<Effect> + 'a>;

/// The calls of one object with their [`Visibility`], type-erased. All numbers are indices of `calls`.
pub(crate) struct Observations<'a> {
    /// The input is whether the call is a read.
    pub calls: Vec<Call<bool, ()>>,
    pub has_anonymous_updates: bool,
    pub visibility: Box<dyn Fn(usize, usize) -> Option<Effect> + 'a>,
}

impl Observations<'_> {
    pub fn effect(&self, update: usize, observer: usize) -> Option<Effect> {
        let [first, second] = [update, observer].map(|index| &self.calls[index]);
        if !self.is_read(update) && first.precedes(second) && second.is_required() {
            (self.visibility)(update, observer)
        } else {
            None
        }
    }

    pub fn misses(&self, observer: usize, update: usize) -> bool {
        self.effect(update, observer) == Some(Effect::Missing)
    }

    pub fn is_read(&self, index: usize) -> bool {
        self.calls[index].input && self.calls[index].is_required()
    }

    /// The reads that began after a call began, the last read first.
    pub fn reads_after(&self, index: usize) -> impl Iterator<Item = usize> {
        (index + 1..self.calls.len()).rev().filter(|it| self.is_read(*it))
    }

    /// The calls that began after `miss` had completed, and prove that the update still existed.
    pub fn witnesses(&self, update: usize, miss: usize) -> impl Iterator<Item = usize> {
        (miss..self.calls.len()).filter(move |later| {
            self.calls[miss].precedes(&self.calls[*later])
                && self.effect(update, *later) == Some(Effect::Visible)
        })
    }
}

/// The writes of one register, in which each value replaces the last.
pub(crate) struct Writes<V> {
    /// By value: the invocation of each write, and the last completion among the writes up to it.
    by_value: FxHashMap<V, Vec<(u32, u32)>>,
}

impl<V> Default for Writes<V> {
    fn default() -> Self {
        Writes {
            by_value: FxHashMap::default(),
        }
    }
}

impl<V: Copy + Eq + Hash> Writes<V> {
    pub fn new<I, O>(calls: &[Call<I, O>], written: impl Fn(&Call<I, O>) -> Option<V>) -> Self {
        let mut writes = Writes::default();
        for call in calls {
            if let Some(value) = written(call) {
                writes.add(call, value);
            }
        }
        writes
    }

    /// Calls must be added in the order of their invocations.
    pub fn add<I, O>(&mut self, call: &Call<I, O>, value: V) {
        let writes = self.by_value.entry(value).or_default();
        let earlier = writes.last().map_or(0, |(_, complete)| *complete);
        writes.push((call.invoke, earlier.max(call.complete)));
    }

    /// The effect of `update`, given that `observer` found a value. `replaced` is the value that the update found.
    pub fn effect<I, O>(
        &self,
        (update, replaced): (&Call<I, O>, Option<V>),
        (observer, found): (&Call<I, O>, V),
        initial: V,
    ) -> Effect {
        let all = self.by_value.get(&found).map_or(&[][..], Vec::as_slice);
        let are_older = |writes: &[(u32, u32)]| {
            writes
                .last()
                .is_none_or(|(_, complete)| *complete < update.invoke)
        };
        match &all[..all.partition_point(|(invoke, _)| *invoke < observer.complete)] {
            [] if found != initial => Effect::Hidden,
            [earlier @ .., (invoke, _)] if *invoke == update.invoke => Effect::new(true, are_older(earlier)),
            [_] if replaced == Some(found) && found != initial => Effect::Missing,
            sources => Effect::new(!are_older(sources), false),
        }
    }
}

/// For an object that only grows: the size that each acknowledged update guarantees, by its completion.
pub(crate) fn guaranteed_sizes<I, O>(
    calls: &[Call<I, O>],
    growth: impl Fn(&Call<I, O>) -> Option<u128>,
) -> BTreeMap<u32, u128> {
    let acknowledged = calls.iter().filter(|call| call.is_required());
    let mut sizes = BTreeMap::from_iter(acknowledged.filter_map(|call| Some((call.complete, growth(call)?))));
    let mut sum = 0;
    for size in sizes.values_mut() {
        sum = size.saturating_add(sum);
        *size = sum;
    }
    sizes
}
