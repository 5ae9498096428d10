//! `harness` tests the linearizability of distributed systems under faults.
//!
//! This file is the entry point: it parses the command line, runs the command and exits with its code. Read next:
//! `run.rs` for the recipe of a test, `cli.rs` for the commands and flags.
//!
//! The modules are layers, from the bottom up. Each uses only those before it.

// First, because its macros are only visible from here on.
#[macro_use]
mod process;

mod plan;

mod recorder;

mod ui;

mod run;

mod doctor;

mod cli;

mod batch;

mod commands;

use cli::Parsed;
use process::{exit, stdout};
use std::process::ExitCode;

fn main() -> ExitCode {
    exit::install_panic_hook();
    let code = match cli::parse() {
        Ok(Parsed::Command(cli)) => commands::run(*cli),
        Ok(Parsed::Text(text)) => stdout::exit_code(commands::print_text(&text)),
        Err(error) => error.print(),
    };
    cluster::reaper::finish();
    code
}
