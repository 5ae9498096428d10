//! Expands the `drain` operation of Jepsen's queue tests, in which one client dequeues until the queue is
//! empty and returns the list.
//!
//! A drain is not atomic, so it becomes one `dequeue` per element, in the order of the list. If other
//! operations overlap the drain, their interleaving with the dequeues is unknown, and each dequeue may take
//! effect at any time during the drain. The queue is empty after the last drain.

use crate::{History, NEVER, Operation, Outcome, SourceLines, Value};
use rustc_hash::FxHashMap;

/// The functions of a queue with drains. If a history has other functions, `drain` may mean something else.
const QUEUE_FUNCTIONS: [&str; 3] = ["enqueue", "dequeue", "drain"];
/// Maximum number of dequeues for all drains of unknown outcome together.
const UNKNOWN_DEQUEUES_MAX: usize = 1 << 20;

/// Outcomes and results of the dequeues that make up one drain.
type Dequeues = Vec<(Outcome, Value)>;

/// The position of a new event: the number of the original event that it derives from, and its rank among the
/// new events with that number.
type Position = (u32, u32);

/// An operation of the expanded history, before its events get their new numbers.
struct Expanded {
    source: usize,
    operation: Operation,
    invoke: Position,
    complete: Position,
}

/// Replaces every `drain` by dequeues. Leaves the history unchanged if it is not a queue history, or if a
/// drain returns something other than a list.
pub fn expand(history: &mut History) {
    let Some(drain) = history.function("drain").filter(|_| !history.has_own_model) else {
        return;
    };
    let is_queue = history
        .functions
        .iter()
        .all(|f| QUEUE_FUNCTIONS.contains(&f.as_str()));
    if !is_queue {
        return;
    }
    let Some(drains) = find_dequeues(history, drain) else {
        return;
    };
    let mut operations = expand_operations(history, &drains);
    let events = renumber_events(&mut operations, &mut history.lines);
    operations.sort_by_key(|expanded| expanded.operation.invoke);
    let mut errors = std::mem::take(&mut history.errors);
    let redelivered = std::mem::take(&mut history.redelivered);
    for (expanded, index) in operations.iter().zip(0u32..) {
        if redelivered.contains(&(expanded.source as u32)) {
            history.redelivered.insert(index);
        }
        let drainer = history.operations[expanded.source].process;
        if expanded.operation.process != drainer {
            history.share_client(drainer, expanded.operation.process);
        }
        // The first dequeue of a drain gets its error.
        if let Some(error) = errors.remove(&(expanded.source as u32)) {
            history.errors.insert(index, error);
        }
    }
    history.operations = operations
        .into_iter()
        .map(|expanded| expanded.operation)
        .collect();
    history.events = history.events.max(events as usize);
    history.has_drains = true;
    history.rename_functions(|f| if f == "drain" { "dequeue" } else { f }.to_owned());
}

/// Replaces each drain by its dequeues, which `drains` holds under the index of the drain.
fn expand_operations(history: &History, drains: &FxHashMap<usize, Dequeues>) -> Vec<Expanded> {
    let mut events: Vec<u32> = Vec::with_capacity(2 * history.operations.len());
    for operation in &history.operations {
        events.extend([operation.invoke, operation.complete]);
    }
    events.sort_unstable();
    // Whether any other event happened between the two events.
    let is_busy = |from: u32, until: u32| {
        events.partition_point(|event| *event <= from) < events.partition_point(|event| *event < until)
    };
    // Each overlapping dequeue needs a separate process.
    let processes = history.operations.iter().map(|operation| operation.process);
    let mut next_process = processes.max().map_or(0, |process| process.saturating_add(1));
    let mut expanded = Vec::with_capacity(history.operations.len());
    for (source, operation) in history.operations.iter().enumerate() {
        let Some(dequeues) = drains.get(&source) else {
            expanded.push(Expanded {
                source,
                operation: *operation,
                invoke: (operation.invoke, 0),
                complete: (operation.complete, 0),
            });
            continue;
        };
        let overlaps = operation.complete == NEVER || is_busy(operation.invoke, operation.complete);
        for ((outcome, output), rank) in dequeues.iter().zip(0u32..) {
            let invoke = match rank {
                0 => (operation.invoke, 0),
                // All dequeues start with the drain.
                _ if overlaps => (operation.invoke, rank),
                // Each dequeue starts after the previous one completes.
                _ => (operation.complete, 2 * rank - 1),
            };
            let mut process = operation.process;
            if overlaps && rank > 0 {
                process = next_process;
                next_process = next_process.saturating_add(1);
            }
            expanded.push(Expanded {
                source,
                operation: Operation {
                    process,
                    input: Value::NULL,
                    output: *output,
                    outcome: *outcome,
                    ..*operation
                },
                invoke,
                complete: (operation.complete, 2 * rank),
            });
        }
    }
    expanded
}

/// Numbers all events in the order of their positions. Returns the number after the last one.
fn renumber_events(operations: &mut [Expanded], lines: &mut SourceLines) -> u32 {
    let mut events: Vec<(Position, usize, bool)> = Vec::with_capacity(2 * operations.len());
    for (index, expanded) in operations.iter().enumerate() {
        events.push((expanded.invoke, index, false));
        if expanded.complete.0 != NEVER {
            events.push((expanded.complete, index, true));
        }
    }
    events.sort_unstable();
    let mut next = 0u32;
    let mut numbers = Vec::with_capacity(events.len());
    for ((original, _), index, is_completion) in events {
        // Event numbers never decrease, so that notes keep their place among the events.
        let number = original.max(next);
        next = number + 1;
        numbers.push((number, original));
        let operation = &mut operations[index].operation;
        if is_completion {
            operation.complete = number;
        } else {
            operation.invoke = number;
        }
    }
    lines.renumber(numbers.into_iter());
    next
}

/// Finds the dequeues of each drain, by the index of the drain. Returns `None` if a drain returns
/// something other than a list, or if there are too many dequeues.
fn find_dequeues(history: &mut History, drain: u8) -> Option<FxHashMap<usize, Dequeues>> {
    let mut drains: FxHashMap<usize, Dequeues> = FxHashMap::default();
    // For each key: the number of elements that were enqueued but never dequeued, and the drain
    // that completed last, as (event, index).
    let mut missing: FxHashMap<u32, usize> = FxHashMap::default();
    let mut last_drains: FxHashMap<u32, (u32, usize)> = FxHashMap::default();
    let mut dequeued: Vec<(u32, usize)> = Vec::new();
    for index in 0..history.operations.len() {
        let operation = history.operations[index];
        let has_result = operation.outcome == Outcome::Ok && !operation.output.is_null();
        if operation.f != drain {
            match history.functions[operation.f as usize].as_str() {
                "enqueue" if operation.outcome != Outcome::Fail => {
                    *missing.entry(operation.key).or_default() += 1
                }
                "dequeue" if has_result => dequeued.push((operation.key, 1)),
                _ => {}
            }
            continue;
        }
        let elements = if has_result {
            history.values.elements(operation.output)?
        } else {
            Vec::new()
        };
        dequeued.push((operation.key, elements.len()));
        let dequeues = elements.into_iter().map(|element| (Outcome::Ok, element));
        drains.insert(index, dequeues.collect());
        if operation.outcome == Outcome::Ok {
            let last = last_drains.entry(operation.key).or_default();
            *last = (*last).max((operation.complete, index));
        }
    }
    for (key, count) in dequeued {
        let missing = missing.entry(key).or_default();
        *missing = missing.saturating_sub(count);
    }
    // The last drain ends with a dequeue that finds the queue empty.
    for (_, index) in last_drains.into_values() {
        drains.entry(index).or_default().push((Outcome::Ok, Value::NULL));
    }
    let mut unknown = 0;
    for (index, dequeues) in &mut drains {
        let operation = &history.operations[*index];
        match operation.outcome {
            // The drain may have dequeued all missing elements.
            Outcome::Info => {
                let count = missing.get(&operation.key).copied().unwrap_or_default().max(1);
                unknown += count;
                if unknown > UNKNOWN_DEQUEUES_MAX {
                    return None;
                }
                dequeues.resize(count, (Outcome::Info, Value::NULL));
            }
            // A drain that returned nothing becomes a failed dequeue, which has no effect.
            _ if dequeues.is_empty() => dequeues.push((Outcome::Fail, Value::NULL)),
            _ => {}
        }
    }
    let total: usize = drains.values().map(Vec::len).sum();
    (history.events + 2 * total < NEVER as usize).then_some(drains)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads events written as `process type f value`. Returns operations as
    /// `process f result invoke-complete`.
    fn expanded(lines: &[&str]) -> Vec<String> {
        let lines: Vec<String> = lines
            .iter()
            .map(|line| {
                let [process, kind, f, value] = line.splitn(4, ' ').collect::<Vec<_>>()[..] else {
                    panic!("{line}");
                };
                format!("{{:process {process}, :type :{kind}, :f :{f}, :value {value}}}")
            })
            .collect();
        let history = crate::read_bytes(lines.join("\n").as_bytes()).unwrap();
        let describe = |operation: &Operation| {
            let complete = match operation.complete {
                NEVER => "never".to_owned(),
                event => event.to_string(),
            };
            let result = match operation.outcome {
                Outcome::Ok => history.values.json(operation.output).into_owned(),
                other => format!("{other:?}"),
            };
            let (process, f) = (operation.process, history.function_name(operation));
            format!("{process} {f} {result} {}-{complete}", operation.invoke)
        };
        history.operations.iter().map(describe).collect()
    }

    #[test]
    fn a_drain_without_overlap_is_a_sequence_of_dequeues_that_ends_empty() {
        let lines = [
            "0 invoke drain nil",
            "0 ok drain [5 6]",
            "1 invoke dequeue nil",
            "1 ok dequeue nil",
        ];
        assert_eq!(
            expanded(&lines),
            [
                "0 dequeue 5 0-1",
                "0 dequeue 6 2-3",
                "0 dequeue null 4-5",
                "1 dequeue null 6-7"
            ]
        );
    }

    #[test]
    fn overlapping_drains_are_concurrent_dequeues_and_the_last_finds_nothing() {
        let lines = [
            "0 invoke drain nil",
            "1 invoke drain nil",
            "0 ok drain [5]",
            "1 ok drain [6]",
        ];
        assert_eq!(
            expanded(&lines),
            ["0 dequeue 5 0-3", "1 dequeue 6 1-4", "2 dequeue null 2-5"]
        );
    }

    #[test]
    fn a_drain_of_unknown_outcome_may_have_dequeued_all_missing_elements() {
        let lines = [
            "0 invoke enqueue 1",
            "0 ok enqueue 1",
            "1 invoke enqueue 2",
            "1 info enqueue 2",
            "2 invoke drain nil",
            "2 info drain nil",
        ];
        assert_eq!(
            expanded(&lines)[2..],
            ["2 dequeue Info 4-never", "3 dequeue Info 5-never"]
        );
    }

    #[test]
    fn histories_of_other_objects_and_results_other_than_lists_stay_unchanged() {
        assert_eq!(
            expanded(&["0 invoke drain nil", "0 ok drain :exhausted"]),
            ["0 drain \"exhausted\" 0-1"]
        );
        let semaphore = [
            "0 invoke acquire nil",
            "0 ok acquire nil",
            "0 invoke drain nil",
            "0 ok drain [1]",
        ];
        assert_eq!(expanded(&semaphore)[1], "0 drain [1] 2-3");
    }
}
