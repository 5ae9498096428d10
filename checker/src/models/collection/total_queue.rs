//! Message queues with typical broker guarantees: every enqueued element is dequeued. Jepsen's `total-queue`
//! requires nothing else: any order is allowed, and an element may be delivered more than once. Additional
//! [`Promises`](crate::Promises) restrict redelivery or the delivery order ([`super::delivery_order`]).
//!
//! An element that is still in the queue is not lost, so the test must drain the queue at the end by
//! dequeuing until the response is null. A harness run also waits for redelivered messages, so a run that was
//! interrupted earlier cannot prove a loss.

use super::definition::kinds;
use super::delivery_order;
use super::summary::summarize;
use crate::CheckError;
use crate::model::anomalies::{Anomaly, marked, through};
use crate::model::{Task, anomalies::Found};
use history::replicas::Outages;
use history::timeline::{CATCH_UP_NS, phases};
use history::{DeliveryOrder, History, Operation, Outcome, Phase, Redelivery, Value};
use rustc_hash::FxHashMap;

const RULE: &str = "Every acknowledged element is delivered, and every delivered element was enqueued.";

#[derive(Default)]
pub(super) struct Element {
    /// The first acknowledged enqueue, and the first enqueue that may have taken effect.
    acknowledged: Option<u32>,
    pub attempted: Option<u32>,
    /// Number of enqueues that may have taken effect.
    pub attempts: usize,
    failed: Option<u32>,
    /// The dequeues that returned the element, in invocation order.
    pub deliveries: Vec<u32>,
}

#[derive(Default)]
pub(super) struct Queue {
    pub elements: FxHashMap<Value, Element>,
    /// Last completion of an enqueue, and last invocation of a dequeue that found the queue empty.
    last_enqueue: u32,
    last_empty: u32,
    /// The dequeues that found the queue empty.
    empty: Vec<u32>,
    /// Dequeues with unknown outcome. Each may have taken an element.
    pub unknown: Vec<u32>,
}

/// Returns the anomalies (lost, unexpected, duplicated and reordered elements, in this order) and a summary
/// of all elements.
pub fn check(task: Task<'_>) -> Result<Found, CheckError> {
    let (history, promises) = (task.history, &task.settings.promises);
    let redelivery = promises.redelivery.unwrap_or(Redelivery::Always);
    let order = promises.order.unwrap_or(DeliveryOrder::Unordered);
    let mut queues: Vec<Queue> = history.keys.iter().map(|_| Queue::default()).collect();
    let adds: Vec<bool> = history.functions.iter().map(|f| f == "enqueue").collect();
    let outages = Outages::new(history);
    for (number, operation) in (0u32..).zip(&history.operations) {
        let queue = &mut queues[operation.key as usize];
        if adds[operation.f as usize] {
            queue.enqueue(number, operation);
        } else {
            queue.dequeue(number, operation);
        }
    }
    let lost: Result<Vec<Vec<Anomaly>>, CheckError> = if was_interrupted(history) {
        Ok(Vec::new())
    } else {
        queues.iter().map(|queue| queue.lost(history, &outages)).collect()
    };
    let unexpected = queues.iter().flat_map(|queue| queue.unexpected(history));
    let repeated = queues
        .iter()
        .flat_map(|queue| queue.repeated(history, redelivery));
    let reordered = |queue| delivery_order::anomalies(history, queue, redelivery, order);
    let mut anomalies: Vec<Anomaly> = unexpected.chain(repeated).collect();
    anomalies.extend(queues.iter().flat_map(reordered));
    match lost {
        Ok(lost) => anomalies.splice(0..0, lost.into_iter().flatten()).for_each(drop),
        // The queue was not drained, but other anomalies do not depend on that.
        Err(error) if anomalies.is_empty() => return Err(error),
        Err(_) => {}
    }
    let is_fifo = order != DeliveryOrder::Unordered;
    Ok(Found {
        summary: Some(summarize(history, &adds, is_fifo, redelivery)),
        ..anomalies.into()
    })
}

/// Whether a run of the harness ended before it had drained its queues.
fn was_interrupted(history: &History) -> bool {
    let phases: Vec<Phase> = phases(history).into_iter().map(|(phase, ..)| phase).collect();
    let was_drained = phases.ends_with(&[Phase::Final, Phase::TearDown]);
    history.header.is_some() && !phases.is_empty() && !was_drained
}

impl Queue {
    fn enqueue(&mut self, number: u32, operation: &Operation) {
        let element = self.elements.entry(operation.input).or_default();
        element.attempts += usize::from(operation.outcome != Outcome::Fail);
        match operation.outcome {
            Outcome::Ok => {
                element.acknowledged.get_or_insert(number);
                element.attempted.get_or_insert(number);
                self.last_enqueue = self.last_enqueue.max(operation.complete);
            }
            Outcome::Info => _ = element.attempted.get_or_insert(number),
            Outcome::Fail => _ = element.failed.get_or_insert(number),
        }
    }

    fn dequeue(&mut self, number: u32, operation: &Operation) {
        match operation.outcome {
            Outcome::Ok if operation.output.is_null() => {
                self.last_empty = self.last_empty.max(operation.invoke);
                self.empty.push(number);
            }
            Outcome::Ok => {
                let element = self.elements.entry(operation.output).or_default();
                element.deliveries.push(number);
            }
            Outcome::Info => self.unknown.push(number),
            Outcome::Fail => {}
        }
    }

    /// Finds lost elements. A loss is certain only if the missing elements outnumber the dequeues with an
    /// unknown outcome.
    fn lost(&self, history: &History, outages: &Outages) -> Result<Vec<Anomaly>, CheckError> {
        let elements = self.elements.values();
        let missing = elements.filter(|element| element.deliveries.is_empty());
        let mut missing: Vec<u32> = missing.filter_map(|element| element.acknowledged).collect();
        missing.sort_unstable();
        let Some(first) = missing.first() else {
            return Ok(Vec::new());
        };
        let may_be_taken = missing.len() <= self.unknown.len();
        let operation = |number: &u32| &history.operations[*number as usize];
        // A node that is cut off may find its part of a queue empty. A test that drains a queue marks its end.
        let is_undisturbed = |dequeue: &&Operation| {
            let disturbance = outages.around(dequeue, CATCH_UP_NS);
            !missing.iter().any(|it| disturbance.may_withhold(operation(it)))
        };
        let drained = if may_be_taken || history.has_drains {
            self.last_empty
        } else {
            let mut empty = self.empty.iter().rev().map(operation);
            empty.find(is_undisturbed).map_or(0, |it| it.invoke)
        };
        if drained < self.last_enqueue {
            // A harness run always tries to drain its queues. If draining failed, missing elements prove
            // nothing.
            return match history.header {
                Some(_) => Ok(Vec::new()),
                None => Err(CheckError::Malformed {
                    event: history.operations[*first as usize].complete,
                    problem: "this element was never dequeued, and the queue was not drained: dequeue at the end of the test \
                              until the response is null, at least a second after the last fault",
                }),
            };
        }
        if may_be_taken {
            return Ok(Vec::new());
        }
        let unexplained = match self.unknown.len() {
            0 => String::new(),
            unknown => format!(
                ": {} elements are missing, but dequeues of unknown outcome can have taken only {unknown}",
                missing.len()
            ),
        };
        let anomaly = |number: u32| {
            let value = marked(&history.values.json(history.operations[number as usize].input));
            let through = through(history, number);
            let sentence =
                format!("Element {value}{through} was acknowledged but never delivered{unexplained}.");
            kinds::LOST.anomaly(sentence, RULE, &[number])
        };
        Ok(missing.into_iter().map(anomaly).collect())
    }

    fn unexpected(&self, history: &History) -> Vec<Anomaly> {
        let never_enqueued = self.elements.iter().filter_map(|(value, element)| {
            let taken = *element.deliveries.first()?;
            (element.attempts == 0).then_some((taken, value, element.failed))
        });
        let mut never_enqueued: Vec<_> = never_enqueued.collect();
        never_enqueued.sort_by_key(|(taken, ..)| *taken);
        let anomalies = never_enqueued.into_iter().map(|(taken, value, failed)| {
            let (value, through) = (marked(&history.values.json(*value)), through(history, taken));
            let sentence = |why| format!("Element {value} was delivered{through}, although {why}.");
            match failed {
                Some(failed) => {
                    kinds::ABORTED_EFFECT.anomaly(sentence("the enqueue had failed"), RULE, &[failed, taken])
                }
                None => kinds::FROM_NOWHERE.anomaly(sentence("it was never enqueued"), RULE, &[taken]),
            }
        });
        anomalies.collect()
    }

    /// Finds elements that were delivered more often than the broker's promises allow.
    fn repeated(&self, history: &History, redelivery: Redelivery) -> Vec<Anomaly> {
        if redelivery == Redelivery::Always {
            return Vec::new();
        }
        let is_announced =
            |number: &u32| redelivery == Redelivery::Announced && history.redelivered.contains(number);
        let mut repeated: Vec<(Value, Vec<u32>)> = Vec::new();
        for (value, element) in &self.elements {
            let mut deliveries = element.deliveries.clone();
            deliveries.retain(|number| !is_announced(number));
            // Elements that were never enqueued are already reported as unexpected.
            if element.attempts > 0 && deliveries.len() > element.attempts {
                repeated.push((*value, deliveries));
            }
        }
        repeated.sort_by_key(|(_, deliveries)| deliveries[0]);
        let (announced, rule) = match redelivery {
            Redelivery::Announced => (
                " without being marked as redelivered",
                "An element is redelivered only if the broker marks it as redelivered.",
            ),
            Redelivery::Never | Redelivery::Always => ("", "An element is delivered only once."),
        };
        let anomaly = |(value, deliveries): (Value, Vec<u32>)| {
            let (value, times) = (marked(&history.values.json(value)), deliveries.len());
            let sentence = format!("Element {value} was delivered {times} times{announced}.");
            kinds::CAME_OUT_TWICE.anomaly(sentence, rule, &deliveries)
        };
        repeated.into_iter().map(anomaly).collect()
    }
}

#[cfg(test)]
mod tests {
    use crate::{CheckError, Model, Promises, Settings, Verdict};
    use history::{DeliveryOrder, History, Redelivery};

    /// A history of operations `f value outcome` that do not overlap. The outcome `again` is an `ok`
    /// that the broker announces as redelivered.
    fn history(operations: &[&str]) -> History {
        history::read_bytes(lines(operations).as_bytes()).unwrap()
    }

    fn lines(operations: &[&str]) -> String {
        let mut lines = String::new();
        for (process, operation) in operations.iter().enumerate() {
            let words: Vec<&str> = operation.split(' ').collect();
            let [f, value, outcome] = words.as_slice() else {
                panic!("{operation}")
            };
            let input = if *f == "enqueue" { *value } else { "null" };
            let (outcome, mark) = match *outcome {
                "again" => ("ok", r#","redelivered":true"#),
                outcome => (outcome, ""),
            };
            for (kind, value, mark) in [("invoke", input, ""), (outcome, *value, mark)] {
                lines +=
                    &format!(r#"{{"process":{process},"type":"{kind}","f":"{f}","value":{value}{mark}}}"#);
                lines.push('\n');
            }
        }
        lines
    }

    /// Returns the codes of the violations of a total queue.
    fn violation_codes(operations: &[&str]) -> Result<Vec<&'static str>, CheckError> {
        codes(operations, Model::TotalQueue, Promises::default())
    }

    fn codes(operations: &[&str], model: Model, promises: Promises) -> Result<Vec<&'static str>, CheckError> {
        let settings = Settings {
            promises,
            ..Settings::default()
        };
        let analysis = model.check(&history(operations), &settings)?;
        assert_eq!(analysis.verdict == Verdict::Valid, analysis.violations.is_empty());
        Ok(analysis
            .violations
            .iter()
            .map(|violation| violation.code)
            .collect())
    }

    #[test]
    fn a_queue_that_delivers_at_most_once_repeats_nothing() {
        let promises = Promises {
            at_most_once: Some(true),
            ..Promises::default()
        };
        let twice = ["enqueue 1 ok", "dequeue 1 ok", "dequeue 1 ok"];
        assert_eq!(
            codes(&twice, Model::TotalQueue, promises),
            Ok(vec!["total-queue.came-out-twice"])
        );
    }

    #[test]
    fn elements_may_be_reordered_and_redelivered() {
        let operations = ["enqueue 1 ok", "enqueue 2 ok", "enqueue 3 info", "enqueue 4 fail"];
        let out = ["dequeue 2 ok", "dequeue 1 ok", "dequeue 2 ok", "dequeue null ok"];
        assert_eq!(violation_codes(&[operations, out].concat()), Ok(vec![]));
    }

    #[test]
    fn a_missing_element_is_lost_unless_a_dequeue_may_have_taken_it() {
        let lost = ["enqueue 1 ok", "enqueue 2 ok", "dequeue 1 ok", "dequeue null ok"];
        assert_eq!(violation_codes(&lost), Ok(vec!["total-queue.lost"]));
        let taken = ["enqueue 1 ok", "dequeue null info", "dequeue null ok"];
        assert_eq!(violation_codes(&taken), Ok(vec![]));
        let more = [
            "enqueue 1 ok",
            "enqueue 2 ok",
            "dequeue null info",
            "dequeue null ok",
        ];
        assert_eq!(
            violation_codes(&more),
            Ok(vec!["total-queue.lost", "total-queue.lost"])
        );
    }

    #[test]
    fn a_run_that_did_not_drain_its_queues_proves_no_loss() {
        let losses = |phases: &[&str]| {
            let mut text = r#"{"schema":"harness.history/v1","run":"r","system":"s","workload":"queue","model":"queue","seed":1,"nodes":["n1"],"clients":1,"nemesis":[],"client_timeout_ns":1,"started_at":"t"}"#.to_owned();
            for phase in phases {
                text += &format!(
                    "\n{{\"process\":\"harness\",\"type\":\"info\",\"f\":\"phase\",\"value\":\"{phase}\"}}"
                );
            }
            text += &format!("\n{}", lines(&["enqueue 1 ok", "dequeue null ok"]));
            let history = history::read_bytes(text.as_bytes()).unwrap();
            crate::check(&history, Model::TotalQueue)
                .unwrap()
                .violations
                .len()
        };
        assert_eq!(losses(&["set-up", "run", "final", "tear-down"]), 1);
        assert_eq!(losses(&["set-up", "run", "final"]), 0);
        assert_eq!(losses(&["set-up", "run", "tear-down"]), 0);
        assert_eq!(losses(&[]), 1);
    }

    const DELIVERED_AGAIN: [&str; 7] = [
        "enqueue 1 ok",
        "enqueue 2 ok",
        "enqueue 3 ok",
        "dequeue 1 ok",
        "dequeue 2 ok",
        "dequeue 1 again",
        "dequeue 3 ok",
    ];

    #[test]
    fn redelivery_is_allowed_only_as_promised() {
        let codes = |operations: &[&str], redelivery, order| {
            let promises = Promises {
                redelivery,
                order,
                ..Promises::default()
            };
            codes(operations, Model::Queue, promises).unwrap()
        };
        let (announced, always) = (Some(Redelivery::Announced), Some(Redelivery::Always));
        assert_eq!(codes(&DELIVERED_AGAIN, None, None), ["queue.came-out-twice"]);
        assert_eq!(codes(&DELIVERED_AGAIN, announced, None), [""; 0]);
        let silent = DELIVERED_AGAIN.map(|operation| match operation {
            "dequeue 1 again" => "dequeue 1 ok",
            operation => operation,
        });
        assert_eq!(codes(&silent, announced, None), ["total-queue.came-out-twice"]);
        assert_eq!(codes(&silent, always, None), [""; 0]);
    }

    #[test]
    fn only_redelivered_messages_may_be_overtaken() {
        let codes = |operations: &[&str], order| {
            let promises = Promises {
                redelivery: Some(Redelivery::Announced),
                order: Some(order),
                ..Promises::default()
            };
            codes(operations, Model::Queue, promises).unwrap()
        };
        let overtaken = [
            "enqueue 1 ok",
            "enqueue 2 ok",
            "dequeue null info",
            "dequeue 2 ok",
            "dequeue 1 again",
        ];
        assert_eq!(codes(&overtaken, DeliveryOrder::FifoButRedelivered), [""; 0]);
        let out_of_order = ["total-queue.out-of-order"];
        assert_eq!(codes(&overtaken, DeliveryOrder::Fifo), out_of_order);
        let silent = overtaken.map(|operation| match operation {
            "dequeue 1 again" => "dequeue 1 ok",
            operation => operation,
        });
        assert_eq!(codes(&silent, DeliveryOrder::FifoButRedelivered), out_of_order);
        assert_eq!(codes(&silent, DeliveryOrder::Unordered), [""; 0]);
    }

    #[test]
    fn a_possibly_dequeued_element_counts_as_unaccounted() {
        let operations = [
            "enqueue 1 ok",
            "enqueue 2 ok",
            "dequeue null info",
            "dequeue 2 ok",
            "dequeue null ok",
        ];
        for model in [Model::Queue, Model::TotalQueue] {
            let analysis = crate::check(&history(&operations), model).unwrap();
            assert_eq!(analysis.verdict, Verdict::Valid);
            let summary = analysis.census.unwrap();
            assert_eq!(summary.unaccounted.some[0].element, "1");
            assert_eq!((summary.unaccounted.count, summary.unknown_removals), (1, 1));
        }
    }

    #[test]
    fn a_queue_with_missing_elements_has_to_be_drained() {
        let error = violation_codes(&["dequeue null ok", "enqueue 1 ok"]).unwrap_err();
        assert!(error.to_string().contains("was not drained"), "{error}");
        assert_eq!(violation_codes(&["enqueue 1 ok", "dequeue 1 ok"]), Ok(vec![]));
    }

    #[test]
    fn other_anomalies_count_even_if_the_queue_was_not_drained() {
        assert_eq!(
            violation_codes(&["enqueue 1 ok", "dequeue 7 ok"]),
            Ok(vec!["total-queue.from-nowhere"])
        );
    }

    #[test]
    fn an_element_that_was_never_enqueued_is_unexpected() {
        assert_eq!(
            violation_codes(&["dequeue 1 ok"]),
            Ok(vec!["total-queue.from-nowhere"])
        );
        let failed = ["enqueue 1 fail", "dequeue 1 ok"];
        assert_eq!(violation_codes(&failed), Ok(vec!["total-queue.aborted-effect"]));
    }
}
