//! Eventually consistent models: g-set, broadcast, g-counter and pn-counter.
//!
//! Reads during updates are ignored. *Final* reads are the reads of the final phase; `final_reads` finds them
//! in histories without phases. Each final read must be consistent with the updates. A set must contain every
//! acknowledged element, no duplicates, and no element that was never added or has only failed additions. A
//! counter must return the sum of the acknowledged additions and some additions with an unknown outcome; only
//! the bounds of that sum are checked. Then the final reads of different nodes are compared.
//!
//! The history of a set is *reduced*: all reads are dropped, except for one impossible final read if there is
//! one. The result is checked, explained and verified like the history of a linearizable set, which is valid
//! because a final read follows all acknowledged updates. Counters need no search.
//!
//! Read next: `counter` for counters, `divergence` for nodes that never converge, `latency` for the time
//! until elements are visible everywhere, `explain` for violations of sets.

mod counter;
mod divergence;
mod explain;
mod final_reads;
mod latency;

pub(crate) use divergence::is_code as is_divergence;
pub use latency::stable_latencies;

use crate::history_model::require_functions;
use crate::{Analysis, CheckError, Model, Settings, Watch, history_check, keys};
use history::timeline::phases;
use history::{History, Operation, Outcome, Phase, Value};
use rustc_hash::{FxHashMap, FxHashSet};
use std::borrow::Cow;

/// Finds the first of the given final reads that the updates of its object cannot explain.
type FirstImpossible = fn(&mut History, &[u32], &[u32]) -> Option<u32>;

pub(crate) fn check(
    history: &History,
    model: Model,
    options: &Settings,
    watch: &Watch,
) -> Result<Analysis, CheckError> {
    if model == Model::EventualCounter {
        history_check::new(history, model, options)?.validate()?;
        let mut analysis = counter::check(history, options);
        divergence::add(history, &mut analysis);
        return Ok(analysis);
    }
    // `first_impossible_set` treats every update as an add.
    require_functions(history, model.name(), &["add", "broadcast", "read"])?;
    // The summary needs all reads, including those that the reduced history drops.
    let complete = with_set_functions(history);
    let whole = history_check::new(&complete, Model::Set, options)?;
    if !whole.accepts_all() {
        whole.validate()?;
    }
    let (reduced, linearizable) = reduced(history, model);
    let check = history_check::new(&reduced, linearizable, options)?;
    let mut analysis = keys::check_all(&reduced, model, &*check, options, watch)?;
    analysis.census = whole.element_summary();
    for violation in &mut analysis.violations {
        explain::explain(history, violation);
    }
    divergence::add(history, &mut analysis);
    Ok(analysis)
}

/// Returns the reduced history and the linearizable model to check it against. Models that are not eventually
/// consistent are returned unchanged.
pub(crate) fn reduced(history: &History, model: Model) -> (Cow<'_, History>, Model) {
    let (linearizable, first_impossible): (Model, FirstImpossible) = match model {
        Model::EventualSet => (Model::Set, first_impossible_set),
        Model::EventualCounter => (Model::Counter, first_impossible_sum),
        _ => return (Cow::Borrowed(history), model),
    };
    let mut reduced = with_set_functions(history).into_owned();
    let finals: FxHashSet<u32> = final_reads(history).into_iter().collect();
    for numbers in by_key(history).into_values() {
        let (reads, updates): (Vec<u32>, Vec<u32>) = numbers
            .into_iter()
            .partition(|number| is_read(history, &history.operations[*number as usize]));
        let final_reads: Vec<u32> = reads
            .iter()
            .copied()
            .filter(|read| finals.contains(read))
            .collect();
        // One impossible read suffices, and other reads cannot make it possible.
        let impossible = first_impossible(&mut reduced, &final_reads, &updates);
        for read in reads.into_iter().filter(|read| Some(*read) != impossible) {
            remove(&mut reduced, read);
        }
        if impossible.is_none() {
            // Without reads, there is nothing to check.
            updates.iter().for_each(|update| remove(&mut reduced, *update));
        }
    }
    (Cow::Owned(reduced), linearizable)
}

/// Renames Maelstrom's `broadcast` to `add`, so that the history fits the set model.
pub(crate) fn with_set_functions(history: &History) -> Cow<'_, History> {
    let Some(broadcast) = history.function("broadcast") else {
        return Cow::Borrowed(history);
    };
    let mut renamed = history.clone();
    match renamed.function("add") {
        None => "add".clone_into(&mut renamed.functions[broadcast as usize]),
        Some(add) => {
            // An unused function may have any name that the model knows.
            "read".clone_into(&mut renamed.functions[broadcast as usize]);
            for operation in &mut renamed.operations {
                if operation.f == broadcast {
                    operation.f = add;
                }
            }
        }
    }
    Cow::Owned(renamed)
}

/// Returns the numbers of the completed final reads.
pub fn final_reads(history: &History) -> Vec<u32> {
    let phases = phases(history);
    let mut final_phases = phases.iter().filter(|(phase, ..)| *phase == Phase::Final);
    let reads = (0u32..).zip(&history.operations);
    let reads = reads.filter(|(_, read)| is_read(history, read) && read.outcome == Outcome::Ok);
    match final_phases.next() {
        Some((_, from_ns, _)) => {
            let finals = reads.filter(|(_, read)| read.start_ns >= *from_ns);
            finals.map(|(number, _)| number).collect()
        }
        None if phases.is_empty() => final_reads::without_phases(history, reads.collect()),
        // The run has not reached its end.
        None => Vec::new(),
    }
}

fn is_read(history: &History, operation: &Operation) -> bool {
    history.function_name(operation) == "read"
}

fn by_key(history: &History) -> FxHashMap<u32, Vec<u32>> {
    let mut by_key: FxHashMap<u32, Vec<u32>> = FxHashMap::default();
    for (number, operation) in (0u32..).zip(&history.operations) {
        by_key.entry(operation.key).or_default().push(number);
    }
    by_key
}

/// Marks an operation as failed, so that it has no effect.
fn remove(history: &mut History, number: u32) {
    let operation = &mut history.operations[number as usize];
    (operation.outcome, operation.output) = (Outcome::Fail, Value::NULL);
}

fn first_impossible_set(history: &mut History, reads: &[u32], updates: &[u32]) -> Option<u32> {
    let added = |outcomes: &[Outcome]| -> FxHashSet<Value> {
        let updates = updates.iter().map(|update| &history.operations[*update as usize]);
        let updates = updates.filter(|update| outcomes.contains(&update.outcome));
        updates.map(|update| update.input).collect()
    };
    let (certain, possible) = (added(&[Outcome::Ok]), added(&[Outcome::Ok, Outcome::Info]));
    reads.iter().copied().find(|read| {
        let output = history.operations[*read as usize].output;
        history.values.elements(output).is_none_or(|output| {
            let elements: FxHashSet<Value> = output.iter().copied().collect();
            let has_duplicates = elements.len() < output.len();
            has_duplicates || !certain.is_subset(&elements) || !elements.is_subset(&possible)
        })
    })
}

fn first_impossible_sum(history: &mut History, reads: &[u32], updates: &[u32]) -> Option<u32> {
    let bounds = SumBounds::new(history, updates);
    reads.iter().copied().find(|read| !bounds.allow(history, *read))
}

/// Bounds of the final value of a counter.
#[derive(Default)]
struct SumBounds {
    acknowledged: usize,
    sum: i128,
    unknown: usize,
    least: i128,
    most: i128,
}

impl SumBounds {
    fn new(history: &History, numbers: &[u32]) -> SumBounds {
        let mut bounds = SumBounds::default();
        for number in numbers {
            let operation = &history.operations[*number as usize];
            if is_read(history, operation) {
                continue;
            }
            let amount = amount(history, operation);
            match operation.outcome {
                Outcome::Ok => {
                    (bounds.acknowledged, bounds.sum) = (bounds.acknowledged + 1, bounds.sum + amount)
                }
                Outcome::Info => {
                    bounds.unknown += 1;
                    bounds.least += amount.min(0);
                    bounds.most += amount.max(0);
                }
                Outcome::Fail => {}
            }
        }
        bounds.least += bounds.sum;
        bounds.most += bounds.sum;
        bounds
    }

    fn allow(&self, history: &History, read: u32) -> bool {
        let output = history.operations[read as usize].output;
        // A counter without additions need not exist, so null counts as 0.
        let shown = if output.is_null() {
            Some(0)
        } else {
            output.as_integer()
        };
        shown.is_some_and(|shown| (self.least..=self.most).contains(&i128::from(shown)))
    }
}

/// The amount that an update adds; negative for `dec`. Without an argument it is 1.
fn amount(history: &History, update: &Operation) -> i128 {
    // Larger integers were rejected as inputs before.
    let amount = update.input.as_integer().map_or(1, i128::from);
    match history.function_name(update) {
        "dec" => -amount,
        _ => amount,
    }
}

#[cfg(test)]
mod tests;
