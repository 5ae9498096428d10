//! Maelstrom's workloads: the request for each function, and the outcomes of its responses.
//!
//! The `kafka` client is stateful; see `consumer`.

use super::{Topology, is_definite, object};
use crate::{Completion, CompletionKind, ParseError, parse_error};
use history::text::visible;
use history::transaction::Action;
use serde_json::{Map, Value, json};
use std::str::FromStr;

/// A Maelstrom workload that has a checker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Workload {
    /// Nodes echo the request's payload.
    Echo,
    /// Linearizable registers with compare-and-set.
    LinKv,
    /// Unique IDs.
    UniqueIds,
    /// Elements that spread to all nodes, from neighbour to neighbour.
    Broadcast,
    /// A grow-only set.
    GSet,
    /// A grow-only counter.
    GCounter,
    /// A counter with increments and decrements.
    PnCounter,
    /// Append-only logs, polled by offset.
    Kafka,
    /// Transactions on registers.
    TxnRwRegister(Isolation),
    /// Transactions on lists.
    TxnListAppend,
}

/// Isolation level of transactions on registers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Isolation {
    /// Reads may return uncommitted values.
    ReadUncommitted,
    /// Reads return committed values.
    ReadCommitted,
    /// Any other level, which is passed to the checker separately.
    Other,
}

impl Isolation {
    /// The levels that have a dedicated checker, by their names in Maelstrom.
    pub const ALL: [(&str, Isolation); 2] = [
        ("read-uncommitted", Isolation::ReadUncommitted),
        ("read-committed", Isolation::ReadCommitted),
    ];
}

/// Length limit of an error text, in characters.
const TEXT_CHARS_MAX: usize = 200;
/// The expected form of a transaction, for errors.
const TRANSACTION: &str = "list of [f, key, value]";

impl Workload {
    /// All workloads.
    pub const ALL: [Workload; 10] = [
        Workload::Echo,
        Workload::LinKv,
        Workload::UniqueIds,
        Workload::Broadcast,
        Workload::GSet,
        Workload::GCounter,
        Workload::PnCounter,
        Workload::Kafka,
        Workload::TxnRwRegister(Isolation::ReadCommitted),
        Workload::TxnListAppend,
    ];

    /// Maelstrom's name of the workload.
    pub fn name(self) -> &'static str {
        match self {
            Workload::Echo => "echo",
            Workload::LinKv => "lin-kv",
            Workload::UniqueIds => "unique-ids",
            Workload::Broadcast => "broadcast",
            Workload::GSet => "g-set",
            Workload::GCounter => "g-counter",
            Workload::PnCounter => "pn-counter",
            Workload::Kafka => "kafka",
            Workload::TxnRwRegister(_) => "txn-rw-register",
            Workload::TxnListAppend => "txn-list-append",
        }
    }

    /// The functions that clients call.
    pub fn functions(self) -> &'static [&'static str] {
        match self {
            Workload::Echo => &["echo"],
            Workload::Kafka => &["send", "poll", "assign"],
            Workload::TxnRwRegister(_) | Workload::TxnListAppend => &["txn"],
            Workload::LinKv => &["read", "write", "cas"],
            Workload::UniqueIds => &["generate"],
            Workload::Broadcast | Workload::GSet | Workload::GCounter | Workload::PnCounter => {
                &["add", "read"]
            }
        }
    }

    /// The message that tells nodes their neighbours, after `init`. Only `broadcast` has one.
    pub fn topology_message(self, nodes: &[String], topology: Topology) -> Option<Map<String, Value>> {
        if self != Workload::Broadcast {
            return None;
        }
        let neighbours = topology.neighbours(nodes);
        Some(object(json!({"type": "topology", "topology": neighbours})))
    }

    /// The body of a request, without `msg_id`. `argument` has the same form as in the history, such as
    /// `[old, new]` for a `cas`. For `kafka`, use [`super::Consumer`] instead.
    pub fn request(self, function: &str, key: &str, argument: &Value) -> Map<String, Value> {
        // Keys are numbers in Maelstrom.
        let key = key
            .parse::<u64>()
            .map_or_else(|_| json!(key), |number| json!(number));
        let kind = self.request_type(function);
        object(match (self, kind) {
            (Workload::LinKv, "write") => json!({"type": kind, "key": key, "value": argument}),
            (Workload::LinKv, "cas") => {
                json!({"type": kind, "key": key, "from": argument[0], "to": argument[1]})
            }
            (Workload::LinKv, _) => json!({"type": kind, "key": key}),
            (Workload::Echo, _) => json!({"type": kind, "echo": argument}),
            (Workload::TxnRwRegister(_) | Workload::TxnListAppend, _) => {
                json!({"type": kind, "txn": argument})
            }
            (Workload::Broadcast, "broadcast") => json!({"type": kind, "message": argument}),
            (Workload::GSet, "add") => json!({"type": kind, "element": argument}),
            (Workload::GCounter | Workload::PnCounter, "add") => json!({"type": kind, "delta": argument}),
            _ => json!({"type": kind}),
        })
    }

    /// The message type of a request.
    fn request_type(self, function: &str) -> &'static str {
        match (self, function) {
            (Workload::LinKv, "write") => "write",
            (Workload::LinKv, "cas") => "cas",
            (Workload::UniqueIds, _) => "generate",
            (Workload::Echo, _) => "echo",
            (Workload::TxnRwRegister(_) | Workload::TxnListAppend, _) => "txn",
            (Workload::Broadcast, "add") => "broadcast",
            (Workload::GSet | Workload::GCounter | Workload::PnCounter, "add") => "add",
            _ => "read",
        }
    }

    /// Interprets the body of a response. Accepts any body; the result's size is bounded by the body's size.
    pub fn judge(self, function: &str, body: &Map<String, Value>) -> Completion {
        let kind = body.get("type").and_then(Value::as_str).unwrap_or_default();
        if kind == "error" {
            return self.judge_error(function, body);
        }
        let request = self.request_type(function);
        if kind != format!("{request}_ok") {
            let kind = visible(kind, TEXT_CHARS_MAX);
            return Completion::unknown(format!("a `{request}` was answered with `{kind}`"));
        }
        let (field, is_valid, expected): (_, fn(&Value) -> bool, _) = match (self, function) {
            // An echo without its payload is a wrong result rather than an unknown outcome, so the checker
            // must see it.
            (Workload::Echo, _) => {
                return Completion::ok(Some(body.get("echo").cloned().unwrap_or_default()));
            }
            (Workload::TxnRwRegister(_), _) => ("txn", |txn| is_transaction(txn, Action::Write), TRANSACTION),
            (Workload::TxnListAppend, _) => ("txn", |txn| is_transaction(txn, Action::Append), TRANSACTION),
            (Workload::LinKv, "read") => ("value", |_| true, "value"),
            (Workload::UniqueIds, _) => ("id", |id| !id.is_null(), "id"),
            (Workload::Broadcast, "read") => ("messages", Value::is_array, "list"),
            (Workload::GSet, "read") => ("value", Value::is_array, "list"),
            (Workload::GCounter | Workload::PnCounter, "read") => ("value", Value::is_i64, "integer"),
            _ => return Completion::ok(None),
        };
        match body.get(field).filter(|value| is_valid(value)) {
            Some(value) => Completion::ok(Some(value.clone())),
            None => Completion::unknown(format!("the `{kind}` has no {expected} in `{field}`")),
        }
    }

    /// Interprets a response of type `error`.
    pub(super) fn judge_error(self, function: &str, body: &Map<String, Value>) -> Completion {
        let Some(code) = body.get("code").and_then(Value::as_u64) else {
            return Completion::unknown("an error without a code".to_owned());
        };
        // A read of a missing key succeeds: its result is null.
        if (self, function, code) == (Workload::LinKv, "read", 20) {
            return Completion::ok(Some(Value::Null));
        }
        let text = body.get("text").and_then(Value::as_str).unwrap_or_default();
        let error = format!("error {code} {}", visible(text, TEXT_CHARS_MAX));
        // Clients never expect a missing key, so error 20 is a mismatch too.
        let kind = if matches!((self, function, code), (Workload::LinKv, "cas", 20 | 22)) {
            CompletionKind::Mismatch
        } else if is_definite(code) {
            CompletionKind::Fail
        } else {
            CompletionKind::Info
        };
        Completion::not_ok(kind, error.trim_end().to_owned())
    }
}

/// Whether a value is a list of steps that are all reads or this update.
fn is_transaction(value: &Value, update: Action) -> bool {
    let is_step = |step| Action::of(step).is_some_and(|action| action == Action::Read || action == update);
    value.as_array().is_some_and(|steps| steps.iter().all(is_step))
}

impl FromStr for Workload {
    type Err = ParseError;

    fn from_str(name: &str) -> Result<Workload, ParseError> {
        let mut all = Workload::ALL.into_iter();
        if let Some(workload) = all.find(|workload| workload.name() == name) {
            return Ok(workload);
        }
        let names = Workload::ALL.map(Workload::name).join(", ");
        Err(parse_error!(
            "unknown Maelstrom workload `{}`; expected one of {names}",
            visible(name, 60)
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn judge(workload: Workload, function: &str, body: Value) -> (CompletionKind, Option<Value>) {
        let completion = workload.judge(function, &object(body));
        (completion.kind, completion.value)
    }

    #[test]
    fn only_the_expected_response_is_ok() {
        let read = |body| judge(Workload::LinKv, "read", body);
        assert_eq!(
            read(json!({"type": "read_ok", "value": 3})),
            (CompletionKind::Ok, Some(json!(3)))
        );
        assert_eq!(
            read(json!({"type": "error", "code": 20})),
            (CompletionKind::Ok, Some(Value::Null))
        );
        assert_eq!(read(json!({"type": "write_ok"})).0, CompletionKind::Info);
        assert_eq!(read(json!({"type": "read_ok"})).0, CompletionKind::Info);
        assert_eq!(read(json!({})).0, CompletionKind::Info);
    }

    #[test]
    fn only_definite_errors_are_failures() {
        let cas = |code| judge(Workload::LinKv, "cas", json!({"type": "error", "code": code})).0;
        assert_eq!([20, 22].map(cas), [CompletionKind::Mismatch; 2]);
        assert_eq!([11, 14, 30].map(cas), [CompletionKind::Fail; 3]);
        assert_eq!([0, 13, 1001].map(cas), [CompletionKind::Info; 3]);
        assert_eq!(
            judge(Workload::LinKv, "cas", json!({"type": "error"})).0,
            CompletionKind::Info
        );
    }

    #[test]
    fn a_response_with_a_value_of_the_wrong_type_is_not_ok() {
        let counter = |value| {
            judge(
                Workload::PnCounter,
                "read",
                json!({"type": "read_ok", "value": value}),
            )
            .0
        };
        assert_eq!(
            (counter(json!(-3)), counter(json!("3")), counter(json!(0.5))),
            (CompletionKind::Ok, CompletionKind::Info, CompletionKind::Info)
        );
        let set = |value| judge(Workload::GSet, "read", json!({"type": "read_ok", "value": value})).0;
        assert_eq!(
            (set(json!([1])), set(json!({"1": 1}))),
            (CompletionKind::Ok, CompletionKind::Info)
        );
    }

    #[test]
    fn an_unknown_workload_error_lists_the_known_workloads() {
        let error = "linkv".parse::<Workload>().unwrap_err();
        assert!(
            error.to_string().starts_with("unknown Maelstrom workload"),
            "{error}"
        );
        assert!(
            error.to_string().contains("txn-rw-register, txn-list-append"),
            "{error}"
        );
        for workload in Workload::ALL {
            assert_eq!(workload.name().parse::<Workload>(), Ok(workload));
        }
    }

    #[test]
    fn an_echo_without_its_text_is_ok_with_a_wrong_value() {
        let echo = |body| judge(Workload::Echo, "echo", body);
        assert_eq!(
            echo(json!({"type": "echo_ok", "echo": "a"})),
            (CompletionKind::Ok, Some(json!("a")))
        );
        assert_eq!(
            echo(json!({"type": "echo_ok"})),
            (CompletionKind::Ok, Some(Value::Null))
        );
    }

    #[test]
    fn a_transaction_returns_its_steps() {
        let workload = Workload::TxnRwRegister(Isolation::ReadCommitted);
        let txn = |txn| judge(workload, "txn", json!({"type": "txn_ok", "txn": txn})).0;
        assert_eq!(txn(json!([["r", 1, null], ["w", 2, 3]])), CompletionKind::Ok);
        for invalid in [json!(null), json!([["r", 1]]), json!([["append", 1, 2]])] {
            assert_eq!(txn(invalid.clone()), CompletionKind::Info, "{invalid}");
        }
        let lists = json!({"type": "txn_ok", "txn": [["append", 1, 2], ["r", 1, [2]]]});
        assert_eq!(judge(Workload::TxnListAppend, "txn", lists).0, CompletionKind::Ok);
    }
}
