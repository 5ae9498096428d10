//! The argument `RUN/other-steps-N.json` of `shrink` and `export`, which names one finding of a run.

use anyhow::{Result, bail};
use results::document::GroupRow;
use results::store::STEPS_FILE;
use results::text::visible;
use results::{Results, RunDir};
use std::path::Path;

/// Splits an argument into the name of a run, and the name of a step file in it. The file is `None` if the argument means
/// the run's headline.
pub fn split(argument: &str) -> (&str, Option<&str>) {
    let (run, file) = argument.rsplit_once('/').unwrap_or((".", argument));
    let is_other = file.starts_with("other-steps-") && file.ends_with(".json");
    let directory = RunDir::at(Path::new(run));
    if !is_other && (file != STEPS_FILE || directory.info().is_none()) {
        (argument, None)
    } else if !is_other && directory.step_file().is_some() {
        (run, None)
    } else {
        (run, Some(file))
    }
}

/// The group that has the step file.
pub fn group<'a>(results: &'a Results, run: &RunDir, file: &str) -> Result<&'a GroupRow> {
    let shown = visible(&run.file(file).display().to_string(), 300);
    match results.group_with(file) {
        Some(_) if !run.file(file).is_file() => bail!("{shown} no longer exists; repeat the run"),
        Some(group) => Ok(group),
        None if run.file(file).is_file() => bail!(
            "the run lists no group with {shown}; to shrink that file, run its test with: --schedule {shown} --shrink-budget 60s"
        ),
        None => bail!("{shown} does not exist; `harness show` lists the step files of a run"),
    }
}
