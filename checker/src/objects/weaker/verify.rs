//! The second checker for the two sequential models. It shares no rule with the search.

use super::problem::Objects;
use crate::CheckError;
use crate::consistency::process_order::{Entry, RealTime};
use crate::search::erased::ErasedState;
use rustc_hash::{FxHashMap, FxHashSet};
use std::collections::BTreeMap;

/// Maximum number of configurations that the verification of a counterexample visits, times their size.
const WORK_MAX: usize = 1_000_000;

/// Verifies an order of the whole history.
pub(super) fn order(objects: &Objects<'_>, order: &[Entry], real_time: RealTime) -> Result<(), CheckError> {
    let error = |key: u32, problem: &str| CheckError::disagreement(objects.history, key, problem);
    let mut states: FxHashMap<u32, ErasedState> = FxHashMap::default();
    let mut last_calls: FxHashMap<u32, u32> = FxHashMap::default();
    let mut is_placed = vec![false; objects.history.operations.len()];
    let mut latest_update = 0;
    for Entry {
        call, key, is_read, ..
    } in order
    {
        let process = objects.history.operations[call.number as usize].process;
        if last_calls.insert(process, call.number) >= Some(call.number) {
            return Err(error(*key, "the order does not keep the order of a process"));
        }
        if real_time == RealTime::Whole || real_time != RealTime::Ignored && !is_read {
            if call.complete < latest_update {
                return Err(error(*key, "the order of the updates contradicts real time"));
            }
            latest_update = latest_update.max(call.invoke);
        }
        let spec = objects.spec(*key);
        let state = states.remove(key).unwrap_or_else(|| spec.initial());
        let state = spec.advance(state, &call.input, call.output.as_ref());
        let state = state.ok_or_else(|| error(*key, "the order does not explain a response"))?;
        states.insert(*key, state);
        is_placed[call.number as usize] = true;
    }
    let mut entries = (0..objects.calls.len() as u32).flat_map(|key| objects.entries_of(key));
    match entries.find(|entry| entry.call.is_required() && !is_placed[entry.call.number as usize]) {
        Some(missing) => Err(error(missing.key, "the order lacks an operation")),
        None => Ok(()),
    }
}

/// Whether a part has a legal order, by trying all orders. `None` if there are too many.
pub(super) fn has_order(objects: &Objects<'_>, part: &[Entry], real_time: RealTime) -> Option<bool> {
    // Each group is a kept call, or the relaxed updates with one input.
    let mut groups: BTreeMap<(Option<u32>, u32, u32), (&Entry, u32)> = BTreeMap::new();
    for entry in part {
        let id = (
            entry.process.map(|_| entry.call.number),
            entry.key,
            entry.call.input,
        );
        groups.entry(id).or_insert((entry, 0)).1 += 1;
    }
    let groups: Vec<(&Entry, u32)> = groups.into_values().collect();
    let must_precede = |first: &Entry, second: &Entry| {
        let are_updates = real_time != RealTime::Ignored && !first.is_read && !second.is_read;
        // The calls of a process overlap if the history has equal times.
        let is_in_process = first.process.is_some() && first.process == second.process;
        is_in_process && first.call.is_required() && first.call.number < second.call.number
            || first.call.precedes(&second.call) && (are_updates || real_time == RealTime::Whole)
    };
    let initial = part
        .iter()
        .map(|entry| (entry.key, objects.spec(entry.key).initial()));
    let start = (
        vec![0; groups.len()],
        initial.collect::<BTreeMap<u32, ErasedState>>(),
    );
    let mut visited = FxHashSet::default();
    let mut pending = vec![start];
    while let Some((placed, states)) = pending.pop() {
        let remaining = || (0..groups.len()).filter(|group| placed[*group] < groups[*group].1);
        if remaining().all(|group| !groups[group].0.call.is_required()) {
            return Some(true);
        }
        for group in remaining() {
            let entry = groups[group].0;
            if remaining().any(|other| must_precede(groups[other].0, entry)) {
                continue;
            }
            let (spec, call) = (objects.spec(entry.key), &entry.call);
            if let Some(state) = spec.step(&states[&entry.key], &call.input, call.output.as_ref()) {
                let mut next = (placed.clone(), states.clone());
                next.0[group] += 1;
                next.1.insert(entry.key, state);
                if visited.insert(next.clone()) {
                    pending.push(next);
                }
            }
            if visited.len() * groups.len() > WORK_MAX {
                return None;
            }
        }
    }
    Some(false)
}
