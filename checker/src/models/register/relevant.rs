//! Selects the updates that are relevant to a core of register calls.

use super::{Op, Register, Response};
use crate::CallOf;
use crate::objects::indices::first_of_each_kind;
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
    let (mut found, mut mismatched) = (FxHashSet::default(), FxHashSet::default());
    let mut readers = 0;
    for call in core {
        match (call.input, call.output) {
            (Op::Read, Some(Response::Value(value))) => found.insert(value),
            (Op::Cas(old, _), Some(Response::Failed)) => mismatched.insert(old),
            (Op::Cas(old, _), _) => found.insert(old),
            _ => continue,
        };
        readers += 1;
    }
    let swaps = free.iter().filter_map(|call| match call.input {
        Op::Cas(old, new) => Some((old, new)),
        Op::Read | Op::Write(_) => None,
    });
    let found = leading_to(found.into_iter(), swaps);
    // Updates that replace a mismatched value by one that the core ignores count as one kind.
    let kind = |op: Op| match op {
        Op::Write(new) | Op::Cas(_, new) if found.contains(&new) => Some(Kind::Same(op)),
        Op::Write(new) if mismatched.contains(&new) => Some(Kind::Same(op)),
        Op::Write(_) if !mismatched.is_empty() => Some(Kind::AwayFromAny),
        Op::Cas(old, new) if mismatched.contains(&old) && mismatched.contains(&new) => Some(Kind::Same(op)),
        Op::Cas(old, _) if mismatched.contains(&old) => Some(Kind::AwayFrom(old)),
        Op::Read | Op::Write(_) | Op::Cas(..) => None,
    };
    first_of_each_kind(free, |call| Some((kind(call.input)?, readers)))
}

/// The `wanted` values, and the values from which compare-and-sets, given as old and new value, lead to them.
pub fn leading_to(
    wanted: impl Iterator<Item = Value>,
    swaps: impl Iterator<Item = (Value, Value)>,
) -> FxHashSet<Value> {
    let mut sources: FxHashMap<Value, Vec<Value>> = FxHashMap::default();
    for (old, new) in swaps {
        sources.entry(new).or_default().push(old);
    }
    let (mut needed, mut unvisited) = (FxHashSet::default(), Vec::from_iter(wanted));
    while let Some(value) = unvisited.pop() {
        if needed.insert(value) {
            unvisited.extend(sources.remove(&value).unwrap_or_default());
        }
    }
    needed
}
