//! Declares the models `queue`, `priority-queue`, `stack` and `total-queue`.

use super::{Collection, Discipline, fifo::Fifo, lifo::Lifo, ranked::Ranked, total_queue};
use crate::model::anomalies::Anomalies;
use crate::model::results::{ALWAYS, updates};
use crate::model::{Definition, Inference};
use crate::objects::checker::object;
use crate::verdict::kind::declare_kinds;
use crate::{Capability, Family, Model};
use history::{DeliveryOrder, Promises, Redelivery};

pub(crate) static QUEUE: Definition = Definition {
    names: &["queue", "fifo-queue"],
    about: "enqueue, and dequeue of the oldest element, null if empty; initially empty",
    noun: "queue",
    null_meaning: "empty",
    capabilities: &[Capability::DeliveryPromises],
    functions: Some(&["enqueue", "dequeue"]),
    removal_nouns: Some(("message", "dequeue")),
    updates: updates! { "enqueue": ALWAYS },
    for_promises: queue_promises,
    loss: &Family::LOST_ELEMENT,
    kinds: &[&Fifo::KINDS.all()],
    inference: Inference::ByOperations,
    ..Definition::new(object!(Collection<Fifo>))
};

pub(crate) static PRIORITY_QUEUE: Definition = Definition {
    names: &["priority-queue"],
    about: "insert of an integer, and delete-min, null if empty; initially empty",
    noun: "priority queue",
    null_meaning: "empty",
    functions: Some(&["insert", "enqueue", "delete-min", "dequeue"]),
    removal_nouns: Some(("element", "removal")),
    updates: updates! { "insert": ALWAYS; "enqueue": ALWAYS },
    loss: &Family::LOST_ELEMENT,
    kinds: &[&Ranked::KINDS.all()],
    inference: Inference::ByOperations,
    ..Definition::new(object!(Collection<Ranked>))
};

pub(crate) static STACK: Definition = Definition {
    names: &["stack"],
    about: "push, and pop of the newest element, null if empty; initially empty",
    noun: "stack",
    null_meaning: "empty",
    functions: Some(&["push", "pop"]),
    removal_nouns: Some(("element", "removal")),
    updates: updates! { "push": ALWAYS },
    loss: &Family::LOST_ELEMENT,
    kinds: &[&Lifo::KINDS.all()],
    inference: Inference::ByOperations,
    ..Definition::new(object!(Collection<Lifo>))
};

pub(crate) static TOTAL_QUEUE: Definition = Definition {
    names: &["total-queue"],
    about: "enqueue, and dequeue in any order, at the end until null; no element is lost, as in Jepsen's total-queue",
    property: "without anomalies",
    capabilities: &[Capability::Anomalies, Capability::DeliveryPromises],
    for_promises: total_queue_promises,
    // Tests that drain their queue at the end often promise no order.
    inference: Inference::ByTest(|history| history.has_drains && Model::Queue.accepts(history)),
    kinds: &[kinds::ALL],
    checker: &Anomalies {
        find: total_queue::check,
        response_problem: |_, _| None,
    },
    ..QUEUE
};

/// A queue with weaker promises than FIFO is a total queue with those promises, because no legal order
/// explains a message that was delivered twice.
fn queue_promises(promises: &mut Promises) -> Option<Model> {
    let is_once = *promises.redelivery.get_or_insert(Redelivery::Never) == Redelivery::Never;
    let default = if is_once {
        DeliveryOrder::Fifo
    } else {
        DeliveryOrder::FifoButRedelivered
    };
    let order = *promises.order.get_or_insert(default);
    let is_fifo = matches!(order, DeliveryOrder::Fifo | DeliveryOrder::FifoButRedelivered);
    (!is_once || !is_fifo).then_some(Model::TotalQueue)
}

fn total_queue_promises(promises: &mut Promises) -> Option<Model> {
    if promises.at_most_once == Some(true) {
        promises.redelivery.get_or_insert(Redelivery::Never);
    }
    None
}

declare_kinds! {
    OUT_OF_ORDER: "total-queue.out-of-order", Family::WRONG_ORDER;
    LOST: "total-queue.lost", Family::LOST_ELEMENT;
    MISSING: "total-queue.missing", Family::MISSING_AT_END, titled("an acknowledged message never comes out");
    ABORTED_EFFECT: "total-queue.aborted-effect", Family::FAILED_UPDATE;
    FROM_NOWHERE: "total-queue.from-nowhere", Family::FROM_NOWHERE;
    CAME_OUT_TWICE: "total-queue.came-out-twice", Family::ELEMENT_TWICE, titled("a message is delivered twice");
}
