//! `harness scorecard`: measures how many planted bugs the harness finds, and how soon. Read next:
//! `crate::batch::scorecard`.

use super::{json, print, refuse};
use crate::batch::child;
use crate::batch::scorecard::document::Scorecard;
use crate::batch::scorecard::retention::Retention;
use crate::batch::scorecard::{self, Job, table, workers};
use crate::batch::series::capacity::Capacity;
use crate::batch::series::display::Display;
use crate::batch::series::jobs;
use crate::cli::{ScorecardFormat, ScorecardOptions};
use crate::process::{error_text, exit};
use anyhow::{Context, Result, bail};
use results::RunDir;
use std::fs::File;
use std::path::Path;
use std::process::ExitCode;
use std::time::{Duration, Instant};

/// The usual time of a run outside its main phase: setup, recovery, final reads and the check.
const OUTSIDE_MAIN_PHASE: Duration = Duration::from_secs(4);

pub fn scorecard(options: &ScorecardOptions) -> Result<ExitCode> {
    let planned = scorecard::plan(options, jiff::Timestamp::now()).and_then(|plan| {
        // A scorecard may take hours, so check the output file first.
        options.output.as_deref().map_or(Ok(()), check_writable)?;
        Ok(plan)
    });
    let (jobs, mut scorecard) = match planned {
        Ok(plan) => plan,
        Err(error) => return Ok(refuse(error_text(&error))),
    };
    check_machine()?;
    measure(options, &jobs, &mut scorecard)?;
    write_output(options, &scorecard)?;
    Ok(scorecard.exit_code.into())
}

fn check_writable(path: &Path) -> Result<()> {
    let file = File::options().create(true).append(true).open(path);
    file.map(drop)
        .with_context(|| format!("cannot write --output {}", path.display()))
}

/// Reports a missing capability once, instead of in every run.
fn check_machine() -> Result<()> {
    for capability in cluster::probe::required()? {
        if let Err(missing) = capability.ok {
            bail!(
                "this machine cannot run tests in a sandbox: {}: {}; fix: {}",
                capability.name,
                missing.reason,
                missing.fix
            );
        }
    }
    Ok(())
}

fn measure(options: &ScorecardOptions, jobs: &[Job], scorecard: &mut Scorecard) -> Result<()> {
    let root = options.store.join("scorecards").join(&scorecard.id);
    std::fs::create_dir_all(&root).with_context(|| format!("cannot create {}", root.display()))?;
    let display = Display::new(options.progress, jobs.len());
    let capacity = Capacity::new(options.jobs);
    let minutes = jobs.len() as f64 * (options.time_limit + OUTSIDE_MAIN_PHASE).as_secs_f64()
        / capacity.least() as f64
        / 60.0;
    display.println(&format!(
        "{} runs from seed {}; at most about {:.0} min, less for every bug found; stored in {}",
        jobs.len(),
        scorecard.seed,
        minutes.ceil(),
        root.display()
    ));
    let started = Instant::now();
    let mut runs = workers::Runs {
        waiting: jobs.iter(),
        scorecard: &mut *scorecard,
        root: &root,
        display: &display,
        retention: Retention::default(),
    };
    let outcome = child::block_on(async |stop| {
        let most = jobs::execute(&mut runs, capacity, &stop).await?;
        Ok((most, stop.requested()))
    });
    display.finish();
    let (most, stopped) = outcome?;
    scorecard.jobs = most as u16;
    scorecard.update_scores();
    scorecard.took_s = started.elapsed().as_secs_f64();
    scorecard.complete = scorecard.runs.len() == jobs.len();
    scorecard.exit_code = exit::or_stopped(scorecard.verdict_code(), stopped);
    let directory = RunDir::at(&root);
    directory.write_json("scorecard.json", scorecard)?;
    directory.write("scorecard.md", table::markdown(scorecard).as_bytes())?;
    Ok(())
}

fn write_output(options: &ScorecardOptions, scorecard: &Scorecard) -> Result<()> {
    let text = match options.format {
        ScorecardFormat::Human => table::human(scorecard),
        ScorecardFormat::Markdown => table::markdown(scorecard),
        ScorecardFormat::Json => json(scorecard),
    };
    match &options.output {
        None => print(&text),
        Some(path) => {
            std::fs::write(path, text).with_context(|| format!("cannot write --output {}", path.display()))?
        }
    }
    Ok(())
}
