//! Options of `harness replay`.

use super::ListFormat;
use crate::ui::ProgressKind;

use clap::Args;
use std::path::PathBuf;

/// Options of `harness replay`.
#[derive(Clone, Debug, Args)]
pub struct ReplayOptions {
    /// Run: latest, latest:invalid, -1, a seed, a prefix of its id, or a directory
    #[arg(default_value = "latest", allow_hyphen_values = true)]
    pub run: String,

    /// Number of replays
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub times: u32,

    /// Repeat only the faults, with new operations. These runs do not count as replays
    #[arg(long, conflicts_with = "format")]
    pub faults_only: bool,

    /// Repeat only the operations, without faults. These runs do not count as replays
    #[arg(long, conflicts_with_all = ["format", "faults_only"])]
    pub ops_only: bool,

    /// Directory of the stored runs, and of the replays
    #[arg(long, value_name = "DIR", default_value = "store")]
    pub store: PathBuf,

    /// Style of the progress display of each replay
    #[arg(long, default_value = "auto", value_name = "KIND")]
    pub progress: ProgressKind,

    /// Inject faults on the remote hosts of the run without confirmation
    #[arg(short, long)]
    pub yes: bool,

    /// Output format; json prints the results of the original run, including `replays`
    #[arg(long, default_value = "human", value_name = "KIND")]
    pub format: ListFormat,
}

impl ReplayOptions {
    pub fn part(&self) -> Part {
        match (self.faults_only, self.ops_only) {
            (true, _) => Part::Faults,
            (_, true) => Part::Operations,
            (false, false) => Part::All,
        }
    }
}

/// The part of a run that is repeated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// Operations and faults.
    All,
    /// Faults only: a new seed generates other operations.
    Faults,
    Operations,
}

impl Part {
    /// Describes the part as it follows the word "runs".
    pub fn description(self) -> &'static str {
        match self {
            Part::All => "with the same operations and faults",
            Part::Faults => "with the same faults and other operations",
            Part::Operations => "with the same operations and without faults",
        }
    }
}
