//! `harness test --schedule DIR`: a regression suite. Each step file or schedule in the directory gets its runs in
//! separate processes, and a line in the summary. A single schedule that needs a `repetition` runs in the same way.

mod files;
mod repetition;

pub use files::{Entry, files};

use crate::batch::child;
use crate::batch::series::Tally;
use crate::cli::{TestOptions, with_hyphens};
use crate::commands::{print, print_results};
use crate::process::resources::{self, Jobs};
use crate::process::stop::Stop;
use crate::process::{error_text, exit, redaction};
use crate::ui::{Format, ci};
use anyhow::Result;
use futures_util::{StreamExt, stream};
use history::History;
use repetition::Repetition;
use results::text::{counted, visible};
use results::{Outcome, Results, Store};
use std::cell::OnceCell;
use std::ffi::OsStr;

/// Runs the files, and returns the exit code of the suite. Only runs that `are_isolated` from each other run at once.
pub fn run(options: &TestOptions, files: &[Entry], are_isolated: bool) -> Result<u8> {
    let jobs = match options.jobs {
        Jobs::Number(count) if are_isolated => count,
        Jobs::Auto if are_isolated => resources::processors().min(resources::JOBS_MAX),
        _ => 1,
    };
    child::block_on(async |stop| {
        let (mut tally, mut runs) = (Tally::default(), Vec::new());
        let report = |file: &Entry, results: Results| {
            let directory = directory(options, &results);
            tally.add(results.exit_code);
            match options.format {
                Format::Human => print(&lines(file, &results, directory.as_deref())),
                Format::Json | Format::Ndjson => print(&format!("{}\n", serde_json::to_string(&results)?)),
            }
            runs.push((results, directory));
            Ok(())
        };
        play_all(files, jobs, &stop, report).await?;
        let reports = Vec::from_iter(
            runs.iter()
                .map(|(results, directory)| (results, directory.as_deref())),
        );
        if !reports.is_empty() {
            ci::publish(&reports, options.junit.as_deref(), options.markdown.as_deref());
        }
        if options.format == Format::Human {
            let count = |verdict| {
                runs.iter()
                    .filter(|(it, _)| it.verdict == verdict && it.label() == it.verdict.word())
                    .count()
            };
            let (passed, unknown) = (
                count(Outcome::Valid),
                count(Outcome::Unknown) + files.len() - runs.len(),
            );
            let failed = files.len() - passed - unknown;
            print(&format!(
                "\n {}: {passed} passed, {failed} failed, {unknown} unknown\n",
                counted(files.len(), "file")
            ));
        }
        let has_failure = runs.iter().any(|(results, _)| results.failure().is_some());
        Ok(super::excuse_unknown(
            options,
            exit::or_stopped(tally.exit_code(), stop.requested()),
            has_failure,
        ))
    })
}

/// Repeats a single schedule, and prints the run that decides. Returns the exit code.
pub fn run_one(options: &TestOptions, file: &Entry) -> Result<u8> {
    child::block_on(async |stop| {
        let Some((_, results)) = play(file, stop.clone()).await else {
            return Ok(exit::or_stopped(exit::UNKNOWN, stop.requested()));
        };
        let directory = directory(options, &results);
        ci::publish(
            &[(&results, directory.as_deref())],
            options.junit.as_deref(),
            options.markdown.as_deref(),
        );
        let code = print_results(&results, directory.as_deref(), options.format, None);
        Ok(super::excuse_unknown(options, code, results.failure().is_some()))
    })
}

fn directory(options: &TestOptions, results: &Results) -> Option<String> {
    let run = Store::at(&options.store).find(&results.run.as_ref()?.id).ok()?;
    Some(run.path().display().to_string())
}

/// Plays the files, and reports their results in order. Once a run shows that parallel runs can meet, the files that
/// have not been reported run again, one at a time. A failure is reported only after all runs beside it have ended.
async fn play_all(
    files: &[Entry],
    jobs: usize,
    stop: &Stop,
    mut report: impl FnMut(&Entry, Results) -> Result<()>,
) -> Result<()> {
    let (is_parallel, meeting_point) = (jobs.min(files.len()) > 1, OnceCell::new());
    let (mut reported, mut waiting) = (0, Vec::new());
    let next = files
        .iter()
        .take_while(|_| is_parallel && meeting_point.get().is_none());
    let mut played = stream::iter(next)
        .map(|file| play(file, stop.clone()))
        .buffered(jobs);
    while let Some(result) = played.next().await {
        let Some((file, results)) = result else { continue };
        if let Some(path) = results.meeting_point() {
            meeting_point.get_or_init(|| path.to_owned());
        }
        if results.verdict == Outcome::Valid && waiting.is_empty() && meeting_point.get().is_none() {
            report(file, results)?;
            reported += 1;
        } else {
            waiting.push((file, results));
        }
    }
    match meeting_point.get() {
        Some(path) => crate::ui::print_note(&child::one_at_a_time(path)),
        None if is_parallel => {
            return waiting
                .into_iter()
                .try_for_each(|(file, results)| report(file, results));
        }
        None => {}
    }
    for file in &files[reported..] {
        if let Some((file, results)) = play(file, stop.clone()).await {
            report(file, results)?;
        }
    }
    Ok(())
}

/// `None` if the user has stopped the suite.
async fn play(entry: &Entry, stop: Stop) -> Option<(&Entry, Results)> {
    let Some(test) = &entry.repeated else {
        return Some((entry, play_once(entry, stop).await?));
    };
    let mut repetition = Repetition::new(test);
    let name = visible(&entry.path.to_string_lossy(), 200);
    crate::ui::print_note(&format!("{name}: {}", repetition.announcement()));
    loop {
        if let Some(results) = repetition.add(play_once(entry, stop.clone()).await?) {
            return Some((entry, results));
        }
    }
}

async fn play_once(entry: &Entry, stop: Stop) -> Option<Results> {
    let file = entry.path.as_path();
    let failed = |error: &str| {
        let name = file.display().to_string();
        let error = if error.contains(&name) {
            error
        } else {
            &format!("{name}: {error}")
        };
        Results::error(
            None,
            &History::default(),
            redaction::apply(error).into_owned(),
            Vec::new(),
        )
    };
    if stop.requested().is_some() {
        return None;
    } else if let Some(error) = &entry.error {
        return Some(failed(error));
    }
    let quiet = [
        "--format",
        "json",
        "--progress",
        "none",
        "--one-of",
        "suite",
        "--jobs",
        "1",
        "--schedule",
    ]
    .map(OsStr::new);
    let arguments = with_hyphens(std::env::args_os().collect());
    let seed = entry
        .repeated
        .as_ref()
        .and_then(|test| test.seed)
        .map(|seed| format!("--seed={seed}"));
    let mut added = [&quiet[..], &[file.as_os_str()]].concat();
    added.extend(seed.as_ref().map(OsStr::new));
    let output = async { child::capture(child::harness(&arguments[1..], &added)?, stop).await };
    let results = output.await.transpose()?.and_then(|output| output.results());
    Some(results.unwrap_or_else(|error| failed(&error_text(&error))))
}

/// The verdict of a file. A file that has not passed also gets its headline and its report, and any other file its first
/// difference.
fn lines(file: &Entry, results: &Results, directory: Option<&str>) -> String {
    let mut lines = vec![format!(
        " {:<8} {}",
        results.verdict.label(results.failure()),
        visible(&file.path.to_string_lossy(), 200)
    )];
    let detail = |text: &str| crate::ui::wrapped(&format!("{:10}{}", "", visible(text, 600)), 10);
    if results.verdict != Outcome::Valid {
        lines.push(detail(&results.reason.sentence));
        lines.extend(directory.map(|directory| format!("{:10}{directory}/report.html", "")));
    } else if file.repeated.is_some() {
        lines.push(detail(&results.reason.sentence));
    } else if let Some(trace) = results
        .steps
        .as_ref()
        .filter(|it| it.replays.first_difference.is_some())
    {
        lines.extend(trace.replays.comparison.as_deref().map(detail));
    }
    lines.join("\n") + "\n"
}
