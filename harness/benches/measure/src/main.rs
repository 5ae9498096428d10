//! Measurements for the maintainers of the harness. The script `run` beside `Cargo.toml` builds and starts them.
//!
//! [`scorecard`] and [`nodes`] call the program `harness` as a user would. [`checker`] calls the libraries.

mod checker;
mod child;
mod nodes;
mod scorecard;
mod stop;
#[path = "../../../src/ui/table.rs"]
mod table;
#[path = "../../../src/batch/violations.rs"]
mod violations;

use anyhow::{Context, Result, anyhow, ensure};
use clap::{Parser, Subcommand};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;
use stop::Stop;

/// The exit code of invalid arguments, here and in `harness`.
const BAD_ARGUMENTS: u8 = 254;
/// The exit code of a failed measurement.
const ERROR: u8 = 255;

/// Measure the harness
#[derive(Parser)]
struct Cli {
    /// Program to measure [default: the `harness` beside this program]
    #[arg(long, global = true, value_name = "FILE")]
    harness: Option<PathBuf>,

    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Measure how many planted bugs the harness finds, and how soon
    Scorecard(scorecard::options::ScorecardOptions),
    /// Measure the throughput and latency of the built-in Paxos, or of etcd
    Nodes(nodes::options::BenchOptions),
    /// Measure the speed of the checker, compared with decoding the history file
    Checker(checker::options::CheckerBenchOptions),
    /// Check one history and measure it (started by `checker`)
    #[command(hide = true)]
    CheckMeasured(checker::options::MeasuredCheckOptions),
}

fn main() -> ExitCode {
    let code = match Cli::try_parse() {
        Ok(cli) => run(cli).unwrap_or_else(|error| {
            eprintln!("error: {error:#}");
            ERROR
        }),
        Err(error) if error.use_stderr() => {
            eprint!("{error}");
            BAD_ARGUMENTS
        }
        Err(help) => help.exit(),
    };
    code.into()
}

fn run(cli: Cli) -> Result<u8> {
    let beside = std::env::current_exe()?.with_file_name("harness");
    let harness = cli.harness.unwrap_or(beside);
    match &cli.command {
        Command::Scorecard(options) => {
            block_on(async |stop| scorecard::command::run(&harness, options, stop).await)
        }
        Command::Nodes(options) => block_on(async |stop| nodes::run(&harness, options, stop).await),
        Command::Checker(options) => block_on(async |stop| checker::command::run(options, stop).await),
        Command::CheckMeasured(options) => checker::command::check_measured(options),
    }
}

/// Runs `work` on the main thread, as [`child::command`] requires.
fn block_on(work: impl AsyncFnOnce(Stop) -> Result<u8>) -> Result<u8> {
    let runtime = tokio::runtime::Runtime::new()?;
    runtime.block_on(async { work(Stop::listen().context("cannot listen for signals")?).await })
}

/// Prints a usage error, and returns its exit code.
fn refuse(error: &anyhow::Error) -> u8 {
    eprintln!("error: {error:#}");
    BAD_ARGUMENTS
}

fn json(document: &impl serde::Serialize) -> String {
    serde_json::to_string_pretty(document).expect("documents are plain JSON") + "\n"
}

/// Parses `60`, `90s`, `5m` or `500ms`.
fn parse_duration(text: &str) -> Result<Duration> {
    let seconds = text
        .parse()
        .map(|seconds: u32| Duration::from_secs(seconds.into()));
    let duration = seconds.or_else(|_| text.parse::<jiff::SignedDuration>()?.try_into());
    let duration = duration.map_err(|_| anyhow!("`{text}` is not a duration; write 60, 90s, 5m or 500ms"))?;
    ensure!(!duration.is_zero(), "must be greater than zero");
    Ok(duration)
}
