//! `harness` tests the linearizability of distributed systems under faults.
//!
//! This file is the entry point: it parses the command line, runs the command and exits with its
//! code. Read next: `run.rs` for the recipe of a test, `cli.rs` for the commands and flags.

// First, because its macro is only visible from here on.
#[macro_use]
mod stderr;

mod bench;
mod browser;
mod campaign;
mod child;
mod ci;
mod cli;
mod client;
mod commands;
mod conformance;
mod events;
mod exit;
mod heartbeat;
mod hosts;
mod interrupt;
mod log;
mod mutex;
mod network;
mod parent_death;
mod progress;
mod recorder;
mod redaction;
mod replay;
mod run;
mod scorecard;
mod series;
mod serve;
mod shrink;
mod stdout;
mod stop;
mod suggest;
mod systems;
mod table;
mod terminal;
mod workload;

use cli::Parsed;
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
