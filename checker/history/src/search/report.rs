//! What a search has recognised and reached, as data and in words.

use super::Shortfall;
use crate::text::counted;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What the search of stepped rounds has recognised and reached.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SearchReport {
    /// The rounds that were played to their end.
    pub rounds: usize,
    /// The number of clusters that have played rounds at once. Absent for one cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clusters: Option<usize>,
    /// The rounds in which a message between two nodes was held.
    pub rounds_with_messages: usize,
    /// The rounds in which at least two operations returned a value, so that a disagreement could show.
    pub rounds_compared: usize,
    /// The changes of leader, if the system is a store with many keys. The fields about Paxos are then empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub log: Option<LogReport>,
    /// The liveness checks. Absent if the run has none, or has found a stall.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub progress: Option<ProgressReport>,
    /// Whether the liveness checks have ended early, because they had found many different stalls.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_too_many_stalls: bool,
    /// The crashes and violations without a step file, because the run already had the most groups of their kind.
    #[serde(skip_serializing_if = "is_zero")]
    pub ungrouped_findings: usize,
    /// Null if the search has not recognised two phases.
    pub protocol: Option<Protocol>,
    /// The protocol rules that the run and the system allow. Absent if they were not counted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rules: Option<RuleTotals>,
    /// The plans that have reached their situation.
    pub plans_reached: Vec<String>,
    /// The plans that were played, but have never reached their situation.
    pub plans_missed: Vec<String>,
    /// The plans for which no time was left.
    pub plans_not_played: Vec<String>,
    /// The plans that the faults or the system rule out, each with the reason.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub plans_skipped: BTreeMap<String, String>,
    /// The walks of a Paxos that have kept two proposals in conflict.
    pub contests: usize,
    /// The rounds of random steps, which need no recognition.
    pub unstructured_rounds: usize,
    /// The nodes that restart in the shrunk round of a violation, and store no state.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub restarts_without_data: Vec<String>,
    /// For each node that never became idle, the rounds in which it had to be paused.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub spinning_rounds: BTreeMap<String, usize>,
}

/// Numbers of protocol rules, without the rule about progress.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RuleTotals {
    /// The rules whose situation can occur.
    pub possible: usize,
    /// The rules that at least one round has exercised.
    pub exercised: usize,
}

/// What the rounds of a replicated log have tested.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LogReport {
    /// Whether every node completes writes without an election. No changes of leader are counted then.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_leaderless: bool,
    /// How often another node took over, and then completed a call.
    pub leader_changes: usize,
    /// The writes and other updates that succeeded.
    pub acknowledged_writes: usize,
    /// The acknowledged writes whose key was read after a later change of leader. Without a leader: at another node.
    pub writes_read_again: usize,
    /// The rounds in which a leader was elected, up to the number of rules.
    pub plans_begun: usize,
    /// The longest election timeout, in milliseconds on the nodes' clocks. 0 if no node has timed out.
    pub election_timeout_ms: u64,
    /// How long the timers of a leader had to run until a call succeeded, in milliseconds.
    pub response_time_ms: u64,
}

/// How often a majority had to complete an update while the other nodes were silent.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ProgressReport {
    /// The checks in which an update succeeded.
    pub passed: usize,
    /// The passed checks that needed a jump of the clocks. The jump may have ended a stall, by deposing a stuck leader.
    pub late: usize,
    /// The checks of convergence that passed within their first span.
    #[serde(skip_serializing_if = "is_zero")]
    pub convergences: usize,
    /// The checks of convergence whose lines showed neither that every member had caught up nor a lag.
    #[serde(skip_serializing_if = "is_zero")]
    pub unproven_lags: usize,
    /// The checks that ended without a result.
    pub undecided: usize,
    /// The rounds in which a node that stores nothing has restarted, so that no check could rely on that node.
    pub excused: usize,
}

/// The shape of a proposal.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Protocol {
    /// The number of acceptors.
    pub acceptors: usize,
    /// The number of acceptors that a proposer needs. It is at least a majority.
    pub quorum: usize,
    /// Names for the requests for promises and for votes. They come from the tested system: escape them.
    pub phases: [String; 2],
    /// Whether an experiment has shown that the second phase makes other proposers adopt the value.
    pub is_confirmed: bool,
    /// The number of other kinds of requests, such as greetings and look-ups, which are delivered undisturbed.
    pub auxiliary_requests: usize,
}

impl SearchReport {
    /// `3 acceptors; phases PREPARE, ACCEPT; 40 walks`
    pub fn summary(&self) -> String {
        let mut parts = Vec::new();
        if self.sufficiency().shortfall() == Some(Shortfall::NoMessages) {
            return "no message between the nodes was seen".to_owned();
        }
        if let Some(log) = self.log {
            parts.extend([counted(self.rounds, "round"), log.summary()]);
        } else {
            let protocol = self.protocol.as_ref().map(Protocol::summary);
            parts.push(protocol.unwrap_or_else(|| "the phases of Paxos were not recognised".to_owned()));
        }
        parts.extend((self.contests > 0).then(|| counted(self.contests, "walk")));
        let unstructured = counted(self.unstructured_rounds, "round");
        parts.extend((self.unstructured_rounds > 0).then(|| format!("{unstructured} of random steps")));
        parts.extend(self.progress.map(ProgressReport::summary));
        parts.join("; ")
    }

    /// Names the nodes that have spun in most rounds. One long computation does not slow down a search.
    pub fn spin_advice(&self) -> Option<String> {
        let spinners = self
            .spinning_rounds
            .iter()
            .filter(|(_, rounds)| **rounds > self.rounds / 2);
        let names = Vec::from_iter(spinners.map(|(name, _)| name.as_str())).join(", ");
        (!names.is_empty()).then(|| format!("slowed by a spin in {names}: add a sleep to the busy loop"))
    }
}

impl ProgressReport {
    fn summary(self) -> String {
        let mut text = format!("{} passed", counted(self.passed, "liveness check"));
        for (count, fate) in [
            (self.convergences, "of them for convergence"),
            (self.late, "of them only after a jump of the clocks"),
            (self.undecided, "undecided"),
        ] {
            if count > 0 {
                text += &format!(", {count} {fate}");
            }
        }
        text
    }
}

impl LogReport {
    /// `210 leader changes; 240 of 290 acknowledged writes were read again after a change`
    fn summary(&self) -> String {
        if self.is_leaderless {
            let writes = counted(self.acknowledged_writes, "acknowledged write");
            return format!(
                "no leader; {} of {writes} read again at another node",
                self.writes_read_again
            );
        }
        format!(
            "{}; {} of {} read again after a change",
            counted(self.leader_changes, "leader change"),
            self.writes_read_again,
            counted(self.acknowledged_writes, "acknowledged write")
        )
    }
}

impl Protocol {
    /// `3 acceptors; phases PREPARE, ACCEPT`
    pub fn summary(&self) -> String {
        let mut text = counted(self.acceptors, "acceptor");
        if self.quorum != self.acceptors / 2 + 1 {
            text += &format!(", of which a proposer needs {}", self.quorum);
        }
        text += &format!("; phases {}", self.phases.join(", "));
        if !self.is_confirmed {
            text += " (a guess)";
        }
        text
    }
}

fn is_zero(count: &usize) -> bool {
    *count == 0
}
