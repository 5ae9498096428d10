//! Merges the appends around a core. Thousands of appends would make an explanation slow, so all appends
//! between two relevant lists become one step.
//!
//! A list is relevant if a read of the core returned it, or if the lists of two reads diverge there. The
//! lists before and after an append are also relevant if the core contains the append, or if its element is
//! appended or read more than once. The core does not observe the lists in between, so one step can skip
//! them.

use super::lists::{EMPTY, Lists};
use super::{AppendCall, Op, element_of, list_of};
use crate::objects::indices::positions;
use history::NEVER;
use rustc_hash::{FxHashMap, FxHashSet};

/// The indices in `free` of the appends that a read of the core observed. Any other append would make all
/// later reads of the core impossible.
pub(super) fn relevant(lists: &Lists, core: &[&AppendCall], free: &[&AppendCall]) -> Vec<usize> {
    let (mut known, mut read) = (FxHashSet::default(), FxHashSet::default());
    for list in core.iter().copied().filter_map(list_of) {
        for prefix in lists.prefixes(list).take_while(|prefix| known.insert(*prefix)) {
            read.extend(lists.split_last(prefix).map(|(element, _)| element));
        }
    }
    positions(free, |call| {
        element_of(call).is_some_and(|element| read.contains(&element))
    })
}

/// Returns the free appends, with each run between two relevant lists merged into one call.
pub(super) fn merge_appends(lists: &Lists, core: &[&AppendCall], free: Vec<AppendCall>) -> Vec<AppendCall> {
    let mut appends: FxHashMap<u32, Vec<usize>> = FxHashMap::default();
    for (index, call) in free.iter().enumerate() {
        if let Op::Append(element) = call.input {
            appends.entry(element).or_default().push(index);
        }
    }
    let relevant = relevant_lists(lists, core, &appends);
    let (mut kept, mut steps) = (FxHashSet::default(), Vec::new());
    for to in &relevant {
        let Some((element, parent)) = lists.split_last(*to) else {
            continue;
        };
        if relevant.contains(&parent) {
            kept.extend(appends.get(&element).into_iter().flatten().copied());
            continue;
        }
        let from = lists.prefixes(parent).find(|prefix| relevant.contains(prefix));
        steps.extend(from.map(|from| (from, *to)));
    }
    steps.sort_unstable();
    let number = free.first().map_or(0, |call| call.number);
    let kept = (0..free.len()).filter(|index| kept.contains(index));
    let mut merged: Vec<AppendCall> = kept.map(|index| free[index]).collect();
    merged.extend(steps.into_iter().map(|(from, to)| AppendCall {
        input: Op::Between(from, to),
        output: None,
        invoke: 0,
        complete: NEVER,
        number,
    }));
    merged
}

/// The lists that are relevant to the core. `appends` holds the free appends by element.
fn relevant_lists(
    lists: &Lists,
    core: &[&AppendCall],
    appends: &FxHashMap<u32, Vec<usize>>,
) -> FxHashSet<u32> {
    // The appends of these elements must remain separate steps.
    let mut special: FxHashSet<u32> = core.iter().copied().filter_map(element_of).collect();
    // All prefixes of the lists that the core read, and their last elements.
    let mut visited = FxHashSet::from_iter([EMPTY]);
    let mut last_elements: FxHashSet<u32> = FxHashSet::default();
    let mut relevant = FxHashSet::from_iter([EMPTY]);
    for list in core.iter().copied().filter_map(list_of) {
        relevant.insert(list);
        for prefix in lists.prefixes(list) {
            if !visited.insert(prefix) {
                relevant.insert(prefix);
                break;
            }
            if let Some((element, _)) = lists.split_last(prefix) {
                let is_appended_once = appends.get(&element).is_some_and(|calls| calls.len() == 1);
                if !last_elements.insert(element) || !is_appended_once {
                    special.insert(element);
                }
            }
        }
    }
    for list in &visited {
        if let Some((element, parent)) = lists.split_last(*list)
            && special.contains(&element)
        {
            relevant.extend([*list, parent]);
        }
    }
    relevant
}
