//! The findings of a search, in groups of similar ones.

use crate::text::listed;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The kind of a finding. A greater kind takes the headline from a lesser kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Finding {
    /// A connected majority completes no update or no read, or a connected member never catches up.
    Stall,
    /// A node exits, or cannot start again.
    Crash,
    /// The checker rejects the calls.
    Violation,
}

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

impl Signature {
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

/// The findings of a search that is still going on. The last such note stands in for the notes that the end of the search
/// writes, if the run never got that far.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InterimFindings {
    /// The worst first, each with its first example.
    pub groups: Vec<FindingGroup>,
    /// The stall of the first group.
    pub stall: Option<StallNote>,
}

/// A confirmed stall, as the history records it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StallNote {
    /// The names of the connected nodes.
    pub nodes: Vec<String>,
    /// The names of the other nodes.
    pub silent: Vec<String>,
    /// The function that never succeeded.
    pub function: String,
    /// Whether an update has succeeded, so that only reads stall.
    pub is_of_reads: bool,
    /// The names of the nodes that no longer count for a majority.
    pub removed: Vec<String>,
    /// How long the nodes have run without completing an update, in milliseconds on their clocks.
    pub elapsed_ms: u64,
    /// Whether the search has never seen an update succeed, so that stepping itself may be the cause.
    pub is_doubtful: bool,
    /// Whether one of the connected nodes had restarted.
    pub follows_restart: bool,
    /// Whether several proposers of a decree kept beginning new attempts without waiting.
    pub is_duel: bool,
    /// The member that has not caught up, although calls succeed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lag: Option<Lag>,
}

/// A connected member whose lines of `[[node.agreement]]` stay behind the lines of other members.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "MemberLag")]
pub struct Lag {
    /// The name of the member.
    pub node: String,
    /// The highest position that the member has printed since its last start.
    pub position: u64,
    /// The position that two other members have reached.
    pub others_position: u64,
}

/// Something that the nodes of a stall do again and again. The texts come from the tested system: escape them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", tag = "kind")]
pub enum Symptom {
    /// A node prints a line.
    Output {
        /// The name of the node.
        node: String,
        /// One of the lines.
        text: String,
    },
    /// A node sends a message to another connected node.
    Message {
        /// The name of the sender.
        node: String,
        /// One of the messages.
        text: String,
    },
    /// No message repeats.
    Silence,
}

/// `a stall of n1 and n3, in which n3 keeps printing "full"`
pub fn stall_phrase(nodes: &[String], symptom: Option<&Symptom>) -> String {
    let repeated = match symptom {
        None => String::new(),
        Some(Symptom::Silence) => ", in which no message repeats".to_owned(),
        Some(Symptom::Output { node, text }) => {
            format!(", in which {node} keeps printing \"{}\"", text.trim())
        }
        Some(Symptom::Message { node, text }) => {
            format!(", in which {node} keeps sending \"{}\"", text.trim())
        }
    };
    format!("a stall of {}{repeated}", listed(nodes, "and"))
}
