//! `harness check`: checks the history of a stored run or a file, or a single object of it.
//!
//! Read next: `several` for more than one history, `joined` for `--join`, `likeliest` for the command in a refusal,
//! `stream` for `--stream`, `crate::analysis` for the check itself.

mod joined;
mod likeliest;
mod several;
mod stream;

use super::{find_history, print_results};
use crate::analysis::{self, CheckSettings, RunAnalysis};
use crate::cli::CheckOptions;
use crate::process::mutex::lock;
use crate::ui::ci;
use crate::ui::events::{Event, Events};
use crate::ui::heartbeat::with_heartbeat;
use crate::ui::progress::check_line;
use anyhow::{Result, bail};
use checker::Watch;
use evidence::Writer;
use history::Import;
use results::{Outcome, Store};
use std::process::ExitCode;
use std::sync::Mutex;
use std::time::{Duration, Instant};

/// The time between two progress lines on stderr.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

pub fn check(options: &CheckOptions, is_quiet: bool) -> Result<ExitCode> {
    let (what, is_joined) = (&options.what[0], options.what.len() > 1);
    if is_joined && !options.joins_files() {
        return several::check(options, is_quiet);
    }
    if options.stream
        && let Some(code) = stream::check(options, what, is_quiet)?
    {
        return Ok(code);
    }
    let watch = Watch::default();
    let events = Events::begin(options.format);
    events.emit(Event::CheckProgress { done: 0, of: None });
    let started = Instant::now();
    let print_progress = || {
        let line = check_line(started.elapsed(), &watch.progress()).filter(|_| !is_quiet);
        line.iter().for_each(|line| eprintln!("{line}"));
    };
    let analysis = with_heartbeat(PROGRESS_INTERVAL, print_progress, || {
        let analysis = events.with_check_progress(&watch, || check_one(options, &watch));
        analysis.map_err(|error| likeliest::add_command(options, error))
    })?;
    let (results, directory) = (&analysis.results, analysis.directory.as_deref());
    events.emit_check_results(results);
    events.finish(results, directory);
    ci::publish(&[(results, directory)], None, None);
    let is_file = !is_joined && directory.is_none() && results.run.is_none();
    let typed = std::env::args_os().map(|word| word.to_string_lossy().into_owned());
    let report = (is_file && results.verdict == Outcome::Invalid).then(|| report_arguments(typed.skip(1)));
    Ok(print_results(results, directory, options.format, report.as_deref()).into())
}

/// Checks a single history, which may consist of several files.
fn check_one(options: &CheckOptions, watch: &Watch) -> Result<RunAnalysis> {
    match &options.what[..] {
        [what] => analyse(options, what, &options.settings.to_settings(), watch),
        _ => joined::check(options, watch),
    }
}

/// The arguments of `harness report` for the same check, given the arguments of this command.
fn report_arguments(mut typed: impl Iterator<Item = String>) -> Vec<String> {
    let (mut words, mut has_command) = (Vec::new(), false);
    while let Some(word) = typed.next() {
        match word.as_str() {
            "check" if !has_command => {
                has_command = true;
                words.push("report".to_owned());
            }
            "--format" => drop(typed.next()),
            "--stream" | "--format=human" => {}
            _ => words.push(word),
        }
    }
    words
}

/// Whether the options override the run's model, isolation level, consistency model, promises, initial value
/// or rules of evidence.
fn overrides_run_settings(options: &CheckOptions, analysis: &RunAnalysis) -> bool {
    let settings = &options.settings.to_settings();
    let has_other_model = settings.model().is_some() && settings.model() != analysis.stored_model();
    let stored_evidence = analysis.info.as_ref().map_or_default(|info| info.strictness());
    has_other_model
        || settings
            .evidence
            .is_some_and(|evidence| evidence != stored_evidence)
        || settings.initial.is_some()
        || settings.isolation.is_some()
        || analysis.has_other_consistency()
        || !settings.promises.is_default()
}

/// Checks the history. The verdict of a whole run is saved in its directory.
fn analyse(
    options: &CheckOptions,
    what: &str,
    settings: &CheckSettings,
    watch: &Watch,
) -> Result<RunAnalysis> {
    /// Parallel checks of stored runs share the links and the index of the store.
    static SAVING: Mutex<()> = Mutex::new(());
    let store = Store::at(&options.store);
    let (file, run) = find_history(what, &store)?;
    let import = match run {
        None => options.input.import()?,
        Some(_) if options.input.reads_may_lag => {
            bail!("--reads-may-lag is for history files; a run takes reads_may_lag from its descriptor")
        }
        Some(_) => Import::default(),
    };
    if let Some(key) = &options.key {
        return analysis::check_key(&file, &import, key, settings, watch);
    }
    let Some(run) = &run else {
        return analysis::check_file(&file, &import, &settings.for_summary(), watch);
    };
    let writer = run.writer();
    let mut analysis = analysis::check_run(run, settings, writer, watch)?;
    analysis.refuse_initial_value()?;
    match writer {
        Writer::Gone if overrides_run_settings(options, &analysis) => analysis.leave_unsaved(),
        Writer::Gone if let Some(stored) = analysis.better_results(run) => analysis.results = stored,
        Writer::Gone => {
            let _saving = lock(&SAVING);
            analysis.save_or_warn(&store, run);
        }
        // The run is in progress, and writes these files when it ends.
        Writer::Writing => analysis.directory = None,
    }
    Ok(analysis)
}
