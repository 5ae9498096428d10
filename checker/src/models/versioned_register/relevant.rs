//! Selects the updates that are relevant to a core of calls on a versioned register.
//!
//! An update around the core has an unknown version. It can help the core in three ways: it stores a value
//! that the core needs; it deletes the register, so that versions start again; or it replaces a known version
//! by an unknown one, which a condition on the version can then match.

use super::{Condition, Op, VersionedCall, needed_value, shown_version, written_value};
use crate::models::register::leading_to;
use crate::objects::indices::first_of_each_kind;
use history::Value;
use rustc_hash::FxHashSet;
use std::cmp::Reverse;

/// Updates of one kind are interchangeable for the core.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Kind {
    Same(Op),
    /// Updates with this condition that store a value which no call needs.
    Unobserved(Condition),
    /// Relaxed deletions that expect a version which the core does not show. They can only match an unknown
    /// version, so a greater expected version matches whenever a smaller one does.
    DeletionOfUnknownVersion,
}

/// The indices in `free` of the updates that can affect whether `core` has a legal order.
pub fn relevant(core: &[&VersionedCall], free: &[&VersionedCall]) -> Vec<usize> {
    let needed = needed_values(core, free);
    let shown = || core.iter().filter_map(|call| shown_version(call));
    // Version 0 and null stand for the absent register.
    let versions: FxHashSet<u64> = shown().map(|(_, version)| version).chain([0]).collect();
    let values: FxHashSet<Value> = shown().map(|(value, _)| value).chain([Value::NULL]).collect();
    let is_useful = |call: &&&VersionedCall| written_value(call).is_some_and(|value| needed.contains(&value));
    let mut calls = core.iter().chain(free.iter().filter(is_useful));
    let compares_versions = calls.any(|call| expected_version(call).is_some());
    let kind = |call: &VersionedCall| match call.input {
        Op::Read => None,
        Op::Update(Condition::Version(version), Value::NULL)
            if call.invoke == 0 && !versions.contains(&version) =>
        {
            Some(Kind::DeletionOfUnknownVersion)
        }
        Op::Update(_, value) if needed.contains(&value) => Some(Kind::Same(call.input)),
        // Replacing a version that is unknown already would only raise its lower bound.
        Op::Update(Condition::Version(version), _) if !versions.contains(&version) => None,
        Op::Update(Condition::Value(value), _) if !values.contains(&value) => None,
        Op::Update(condition, _) => compares_versions.then_some(Kind::Unobserved(condition)),
    };
    // Each call of the core needs at most one deletion, and one update of each kind before and after it.
    let deletes = free.iter().any(|call| written_value(call) == Some(Value::NULL));
    let mut indices: Vec<usize> = (0..free.len()).collect();
    indices.sort_by_key(|index| Reverse(expected_version(free[*index])));
    let sorted: Vec<&VersionedCall> = indices.iter().map(|index| free[*index]).collect();
    let kept = first_of_each_kind(&sorted, |call| {
        let is_repeatable = deletes && written_value(call) != Some(Value::NULL);
        Some((kind(call)?, core.len() * (1 + usize::from(is_repeatable))))
    });
    indices = kept.into_iter().map(|position| indices[position]).collect();
    indices.sort_unstable();
    indices
}

pub fn expected_version(call: &VersionedCall) -> Option<u64> {
    match call.input {
        Op::Update(Condition::Version(version), _) => Some(version),
        _ => None,
    }
}

/// Null, the values that the core reads or expects, and the values from which compare-and-sets lead to them.
fn needed_values(core: &[&VersionedCall], free: &[&VersionedCall]) -> FxHashSet<Value> {
    let swaps = free.iter().filter_map(|call| match call.input {
        Op::Update(Condition::Value(old), new) => Some((old, new)),
        _ => None,
    });
    let of_core = core.iter().filter_map(|call| needed_value(call));
    leading_to(of_core.chain([Value::NULL]), swaps)
}

/// Makes all optional updates whose values are not `needed` store the same value. Searches then only count
/// these updates, instead of trying each subset of them.
pub fn merge_unobserved(calls: &mut [VersionedCall], needed: &FxHashSet<Value>) {
    let mut common = None;
    for call in calls.iter_mut().filter(|call| !call.is_required()) {
        if let Op::Update(_, value) = &mut call.input
            && !value.is_null()
            && !needed.contains(value)
        {
            *value = *common.get_or_insert(*value);
        }
    }
}
