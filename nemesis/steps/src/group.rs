//! Sorts findings into groups of *similar* findings, for a run and for a campaign.
//!
//! The rule sees only symptoms, so it proves nothing about causes: one bug can fill several groups, and one group can hold
//! two bugs. It prefers the first mistake, because the second hides a bug.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::content::Content;
use crate::trace::{Action, Finding, MemberStep, OtherFinding, Symptom, Trace};

/// The features of a finding that decide its group. The texts come from the tested system: escape them.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", tag = "kind")]
#[schemars(rename = "FindingSignature")]
pub enum Signature {
    /// The checker rejects the calls, or two lines of output disagree.
    Violation {
        /// The code of the violation, before any final reads.
        code: String,
        /// For a disagreement, the pattern of `[[node.agreement]]`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pattern: Option<String>,
        /// The rare events that the round has had.
        circumstances: BTreeSet<Circumstance>,
    },
    /// A node exits, or cannot start again.
    Crash {
        /// How the program ended, and the line that says why, without numbers.
        text: String,
        /// The kind of the last step.
        last_step: StepKind,
        /// If the program has not said why it ended, and the last step delivered a message: a hash of that message's type.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        message_type: Option<String>,
    },
    /// A liveness check fails.
    Stall {
        /// A hash for each type of message and of output that the nodes repeat.
        symptoms: BTreeSet<String>,
    },
}

/// An event that takes a program into code that other rounds never run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Circumstance {
    /// The operator has asked to remove a member.
    Removal,
    /// The operator has sent another request about a member, such as a transfer of the leadership.
    Transfer,
    /// The harness has held a sync or a change of a file.
    HeldSave,
}

/// What a step does, without its node and its message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum StepKind {
    /// A client sends a request.
    Call,
    /// The operator sends a request, or starts a new member.
    Operate,
    /// A message arrives.
    Deliver,
    /// A message is copied or lost.
    Network,
    /// Timers fire.
    Wait,
    /// A node is killed or loses power, and restarts.
    Restart,
    /// A save is held or completes.
    Save,
}

impl StepKind {
    fn of(action: &Action) -> StepKind {
        match action {
            Action::Propose { .. } | Action::Read { .. } | Action::Call { .. } | Action::Fill { .. } => {
                StepKind::Call
            }
            Action::Operate { .. } => StepKind::Operate,
            Action::Deliver { .. } => StepKind::Deliver,
            Action::Duplicate { .. } | Action::Drop { .. } => StepKind::Network,
            Action::Wait { .. } => StepKind::Wait,
            Action::Crash { .. } | Action::DeliverAndCutPower { .. } => StepKind::Restart,
            Action::Hold { .. } | Action::Complete { .. } => StepKind::Save,
        }
    }
}

impl Signature {
    /// `code` is the code of the round's violation.
    pub fn of_violation(trace: &Trace, code: &str) -> Signature {
        let mut requests = trace.operator_calls.iter().map(|call| &call.request);
        let events = [
            (Circumstance::Removal, trace.has_removals()),
            (
                Circumstance::Transfer,
                requests.any(|it| it.member.is_some() && MemberStep::named(&it.name).is_none()),
            ),
            (
                Circumstance::HeldSave,
                trace.holds.iter().any(|hold| hold.held.is_some()),
            ),
        ];
        let present = events.into_iter().filter(|(_, is_present)| *is_present);
        Signature::Violation {
            code: code.to_owned(),
            pattern: trace.disagreement.as_ref().map(|it| it.pattern.clone()),
            circumstances: present.map(|(circumstance, _)| circumstance).collect(),
        }
    }

    /// `ending` describes the exit status or the signal of the round's exit.
    pub fn of_crash(trace: &Trace, ending: &str) -> Signature {
        let reason = trace.exit.as_ref().map_or("", |exit| &exit.signature);
        let last = trace.steps.last();
        Signature::Crash {
            text: format!("{ending}{reason}"),
            last_step: last.map_or(StepKind::Restart, |step| StepKind::of(&step.action)),
            // All segmentation faults have the same text.
            message_type: if reason.is_empty() {
                last_message_type(trace).map(hexadecimal)
            } else {
                None
            },
        }
    }

    /// The liveness check of the round has passed its first span.
    pub fn of_stall(trace: &Trace) -> Signature {
        Signature::Stall {
            symptoms: trace.symptom_hashes().map(hexadecimal).collect(),
        }
    }

    /// The kind of the finding.
    pub fn finding(&self) -> Finding {
        match self {
            Signature::Violation { .. } => Finding::Violation,
            Signature::Crash { .. } => Finding::Crash,
            Signature::Stall { .. } => Finding::Stall,
        }
    }

    /// The position of this finding's group, given the signature of each group's first finding. `None` if it begins a group.
    ///
    /// A stall begins a group only with a symptom that no group has. Otherwise it joins the group that it resembles most.
    pub fn group_among<'a>(&self, groups: impl IntoIterator<Item = &'a Signature>) -> Option<usize> {
        let mut groups = groups.into_iter();
        let Signature::Stall { symptoms: own } = self else {
            return groups.position(|group| group == self);
        };
        let stalls = Vec::from_iter(groups.enumerate().filter_map(|(position, group)| match group {
            Signature::Stall { symptoms } => Some((position, symptoms)),
            _ => None,
        }));
        let is_known = |symptom| stalls.iter().any(|(_, known)| known.contains(symptom));
        if !own.iter().all(is_known) {
            return None;
        }
        let closest = stalls
            .iter()
            .min_by_key(|(_, known)| (own.difference(known).count(), known.len()));
        closest.map(|(position, _)| *position)
    }
}

/// Finer features of a round. Of two similar findings, a different variety makes another cause more likely.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Variety {
    has_restart: bool,
    has_fill: bool,
    requests: BTreeSet<String>,
    fatal_message_type: Option<u64>,
}

impl Variety {
    /// The variety of a round with a finding.
    pub fn of(trace: &Trace) -> Variety {
        let steps = || 0..trace.steps.len();
        Variety {
            has_restart: steps().any(|step| trace.is_restart(step)),
            has_fill: steps().any(|step| matches!(trace.steps[step].action, Action::Fill { .. })),
            requests: BTreeSet::from_iter(trace.operator_calls.iter().map(|it| it.request.name.clone())),
            fatal_message_type: trace.exit.as_ref().and_then(|_| last_message_type(trace)),
        }
    }
}

fn last_message_type(trace: &Trace) -> Option<u64> {
    let message = trace.delivered(trace.steps.len().checked_sub(1)?)?;
    Some(Content::of(&trace.messages[message]).type_hash())
}

/// Not every reader of JSON keeps all bits of a number.
fn hexadecimal(hash: u64) -> String {
    format!("{:08x}", hash >> 32)
}

/// Similar findings of a search, as the history records them. They need not have the same cause.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FindingGroup {
    /// The signature of the first finding.
    pub signature: Signature,
    /// The number of rounds with such a finding. After the first stall of a group, a liveness check ends as soon as it
    /// suspects a similar stall, and that round counts too.
    pub count: usize,
    /// One to three of these rounds, in their order. The first is the first round of the group.
    pub examples: Vec<Example>,
    /// The name of the file in the run's directory with the trace of the first example.
    pub trace_file: String,
    /// In the first example: the names of the stalled nodes, or of the node that has crashed. Empty for a violation.
    pub nodes: Vec<String>,
    /// What sets a stall apart from the stalls of earlier groups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub symptom: Option<Symptom>,
}

/// A round of a group whose steps the run has kept.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "FindingExample")]
pub struct Example {
    /// The number of the round, from 1.
    pub round: u64,
    /// The name of its step file in the run's directory.
    pub file: String,
    /// Whether only a further cluster has had the finding, or the stall was only suspected.
    pub is_unconfirmed: bool,
}

impl FindingGroup {
    /// The kind of the note.
    pub const NOTE: &str = "finding-group";

    /// The first example of a stall or a crash, in the form of the released field `other_findings`.
    pub fn to_other_finding(&self) -> Option<OtherFinding> {
        let first = self.examples.first()?;
        (self.signature.finding() != Finding::Violation).then(|| OtherFinding {
            file: first.file.clone(),
            nodes: self.nodes.clone(),
            symptom: self.symptom.clone(),
            is_unconfirmed: first.is_unconfirmed,
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::trace::Exit;

    /// A round with one step, one message, and further fields.
    fn round(action: Value, message: &str, fields: Value) -> Trace {
        let mut trace = json!({
            "nodes": ["n1", "n2"], "key": 0, "is_violation": false, "calls": [],
            "steps": [{"action": action, "elapsed_ms": 0, "log": []}],
            "messages": [{"from": 0, "to": 1, "text": message, "bytes": 1, "sent": 0, "fate": "held"}],
        });
        let fields = fields.as_object().unwrap().clone();
        trace.as_object_mut().unwrap().extend(fields);
        serde_json::from_value(trace).unwrap()
    }

    fn deliver() -> Value {
        json!({"do": "deliver", "message": 0})
    }

    #[test]
    fn crashes_differ_by_text_and_last_step_and_silent_crashes_also_by_message() {
        let crash = |action: Value, message, reason: &str| {
            let mut trace = round(action, message, json!({}));
            trace.exit = Some(Exit {
                node: 1,
                status: String::new(),
                signature: reason.to_owned(),
            });
            Signature::of_crash(&trace, "ended")
        };
        let groups = [
            crash(deliver(), "APPEND 1", " · KeyError"),
            crash(deliver(), "APPEND 1", ""),
        ];
        let group = |action, message, reason| crash(action, message, reason).group_among(&groups);
        assert_eq!(group(deliver(), "VOTE 2", " · KeyError"), Some(0));
        assert_eq!(group(deliver(), "APPEND 1", " · IndexError"), None);
        assert_eq!(group(deliver(), "APPEND 7", ""), Some(1));
        assert_eq!(group(deliver(), "VOTE 2", ""), None);
        let complete = json!({"do": "complete", "node": 1});
        assert_eq!(group(complete, "APPEND 1", " · KeyError"), None);
    }

    #[test]
    fn violations_differ_by_code_and_by_removals_transfers_and_held_saves() {
        let violation = |code, fields| Signature::of_violation(&round(deliver(), "", fields), code);
        let request = |name, member: Option<usize>| {
            let request = json!({"name": name, "member": member});
            json!({"operator_calls": [{"node": 0, "request": request, "started": 0, "outcome": "pending"}]})
        };
        let hold = |held: Value| {
            let place = json!({"call": "rename", "file": "state", "nth": 1});
            json!({"holds": [{"node": 0, "place": place, "started": 0, "held": held}]})
        };
        let plain = violation("stale", json!({}));
        assert_eq!(violation("stale", request("snapshot", None)), plain);
        assert_eq!(violation("stale", hold(Value::Null)), plain);
        let held = json!({"step": 0, "call": {"call": "rename", "file": "state"}});
        let all = BTreeSet::from([
            plain,
            violation("lost", json!({})),
            violation("stale", request("remove", Some(1))),
            violation("stale", request("handover", Some(1))),
            violation("stale", hold(held)),
        ]);
        assert_eq!(all.len(), 5);
    }

    #[test]
    fn a_stall_begins_a_group_only_with_a_new_symptom() {
        let stall = |symptoms: &str| Signature::Stall {
            symptoms: symptoms.chars().map(String::from).collect(),
        };
        let other = Signature::of_violation(&Trace::default(), "stale");
        let groups = [other, stall("ab"), stall("bcd")];
        let group = |symptoms| stall(symptoms).group_among(&groups);
        assert_eq!(["ab", "b", "cd", "acd"].map(group), [1, 1, 2, 2].map(Some));
        assert_eq!(group("abe"), None);
        assert_eq!(stall("a").group_among(&groups[..1]), None);
    }
}
