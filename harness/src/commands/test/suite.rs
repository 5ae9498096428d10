//! `harness test --schedule DIR`: a regression suite. Each step file or schedule in the directory gets a run in a
//! separate process, and a line in the summary.

use crate::batch::child;
use crate::batch::series::Tally;
use crate::cli::{TestOptions, with_hyphens};
use crate::commands::print;
use crate::process::resources::{self, Jobs};
use crate::process::stop::Stop;
use crate::process::{error_text, exit};
use crate::ui::{Format, ci};
use anyhow::{Context, Result, ensure};
use futures_util::{StreamExt, stream};
use history::History;
use results::text::{counted, visible};
use results::{Outcome, Results, Store};
use std::ffi::OsStr;
use std::path::{Path, PathBuf};

/// The files of a suite and of its subdirectories, in the order of their names.
pub fn files(directory: &Path) -> Result<Vec<PathBuf>> {
    let (mut files, mut directories) = (Vec::new(), vec![directory.to_owned()]);
    while let Some(next) = directories.pop() {
        ensure!(
            !next.join("options.json").exists(),
            "--schedule {} is the directory of a run; name its steps.json or schedule.json",
            next.display()
        );
        for entry in
            std::fs::read_dir(&next).with_context(|| format!("cannot read --schedule {}", next.display()))?
        {
            let entry = entry?;
            if entry.file_name().as_encoded_bytes().starts_with(b".") {
                continue;
            } else if entry.file_type()?.is_dir() {
                directories.push(entry.path());
            } else if entry
                .path()
                .extension()
                .is_some_and(|it| it.eq_ignore_ascii_case("json"))
            {
                files.push(entry.path());
            }
        }
    }
    ensure!(
        !files.is_empty(),
        "--schedule {} has no .json file; copy the steps.json of a run into it",
        directory.display()
    );
    files.sort();
    Ok(files)
}

/// Runs the files, and returns the exit code of the suite. Only runs that `are_isolated` from each other run at once.
pub fn run(options: &TestOptions, files: &[PathBuf], are_isolated: bool) -> Result<u8> {
    let jobs = match options.jobs {
        Jobs::Number(count) if are_isolated => count,
        Jobs::Auto if are_isolated => resources::processors().min(resources::JOBS_MAX),
        _ => 1,
    };
    child::block_on(async |stop| {
        let (mut tally, mut runs) = (Tally::default(), Vec::new());
        let mut played = stream::iter(files)
            .map(|file| play(file, stop.clone()))
            .buffered(jobs);
        while let Some(result) = played.next().await {
            let Some((file, results)) = result else { continue };
            let run = results
                .run
                .as_ref()
                .and_then(|run| Store::at(&options.store).find(&run.id).ok());
            let directory = run.map(|run| run.path().display().to_string());
            tally.add(results.exit_code);
            match options.format {
                Format::Human => print(&lines(file, &results, directory.as_deref())),
                Format::Json | Format::Ndjson => print(&format!("{}\n", serde_json::to_string(&results)?)),
            }
            runs.push((results, directory));
        }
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
                    .filter(|(it, _)| it.verdict == verdict && it.failure().is_none())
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

/// `None` if the user has stopped the suite.
async fn play(file: &Path, stop: Stop) -> Option<(&Path, Results)> {
    if stop.requested().is_some() {
        return None;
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
    let (arguments, added) = (
        with_hyphens(std::env::args_os().collect()),
        [&quiet[..], &[file.as_os_str()]].concat(),
    );
    let output = async { child::capture(child::harness(&arguments[1..], &added)?, stop).await };
    let results = output.await.transpose()?.and_then(|output| output.results());
    Some((
        file,
        results.unwrap_or_else(|error| {
            Results::error(None, &History::default(), error_text(&error), Vec::new())
        }),
    ))
}

/// The verdict of a file. A file that has not passed also gets its headline and its report.
fn lines(file: &Path, results: &Results, directory: Option<&str>) -> String {
    let mut lines = vec![format!(
        " {:<8} {}",
        results.verdict.label(results.failure()),
        visible(&file.to_string_lossy(), 200)
    )];
    if results.verdict != Outcome::Valid {
        lines.push(crate::ui::wrapped(
            &format!("{:10}{}", "", visible(&results.reason.sentence, 600)),
            10,
        ));
        lines.extend(directory.map(|directory| format!("{:10}{directory}/report.html", "")));
    }
    lines.join("\n") + "\n"
}
