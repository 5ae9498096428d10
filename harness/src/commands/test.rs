//! `harness test`: validates the options, enters the sandbox if the network needs one, runs the
//! test and prints the verdict.
//!
//! Read next: `crate::run` for the run itself, `series` for several runs, `suite` for a directory of step files.

mod again;
mod series;
mod suite;

use super::{fail, print_error, print_results, refuse, replay};
use crate::analysis;
use crate::cli::{self, Command, Parsed, TestCommand, TestOptions};
use crate::plan::config::{RunConfig, Seed};
use crate::plan::network::{self, Decision};
use crate::plan::recorded_test::RecordedTest;
use crate::plan::{Plan, systems};
use crate::process::{error_text, exit, parent_death, redaction};
use crate::run::monitors::interrupt::Interrupt;
use crate::run::setup::{open_files, site};
use crate::run::stepped::Workers;
use crate::run::{self, FailedRun, PortForwards, RunContext};
use crate::ui::events::Events;
use crate::ui::{Format, ProgressKind, browser, ci, confirmation, log};
use anyhow::{Context, Result, bail};
use cluster::{Site, View};
use nemesis::availability::Unsupported;
use results::text::visible;
use results::{Redaction, Results, Store};
use std::path::Path;
use std::process::ExitCode;

pub fn test(test: TestCommand) -> Result<ExitCode> {
    let (config, options) = (test.run.into_config(), test.options);
    redaction::configure(Redaction::requested(config.redact.as_deref()));
    if let Some(parent) = options.die_with
        && !parent_death::die_with_parent(parent)?
    {
        return Ok(ExitCode::from(exit::TERMINATED));
    }
    let network = network::decide(&config)?;
    if options.die_with.is_none()
        && let Err(error) = systems::build::for_test(&config)
    {
        return Ok(report_error(&options, &error.into(), &Events::begin(options.format)).into());
    }
    if let Some(directory) = config.schedule.as_deref().filter(|path| path.is_dir()) {
        return Ok(match plan_suite(directory, &config, &options, &network) {
            Ok((files, are_isolated)) => {
                ExitCode::from(finish(&options, suite::run(&options, &files, are_isolated)?))
            }
            Err(error) => refuse(error_text(&error)),
        });
    }
    let repeated = repeated_test(&config, &options)?;
    // A series asks for confirmation once, not for each run.
    let confirmed = plan(config, &options, &network)
        .and_then(|it| confirmation::confirm(&it.0, options.yes).map(|()| it));
    let code = match confirmed {
        Err(mut error) => {
            if let (Some(unsupported), Some(_)) = (error.downcast_mut::<Unsupported>(), &network.fallback) {
                unsupported.omit_alternative();
            }
            let code = refuse(error_text(&error));
            // The error may name limits of a network backend that the user did not choose.
            if let Some(explanation) = network.explanation()
                && (error.is::<Unsupported>() || error.is::<cluster::Error>())
            {
                eprintln!("{}", crate::ui::wrapped(&explanation, 2));
            }
            return Ok(code);
        }
        Ok((_, seed)) if options.is_series() => series::series(&options, seed)?,
        Ok((plan, _)) if repeated.is_some() => {
            let path = plan.config.schedule.unwrap_or_default();
            suite::run_one(
                &options,
                &suite::Entry {
                    path,
                    error: None,
                    repeated,
                },
            )?
        }
        Ok((plan, _)) => run_once(plan, &options, &network),
    };
    Ok(ExitCode::from(finish(&options, code)))
}

/// Checks the options before anything starts. Returns the plan, and the seed if the user has chosen one.
fn plan(mut config: RunConfig, options: &TestOptions, network: &Decision) -> Result<(Plan, Option<u64>)> {
    if config.seed == Some(Seed::Last) {
        config.seed = Some(Seed::Number(last_seed(options).context("--seed last")?));
    }
    let seed = config.seed_number();
    let plan = Plan::new(config, network.backend)?;
    ci::check_output_path("junit", options.junit.as_deref())?;
    ci::check_output_path("markdown", options.markdown.as_deref())?;
    if options.is_series() && plan.config.leave_db_running {
        bail!("--leave-db-running works only with a single run; omit --test-count and --until-invalid");
    }
    Ok((plan, seed))
}

/// The test of a schedule that has a finding to reproduce, unless the options ask for certain runs.
fn repeated_test(config: &RunConfig, options: &TestOptions) -> Result<Option<RecordedTest>> {
    let is_single = options.die_with.is_some() || config.leave_db_running || options.format == Format::Ndjson;
    let Some(path) = config
        .schedule
        .as_deref()
        .filter(|_| !is_single && !config.is_set("test_count"))
    else {
        return Ok(None);
    };
    let test = RecordedTest::read(path)?.filter(|test| !test.found_nothing);
    Ok(test.map(|test| RecordedTest {
        seed: test.seed.filter(|_| config.seed.is_none()),
        ..test
    }))
}

/// The configuration of this command with another schedule, which has its own defaults.
fn config_with(schedule: &Path) -> Result<RunConfig> {
    let arguments = cli::with_hyphens(std::env::args_os().collect());
    let (own_args, node_args) = crate::batch::child::split(&arguments);
    match cli::parse_from([own_args, &["--schedule".into(), schedule.into()], node_args].concat()) {
        Ok(Parsed::Command(cli)) => match cli.command {
            Command::Test(test) => Ok(test.run.into_config()),
            _ => unreachable!("the command is `test`"),
        },
        Ok(Parsed::Text(_)) => unreachable!("--print-config has ended the command"),
        Err(error) => bail!(error.first_line()),
    }
}

/// Checks each file of a suite. Returns the files, and whether all are step files, whose runs have private views.
/// A damaged file fails only itself, but an error of all files is probably in the descriptor or the options.
fn plan_suite(
    directory: &Path,
    config: &RunConfig,
    options: &TestOptions,
    network: &Decision,
) -> Result<(Vec<suite::Entry>, bool)> {
    if options.is_series() || config.leave_db_running || options.format == Format::Ndjson {
        bail!(
            "--test-count, --until-invalid, --leave-db-running and --format ndjson need one file in --schedule, not a directory"
        );
    }
    let (mut files, mut are_isolated) = (suite::files(directory)?, true);
    for file in files.iter_mut().filter(|file| file.error.is_none()) {
        let planned = config_with(&file.path).and_then(|config| {
            file.repeated = repeated_test(&config, options)?;
            plan(config, options, network)
        });
        match planned {
            Ok((plan, _)) => {
                confirmation::confirm(&plan, options.yes)?;
                are_isolated &= plan.stepping.is_some();
            }
            Err(error) => file.error = Some(error_text(&error)),
        }
    }
    if let Some(error) = files[0]
        .error
        .as_ref()
        .filter(|_| files.iter().all(|it| it.error == files[0].error))
    {
        bail!("{error}");
    }
    Ok((files, are_isolated))
}

/// The seed of the newest run in the store.
fn last_seed(options: &TestOptions) -> Result<u64> {
    let run = Store::at(&options.store).find("latest")?;
    let unreadable = || format!("cannot read options.json in {}", run.path().display());
    let info = run.info().with_context(unreadable)?;
    if options.progress != ProgressKind::None {
        let command = visible(&results::text::command(&info.redacted().argv), 2000);
        eprintln!("note: --seed last repeats only the seed of: harness {command}");
    }
    Ok(info.seed)
}

/// Carries out `--open` and `--confirm`, and returns the exit code for the shell.
fn finish(options: &TestOptions, code: u8) -> u8 {
    // In a series, the parent process does this.
    if options.one_of.is_some() {
        return code;
    }
    if options.open && code == exit::INVALID {
        let store = Store::at(&options.store);
        // The run was stored a moment ago. If it is gone already, there is nothing to open.
        if let Ok(run) = store.find("latest:invalid") {
            browser::open(run.file("report.html").as_os_str());
        }
    }
    if options.confirm > 0 && code == exit::INVALID {
        replay::confirm(options);
    }
    exit::with_expectations(code, options.expect_invalid, false)
}

/// Prepares the machines and runs the plan once. Returns the exit code.
fn run_once(plan: Plan, options: &TestOptions, network: &Decision) -> u8 {
    // After a signal, the reaper does this, or else the process outside the sandbox.
    let clean_up = || {
        Store::at(&options.for_run().store).discard_views_of_killed_runs(View::is_in, View::discard_remains)
    };
    let fitted = open_files::reserve(&plan)
        .and_then(|()| site::open(&plan, clean_up))
        .and_then(|site| Ok((plan.fitted_to(&site)?, site)));
    let (plan, site) = match fitted {
        Ok(fitted) => fitted,
        Err(error) => return report_error(options, &error.into(), &Events::begin(options.format)),
    };
    plan.notes.iter().for_each(|note| crate::ui::print_note(note));
    let backend = network.backend.info();
    if backend.limits.is_some() && (options.progress != ProgressKind::None || network.fallback.is_some()) {
        eprintln!("{}", crate::ui::wrapped(&network.to_string(), 2));
    }
    // Inside the sandbox, it is no longer possible to listen on the host's network.
    let needs_forwards = plan.config.leave_db_running && backend.needs_sandbox;
    let forwards = needs_forwards.then(|| PortForwards::bind(&plan.nodes, &plan.ports()));
    let forwards = forwards
        .transpose()
        .context("cannot open ports for --leave-db-running");
    let code = forwards.and_then(|forwards| {
        let run = || run_and_report(&plan, &site, options, forwards);
        site::enter(&site, &plan.system.node, run, |signal| {
            format!(
                "the run was killed by signal {signal}; to check its history so far: \
                 harness check current"
            )
        })
    });
    if backend.needs_sandbox {
        clean_up();
    }
    code.unwrap_or_else(|error| fail(&error))
}

/// Runs the plan, and prints and stores its results. Returns the exit code.
fn run_and_report(plan: &Plan, site: &Site, options: &TestOptions, forwards: Option<PortForwards>) -> u8 {
    log::install(options.logging_json, options.verbose);
    let events = Events::begin(options.format);
    site::prepare_private_view(site);
    let workers = Workers::clone_process(plan, site, options.jobs, events.epoch());
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .thread_keep_alive(cluster::SPARE_THREAD_LIFETIME)
        .enable_all()
        .build()
        .context("cannot start the runtime");
    let code = runtime.and_then(|runtime| {
        runtime.block_on(async {
            let interrupt = Interrupt::listen().context("cannot listen for signals")?;
            let context = RunContext {
                options: options.for_run(),
                site,
                interrupt,
                events: &events,
            };
            Ok(match run::run(plan, &context, workers).await {
                Ok(finished) => {
                    let analysis = &finished.analysis;
                    let code = publish(&analysis.results, analysis.directory.as_deref(), options, &events);
                    let is_watched = options.format == Format::Human && options.one_of.is_none();
                    if analysis.results.never_worked() && is_watched && finished.detached.is_none() {
                        print_hint(plan, site, context.interrupt.clone()).await;
                    }
                    if let Some(detached) = finished.detached
                        && let Err(error) = detached.run(forwards, context.interrupt).await
                    {
                        // The verdict is already final, so this error does not change the exit code.
                        print_error(&error);
                    }
                    code
                }
                Err(failed_run) => report_error(options, &failed_run, &events),
            })
        })
    });
    code.unwrap_or_else(|error| report_error(options, &error.into(), &events))
}

/// Prints the first hint of `harness doctor`, if it has one.
async fn print_hint(plan: &Plan, site: &Site, mut interrupt: Interrupt) {
    interrupt.set_run_finished();
    let hint = tokio::select! {
        hint = crate::doctor::first_hint(plan, site) => hint,
        () = interrupt.wait() => return,
    };
    match hint {
        Ok(Some(hint)) => super::print(&format!("{}\n", crate::ui::wrapped(&format!("hint: {hint}"), 6))),
        Ok(None) => {}
        Err(error) => tracing::debug!("the doctor has no hint: {error:#}"),
    }
}

/// Prints the results and writes the reports for CI servers. Returns the exit code.
fn publish(results: &Results, directory: Option<&str>, options: &TestOptions, events: &Events) -> u8 {
    events.finish(results, directory);
    // Not for child processes: the parent of a series writes one report for all runs, and the runs
    // of a campaign or a replay say nothing new about the tested commit.
    if options.die_with.is_none() {
        let (junit, markdown) = (options.junit.as_deref(), options.markdown.as_deref());
        ci::publish(&[(results, directory)], junit, markdown);
    }
    let is_typed = options.die_with.is_none() && options.one_of.is_none();
    let typed = results.run.as_ref().filter(|_| is_typed).and_then(again::typed);
    let code = print_results(results, directory, options.format, typed.as_deref());
    if options.one_of.is_some() {
        code
    } else {
        excuse_unknown(options, code, results.failure().is_some())
    }
}

/// Applies `--unknown` where the results are at hand.
fn excuse_unknown(options: &TestOptions, code: u8, has_failure: bool) -> u8 {
    exit::with_expectations(code, false, options.unknown.passes(has_failure))
}

/// Prints and stores the results of a run without a verdict. Returns the exit code.
fn report_error(options: &TestOptions, failed_run: &FailedRun, events: &Events) -> u8 {
    let Some((info, directory)) = failed_run.stored.as_deref() else {
        // Programs that read the output always get a document.
        if options.format != Format::Human {
            let text = redaction::apply(&error_text(&failed_run.error)).into_owned();
            let (first, rest) = text.split_once('\n').unwrap_or((&text, ""));
            let detail = rest.lines().map(str::to_owned).collect();
            let results = Results::error(None, &history::History::default(), sentence(first), detail);
            return publish(&results, None, options, events);
        }
        return fail(&failed_run.error);
    };
    let history = history::read_file(&directory.file("history.jsonl")).unwrap_or_default();
    // Redact before truncating the sentence, so that no part of a secret remains.
    let text = redaction::apply(&error_text(&failed_run.error)).into_owned();
    let mut lines = text.lines();
    let sentence = sentence(lines.next().unwrap_or("unknown error"));
    let mut detail: Vec<String> = lines.map(str::to_owned).collect();
    for group in evidence::finding_groups(&history) {
        let steps::Example { round, file, .. } = &group.examples[0];
        let finding = crate::run::stepped::finding_phrase(group.signature.finding(), *round);
        detail.push(format!(
            "The search had found {finding}; its steps are in {file}."
        ));
    }
    if directory.file(cluster::LEFT_OUT_FILE).exists() {
        let list = cluster::LEFT_OUT_FILE;
        detail.push(format!(
            "{list} names the written files that the run has not kept."
        ));
    }
    detail.push(match history.operations.len() {
        0 => "No operations were recorded.".to_owned(),
        operations => format!("{operations} operations were recorded in history.jsonl."),
    });
    let mut results = Results::error(Some(info), &history, sentence, detail);
    results.add_crash_logs(directory.path());
    // If the disk caused the error, saving may fail too, and the terminal output has to suffice.
    let stored = directory
        .write_json("results.json", &results)
        .and_then(|()| Store::at(&options.store).finish(directory, info, &results));
    if let Err(error) = stored
        .map_err(anyhow::Error::from)
        .and_then(|()| ci::write_files(&results, directory))
        .and_then(|()| analysis::write_report_without_verdict(&results, &history, directory))
    {
        tracing::warn!("cannot save the results: {error:#}");
    }
    let directory = directory.path().display().to_string();
    publish(&results, Some(&directory), options, events)
}

/// Turns an error into a sentence for reports: `cannot start n1` becomes `Cannot start n1.`
///
/// Other first words stay as they are, because they may name a node, a file or a flag.
fn sentence(error: &str) -> String {
    match error.strip_prefix("cannot ") {
        Some(rest) => format!("Cannot {rest}."),
        None => format!("{error}."),
    }
}
