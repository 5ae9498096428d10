//! A store on three nodes with one planted bug.

use checker::Model;
use serde_json::{Value, json};

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Cause {
    Lost,
    Stale,
    OneNodeLags,
    /// One node gets no more updates.
    Diverged,
    AppliedTwice,
    ReadTooEarly,
    NeverWritten,
    FailedButApplied,
}
use Cause::*;

const UPDATES: u64 = 8;
/// The time between two updates. Stale reads lag by two such periods.
const PERIOD_MS: u64 = 1_000;

/// How a history ends.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Ending {
    FinalReads,
    UnmarkedReadsAfterPause,
    Abrupt,
}

#[derive(Clone, Copy, Debug)]
pub struct Store {
    pub model: Model,
    pub cause: Cause,
    /// The update that the bug hits, from 2 to 8.
    pub victim: u64,
    pub ending: Ending,
    pub has_nodes: bool,
    pub repeats_values: bool,
}

impl Store {
    /// In each period there is one update, and then a read on each node.
    pub fn history(&self) -> history::History {
        let (mut lines, mut taken) = (String::new(), 0);
        for period in (0..=UPDATES).chain((self.ending != Ending::Abrupt).then_some(60)) {
            let mut operations = Vec::new();
            if (1..=UPDATES).contains(&period) {
                let has_failed = self.cause == FailedButApplied && period == self.victim;
                operations.push((
                    0,
                    if has_failed { "fail" } else { "ok" },
                    update(self.model, self.value(period)),
                ));
            }
            // The bad node reads first, second or last.
            for node in (0..3).map(|it| (it + self.victim) % 3) {
                let log = self.log(node, period);
                operations.extend(
                    reads(self.model, &log, taken.min(log.len()))
                        .into_iter()
                        .map(|it| (node, "ok", it)),
                );
                taken = taken.max(log.len());
            }
            let mut time_ms = period * PERIOD_MS;
            for (node, outcome, (f, argument, result)) in operations {
                for (kind, value) in [("invoke", argument), (outcome, result)] {
                    time_ms += 7;
                    let event = json!({
                        "process": node, "type": kind, "f": f, "value": value, "time": time_ms * 1_000_000,
                        "node": self.has_nodes.then(|| format!("n{node}")),
                        "final?": self.ending == Ending::FinalReads && period > UPDATES,
                    });
                    lines += &format!("{event}\n");
                }
            }
        }
        history::read_bytes(lines.as_bytes()).unwrap()
    }

    fn value(&self, number: u64) -> u64 {
        if self.repeats_values {
            number % 4 + 1
        } else {
            number
        }
    }

    /// The values that a node has applied.
    fn log(&self, node: u64, period: u64) -> Vec<u64> {
        let applied = match (self.cause, node) {
            (Stale, _) | (OneNodeLags, 2) => period.saturating_sub(2),
            (Diverged, 2) => period.min(self.victim - 1),
            (ReadTooEarly, _) if period + 1 == self.victim => self.victim,
            _ => period,
        };
        let values = |number: u64| match self.cause {
            Lost if number == self.victim => vec![],
            AppliedTwice if number == self.victim => vec![self.value(number); 2],
            NeverWritten if number == self.victim => vec![self.value(number), 99],
            _ => vec![self.value(number)],
        };
        (1..=applied.min(UPDATES)).flat_map(values).collect()
    }
}

/// The function, argument and result of the update with a number.
fn update(model: Model, number: u64) -> (&'static str, Value, Value) {
    let (f, argument) = match model {
        Model::VersionedRegister => return ("write", json!(number), json!({"version": number})),
        Model::CasRegister | Model::MaxRegister => ("write", json!(number)),
        Model::MultiRegister | Model::RwRegister => ("txn", json!([["w", "x", number]])),
        Model::ListAppend => ("txn", json!([["append", "x", number]])),
        Model::AppendString => ("append", json!(format!("<{number}>"))),
        Model::Append => ("append", json!(number)),
        Model::Queue | Model::PriorityQueue | Model::TotalQueue => ("enqueue", json!(number)),
        Model::Stack => ("push", json!(number)),
        _ => ("add", json!(number)),
    };
    (f, argument.clone(), argument)
}

/// The operations that show the applied updates. A collection has already returned `taken` elements, and is emptied.
fn reads(model: Model, log: &[u64], taken: usize) -> Vec<(&'static str, Value, Value)> {
    let transaction = |found: Value| vec![("txn", json!([["r", "x", null]]), json!([["r", "x", found]]))];
    let drain = |f, elements: Vec<&u64>| {
        let results = elements.into_iter().map(Some).chain([None]);
        results.map(|it| (f, Value::Null, json!(it))).collect()
    };
    let result = match model {
        Model::MultiRegister | Model::RwRegister => return transaction(json!(log.last())),
        Model::ListAppend => return transaction(json!(log)),
        Model::Queue | Model::PriorityQueue | Model::TotalQueue => {
            return drain("dequeue", log[taken..].iter().collect());
        }
        Model::Stack => return drain("pop", log[taken..].iter().rev().collect()),
        Model::AppendString => {
            let text = log.iter().fold(String::new(), |text, it| format!("{text}<{it}>"));
            return vec![("get", Value::Null, json!(text))];
        }
        Model::CasRegister => json!(log.last()),
        Model::VersionedRegister => json!(log.last().map(|it| json!({"value": it, "version": it}))),
        Model::MaxRegister => json!(log.iter().max()),
        Model::Counter | Model::EventualCounter => json!(log.iter().sum::<u64>()),
        _ => json!(log),
    };
    vec![("read", Value::Null, result)]
}
