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
    UNSEEN: "kafka.unseen", SKIPPED.missing(), titled("an acknowledged message is never polled");
    INCONSISTENT_OFFSETS: "kafka.inconsistent-offsets", Family::WRONG_ORDER, titled("one offset has two messages");
    DUPLICATE: "kafka.duplicate", Family::REPEATED_RESULT, titled("one message has two offsets");
    UNSENT: "kafka.unsent", Family::FROM_NOWHERE;
    ABORTED_READ: "kafka.aborted-read", Family::FAILED_UPDATE;
    PRECOMMITTED_READ: "kafka.precommitted-read", Family::FAILED_UPDATE, titled("a message is polled before its commit");
    NONMONOTONIC_SEND: "kafka.nonmonotonic-send", Family::WRONG_ORDER, titled("the messages of a client are out of order");
    INT_POLL_SKIP: "kafka.int-poll-skip", SKIPPED, titled("messages are skipped within one operation");
    POLL_SKIP: "kafka.poll-skip", SKIPPED, titled("messages are skipped between two polls");
    INT_NONMONOTONIC_POLL: "kafka.int-nonmonotonic-poll", Family::WRONG_ORDER, titled("offsets go back within one operation");
    NONMONOTONIC_POLL: "kafka.nonmonotonic-poll", Family::WRONG_ORDER, titled("offsets go back between two polls");
}
