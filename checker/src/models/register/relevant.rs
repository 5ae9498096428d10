//! Selects the updates that are relevant to a core of register calls.

use super::{Op, Register, Response};
use crate::CallOf;
use history::Value;
use rustc_hash::{FxHashMap, FxHashSet};

/// Updates of one kind are interchangeable for the core.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Kind {
    Same(Op),
    /// Writes of a value that the core neither reads nor compares.
    AwayFromAny,
    /// Compare-and-sets that replace this value by one that the core neither reads nor compares.
    AwayFrom(Value),
}

/// The indices in `free` of the updates that can affect whether `core` has a legal order.
///
/// The core needs only the values that it observes. An update that writes another value is dropped, unless
/// compare-and-sets lead from that value to an observed value. A failed compare-and-set in the core may need
/// any value other than its expected value. Values that the core neither observes nor compares are
/// equivalent, so updates to them are of one kind. Each observing call of the core needs at most one update
/// of each kind, which bounds the number of updates that are kept.
pub fn relevant(core: &[&CallOf<Register>], free: &[&CallOf<Register>]) -> Vec<usize> {
    let mut found: FxHashSet<Value> = FxHashSet::default();
    let mut mismatched: FxHashSet<Value> = FxHashSet::default();
    let mut readers = 0;
    for call in core {
        match (call.input, call.output) {
            (_, None) if !matches!(call.input, Op::Cas(..)) => continue,
            (Op::Read, Some(Response::Value(value))) => found.insert(value),
            (Op::Cas(old, _), Some(Response::Failed)) => mismatched.insert(old),
            (Op::Cas(old, _), _) => found.insert(old),
            _ => continue,
        };
        readers += 1;
    }
    let mut sources: FxHashMap<Value, Vec<Value>> = FxHashMap::default();
    for call in free {
        if let Op::Cas(old, new) = call.input {
            sources.entry(new).or_default().push(old);
        }
    }
    let mut unvisited: Vec<Value> = found.iter().copied().collect();
    while let Some(value) = unvisited.pop() {
        for old in sources.remove(&value).unwrap_or_default() {
            if found.insert(old) {
                unvisited.push(old);
            }
        }
    }
    // Updates that replace a mismatched value by one that the core ignores count as one kind.
    let is_observed = |value: Value| found.contains(&value) || mismatched.contains(&value);
    let kind = |op: Op| match op {
        Op::Write(new) | Op::Cas(_, new) if found.contains(&new) => Some(Kind::Same(op)),
        Op::Write(new) if !mismatched.is_empty() => Some(match is_observed(new) {
            true => Kind::Same(op),
            false => Kind::AwayFromAny,
        }),
        Op::Cas(old, new) if mismatched.contains(&old) => Some(match is_observed(new) {
            true => Kind::Same(op),
            false => Kind::AwayFrom(old),
        }),
        Op::Read | Op::Write(_) | Op::Cas(..) => None,
    };
    let mut counts: FxHashMap<Kind, usize> = FxHashMap::default();
    let is_needed = |index: &usize| {
        kind(free[*index].input).is_some_and(|kind| {
            let count = counts.entry(kind).or_default();
            *count += 1;
            *count <= readers
        })
    };
    (0..free.len()).filter(is_needed).collect()
}
