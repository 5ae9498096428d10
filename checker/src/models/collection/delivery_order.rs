//! Checks that messages are delivered in FIFO order, optionally except for redelivered messages.
//!
//! Only the first delivery of an element counts. It violates the order if another element was certainly
//! enqueued later and delivered earlier. Elements that were enqueued more than once are ignored.

use super::definition::kinds;
use super::total_queue::{Element, Queue};
use super::{Discipline, fifo::Fifo};
use crate::model::anomalies::{Anomaly, marked_pair};
use history::{DeliveryOrder, History, Operation, Redelivery, Value};

/// An element that was dequeued.
struct Delivered<'h> {
    value: Value,
    enqueue: (u32, &'h Operation),
    dequeue: (u32, &'h Operation),
}

/// Returns an anomaly for each element that a later element overtook.
pub fn anomalies(
    history: &History,
    queue: &Queue,
    redelivery: Redelivery,
    order: DeliveryOrder,
) -> Vec<Anomaly> {
    if order == DeliveryOrder::Unordered {
        return Vec::new();
    }
    let mut delivered: Vec<Delivered<'_>> = queue
        .elements
        .iter()
        .filter_map(|(value, element)| Delivered::new(history, *value, element))
        .collect();
    delivered.sort_by_key(|element| element.enqueue.1.invoke);
    // `first_out[i]` is the index of the element in `delivered[i..]` that was dequeued first.
    let mut first_out: Vec<usize> = (0..delivered.len()).collect();
    for index in (1..delivered.len()).rev() {
        let (this, later) = (first_out[index - 1], first_out[index]);
        if delivered[later].dequeue.1.complete < delivered[this].dequeue.1.complete {
            first_out[index - 1] = later;
        }
    }
    // A dequeue with an unknown outcome may have been the first delivery of a message.
    let unknown = queue.unknown.first();
    let unknown = unknown.map(|number| history.operations[*number as usize].invoke);
    let may_be_redelivered = |element: &Delivered<'_>| match redelivery {
        Redelivery::Never => false,
        Redelivery::Announced => history.redelivered.contains(&element.dequeue.0),
        Redelivery::Always => unknown.is_some_and(|invoke| invoke < element.dequeue.1.complete),
    };
    let mut anomalies = Vec::new();
    for element in &delivered {
        if order == DeliveryOrder::FifoButRedelivered && may_be_redelivered(element) {
            continue;
        }
        let later = delivered.partition_point(|other| other.enqueue.1.invoke <= element.enqueue.1.complete);
        let Some(other) = first_out.get(later).map(|index| &delivered[*index]) else {
            continue;
        };
        if other.dequeue.1.precedes(element.dequeue.1) {
            anomalies.push(overtaken(history, element, other));
        }
    }
    anomalies
}

impl<'h> Delivered<'h> {
    /// `None` if the element was never dequeued, or was enqueued several times.
    fn new(history: &'h History, value: Value, element: &Element) -> Option<Delivered<'h>> {
        let (enqueue, dequeue) = (element.attempted?, *element.deliveries.first()?);
        (element.attempts == 1).then(|| Delivered {
            value,
            enqueue: (enqueue, &history.operations[enqueue as usize]),
            dequeue: (dequeue, &history.operations[dequeue as usize]),
        })
    }
}

fn overtaken(history: &History, element: &Delivered<'_>, other: &Delivered<'_>) -> Anomaly {
    let [first, second] = [element, other].map(|element| history.values.json(element.value));
    let [first, second] = marked_pair(&first, &second);
    let sentence = format!("{first} was enqueued before {second} but dequeued after it.");
    let operations =
        [element.enqueue, other.enqueue, other.dequeue, element.dequeue].map(|(number, _)| number);
    kinds::OUT_OF_ORDER.anomaly(sentence, Fifo::RULE, &operations)
}
