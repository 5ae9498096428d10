//! Executes the planned runs, and adds their results to the scorecard.

use super::document::{RunRow, Scorecard};
use super::retention::Retention;
use super::table::{format_time, kind_name};
use super::{Job, measure};
use crate::batch::child;
use crate::batch::series::display::Display;
use crate::batch::series::jobs::Jobs;
use crate::process::stop::Stop;
use anyhow::Result;
use results::text::visible;
use results::{Outcome, RunDir, Store};
use std::path::{Path, PathBuf};
use std::time::Instant;

/// The runs of a scorecard, which is saved in `root` after each of them.
pub struct Runs<'a> {
    pub waiting: std::slice::Iter<'a, Job>,
    pub scorecard: &'a mut Scorecard,
    pub root: &'a Path,
    pub display: &'a Display,
    pub retention: Retention,
}

impl Jobs for Runs<'_> {
    /// `None` if the user stopped the run.
    type Ended = Option<(Job, RunRow, PathBuf)>;

    fn begin(&mut self, stop: &Stop) -> Option<impl Future<Output = Self::Ended> + Send + 'static> {
        let job = self.waiting.next()?;
        self.display.run_started(job.title());
        Some(run(job.clone(), self.root.to_owned(), stop.clone()))
    }

    fn ended(&mut self, run: Self::Ended) -> Result<()> {
        let Some((job, row, scratch)) = run else {
            return Ok(());
        };
        self.display
            .run_ended(&line(&job, &row), is_unexpected(&job, &row));
        self.retention.add(self.scorecard, row, &scratch);
        Ok(RunDir::at(self.root).write_json("scorecard.json", self.scorecard)?)
    }
}

async fn run(job: Job, root: PathBuf, stop: Stop) -> Option<(Job, RunRow, PathBuf)> {
    let scratch = root
        .join(job.bug_name())
        .join(format!("{}-{}", job.schedule.name(), job.seed));
    let start = Instant::now();
    let time_max = job.config.time_limit + child::EXTRA_TIME;
    let Some(results) = child::run_test(&job.command_line(), &scratch, time_max, stop).await else {
        child::remove_run(&scratch);
        return None;
    };
    let run = Store::at(&scratch).find("latest").ok();
    let directory = run.as_ref().map(RunDir::path);
    let row = measure::row(&job, results, directory, start.elapsed().as_secs_f64());
    Some((job, row, scratch))
}

/// Whether a run of a scorecard failed, or the correct system was not valid.
fn is_unexpected(job: &Job, row: &RunRow) -> bool {
    row.verdict == Outcome::Error || (job.bug.is_none() && row.verdict != Outcome::Valid)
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
