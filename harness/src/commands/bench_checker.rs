//! `harness bench checker`: the speed of the checker, compared with decoding the same file.

use super::{json, print, print_text, refuse};
use crate::batch::bench::checker::cases::Case;
use crate::batch::bench::checker::document::Document;
use crate::batch::bench::checker::{self as bench, measure, table};
use crate::cli::{CheckerBenchFormat, CheckerBenchOptions, MeasuredCheckOptions};
use crate::process::stop::Stop;
use crate::process::{error_text, exit, parent_death};
use anyhow::{Context, Result};
use checker::{Limits, Settings};
use std::process::ExitCode;

pub fn bench_checker(options: &CheckerBenchOptions) -> Result<ExitCode> {
    let cases = match bench::select_cases(options) {
        Ok(cases) => cases,
        Err(error) => return Ok(refuse(error_text(&error))),
    };
    Ok(match run(options, &cases)? {
        Outcome::Stopped(code) => ExitCode::from(code),
        Outcome::Measured(document) => print_results(&document, options.format),
    })
}

enum Outcome {
    Measured(Document),
    Stopped(u8),
}

fn run(options: &CheckerBenchOptions, cases: &[Case]) -> Result<Outcome> {
    // `block_on` starts the processes on the main thread. The kernel kills them when that thread
    // ends.
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    runtime.block_on(async {
        let stop = Stop::listen().context("cannot listen for signals")?;
        Ok(match bench::run(options, cases, &stop).await? {
            Some(document) => Outcome::Measured(document),
            None => Outcome::Stopped(stop.requested().unwrap_or(exit::INTERRUPTED)),
        })
    })
}

/// Prints the document. Wrong verdicts and failed measurements are errors.
fn print_results(document: &Document, format: CheckerBenchFormat) -> ExitCode {
    print(&match format {
        CheckerBenchFormat::Human => table::human(document),
        CheckerBenchFormat::Markdown => table::markdown(document),
        CheckerBenchFormat::Json => json(document),
    });
    let defects: Vec<&str> = document.defects().map(|row| row.name.as_str()).collect();
    let failures: Vec<&str> = document
        .failures
        .iter()
        .map(|failure| failure.name.as_str())
        .collect();
    if !failures.is_empty() {
        eprintln!("error: cannot measure {}", failures.join(", "));
    }
    if !defects.is_empty() {
        eprintln!(
            "error: wrong verdict for {}; please report this bug in the checker",
            defects.join(", ")
        );
    }
    if defects.is_empty() && failures.is_empty() {
        ExitCode::SUCCESS
    } else {
        ExitCode::from(exit::ERROR)
    }
}

/// Checks and measures one history, in a child process of `harness bench checker`.
pub fn check_measured(options: &MeasuredCheckOptions) -> Result<ExitCode> {
    if !parent_death::die_with_parent(options.die_with)? {
        return Ok(ExitCode::from(exit::TERMINATED));
    }
    let limits = Limits {
        time: Some(options.checker_timeout),
        memory_bytes: Some(options.checker_memory),
    };
    let check = Settings {
        limits,
        ..Settings::default()
    };
    let measured = if options.stream {
        measure::check_streamed(&options.file)?
    } else {
        measure::check(&options.file, options.model, &check)?
    };
    Ok(print_text(&serde_json::to_string(&measured)?))
}
