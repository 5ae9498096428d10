//! `harness show` and `harness report`: the summary and the report of a stored run.

use super::{print, print_results};
use crate::cli::{PageOptions, ReportOptions, RunOptions};
use crate::run::analysis;
use crate::ui::{Format, browser};
use anyhow::{Context, Result};
use results::{Outcome, Redaction, Results, RunInfo, Store};
use std::process::ExitCode;

pub fn show(options: &RunOptions) -> Result<ExitCode> {
    let run = Store::at(&options.store).find(&options.run)?;
    let shown = run.path().display().to_string();
    let results = run
        .results()
        .with_context(|| format!("{shown} has no verdict yet; check it with: harness check"))?;
    print_results(&results, Some(&shown), Format::Human);
    // Unlike `harness test`, this command succeeds regardless of the verdict.
    Ok(ExitCode::SUCCESS)
}

pub fn report(options: &ReportOptions) -> Result<ExitCode> {
    let run = Store::at(&options.run.store).find(&options.run.run)?;
    match run.results().filter(|results| results.verdict == Outcome::Error) {
        // Keeps the error as the result. `harness check` can still judge the incomplete history.
        Some(mut results) => {
            results.redact(RunInfo::redaction_of(run.info().as_ref()));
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

/// Applies the report options of this command. `--redact` adds to the redaction of the run.
fn override_options(results: &mut Results, page: &PageOptions) {
    results.redact(Redaction::requested(page.redact.as_deref()));
    if let (Some(run), Some(max_ops)) = (&mut results.run, page.report_max_ops) {
        run.options.insert("report_max_ops".to_owned(), max_ops.into());
    }
}
