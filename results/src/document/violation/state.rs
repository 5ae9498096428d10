//! The operations that set the state which a counterexample contradicts.
//!
//! A proof may start from "the key was certainly 2", or consist of one impossible result. A reader can only check such
//! a proof with the operations around it.

use super::operation::core_operations;
use super::sources::swapped_in;
use checker::Violation;
use history::{History, Operation, Outcome, functions};

/// Maximum number of states that get their write, and of updates in each other group.
const GROUP_MAX: usize = 3;

/// Operations with their numbers.
type Numbered<'h> = (u32, &'h Operation);

/// The numbers of the operations, in any order, and perhaps repeated.
pub(super) fn operations(history: &History, violation: &Violation) -> Vec<u32> {
    let Some(first) = core_operations(history, violation).next() else {
        return Vec::new();
    };
    let possible = violation.possible.as_ref();
    let moment = possible.map_or(first.invoke, |it| it.event);
    let numbered = (0u32..).zip(&history.operations);
    let object = numbered.filter(|(_, it)| it.key == violation.key && it.outcome != Outcome::Fail);
    let (reads, updates): (Vec<Numbered<'_>>, Vec<_>) =
        object.partition(|(_, it)| functions::is_read_only(history.function_name(it)));
    let (begun, later) = updates.split_at(updates.partition_point(|(_, it)| it.invoke < moment));
    // An update that had completed before this event has been followed by another.
    let completed = begun.iter().rev().filter(|(_, it)| it.complete < moment);
    let last_invoke = completed.clone().next().map_or(0, |(_, it)| it.invoke);
    let is_last = |(_, it): &&Numbered<'_>| it.outcome == Outcome::Ok && it.complete > last_invoke;
    let writes = |value: &str, (_, it): &Numbered<'_>| stored(history, it).is_some_and(|it| it == value);

    let states = possible.iter().flat_map(|it| &it.states).take(GROUP_MAX);
    let mut shown = Vec::from_iter(states.filter_map(|state| {
        let mut writers = begun.iter().rev().filter(|it| writes(state, it));
        writers
            .clone()
            .find(is_last)
            .or_else(|| writers.find(|(_, it)| it.outcome == Outcome::Info))
    }));
    if !shown.iter().any(|(_, it)| it.complete < moment) {
        shown.extend(completed.take(GROUP_MAX).filter(is_last));
    }
    // A read shows which of several updates took effect last.
    shown.extend(
        reads
            .iter()
            .rfind(|(_, it)| last_invoke < it.complete && it.complete < moment),
    );
    if functions::is_read(history.function_name(first)) {
        let result = history.values.json(first.output);
        let writes_result = |it: &&Numbered<'_>| writes(&result, it);
        shown.extend(
            begun
                .iter()
                .rfind(writes_result)
                .or_else(|| later.iter().find(writes_result)),
        );
    }
    let under_way = possible.iter().flat_map(|it| &it.updates).rev().copied();
    // The headline names a few pending updates, whatever their outcome.
    let are_few = under_way.clone().count() < GROUP_MAX;
    let under_way =
        under_way.filter(|number| are_few || history.operations[*number as usize].outcome == Outcome::Ok);
    shown
        .into_iter()
        .map(|(number, _)| *number)
        .chain(under_way.take(GROUP_MAX))
        .collect()
}

/// The value that an update of a register stores, as JSON.
fn stored(history: &History, update: &Operation) -> Option<String> {
    match functions::canonical(history.function_name(update)) {
        "write" | "delete" => Some(history.values.json(update.input).into_owned()),
        _ => swapped_in(history, update).map(|new| new.to_string()),
    }
}
