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
pub(crate) mod definition;
mod divergence;
mod explain;
mod final_reads;
mod latency;

pub use latency::stable_latencies;

use super::counter::{Counter, argument, definition::COUNTER, result};
use super::set::{Set, definition::SET};
use crate::model::{Checker, Orders, Task, core_events, failures};
use crate::objects::{analysis::analyse, cause::Causes, check::boxed, job::Job};
use crate::search::groups::Groups;
use crate::{Analysis, Budget, CheckError, Diagnoses, MalformedResponse, Scope, Violation, Watch};
use history::timeline::phases;
use history::{Event, History, Operation, Outcome, Phase, Value, functions};
use rangemap::RangeInclusiveSet;
use rustc_hash::FxHashSet;
use std::borrow::Cow;
use std::ops::Range;

/// The checker of an eventually consistent object.
enum Eventual {
    Set,
    Counter,
}

impl Eventual {
    fn decide(
        &self,
        task: Task<'_>,
        watch: &Watch,
        diagnoses: &mut Diagnoses,
    ) -> Result<Analysis, CheckError> {
        if let Eventual::Set = self {
            return check_set(task, watch, diagnoses);
        }
        boxed(task.history, Counter::new(task.history, task.settings)?).validate()?;
        let mut analysis = counter::check(task, diagnoses);
        divergence::add(self, task.history, &mut analysis, diagnoses);
        Ok(analysis)
    }

    /// The checker for the reduced history.
    fn linearizable(&self) -> &'static dyn Checker {
        match self {
            Eventual::Set => SET.checker,
            Eventual::Counter => COUNTER.checker,
        }
    }
}

impl Checker for Eventual {
    fn check(
        &self,
        task: Task<'_>,
        watch: &Watch,
        diagnoses: &mut Diagnoses,
    ) -> Result<Analysis, CheckError> {
        let budget = Budget::new(&task.settings.limits);
        let mut analysis = self.decide(task, watch, diagnoses)?;
        let check = |task: Task<'_>, _: &Budget| {
            self.decide(task, &Watch::default(), &mut Diagnoses::default())
                .ok()
        };
        failures::diagnose_whole(task, &budget, &mut analysis, diagnoses, &check);
        Ok(analysis)
    }

    fn malformed_responses(&self, task: Task<'_>) -> Result<Vec<MalformedResponse>, CheckError> {
        let history = &with_set_functions(task.history);
        self.linearizable().malformed_responses(Task { history, ..task })
    }

    fn legal_orders(&self, task: Task<'_>, keys: Range<u32>) -> Result<Orders, CheckError> {
        let history = &reduced(self, task.history);
        self.linearizable().legal_orders(Task { history, ..task }, keys)
    }

    fn counterexample(&self, task: Task<'_>, violation: &Violation) -> Result<Vec<Event>, CheckError> {
        if task.model.has_scope(violation, Scope::FinalState) {
            return Ok(core_events(task.history, violation));
        }
        let history = &reduced(self, task.history);
        self.linearizable()
            .counterexample(Task { history, ..task }, violation)
    }
}

fn check_set(task: Task<'_>, watch: &Watch, diagnoses: &mut Diagnoses) -> Result<Analysis, CheckError> {
    let (history, settings) = (task.history, task.settings);
    // The diagnosis and the summary need all reads, including those that the reduced history drops.
    let complete = with_set_functions(history);
    let whole = boxed(&complete, Set::new(&complete, settings)?);
    if !whole.accepts_all() {
        whole.validate()?;
    }
    let reduced = reduced(&Eventual::Set, history);
    let check = boxed(&reduced, Set::new(&reduced, settings)?);
    let task = Task {
        history: &reduced,
        ..task
    };
    let mut analysis = analyse(&Job::new(task, &*check, watch), &mut Diagnoses::default())?;
    for violation in &mut analysis.violations {
        explain::explain(history, violation);
    }
    if !analysis.invalid_keys.is_empty() {
        let job = Job::new(
            Task {
                history: &complete,
                ..task
            },
            &*whole,
            watch,
        );
        Causes::diagnose_final_reads(&job, final_reads(history), &mut analysis, diagnoses);
    }
    for violation in &mut analysis.violations {
        explain::name_divergence(history, violation, diagnoses);
    }
    divergence::add(&Eventual::Set, history, &mut analysis, diagnoses);
    analysis.census = whole.element_summary(diagnoses);
    Ok(analysis)
}

/// Returns the history that the linearizable object has to explain.
fn reduced(object: &Eventual, history: &History) -> History {
    let mut reduced = with_set_functions(history).into_owned();
    let (finals, by_key) = (final_reads(history), Groups::by_key(history));
    for key in 0..history.keys.len() as u32 {
        let is_read = |number: &u32| is_read(history, &history.operations[*number as usize]);
        let (reads, updates): (Vec<u32>, Vec<u32>) = by_key.get(key).iter().copied().partition(is_read);
        let mut finals = reads
            .iter()
            .copied()
            .filter(|read| finals.binary_search(read).is_ok());
        // One impossible read suffices, and other reads cannot make it possible.
        let impossible = match object {
            Eventual::Set => first_impossible_set(&mut reduced, finals, &updates),
            Eventual::Counter => {
                let bounds = SumBounds::new(history, &updates);
                finals.find(|read| !bounds.allow(history, *read))
            }
        };
        for read in reads.into_iter().filter(|read| Some(*read) != impossible) {
            remove(&mut reduced, read);
        }
        if impossible.is_none() {
            // Without reads, there is nothing to check.
            updates.iter().for_each(|update| remove(&mut reduced, *update));
        }
    }
    reduced
}

/// Renames Maelstrom's `broadcast` to `add`, so that the history fits the set model. A node may return a message
/// as often as it has received it, so its reads lose their duplicates.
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
    for read in renamed.operations.iter_mut().filter(|it| is_read(history, it)) {
        if let Some(distinct) = without_duplicates(&history.values.json(read.output)) {
            read.output = renamed.values.parse(&distinct).unwrap_or(read.output);
        }
    }
    Cow::Owned(renamed)
}

/// `None` unless the JSON is a list with duplicates.
fn without_duplicates(json: &str) -> Option<String> {
    let elements = json
        .starts_with('[')
        .then(|| history::text::array_elements(json, 1))?;
    let mut elements = Vec::from_iter(elements.map(|(element, _)| element));
    let (count, mut seen) = (elements.len(), FxHashSet::default());
    elements.retain(|element| seen.insert(*element));
    (elements.len() < count).then(|| format!("[{}]", elements.join(",")))
}

/// Returns the numbers of the completed final reads, ascending.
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
        None if phases.is_empty() => {
            final_reads::without_delayed(history, final_reads::without_phases(history, reads.collect()))
        }
        // The run has not reached its end.
        None => Vec::new(),
    }
}

fn is_read(history: &History, operation: &Operation) -> bool {
    functions::is_read(history.function_name(operation))
}

/// Marks an operation as failed, so that it has no effect.
fn remove(history: &mut History, number: u32) {
    let operation = &mut history.operations[number as usize];
    (operation.outcome, operation.output) = (Outcome::Fail, Value::NULL);
}

fn first_impossible_set(
    history: &mut History,
    mut reads: impl Iterator<Item = u32>,
    updates: &[u32],
) -> Option<u32> {
    let added = |outcomes: &[Outcome]| -> FxHashSet<Value> {
        let updates = updates.iter().map(|update| &history.operations[*update as usize]);
        let updates = updates.filter(|update| outcomes.contains(&update.outcome));
        updates.map(|update| update.input).collect()
    };
    let (certain, possible) = (added(&[Outcome::Ok]), added(&[Outcome::Ok, Outcome::Info]));
    reads.find(|read| {
        let output = history.operations[*read as usize].output;
        // Null is the empty set.
        let Some(output) = history
            .values
            .elements(output)
            .or(output.is_null().then(Vec::new))
        else {
            return true;
        };
        let elements: FxHashSet<Value> = output.iter().copied().collect();
        let has_duplicates = elements.len() < output.len();
        has_duplicates || !certain.is_subset(&elements) || !elements.is_subset(&possible)
    })
}

/// The change that an update makes to a counter.
fn amount(history: &History, update: &Operation) -> i128 {
    let sign = if history.function_name(update) == "dec" {
        -1
    } else {
        1
    };
    sign * argument(history, update).unwrap_or(0)
}

/// Bounds of the final value of a counter.
#[derive(Default)]
struct SumBounds {
    acknowledged: usize,
    sum: i128,
    unknown: usize,
    least: i128,
    most: i128,
    /// The possible sums between the bounds; `None` if they form too many ranges.
    sums: Option<RangeInclusiveSet<i128>>,
}

impl SumBounds {
    fn new(history: &History, numbers: &[u32]) -> SumBounds {
        SumBounds::with_optional(history, numbers, |_| false)
    }

    /// `is_optional` selects acknowledged additions that the sum need not have.
    fn with_optional(
        history: &History,
        numbers: &[u32],
        is_optional: impl Fn(&Operation) -> bool,
    ) -> SumBounds {
        let mut bounds = SumBounds::default();
        let mut optional = Vec::new();
        for number in numbers {
            let operation = &history.operations[*number as usize];
            if is_read(history, operation) {
                continue;
            }
            let amount = amount(history, operation);
            match operation.outcome {
                Outcome::Ok if !is_optional(operation) => {
                    (bounds.acknowledged, bounds.sum) = (bounds.acknowledged + 1, bounds.sum + amount)
                }
                Outcome::Ok | Outcome::Info => {
                    bounds.unknown += 1;
                    optional.push(amount);
                    bounds.least += amount.min(0);
                    bounds.most += amount.max(0);
                }
                Outcome::Fail => {}
            }
        }
        bounds.least += bounds.sum;
        bounds.most += bounds.sum;
        bounds.sums = possible_sums(bounds.sum, optional);
        bounds
    }

    fn allow(&self, history: &History, read: u32) -> bool {
        let shown = result(history, &history.operations[read as usize]);
        shown.is_some_and(|shown| match &self.sums {
            Some(sums) => sums.contains(&shown),
            None => (self.least..=self.most).contains(&shown),
        })
    }
}

/// `sum` plus any of the `optional` amounts; `None` if that takes too long.
fn possible_sums(sum: i128, mut optional: Vec<i128>) -> Option<RangeInclusiveSet<i128>> {
    // Each amount can double the number of ranges, and shifting them all takes time.
    const RANGES_MAX: usize = 100_000;
    // Small amounts close the gaps, so that few ranges remain.
    optional.sort_by_key(|amount| amount.unsigned_abs());
    let (mut sums, mut ranges) = (RangeInclusiveSet::from_iter(std::iter::once(sum..=sum)), 0);
    for amount in optional {
        ranges += sums.len() - 1;
        if ranges > RANGES_MAX {
            return None;
        }
        let shifted = Vec::from_iter(
            sums.iter()
                .map(|range| range.start() + amount..=range.end() + amount),
        );
        sums.extend(shifted);
    }
    Some(sums)
}

#[cfg(test)]
mod tests;
