//! `harness show`: the summary of a stored run.

use super::print_results;
use crate::cli::RunOptions;
use crate::ui::Format;
use anyhow::{Context, Result};
use results::Store;
use std::process::ExitCode;

pub fn show(options: &RunOptions) -> Result<ExitCode> {
    let run = Store::at(&options.store).find(&options.run)?;
    let shown = run.path().display().to_string();
    let results = run
        .results()
        .with_context(|| format!("{shown} has no verdict yet; check it with: harness check"))?;
    print_results(&results, Some(&shown), Format::Human, None);
    // Unlike `harness test`, this command succeeds regardless of the verdict.
    Ok(ExitCode::SUCCESS)
}
