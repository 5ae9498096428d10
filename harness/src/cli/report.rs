//! Options of `harness report`.

use super::check::CheckArgs;
use super::{InputOptions, PageOptions};
use crate::plan::config::{Origin, Origins};
use clap::Args;
use std::path::PathBuf;

/// Options of `harness report`.
#[derive(Clone, Debug, Args)]
pub struct ReportOptions {
    /// Run (latest, latest:invalid, -1, a seed, a prefix of its id, a directory), history file, or directory of a
    /// Jepsen or Maelstrom run
    #[arg(
        default_value = "latest",
        allow_negative_numbers = true,
        value_name = "RUN|FILE"
    )]
    pub run: String,

    /// File to write, or - for stdout [default: FILE.html; report.html in the directory of a run]
    #[arg(short, long, value_name = "FILE")]
    pub output: Option<PathBuf>,

    /// Open the report in a browser
    #[arg(long)]
    pub open: bool,

    /// Check a single object, without evidence rules
    #[arg(
        long,
        value_name = "KEY",
        conflicts_with = "evidence",
        allow_hyphen_values = true
    )]
    pub key: Option<String>,

    /// The model, the guarantees of the system, and the limits.
    #[command(flatten)]
    pub settings: CheckArgs,

    /// How to read a history file of another tool.
    #[command(flatten)]
    pub input: InputOptions,

    /// Directory of the stored runs
    #[arg(long, value_name = "DIR", default_value = "store")]
    pub store: PathBuf,

    /// Contents of the report; they override the options of the run.
    #[command(flatten)]
    pub page: PageOptions,

    /// The source of each option.
    #[arg(skip)]
    pub origins: Origins,
}

impl ReportOptions {
    /// Whether the command line asks for another report than a stored run's own. Configured defaults do not count.
    pub fn asks_for_new_check(&self) -> bool {
        let is_typed = |id: &str| self.origins.get(id) == Some(&Origin::CommandLine);
        CheckArgs::is_typed(&self.origins) || is_typed("key") || is_typed("output")
    }
}
