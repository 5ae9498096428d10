//! `harness test --test-count` and `--until-invalid`: several runs, each in a separate process and sandbox.
//!
//! The first Ctrl-C stops the current run, which still reports its results, and ends the series. A second
//! Ctrl-C ends everything immediately. Read next: `crate::batch::series` for the rules.

use crate::batch::campaign::document::RunRow;
use crate::batch::campaign::findings;
use crate::batch::child;
use crate::batch::series::capacity::Capacity;
use crate::batch::series::jobs::{self, Jobs};
use crate::batch::series::{SeriesRules, Tally};
use crate::cli::{self, TestOptions};
use crate::plan::draw_seed;
use crate::process::exit;
use crate::process::stop::Stop;
use crate::ui::{Format, ci};
use anyhow::{Context, Result};
use history::History;
use results::text::{count, counted};
use results::{Results, RunDir, Store};
use std::collections::HashSet;
use std::fmt::Write;

/// The maximum number of rows in the final table.
const ROWS_MAX: usize = 30;

/// Starts the runs and returns the exit code of the series. Without `seed`, each run gets a random seed.
pub fn series(options: &TestOptions, seed: Option<u64>) -> Result<u8> {
    let store = Store::at(&options.store);
    let (junit, markdown) = (options.junit.as_deref(), options.markdown.as_deref());
    let mut series = Series {
        rules: SeriesRules {
            count: (!options.until_invalid).then_some(options.test_count),
            keep_going: options.keep_going,
        },
        seed,
        known: store.list().into_iter().map(|row| row.id).collect(),
        store,
        tally: Tally::default(),
        runs: Vec::new(),
        has_failure: false,
        reported: ci::is_enabled(junit, markdown).then(Vec::new),
    };
    let stop_code = child::block_on(async |stop| {
        jobs::execute(&mut series, Capacity::new(cli::Jobs::Number(1)), &stop).await?;
        Ok(stop.requested())
    })?;
    let reported = series.reported.iter().flatten();
    let reported = Vec::from_iter(reported.map(|(results, directory)| (results, directory.as_deref())));
    if !reported.is_empty() {
        ci::publish(&reported, junit, markdown);
    }
    if options.format == Format::Human {
        super::super::print(&summary(&series.runs, &series.tally));
    }
    let code = exit::or_stopped(series.tally.exit_code(), stop_code);
    Ok(super::excuse_unknown(options, code, series.has_failure))
}

/// The runs of `--test-count`. Unlike a campaign's runs, they share this terminal and the user's store.
struct Series {
    rules: SeriesRules,
    seed: Option<u64>,
    store: Store,
    /// The stored runs that have ended, or are older than this series.
    known: HashSet<String>,
    tally: Tally,
    runs: Vec<RunRow>,
    /// Whether the system has failed in an unknown run, or may have failed.
    has_failure: bool,
    /// The results of each run with its directory, if a CI server gets a report.
    reported: Option<Vec<(Results, Option<String>)>>,
}

impl Jobs for Series {
    /// The seed and the exit code. `None` if the run was stopped and has no verdict.
    type Ended = Result<Option<(u64, u8)>>;

    fn begin(&mut self, stop: &Stop) -> Option<impl Future<Output = Self::Ended> + Send + 'static> {
        let seed = self.seed.unwrap_or_else(draw_seed);
        let title = format!(
            "run {}   {}",
            self.rules.next_number(&self.tally),
            self.tally.summary()
        );
        let stop = stop.clone();
        self.rules.should_continue(&self.tally).then_some(async move {
            let args = cli::with_hyphens(std::env::args_os().collect());
            let command = child::harness(&args[1..], &["--seed", &seed.to_string(), "--one-of", &title])?;
            let code = child::run_in_terminal(command, stop.clone()).await?;
            Ok((stop.requested() != Some(code)).then_some((seed, code)))
        })
    }

    fn ended(&mut self, run: Self::Ended) -> Result<()> {
        let Some((seed, code)) = run? else { return Ok(()) };
        self.tally.add(code);
        let mut stored = self.store.list().into_iter().filter(|row| row.seed == Some(seed));
        let stored = stored.find(|row| self.known.insert(row.id.clone()));
        let results = stored.as_ref().and_then(|row| RunDir::at(&row.path).results());
        self.has_failure |= code == exit::UNKNOWN && results.as_ref().is_none_or(|it| it.failure().is_some());
        let results = results.with_context(|| format!("The run with seed {seed} left no results."));
        self.runs
            .push(RunRow::new(self.runs.len() as u64, seed, &results));
        if let Some(reported) = &mut self.reported {
            let mut results = results.unwrap_or_else(|error| {
                Results::error(None, &History::default(), error.to_string(), Vec::new())
            });
            // The reports show only the first violation. Dropping the others saves memory in long series.
            results.violations.truncate(1);
            reported.push((results, stored.map(|row| row.path.display().to_string())));
        }
        Ok(())
    }
}

/// Formats the final table: the seed and verdict of each run, the totals, and the distinct crashes.
fn summary(runs: &[RunRow], tally: &Tally) -> String {
    let mut text = String::new();
    let hidden = runs.len().saturating_sub(ROWS_MAX);
    if hidden > 0 {
        // Writing to a string cannot fail.
        let _ = writeln!(text, " the first {hidden} are listed by harness list runs");
    }
    for run in &runs[hidden..] {
        let _ = writeln!(
            text,
            " seed {:<20} {}",
            run.seed,
            run.verdict.label(run.failure())
        );
    }
    let _ = writeln!(text, " {}: {}", counted(runs.len(), "run"), tally.summary());
    for finding in findings::group(runs) {
        if let Some(signature) = finding.signature {
            let share = format!("{} of {}", count(finding.invalid), count(runs.len()));
            let _ = writeln!(
                text,
                " crash in {share}: {}\n   cause: {signature}",
                finding.sentence
            );
        }
    }
    text + &"─".repeat(80) + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::batch::campaign::document::ViolationKind;
    use results::Outcome;

    fn run(seed: u64, verdict: Outcome) -> RunRow {
        RunRow {
            verdict,
            ..RunRow::new(seed, seed, &Err(anyhow::anyhow!("no results")))
        }
    }

    #[test]
    fn the_summary_has_a_row_for_each_run_and_the_totals() {
        let mut tally = Tally::default();
        [0, 255, 1].into_iter().for_each(|code| tally.add(code));
        let runs = [
            run(7, Outcome::Valid),
            run(8, Outcome::Error),
            run(9, Outcome::Invalid),
        ];
        let text = summary(&runs, &tally);
        assert!(text.contains(" seed 9                    INVALID\n"), "{text}");
        assert!(
            text.contains(" 3 runs: valid 1  invalid 1  unknown 0  error 1\n"),
            "{text}"
        );
        let many: Vec<_> = (0..40).map(|seed| run(seed, Outcome::Valid)).collect();
        assert!(summary(&many, &tally).contains("the first 10 are listed by harness list runs"));
    }

    #[test]
    fn crashes_are_grouped_by_signature() {
        let crashed = |(seed, status): (u64, i32)| RunRow {
            crashes: vec![ViolationKind {
                code: evidence::crashes::CODE.to_owned(),
                sentence: format!("n1 crashed in run {seed}."),
                signature: Some(format!("exit status {status}")),
                ..ViolationKind::default()
            }],
            ..run(seed, Outcome::Unknown)
        };
        let text = summary(&[(1, 3), (2, 1), (3, 1)].map(crashed), &Tally::default());
        let crashes = " crash in 2 of 3: n1 crashed in run 2.\n   cause: exit status 1\n crash in 1 of 3: ";
        assert!(text.contains(crashes), "{text}");
    }
}
