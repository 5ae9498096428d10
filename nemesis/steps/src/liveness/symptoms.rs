//! Tells stalls apart by their *symptoms*: the types of message and of output that the connected nodes keep repeating.
//!
//! Symptoms only suggest causes. One bug can have several sets of symptoms, and two bugs can have the same.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::content::Content;
use crate::trace::{LivenessCheck, Symptom, Trace};

/// The symptoms of the stalls that a search has found.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
pub(crate) struct KnownSymptoms(BTreeSet<u64>);

impl KnownSymptoms {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds the symptoms of a trace whose liveness check has passed its first span.
    pub(crate) fn add(&mut self, trace: &Trace) {
        self.0.extend(trace.symptom_hashes());
    }

    /// The first symptom of such a trace that no known stall has.
    pub(crate) fn first_new(&self, trace: &Trace) -> Option<Symptom> {
        let mut all = symptoms(trace).into_iter();
        all.find(|(hash, _)| !self.0.contains(hash)).map(|(_, it)| it)
    }
}

impl Trace {
    pub(crate) fn symptom_hashes(&self) -> impl Iterator<Item = u64> {
        symptoms(self).into_iter().map(|(hash, _)| hash)
    }
}

/// Each symptom with a hash that ignores nodes and numbers. Output comes first, because it often names the cause.
fn symptoms(trace: &Trace) -> Vec<(u64, Symptom)> {
    let Some(check) = &trace.liveness_check else {
        return Vec::new();
    };
    symptoms_until(trace, check, check.confirms_from.unwrap_or(trace.steps.len()))
}

/// Whether the stall in a quick check of a store resembles another stall: at least half of their symptoms are common. True
/// for all other findings. Binary messages do not count, because their types are only guesses.
pub(crate) fn has_same_symptoms(quick: &Trace, other: &Trace) -> bool {
    let readable = |trace: &Trace| {
        let check = trace
            .liveness_check
            .as_ref()
            .filter(|it| it.is_stall && trace.has_keys())?;
        // A quick check has only half a span.
        let end = check
            .confirms_from
            .map_or(trace.steps.len(), |it| check.first_step.midpoint(it));
        let is_binary = |text: &String| {
            trace
                .messages
                .iter()
                .any(|it| it.text.is_none() && it.hex.as_ref() == Some(text))
        };
        let mut all = symptoms_until(trace, check, end);
        all.retain(|(_, it)| !matches!(it, Symptom::Message { text, .. } if is_binary(text)));
        Some(BTreeSet::from_iter(all.into_iter().map(|(hash, _)| hash)))
    };
    let both = readable(quick).zip(readable(other));
    both.is_none_or(|(own, other)| 2 * own.intersection(&other).count() >= own.union(&other).count())
}

fn symptoms_until(trace: &Trace, check: &LivenessCheck, end: usize) -> Vec<(u64, Symptom)> {
    // By the second half of these steps, the nodes have settled into their routine.
    let steps = check.first_step.midpoint(end)..end;
    let name = |node: usize| trace.nodes[node].clone();
    // Complaints about the silent nodes belong to every check.
    let is_silent_node = |word: &str| {
        (0..trace.nodes.len()).any(|node| !check.nodes.contains(&node) && trace.nodes[node] == word)
    };
    let lines = trace.steps[steps.clone()].iter().flat_map(|step| &step.log);
    let output = lines
        .filter(|line| {
            check.nodes.contains(&line.node)
                && !line
                    .text
                    .split(|c: char| !c.is_alphanumeric())
                    .any(is_silent_node)
        })
        .map(|line| {
            let (node, text) = (name(line.node), line.text.clone());
            (Content::text(&text).type_hash(), Symptom::Output { node, text })
        });
    let arrivals = steps.filter_map(|step| trace.delivered(step));
    let messages = arrivals.map(|index| &trace.messages[index]).map(|message| {
        let text = message
            .shown()
            .cloned()
            .or(message.hex.clone())
            .unwrap_or_default();
        let node = name(message.from);
        (Content::of(message).type_hash(), Symptom::Message { node, text })
    });
    let mut messages = repeated(messages);
    if messages.is_empty() {
        messages.push((0, Symptom::Silence));
    }
    [repeated(output), messages].concat()
}

/// The second occurrence of each hash.
fn repeated(all: impl Iterator<Item = (u64, Symptom)>) -> Vec<(u64, Symptom)> {
    let mut counts = BTreeMap::new();
    all.filter(|(hash, _)| *counts.entry(*hash).and_modify(|count| *count += 1).or_insert(1) == 2)
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// A stall of n1 and n2, in which a message arrives in each of `count` steps, and a node prints a line.
    fn stall(count: usize, message: &str, (node, line): (usize, &str)) -> Trace {
        let step = |it| json!({"action": {"do": "deliver", "message": it}, "elapsed_ms": 0, "log": [{"node": node, "text": line}]});
        let message =
            |it| json!({"from": 0, "to": 1, "text": message, "bytes": 1, "sent": it, "fate": "held"});
        let trace = json!({
            "nodes": ["n1", "n2", "n3"], "key": 0, "is_violation": false, "calls": [],
            "steps": Vec::from_iter((0..count).map(step)),
            "messages": Vec::from_iter((0..count).map(message)),
            "progress_check": {"nodes": [0, 1], "first_step": 0, "span_ms": 1, "elapsed_ms": 1, "is_stall": true},
        });
        serde_json::from_value(trace).unwrap()
    }

    #[test]
    fn a_smaller_stall_needs_the_symptoms_of_the_original() {
        let of_store = |message, line| {
            let mut trace = stall(8, message, (1, line));
            trace.steps[0].action = crate::Action::Call {
                node: 0,
                operation: Default::default(),
            };
            trace
        };
        let original = of_store("SNAPSHOT 4", "installed 4");
        assert!(has_same_symptoms(
            &of_store("SNAPSHOT 2", "installed 2"),
            &original
        ));
        assert!(!has_same_symptoms(&of_store("VOTE 2", "campaigning"), &original));
    }

    #[test]
    fn only_repeated_words_of_connected_nodes_make_a_stall_new() {
        let mut known = KnownSymptoms::default();
        known.add(&stall(8, "APPEND 3 7", (1, "12:00:01 rejected index=7")));
        let new = |count, message, line| known.first_new(&stall(count, message, line));
        assert_eq!(new(8, "APPEND 5 90", (0, "12:30:15 rejected index=90")), None);
        assert_eq!(new(8, "APPEND 5 90", (2, "campaigning")), None);
        assert_eq!(new(8, "APPEND 5 90", (1, "cannot reach n3: timeout")), None);
        let [node, text] = ["n2", "installed"].map(str::to_owned);
        assert_eq!(
            new(8, "SNAPSHOT 4", (1, "installed")),
            Some(Symptom::Output { node, text })
        );
        let [node, text] = ["n1", "SNAPSHOT 4"].map(str::to_owned);
        assert_eq!(
            new(8, "SNAPSHOT 4", (1, "rejected index=1")),
            Some(Symptom::Message { node, text })
        );
        assert_eq!(new(2, "SNAPSHOT 4", (1, "installed")), Some(Symptom::Silence));
    }
}
