//! Converts the events of another tool's nemesis to actions, and to faults where that is possible without guessing.
//!
//! Jepsen writes two lines for each action: a request, and a completion that names the affected nodes. Three
//! kinds of fault are therefore known exactly:
//!
//! - a partition: `[:isolated {"n1" #{"n2"}}]` means that n1 drops packets from n2;
//! - killed processes: `{"n1" :killed}`;
//! - paused processes: `{"n1" :paused}`.
//!
//! The file does not say when a fault took effect between the two lines, so the fault lasts from its request until
//! its healing has completed. Other actions are not interpreted: the meaning of `:start` or of a clock bump depends
//! on the code of each test.

use super::Builder;
use crate::{Fault, FaultNote, FaultStep, History, NemesisAction, Note};
use serde_json::{Map, Value as Json};
use std::collections::{BTreeMap, BTreeSet};

pub struct NemesisEvent {
    pub(super) number: u32,
    /// In the unit of the builder's other times.
    pub(super) time: Option<u64>,
    f: String,
    value: Json,
}

impl Builder {
    /// Records the next event as an event of the nemesis. The caller has to [skip](Builder::skip_event) it.
    pub fn nemesis_event(&mut self, f: &str, value: Json, time: Option<u64>) {
        let (number, f) = (self.history.events as u32, f.to_owned());
        self.nemesis_events.push(NemesisEvent {
            number,
            time,
            f,
            value,
        });
    }
}

/// Adds the actions and faults to the complete history.
pub fn apply(history: &mut History, events: &[NemesisEvent]) {
    let mut last_id = crate::timeline::faults(history)
        .iter()
        .map(|it| it.id)
        .max()
        .unwrap_or(0);
    let mut active: Vec<(u32, Fault)> = Vec::new();
    let mut events = events.iter().peekable();
    while let Some(request) = events.next() {
        let is_known =
            |value: &Json| parse_fault(value).is_some() || active.iter().any(|(_, it)| is_healed(it, value));
        // Some tests write only one line for an action, so two lines are joined only if that loses nothing.
        let completes = |next: &&NemesisEvent| {
            let is_redundant = request.value.is_null() || request.value == next.value;
            next.f == request.f && (is_redundant || is_known(&next.value) && !is_known(&request.value))
        };
        let completion = events.next_if(completes).unwrap_or(request);
        let mut action = action(history, request, completion);
        if let Some(fault) = parse_fault(&completion.value) {
            last_id = last_id.wrapping_add(1);
            let steps = [FaultStep::Requested, FaultStep::Installed];
            history
                .notes
                .extend(steps.map(|step| note(action.start_ns, last_id, step, &fault)));
            action.faults.push(last_id);
            active.push((last_id, fault));
        }
        for (id, fault) in active.extract_if(.., |(_, fault)| is_healed(fault, &completion.value)) {
            let healing_ns = if fault.lasts_until_healed() {
                action.start_ns
            } else {
                action.end_ns
            };
            history
                .notes
                .push(note(healing_ns, id, FaultStep::Healing, &fault));
            history
                .notes
                .push(note(action.end_ns, id, FaultStep::Healed, &fault));
            action.faults.push(id);
        }
        history.setup.nemesis_actions.push(action);
    }
    history.notes.sort_by_key(|(time_ns, _)| *time_ns);
}

fn action(history: &History, request: &NemesisEvent, completion: &NemesisEvent) -> NemesisAction {
    // An event without a time gets the time of the last invocation before it.
    let time_ns = |event: &NemesisEvent| {
        let begun = history.operations.partition_point(|it| it.invoke < event.number);
        let previous = history.operations[..begun].last();
        event.time.unwrap_or(previous.map_or(0, |it| it.start_ns))
    };
    let position = |event: &NemesisEvent| history.setup.lines.position(event.number);
    NemesisAction {
        text: match &completion.value {
            Json::Null => request.f.clone(),
            value => format!("{} {value}", request.f),
        },
        start_ns: time_ns(request),
        end_ns: time_ns(completion),
        positions: position(request)
            .zip(position(completion))
            .map(<[usize; 2]>::from),
        faults: Vec::new(),
    }
}

fn note(time_ns: u64, id: u32, step: FaultStep, fault: &Fault) -> (u64, Note) {
    let note = FaultNote {
        id,
        step,
        fault: fault.clone(),
        felt: None,
        evidence: None,
    };
    (time_ns, Note::Fault(note))
}

/// The fault that a completed action has installed, from its message.
fn parse_fault(message: &Json) -> Option<Fault> {
    if let Some([Json::String(word), Json::Object(grudge)]) = message.as_array().map(Vec::as_slice) {
        return (word == "isolated").then(|| parse_partition(grudge)).flatten();
    }
    if let Some(nodes) = nodes_in_state(message, "killed") {
        return Some(Fault::Kill {
            nodes,
            power: false,
            flap: None,
            slow_start: None,
        });
    }
    nodes_in_state(message, "paused").map(|nodes| Fault::Pause { nodes })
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

/// The nodes of a message that maps every node to `state`.
fn nodes_in_state(message: &Json, state: &str) -> Option<Vec<String>> {
    let nodes = message.as_object().filter(|nodes| !nodes.is_empty())?;
    let is_match = nodes.values().all(|value| value.as_str() == Some(state));
    is_match.then(|| nodes.keys().cloned().collect())
}

fn is_healed(fault: &Fault, message: &Json) -> bool {
    let all_are = |nodes: &[String], state: &str| nodes.iter().all(|node| message[node] == state);
    match fault {
        Fault::Partition { .. } => message.as_str() == Some("network-healed"),
        Fault::Kill { nodes, .. } => all_are(nodes, "started"),
        Fault::Pause { nodes } => all_are(nodes, "resumed"),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_grudge_is_a_partition() {
        let grudge = json!(["isolated", {"n1": ["n2", "n3"], "n2": ["n1"], "n3": ["n1"]}]);
        let Some(Fault::Partition { sides, cut, .. }) = parse_fault(&grudge) else {
            panic!("not a partition");
        };
        assert_eq!(sides, [vec!["n2", "n3"], vec!["n1"]]);
        assert!(cut.contains(&("n2".into(), "n1".into())) && cut.len() == 4);
    }

    #[test]
    fn a_fault_lasts_from_its_request_until_it_is_healed_and_other_actions_keep_their_text() {
        let events = [
            ("start-partition", json!("one")),
            ("start-partition", json!(["isolated", {"n1": ["n2"]}])),
            ("kill", json!({"n2": "killed"})),
            ("stop-partition", json!(null)),
            ("stop-partition", json!("network-healed")),
            ("start", json!(null)),
            ("start", json!({"n1": "started"})),
            ("start", json!("all")),
            ("start", json!({"n1": "already-running", "n2": "started"})),
            ("unplug", json!("n1")),
            ("unplug", json!("n2")),
        ];
        let mut builder = Builder::default();
        for (time, (f, value)) in (1..).zip(events) {
            builder.nemesis_event(f, value, Some(time));
        }
        let history = builder.finish().unwrap().history;
        let faults = crate::timeline::faults(&history);
        let periods = Vec::from_iter(faults.iter().filter_map(|it| it.active_ns(u64::MAX)));
        assert_eq!(periods, [(1, 5), (3, 9)]);
        let others = history.nemesis_actions().iter().filter(|it| it.faults.is_empty());
        assert_eq!(
            Vec::from_iter(others.map(|it| it.text.as_str())),
            [r#"start {"n1":"started"}"#, r#"unplug "n1""#, r#"unplug "n2""#]
        );
    }

    #[test]
    fn ambiguous_messages_are_no_faults() {
        for value in [
            json!(null),
            json!("fully connected"),
            json!({"n1": "killed", "n2": "already dead"}),
            json!(["isolated", {"n1": "n2"}]),
            json!(["isolated", {}]),
            json!({}),
        ] {
            assert_eq!(parse_fault(&value), None, "{value}");
        }
    }
}
