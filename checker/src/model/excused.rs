//! Finds what the faults have excused in the last reads of a valid history.
//!
//! Read next: [`history::replicas::Outages`] for what a fault can explain.

use crate::{Capability, Diagnoses, Family, Model, Settings, Violation};
use history::replicas::Outages;
use history::timeline::CATCH_UP_NS;
use history::{History, Outcome};
use rustc_hash::FxHashSet;
use std::time::{Duration, Instant};

/// The last reads of different nodes may be this far apart.
const LAST_READS_NS: u64 = 5 * CATCH_UP_NS;

/// Sets [`Diagnoses::excused`] and [`Diagnoses::may_be_lost`]. The first check has `taken` a part of the time limit.
pub(super) fn diagnose(
    model: Model,
    history: &History,
    settings: &Settings,
    taken: Duration,
    diagnoses: &mut Diagnoses,
) {
    let allows_lag = model.has(Capability::Anomalies) || model.has(Capability::Eventual);
    let mut operations = history.operations.iter();
    let last = operations.rfind(|it| allows_lag && it.outcome == Outcome::Ok);
    if !last.is_some_and(|last| Outages::new(history).may_delay(last, LAST_READS_NS)) {
        return;
    }
    let began = Instant::now();
    let violations = |history: &History| {
        let mut settings = settings.clone();
        let time = settings.limits.time;
        settings.limits.time = time.map(|time| time.saturating_sub(taken + began.elapsed()));
        let analysis = model.check(history, &settings);
        analysis.map_or(Vec::new(), |it| it.violations)
    };
    let lacks_nodes = |violation: &Violation| {
        let mut core = violation.core.iter();
        core.any(|it| {
            history
                .node_name(&history.operations[it.operation as usize])
                .is_none()
        })
    };
    // The final reads that still count have all updates.
    let complete_reads = (model.definition().final_reads)(history);
    let complete_keys = FxHashSet::from_iter(
        complete_reads
            .iter()
            .map(|it| history.operations[*it as usize].key),
    );
    let is_missed_by_all = |violation: &Violation| {
        let mut kinds = model.for_history(history).kinds();
        !complete_keys.contains(&violation.key)
            && !kinds.any(|kind| kind.code == violation.code && *kind.family == Family::DIVERGED)
    };
    let excused = violations(&history.without_faults());
    let loss = excused
        .iter()
        .position(|it| lacks_nodes(it) && is_missed_by_all(it));
    diagnoses.may_be_lost = loss.is_some()
        || excused.iter().any(lacks_nodes) && !violations(&history.with_isolated_clients()).is_empty();
    diagnoses.excused = excused.into_iter().nth(loss.unwrap_or(0));
}
