//! Declares the model `watch`.

use crate::model::anomalies::Anomalies;
use crate::model::results::{ALWAYS, updates};
use crate::model::{Definition, Inference};
use crate::models::register::results::{DELETE, WRITE};
use crate::verdict::kind::declare_kinds;
use crate::{Capability, CheckError, Family, Model, Scope, Severity};
use history::{History, Operation};

pub(crate) static WATCH: Definition = Definition {
    names: &["watch"],
    about: "subscriptions to keys, whose events are compared with write, delete, txn and read",
    noun: "key",
    property: "delivered as promised",
    capabilities: &[Capability::Anomalies, Capability::Subscriptions],
    functions: Some(&["write", "delete", "txn", "read", "compact", "put", "get"]),
    updates: updates! { "write": WRITE; "put": WRITE; "delete": DELETE; "txn": ALWAYS; "compact": ALWAYS },
    validate_foreign: refuse_delete_options,
    // The operations alone would also fit a register.
    inference: Inference::Decisive {
        rank: 0,
        choose: |history| (!history.subscriptions.is_empty()).then_some(Model::Watch),
    },
    kinds: &[kinds::ALL],
    ..Definition::new(&Anomalies {
        find: super::check,
        response_problem: |_, _| None,
    })
};

const HAS_OPTIONS: &str = "a `delete` removes only its `key`; record the deletion of several keys as a `txn` that writes \
                           null to each; --map delete.argument=none ignores the argument";

/// Rejects an argument such as `{"prefix": true}`, which could explain the events of other keys.
fn refuse_delete_options(history: &History) -> Result<(), CheckError> {
    let Some(delete) = history.function("delete") else {
        return Ok(());
    };
    let has_options = |it: &&Operation| it.f == delete && history.values.json(it.input).starts_with("{\"");
    let first = history.operations.iter().find(has_options);
    first.map_or(Ok(()), |operation| {
        Err(CheckError::malformed(operation.invoke, HAS_OPTIONS))
    })
}

const LOST_EVENT: Family = Family::new(Severity::DataLost, "lost events").irrevocable();
const WRONG_EVENT: Family = Family::new(Severity::UpdateUndone, "sent wrong events");
const REORDERED: Family = Family::new(Severity::UpdateUndone, "reordered events or split transactions");

// Violations are reported in this order.
declare_kinds! {
    MISSING_EVENT: "watch.missing-event", LOST_EVENT, about(Scope::Subscription), titled("a subscription skips an event");
    RESUME_GAP: "watch.resume-gap", LOST_EVENT, about(Scope::Subscription), titled("a resumed subscription skips events");
    UNDELIVERED: "watch.undelivered", LOST_EVENT, about(Scope::Subscription), titled("an event is never delivered");
    EARLY_PROGRESS: "watch.early-progress", LOST_EVENT, about(Scope::Subscription), titled("a progress note overtakes an event");
    UNWRITTEN: "watch.unwritten", WRONG_EVENT, about(Scope::Subscription), titled("an event reports a change that no successful write made");
    DIFFERENT_EVENTS: "watch.different-events", WRONG_EVENT, about(Scope::Subscription), titled("one revision has different events");
    EVENT_ORDER: "watch.event-order", REORDERED, about(Scope::Subscription), titled("events arrive out of order");
    REPEATED_EVENT: "watch.repeated-event", WRONG_EVENT, about(Scope::Subscription), titled("an event is delivered twice");
    SPLIT_TRANSACTION: "watch.split-transaction", REORDERED, about(Scope::Subscription), titled("the events of a transaction are split");
    PROGRESS_WENT_BACK: "watch.progress-went-back", WRONG_EVENT, about(Scope::Subscription), titled("a progress note goes back");
    OTHER_PREVIOUS: "watch.other-previous", WRONG_EVENT, about(Scope::Subscription), titled("an event has the wrong previous value");
    BEFORE_START: "watch.before-start", WRONG_EVENT, about(Scope::Subscription), titled("an event precedes the requested revision");
    OTHER_KEY: "watch.other-key", WRONG_EVENT, about(Scope::Subscription), titled("a subscription gets an event of another key");
    REVISION_ORDER: "watch.revision-order", REORDERED, about(Scope::Subscription), titled("revisions contradict the order of operations");
    STALE_READ: "watch.stale-read", Family::STALE_READ, about(Scope::Subscription);
}
