//! Converts the events of another tool's nemesis to actions, and to faults where that is possible without guessing.
//!
//! Jepsen writes two lines for each action: a request, and a completion that names the affected nodes. The file does
//! not say when a fault took effect between the two lines, so the fault lasts from its request until its healing has
//! completed.
//!
//! Read next: `message` for the partitions, kills and pauses that are interpreted, `healing` for the other words that end them.

mod healing;
mod message;

use super::Builder;
use crate::{Fault, FaultNote, FaultStep, History, NemesisAction, Note};
use message::{Message, verb};
use serde_json::Value as Json;
use std::collections::BTreeSet;
use std::mem::discriminant;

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
    let functions = BTreeSet::from_iter(events.iter().map(|it| it.f.as_str()));
    // A `start` belongs either to a `kill` or to a `stop`.
    let start_restarts = |f: &str| {
        let has_opposite = |word: &str| functions.contains(f.replacen(verb(f), word, 1).as_str());
        has_opposite("kill") && (verb(f) == "restart" || !has_opposite("stop"))
    };
    let mut active: Vec<ActiveFault> = Vec::new();
    let mut events = events.iter().peekable();
    while let Some(request) = events.next() {
        let restarts = request.f == "start" && request.value == "all" || start_restarts(&request.f);
        let parse = |event: &NemesisEvent| Message::parse(&event.f, &event.value, restarts);
        // Some tests write only one line for an action. Two such lines have values of the same form.
        let completes = |next: &&NemesisEvent| {
            let is_redundant = request.value.is_null() || request.value == next.value;
            let has_other_form =
                !next.value.is_null() && discriminant(&request.value) != discriminant(&next.value);
            next.f == request.f
                && (is_redundant || parse(request).is_none() && (has_other_form || parse(next).is_some()))
        };
        let completion = events.next_if(completes).unwrap_or(request);
        let (mut action, message) = (action(history, request, completion), parse(completion));
        if let Some(Message::Installed(fault)) = &message {
            last_id = last_id.wrapping_add(1);
            let steps = [FaultStep::Requested, FaultStep::Installed];
            history
                .notes
                .extend(steps.map(|step| note(action.start_ns, last_id, step, fault)));
            action.faults.push(last_id);
            active.push(ActiveFault {
                id: last_id,
                fault: fault.clone(),
                function: request.f.clone(),
                healed_nodes: BTreeSet::new(),
            });
        }
        for ActiveFault { id, fault, .. } in
            active.extract_if(.., |it| it.heal(completion, message.as_ref(), restarts))
        {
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
        if message.is_none() && action.faults.is_empty() {
            action.unknown_until_ns = Some(action.end_ns);
        }
        history.nemesis_actions.push(action);
    }
    extend_unknown_effects(&mut history.nemesis_actions);
    history.notes.sort_by_key(|(time_ns, _)| *time_ns);
}

fn action(history: &History, request: &NemesisEvent, completion: &NemesisEvent) -> NemesisAction {
    // An event without a time gets the time of the last invocation before it.
    let time_ns = |event: &NemesisEvent| {
        let begun = history.operations.partition_point(|it| it.invoke < event.number);
        let previous = history.operations[..begun].last();
        event.time.unwrap_or(previous.map_or(0, |it| it.start_ns))
    };
    let position = |event: &NemesisEvent| history.lines.position(event.number);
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
        unknown_until_ns: None,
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

struct ActiveFault {
    id: u32,
    fault: Fault,
    /// The function that has installed the fault.
    function: String,
    healed_nodes: BTreeSet<String>,
}

impl ActiveFault {
    /// Applies a completed action, and returns whether the fault is over on all its nodes.
    fn heal(&mut self, completion: &NemesisEvent, message: Option<&Message>, restarts: bool) -> bool {
        let is_healing =
            message.is_none() && healing::ends(&self.fault, &self.function, completion, restarts);
        let (Fault::Kill { nodes, .. } | Fault::Pause { nodes }) = &self.fault else {
            return is_healing || message == Some(&Message::NetworkHealed);
        };
        match (&self.fault, message) {
            (Fault::Kill { .. }, Some(Message::Started(healed)))
            | (Fault::Pause { .. }, Some(Message::Resumed(healed))) => {
                self.healed_nodes.extend(healed.iter().cloned());
            }
            _ if is_healing => {
                let healed = nodes
                    .iter()
                    .filter(|node| healing::covers(&completion.value, node));
                self.healed_nodes.extend(healed.cloned());
            }
            _ => {}
        }
        nodes.iter().all(|node| self.healed_nodes.contains(node))
    }
}

/// Lets each uninterpreted action last until the next one whose name suggests a healing. Without such a healing, an
/// action stays active only if the file has healed the same function before.
fn extend_unknown_effects(actions: &mut [NemesisAction]) {
    let function = |action: &NemesisAction| action.text.split(' ').next().unwrap_or("").to_owned();
    let (mut open, mut healed) = (Vec::<&mut NemesisAction>::new(), BTreeSet::new());
    for action in actions.iter_mut().filter(|it| it.unknown_until_ns.is_some()) {
        if !healing::is_suggested_by(&function(action)) {
            open.push(action);
            continue;
        }
        for earlier in open.drain(..) {
            earlier.unknown_until_ns = Some(action.end_ns);
            healed.insert(function(earlier));
        }
    }
    for action in open.into_iter().filter(|it| healed.contains(&function(it))) {
        action.unknown_until_ns = Some(u64::MAX);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_grudge_is_a_partition() {
        let grudge = json!(["isolated", {"n1": ["n2", "n3"], "n2": ["n1"], "n3": ["n1"]}]);
        let Some(Message::Installed(Fault::Partition { sides, cut, .. })) =
            Message::parse("start", &grudge, false)
        else {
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
        let others = history
            .nemesis_actions
            .iter()
            .filter(|it| it.unknown_until_ns.is_some());
        assert_eq!(
            Vec::from_iter(others.map(|it| it.text.as_str())),
            [r#"unplug "n1""#, r#"unplug "n2""#]
        );
    }

    /// The faults and the uninterpreted actions of events in EDN, with the numbers of their first and last events.
    fn periods(script: &str) -> String {
        let mut builder = Builder::default();
        for (time, event) in (1..).zip(script.split("; ")) {
            let (f, value) = event.split_once(' ').unwrap();
            builder.nemesis_event(f, crate::syntax::edn::value::parse(value).unwrap(), Some(time));
        }
        let history = builder.finish().unwrap().history;
        let faults = crate::timeline::faults(&history);
        let known = faults
            .iter()
            .map(|it| (it.fault.kind(), it.active_ns(99).unwrap()));
        let actions = history.nemesis_actions.iter();
        let unknown = actions.filter_map(|it| Some(("?", (it.start_ns, it.unknown_until_ns?.min(99)))));
        Vec::from_iter(
            known
                .chain(unknown)
                .map(|(kind, (from, to))| format!("{kind} {from}-{to}")),
        )
        .join(", ")
    }

    #[test]
    fn the_usual_forms_of_jepsen_are_faults_with_an_end() {
        for (script, expected) in [
            (
                r#"kill :one; kill {"n1" ""}; start :all; start {"n1" :started}"#,
                "kill 1-4",
            ),
            (
                r#"kill ["a"]; kill {"a" nil}; start nil; start {"a" "", "b" ""}"#,
                "kill 1-4",
            ),
            (
                r#"kill-db {"n1" "Stopping", "n2" ""}; start-db {"n1" ""}; start-db {"n2" ""}"#,
                "kill 1-3",
            ),
            (
                r#"start {"n1" [:killed "db"]}; stop {"n1" [:restarted "db"]}; stop :not-started"#,
                "kill 1-2",
            ),
            (r#"start {"n1" :killed}; stop {"n1" ""}"#, "kill 1-2"),
            (
                r#"kill {"n1" :killed}; restart "n2"; revive-node ["n1"]"#,
                "kill 1-3, ? 2-2",
            ),
            (r#"kill {"n1" :killed}; start nil; start :done"#, "kill 1-3"),
            (r#"kill {"n1" :killed}; stop-partition :ok"#, "kill 1-99, ? 2-2"),
            (r#"pause {"n1" :paused}; unpause :all"#, "pause 1-2"),
            (r#"cut [:isolated {"n1" ["n2"]}]; heal nil"#, "partition 1-2"),
            (
                r#"cut [:isolated {"n1" ["n2"]}]; clear-partition :ok"#,
                "partition 1-2",
            ),
            (
                r#"cut [:isolated {"n1" ["n2"]}]; heal "permission denied""#,
                "partition 1-99, ? 2-2",
            ),
            (
                r#"cut [:isolated {"n1" ["n2"]}]; heal {:ok false}"#,
                "partition 1-99, ? 2-2",
            ),
            (r#"cut [:isolated {"n1" ["n2"]}]; cut-end :ok"#, "partition 1-2"),
            (
                r#"start [:isolated {"n1" ["n2"]}]; stop :healed"#,
                "partition 1-2",
            ),
            (
                r#"start [:isolated {"n1" ["n2"]}]; stop :timeout"#,
                "partition 1-99, ? 2-2",
            ),
            (
                r#"start [:isolated {"n1" ["n2"]}]; reset-clock :ok"#,
                "partition 1-99, ? 2-2",
            ),
            (
                r#"start nil; start {"n1" [:paused "db"]}; stop nil; stop {"n1" [:resumed "db"]}"#,
                "pause 1-4",
            ),
            (
                r#"pause {"n1" :signaled}; start :all; start {"n1" ""}; resume {"n1" ""}"#,
                "pause 1-4",
            ),
            (
                r#"start "Cut off {:n1 #{:n2}}"; stop "fully connected"; stop :network-healed"#,
                "partition 1-2",
            ),
            (
                r#"kill :primaries; kill {}; start :no-target; resume {"n1" ""}"#,
                "",
            ),
        ] {
            assert_eq!(periods(script), expected, "{script}");
        }
    }

    #[test]
    fn an_uninterpreted_action_stays_active_only_if_its_usual_healing_is_missing() {
        for (script, expected) in [
            (r#"bump :one; bump {"n1" 5}"#, "? 1-2"),
            (r#"kill {:node "n1"}; kill {"n1" :timeout}"#, "? 1-1, ? 2-2"),
            (
                r#"start {"n1" ""}; stop {"n1" ""}; start {"n1" ""}"#,
                "? 1-2, ? 2-2, ? 3-99",
            ),
        ] {
            assert_eq!(periods(script), expected, "{script}");
        }
    }

    #[test]
    fn ambiguous_messages_are_no_faults() {
        for value in [
            json!(null),
            json!({"n1": ""}),
            json!({"n1": "killed", "n2": "paused"}),
            json!(["isolated", {"n1": "n2"}]),
            json!(["isolated", {}]),
            json!({}),
        ] {
            assert_eq!(Message::parse("start", &value, false), None, "{value}");
        }
    }
}
