//! `harness show` and `harness report`: the summary and the report of a stored run.

use super::{print, print_results};
use crate::browser;
use crate::cli::{Format, PageOptions, ReportOptions, RunOptions};
use crate::run::analysis;
use anyhow::{Context, Result};
use results::{Outcome, Results, Store};
use std::process::ExitCode;

pub fn show(options: &RunOptions) -> Result<ExitCode> {
    let run = Store::at(&options.store).find(&options.run)?;
    let shown = run.path().display().to_string();
    let results = run
        .results()
        .with_context(|| format!("{shown} has no verdict yet; check it with: harness check"))?;
    print_results(&results, Some(&shown), Format::Human);
    // Unlike `harness test`, this command succeeds whatever the verdict is.
    Ok(ExitCode::SUCCESS)
}

pub fn report(options: &ReportOptions) -> Result<ExitCode> {
    let run = Store::at(&options.run.store).find(&options.run.run)?;
    match run.results().filter(|results| results.verdict == Outcome::Error) {
        // Keeps the error as the result. `harness check` can still judge the incomplete history.
        Some(mut results) => {
            override_options(&mut results, &options.page);
            let history = history::read_file(&run.file("history.jsonl")).unwrap_or_default();
            analysis::write_report_without_verdict(&results, &history, &run)?;
        }
        None => {
            let mut judgement = analysis::check_again(&run)?;
            override_options(&mut judgement.results, &options.page);
            judgement.write_report(&run)?;
        }
    }
    let path = run.file("report.html");
    print(&format!("{}\n", path.display()));
    if options.open {
        browser::open(path.as_os_str());
    }
    Ok(ExitCode::SUCCESS)
}

/// Replaces the report options of the run by those of this command.
fn override_options(results: &mut Results, page: &PageOptions) {
    let Some(run) = &mut results.run else { return };
    let redact = page.redact.clone().map(Into::into);
    let max_ops = page.report_max_ops.map(Into::into);
    for (name, value) in [("redact", redact), ("report_max_ops", max_ops)] {
        run.options
            .extend(value.map(|value: serde_json::Value| (name.to_owned(), value)));
    }
}
