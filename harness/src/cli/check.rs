//! Options of `harness check`.

use super::event_promises::EventPromises;
use super::values::{NamedModel, parse_duration, parse_lease, parse_size};
use super::{Evidence, Format, InputOptions, RunConfig, ShrinkOptions};
use crate::suggest;
use checker::{Limits, Model};
use clap::{Args, ValueEnum};
use history::{DeliveryOrder, Promises, Redelivery};
use serde_json::{Map, Value};
use std::path::PathBuf;
use std::time::Duration;

/// Options of `harness check`.
#[derive(Clone, Debug, Args)]
pub struct CheckOptions {
    /// Run (latest, latest:invalid, -1, a seed, a prefix of its id, a directory), history file
    /// (JSON Lines, EDN or log), or directory of a Jepsen or Maelstrom run
    #[arg(default_value = "latest", allow_hyphen_values = true, value_name = "RUN|FILE")]
    pub what: String,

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
    #[arg(long, conflicts_with_all = ["key", "evidence", "algorithm"])]
    pub stream: bool,

    /// The model, what the system promises, and the limits.
    #[command(flatten)]
    pub settings: CheckSettings,

    /// How to read a history file of another tool.
    #[command(flatten)]
    pub input: InputOptions,

    /// Directory of the stored runs
    #[arg(long, value_name = "DIR", default_value = "store")]
    pub store: PathBuf,

    /// Output on stdout
    #[arg(long, default_value = "human", value_name = "KIND")]
    pub format: Format,
}

/// What a history is checked against, and the limits of the check: the settings on the way from the
/// command line to the checker. Those of a run are part of its configuration.
#[derive(Clone, Debug, Args)]
pub struct CheckSettings {
    /// Model of the objects: register, queue, ... (all: `harness list models`) [default: from the
    /// history's header or operations]. The stored verdict of a run remains if this is another one than its own
    #[arg(long, value_name = "NAME", value_parser = NamedModel::parse)]
    pub model: Option<NamedModel>,

    /// What the system promises about its queues, locks, accounts and subscriptions.
    #[command(flatten)]
    pub promises: PromiseOptions,

    /// Initial value of every register, as JSON; a bare word is a string [default: null]
    #[arg(
        long,
        value_name = "VALUE",
        allow_hyphen_values = true,
        conflicts_with = "stream"
    )]
    pub initial: Option<checker::Initial>,

    /// Algorithm of the check; `search` gives a second opinion
    #[arg(long, default_value = "auto", value_name = "NAME")]
    pub algorithm: AlgorithmChoice,

    /// Isolation level that transactions must satisfy, also by the name of a product: serializable, si,
    /// postgres:repeatable-read [default: strict-serializable]
    #[arg(long, value_name = "LEVEL", value_parser = super::values::parse_isolation, conflicts_with = "stream")]
    pub isolation: Option<isolation::Level>,

    /// Time limit of the check; beyond it the verdict is unknown
    #[arg(long, value_name = "DUR", default_value = "5m", value_parser = parse_duration)]
    pub checker_timeout: Duration,

    /// Memory limit of the check: 512MiB, 2GiB; beyond it the verdict is unknown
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

impl Default for CheckSettings {
    /// The settings of a bare `harness check`.
    fn default() -> CheckSettings {
        super::options_of::<CheckOptions>(&[]).settings
    }
}

impl CheckSettings {
    pub fn of_run(config: &RunConfig) -> CheckSettings {
        CheckSettings {
            checker_timeout: config.checker_timeout,
            checker_memory: config.checker_memory,
            shrink: config.shrink,
            ..CheckSettings::default()
        }
    }

    /// The limits in the `options` of a stored run. Defaults replace what is missing or malformed.
    pub fn of_stored_run(options: &Map<String, Value>) -> CheckSettings {
        let mut settings = CheckSettings::default();
        let duration = |key: &str| {
            let seconds = options.get(key)?.as_f64()?;
            Duration::try_from_secs_f64(seconds).ok()
        };
        let memory = options.get("checker_memory_bytes").and_then(Value::as_u64);
        let memory = memory.and_then(|bytes| usize::try_from(bytes).ok());
        settings.checker_timeout = duration("checker_timeout_s").unwrap_or(settings.checker_timeout);
        settings.checker_memory = memory.unwrap_or(settings.checker_memory);
        settings.shrink.shrink_budget = duration("shrink_budget_s");
        settings.shrink.no_shrink = options.get("no_shrink").and_then(Value::as_bool) == Some(true);
        settings
    }

    pub fn model(&self) -> Option<Model> {
        self.model.map(|named| named.model)
    }

    /// The settings of the checker, without what depends on the history.
    pub fn checker(&self) -> checker::Settings {
        let mut settings = checker::Settings::default();
        settings.limits = Limits {
            time: Some(self.checker_timeout),
            memory_bytes: Some(self.checker_memory),
        };
        settings.shrink = self.shrink.budget();
        settings.algorithm = self.algorithm.algorithm();
        settings.promises = self.promises.promises();
        settings
    }
}

/// What a system promises about its queues, locks, accounts and subscriptions. By default as in the history's header.
#[derive(Clone, Debug, Args)]
pub struct PromiseOptions {
    /// Whether the queues may deliver a message again: never, announced (answers say
    /// `redelivered`) or always. The stored verdict of a run remains
    #[arg(long, value_name = "WHEN", value_parser = parse_redelivery, conflicts_with = "stream")]
    pub redelivery: Option<Redelivery>,

    /// Order in which the queues deliver: fifo, fifo-but-redelivered or none
    #[arg(long, value_name = "ORDER", value_parser = parse_order, conflicts_with = "stream")]
    pub queue_order: Option<DeliveryOrder>,

    /// The queues may lose a message with the answer of the dequeue that took it
    #[arg(long, conflicts_with_all = ["stream", "redelivery"])]
    pub at_most_once: bool,

    /// Time after which others may have a lock that was not released; 0 checks only that fencing
    /// tokens grow
    #[arg(long, value_name = "DUR", value_parser = parse_lease, conflicts_with = "stream")]
    pub lease: Option<Duration>,

    /// What subscriptions promise about their events: names such as ordered,unique,reliable (see
    /// `harness docs watches`), or exactly-once, at-least-once, at-most-once
    #[arg(long, value_name = "LIST", value_parser = EventPromises::parse, conflicts_with = "stream")]
    pub promises: Option<EventPromises>,

    /// Whether the accounts of a bank may have negative balances: yes or no [default: as in the
    /// history's header; no for EDN files, as in Jepsen]
    #[arg(long, value_name = "yes|no", value_parser = parse_yes_or_no, conflicts_with = "stream")]
    pub overdraft: Option<bool>,
}

impl PromiseOptions {
    pub fn promises(&self) -> Promises {
        Promises {
            redelivery: match self.at_most_once {
                true => Some(Redelivery::Never),
                false => self.redelivery,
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

fn parse_redelivery(text: &str) -> Result<Redelivery, String> {
    suggest::find("value", text, &Redelivery::ALL, Redelivery::name)
}

fn parse_yes_or_no(text: &str) -> Result<bool, String> {
    match text {
        "yes" => Ok(true),
        "no" => Ok(false),
        _ => Err("write yes or no".to_owned()),
    }
}

fn parse_order(text: &str) -> Result<DeliveryOrder, String> {
    suggest::find("order", text, &DeliveryOrder::ALL, DeliveryOrder::name)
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
