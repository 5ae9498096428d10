//! The verdict on a history: which levels it breaks and satisfies, and why.

use crate::accesses::Accesses;
use crate::cycle_proof::CycleProof;
use crate::cycles::Cycles;
use crate::direct::{Direct, Kind};
use crate::losses::losses;
use crate::solver::{Decision, Solver};
use crate::transactions::Transactions;
use crate::visibility::{LevelResult, Visibility};
use crate::{Anomaly, DataType, IsLate, Level, Loss, ReadError, explain, explain_reads, strongest, weakest};
use history::History;
use rustc_hash::FxHashSet;

/// Read atomic and causal consistency are decided for longer histories only on request, because they would slow down
/// the check of another level.
const UNREQUESTED_TRANSACTIONS_MAX: usize = 100_000;
/// The same limit for the entries of the vector clocks, which grow with the number of processes.
const UNREQUESTED_CLOCK_ENTRIES_MAX: usize = 16 << 20;

/// Whether a history satisfies a level.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// An order of the transactions explains every read.
    Holds,
    /// No order of the transactions explains every read.
    Broken,
    /// Undecided: the search found neither a violation nor an order that explains every read.
    Open,
}

/// The result of checking a history.
#[derive(Clone, Debug)]
pub struct Report {
    /// The requested level.
    pub level: Level,
    /// Whether the history satisfies the requested level.
    pub verdict: Verdict,
    /// The levels that the history breaks.
    pub broken: Vec<Level>,
    /// The levels that the history satisfies.
    pub held: Vec<Level>,
    /// Anomalies, sorted by the weakest level that they break.
    pub anomalies: Vec<Anomaly>,
    /// An order of the committed transactions that explains every read, as operation numbers in commit order.
    /// Empty unless the requested level holds.
    pub order: Vec<u32>,
    /// Whether any transaction depends on another. If not, every level holds vacuously.
    pub has_dependencies: bool,
    /// Committed writes that the last reads do not return. Isolation levels do not cover durability, so
    /// losses do not affect `verdict`.
    pub losses: Vec<Loss>,
}

impl Report {
    /// The weakest of the broken levels.
    pub fn weakest_broken(&self) -> Vec<Level> {
        weakest(&self.broken)
    }

    /// The strongest of the levels that hold.
    pub fn strongest_held(&self) -> Vec<Level> {
        strongest(&self.held)
    }
}

/// Checks the transactions of a history against a level, and decides the other levels too. In a very long
/// history, [`Level::ReadAtomic`] and [`Level::Causal`] may stay undecided unless one of them is requested.
///
/// # Errors
/// If an operation is not a transaction, or reads are ambiguous.
pub fn check(history: &History, data: DataType, level: Level) -> Result<Report, ReadError> {
    check_until(history, data, level, &|| false)
}

/// Like [`check`], but stops searching once `is_late` returns true. `is_late` must then keep returning true.
/// Levels that are not decided by then are neither broken nor held.
///
/// # Errors
/// As [`check`].
pub fn check_until(
    history: &History,
    data: DataType,
    level: Level,
    is_late: &dyn Fn() -> bool,
) -> Result<Report, ReadError> {
    decide(history, data, level, is_late, true)
}

/// Like [`check_until`], for a caller that needs only the verdict on `level` and the anomalies that break it.
/// Other levels may stay undecided, and the report has no losses.
///
/// # Errors
/// As [`check`].
pub fn check_level(
    history: &History,
    data: DataType,
    level: Level,
    is_late: &dyn Fn() -> bool,
) -> Result<Report, ReadError> {
    decide(history, data, level, is_late, false)
}

fn decide(
    history: &History,
    data: DataType,
    level: Level,
    is_late: IsLate<'_>,
    is_complete: bool,
) -> Result<Report, ReadError> {
    let transactions = Transactions::new(history, data)?;
    let direct = Direct::new(&transactions);
    let accesses = Accesses::new(&transactions, &direct);
    let mut check = Check {
        transactions: &transactions,
        direct: &direct,
        solver: Solver::new(&accesses, is_late),
        is_late,
        anomalies: Vec::new(),
        broken_by_reads: Vec::new(),
        broken_by_cycles: Vec::new(),
        held: Vec::new(),
        level,
        order: None,
        explained: FxHashSet::default(),
    };
    check.examine_reads();
    if is_complete || !check.is_decided_by_candidate() {
        check.decide_all();
        check.decide_visibility(&accesses);
    }
    let losses = is_complete.then(|| losses(&transactions));
    Ok(check.report(accesses.has_dependencies(), losses.unwrap_or_default()))
}

struct Check<'a, 'h> {
    transactions: &'a Transactions<'h>,
    direct: &'a Direct,
    solver: Solver<'a, 'h>,
    is_late: IsLate<'a>,
    anomalies: Vec<Anomaly>,
    /// The levels that single reads break.
    broken_by_reads: Vec<Level>,
    /// Levels with a forbidden cycle.
    broken_by_cycles: Vec<Level>,
    /// Levels without a forbidden cycle.
    held: Vec<Level>,
    /// The requested level, and the order that proves it.
    level: Level,
    order: Option<Vec<u32>>,
    /// Transactions on the cycles of weaker levels.
    explained: FxHashSet<u32>,
}

impl Check<'_, '_> {
    fn examine_reads(&mut self) {
        for kind in Kind::ALL {
            let findings = self.direct.findings.iter().filter(|finding| finding.kind == kind);
            let anomalies = findings.filter_map(|finding| explain_reads::anomaly(self.transactions, finding));
            let mut anomalies: Vec<Anomaly> = anomalies.collect();
            let count = self.direct.counts.get(&kind).copied().unwrap_or(0);
            let others = count.saturating_sub(anomalies.len());
            if let Some(first) = anomalies.first_mut() {
                first.others = others;
                let levels = Level::ALL.into_iter();
                self.broken_by_reads
                    .extend(levels.filter(|level| first.breaks(*level)));
            }
            self.anomalies.append(&mut anomalies);
        }
    }

    /// Tests whether the first candidate order decides the requested level, and records that result. The
    /// candidate stays unchanged, so [`Check::decide_all`] finds the same anomalies with and without this test.
    fn is_decided_by_candidate(&mut self) -> bool {
        let level = self.level;
        if level.is_about_visibility() || (self.is_late)() || !self.solver.cyclic(level).is_empty() {
            return false;
        }
        self.order = self.solver.proof(self.transactions, level);
        self.held.extend(self.order.is_some().then_some(level));
        self.order.is_some() || self.broken_by_reads.contains(&level)
    }

    /// Decides the strictest level first: it usually holds, and then implies all others.
    fn decide_all(&mut self) {
        let strictest = Level::StrictSerializable;
        let first = self.solver.decide(strictest);
        if matches!(first, Decision::Holds) {
            self.held = Level::ALL.to_vec();
            self.order = self.solver.proof(self.transactions, self.proven_level());
            return;
        }
        let is_for_solver = |level: &Level| *level != strictest && !level.is_about_visibility();
        for level in Level::ALL.into_iter().filter(is_for_solver) {
            if self.is_implied(level) {
                self.find_others(level);
            } else {
                let decision = self.solver.decide(level);
                self.add(level, decision);
            }
        }
        if self.is_implied(strictest) {
            self.find_others(strictest);
        } else {
            self.add(strictest, first);
        }
    }

    /// The level whose order the solver provides as the proof of the requested level.
    fn proven_level(&self) -> Level {
        if self.level.is_about_visibility() {
            Level::SessionSnapshotIsolation
        } else {
            self.level
        }
    }

    /// Decides read atomic and causal consistency, unless the other levels imply the result.
    fn decide_visibility(&mut self, accesses: &Accesses<'_>) {
        const LEVELS: [Level; 2] = [Level::ReadAtomic, Level::Causal];
        // Both levels forbid all anomalies of single reads.
        if !self.direct.counts.is_empty() || self.is_implied(Level::ReadAtomic) {
            return;
        }
        if self.held.contains(&Level::SessionSnapshotIsolation) {
            self.held.extend(LEVELS);
            return;
        }
        let is_requested = self.level.is_about_visibility();
        if !is_requested && self.transactions.count() > UNREQUESTED_TRANSACTIONS_MAX {
            return;
        }
        let Some(visibility) = Visibility::new(self.transactions, accesses, self.is_late) else {
            return;
        };
        for level in LEVELS {
            let is_costly =
                level == Level::Causal && visibility.clock_entries() > UNREQUESTED_CLOCK_ENTRIES_MAX;
            if is_costly && level != self.level {
                return;
            }
            match visibility.decide(level) {
                LevelResult::Holds(order) => {
                    self.held.push(level);
                    if level == self.level && visibility.is_explained(level, &order) {
                        self.order = Some(order);
                    }
                }
                LevelResult::Broken(core) => return self.add_visibility_violation(level, core),
                LevelResult::Open => return,
            }
        }
    }

    fn add_visibility_violation(&mut self, level: Level, core: Vec<u32>) {
        // Stronger levels report the same transactions under another name, such as G-single.
        let is_repetition =
            !self.level.is_about_visibility() && self.is_implied(Level::SessionSnapshotIsolation);
        let reported = self.anomalies.len();
        if self.explain(level, &Cycles::new(vec![core])) {
            self.broken_by_cycles.push(level);
        }
        if is_repetition {
            self.anomalies.truncate(reported);
        }
    }

    /// Whether the level forbids a cycle that was found at another one.
    fn is_implied(&self, level: Level) -> bool {
        let mut broken = self.broken_by_cycles.iter();
        broken.any(|broken| level.forbids_cycles_of(*broken))
    }

    fn add(&mut self, level: Level, decision: Decision) {
        match decision {
            Decision::Holds => {
                self.held.push(level);
                // Build the proof now, because deciding other levels changes the candidate order.
                if level == self.proven_level() {
                    self.order = self.solver.proof(self.transactions, level);
                }
            }
            Decision::Broken(cycles) => {
                if self.explain(level, &cycles) {
                    self.broken_by_cycles.push(level);
                }
            }
            Decision::Open => {}
        }
    }

    /// Looks for cycles that share no transaction with the cycles of weaker levels.
    fn find_others(&mut self, level: Level) {
        self.broken_by_cycles.push(level);
        if (self.is_late)() {
            return;
        }
        let mut suspects = self.solver.cyclic(level);
        suspects.retain(|number| !self.explained.contains(number));
        if !suspects.is_empty() {
            let cycles = self.solver.real_cycles(level, &suspects);
            self.explain(level, &cycles);
        }
    }

    /// Describes cycles. Returns whether the texts of the transactions confirm any of the cycles.
    fn explain(&mut self, level: Level, cycles: &Cycles) -> bool {
        let explained = self.anomalies.len();
        for core in &cycles.cores {
            let proof = CycleProof::new(self.transactions, level, core, self.is_late);
            if let Some(cycle) = proof.and_then(CycleProof::cycle) {
                let seen = &self.direct.seen;
                let anomaly = explain::anomaly(self.transactions, seen, level, &cycle);
                self.anomalies.push(anomaly);
            }
        }
        let new = &mut self.anomalies[explained..];
        let others = cycles.count.saturating_sub(new.len());
        self.explained.extend(&cycles.transactions);
        match new.first_mut() {
            Some(first) => {
                first.others = others;
                true
            }
            None => false,
        }
    }

    fn report(self, has_dependencies: bool, losses: Vec<Loss>) -> Report {
        let level = self.level;
        let is_broken = |level: &Level| self.is_implied(*level) || self.broken_by_reads.contains(level);
        let broken: Vec<Level> = Level::ALL.into_iter().filter(is_broken).collect();
        let mut held = Level::ALL.to_vec();
        held.retain(|level| self.held.contains(level) && !broken.contains(level));
        let order = self.order.filter(|_| held.contains(&level));
        if order.is_none() {
            held.retain(|held| !held.implies(level));
        }
        let mut anomalies = self.anomalies;
        anomalies.sort_by_key(|anomaly| anomaly.level as usize);
        Report {
            level,
            verdict: match (&order, broken.contains(&level)) {
                (Some(_), _) => Verdict::Holds,
                (None, true) => Verdict::Broken,
                (None, false) => Verdict::Open,
            },
            broken,
            held,
            anomalies,
            order: order.unwrap_or_default(),
            has_dependencies,
            losses,
        }
    }
}
