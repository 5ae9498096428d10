//! Executes the planned runs, and adds their results to the scorecard.

use super::document::{RunRow, Scorecard};
use super::retention::{Retention, remove_run};
use super::table::{format_time, kind_name};
use super::{Job, measure};
use crate::stop::Stop;
use crate::{BAD_ARGUMENTS, child};
use anyhow::{Result, anyhow};
use futures_util::{StreamExt, stream};
use results::text::visible;
use results::{Outcome, Results, RunDir, Store};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// Time limit of a run in addition to its main phase: for the start, recovery, final reads and the check.
const EXTRA_TIME: Duration = Duration::from_secs(180);

/// `harness test` refuses the options of a run, so it would refuse them for the other seeds too.
#[derive(Debug, thiserror::Error)]
#[error("`harness test` refuses the options of {0}")]
pub struct Refused(String);

/// Executes the runs, and saves the scorecard in `root` after each of them.
pub async fn run_all(
    harness: &Path,
    jobs: &[Job],
    scorecard: &mut Scorecard,
    root: &Path,
    stop: &Stop,
) -> Result<()> {
    let time_max = Duration::from_secs_f64(scorecard.time_limit_s) + EXTRA_TIME;
    let wanted = jobs.iter().take_while(|_| stop.requested().is_none());
    let mut runs = stream::iter(wanted)
        .map(|job| run(harness, job, root, time_max, stop.clone()))
        .buffer_unordered(scorecard.jobs.into());
    let mut retention = Retention::default();
    while let Some(run) = runs.next().await {
        if let Some((job, row, scratch)) = run? {
            eprintln!(
                "[{}/{}] {}",
                scorecard.runs.len() + 1,
                jobs.len(),
                line(job, &row)
            );
            retention.add(scorecard, row, &scratch);
            RunDir::at(root).write_json("scorecard.json", scorecard)?;
        }
    }
    Ok(())
}

/// Returns the row of a run, and its store. `None` if the user stopped the run.
async fn run<'a>(
    harness: &Path,
    job: &'a Job,
    root: &Path,
    time_max: Duration,
    stop: Stop,
) -> Result<Option<(&'a Job, RunRow, PathBuf)>, Refused> {
    let scratch = root
        .join(job.bug_name())
        .join(format!("{}-{}", job.schedule.name(), job.seed));
    let start = Instant::now();
    let store = scratch.display().to_string();
    let output = [
        "--config",
        "",
        "--format",
        "json",
        "--progress",
        "none",
        "--store",
        &store,
    ];
    let mut arguments = job.command.clone();
    // After `test`, because the command may end with arguments for the nodes.
    arguments.splice(1..1, output.map(str::to_owned));
    let results = match child::run(harness, &arguments, time_max, stop).await {
        Ok(None) => {
            remove_run(&scratch);
            return Ok(None);
        }
        Ok(Some(output)) if output.status.code() == Some(BAD_ARGUMENTS.into()) => {
            return Err(Refused(format!("{} ({})", job.title(), child::failure(&output))));
        }
        Ok(Some(output)) => Results::from_json(&output.stdout).map_err(|_| anyhow!(child::failure(&output))),
        Err(error) => Err(error),
    };
    let run = Store::at(&scratch).find("latest").ok();
    let directory = run.as_ref().map(RunDir::path);
    let row = measure::row(job, results, directory, start.elapsed().as_secs_f64());
    Ok(Some((job, row, scratch)))
}

/// Formats the result of a run as one line.
fn line(job: &Job, row: &RunRow) -> String {
    let result = match (row.time_s.filter(|_| row.found), row.verdict) {
        (Some(time_s), _) if job.bug.is_some() => {
            format!(
                "found after {}: {}",
                format_time(time_s),
                kind_name(row.kind.as_deref().unwrap_or_default())
            )
        }
        (_, Outcome::Valid) if job.bug.is_none() => "clean".to_owned(),
        (_, Outcome::Valid) => "not found".to_owned(),
        (_, verdict) => format!("{}: {}", verdict.word(), visible(&row.sentence, 120)),
    };
    format!("{} · {result}", job.title())
}
