//! Options of `harness test`: the run itself ([`RunArgs`]), and what happens around it.

use super::RunArgs;
use crate::run::RunOptions;
use crate::ui::progress::DisplayOptions;
use crate::ui::{Format, ProgressKind};
use clap::{Args, ValueEnum};
use std::path::PathBuf;

/// Options of `harness test`.
#[derive(Clone, Debug, Args)]
#[command(after_help = AFTER_HELP)]
pub struct TestCommand {
    /// What is tested, and how.
    #[command(flatten)]
    pub run: RunArgs,

    /// What happens around the run.
    #[command(flatten)]
    pub options: TestOptions,
}

/// What happens around a run: how often, where its files go, what is printed.
#[derive(Clone, Debug, Args)]
pub struct TestOptions {
    /// What exit code 2 (unknown) becomes: fail keeps it, pass makes it 0; the output says UNKNOWN
    /// either way
    #[arg(long, default_value = "fail", value_name = "IS", help_heading = "Checking")]
    pub unknown: UnknownIs,

    /// For jobs with a known bug: exit code 0 if a violation was found, else 2
    #[arg(long, help_heading = "Checking")]
    pub expect_invalid: bool,

    /// Disturb the machines of --hosts without asking first
    #[arg(short, long, help_heading = "Faults")]
    pub yes: bool,

    /// Number of runs, each with another seed unless --seed is given; ends at the first violation
    /// or error
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=1_000_000), help_heading = "Repeat")]
    pub test_count: u32,

    /// Repeat until a violation is found
    #[arg(long, conflicts_with = "test_count", help_heading = "Repeat")]
    pub until_invalid: bool,

    /// Complete all --test-count runs, whatever their verdicts
    #[arg(long, conflicts_with = "until_invalid", help_heading = "Repeat")]
    pub keep_going: bool,

    /// After a violation, repeat the same operations and faults N times and report how often it
    /// returned
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = clap::value_parser!(u32).range(0..=10_000), help_heading = "Repeat")]
    pub confirm: u32,

    /// Show the stderr of --maelstrom nodes during the run; nodes/n1/stderr.log has it in any case
    #[arg(long, requires = "maelstrom", help_heading = "Output")]
    pub log_stderr: bool,

    /// Open the report in a browser if there is a violation
    #[arg(long, help_heading = "Output")]
    pub open: bool,

    /// Write harness.log as JSON Lines
    #[arg(long, help_heading = "Output")]
    pub logging_json: bool,

    /// Directory of the stored runs
    #[arg(long, value_name = "DIR", default_value = "store", help_heading = "Output")]
    pub store: PathBuf,

    /// Live display
    #[arg(long, default_value = "auto", value_name = "KIND", help_heading = "Output")]
    pub progress: ProgressKind,

    /// Output on stdout
    #[arg(long, default_value = "human", value_name = "KIND", help_heading = "Output")]
    pub format: Format,

    /// Write the checks as JUnit to this file too (each run has junit.xml); one suite per run
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    pub junit: Option<PathBuf>,

    /// Write the summary as Markdown to this file too (each run has summary.md)
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    pub markdown: Option<PathBuf>,

    /// Process whose death ends this run: the scorecard that started it
    #[arg(long, value_name = "PID", hide = true)]
    pub die_with: Option<i32>,

    /// Title of this run within a series, for the display
    #[arg(long, value_name = "TEXT", hide = true)]
    pub one_of: Option<String>,

    /// Id of the run that this one replays
    #[arg(long, value_name = "ID", hide = true)]
    pub replay_of: Option<String>,

    /// Verbosity: -v
    #[arg(skip)]
    pub verbose: u8,
}

/// The values of `--unknown`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum UnknownIs {
    /// Exit code 2
    Fail,
    /// Exit code 0
    Pass,
}

const AFTER_HELP: &str = "\
Examples:
  harness test --nemesis partition          the built-in Paxos
  harness test --bug accept-below-promise   the same with a planted bug (see harness list bugs)
  harness test etcd                         an installed system (see harness list systems)
  harness test ./mydb.toml                  your own system; harness init writes the file";

impl TestOptions {
    /// The options that a single run needs.
    pub fn for_run(&self) -> RunOptions {
        RunOptions {
            store: self.store.clone(),
            replay_of: self.replay_of.clone(),
            shows_stderr: self.log_stderr,
            display: DisplayOptions {
                kind: self.progress,
                series: self.one_of.clone(),
                is_verbose: self.verbose > 0,
            },
        }
    }

    /// Whether several runs were requested, and this process starts them.
    pub fn is_series(&self) -> bool {
        self.one_of.is_none() && (self.test_count > 1 || self.until_invalid)
    }
}
