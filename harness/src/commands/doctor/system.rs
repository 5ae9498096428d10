//! `harness doctor SYSTEM`: enters the sandbox if the network needs one, and checks how a system is
//! plugged in. Without `--keep-data`, nothing remains on disk. Read next: [`crate::conformance`] for
//! the checks.

use super::super::{error_text, fail, has_color, print, refuse, sandbox_error};
use crate::cli::DoctorOptions;
use crate::conformance::{self, Report, Target};
use crate::network::{self, Decision};
use crate::stop::Stop;
use crate::{exit, log, stdout, systems, terminal};
use anyhow::{Context, Result};
use cluster::{Backend, Side};
use std::path::Path;
use std::process::ExitCode;

const MAELSTROM_UNSUPPORTED: &str = "--maelstrom is not supported here, because Maelstrom programs have no descriptor to check. \
                                     Run harness test --maelstrom PROGRAM --workload NAME --nemesis none --time-limit 5, and read \
                                     history.jsonl and the logs of the nodes";

/// The maximum length of an error about the arguments.
const ERROR_CHARS_MAX: usize = 2000;

pub fn check(options: &DoctorOptions) -> Result<ExitCode> {
    if options.maelstrom.is_some() {
        return Ok(refuse(MAELSTROM_UNSUPPORTED));
    }
    let name = options.subject.as_deref().unwrap_or_default();
    let subject = match Target::new(name, options) {
        Ok(subject) => subject,
        Err(error) => return Ok(refuse(printable(&error))),
    };
    let decision = network::decide(options.network)?;
    if let Err(error) = subject.check_backend(decision.backend) {
        return Ok(refuse(printable(&error)));
    }
    check_in_temporary_directory(subject, &decision, options.keep_data).map(ExitCode::from)
}

/// Formats an error for the terminal. It may quote a descriptor that somebody else has written.
fn printable(error: &anyhow::Error) -> String {
    results::text::visible(&error_text(error), ERROR_CHARS_MAX)
}

/// Checks the system in a temporary directory, which remains with `keeps_data`. Returns the exit code.
fn check_in_temporary_directory(mut subject: Target, decision: &Decision, keeps_data: bool) -> Result<u8> {
    let directory = tempfile::Builder::new()
        .prefix("harness-doctor-")
        .disable_cleanup(keeps_data)
        .tempdir()
        .context("cannot create a temporary directory for the nodes")?;
    subject.unpack(directory.path())?;
    let kept = keeps_data.then(|| directory.path().to_owned());
    match decision.backend {
        Backend::Switch => {
            terminal::save();
            let entered = systems::image::enter_sandbox(subject.system());
            if let Ok(Side::Outside { .. }) = entered {
                terminal::restore();
            }
            match entered {
                Ok(Side::Inside) => {
                    // The process outside deletes the directory when everything in the sandbox has
                    // ended.
                    let path = directory.keep();
                    std::process::exit(run_checks(&subject, &path, decision.backend).into())
                }
                Ok(Side::Outside { exit_code }) => {
                    print_kept(kept.as_deref());
                    Ok(exit::of_sandbox(exit_code, |signal| {
                        format!("the checks were killed by signal {signal}")
                    }))
                }
                Err(error) => Err(sandbox_error(error)),
            }
        }
        Backend::Proxy | Backend::Messages | Backend::Hosts => {
            eprintln!("{decision}");
            cluster::reaper::start().map_err(anyhow::Error::from)?;
            let code = run_checks(&subject, directory.path(), decision.backend);
            print_kept(kept.as_deref());
            Ok(code)
        }
    }
}

fn print_kept(directory: Option<&Path>) {
    if let Some(directory) = directory {
        print(&format!(
            "\nThe files of the nodes are in {}\n",
            directory.display()
        ));
    }
}

/// Runs the checks and prints their results. Returns the exit code.
fn run_checks(subject: &Target, directory: &Path, backend: Backend) -> u8 {
    log::install(false, 0);
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .context("cannot start the runtime");
    let result = runtime.and_then(|runtime| {
        runtime.block_on(async {
            let mut stop = Stop::listen().context("cannot listen for signals")?;
            let mut report = Report::new(has_color());
            // Dropping the checks stops the nodes.
            tokio::select! {
                done = conformance::check(subject, &mut report, directory, backend) => {
                    done?;
                    Ok(match report.finish(subject.name()) && !stdout::has_failed() {
                        true => 0,
                        false => exit::ERROR,
                    })
                }
                () = stop.wait() => Ok(stop.requested().unwrap_or(exit::INTERRUPTED)),
            }
        })
    });
    result.unwrap_or_else(|error| {
        fail(&error);
        exit::ERROR
    })
}
