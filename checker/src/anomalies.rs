//! Models that are defined by a list of forbidden anomalies, and therefore need no search.
//!
//! These models are weaker than linearizability: Maelstrom's workloads `echo`, `kafka` and `txn-rw-register`,
//! and Jepsen's `total-queue` and `bank`. Each anomaly is reported as a separate violation, with the few
//! operations that show it. A history without anomalies is valid by definition.
//!
//! A queue with weaker guarantees than FIFO is checked in the same way, because no legal order explains a
//! message that was delivered twice.
//!
//! Read next: `echo` for the smallest model, `watches` for subscriptions, `total_queue` for queues, `logs`
//! for Kafka-style logs, `transactions` for isolation levels of registers.

mod bank;
mod delivery_order;
mod echo;
mod logs;
mod total_queue;
mod transactions;
mod watches;

pub use logs::read_out;

use crate::analysis::{Analysis, KeyCounts, Stats, Violation};
use crate::history_model::require_functions;
use crate::proof::{format, parts};
use crate::{CheckError, Model, Settings, sentence, severity};
use history::text::count;
use history::{DeliveryOrder, History, Operation, Promises, Redelivery, Value};
use isolation::DataType;
use std::collections::BTreeMap;
use std::time::Instant;

const EXPLAINED_PER_KIND_MAX: usize = 10;

pub(crate) struct Anomaly {
    pub code: &'static str,
    /// One sentence that names the problem. Values are marked.
    pub sentence: String,
    pub rule: &'static str,
    pub operations: Vec<u32>,
}

/// Returns the effective model and settings. Fills in defaults for missing promises, and turns a queue with
/// weaker promises than its model into a total queue with those promises.
pub(crate) fn resolve(model: Model, options: &Settings) -> (Model, Settings) {
    let given = options.promises.clone();
    let (redelivery, order) = match (model, given.redelivery) {
        (Model::Queue, None | Some(Redelivery::Never)) => (Redelivery::Never, DeliveryOrder::Fifo),
        (Model::Queue, Some(_)) => (Redelivery::Never, DeliveryOrder::FifoButRedelivered),
        (Model::TotalQueue, _) if given.at_most_once == Some(true) => {
            (Redelivery::Never, DeliveryOrder::Unordered)
        }
        (Model::TotalQueue, _) => (Redelivery::Always, DeliveryOrder::Unordered),
        _ => return (model, options.clone()),
    };
    let promises = given.or(Promises {
        redelivery: Some(redelivery),
        order: Some(order),
        ..Promises::default()
    });
    let is_strict = promises.redelivery == Some(Redelivery::Never)
        && matches!(
            promises.order,
            Some(DeliveryOrder::Fifo | DeliveryOrder::FifoButRedelivered)
        );
    let model = match model {
        Model::Queue if is_strict => Model::Queue,
        _ => Model::TotalQueue,
    };
    let settings = Settings {
        promises,
        ..options.clone()
    };
    (model, settings)
}

pub(crate) type ResponseProblem<'h> = Box<dyn Fn(&Operation) -> Option<&'static str> + 'h>;

pub(crate) fn response_problem(history: &History, model: Model) -> ResponseProblem<'_> {
    let data = match model {
        Model::ListAppend => DataType::Lists,
        _ => DataType::Registers,
    };
    match model {
        Model::Bank => Box::new(|operation| bank::response_problem(history, operation)),
        Model::Kafka => Box::new(|operation| logs::response_problem(history, operation)),
        Model::ListAppend | Model::RwRegister => {
            Box::new(move |operation| isolation::response_problem(history, operation, data))
        }
        Model::ReadUncommitted | Model::ReadCommitted => transactions::response_problem(history),
        // No response of an echo or a dequeue is malformed: an unexpected value is an anomaly.
        _ => Box::new(|_| None),
    }
}

/// Finds the anomalies that a model forbids, the worst kinds first.
pub(crate) fn check(history: &History, model: Model, options: &Settings) -> Result<Analysis, CheckError> {
    match model.for_history(history) {
        Model::Append => return options.check(history, Model::Append),
        Model::ListAppend | Model::RwRegister => {
            return crate::isolation_levels::check(history, model, options);
        }
        _ => {}
    }
    let began = Instant::now();
    let mut summary = None;
    let mut is_complete = true;
    let mut streams = Vec::new();
    let mut unlisted: BTreeMap<&str, usize> = BTreeMap::new();
    let anomalies = match model {
        Model::Bank => bank::anomalies(history, &options.promises)?,
        Model::Echo => echo::anomalies(history)?,
        Model::Kafka => logs::anomalies(history)?,
        Model::TotalQueue => {
            let (anomalies, elements) = total_queue::check(history, &options.promises)?;
            summary = Some(elements);
            anomalies
        }
        Model::ReadUncommitted | Model::ReadCommitted => transactions::anomalies(history, model)?,
        Model::Watch => {
            let checked = watches::check(history, options)?;
            let found = checked.anomalies;
            is_complete = checked.is_complete;
            unlisted.extend(found.iter().map(|it| (it.anomaly.code, it.unlisted)));
            let (anomalies, shown) = found.into_iter().map(|it| (it.anomaly, it.stream)).unzip();
            streams = shown;
            anomalies
        }
        _ => unreachable!("{} has no anomalies", model.name()),
    };
    let mut count_by_kind: BTreeMap<&str, usize> = BTreeMap::new();
    for anomaly in &anomalies {
        *count_by_kind.entry(anomaly.code).or_default() += 1;
    }
    let mut invalid_keys: Vec<u32> = anomalies.iter().map(|anomaly| key(history, anomaly)).collect();
    invalid_keys.sort_unstable();
    invalid_keys.dedup();
    let mut explained: BTreeMap<&str, usize> = BTreeMap::new();
    let mut violations = Vec::new();
    for (index, anomaly) in anomalies.into_iter().enumerate() {
        let explained_of_kind = explained.entry(anomaly.code).or_default();
        *explained_of_kind += 1;
        if *explained_of_kind <= EXPLAINED_PER_KIND_MAX && violations.len() < Analysis::VIOLATIONS_MAX {
            let others = count_by_kind[anomaly.code] - 1 + unlisted.get(anomaly.code).unwrap_or(&0);
            let mut violation = violation(history, anomaly, others);
            violation.stream = streams.get_mut(index).and_then(Option::take);
            violations.push(violation);
        }
    }
    let (total, invalid) = (history.keys.len(), invalid_keys.len());
    let keys = KeyCounts::new(total, invalid, if is_complete { 0 } else { total - invalid });
    let stats = Stats::without_search("anomalies, one by one", history.operations.len(), began);
    Ok(Analysis {
        findings: severity::by_violation(&violations),
        violations,
        invalid_keys,
        census: summary,
        ..Analysis::new(model, keys, stats, options.limits)
    })
}

fn key(history: &History, anomaly: &Anomaly) -> u32 {
    history.operations[anomaly.operations[0] as usize].key
}

/// Turns an anomaly into a violation. `others` is the number of further anomalies of the same kind.
pub(crate) fn violation(history: &History, anomaly: Anomaly, others: usize) -> Violation {
    let key = key(history, &anomaly);
    let mut operations = anomaly.operations;
    operations.sort_unstable();
    operations.dedup();
    let from = history.operations.len();
    let mut violation = parts::violation(key, anomaly.code, &anomaly.sentence, &operations, from);
    violation.detail.extend(others_sentence(others));
    violation.detail.push(sentence::expectation(anomaly.rule));
    violation
}

/// `There are 1,400 more anomalies like it.` `None` if there are no others.
pub(crate) fn others_sentence(others: usize) -> Option<String> {
    match others {
        0 => None,
        1 => Some("There is one more anomaly like it.".to_owned()),
        _ => Some(format!("There are {} more anomalies like it.", count(others))),
    }
}

fn json(history: &History, value: Value) -> serde_json::Value {
    serde_json::from_str(&history.values.json(value)).unwrap_or_default()
}

/// Names the node of an operation: ` through n2`; empty if it is unknown.
fn through(history: &History, number: u32) -> String {
    format::through(history, &history.operations[number as usize])
}

/// Formats a string from the system under test as a marked value.
pub(crate) fn marked(text: &str) -> String {
    sentence::value(&format::plain(text))
}

/// Formats two strings for the same sentence. Long strings are shortened so that their difference stays
/// visible.
fn marked_pair(one: &str, other: &str) -> [String; 2] {
    [(one, other), (other, one)].map(|(text, other)| sentence::value(&format::plain_beside(text, [other])))
}
