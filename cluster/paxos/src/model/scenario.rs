//! The scenarios: bounds on clients, timeouts, crashes and messages that keep the state space
//! small. The correct core satisfies all properties in each of them.

use super::system::Model;
use super::tables::Operation;
use crate::ballot::NodeId;
use crate::bug::{Bug, PlantedBug};
use crate::config::Config;
use stateright::{Checker, Model as _};

/// A client operation and the index of the node that gets it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Op {
    /// Propose a value.
    Propose(usize, u64),
    /// Read the decision.
    Read(usize),
}

/// Messages that are always dropped, to reduce a scenario's state space.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dropped {
    /// None.
    Nothing,
    /// All `learn` messages: only the proposer learns a decision.
    Learn,
    /// All `learn` messages and refusals.
    LearnAndRefused,
}

/// A bounded system.
#[derive(Clone, Debug)]
pub struct Scenario {
    pub name: &'static str,
    /// The number of reachable states with the correct core.
    pub states: usize,
    /// The number of nodes. All are acceptors.
    pub nodes: usize,
    /// The operations of each client, in order.
    pub clients: &'static [&'static [Op]],
    /// How many times the timer of each node may fire.
    pub timeouts_max: [u32; 3],
    /// How many times an attempt resends its requests.
    pub resends_max: u32,
    /// The maximum total number of crashes.
    pub crashes_max: u32,
    /// Whether the deadlines of operations may pass.
    pub has_deadlines: bool,
    /// Whether a node handles its responses to itself immediately. Otherwise they may be delayed like any
    /// other message.
    pub own_responses_first: bool,
    /// Whether nodes query each other for decisions.
    pub has_queries: bool,
    pub dropped: Dropped,
    /// A node that is cut off from all others.
    pub isolated: Option<usize>,
    /// The bug planted in every node.
    pub planted: PlantedBug,
}

use Op::{Propose, Read};

const BASE: Scenario = Scenario {
    name: "",
    states: 0,
    nodes: 3,
    clients: &[],
    timeouts_max: [0; 3],
    resends_max: 0,
    crashes_max: 0,
    has_deadlines: false,
    own_responses_first: false,
    has_queries: false,
    dropped: Dropped::Nothing,
    isolated: None,
    planted: PlantedBug::NONE,
};

/// All scenarios, sorted by size.
pub static SCENARIOS: [Scenario; 11] = [
    Scenario {
        name: "an isolated proposer that retries, and another one",
        states: 95,
        clients: &[&[Propose(0, 1)], &[Propose(1, 2)]],
        timeouts_max: [1, 1, 0],
        resends_max: 1,
        isolated: Some(0),
        own_responses_first: true,
        dropped: Dropped::Learn,
        ..BASE
    },
    Scenario {
        name: "two proposals through one node, and a crash",
        states: 82_032,
        clients: &[&[Propose(0, 1), Propose(0, 2)]],
        crashes_max: 1,
        own_responses_first: true,
        ..BASE
    },
    Scenario {
        name: "a proposal, then a read through another node",
        states: 183_975,
        clients: &[&[Propose(0, 1), Read(1)]],
        has_queries: true,
        ..BASE
    },
    Scenario {
        name: "a proposal, and two reads through other nodes",
        states: 213_784,
        clients: &[&[Propose(0, 1)], &[Read(1), Read(2)]],
        own_responses_first: true,
        dropped: Dropped::LearnAndRefused,
        ..BASE
    },
    Scenario {
        name: "two proposers whose clients may time out",
        states: 460_463,
        clients: &[&[Propose(0, 1)], &[Propose(1, 2)]],
        has_deadlines: true,
        own_responses_first: true,
        dropped: Dropped::Learn,
        ..BASE
    },
    Scenario {
        name: "two proposers and a crash",
        states: 587_704,
        clients: &[&[Propose(0, 1)], &[Propose(1, 2)]],
        crashes_max: 1,
        own_responses_first: true,
        dropped: Dropped::Learn,
        ..BASE
    },
    Scenario {
        name: "two proposers and a read",
        states: 645_529,
        clients: &[&[Propose(0, 1), Read(2)], &[Propose(1, 2)]],
        own_responses_first: true,
        dropped: Dropped::LearnAndRefused,
        ..BASE
    },
    Scenario {
        name: "two proposers, the first of which retries",
        states: 699_180,
        clients: &[&[Propose(0, 1)], &[Propose(1, 2)]],
        timeouts_max: [1, 0, 0],
        own_responses_first: true,
        dropped: Dropped::LearnAndRefused,
        ..BASE
    },
    Scenario {
        name: "a proposal, then a read through a node with a waiting read",
        states: 821_493,
        clients: &[&[Propose(2, 1), Read(0)], &[Read(0)]],
        own_responses_first: true,
        dropped: Dropped::Learn,
        ..BASE
    },
    Scenario {
        name: "two proposers",
        states: 859_787,
        clients: &[&[Propose(0, 1)], &[Propose(1, 2)]],
        ..BASE
    },
    Scenario {
        name: "two proposers in sequence, and a read",
        states: 1_704_984,
        clients: &[&[Propose(0, 1), Propose(1, 2), Read(2)]],
        own_responses_first: true,
        dropped: Dropped::Learn,
        ..BASE
    },
];

/// The ID of the node with this index.
pub fn node_id(index: usize) -> NodeId {
    NodeId::new(["n1", "n2", "n3", "n4", "n5"][index])
}

/// The index of the node with this ID.
pub fn node_index(id: &NodeId) -> usize {
    id.as_str()[1..].parse::<usize>().expect("an ID from `node_id`") - 1
}

impl Scenario {
    /// The same scenario with a planted bug.
    pub fn with(&self, bug: Bug) -> Scenario {
        Scenario {
            planted: Some(bug).into(),
            ..self.clone()
        }
    }

    /// The configuration of the node with this index.
    pub fn config(&self, index: usize, start: u64) -> Config {
        Config {
            id: node_id(index),
            acceptors: (0..self.nodes).map(node_id).collect::<Vec<_>>().into(),
            start,
            resends_max: self.resends_max,
            planted: self.planted,
        }
    }

    /// The next operation of a client, unless the client is waiting for an outcome or has finished.
    pub fn next_op(&self, history: &[Operation], client: usize) -> Option<Op> {
        let invoked = history.iter().filter(|operation| operation.client == client);
        if invoked.clone().any(|operation| operation.outcome.is_none()) {
            return None;
        }
        self.clients[client].get(invoked.count()).copied()
    }
}

/// Default for the largest scenario to explore.
const STATES_MAX: usize = 600_000;

/// The size of the largest scenario to explore, in states: `PAXOS_STATES_MAX`, or [`STATES_MAX`].
fn states_max() -> usize {
    std::env::var("PAXOS_STATES_MAX").map_or(STATES_MAX, |text| text.parse().unwrap())
}

/// Explores all states of a scenario, checks the properties and returns the number of states.
fn explore(scenario: &Scenario) -> usize {
    let checker = Model::new(scenario.clone()).checker().spawn_bfs().join();
    checker.assert_properties();
    checker.unique_state_count()
}

#[test]
#[ignore = "needs a long run"]
fn soak_the_correct_core_satisfies_all_properties_in_every_state() {
    let states_max = states_max();
    let mut changed = Vec::new();
    for scenario in SCENARIOS.iter().filter(|scenario| scenario.states <= states_max) {
        let states = explore(scenario);
        println!("{states:>9} states  {}", scenario.name);
        if states != scenario.states {
            changed.push((scenario.name, states));
        }
    }
    assert_eq!(changed, [], "the number of states has changed");
}
