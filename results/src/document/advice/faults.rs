//! Advice for faults that had no effect, could not be healed, or left too few outcomes known.

use super::causes::{Cause, Dominant};
use super::options::{Flag, round_up};
use super::{AdviceRow, Run};
use crate::document::FaultRow;
use crate::text::{seconds, visible};
use evidence::table;

/// A kind of fault that had no effect in this many attempts will have none in a longer run.
const ATTEMPTS_MAX: usize = 4;
/// A run should last this many mean intervals between changes of faults.
const INTERVALS_MIN: f64 = 10.0;
/// The default of `--nemesis-interval`.
const USUAL_INTERVAL_S: f64 = 0.5;

/// Advice for a kill whose nodes could not be restarted.
pub fn failed_restart(run: &Run<'_>) -> Option<AdviceRow> {
    let mut rules = run.results.coverage.evidence.iter();
    rules.find(|rule| rule.rule == table::FAULTS_CONFIRMED && !rule.ok)?;
    let mut faults = run.results.faults.iter();
    let kill =
        faults.find(|fault| fault.kind == "kill" && fault.started_s.is_some() && fault.ended_s.is_none())?;
    let directory = match kill.nodes.as_slice() {
        [node] => format!("nodes/{}/", visible(node, 40)),
        _ => "nodes/".to_owned(),
    };
    let remedy = format!("the logs in {directory} of the run, because a restart failed");
    Some(AdviceRow::new("failed-restart", "", remedy))
}

/// Advice for kinds of fault that were not injected, or that nothing noticed.
pub fn without_effect(run: &Run<'_>) -> Option<AdviceRow> {
    let (options, faults) = (&run.options, &run.results.faults);
    let observations = &options.info.observations;
    let missed = || faults.iter().filter(|fault| !fault.confirmed);
    let gap = missed().find_map(|fault| match (fault.started_s, fault.kind.as_str()) {
        (None, _) => observations.primary_remedy(),
        (Some(_), "partition" | "packet") => observations.ports_remedy(),
        (Some(_), "disk") => observations.storage_remedy(),
        (Some(_), _) => None,
    });
    if let Some(remedy) = gap {
        return Some(AdviceRow::new("descriptor-gap", "", remedy));
    }
    let has_effect = |kind: &str| faults.iter().any(|fault| fault.kind == kind && fault.confirmed);
    let all_have_effect = options.info.nemesis.iter().all(|kind| has_effect(kind));
    // Skipped faults count only against a kind that never took effect.
    let is_futile = |kind: &str| {
        let counts = |fault: &&FaultRow| {
            if all_have_effect {
                fault.kind == kind && fault.started_s.is_some()
            } else {
                fault.kind == kind && !has_effect(kind)
            }
        };
        let missed = missed().filter(counts).count();
        missed >= ATTEMPTS_MAX && missed * 2 > faults.iter().filter(counts).count()
    };
    if options.info.nemesis.iter().any(|kind| is_futile(kind)) {
        let remedy = options.nemesis(|kind| !is_futile(kind));
        let remedy = remedy.unwrap_or_else(|| "a schedule without these faults".to_owned());
        return Some(AdviceRow::new("futile-faults", "", remedy));
    }
    let time_s = options.value(Flag::TIME_LIMIT).unwrap_or_default();
    let interval_s = options
        .value(Flag::NEMESIS_INTERVAL)
        .filter(|_| options.has_effect(Flag::NEMESIS_INTERVAL));
    let fitting_s = (time_s / INTERVALS_MIN).floor().max(USUAL_INTERVAL_S);
    let shorter =
        interval_s.filter(|interval_s| *interval_s > fitting_s && options.has_effect(Flag::TIME_LIMIT));
    let remedy = match shorter {
        Some(_) => options.set(&[
            (Flag::NEMESIS_INTERVAL, fitting_s),
            (Flag::TIME_LIMIT, time_s.max(INTERVALS_MIN * fitting_s)),
        ]),
        None => options.longer_run(INTERVALS_MIN * interval_s.unwrap_or(USUAL_INTERVAL_S)),
    };
    Some(AdviceRow::new("short-run", "", remedy?))
}

/// Advice for unknown outcomes that the faults cause. `None` if no option can change that.
pub fn too_harsh(run: &Run<'_>, dominant: &Dominant<'_>) -> Option<AdviceRow> {
    let options = &run.options;
    let kinds = run.coverage.kinds.iter().filter(|kind| kind.begun.total() > 0);
    let unknown_share =
        |kind: &&evidence::coverage::KindCoverage| kind.begun.info * 1000 / kind.begun.total();
    let mildest = kinds.min_by_key(unknown_share);
    let fewer = mildest.and_then(|mildest| options.nemesis(|kind| kind == mildest.kind));
    // A client that waits for the end of a fault gets a response, and begins no further operations meanwhile.
    let active = run
        .coverage
        .faults
        .iter()
        .filter_map(|span| span.active_ns(run.coverage.main_ns.1));
    let longest_s = seconds(
        active
            .map(|(start_ns, end_ns)| end_ns.saturating_sub(start_ns))
            .max()?
            + run.failover_ns(),
    );
    let timeout_s = round_up(longest_s.max(3.0 * options.value(Flag::CLIENT_TIMEOUT)?));
    let longer = options
        .set(&[(Flag::CLIENT_TIMEOUT, timeout_s)])
        .filter(|_| dominant.cause == Cause::TimedOut);
    let remedy = match (longer, fewer) {
        (Some(longer), Some(fewer)) => format!("{longer}, or else {fewer}"),
        (longer, fewer) => longer.or(fewer)?,
    };
    let finding = format!("{} The faults caused most of them.", dominant.finding(run));
    Some(AdviceRow::new("harsh-faults", finding, remedy))
}
