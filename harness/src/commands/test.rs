//! `harness test`: validates the options, enters the sandbox if the network needs one, runs the
//! test and prints the verdict.
//!
//! Read next: `crate::run` for the run itself, `series` for several runs.

mod series;

use super::{error_text, fail, print_results, refuse, replay, sandbox_error};
use crate::ci;
use crate::cli::{Format, ProgressKind, RunConfig, Seed, TestCommand, TestOptions, UnknownIs};
use crate::events::Events;
use crate::interrupt::Interrupt;
use crate::network::{self, Decision};
use crate::run::{self, FailedRun, Plan, PortForwards, analysis, machine, open_files};
use crate::{browser, exit, hosts, log, parent_death, redaction, systems, terminal};
use anyhow::{Context, Result, anyhow, bail};
use cluster::{Backend, Side};
use results::text::visible;
use results::{Redaction, Results, Store};
use std::process::ExitCode;
use std::sync::Arc;

pub fn test(test: TestCommand) -> Result<ExitCode> {
    let TestCommand { config, options } = test;
    redaction::configure(Redaction::requested(config.page.redact.as_deref()));
    if let Some(parent) = options.die_with
        && !parent_death::die_with_parent(parent)?
    {
        return Ok(ExitCode::from(exit::TERMINATED));
    }
    let code = match plan(config, &options) {
        Err(error) => return Ok(refuse(error_text(&error))),
        Ok((_, seed)) if options.is_series() => series::series(&options, seed)?,
        Ok((plan, _)) => run_once(plan, &options),
    };
    Ok(ExitCode::from(finish(&options, code)))
}

/// Checks the options before anything starts. Returns the plan, and the seed if the user has chosen one.
fn plan(mut config: RunConfig, options: &TestOptions) -> Result<(Plan, Option<u64>)> {
    if config.seed == Some(Seed::Last) {
        config.seed = Some(Seed::Number(last_seed(options).context("--seed last")?));
    }
    let seed = config.seed_number();
    let plan = Plan::new(config)?;
    ci::check_output_path("junit", options.junit.as_deref())?;
    ci::check_output_path("markdown", options.markdown.as_deref())?;
    if options.is_series() {
        // A series asks once, and not in each of its runs.
        hosts::confirm(&plan, options.yes)?;
        if plan.config.leave_db_running {
            bail!("--leave-db-running works only with a single run; omit --test-count and --until-invalid");
        }
    }
    Ok((plan, seed))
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
    exit::with_expectations(code, options.expect_invalid, options.unknown == UnknownIs::Pass)
}

/// Runs the plan once, on the best network that this machine supports. Returns the exit code.
fn run_once(mut plan: Plan, options: &TestOptions) -> u8 {
    let network = match network::decide(plan.network_choice()) {
        Ok(network) => network,
        Err(error) => return failed(&error),
    };
    if let Err(error) = plan.set_network(network.backend) {
        eprintln!("error: {}", error_text(&error));
        if network.fallback.is_some() {
            eprintln!("{network}");
        }
        return exit::BAD_ARGUMENTS;
    }
    if let Err(error) = hosts::confirm(&plan, options.yes) {
        eprintln!("error: {}", error_text(&error));
        return exit::BAD_ARGUMENTS;
    }
    if plan.is_keyless {
        eprintln!("note: no request contains {{key}}, so all operations use one object");
    }
    match open_files::reserve(&plan).and_then(|()| machine::check_faults(&mut plan)) {
        Ok(note) => note.iter().for_each(|note| eprintln!("note: {note}")),
        Err(error) => return report_error(options, &error.into(), &Events::begin(options.format)),
    }
    match network.backend {
        Backend::Switch => run_in_sandbox(plan, options),
        Backend::Proxy | Backend::Messages => run_without_sandbox(plan, options, &network),
        Backend::Hosts => run_on_hosts(plan, options),
    }
}

/// Connects to the hosts, and runs the plan there.
fn run_on_hosts(mut plan: Plan, options: &TestOptions) -> u8 {
    terminal::save();
    let code = match connect_to_hosts(&mut plan) {
        Ok(()) => run_and_report(plan, options, None),
        Err(error) => report_error(options, &error.into(), &Events::begin(options.format)),
    };
    terminal::restore();
    code
}

fn connect_to_hosts(plan: &mut Plan) -> Result<()> {
    cluster::reaper::start()?;
    let list = plan.hosts.as_ref().context("there are no hosts")?;
    let ports = &plan.system.node.ports;
    let hosts = hosts::connect(list, &plan.nodes, ports, hosts::needs_devices(plan))?;
    let note = hosts::check_faults(plan, &hosts)?;
    note.iter().for_each(|note| eprintln!("note: {note}"));
    plan.agents = Some(Arc::new(hosts));
    Ok(())
}

fn failed(error: &anyhow::Error) -> u8 {
    fail(error);
    exit::ERROR
}

fn run_in_sandbox(plan: Plan, options: &TestOptions) -> u8 {
    // Inside the sandbox it is no longer possible to listen on the machine's own network.
    let forwards = match plan.config.leave_db_running {
        true => PortForwards::bind(&plan.nodes, &plan.system.node.ports).map(Some),
        false => Ok(None),
    };
    let forwards = match forwards.context("cannot open ports for --leave-db-running") {
        Ok(forwards) => forwards,
        Err(error) => return failed(&error),
    };
    terminal::save();
    // From here on there are two processes: one in the sandbox, and this one, which waits for it.
    match systems::image::enter_sandbox(&plan.system) {
        Ok(Side::Inside) => {
            let code = run_and_report(plan, options, forwards);
            std::process::exit(code.into())
        }
        // The run has ended. What follows it, such as `--open`, happens outside.
        Ok(Side::Outside { exit_code }) => {
            terminal::restore();
            exit::of_sandbox(exit_code, |signal| {
                format!(
                    "the run was killed by signal {signal}; to check its history so far: harness check current"
                )
            })
        }
        Err(error) => failed(&sandbox_error(error)),
    }
}

fn run_without_sandbox(plan: Plan, options: &TestOptions, decision: &Decision) -> u8 {
    if options.progress != ProgressKind::None || decision.fallback.is_some() {
        eprintln!("{decision}");
    }
    terminal::save();
    match cluster::reaper::start() {
        Ok(()) => {
            let code = run_and_report(plan, options, None);
            terminal::restore();
            code
        }
        Err(error) => failed(&anyhow!(error)),
    }
}

/// Runs the plan, and prints and stores its results. Returns the exit code.
fn run_and_report(plan: Plan, options: &TestOptions, forwards: Option<PortForwards>) -> u8 {
    log::install(options.logging_json, options.verbose);
    let events = Events::begin(options.format);
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .context("cannot start the runtime");
    let code = runtime.and_then(|runtime| {
        runtime.block_on(async {
            let interrupt = Interrupt::listen().context("cannot listen for signals")?;
            Ok(match run::run(plan, options, interrupt.clone(), &events).await {
                Ok(finished) => {
                    let analysis = &finished.analysis;
                    let code = publish(&analysis.results, analysis.directory.as_deref(), options, &events);
                    if let Some(detached) = finished.detached
                        && let Err(error) = detached.run(forwards, interrupt).await
                    {
                        // The verdict stands, so this does not change the exit code.
                        fail(&error);
                    }
                    code
                }
                Err(failed_run) => report_error(options, &failed_run, &events),
            })
        })
    });
    code.unwrap_or_else(|error| report_error(options, &error.into(), &events))
}

/// Prints the results and writes the reports for CI servers. Returns the exit code.
fn publish(results: &Results, directory: Option<&str>, options: &TestOptions, events: &Events) -> u8 {
    events.finish(results, directory);
    // Not for child processes: the parent of a series writes one report for all runs, and the runs
    // of a scorecard or a replay say nothing new about the tested commit.
    if options.die_with.is_none() {
        let (junit, markdown) = (options.junit.as_deref(), options.markdown.as_deref());
        ci::publish(&[(results, directory)], junit, markdown);
    }
    print_results(results, directory, options.format)
}

/// Prints and stores the results of a run without a verdict. Returns the exit code.
fn report_error(options: &TestOptions, failed_run: &FailedRun, events: &Events) -> u8 {
    let Some((info, directory)) = &failed_run.stored else {
        // Programs that read the output get a document in any case.
        if options.format != Format::Human {
            let sentence = sentence(&redaction::apply(&error_text(&failed_run.error)));
            let results = Results::error(None, &history::History::default(), sentence, Vec::new());
            return publish(&results, None, options, events);
        }
        return failed(&failed_run.error);
    };
    let history = history::read_file(&directory.file("history.jsonl")).unwrap_or_default();
    // Before the sentence is cut to its length, so that no part of a secret remains.
    let text = redaction::apply(&error_text(&failed_run.error)).into_owned();
    let mut lines = text.lines();
    let sentence = sentence(lines.next().unwrap_or("unknown error"));
    let mut detail: Vec<String> = lines.map(str::to_owned).collect();
    let operations = history.operations.len();
    detail.push(match operations {
        0 => "No operations were recorded.".to_owned(),
        _ => format!("{operations} operations were recorded: harness check {}", info.id),
    });
    let mut results = Results::error(Some(info), &history, sentence, detail);
    results.add_crash_logs(directory.path());
    // If the disk is the problem, the output on the terminal has to suffice.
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
