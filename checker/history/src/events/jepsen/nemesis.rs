//! Converts the messages of Jepsen's nemesis to faults, where that is possible without guessing.
//!
//! Jepsen writes two lines for each action: a request, and a completion that names the affected nodes. Three
//! kinds of fault are therefore known exactly:
//!
//! - a partition: `[:isolated {"n1" #{"n2"}}]` means that n1 drops packets from n2;
//! - killed processes: `{"n1" :killed}`;
//! - paused processes: `{"n1" :paused}`.
//!
//! All other messages are ignored: the meaning of `:start` or of a clock bump depends on the code of each
//! test.

use super::Event;
use crate::time::Clock;
use crate::{Fault, FaultNote, FaultStep, Note};
use serde_json::{Map, Value as Json};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Default)]
pub struct Nemesis {
    /// Function and time of the request that has not completed yet.
    requested: Option<(String, u64)>,
    /// The active faults, with their ids.
    active: Vec<(u32, Fault)>,
    faults: u32,
}

impl Nemesis {
    pub fn event(&mut self, event: &Event<'_>, time_ns: Option<u64>) -> Vec<(u64, Note)> {
        match self.requested.take() {
            Some((f, requested_ns)) if f == event.f => {
                // Without timestamps, faults cannot be placed on the clock.
                time_ns.map_or_else(Vec::new, |time_ns| self.completed(event, requested_ns, time_ns))
            }
            _ => {
                self.requested = Some((event.f.to_string(), time_ns.unwrap_or_default()));
                Vec::new()
            }
        }
    }

    /// Converts the time of a pending request, once the unit of timestamps is known.
    pub fn convert_time(&mut self, clock: Clock) {
        if let Some((_, requested_ns)) = &mut self.requested {
            *requested_ns = clock.integer(*requested_ns).unwrap_or_default();
        }
    }

    /// Handles the completion of an action that was requested at `requested_ns`.
    fn completed(&mut self, event: &Event<'_>, requested_ns: u64, time_ns: u64) -> Vec<(u64, Note)> {
        if let Some(fault) = parse_fault(&event.value) {
            self.faults += 1;
            let id = self.faults;
            let notes = vec![
                note(requested_ns, id, FaultStep::Requested, &fault),
                note(time_ns, id, FaultStep::Installed, &fault),
            ];
            self.active.push((id, fault));
            return notes;
        }
        let healed: Vec<(u32, Fault)> = self
            .active
            .extract_if(.., |(_, fault)| is_healed(fault, &event.value))
            .collect();
        let mut notes = Vec::new();
        for (step_ns, step) in [(requested_ns, FaultStep::Healing), (time_ns, FaultStep::Healed)] {
            notes.extend(healed.iter().map(|(id, fault)| note(step_ns, *id, step, fault)));
        }
        notes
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
    let all_are = |nodes: &[String], state: &str| {
        nodes_in_state(message, state).is_some_and(|healed| nodes.iter().all(|node| healed.contains(node)))
    };
    match fault {
        Fault::Partition { .. } => message.as_str() == Some("network-healed"),
        Fault::Kill { nodes, .. } => all_are(nodes, "started"),
        Fault::Pause { nodes } => all_are(nodes, "resumed"),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::super::ProcessId;
    use super::*;
    use crate::EventType;
    use serde_json::json;

    fn steps(nemesis: &mut Nemesis, time: u64, f: &'static str, value: Json) -> Vec<(u64, FaultStep)> {
        let event = Event {
            process: ProcessId::Name("nemesis".into()),
            kind: EventType::Info,
            f: f.into(),
            key: None,
            value,
            error: None,
            time: None,
            is_final: false,
            independent: None,
            redelivered: false,
            fields: Default::default(),
        };
        nemesis
            .event(&event, Some(time))
            .into_iter()
            .map(|(time, note)| match note {
                Note::Fault(note) => (time, note.step),
                other => panic!("{other:?}"),
            })
            .collect()
    }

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
    fn faults_are_requested_and_installed_and_healed() {
        let mut nemesis = Nemesis::default();
        let grudge = json!(["isolated", {"n1": ["n2"]}]);
        assert_eq!(steps(&mut nemesis, 1, "start-partition", json!("one")), []);
        assert_eq!(
            steps(&mut nemesis, 2, "start-partition", grudge),
            [(1, FaultStep::Requested), (2, FaultStep::Installed)]
        );
        assert_eq!(steps(&mut nemesis, 3, "kill", json!("one")), []);
        assert_eq!(steps(&mut nemesis, 4, "kill", json!({"n2": "killed"})).len(), 2);
        assert_eq!(steps(&mut nemesis, 5, "stop-partition", Json::Null), []);
        assert_eq!(
            steps(&mut nemesis, 6, "stop-partition", json!("network-healed")),
            [(5, FaultStep::Healing), (6, FaultStep::Healed)]
        );
        assert_eq!(steps(&mut nemesis, 7, "start", json!("all")), []);
        assert_eq!(
            steps(&mut nemesis, 8, "start", json!({"n1": "started"})),
            [],
            "n2 was killed"
        );
        assert_eq!(steps(&mut nemesis, 9, "start", json!("all")), []);
        assert_eq!(
            steps(
                &mut nemesis,
                10,
                "start",
                json!({"n1": "started", "n2": "started"})
            )
            .len(),
            2
        );
    }

    #[test]
    fn ambiguous_messages_are_ignored() {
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
