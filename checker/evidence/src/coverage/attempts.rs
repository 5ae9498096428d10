//! The operations that show whether the system is available, grouped by kind.
//!
//! Each function is a kind. Read-only transactions are a separate kind, because they may succeed while
//! updating transactions fail. Three sorts of operations say nothing about availability and are omitted:
//! operations on a decided decree (consensus instance), which a single node can serve, correctly refused
//! attempts to acquire a held lock, and requests that the harness could not send.

mod refusals;

use crate::recorded;
use checker::{Capability, Model};
use history::{Cause, History, Operation, Outcome};

/// Functions that fail if the object is not in the expected state. Such a failure is still a valid response.
pub const CONDITIONAL: [&str; 2] = ["cas", "release"];

/// A kind of operation.
#[derive(Clone, Debug, Default)]
pub struct Kind {
    /// Name for reports: `write`, `read-only txn`.
    pub name: String,
    /// The operations of this kind, sorted by start time.
    pub attempts: Vec<Attempt>,
}

/// The fields of an operation that matter for availability.
#[derive(Clone, Copy, Debug)]
pub struct Attempt {
    pub start_ns: u64,
    /// `u64::MAX` for an operation that is still open.
    pub end_ns: u64,
    /// The node that the client called, as an index into [`History::nodes`].
    pub node: u16,
    /// Whether the operation succeeded, or failed only because its condition did not hold.
    pub is_answered: bool,
}

/// Returns the operations of a history by kind, in the order of [`History::functions`].
pub fn by_kind(history: &History) -> Vec<Kind> {
    let kind = |name: &String| Kind {
        name: name.clone(),
        ..Kind::default()
    };
    let mut kinds: Vec<Kind> = history.functions.iter().map(kind).collect();
    let mut only_reading = kind(&"read-only txn".to_owned());
    let is_conditional = are_conditional(history);
    let transaction = history.function("txn").filter(|_| !history.has_own_model);
    let decided_ns = decided_ns(history);
    let is_refusal = refusals::of_held_locks(history);
    for (number, operation) in recorded::sent_operations(history) {
        if operation.start_ns > decided_ns[operation.key as usize] || is_refusal[number] {
            continue;
        }
        let f = usize::from(operation.f);
        let kind = if transaction == Some(operation.f) && only_reads(history, operation) {
            &mut only_reading
        } else {
            &mut kinds[f]
        };
        kind.attempts.push(Attempt {
            start_ns: operation.start_ns,
            end_ns: operation.end_ns,
            node: operation.node,
            is_answered: is_answered(history, number, &is_conditional),
        });
    }
    if let Some(f) = transaction.filter(|_| !only_reading.attempts.is_empty()) {
        "updating txn".clone_into(&mut kinds[usize::from(f)].name);
        kinds.push(only_reading);
    }
    // Histories of other tools may not be sorted by time.
    for kind in &mut kinds {
        kind.attempts.sort_by_key(|attempt| attempt.start_ns);
    }
    kinds
}

/// Whether an operation succeeded, or failed only because its condition did not hold. `is_conditional` is from [`are_conditional`].
pub fn is_answered(history: &History, number: usize, is_conditional: &[bool]) -> bool {
    let operation = &history.operations[number];
    match operation.outcome {
        Outcome::Ok => true,
        Outcome::Fail => is_conditional[usize::from(operation.f)] && is_refusal(history.cause(number as u32)),
        Outcome::Info => false,
    }
}

/// Whether a failure came from a node. A request that reached no node has not tested its condition.
pub fn is_refusal(cause: Option<Cause>) -> bool {
    !matches!(
        cause,
        Some(Cause::NoConnection | Cause::NotSent | Cause::TimedOut)
    )
}

/// For each function, whether a failure counts as a valid response.
pub fn are_conditional(history: &History) -> Vec<bool> {
    // A learner without a value fails its reads. A register or a list has no such failure.
    let is_store = history
        .functions
        .iter()
        .any(|name| name == "write" || name == "append");
    let may_lag = history.setup.reads_may_lag && !is_store;
    let functions = history.functions.iter();
    functions
        .map(|name| CONDITIONAL.contains(&name.as_str()) || may_lag && name == "read")
        .collect()
}

fn only_reads(history: &History, operation: &Operation) -> bool {
    let mut steps = history::transaction::steps(&history.values, operation.input).flatten();
    steps.all(|step| step.is_read())
}

/// For each decree, the time when an operation first returned its decided value. From then on a single node
/// can respond. `u64::MAX` for other objects.
fn decided_ns(history: &History) -> Vec<u64> {
    let mut decided_ns = vec![u64::MAX; history.keys.len()];
    let model = history
        .header
        .as_ref()
        .and_then(|header| Model::from_name(&header.model));
    if model.is_some_and(|model| model.has(Capability::DecidedOnce)) {
        for operation in &history.operations {
            if operation.outcome == Outcome::Ok && !operation.output.is_null() {
                let decided_ns = &mut decided_ns[operation.key as usize];
                *decided_ns = operation.end_ns.min(*decided_ns);
            }
        }
    }
    decided_ns
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn read_only_transactions_are_a_separate_kind() {
        let steps = [
            r#"[["r",1,null],["append",2,5]]"#,
            r#"[["r","[\"w\"",null]]"#,
            r#"[["w",1,5]]"#,
        ];
        let lines = (0u64..).zip(steps).flat_map(|(number, steps)| {
            ["invoke", "ok"].map(|kind| {
                format!(r#"{{"process":{number},"type":"{kind}","f":"txn","value":{steps},"time":{number}}}"#)
            })
        });
        let lines: Vec<String> = lines.collect();
        let history = history::read_bytes(lines.join("\n").as_bytes()).unwrap();
        let kinds = by_kind(&history);
        let counts: Vec<_> = (kinds.iter())
            .map(|kind| (kind.name.as_str(), kind.attempts.len()))
            .collect();
        assert_eq!(counts, [("updating txn", 2), ("read-only txn", 1)]);
    }

    #[test]
    fn a_failure_is_a_valid_response_only_for_conditional_operations() {
        let lines = ["cas", "write"].into_iter().flat_map(|f| {
            ["invoke", "fail"]
                .map(|kind| format!(r#"{{"process":0,"type":"{kind}","f":"{f}","value":[1,2],"time":1}}"#))
        });
        let lines: Vec<String> = lines.collect();
        let history = history::read_bytes(lines.join("\n").as_bytes()).unwrap();
        let answered: Vec<bool> = (by_kind(&history).iter())
            .map(|kind| kind.attempts[0].is_answered)
            .collect();
        assert_eq!(answered, [true, false]);
    }
}
