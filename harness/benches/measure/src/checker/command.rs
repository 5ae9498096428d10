//! `measure checker`: the speed of the checker, compared with decoding the same file.

use super::document::Document;
use super::options::{CheckerBenchFormat, CheckerBenchOptions, MeasuredCheckOptions};
use super::{measure, table};
use crate::stop::Stop;
use crate::{json, refuse};
use anyhow::Result;
use checker::{Limits, Settings};

pub async fn run(options: &CheckerBenchOptions, mut stop: Stop) -> Result<u8> {
    let cases = match super::select_cases(options) {
        Ok(cases) => cases,
        Err(error) => return Ok(refuse(&error)),
    };
    Ok(match super::run(options, &cases, &stop).await? {
        Some(document) => print_results(&document, options.format),
        None => stop.wait().await,
    })
}

/// Prints the document. Wrong verdicts and failed measurements are errors.
fn print_results(document: &Document, format: CheckerBenchFormat) -> u8 {
    let text = match format {
        CheckerBenchFormat::Human => table::human(document),
        CheckerBenchFormat::Markdown => table::markdown(document),
        CheckerBenchFormat::Json => json(document),
    };
    print!("{text}");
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
        0
    } else {
        crate::ERROR
    }
}

/// Checks and measures one history, in a child process of `measure checker`.
pub fn check_measured(options: &MeasuredCheckOptions) -> Result<u8> {
    let limits = Limits {
        time: Some(options.checker_timeout),
        memory_bytes: Some(options.checker_memory.as_u64().try_into()?),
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
    print!("{}", json(&measured));
    Ok(0)
}
