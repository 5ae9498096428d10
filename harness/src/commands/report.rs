//! `harness report`: writes the HTML report of a stored run or a history file.

use super::{find_history, print};
use crate::cli::{PageOptions, ReportOptions};
use crate::run::analysis;
use crate::ui::browser;
use anyhow::{Context, Result, ensure};
use checker::Watch;
use history::Import;
use results::{Outcome, Redaction, Results, RunDir, RunInfo, Store};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

pub fn report(options: &ReportOptions) -> Result<ExitCode> {
    let path = match find_history(&options.run, &Store::at(&options.store))? {
        (_, Some(run)) if !options.asks_for_new_check() => regenerate(&run, &options.page)?,
        (file, run) => write_standalone(&file, run.as_ref(), options)?,
    };
    print(&format!("{}\n", path.display()));
    if options.open {
        browser::open(path.as_os_str());
    }
    Ok(ExitCode::SUCCESS)
}

/// Replaces the report in the directory of a run.
fn regenerate(run: &RunDir, page: &PageOptions) -> Result<PathBuf> {
    match run.results().filter(|results| results.verdict == Outcome::Error) {
        // Keeps the error as the result. `harness check` can still judge the incomplete history.
        Some(mut results) => {
            results.redact(RunInfo::redaction_of(run.info().as_ref()));
            override_options(&mut results, page);
            let history = history::read_file(&run.file("history.jsonl")).unwrap_or_default();
            analysis::write_report_without_verdict(&results, &history, run)?;
        }
        None => {
            let mut judgement = analysis::check_again(run)?;
            override_options(&mut judgement.results, page);
            judgement.write_report(run)?;
        }
    }
    Ok(run.file("report.html"))
}

/// Checks a history with the options of the command, and writes its report as a single file.
fn write_standalone(file: &Path, run: Option<&RunDir>, options: &ReportOptions) -> Result<PathBuf> {
    let path = options.output.clone().unwrap_or_else(|| default_path(file));
    let is_history = path
        .canonicalize()
        .is_ok_and(|path| file.canonicalize().is_ok_and(|file| file == path));
    ensure!(
        !is_history,
        "the report would overwrite the history; choose another file with --output"
    );
    let (settings, watch) = (&options.settings.to_settings(), &Watch::default());
    let import = if run.is_some() {
        Import::default()
    } else {
        options.input.import()?
    };
    let mut analysis = match (&options.key, run) {
        (Some(key), _) => analysis::check_key(file, &import, key, settings, watch)?,
        (None, Some(run)) => analysis::check_run(run, settings, run.writer(), watch)?,
        (None, None) => analysis::check_file(file, &import, settings, watch)?,
    };
    let results = &mut analysis.results;
    // The check of a single key does not know the options of its run.
    results.redact(RunInfo::redaction_of(run.and_then(RunDir::info).as_ref()));
    override_options(results, &options.page);
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    results.file_name = Some(results.redaction().apply(&name).into_owned());
    let problem = || {
        format!(
            "cannot write {} (choose another file with --output)",
            path.display()
        )
    };
    std::fs::write(&path, analysis.standalone_report()?).with_context(problem)?;
    Ok(path)
}

/// The name of the history with `.html` appended. The report of a pipe goes to the current directory.
fn default_path(file: &Path) -> PathBuf {
    if !file.is_file() || file == Path::new("/dev/stdin") {
        return PathBuf::from("history.html");
    }
    let mut path = file.as_os_str().to_owned();
    path.push(".html");
    path.into()
}

/// Applies the report options of this command. `--redact` adds to the redaction of the run.
fn override_options(results: &mut Results, page: &PageOptions) {
    results.redact(Redaction::requested(page.redact.as_deref()));
    results.report_max_ops = page.report_max_ops;
}
