//! The meaning of the value with which an action of Jepsen's nemesis completes.
//!
//! The forms are from `jepsen.nemesis` and `jepsen.nemesis.combined`. Actions on processes return a map from each node
//! to the result of a function of the test: a word such as `:killed`, or just the output of a shell command.

use crate::Fault;
use crate::syntax::edn;
use serde_json::{Map, Value as Json};
use std::collections::{BTreeMap, BTreeSet};

/// What an action did.
#[derive(Debug, PartialEq)]
pub enum Message {
    Installed(Fault),
    NetworkHealed,
    Started(Vec<String>),
    Resumed(Vec<String>),
    /// The action had nothing to do, or only measured something.
    NoChange,
}

impl Message {
    /// `None` if the meaning depends on the code of the test. `start_restarts` is whether the function `start` starts
    /// processes in this file. In other files it starts a fault.
    pub fn parse(f: &str, value: &Json, start_restarts: bool) -> Option<Message> {
        let partition = |grudge: &Json| parse_partition(grudge.as_object()?).map(Message::Installed);
        match value {
            _ if matches!(f, "check-offsets" | "check-clock-offsets") => Some(Message::NoChange),
            Json::Array(words) => match words.as_slice() {
                [word, grudge] if word == "isolated" => partition(grudge),
                _ => None,
            },
            Json::String(text) => match text.as_str() {
                "network-healed" | "fully connected" => Some(Message::NetworkHealed),
                "not-started" | "no-target" => Some(Message::NoChange),
                _ if text.starts_with("nemesis already disrupting") => Some(Message::NoChange),
                _ => partition(&edn::parse_value(text.strip_prefix("Cut off ")?).ok()?),
            },
            Json::Object(results) => parse_results(results, Change::of_function(f, start_restarts)),
            _ => None,
        }
    }
}

/// The first word of a function such as `kill-primary`.
pub fn verb(f: &str) -> &str {
    f.split(['-', '_', ' ']).next().unwrap_or(f)
}

/// Whether a text looks like the name of a node, and not like a word.
pub fn is_host(text: &str) -> bool {
    text.contains(|it: char| it.is_ascii_digit() || it == '.')
}

/// Whether the result of an action says that the action has not worked.
pub fn is_failure(result: &Json) -> bool {
    const FAILURES: [&str; 13] = [
        "error",
        "fail",
        "exception",
        "timeout",
        "timed",
        "skip",
        "denied",
        "refused",
        "cannot",
        "could not",
        "unable",
        "unreachable",
        "false",
    ];
    let text = result.to_string().to_lowercase();
    FAILURES.iter().any(|word| text.contains(word))
}

/// A change of a node's process.
#[derive(Clone, Copy, PartialEq)]
enum Change {
    Kill,
    Start,
    Pause,
    Resume,
}

impl Change {
    fn of_function(f: &str, start_restarts: bool) -> Option<Change> {
        match verb(f) {
            "kill" => Some(Change::Kill),
            "pause" => Some(Change::Pause),
            "resume" => Some(Change::Resume),
            "start" | "restart" if start_restarts => Some(Change::Start),
            _ => None,
        }
    }

    /// The change that the result of a node names, or else the change that was requested.
    fn of_node(node: &str, result: &Json, requested: Option<Change>) -> Option<Change> {
        match result.get(0).unwrap_or(result).as_str() {
            Some("killed") => Some(Change::Kill),
            Some("started" | "restarted" | "already-running") => Some(Change::Start),
            Some("paused") => Some(Change::Pause),
            Some("resumed") => Some(Change::Resume),
            Some("" | "signaled") => requested,
            _ if result.is_null() => requested,
            _ => {
                // The keys of a map such as `{:node "n1"}` are no nodes.
                requested.filter(|_| is_host(node) && !is_failure(result))
            }
        }
    }
}

fn parse_results(results: &Map<String, Json>, requested: Option<Change>) -> Option<Message> {
    if results.is_empty() {
        return requested.map(|_| Message::NoChange);
    }
    let changed =
        |(node, result): (&String, &Json)| Some((node.clone(), Change::of_node(node, result, requested)?));
    let (nodes, changes): (Vec<String>, Vec<Change>) = results.iter().filter_map(changed).unzip();
    let change = changes
        .first()
        .filter(|first| changes.iter().all(|it| it == *first))?;
    Some(match change {
        Change::Kill => Message::Installed(Fault::Kill {
            nodes,
            power: false,
            flap: None,
            slow_start: None,
        }),
        Change::Pause => Message::Installed(Fault::Pause { nodes }),
        Change::Start => Message::Started(nodes),
        Change::Resume => Message::Resumed(nodes),
    })
}

/// Parses a grudge, Jepsen's map from each node to the nodes whose packets it drops. Nodes that drop packets
/// from the same nodes are on the same side.
fn parse_partition(grudge: &Map<String, Json>) -> Option<Fault> {
    let mut dropped_by: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (node, senders) in grudge {
        let senders = senders.as_array()?.iter().map(Json::as_str);
        let senders: BTreeSet<&str> = senders.collect::<Option<_>>()?;
        // Nodes without an entry in the grudge are on a side, too.
        for sender in &senders {
            dropped_by.entry(*sender).or_default();
        }
        dropped_by.entry(node.as_str()).or_default().extend(senders);
    }
    let mut sides: BTreeMap<&BTreeSet<&str>, Vec<String>> = BTreeMap::new();
    let mut cut = Vec::new();
    for (node, senders) in &dropped_by {
        sides.entry(senders).or_default().push((*node).to_owned());
        for sender in senders {
            cut.push(((*sender).to_owned(), (*node).to_owned()));
        }
    }
    if cut.is_empty() {
        return None;
    }
    Some(Fault::Partition {
        shape: "isolated".to_owned(),
        sides: sides.into_values().collect(),
        cut,
        flap: None,
    })
}
