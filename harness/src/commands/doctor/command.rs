//! `harness doctor --for "test --nemesis clock"`: checks whether this machine supports a test, with
//! the same code as `harness test`, but without starting it.

use super::super::{print, refuse};
use crate::cli::{self, Command, Parsed};
use crate::plan::{Plan, network};
use crate::process::{error_text, exit};
use crate::run::setup::open_files;
use anyhow::Result;
use nemesis::availability::Unsupported;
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
    let config = test.run.into_config();
    let network = network::decide(&config)?;
    let plan = match Plan::new(config, network.backend) {
        Err(error) if !error.is::<Unsupported>() => return Ok(refuse(error_text(&error))),
        plan => plan,
    };
    let shown = visible(&words.join(" "), 300);
    match plan.and_then(fit) {
        Ok(plan) => {
            let note: String = plan.notes.iter().map(|note| format!("  {note}\n")).collect();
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

/// Adapts the plan to this machine, as `harness test` does.
fn fit(plan: Plan) -> Result<Plan> {
    open_files::reserve(&plan)?;
    plan.fitted_without_connections()
}
