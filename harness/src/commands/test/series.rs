//! `harness test --test-count` and `--until-invalid`: several runs, each in a separate process and sandbox.
//!
//! The first Ctrl-C stops the current run, which still reports its results, and ends the series. A second
//! Ctrl-C ends everything immediately. Read next: `crate::batch::series` for the rules.

use crate::batch::child;
use crate::batch::series::{Crashes, SeriesRules, Tally};
use crate::cli::TestOptions;
use crate::plan::draw_seed;
use crate::process::exit;
use crate::process::stop::Stop;
use crate::ui::{Format, ci};
use anyhow::Result;
use history::History;
use results::{Failure, Outcome, Results, RunDir, Store};
use std::collections::HashSet;
use std::fmt::Write;

/// The maximum number of rows in the final table.
const ROWS_MAX: usize = 30;

/// Starts the runs and returns the exit code of the series. Without `seed`, each run gets a random seed.
pub fn series(options: &TestOptions, seed: Option<u64>) -> Result<u8> {
    let rules = SeriesRules {
        count: (!options.until_invalid).then_some(options.test_count),
        keep_going: options.keep_going,
    };
    child::block_on(async |stop| {
        let mut tally = Tally::default();
        let (mut runs, mut has_failure) = (Vec::new(), false);
        let mut crashes = Crashes::default();
        let mut reports = CiReports::new(options);
        while rules.should_continue(&tally) && stop.requested().is_none() {
            let seed = seed.unwrap_or_else(draw_seed);
            let title = format!("run {}   {}", rules.next_number(&tally), tally.summary());
            let code = run(seed, &title, stop.clone()).await?;
            if stop.requested() == Some(code) {
                // The run was stopped and has no verdict.
                break;
            }
            tally.add(code);
            let results = (code != 0).then(|| newest(options, seed)).flatten();
            runs.push((seed, code, results.as_ref().and_then(Results::failure)));
            has_failure |= code == exit::UNKNOWN && results.as_ref().is_none_or(|it| it.failure().is_some());
            if let Some(results) = results {
                crashes.add(&results.crashes);
            }
            reports.add(seed);
        }
        reports.publish(options);
        if options.format == Format::Human {
            super::super::print(&summary(&runs, &tally, &crashes));
        }
        let code = exit::or_stopped(tally.exit_code(), stop.requested());
        Ok(super::excuse_unknown(options, code, has_failure))
    })
}

/// Runs the test once with this seed, in a child process. Returns its exit code.
async fn run(seed: u64, title: &str, stop: Stop) -> Result<u8> {
    let args = crate::cli::with_hyphens(std::env::args_os().collect());
    let command = child::harness(&args[1..], &["--seed", &seed.to_string(), "--one-of", title])?;
    child::run_in_terminal(command, stop).await
}

/// The results of the run that has just ended. `None` if it left none.
fn newest(options: &TestOptions, seed: u64) -> Option<Results> {
    let run = Store::at(&options.store).find("latest").ok()?;
    let is_this = run.info().is_some_and(|info| info.seed == seed);
    run.results().filter(|_| is_this)
}

/// Collects the results of all runs for the reports to CI servers.
struct CiReports {
    is_enabled: bool,
    store: Store,
    /// The runs that have been collected, or are older than this series.
    known: HashSet<String>,
    /// The results of each run, with its directory.
    results: Vec<(Results, Option<String>)>,
}

impl CiReports {
    fn new(options: &TestOptions) -> CiReports {
        let store = Store::at(&options.store);
        CiReports {
            is_enabled: ci::is_enabled(options.junit.as_deref(), options.markdown.as_deref()),
            known: store.list().into_iter().map(|row| row.id).collect(),
            results: Vec::new(),
            store,
        }
    }

    /// Adds the run that has just ended, by its seed. A run without results counts as an error.
    fn add(&mut self, seed: u64) {
        if !self.is_enabled {
            return;
        }
        let rows = self.store.list().into_iter();
        let run = rows
            .filter(|row| row.seed == Some(seed))
            .find(|row| self.known.insert(row.id.clone()));
        let results = run.as_ref().and_then(|row| RunDir::at(&row.path).results());
        let mut results = results.unwrap_or_else(|| {
            let sentence = format!("The run with seed {seed} left no results.");
            Results::error(None, &History::default(), sentence, Vec::new())
        });
        // The reports show only the first violation. Dropping the others saves memory in long
        // series.
        results.violations.truncate(1);
        self.results
            .push((results, run.map(|row| row.path.display().to_string())));
    }

    /// Writes one report for all runs.
    fn publish(&self, options: &TestOptions) {
        let runs: Vec<(&Results, Option<&str>)> = self
            .results
            .iter()
            .map(|(results, directory)| (results, directory.as_deref()))
            .collect();
        if !runs.is_empty() {
            ci::publish(&runs, options.junit.as_deref(), options.markdown.as_deref());
        }
    }
}

/// Formats the final table: the seed and verdict of each run, the totals, and the distinct crashes.
fn summary(runs: &[(u64, u8, Option<Failure>)], tally: &Tally, crashes: &Crashes) -> String {
    let word = |code: u8, failure| match code {
        0 => "VALID",
        exit::INVALID => "INVALID",
        exit::UNKNOWN => Outcome::Unknown.label(failure),
        _ => "ERROR",
    };
    let mut text = String::new();
    let hidden = runs.len().saturating_sub(ROWS_MAX);
    if hidden > 0 {
        // Writing to a string cannot fail.
        let _ = writeln!(text, " the first {hidden} are listed by harness list runs");
    }
    for (seed, code, failure) in &runs[hidden..] {
        let _ = writeln!(text, " seed {seed:<20} {}", word(*code, *failure));
    }
    let runs = results::text::counted(runs.len(), "run");
    let crashes = crashes.summary(tally.total());
    let border = "─".repeat(80);
    format!("{text} {runs}: {}\n{crashes}{border}\n", tally.summary())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_summary_has_a_row_for_each_run_and_the_totals() {
        let mut tally = Tally::default();
        let runs = [(7, 0, None), (8, 255, None), (9, 1, None)];
        runs.iter().for_each(|(_, code, _)| tally.add(*code));
        let text = summary(&runs, &tally, &Crashes::default());
        assert!(text.contains(" seed 9                    INVALID\n"), "{text}");
        assert!(
            text.contains(" 3 runs: valid 1  invalid 1  unknown 0  error 1\n"),
            "{text}"
        );
        let many: Vec<_> = (0..40).map(|seed| (seed, 0, None)).collect();
        assert!(
            summary(&many, &tally, &Crashes::default())
                .contains("the first 10 are listed by harness list runs")
        );
    }
}
