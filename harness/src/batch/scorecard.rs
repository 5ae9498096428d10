//! `harness scorecard`: how many of the planted bugs the harness finds, and how soon. The correct system must
//! show no violation.
//!
//! Each measurement is a complete `harness test` in a separate process, with a separate store. All bugs and
//! schedules use the same seeds. The runs are ordered by seed, so a scorecard that is stopped early has
//! results for every bug.
//!
//! Read next: [`workers`] for the parallel runs, [`measure`] for the result of a run, [`retention`] for the
//! runs that are kept, [`document`] for `scorecard.json`, [`table`] for the tables.

pub mod document;
pub mod measure;
pub mod retention;
pub mod table;
pub mod workers;

use crate::cli::{ScheduleName, ScorecardOptions};
use crate::plan::config::RunConfig;
use crate::plan::systems::scenarios::{self, Scenario};
use crate::plan::{Plan, draw_seed};
use anyhow::{Context, Result, anyhow};
use document::{BugRow, ScheduleRow, Scorecard};
use paxos::Bug;

/// A planned run.
#[derive(Clone, Debug)]
pub struct Job {
    /// The planted bug; `None` for the correct system.
    pub bug: Option<Bug>,
    pub schedule: ScheduleName,
    pub seed: u64,
    /// All other options.
    pub config: RunConfig,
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

    /// The arguments of `harness` that repeat this run.
    pub fn command_line(&self) -> Vec<String> {
        let nodes = self.config.node_names().unwrap_or_default();
        self.config.command_line(&nodes, self.seed)
    }
}

/// Plans all runs. Also returns a scorecard without results.
pub fn plan(options: &ScorecardOptions, started: jiff::Timestamp) -> Result<(Vec<Job>, Scorecard)> {
    let schedules = options.schedules().map_err(|error| anyhow!(error))?;
    let first_seed = options.seed.unwrap_or_else(draw_seed);
    let bugs = select_bugs(&options.bugs);
    let jobs = plan_jobs(options, &schedules, &bugs, first_seed)?;
    // The seed does not affect whether a configuration is valid.
    for Job { schedule, config, .. } in jobs.iter().filter(|job| job.seed == first_seed) {
        Plan::new(config.clone(), config.backend())
            .with_context(|| format!("invalid schedule `{}`", schedule.name()))?;
    }
    let scorecard = Scorecard {
        schema: document::SCHEMA.to_owned(),
        id: format!("{}-{first_seed}", started.strftime("%Y%m%dT%H%M%SZ")),
        harness: env!("CARGO_PKG_VERSION").to_owned(),
        started_at: started.strftime("%Y-%m-%dT%H:%M:%SZ").to_string(),
        took_s: 0.0,
        complete: false,
        exit_code: 0,
        seed: first_seed,
        seeds: options.seeds,
        time_limit_s: options.time_limit.as_secs_f64(),
        jobs: 1,
        schedules: schedules
            .iter()
            .map(|schedule| schedule_row(options, *schedule))
            .collect(),
        bugs: bugs.iter().map(|bug| bug_row(*bug)).collect(),
        scores: Vec::new(),
        runs: Vec::new(),
    };
    Ok((jobs, scorecard))
}

/// The runs of the correct system and of each bug, on each schedule, ordered by seed.
fn plan_jobs(
    options: &ScorecardOptions,
    schedules: &[ScheduleName],
    bugs: &[Bug],
    first_seed: u64,
) -> Result<Vec<Job>> {
    let scenarios = scenarios_for(bugs);
    let mut jobs = Vec::new();
    for (round, seed) in (first_seed..first_seed + u64::from(options.seeds)).enumerate() {
        for bug in std::iter::once(None).chain(bugs.iter().copied().map(Some)) {
            for schedule in schedules {
                let mut config = options.run_config(*schedule);
                config.bug = bug.map(|bug| bug.name().to_owned());
                if *schedule == ScheduleName::Scenario {
                    let scenario = match bug {
                        Some(bug) => scenarios::for_bug(bug.name()),
                        // The correct system goes through all scenarios in turn.
                        None => scenarios.iter().cycle().nth(round).copied(),
                    };
                    let scenario = scenario.context("no scenario shows this bug")?;
                    config.schedule = Some(scenario.name.into());
                }
                jobs.push(Job {
                    bug,
                    schedule: *schedule,
                    seed,
                    config,
                });
            }
        }
    }
    Ok(jobs)
}

/// The scenarios that trigger these bugs, without duplicates.
fn scenarios_for(bugs: &[Bug]) -> Vec<&'static Scenario> {
    let mut scenarios: Vec<&Scenario> = Vec::new();
    for scenario in bugs.iter().filter_map(|bug| scenarios::for_bug(bug.name())) {
        if scenarios.iter().all(|known| known.name != scenario.name) {
            scenarios.push(scenario);
        }
    }
    scenarios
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

/// Scenarios have no random schedule, so their row has no options.
fn schedule_row(options: &ScorecardOptions, schedule: ScheduleName) -> ScheduleRow {
    let config = (schedule != ScheduleName::Scenario).then(|| options.run_config(schedule));
    ScheduleRow {
        name: schedule.name().to_owned(),
        nemesis: config
            .as_ref()
            .map_or_else(String::new, |config| config.nemesis.text.clone()),
        nemesis_interval_s: config.map_or(0.0, |config| config.nemesis_interval.mean().as_secs_f64()),
    }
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
