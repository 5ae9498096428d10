//! Plans the runs of a scorecard, executes them, and stores and prints the result.

use super::options::{ScorecardFormat, ScorecardOptions};
use super::{table, workers};
use crate::stop::Stop;
use crate::{json, refuse};
use anyhow::{Context, Result};
use results::RunDir;
use std::path::Path;
use std::time::{Duration, Instant};

/// The usual time of a run outside its main phase: setup, recovery, final reads and the check.
const OUTSIDE_MAIN_PHASE: Duration = Duration::from_secs(4);

pub async fn run(harness: &Path, options: &ScorecardOptions, stop: Stop) -> Result<u8> {
    let schedules = match options.schedules() {
        Ok(schedules) => schedules,
        Err(error) => return Ok(refuse(&error)),
    };
    let (jobs, mut scorecard) = super::plan(harness, options, &schedules)?;
    let root = options.store.join("scorecards").join(&scorecard.id);
    std::fs::create_dir_all(&root).with_context(|| format!("cannot create {}", root.display()))?;
    let run_s = (options.time_limit + OUTSIDE_MAIN_PHASE).as_secs_f64();
    eprintln!(
        "{} runs from seed {}; at most about {:.0} min, less for every bug found; stored in {}",
        jobs.len(),
        scorecard.seed,
        (jobs.len() as f64 * run_s / f64::from(options.jobs) / 60.0).ceil(),
        root.display()
    );
    let started = Instant::now();
    match workers::run_all(harness, &jobs, &mut scorecard, &root, &stop).await {
        Err(error) if error.is::<workers::Refused>() => return Ok(refuse(&error)),
        result => result?,
    }
    scorecard.update_scores();
    scorecard.took_s = started.elapsed().as_secs_f64();
    scorecard.complete = scorecard.runs.len() == jobs.len();
    // A stop must not hide a violation in the correct system.
    scorecard.exit_code = match (scorecard.verdict_code(), stop.requested()) {
        (code @ 1, _) | (code, None) | (_, Some(code)) => code,
    };
    let directory = RunDir::at(&root);
    directory.write_json("scorecard.json", &scorecard)?;
    directory.write("scorecard.md", table::markdown(&scorecard).as_bytes())?;
    let text = match options.format {
        ScorecardFormat::Human => table::human(&scorecard),
        ScorecardFormat::Markdown => table::markdown(&scorecard),
        ScorecardFormat::Json => json(&scorecard),
    };
    print!("{text}");
    Ok(scorecard.exit_code)
}
