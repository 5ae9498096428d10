//! Finds snapshots in a trace, by the words of messages and log lines.
//!
//! A word that a program also uses before its first write has succeeded is no sign: a message may have an empty field for
//! a snapshot, and a status line its index. A snapshot without any of these words is overlooked, and so counts as not tested.

use crate::trace::{LogLine, MemberStep, Trace};

/// The beginnings of words for a snapshot in a message, and in a log line.
const IN_MESSAGES: [&str; 3] = ["snap", "install", "checkpoint"];
const IN_LOGS: [&str; 3] = ["snapshot", "compact", "checkpoint"];
/// With one of these, a log line is about the snapshot of another node.
const RECEIPTS: [&str; 4] = ["install", "restor", "receiv", "appl"];

pub(crate) struct SnapshotSigns<'a> {
    trace: &'a Trace,
    /// The words of [`IN_MESSAGES`] that ordinary messages lack.
    words: Vec<&'static str>,
    /// The letters of the ordinary log lines that mention a snapshot.
    routine: Vec<String>,
}

impl<'a> SnapshotSigns<'a> {
    pub(crate) fn new(trace: &'a Trace) -> SnapshotSigns<'a> {
        let successes = trace.calls.iter().filter(|call| call.is_ok());
        let end = successes
            .filter_map(|call| call.ended)
            .min()
            .unwrap_or(trace.steps.len());
        let is_ordinary = |word: &str| {
            (0..end)
                .flat_map(|step| trace.sent_in(step))
                .any(|it| mentions(it.text.as_deref(), &[word]))
        };
        let lines = trace.steps[..end].iter().flat_map(|step| &step.log);
        SnapshotSigns {
            trace,
            words: IN_MESSAGES
                .into_iter()
                .filter(|word| !is_ordinary(word))
                .collect(),
            routine: lines
                .filter(|it| mentions(Some(&it.text), &IN_LOGS))
                .map(letters)
                .collect(),
        }
    }

    /// The node that gets a snapshot in a step.
    pub(crate) fn receiver(&self, step: usize) -> Option<usize> {
        let message = &self.trace.messages[self.trace.delivered(self.trace.input_step(step))?];
        let is_receipt = |line: &LogLine| line.node == message.to && mentions(Some(&line.text), &RECEIPTS);
        (mentions(message.text.as_deref(), &self.words) || self.lines(step).any(is_receipt))
            .then_some(message.to)
    }

    /// The nodes that send or log a snapshot in a step.
    pub(crate) fn owners(&self, step: usize) -> impl Iterator<Item = usize> {
        let sent = self
            .trace
            .sent_in(step)
            .filter(|it| mentions(it.text.as_deref(), &self.words));
        sent.map(|it| it.from)
            .chain(self.lines(step).map(|line| line.node))
    }

    fn lines(&self, step: usize) -> impl Iterator<Item = &LogLine> {
        // A node that starts may only be looking for a snapshot.
        let starts = self.trace.is_restart(step)
            || self
                .trace
                .operator_call(step)
                .is_some_and(|it| it.request.name == MemberStep::Join.name());
        let lines = self.trace.steps[step].log.iter();
        lines.filter(move |line| {
            !starts && mentions(Some(&line.text), &IN_LOGS) && !self.routine.contains(&letters(line))
        })
    }
}

fn mentions(text: Option<&str>, words: &[&str]) -> bool {
    let text = text.unwrap_or_default().to_ascii_lowercase();
    words.iter().any(|word| text.contains(word))
}

fn letters(line: &LogLine) -> String {
    line.text.chars().filter(|it| it.is_alphabetic()).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Whether the second of two deliveries, each with a message and a log line, is taken for a snapshot.
    fn is_snapshot(deliveries: [(&str, &str); 2]) -> bool {
        let steps = [0, 1].map(|it| {
            json!({"action": {"do": "deliver", "message": it}, "elapsed_ms": 0, "log": [{"node": 1, "text": deliveries[it].1}]})
        });
        let messages = [0, 1].map(|it| json!({"from": 0, "to": 1, "text": deliveries[it].0, "bytes": 1, "sent": it, "fate": "held"}));
        let write =
            json!({"node": 0, "function": "write", "started": 0, "ended": 1, "outcome": {"ok": null}});
        let trace = json!({"nodes": [], "key": 0, "steps": steps, "messages": messages, "calls": [write], "is_violation": false});
        SnapshotSigns::new(&serde_json::from_value(trace).unwrap())
            .receiver(1)
            .is_some()
    }

    #[test]
    fn only_words_that_are_not_routine_show_a_snapshot() {
        assert!(is_snapshot([("Append", ""), ("MsgSnap", "")]));
        assert!(is_snapshot([
            ("3 snapshot: null", ""),
            ("7 snapshot: 1", "Restored snapshot 100")
        ]));
        assert!(!is_snapshot([("3 snapshot: null", ""), ("4 snapshot: null", "")]));
        assert!(!is_snapshot([
            ("", "applied 0, snapshot 0"),
            ("", "applied 9, snapshot 0")
        ]));
        assert!(!is_snapshot([("Append", ""), ("Append", "taking a snapshot")]));
    }
}
