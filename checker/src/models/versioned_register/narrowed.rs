//! Runs the general search with a specification that rejects hopeless orders early.
//!
//! The calls as a whole reveal more than the state at one moment:
//!
//! * If only one call writes a value, a read of that value shows the version of the write.
//! * Without deletions, versions only grow, so no write may skip a version that some call shows.
//! * An update with an unknown outcome is useless if no call needs its value or its version.
//!
//! With unique values and no deletions, these rules leave the search almost no choice.

use super::relevant::{expected_version, merge_unobserved};
use super::{Op, Response, State, VersionedCall, needed_value, shown_version, written_value};
use crate::objects::indices::{among_all, indices};
use crate::search::calls::select;
use crate::{Budget, SearchResult, SequentialSpec, search};
use history::Value;
use rustc_hash::{FxHashMap, FxHashSet};
use std::collections::BTreeMap;

/// Decides whether the calls have a legal order, and names the algorithm.
pub fn decide(initial: State, calls: &[VersionedCall], budget: &Budget) -> (&'static str, SearchResult) {
    let spec = Narrowed::new(initial, calls);
    let has_unknown_version = |call: &VersionedCall| {
        expected_version(call).is_some_and(|version| !spec.shown.contains_key(&version))
    };
    // Only a condition on a version can need an update whose value is never seen.
    let needs_unobserved = calls.iter().any(has_unknown_version);
    let is_needed = |value: Value| needs_unobserved || spec.needed.contains(&value);
    let indices = indices(calls, |call| {
        call.is_required() || written_value(call).is_some_and(is_needed)
    });
    let mut useful = select(calls, &indices);
    merge_unobserved(&mut useful, &spec.needed);
    let (algorithm, result) = search::decide(&spec, &useful, budget);
    let mut result = among_all(result, &indices);
    if let SearchResult::Illegal { suspects } = &mut result {
        spec.add_sources(calls, suspects);
    }
    (algorithm, result)
}

struct Narrowed {
    initial: State,
    /// Null, and the values that some call reads or expects.
    needed: FxHashSet<Value>,
    /// For each value with one writer that returned no version: the version that a read found, and the index
    /// of that read.
    inferred: FxHashMap<Value, (u64, u32)>,
    /// The values that the register may hold with an unknown version.
    unversioned: FxHashSet<Value>,
    /// Each version that a call shows, with the index of the first such call. Empty if there are deletions.
    shown: BTreeMap<u64, u32>,
}

impl Narrowed {
    fn new(initial: State, calls: &[VersionedCall]) -> Narrowed {
        let mut writers = FxHashMap::from_iter([(initial.value, 2)]);
        let mut unversioned = FxHashSet::from_iter([initial.value]);
        let mut deletes = false;
        for call in calls {
            let Some(value) = written_value(call) else {
                continue;
            };
            *writers.entry(value).or_default() += 1;
            deletes |= value.is_null();
            if shown_version(call).is_none() {
                unversioned.insert(value);
            }
        }
        let (mut inferred, mut shown) = (FxHashMap::default(), BTreeMap::new());
        for (index, call) in (0u32..).zip(calls).filter(|(_, call)| call.is_required()) {
            let Some((value, version)) = shown_version(call) else {
                continue;
            };
            if writers.get(&value) == Some(&1) && unversioned.remove(&value) {
                inferred.insert(value, (version, index));
            }
            if !deletes {
                shown.entry(version).or_insert(index);
            }
        }
        Narrowed {
            initial,
            needed: calls
                .iter()
                .filter_map(needed_value)
                .chain([Value::NULL])
                .collect(),
            inferred,
            unversioned,
            shown,
        }
    }

    /// Adds the later calls whose responses may have made the search fail at these suspects.
    fn add_sources(&self, calls: &[VersionedCall], suspects: &mut Vec<u32>) {
        let begun = &calls[..suspects.iter().max().map_or(0, |last| *last as usize + 1)];
        let is_later = |index: &u32| *index as usize >= begun.len();
        let mut greatest = 0;
        for call in begun {
            let inferred = written_value(call).and_then(|value| self.inferred.get(&value));
            suspects.extend(inferred.map(|(_, read)| *read).filter(is_later));
            let shown = shown_version(call).map_or(0, |(_, version)| version);
            greatest = greatest.max(inferred.map_or(shown, |(version, _)| *version));
        }
        let skipped = self.shown.range(..greatest).map(|(_, index)| *index);
        suspects.extend(skipped.filter(is_later));
        suspects.sort_unstable();
        suspects.dedup();
    }

    /// Whether every call that is legal after a step was legal before it.
    fn only_raises_bound(&self, state: State, next: State) -> bool {
        let is_unknown = !state.is_exact && !state.value.is_null();
        is_unknown && (next.value == state.value || !self.needed.contains(&next.value))
    }

    /// Whether a step passes over a version that the register must have at some time.
    fn skips_version(&self, state: State, next: State) -> bool {
        let first = match (state.value.is_null(), state.is_exact) {
            (true, _) => 0,
            (false, true) => state.version + 1,
            (false, false) => return false,
        };
        let due = self.shown.range(first..).next();
        due.is_some_and(|(version, _)| *version < next.version)
    }
}

impl SequentialSpec for Narrowed {
    type Input = Op;
    type Output = Response;
    type State = State;

    fn initial(&self) -> State {
        self.initial
    }

    fn step(&self, state: &State, input: &Op, output: Option<&Response>) -> Option<State> {
        let Op::Update(_, value) = *input else {
            return state.step(*input, output.copied());
        };
        let output = match self.inferred.get(&value) {
            // The update was read, so it took effect.
            Some((version, _)) => Some(Response::Done(Some(*version))),
            None => output.copied(),
        };
        let next = state.step(*input, output)?;
        let is_pointless = output.is_none() && self.only_raises_bound(*state, next);
        (!is_pointless && !self.skips_version(*state, next)).then_some(next)
    }

    fn is_pure(&self, input: &Op, output: Option<&Response>) -> bool {
        match output {
            Some(Response::Found(value, _)) => !self.unversioned.contains(value),
            _ => *input == Op::Read,
        }
    }
}
