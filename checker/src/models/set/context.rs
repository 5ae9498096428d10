//! Merges the updates around a core. Thousands of updates would make an explanation slow, so elements that
//! the core cannot distinguish are added and removed together.
//!
//! An element that is not the argument of any call in the core affects only the core's reads. Two such
//! elements can be merged if the same reads return them and both can be added and removed equally often,
//! because elements are independent.

use super::{Op, Response, Set, SetCall};
use rustc_hash::{FxHashMap, FxHashSet};
use std::collections::BTreeMap;

/// The element argument of a call; `None` for reads and merged updates.
pub(super) fn element(call: &SetCall<'_>) -> Option<u32> {
    match &call.input {
        Op::Add(element) | Op::Remove(element) | Op::Contains(element) => Some(*element),
        Op::Read | Op::AddAll(_) | Op::RemoveAll(_) => None,
    }
}

fn read_sets(core: &[&SetCall<'_>]) -> Vec<u32> {
    let read = core.iter().filter_map(|call| match call.output {
        Some(Response::Set(number)) => Some(number),
        _ => None,
    });
    read.collect()
}

/// Indices in `free` of the updates on elements that occur as an argument or a result in the core.
pub(super) fn relevant(set: &Set<'_>, core: &[&SetCall<'_>], free: &[&SetCall<'_>]) -> Vec<usize> {
    let mut relevant: FxHashSet<u32> = core.iter().filter_map(|call| element(call)).collect();
    for number in FxHashSet::from_iter(read_sets(core)) {
        relevant.extend(set.read_set(number).elements.iter());
    }
    let is_relevant =
        |index: &usize| element(free[*index]).is_some_and(|element| relevant.contains(&element));
    (0..free.len()).filter(is_relevant).collect()
}

/// The free updates, with elements merged that the core cannot distinguish.
pub(super) fn merge_updates<'h>(
    set: &Set<'h>,
    core: &[&SetCall<'h>],
    free: Vec<SetCall<'h>>,
) -> Vec<SetCall<'h>> {
    let core_elements: FxHashSet<u32> = core.iter().filter_map(|call| element(call)).collect();
    // For each element: which reads returned it, how often it can be added, and how often it can be removed.
    let mut elements: FxHashMap<u32, (Vec<bool>, u32, u32)> = FxHashMap::default();
    let reads = read_sets(core);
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
    let mut updates: Vec<SetCall<'h>> = Vec::new();
    if let Some(template) = free.first().cloned() {
        for ((_, adds, removes), mut group) in merged {
            group.sort_unstable();
            let all = std::sync::Arc::from(group);
            let ops = std::iter::repeat_n(Op::AddAll(std::sync::Arc::clone(&all)), adds as usize)
                .chain(std::iter::repeat_n(Op::RemoveAll(all), removes as usize));
            updates.extend(ops.map(|input| SetCall {
                input,
                ..template.clone()
            }));
        }
    }
    updates.extend(
        free.into_iter()
            .filter(|call| element(call).is_some_and(|element| core_elements.contains(&element))),
    );
    updates
}
