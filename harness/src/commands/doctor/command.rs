//! `harness doctor --for "test --nemesis clock"`: checks whether this machine supports a test, with
//! the same code as `harness test`, but without starting it.

use super::super::{error_text, print, refuse};
use crate::cli::{self, Command, Parsed};
use crate::exit;
use crate::network;
use crate::run::{Plan, machine, open_files};
use anyhow::Result;
use cluster::Backend;
use results::text::visible;
use std::process::ExitCode;

pub fn check(command: &str) -> Result<ExitCode> {
    let words: Vec<&str> = command.split_whitespace().collect();
    // The program name is optional.
    let words = words.strip_prefix(&["harness"]).unwrap_or(&words);
    let args = std::iter::once("harness").chain(words.iter().copied());
    let test = match cli::parse_from(args.map(Into::into).collect()) {
        Ok(Parsed::Command(cli)) => match cli.command {
            Command::Test(test) => test,
            _ => return Ok(refuse(ONLY_TESTS)),
        },
        Ok(Parsed::Text(_)) => return Ok(refuse(ONLY_TESTS)),
        Err(error) => return Ok(error.print()),
    };
    let mut plan = match Plan::new(test.config) {
        Ok(plan) => plan,
        Err(error) => return Ok(refuse(error_text(&error))),
    };
    let network = network::decide(plan.network_choice())?;
    let shown = visible(&words.join(" "), 300);
    match fit(&mut plan, network.backend) {
        Ok(note) => {
            let note = note.map(|note| format!("  {note}\n")).unwrap_or_default();
            print(&format!(
                "✓ harness {shown}: supported by this machine\n  {network}\n{note}"
            ));
            Ok(ExitCode::SUCCESS)
        }
        Err(error) => {
            print(&format!(
                "✗ harness {shown}: {}\n  {network}\n",
                error_text(&error)
            ));
            Ok(ExitCode::from(exit::ERROR))
        }
    }
}

const ONLY_TESTS: &str = "--for expects the command line of a test: --for \"test --nemesis clock\"";

/// Adapts the plan to this machine, as `harness test` does. Returns a note about omitted faults.
fn fit(plan: &mut Plan, backend: Backend) -> Result<Option<String>> {
    plan.set_network(backend)?;
    open_files::reserve(plan)?;
    machine::check_faults(plan)
}
