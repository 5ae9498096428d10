//! `measure scorecard`: how many of the planted bugs the harness finds, and how soon. The correct system must
//! show no violation.
//!
//! Each measurement is a complete `harness test` in a separate process, with a separate store. All bugs and
//! schedules use the same seeds. The runs are ordered by seed, so a scorecard that is stopped early has
//! results for every bug.
//!
//! Read next: [`workers`] for the parallel runs, [`measure`] for the result of a run, [`retention`] for the
//! runs that are kept, [`document`] for `scorecard.json`, [`table`] for the tables.

pub mod command;
mod document;
mod measure;
pub mod options;
mod retention;
mod table;
mod workers;

use crate::child;
use anyhow::{Context, Result, ensure};
use document::{BugRow, ScheduleRow, Scorecard};
use options::{ScheduleName, ScorecardOptions};
use paxos::Bug;
use std::path::Path;

/// A row of `harness list scenarios`.
#[derive(serde::Deserialize)]
struct Scenario {
    name: String,
    /// The planted bugs that it reveals, separated by spaces.
    bugs: Option<String>,
}

/// A planned run.
#[derive(Clone, Debug)]
pub struct Job {
    /// The planted bug; `None` for the correct system.
    pub bug: Option<Bug>,
    pub schedule: ScheduleName,
    pub seed: u64,
    /// The arguments of `harness` that repeat this run.
    pub command: Vec<String>,
}

impl Job {
    /// Name of the bug, or `correct`.
    pub fn bug_name(&self) -> &'static str {
        self.bug.map_or("correct", Bug::name)
    }

    /// Title for the progress display: `own-value-always · classic · seed 12`.
    pub fn title(&self) -> String {
        format!(
            "{} · {} · seed {}",
            self.bug_name(),
            self.schedule.name(),
            self.seed
        )
    }
}

/// Plans all runs. Also returns a scorecard without results.
pub fn plan(
    harness: &Path,
    options: &ScorecardOptions,
    schedules: &[ScheduleName],
) -> Result<(Vec<Job>, Scorecard)> {
    let started = jiff::Timestamp::now();
    let first_seed = options.seed.unwrap_or_else(|| rand::random::<u32>().into());
    let bugs = select_bugs(&options.bugs);
    let jobs = plan_jobs(options, schedules, &bugs, &list_scenarios(harness)?, first_seed)?;
    let scorecard = Scorecard {
        id: format!("{}-{first_seed}", started.strftime("%Y%m%dT%H%M%SZ")),
        started_at: started.strftime("%Y-%m-%dT%H:%M:%SZ").to_string(),
        took_s: 0.0,
        complete: false,
        exit_code: 0,
        seed: first_seed,
        seeds: options.seeds,
        time_limit_s: options.time_limit.as_secs_f64(),
        jobs: options.jobs,
        schedules: schedules
            .iter()
            .map(|schedule| ScheduleRow {
                name: schedule.name().to_owned(),
                options: options.fault_options(*schedule),
            })
            .collect(),
        bugs: bugs.iter().map(|bug| bug_row(*bug)).collect(),
        scores: Vec::new(),
        runs: Vec::new(),
    };
    Ok((jobs, scorecard))
}

fn list_scenarios(harness: &Path) -> Result<Vec<Scenario>> {
    let output = child::command(harness)
        .args(["list", "scenarios", "--format", "json"])
        .output();
    let output = output.with_context(|| format!("cannot start {}", harness.display()))?;
    ensure!(
        output.status.success(),
        "cannot list the scenarios: {}",
        child::failure(&output)
    );
    Ok(serde_json::from_slice(&output.stdout)?)
}

/// The runs of the correct system and of each bug, on each schedule, ordered by seed.
fn plan_jobs(
    options: &ScorecardOptions,
    schedules: &[ScheduleName],
    bugs: &[Bug],
    scenarios: &[Scenario],
    first_seed: u64,
) -> Result<Vec<Job>> {
    let scenario_for = |bug: Bug| {
        let reveals = |bugs: &str| bugs.split(' ').any(|name| name == bug.name());
        let scenario = scenarios
            .iter()
            .find(|it| it.bugs.as_deref().is_some_and(reveals));
        scenario.map(|it| it.name.as_str())
    };
    let mut distinct = Vec::new();
    for name in bugs.iter().copied().filter_map(scenario_for) {
        if !distinct.contains(&name) {
            distinct.push(name);
        }
    }
    let time_limit = format!("{}ms", options.time_limit.as_millis());
    let mut jobs = Vec::new();
    for (round, seed) in (first_seed..first_seed + u64::from(options.seeds)).enumerate() {
        for bug in std::iter::once(None).chain(bugs.iter().copied().map(Some)) {
            for &schedule in schedules {
                let seed_text = seed.to_string();
                let mut words = vec![
                    "test",
                    "--fail-fast",
                    "--time-limit",
                    &time_limit,
                    "--seed",
                    &seed_text,
                ];
                if let Some(bug) = bug {
                    words.extend(["--bug", bug.name()]);
                }
                if schedule == ScheduleName::Scenario {
                    let scenario = match bug {
                        Some(bug) => scenario_for(bug),
                        // The correct system goes through all scenarios in turn.
                        None => distinct.iter().cycle().nth(round).copied(),
                    };
                    words.extend(["--schedule", scenario.context("no scenario shows this bug")?]);
                }
                let mut command = Vec::from_iter(words.into_iter().map(str::to_owned));
                command.extend(options.fault_options(schedule));
                command.extend_from_slice(&options.test_options);
                jobs.push(Job {
                    bug,
                    schedule,
                    seed,
                    command,
                });
            }
        }
    }
    Ok(jobs)
}

/// The requested bugs without duplicates, or all if none is requested, ordered by the number of
/// their question.
fn select_bugs(requested: &[Bug]) -> Vec<Bug> {
    let is_requested = |bug: &Bug| requested.is_empty() || requested.contains(bug);
    let mut bugs: Vec<Bug> = Bug::ALL.iter().copied().filter(is_requested).collect();
    let number = |question: &str| {
        question
            .trim_start_matches(|c: char| !c.is_ascii_digit())
            .parse::<u32>()
    };
    bugs.sort_by_key(|bug| (number(bug.question()).unwrap_or(u32::MAX), bug.question()));
    bugs
}

fn bug_row(bug: Bug) -> BugRow {
    BugRow {
        name: bug.name().to_owned(),
        question: bug.question().to_owned(),
        rule: bug.rule().to_owned(),
        sentence: bug.sentence().to_owned(),
        needs: bug.needs().map(str::to_owned),
        quickest: None,
    }
}
