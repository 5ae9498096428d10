//! Facts that several rules read from a history: its phases, its workload, and the names of its objects.

use checker::Model;
use history::text::visible;
use history::{Cause, History, Operation, Outcome, Phase, timeline};

/// Last phase in the history of a run. Every run begins with its set-up.
pub(crate) fn last_phase(history: &History) -> Option<Phase> {
    let phases = timeline::phases(history);
    history.header.as_ref()?;
    match phases.first()?.0 {
        Phase::SetUp => phases.last().map(|(phase, ..)| *phase),
        _ => None,
    }
}

/// Start of the final operations of a run that reached them. `None` for other histories.
pub(crate) fn final_ops_ns(history: &History) -> Option<u64> {
    if !matches!(last_phase(history), Some(Phase::Final | Phase::TearDown)) {
        return None;
    }
    timeline::phase_start_ns(history, Phase::Final)
}

/// What the search of stepped rounds has reported. `None` if the history has no such note.
pub fn search_report(history: &History) -> Option<history::search::SearchReport> {
    history::notes!(history, Search)
        .next_back()
        .map(|report| (**report).clone())
}

/// Whether only the primary serves clients.
pub(crate) fn is_served_by_primary(history: &History) -> bool {
    history.header.as_ref().is_some_and(|it| it.served_by_primary)
}

/// Whether the objects are counters that jobs increment under a lock. The counters are in the harness's
/// memory, so only the lock can cause a violation.
pub fn counts_jobs(history: &History) -> bool {
    let header = history.header.as_ref();
    let workload = header.and_then(|header| header.workload.split('/').next());
    matches!(workload, Some("jobs" | "fenced-jobs"))
}

/// `queue 2`, or `the queue` if there is only one.
pub(crate) fn object(history: &History, model: Model, key: u32) -> String {
    let key = history.keys[key as usize];
    if key.is_null() {
        format!("the {}", model.noun())
    } else {
        format!("{} {}", model.noun(), visible(&history.values.json(key), 40))
    }
}

/// The operations with their numbers, except for requests that the harness could not send. Those say nothing about
/// the availability of the system.
pub(crate) fn sent_operations(history: &History) -> impl Iterator<Item = (usize, &Operation)> {
    let operations = history.operations.iter().enumerate();
    operations.filter(|(number, _)| was_sent(history, *number))
}

pub(crate) fn was_sent(history: &History, number: usize) -> bool {
    history.operations[number].outcome != Outcome::Fail
        || history.cause(number as u32) != Some(Cause::NotSent)
}
