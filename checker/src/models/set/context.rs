//! Merges the updates around a core. Thousands of updates would make an explanation slow, so elements that
//! the core cannot distinguish are added and removed together.
//!
//! An element that is not the argument of any call in the core affects only the core's reads. Two such
//! elements can be merged if the same reads return them and both can be added and removed equally often,
//! because elements are independent.

use super::{Op, Response, Set, SetCall};
use crate::objects::indices::positions;
use rustc_hash::{FxHashMap, FxHashSet};
use std::collections::BTreeMap;
use std::iter::repeat_n;
use std::sync::Arc;

/// The element argument of a call; `None` for reads and merged updates.
pub(super) fn element(call: &SetCall) -> Option<u32> {
    match &call.input {
        Op::Add(element) | Op::Remove(element) | Op::Contains(element) => Some(*element),
        Op::Read | Op::Merged(..) => None,
    }
}

/// The number of the set that a read returned.
pub(super) fn set_of(call: &SetCall) -> Option<u32> {
    match call.output {
        Some(Response::Set(number)) => Some(number),
        _ => None,
    }
}

/// Indices in `free` of the updates on elements that occur as an argument or a result in the core.
pub(super) fn relevant(set: &Set<'_>, core: &[&SetCall], free: &[&SetCall]) -> Vec<usize> {
    let mut relevant: FxHashSet<u32> = core.iter().filter_map(|call| element(call)).collect();
    for number in FxHashSet::from_iter(core.iter().copied().filter_map(set_of)) {
        relevant.extend(set.read_set(number).elements.iter());
    }
    positions(free, |call| {
        element(call).is_some_and(|it| relevant.contains(&it))
    })
}

/// The free updates, with elements merged that the core cannot distinguish.
pub(super) fn merge_updates(set: &Set<'_>, core: &[&SetCall], free: Vec<SetCall>) -> Vec<SetCall> {
    let core_elements: FxHashSet<u32> = core.iter().filter_map(|call| element(call)).collect();
    // For each element: which reads returned it, how often it can be added, and how often it can be removed.
    let mut elements: FxHashMap<u32, (Vec<bool>, u32, u32)> = FxHashMap::default();
    let reads: Vec<u32> = core.iter().copied().filter_map(set_of).collect();
    for (read, number) in reads.iter().enumerate() {
        for element in &set.read_set(*number).elements {
            let unused = || (vec![false; reads.len()], 0, 0);
            elements.entry(*element).or_insert_with(unused).0[read] = true;
        }
    }
    for call in &free {
        let Some(uses) = element(call).and_then(|element| elements.get_mut(&element)) else {
            continue;
        };
        match call.input {
            Op::Add(_) => uses.1 += 1,
            Op::Remove(_) => uses.2 += 1,
            _ => {}
        }
    }
    let mut merged: BTreeMap<(Vec<bool>, u32, u32), Vec<u32>> = BTreeMap::new();
    for (element, uses) in elements {
        if !core_elements.contains(&element) {
            merged.entry(uses).or_default().push(element);
        }
    }
    let mut updates: Vec<SetCall> = Vec::new();
    if let Some(template) = free.first() {
        for ((_, adds, removes), mut group) in merged {
            group.sort_unstable();
            let all: Arc<[u32]> = Arc::from(group);
            for is_present in repeat_n(true, adds as usize).chain(repeat_n(false, removes as usize)) {
                let input = Op::Merged(Arc::clone(&all), is_present);
                updates.push(SetCall { input, ..*template });
            }
        }
    }
    let is_of_core = |call: &SetCall| element(call).is_some_and(|it| core_elements.contains(&it));
    updates.extend(free.into_iter().filter(is_of_core));
    updates
}
