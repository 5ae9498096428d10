//! `scorecard.json`: every run, and the scores for each bug and schedule.

use results::Outcome;
use serde::Serialize;
use std::collections::BTreeMap;

/// The whole document.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Scorecard {
    /// Name of the scorecard's directory: start time in UTC and first seed.
    pub id: String,
    /// Start time in UTC.
    pub started_at: String,
    /// Duration of the whole scorecard, in seconds.
    pub took_s: f64,
    /// Whether all planned runs have ended. False if the scorecard was stopped.
    pub complete: bool,
    /// 0, 1, 2, 255, 130 or 143; see `measure scorecard --help`.
    pub exit_code: u8,
    /// The first seed.
    pub seed: u64,
    /// Number of seeds for each bug and schedule.
    pub seeds: u32,
    /// Maximum duration of a main phase, in seconds.
    pub time_limit_s: f64,
    /// Highest number of parallel runs.
    pub jobs: u16,
    /// The schedules, in the requested order.
    pub schedules: Vec<ScheduleRow>,
    /// The bugs, ordered by their question.
    pub bugs: Vec<BugRow>,
    /// Results for the correct system, then for each bug, on each schedule.
    pub scores: Vec<Score>,
    /// The finished runs, in chronological order.
    pub runs: Vec<RunRow>,
}

/// A schedule.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct ScheduleRow {
    /// `default`, `classic`, `none`, `scenario`, `own`.
    pub name: String,
    /// The options of `harness test` that select the faults. Empty for scenarios.
    pub options: Vec<String>,
}

/// A bug.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct BugRow {
    /// The name of the bug, as in `--bug`.
    pub name: String,
    /// The question about Paxos that the bug answers wrongly.
    pub question: String,
    /// The rule that the bug breaks.
    pub rule: String,
    /// Description of the wrong behaviour.
    pub sentence: String,
    /// The fault that is needed for clients to notice the bug; null if partitions, kills or pauses suffice.
    pub needs: Option<String>,
    /// The run that found the bug in the shortest time. This run is kept.
    pub quickest: Option<Quickest>,
}

/// The run that found a bug in the shortest time.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Quickest {
    /// The schedule of the run.
    pub schedule: String,
    /// The seed of the run.
    pub seed: u64,
    /// Time until the violation, as in `runs`.
    pub time_s: f64,
    /// The directory of the run.
    pub directory: String,
}

/// Summary of all runs of one bug on one schedule.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Score {
    /// The bug; null for the correct system.
    pub bug: Option<String>,
    /// The schedule.
    pub schedule: String,
    /// Number of runs.
    pub runs: usize,
    /// Number of runs that found the bug.
    pub found: usize,
    /// Number of valid runs.
    pub valid: usize,
    /// Number of runs with the verdict unknown that did not find the bug.
    pub unknown: usize,
    /// Number of runs that ended in an error.
    pub error: usize,
    /// Seconds from the start of the main phase to the last response in the counterexample.
    pub time_s: Option<Spread>,
    /// Number of operations that had started by then.
    pub operations: Option<Spread>,
    /// Number of runs for each kind of violation. `progress`: the system made no progress;
    /// `recovered`: nodes did not recover; `crash` and `no-unexpected-exit`: a node crashed.
    pub kinds: BTreeMap<String, usize>,
    /// Number of runs for each combination of faults at the violation, joined by `+`, or `none`.
    pub faults: BTreeMap<String, usize>,
}

/// Median and maximum of several values.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Spread {
    /// The median.
    pub median: f64,
    /// The maximum.
    pub worst: f64,
}

/// One run.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct RunRow {
    /// The planted bug; null for the correct system.
    pub bug: Option<String>,
    /// The schedule.
    pub schedule: String,
    /// The seed.
    pub seed: u64,
    /// The verdict.
    pub verdict: Outcome,
    /// Whether the run is invalid, or a system with a planted bug crashed, made no progress or did not
    /// recover.
    pub found: bool,
    /// The kind of violation, such as `decree.two-decisions`, or `progress`, `recovered`, `crash` or
    /// `no-unexpected-exit`.
    pub kind: Option<String>,
    /// Seconds from the start of the main phase to the last response in the counterexample. For `progress`
    /// and `recovered`, the duration of the main phase.
    pub time_s: Option<f64>,
    /// Number of operations that had started by then.
    pub operations: Option<usize>,
    /// The kinds of faults that were active then, or were healed less than two seconds earlier.
    pub faults: Vec<String>,
    /// The reason for the verdict, in one sentence.
    pub sentence: String,
    /// Duration of the whole run, including start and check.
    pub took_s: f64,
    /// Directory of the run, if it was kept.
    pub directory: Option<String>,
    /// The arguments of `harness` that repeat this run.
    pub command: Vec<String>,
}

impl Scorecard {
    pub fn update_scores(&mut self) {
        let mut scores = Vec::new();
        let bugs = self.bugs.iter().map(|bug| Some(bug.name.as_str()));
        for bug in std::iter::once(None).chain(bugs) {
            for schedule in &self.schedules {
                scores.push(Score::new(bug, &schedule.name, &self.runs));
            }
        }
        self.scores = scores;
    }

    /// The score of a bug on a schedule. `None` stands for the correct system.
    pub fn score(&self, bug: Option<&str>, schedule: &str) -> Option<&Score> {
        self.scores
            .iter()
            .find(|score| score.bug.as_deref() == bug && score.schedule == schedule)
    }

    /// The runs of the correct system that are not valid.
    pub fn unclean(&self) -> impl Iterator<Item = &RunRow> {
        self.runs
            .iter()
            .filter(|run| run.bug.is_none() && run.verdict != Outcome::Valid)
    }

    /// The exit code for the results so far. 1 always means a violation in the correct system, and
    /// nothing else.
    pub fn verdict_code(&self) -> u8 {
        let correct_system_had = |verdict: Outcome| self.unclean().any(|run| run.verdict == verdict);
        if correct_system_had(Outcome::Invalid) {
            1
        } else if self.runs.iter().any(|run| run.verdict == Outcome::Error) {
            crate::ERROR
        } else if correct_system_had(Outcome::Unknown) {
            2
        } else {
            0
        }
    }
}

impl Score {
    fn new(bug: Option<&str>, schedule: &str, runs: &[RunRow]) -> Score {
        let mut score = Score {
            bug: bug.map(str::to_owned),
            schedule: schedule.to_owned(),
            ..Score::default()
        };
        let (mut times, mut operations) = (Vec::new(), Vec::new());
        for run in runs
            .iter()
            .filter(|run| run.bug.as_deref() == bug && run.schedule == schedule)
        {
            score.runs += 1;
            if run.found {
                score.found += 1;
                times.extend(run.time_s);
                operations.extend(run.operations.map(|count| count as f64));
                let kind = run.kind.clone().unwrap_or_default();
                *score.kinds.entry(kind).or_default() += 1;
                let faults = if run.faults.is_empty() {
                    "none".to_owned()
                } else {
                    run.faults.join("+")
                };
                *score.faults.entry(faults).or_default() += 1;
                continue;
            }
            match run.verdict {
                Outcome::Valid => score.valid += 1,
                Outcome::Error => score.error += 1,
                Outcome::Invalid | Outcome::Unknown => score.unknown += 1,
            }
        }
        score.time_s = Spread::new(times);
        score.operations = Spread::new(operations);
        score
    }
}

impl Spread {
    /// `None` without values. The median of an even number of values is the mean of the middle two.
    pub fn new(mut values: Vec<f64>) -> Option<Spread> {
        values.sort_by(f64::total_cmp);
        let worst = *values.last()?;
        let (low, high) = (values[(values.len() - 1) / 2], values[values.len() / 2]);
        Some(Spread {
            median: low.midpoint(high),
            worst,
        })
    }
}

#[cfg(test)]
pub mod tests;
