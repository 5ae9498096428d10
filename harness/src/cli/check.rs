//! Options of `harness check`.

use super::values::{parse_duration, parse_lease, parse_size};
use super::{Evidence, InputOptions, ShrinkOptions};
use crate::analysis::CheckSettings;
use crate::plan::config::{EventPromises, NamedModel};
use crate::plan::config::{Origin, Origins};
use crate::ui::Format;
use anyhow::{Result, anyhow};
use clap::{Args, ValueEnum};
use descriptor::suggest;
use history::{DeliveryOrder, Promises, Redelivery};
use std::path::PathBuf;
use std::time::Duration;

/// The flags that `--stream` does not support.
const NOT_WITH_STREAM: [&str; 12] = [
    "key",
    "evidence",
    "algorithm",
    "initial",
    "isolation",
    "consistency",
    "redelivery",
    "queue_order",
    "at_most_once",
    "lease",
    "promises",
    "overdraft",
];

/// Options of `harness check`.
#[derive(Clone, Debug, Args)]
pub struct CheckOptions {
    /// Run (latest, latest:invalid, -1, a seed, a prefix of its id, a directory), history file
    /// (JSON, CSV, EDN or text), or directory of a Jepsen or Maelstrom run. Several are checked in
    /// parallel, with one line for each
    #[arg(
        default_value = "latest",
        allow_negative_numbers = true,
        value_name = "RUN|FILE"
    )]
    pub what: Vec<String>,

    /// Whether several files are one history, such as the logs of the nodes of one run [default: no, but an error if
    /// that choice changes the verdict of logs]
    #[arg(long, value_name = "HOW")]
    pub join: Option<Join>,

    /// Check a single object, named as in the report, without evidence rules. The verdict is
    /// printed but not saved
    #[arg(
        long,
        value_name = "KEY",
        conflicts_with = "evidence",
        allow_hyphen_values = true
    )]
    pub key: Option<String>,

    /// Check decrees while reading the file, for histories larger than memory, without evidence
    /// rules. After a violation, the file is read again for the proof
    #[arg(long, conflicts_with_all = NOT_WITH_STREAM, conflicts_with_all = ["skip_other_lines", "pattern", "join", "reads_may_lag"])]
    pub stream: bool,

    /// The model, the guarantees of the system, and the limits.
    #[command(flatten)]
    pub settings: CheckArgs,

    /// How to read a history file of another tool.
    #[command(flatten)]
    pub input: InputOptions,

    /// Directory of the stored runs
    #[arg(long, value_name = "DIR", default_value = "store")]
    pub store: PathBuf,

    /// Output format
    #[arg(long, default_value = "human", value_name = "KIND")]
    pub format: Format,
}

/// The values of `--join`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Join {
    /// Check the files together
    Yes,
    /// Check each file separately
    No,
}

impl CheckOptions {
    pub fn joins_files(&self) -> bool {
        self.join == Some(Join::Yes)
    }
}

/// The flags for the model, the promises and the limits of a check.
#[derive(Clone, Debug, Args)]
pub struct CheckArgs {
    /// The model and the guarantees.
    #[command(flatten)]
    pub model: ModelArgs,

    /// Algorithm of the check; `search` gives a second opinion
    #[arg(long, default_value = "auto", value_name = "NAME")]
    pub algorithm: AlgorithmChoice,

    /// Time limit of the checker; exceeding it makes the verdict unknown
    #[arg(long, value_name = "DUR", default_value = "5m", value_parser = parse_duration)]
    pub checker_timeout: Duration,

    /// Memory limit of the checker, such as 512MiB; exceeding it makes the verdict unknown
    #[arg(long, value_name = "SIZE", default_value = "2GiB", value_parser = parse_size)]
    pub checker_memory: usize,

    /// Evidence that a run without a violation needs to count as valid [default: as in the run; off
    /// for files that no harness run wrote]
    #[arg(long, value_name = "HOW")]
    pub evidence: Option<Evidence>,

    /// Whether and how long counterexamples are minimised.
    #[command(flatten)]
    pub shrink: ShrinkOptions,
}

/// The flags that define which histories are legal.
#[derive(Clone, Debug, Args)]
pub struct ModelArgs {
    /// Model to check: register, queue, ... (see `harness list models`), or a program such as ./model.py. Checking a stored run with a
    /// different model does not change its stored verdict [default: from the history's header or operations]
    #[arg(long, value_name = "NAME", value_parser = NamedModel::parse)]
    pub model: Option<NamedModel>,

    /// The guarantees of queues, locks, accounts and subscriptions.
    #[command(flatten)]
    pub promises: PromiseOptions,

    /// Initial value of every register, as JSON; a bare word is a string [default: null]
    #[arg(long, value_name = "VALUE", allow_hyphen_values = true)]
    pub initial: Option<checker::Initial>,

    /// Isolation level to check for transactions, such as serializable, si or postgres:repeatable-read
    /// [default: strict-serializable]
    #[arg(long, value_name = "LEVEL", value_parser = crate::plan::config::parse_isolation)]
    pub isolation: Option<isolation::Level>,

    /// Consistency model that sets the verdict: linearizable, sequential, ordered-sequential or regular
    /// [default: as in the run, or linearizable]
    #[arg(long, value_name = "MODEL", value_parser = crate::plan::config::parse_consistency)]
    pub consistency: Option<checker::Consistency>,
}

impl ModelArgs {
    /// Replaces the model and the guarantees in `settings`.
    pub fn applied_to(&self, settings: CheckSettings) -> CheckSettings {
        CheckSettings {
            model: self.model,
            promises: self.promises.promises(),
            initial: self.initial.clone(),
            isolation: self.isolation,
            consistency: self.consistency,
            ..settings
        }
    }

    /// Whether any of the flags is set.
    pub fn is_set(&self) -> bool {
        let has_promises = !self.promises.promises().is_default();
        let has_level = self.isolation.is_some() || self.consistency.is_some();
        self.model.is_some() || self.initial.is_some() || has_level || has_promises
    }
}

impl CheckArgs {
    /// Whether the command line has any of the flags. Configured defaults do not count.
    pub fn is_typed(origins: &Origins) -> bool {
        let check = CheckArgs::augment_args(clap::Command::new("check"));
        let mut ids = check.get_arguments().map(|arg| arg.get_id().as_str());
        ids.any(|id| origins.get(id) == Some(&Origin::CommandLine))
    }

    pub fn to_settings(&self) -> CheckSettings {
        self.model.applied_to(CheckSettings {
            algorithm: self.algorithm.algorithm(),
            timeout: self.checker_timeout,
            memory_bytes: self.checker_memory,
            evidence: self.evidence.map(Evidence::strictness),
            shrink: self.shrink.budget(),
            ..CheckSettings::default()
        })
    }
}

/// The guarantees of queues, locks, accounts and subscriptions. The defaults come from the history's header.
#[derive(Clone, Debug, Args)]
pub struct PromiseOptions {
    /// When a queue may deliver a message again: never, announced (marked as `redelivered`) or always. This
    /// does not change the stored verdict of a run
    #[arg(long, value_name = "WHEN", value_parser = parse_redelivery)]
    pub redelivery: Option<Redelivery>,

    /// Delivery order of queues: fifo, fifo-but-redelivered or none
    #[arg(long, value_name = "ORDER", value_parser = parse_order)]
    pub queue_order: Option<DeliveryOrder>,

    /// Allow a queue to lose a message if the response to its dequeue is lost
    #[arg(long, conflicts_with = "redelivery")]
    pub at_most_once: bool,

    /// Lease duration of locks: an unreleased lock expires after this time. 0 checks only that fencing tokens
    /// increase
    #[arg(long, value_name = "DUR", value_parser = parse_lease)]
    pub lease: Option<Duration>,

    /// Delivery guarantees to check for watches: a list such as ordered,unique,reliable (see `harness docs
    /// watches`), or exactly-once, at-least-once or at-most-once
    #[arg(long, value_name = "LIST", value_parser = EventPromises::parse)]
    pub promises: Option<EventPromises>,

    /// Whether the accounts of a bank may have negative balances: yes or no [default: as in the
    /// history's header; no for EDN files, as in Jepsen; otherwise an error if it matters]
    #[arg(long, value_name = "yes|no", value_parser = parse_yes_or_no)]
    pub overdraft: Option<bool>,
}

impl PromiseOptions {
    pub fn promises(&self) -> Promises {
        Promises {
            redelivery: if self.at_most_once {
                Some(Redelivery::Never)
            } else {
                self.redelivery
            },
            order: self.queue_order,
            // Each of the two options replaces both promises of the history's header.
            at_most_once: self
                .redelivery
                .map(|_| false)
                .or(self.at_most_once.then_some(true)),
            lease_ns: self.lease.map(|lease| lease.as_nanos() as u64),
            overdraft: self.overdraft,
            events: self.promises.as_ref().map(|promises| promises.0.clone()),
            ..Promises::default()
        }
    }
}

fn parse_redelivery(text: &str) -> Result<Redelivery> {
    Ok(suggest::find("value", text, &Redelivery::ALL, Redelivery::name)?)
}

fn parse_yes_or_no(text: &str) -> Result<bool> {
    match text {
        "yes" => Ok(true),
        "no" => Ok(false),
        _ => Err(anyhow!("write yes or no")),
    }
}

fn parse_order(text: &str) -> Result<DeliveryOrder> {
    Ok(suggest::find(
        "order",
        text,
        &DeliveryOrder::ALL,
        DeliveryOrder::name,
    )?)
}

/// The values of `--algorithm`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum AlgorithmChoice {
    /// The fastest algorithm for each object and its operations
    Auto,
    /// The general search for every object; it may reach a limit where the fastest algorithm does
    /// not
    Search,
}

impl AlgorithmChoice {
    pub fn algorithm(self) -> checker::Algorithm {
        match self {
            AlgorithmChoice::Auto => checker::Algorithm::Best,
            AlgorithmChoice::Search => checker::Algorithm::Search,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_flags_have_the_defaults_of_the_settings() {
        let parsed = crate::cli::options_of::<CheckOptions>(&[]).settings.to_settings();
        assert_eq!(format!("{parsed:?}"), format!("{:?}", CheckSettings::default()));
    }
}
