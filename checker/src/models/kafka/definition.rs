//! Declares the model `kafka`.

use crate::model::anomalies::Anomalies;
use crate::model::results::{ALWAYS, updates};
use crate::model::{Definition, Inference};
use crate::verdict::kind::declare_kinds;
use crate::{Capability, Family, Severity};

pub(crate) static KAFKA: Definition = Definition {
    names: &["kafka"],
    about: "send, poll, txn, assign and subscribe on logs with offsets, as in Jepsen's tests of Kafka",
    noun: "set of logs",
    property: "without anomalies",
    capabilities: &[Capability::Anomalies, Capability::FinalPolls],
    functions: Some(&[
        "send",
        "poll",
        "txn",
        "assign",
        "subscribe",
        "crash",
        "debug-topic-partitions",
    ]),
    updates: updates! { "assign": ALWAYS; "subscribe": ALWAYS },
    // A client without logs returns an empty list.
    checked_results: Some(|history| {
        Box::new(|number| history.values.json(history.operations[number].output) == "[]")
    }),
    kinds: &[kinds::ALL],
    inference: Inference::ByFunction(&["send", "poll", "assign", "subscribe"]),
    ..Definition::new(&Anomalies {
        find: |task| Ok(super::anomalies(task.history)?.into()),
        response_problem: super::response_problem,
    })
};

const SKIPPED: Family = Family::new(Severity::StaleRead, "skipped elements");

declare_kinds! {
    LOST_WRITE: "kafka.lost-write", Family::LOST_WRITE;
    UNSEEN: "kafka.unseen", SKIPPED.missing();
    INCONSISTENT_OFFSETS: "kafka.inconsistent-offsets", Family::WRONG_ORDER;
    DUPLICATE: "kafka.duplicate", Family::REPEATED_RESULT;
    UNSENT: "kafka.unsent", Family::FROM_NOWHERE;
    ABORTED_READ: "kafka.aborted-read", Family::FAILED_UPDATE;
    PRECOMMITTED_READ: "kafka.precommitted-read", Family::FAILED_UPDATE;
    NONMONOTONIC_SEND: "kafka.nonmonotonic-send", Family::WRONG_ORDER;
    INT_POLL_SKIP: "kafka.int-poll-skip", SKIPPED;
    POLL_SKIP: "kafka.poll-skip", SKIPPED;
    INT_NONMONOTONIC_POLL: "kafka.int-nonmonotonic-poll", Family::WRONG_ORDER;
    NONMONOTONIC_POLL: "kafka.nonmonotonic-poll", Family::WRONG_ORDER;
}
