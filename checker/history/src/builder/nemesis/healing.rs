//! Recognises the end of a fault by the name of an action, because each test chooses the results of its actions freely.

use super::NemesisEvent;
use super::message::{is_failure, is_host};
use crate::Fault;
use serde_json::Value as Json;

/// These words end whichever fault the rest of the name refers to.
const ENDINGS: [&str; 12] = [
    "stop", "end", "heal", "reset", "recover", "restore", "repair", "fix", "undo", "remove", "clear", "lift",
];
/// These words say nothing about the kind of a fault.
const NEUTRAL: [&str; 10] = [
    "start", "begin", "all", "fault", "faults", "node", "nodes", "db", "process", "nemesis",
];

const NETWORK_NOUNS: [&str; 6] = ["partition", "partitions", "network", "net", "link", "links"];
const RECONNECTS: [&str; 5] = ["heal", "mend", "reconnect", "rejoin", "unpartition"];
const RESTARTS: [&str; 3] = ["restart", "revive", "recover"];
const RESUMES: [&str; 4] = ["resume", "unpause", "continue", "unfreeze"];

fn words(function: &str) -> Vec<String> {
    function.split(['-', '_', ' ']).map(str::to_lowercase).collect()
}

/// Whether the name of a function suggests the end of some fault.
pub fn is_suggested_by(function: &str) -> bool {
    let known = [&ENDINGS[..], &RECONNECTS, &RESTARTS, &RESUMES].concat();
    // To remove a node, or to clear its data, is a fault.
    words(function)
        .iter()
        .any(|it| it != "remove" && it != "clear" && known.contains(&it.as_str()))
}

/// Whether an action ends a fault that `installer` has begun. `restarts` is whether its function starts processes.
pub fn ends(fault: &Fault, installer: &str, action: &NemesisEvent, restarts: bool) -> bool {
    let (verbs, nouns): (&[&str], &[&str]) = match fault {
        Fault::Kill { .. } => (&RESTARTS, &["kill"]),
        Fault::Pause { .. } => (&RESUMES, &["pause"]),
        _ => (&RECONNECTS, &NETWORK_NOUNS),
    };
    let (name, installer_name) = (words(&action.f), words(installer));
    let has = |known: &[&str]| name.iter().any(|it| known.contains(&it.as_str()));
    let is_about_fault = |it: &String| nouns.contains(&it.as_str()) || installer_name.contains(it);
    let is_neutral = |it: &String| NEUTRAL.contains(&it.as_str());
    let is_verb = |it: &String| ENDINGS.contains(&it.as_str()) || verbs.contains(&it.as_str());
    let is_opposite = installer
        .strip_prefix("start")
        .is_some_and(|rest| action.f == format!("stop{rest}"));
    let names_fault = name
        .iter()
        .any(|it| !is_neutral(it) && !is_verb(it) && is_about_fault(it));
    let has_no_other_topic = name
        .iter()
        .all(|it| is_neutral(it) || is_verb(it) || is_about_fault(it));
    let is_meant = is_opposite
        || restarts && name[0] == "start" && matches!(fault, Fault::Kill { .. })
        || has_no_other_topic && (has(verbs) || has(&ENDINGS) && names_fault);
    // A map has a result for each node, but a partition ends only as a whole.
    let is_by_node = action.value.is_object() && matches!(fault, Fault::Kill { .. } | Fault::Pause { .. });
    is_meant && action.f != installer && (is_by_node || !is_failure(&action.value))
}

/// Whether the result of a healing applies to a node: it names that node, or no node at all.
pub fn covers(result: &Json, node: &str) -> bool {
    let texts = match result {
        Json::Object(results) if results.contains_key(node) => return !is_failure(&results[node]),
        Json::Object(results) => {
            let values = results.values().filter_map(Json::as_str);
            results.keys().map(String::as_str).chain(values).collect()
        }
        Json::Array(values) => values.iter().filter_map(Json::as_str).collect(),
        value => Vec::from_iter(value.as_str()),
    };
    texts.contains(&node) || !texts.iter().any(|it| is_host(it)) && !result.is_object()
}
