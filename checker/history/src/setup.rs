//! The setup of a run: the roles of its nodes, its rounds, and the consistency model that it tests.
//!
//! Roles and rounds never affect whether a history is legal, only which operations could be expected to
//! succeed. A run stores its setup in the [header line](crate::Header).

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The roles, rounds and consistency model of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Setup {
    /// The roles of the nodes. Empty if all nodes are alike.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub roles: Vec<Role>,
    /// How many nodes of each voting role the system can do without. Absent for any minority.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tolerated_failures: Option<usize>,
    /// Whether each key is a round. All nodes start each round without data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub rounds: bool,
    /// The key of the first stepped round, if the run has any. Each key from this one on is a stepped round.
    /// These rounds precede the main phase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_stepped_key: Option<u64>,
    /// Whether a read may fail because a learner has not learned the value yet. Such a failure does not
    /// indicate unavailability.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub reads_may_lag: bool,
    /// Whether the nodes choose the values of decrees themselves, so that a decision needs no client's proposal.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub own_values: bool,
    /// Whether requests identify their client by its process number, which changes after an unknown outcome. A model
    /// of the user then gets the same number.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub clients_are_processes: bool,
    /// The consistency model that the run tests, such as `sequential`. Absent for linearizability.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consistency: Option<String>,
}

/// A group of nodes that run the same program.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "NodeRole")]
pub struct Role {
    /// Name of the role.
    pub name: String,
    /// Names of the nodes with this role.
    pub nodes: Vec<String>,
    /// Whether clients send requests to these nodes.
    pub serves_clients: bool,
    /// Whether the system needs a majority of these nodes. Otherwise it needs one of them.
    pub votes: bool,
}

impl Role {
    /// The number of nodes with this role that a quorum needs.
    pub fn needed(&self) -> usize {
        if self.votes { self.nodes.len() / 2 + 1 } else { 1 }
    }
}

impl Setup {
    /// Whether all nodes are alike, run from start to end, and promise linearizability.
    pub fn is_default(&self) -> bool {
        *self == Setup::default()
    }

    /// Whether a key belongs to a stepped round.
    pub fn is_stepped(&self, key: crate::Value) -> bool {
        let number = key.as_integer().and_then(|key| u64::try_from(key).ok());
        self.first_stepped_key
            .zip(number)
            .is_some_and(|(first, key)| key >= first)
    }

    /// Whether clients send requests to a node.
    pub fn serves_clients(&self, node: &str) -> bool {
        let mut silent = self.roles.iter().filter(|role| !role.serves_clients);
        !silent.any(|role| role.nodes.iter().any(|name| name == node))
    }

    /// The groups of `nodes`, each with the number of its nodes that a quorum needs.
    pub fn quorum<'a>(&'a self, nodes: &'a [String]) -> Vec<(&'a [String], usize)> {
        let voters = |count: usize| {
            (count / 2 + 1).max(count.saturating_sub(self.tolerated_failures.unwrap_or(count)))
        };
        if self.roles.is_empty() {
            vec![(nodes, voters(nodes.len()))]
        } else {
            self.roles
                .iter()
                .map(|role| {
                    (
                        &role.nodes[..],
                        if role.votes {
                            voters(role.nodes.len())
                        } else {
                            role.needed()
                        },
                    )
                })
                .collect()
        }
    }
}
