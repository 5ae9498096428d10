//! Measurements of what a run exercised, derived from its history alone.
//!
//! The measurements cover the outcomes of operations during each kind of fault, the intervals without a
//! quorum, recovery times, and the overlap of operations. The rules that evaluate them are in the crate root.
//!
//! Read next: `attempts` for the operations that show whether the system is available, `progress` for stalls,
//! `recovery` for recovery times, and `quorum`.

mod after_failover;
mod attempts;
pub mod exposure;
mod intervals;
mod overlap;
mod progress;
pub mod quorum;
mod recovery;

use history::timeline::{FaultSpan, faults, phases};
use history::{Fault, History, Outcome, Phase};
pub(crate) use intervals::merged;
use intervals::{any_contains, containing, contains, fully_active_ns, lasted_ns, shared_ns};
pub(crate) use progress::needs_failover;
pub use progress::{Allowance, FAILOVER_WAIT_NS, Failover, LiveProgress, Progress, Stall};
use quorum::Outages;
pub use recovery::Recovery;
use std::collections::{BTreeMap, BTreeSet};

/// Operations, counted by outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// Took effect.
    pub ok: usize,
    /// Did not take effect.
    pub fail: usize,
    /// Outcome unknown.
    pub info: usize,
}

impl Tally {
    /// Number of all operations.
    pub fn total(self) -> usize {
        self.ok + self.fail + self.info
    }

    /// Counts one more operation.
    pub fn add(&mut self, outcome: Outcome) {
        match outcome {
            Outcome::Ok => self.ok += 1,
            Outcome::Fail => self.fail += 1,
            Outcome::Info => self.info += 1,
        }
    }
}

/// Coverage of one kind of fault, in the main phase.
#[derive(Clone, Debug, Default)]
pub struct KindCoverage {
    /// Name of the kind.
    pub kind: String,
    /// Number of faults that were installed.
    pub installed: usize,
    /// Number of faults with an observable effect.
    pub confirmed: usize,
    /// Whether faults were installed, but nothing could observe any of them.
    pub is_unobservable: bool,
    /// Whether the faults stop clients instead of nodes.
    pub is_of_clients: bool,
    /// The first reason why a fault was skipped or not healed.
    pub trouble: Option<String>,
    /// Time with at least one fault of this kind active.
    pub active_ns: u64,
    /// Operations that began during that time.
    pub begun: Tally,
    /// By function, the operations that began while a fault was fully active. A success that ended only after that
    /// counts as *info*. An operation that began without a quorum counts only if it succeeded, because no success
    /// can be expected then. A conditional operation whose condition failed counts as *ok*.
    pub by_function: BTreeMap<String, Tally>,
    /// Time with a quorum and at least one fault of this kind active.
    pub active_with_quorum_ns: u64,
    /// The part of that time in which an operation must have succeeded, because no fault began or ended for longer than
    /// the [`Allowance`].
    pub active_beyond_failover_ns: u64,
}

/// The coverage measurements of a run. Intervals are pairs of start and end in nanoseconds.
#[derive(Clone, Debug, Default)]
pub struct Coverage {
    /// All operations.
    pub operations: Tally,
    /// Operations of the main phase.
    pub main: Tally,
    /// Functions with at least one success in the main phase.
    pub main_ok_functions: BTreeSet<String>,
    /// All functions.
    pub functions: BTreeSet<String>,
    /// Coverage of each kind of fault that was requested or injected.
    pub kinds: Vec<KindCoverage>,
    /// Operations that began while no fault was active.
    pub calm: Tally,
    /// Time of the main phase without an active fault.
    pub calm_ns: u64,
    /// Whether the history names the nodes. Otherwise nothing is known about quorums.
    pub knows_nodes: bool,
    /// Intervals without a running, connected majority of nodes.
    pub no_quorum: Vec<(u64, u64)>,
    /// Intervals with an intermittent quorum, caused by a flapping fault.
    pub quorum_on_and_off: Vec<(u64, u64)>,
    /// Operations that began during `no_quorum`.
    pub no_quorum_begun: Tally,
    /// Operations that began during `quorum_on_and_off`.
    pub on_and_off_begun: Tally,
    /// For each fault, the time from its end until each kind of operation had succeeded again, sorted.
    /// The successful operations began after the fault had ended.
    pub recoveries_ns: Vec<u64>,
    /// Recovery of each node after the last fault.
    pub node_recovery: Recovery,
    /// Share of main-phase operations that overlapped another one on the same object.
    pub overlap_share: f64,
    /// Number of main-phase operations that overlapped another one on the same object.
    pub overlapping: usize,
    /// Share of main-phase operations with an unknown outcome.
    pub unknown_share: f64,
    /// Success of operations while a majority was up and connected.
    pub progress: Progress,
    /// Kinds of fault that were not injected.
    pub not_exercised: Vec<&'static str>,
    /// The main phase.
    pub main_ns: (u64, u64),
    /// All faults.
    pub faults: Vec<FaultSpan>,
}

impl Coverage {
    /// The operations of which `overlap_share` and `unknown_share` are shares, for the text "5 % of …".
    pub fn whole_of_shares(&self) -> &'static str {
        if self.main.total() == self.operations.total() {
            "operations"
        } else {
            "the main phase's operations"
        }
    }

    /// Measures a history.
    pub fn new(history: &History) -> Coverage {
        let end_ns = history.end_ns();
        let faults = faults(history);
        let main_ns = main_phase(history);
        let Outages { lost, on_and_off } = quorum::outages(history, &faults, end_ns);
        // An intermittent quorum is not enough to expect success.
        let not_steady = merged(lost.iter().chain(&on_and_off).copied().collect());
        let mut coverage = Coverage {
            kinds: kinds(history, &faults, &not_steady, end_ns),
            functions: history.functions.iter().cloned().collect(),
            main_ns: (main_ns.0, main_ns.1.min(end_ns)),
            knows_nodes: !history.nodes.is_empty(),
            no_quorum: lost,
            quorum_on_and_off: on_and_off,
            ..Coverage::default()
        };
        coverage.count_operations(history, &faults, main_ns, end_ns);
        coverage.calm_ns = calm_ns(&faults, coverage.main_ns, end_ns);
        let main_total = coverage.main.total().max(1) as f64;
        coverage.overlapping = overlap::overlapping(history, main_ns);
        coverage.overlap_share = coverage.overlapping as f64 / main_total;
        coverage.unknown_share = coverage.main.info as f64 / main_total;
        let kinds = attempts::by_kind(history);
        coverage.recoveries_ns = recovery::recoveries(&kinds, &faults);
        coverage.node_recovery = Recovery::new(history);
        coverage.progress = Progress::new(history, &faults, coverage.main_ns, &kinds);
        let allowed_ns = coverage.progress.allowance.total_ns();
        let beyond = after_failover::spans(&faults, &not_steady, coverage.main_ns, allowed_ns);
        for kind in &mut coverage.kinds {
            let active = fully_active(&faults, &kind.kind);
            kind.active_beyond_failover_ns = shared_ns(&active, &beyond);
        }
        let was_injected = |kind: &str| {
            coverage
                .kinds
                .iter()
                .any(|it| it.kind == kind && it.installed > 0)
        };
        coverage.not_exercised = history::fault::KINDS
            .into_iter()
            // Upgrades need another version, which most runs do not have.
            .filter(|kind| !was_injected(kind) && *kind != "upgrade")
            .collect();
        coverage.faults = faults;
        coverage
    }

    /// Number of kills that were power failures.
    pub fn power_failures(&self) -> usize {
        let is_power_failure = |span: &&FaultSpan| {
            span.installed_ns.is_some() && matches!(span.fault, Fault::Kill { power: true, .. })
        };
        self.faults.iter().filter(is_power_failure).count()
    }

    /// Counts all operations in one pass, since a history may have millions of them.
    fn count_operations(
        &mut self,
        history: &History,
        faults: &[FaultSpan],
        main_ns: (u64, u64),
        end_ns: u64,
    ) {
        let active: Vec<Vec<(u64, u64)>> = self
            .kinds
            .iter()
            .map(|kind| active(faults, &kind.kind, end_ns))
            .collect();
        let of_kind = |kind: &KindCoverage| fully_active(faults, &kind.kind);
        let fully_active = Vec::from_iter(self.kinds.iter().map(of_kind));
        let functions = history.functions.len();
        let mut main_ok = vec![false; functions];
        let mut by_function = vec![vec![Tally::default(); functions]; active.len()];
        let is_conditional = attempts::are_conditional(history);
        for (number, operation) in history.operations.iter().enumerate() {
            self.operations.add(operation.outcome);
            if !contains(main_ns, operation.start_ns) {
                continue;
            }
            let (f, is_ok) = (usize::from(operation.f), operation.outcome == Outcome::Ok);
            self.main.add(operation.outcome);
            main_ok[f] |= is_ok;
            let is_lost = any_contains(&self.no_quorum, operation.start_ns);
            if is_lost {
                self.no_quorum_begun.add(operation.outcome);
            }
            let is_unsteady = any_contains(&self.quorum_on_and_off, operation.start_ns);
            if is_unsteady {
                self.on_and_off_begun.add(operation.outcome);
            }
            let has_quorum = !is_lost && !is_unsteady;
            let mut is_calm = true;
            for (index, kind) in self.kinds.iter_mut().enumerate() {
                if !any_contains(&active[index], operation.start_ns) {
                    continue;
                }
                is_calm = false;
                kind.begun.add(operation.outcome);
                let Some((_, healing_ns)) = containing(&fully_active[index], operation.start_ns) else {
                    continue;
                };
                let outcome = match operation.outcome {
                    _ if !attempts::is_answered(history, number, &is_conditional) => operation.outcome,
                    _ if operation.end_ns <= healing_ns => Outcome::Ok,
                    _ => Outcome::Info,
                };
                if is_ok && outcome == Outcome::Ok || has_quorum && crate::recorded::was_sent(history, number)
                {
                    by_function[index][f].add(outcome);
                }
            }
            if is_calm {
                self.calm.add(operation.outcome);
            }
        }
        let name = |f: usize| history.functions[f].clone();
        self.main_ok_functions = (0..functions).filter(|f| main_ok[*f]).map(name).collect();
        for (kind, tallies) in self.kinds.iter_mut().zip(by_function) {
            let tallies = tallies.into_iter().enumerate();
            kind.by_function = tallies.map(|(f, tally)| (name(f), tally)).collect();
        }
    }

    /// Median and maximum of `recoveries_ns`.
    pub fn recovery(&self) -> Option<(u64, u64)> {
        let median = *self.recoveries_ns.get(self.recoveries_ns.len() / 2)?;
        Some((median, *self.recoveries_ns.last()?))
    }

    /// Total time without a quorum.
    pub fn no_quorum_ns(&self) -> u64 {
        lasted_ns(&self.no_quorum)
    }

    /// Total time with an interrupted quorum.
    pub fn quorum_on_and_off_ns(&self) -> u64 {
        lasted_ns(&self.quorum_on_and_off)
    }

    /// Number of faults with an observable effect, and number of installed faults.
    pub fn confirmed(&self) -> (usize, usize) {
        let confirmed = self.faults.iter().filter(|span| span.confirmed());
        let installed = self.faults.iter().filter(|span| span.installed_ns.is_some());
        (confirmed.count(), installed.count())
    }
}

/// Interval of the main phase. The interval is unbounded if the history stops during the main phase.
///
/// A history without phases comes from another tool, and counts entirely as the main phase. Its clock may
/// have started long before the first operation, for example at the Unix epoch.
fn main_phase(history: &History) -> (u64, u64) {
    let phases = phases(history);
    let Some(index) = phases.iter().position(|(phase, ..)| *phase == Phase::Run) else {
        let starts = history.operations.iter().map(|operation| operation.start_ns);
        return (starts.min().unwrap_or(0), u64::MAX);
    };
    let (_, start_ns, end_ns) = phases[index];
    if index + 1 == phases.len() {
        (start_ns, u64::MAX)
    } else {
        (start_ns, end_ns)
    }
}

/// Intervals with at least one active fault of a kind.
fn active(faults: &[FaultSpan], kind: &str, end_ns: u64) -> Vec<(u64, u64)> {
    let of_kind = faults.iter().filter(|span| span.fault.kind() == kind);
    merged(of_kind.filter_map(|span| span.active_ns(end_ns)).collect())
}

/// Like [`active`], but each fault ends when its healing begins. Flapping faults are left out, because an operation can succeed
/// between their phases.
fn fully_active(faults: &[FaultSpan], kind: &str) -> Vec<(u64, u64)> {
    let of_kind = faults
        .iter()
        .filter(|span| span.fault.kind() == kind && span.fault.flap().is_none());
    merged(of_kind.filter_map(fully_active_ns).collect())
}

/// Fault-free time within an interval.
fn calm_ns(faults: &[FaultSpan], within: (u64, u64), end_ns: u64) -> u64 {
    let active = merged(faults.iter().filter_map(|span| span.active_ns(end_ns)).collect());
    let length_ns = within.1.saturating_sub(within.0);
    length_ns.saturating_sub(shared_ns(&active, &[within]))
}

/// Coverage of each kind of fault, without the operation counts.
fn kinds(
    history: &History,
    faults: &[FaultSpan],
    no_quorum: &[(u64, u64)],
    end_ns: u64,
) -> Vec<KindCoverage> {
    let requested = history
        .header
        .iter()
        .flat_map(|header| header.nemesis.iter().map(String::as_str));
    let mut kinds: Vec<&str> = requested.collect();
    for span in faults {
        if !kinds.contains(&span.fault.kind()) {
            kinds.push(span.fault.kind());
        }
    }
    let coverage = |kind: &str| {
        let active = active(faults, kind, end_ns);
        let of_kind = || faults.iter().filter(|span| span.fault.kind() == kind);
        let installed = Vec::from_iter(of_kind().filter(|span| span.installed_ns.is_some()));
        KindCoverage {
            kind: kind.to_owned(),
            installed: installed.len(),
            is_unobservable: !installed.is_empty() && installed.iter().all(|span| span.is_unobservable()),
            is_of_clients: of_kind().any(|span| span.fault.is_of_clients()),
            trouble: of_kind().find_map(|span| span.trouble.clone()),
            confirmed: of_kind().filter(|span| span.confirmed()).count(),
            active_ns: lasted_ns(&active),
            active_with_quorum_ns: lasted_ns(&active) - shared_ns(&active, no_quorum),
            ..KindCoverage::default()
        }
    };
    kinds.into_iter().map(coverage).collect()
}
