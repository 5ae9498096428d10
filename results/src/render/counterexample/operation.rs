//! An operation in the layout of a counterexample, and the words for its call.

use crate::document::{CoreRow, ViolationRow};
use crate::text::operation::returns_nothing;
use crate::text::{beside, transaction, visible};

/// Why an operation is listed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// The proof needs the operation, and refers to it by its letter.
    Member,
    /// The operation wrote a value that a member returned, or set the state that the members contradict.
    Source,
}

/// A listed operation.
#[derive(Clone)]
pub struct OperationLine<'a> {
    pub row: &'a CoreRow,
    pub role: Role,
    /// The letter. Empty for a [`Role::Source`].
    pub label: String,
    pub node: Option<String>,
    /// `31.362 – 31.406 s`. Empty if the history has no times.
    pub when: String,
    /// `lines 2603, 2604`. Empty for a stored run.
    pub position: String,
    /// `propose(42) → 42`
    pub call: String,
}

impl<'a> OperationLine<'a> {
    /// The times and the position, as far as they are known.
    pub fn when_and_where(&self) -> String {
        let separator = if self.when.is_empty() || self.position.is_empty() {
            ""
        } else {
            ", "
        };
        format!("{}{separator}{}", self.when, self.position)
    }

    pub(super) fn new(row: &'a CoreRow, violation: &ViolationRow) -> OperationLine<'a> {
        OperationLine {
            row,
            role: if row.label.is_empty() {
                Role::Source
            } else {
                Role::Member
            },
            label: visible(&row.label, 10),
            node: row.node.as_ref().map(|node| visible(node, 40)),
            when: violation.interval(row.start_ns, row.end_ns),
            position: row.position.as_ref().map(ToString::to_string).unwrap_or_default(),
            call: call(row, violation),
        }
    }
}

/// Formats an operation of a violation: `propose(42) → 42`. Long values are shortened so that they still
/// differ from the other operations' values.
fn call(member: &CoreRow, violation: &ViolationRow) -> String {
    if let Some(call) = transaction_call(member) {
        return call;
    }
    let value = |json: &serde_json::Value| {
        // Allow more room for objects: a reader needs all account balances to see the total.
        let chars_max = if json.is_object() { 80 } else { 40 };
        let text = json.to_string();
        if text.len() <= chars_max {
            return visible(&text, chars_max);
        }
        let members = violation.shown().iter();
        let others = members.flat_map(|member| [member.input.to_string(), member.output.to_string()]);
        let others: Vec<String> = others.collect();
        beside(&text, others.iter().map(String::as_str), chars_max)
    };
    let function = visible(&member.f, 20);
    let invocation = if member.input.is_null() {
        function
    } else {
        format!("{function}({})", value(&member.input))
    };
    let invocation = match &member.key {
        Some(key) => format!("{invocation} on {}", value(key)),
        None => invocation,
    };
    let result = match member.kind.as_str() {
        _ if !member.answer_counts => "(any result)".to_owned(),
        "ok" if member.output.is_null() && returns_nothing(&member.f) => return invocation,
        "ok" if member.output.is_null() => visible(&violation.nothing, 20),
        "ok" => value(&member.output),
        "fail" => match &member.error {
            Some(error) => format!("failed: {}", visible(error, 140)),
            None => "failed".to_owned(),
        },
        _ => "?".to_owned(),
    };
    format!("{invocation} → {result}")
}

/// Formats a transaction: `append x 5, r y [1,2]`. `None` for other operations.
fn transaction_call(member: &CoreRow) -> Option<String> {
    let (steps, end) = match member.kind.as_str() {
        "ok" => (&member.output, ""),
        "fail" => (&member.input, " → failed"),
        _ => (&member.input, " → ?"),
    };
    let steps = transaction(steps, 80).filter(|_| member.f == "txn")?;
    Some(format!("{}{end}", visible(&steps, 80)))
}
