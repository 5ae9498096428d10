//! Options of `harness shrink`. The options for minimising counterexamples are in [`super::shrink`].

use super::ListFormat;
use super::values::parse_duration;
use clap::Args;
use std::path::PathBuf;
use std::time::Duration;

/// Options of `harness shrink`.
#[derive(Clone, Debug, Args)]
#[command(after_help = AFTER_HELP)]
pub struct ShrinkRunOptions {
    /// Run with a violation: latest:invalid, -1, a seed, a prefix of its id, or a directory. For one of
    /// its further findings, the step file: DIRECTORY/other-steps-1.json
    #[arg(default_value = "latest:invalid", allow_hyphen_values = true)]
    pub run: String,

    /// Total time for all runs; rare violations need more. The first replay of a step file may exceed it
    #[arg(long, value_name = "DUR", default_value = "5m", value_parser = parse_duration)]
    pub budget: Duration,

    /// Number of parallel runs; they slow each other down
    #[arg(short, long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=64))]
    pub jobs: u16,

    /// New directory for schedule.json and shrink.json [default: beside the run, with -shrunk]
    #[arg(long, value_name = "DIR")]
    pub output: Option<PathBuf>,

    /// Directory of the stored runs
    #[arg(long, value_name = "DIR", default_value = "store")]
    pub store: PathBuf,

    /// Inject faults on the remote hosts of the run without confirmation
    #[arg(short, long)]
    pub yes: bool,

    /// Output format; json prints shrink.json
    #[arg(long, default_value = "human", value_name = "KIND")]
    pub format: ListFormat,
}

const AFTER_HELP: &str = "\
A trace of a stepped round is replayed with fewer and fewer steps. Any other run is repeated with
fewer and shorter faults, fewer nodes and less load. Ctrl-C keeps the smallest case so far. A
violation in a timed round becomes a stepped round, if the nodes can be stepped.

Exit codes: 0 the violation recurred and was reduced, 2 the violation did not recur, 254 invalid
arguments or a run without a violation, 255 error, 130 and 143 stopped.";
