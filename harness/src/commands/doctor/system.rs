//! `harness doctor SYSTEM`: enters the sandbox if the network needs one, and checks the system's descriptor
//! and clients. Without `--keep-data`, nothing remains on disk. Read next: [`crate::doctor`] for the checks.

use super::super::{fail, has_color, print, refuse};
use crate::cli::DoctorOptions;
use crate::doctor::{self, Report, Target};
use crate::plan::network::{self, Decision};
use crate::process::stop::Stop;
use crate::process::{self, error_text, exit, stdout};
use crate::run::setup::site;
use crate::ui::log;
use anyhow::{Context, Result};
use cluster::{Placement, Site};
use std::path::Path;
use std::process::ExitCode;

const MAELSTROM_UNSUPPORTED: &str = "--maelstrom is not supported here, because Maelstrom programs have no \
                                     descriptor to check. Run harness test --maelstrom PROGRAM --workload \
                                     NAME --nemesis none --time-limit 5, and read history.jsonl and the logs \
                                     of the nodes";

/// The maximum length of an error about the arguments.
const ERROR_CHARS_MAX: usize = 2000;

pub fn check(options: &DoctorOptions) -> Result<ExitCode> {
    if options.maelstrom.is_some() {
        return Ok(refuse(MAELSTROM_UNSUPPORTED));
    }
    let name = options.subject.as_deref().unwrap_or_default();
    let decision = network::decide_for(options.network.backend(), name, &options.set)?;
    crate::plan::systems::build::run(name, &options.set)?;
    let subject = match Target::new(&options.request(name), &Placement::Local(decision.backend)) {
        Ok(subject) => subject,
        Err(error) => return Ok(refuse(printable(&error))),
    };
    check_in_temporary_directory(subject, &decision, options.keep_data).map(ExitCode::from)
}

/// Sanitizes an error for the terminal, because it may quote an untrusted descriptor.
fn printable(error: &anyhow::Error) -> String {
    results::text::visible(&error_text(error), ERROR_CHARS_MAX)
}

/// Checks the system in a temporary directory, which is kept if `keeps_data` is set. Returns the exit code.
fn check_in_temporary_directory(mut subject: Target, decision: &Decision, keeps_data: bool) -> Result<u8> {
    let directory = tempfile::Builder::new()
        .prefix("harness-doctor-")
        .disable_cleanup(keeps_data)
        .tempdir()
        .context("cannot create a temporary directory for the nodes")?;
    subject.unpack(directory.path())?;
    if decision.backend.info().limits.is_some() {
        eprintln!("{decision}");
    }
    let recipe = &subject.system().node;
    let site = Placement::Local(decision.backend).open(
        subject.nodes(),
        &subject.ports(),
        &process::program()?,
        false,
    )?;
    let checks = || {
        let code = run_checks(&subject, directory.path(), &site);
        if keeps_data {
            crate::run::scrub(directory.path());
        }
        code
    };
    let code = site::enter(&site, recipe, checks, |signal| {
        format!("the checks were killed by signal {signal}")
    })?;
    if keeps_data {
        print(&format!(
            "\nThe files of the nodes are in {}\n",
            directory.path().display()
        ));
    }
    Ok(code)
}

/// Runs the checks and prints their results. Returns the exit code.
fn run_checks(subject: &Target, directory: &Path, site: &Site) -> u8 {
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
                            done = doctor::check(subject, &mut report, directory, site) => {
                                done?;
                                Ok(if report.finish(subject.name()) && !stdout::has_failed() {
            0
            } else {
            exit::ERROR
            })
                            }
                            () = stop.wait() => Ok(stop.requested().unwrap_or(exit::INTERRUPTED)),
                        }
        })
    });
    result.unwrap_or_else(|error| fail(&error))
}
