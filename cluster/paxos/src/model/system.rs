//! The model: nodes around the pure core, a network and clients, and all their possible next steps.

use super::properties;
use super::scenario::{Op, Scenario};
use super::tables::{Effect, Envelope, Node, Operation, Tables};
use crate::instance::{DurableState, Input, Instance, Outcome, Request};
use crate::message::Message;
use crate::value::Value;
use std::sync::{Mutex, MutexGuard};

/// The maximum number of nodes in a scenario.
const NODES_MAX: usize = 5;
/// The maximum number of different messages in a scenario.
pub const MESSAGES_MAX: usize = 512;

/// A state of the whole system. Refers to entries of [`Tables`] by number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct SystemState {
    /// The interned state of each node.
    pub nodes: [u32; NODES_MAX],
    /// The messages ever sent, one bit each.
    network: [u64; MESSAGES_MAX / 64],
    /// The interned client history.
    pub history: u32,
    crashes: u32,
}

/// A step of the system.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Action {
    /// A client invokes its next operation.
    Invoke(usize),
    /// A message arrives.
    Deliver(usize),
    /// A message arrives, and its receiver crashes after sending a response but before its state is
    /// durable.
    DeliverAndCrash(usize),
    /// The timer of a node fires.
    FireTimer(usize),
    /// A node crashes and restarts, with or without its unsynced state.
    Crash { node: usize, loses_unsynced: bool },
    /// The deadline of an operation passes.
    Expire(usize),
}

/// The model of a scenario, for the model checker.
#[derive(Debug)]
pub struct Model {
    /// The scenario.
    pub scenario: Scenario,
    tables: Mutex<Tables>,
}

impl SystemState {
    fn has_sent(&self, message: usize) -> bool {
        self.network[message / 64] & (1 << (message % 64)) != 0
    }

    fn send(&mut self, message: usize) {
        self.network[message / 64] |= 1 << (message % 64);
    }
}

impl Model {
    /// Creates the model of a scenario.
    pub fn new(scenario: Scenario) -> Model {
        Model {
            scenario,
            tables: Mutex::new(Tables::new()),
        }
    }

    /// Locks the tables.
    pub fn tables(&self) -> MutexGuard<'_, Tables> {
        self.tables.lock().expect("no panic while locked")
    }

    /// Passes an input to a node.
    fn step(&self, tables: &mut Tables, state: &mut SystemState, node: usize, input: &Input) {
        let effect = tables.effect(&self.scenario, node, state.nodes[node], input);
        apply_effect(tables, state, node, &effect);
    }

    fn crash(&self, tables: &mut Tables, state: &mut SystemState, node: usize, loses_unsynced: bool) {
        state.nodes[node] = tables.crashed(state.nodes[node], loses_unsynced);
        state.crashes += 1;
        let is_pending = |operation: &Operation| operation.node == node && operation.outcome.is_none();
        if !tables.history_of(state).operations.iter().any(is_pending) {
            return;
        }
        let mut operations = tables.history_of(state).operations.clone();
        for operation in operations.iter_mut().filter(|operation| operation.node == node) {
            operation.outcome.get_or_insert(Outcome::Unknown);
        }
        tables.set_operations(state, operations);
    }

    /// Adds the next operation of a client to the history, and passes it to its node.
    fn invoke(&self, tables: &mut Tables, state: &mut SystemState, client: usize) -> Option<()> {
        let mut operations = tables.history_of(state).operations.clone();
        let (node, request) = match self.scenario.next_op(&operations, client)? {
            Op::Propose(node, value) => (node, Request::Propose(Value::from_number(value))),
            Op::Read(node) => (node, Request::Read),
        };
        let completed = (0..)
            .zip(&operations)
            .filter(|(_, other)| other.outcome.is_some());
        let preceded_by = completed.map(|(index, _)| 1 << index).sum();
        let id = operations.len() as u64;
        operations.push(Operation {
            client,
            node,
            request: request.clone(),
            outcome: None,
            preceded_by,
        });
        tables.set_operations(state, operations);
        self.step(tables, state, node, &Input::Request(id, request));
        Some(())
    }

    /// The state after an action, or `None` if the action is impossible or changes nothing.
    fn apply(&self, last: &SystemState, action: Action) -> Option<SystemState> {
        let mut state = *last;
        let tables = &mut *self.tables();
        match action {
            Action::Invoke(client) => self.invoke(tables, &mut state, client)?,
            Action::Deliver(message) => {
                let to = tables.messages.get(message).to;
                let effect = tables.deliver(&self.scenario, state.nodes[to], message);
                apply_effect(tables, &mut state, to, &effect);
            }
            Action::DeliverAndCrash(message) => {
                let to = tables.messages.get(message).to;
                let effect = tables.deliver(&self.scenario, state.nodes[to], message);
                for message in effect.sent_before_durable.as_ref()? {
                    state.send(*message);
                }
                self.crash(tables, &mut state, to, true);
            }
            Action::FireTimer(node) => self.step(tables, &mut state, node, &Input::TimerFired),
            Action::Crash { node, loses_unsynced } => self.crash(tables, &mut state, node, loses_unsynced),
            Action::Expire(operation) => {
                let node = tables.history_of(last).operations[operation].node;
                self.step(tables, &mut state, node, &Input::Expire(operation as u64));
            }
        }
        (state != *last).then_some(state)
    }
}

/// Applies the effect of an input on a node to the system state.
fn apply_effect(tables: &mut Tables, state: &mut SystemState, node: usize, effect: &Effect) {
    state.nodes[node] = effect.node;
    effect.sent.iter().for_each(|message| state.send(*message));
    if !effect.outcomes.is_empty() {
        let mut operations = tables.history_of(state).operations.clone();
        for (index, outcome) in &effect.outcomes {
            operations[*index].outcome = Some(outcome.clone());
        }
        tables.set_operations(state, operations);
    }
}

impl stateright::Model for Model {
    type State = SystemState;
    type Action = Action;

    fn init_states(&self) -> Vec<SystemState> {
        let mut tables = self.tables();
        let node = tables.nodes.intern(&Node {
            instance: Instance::default(),
            durable: DurableState::default(),
            unsynced: None,
            start: 1,
            has_timer: false,
            timeouts: 0,
        });
        let mut state = SystemState {
            nodes: [node; NODES_MAX],
            network: [0; MESSAGES_MAX / 64],
            history: 0,
            crashes: 0,
        };
        tables.set_operations(&mut state, Vec::new());
        if self.scenario.has_queries {
            // Sent from the start, because a node may query another one at any time.
            for (from, to) in (0..NODES_MAX).flat_map(|from| (0..NODES_MAX).map(move |to| (from, to))) {
                if from != to && from.max(to) < self.scenario.nodes {
                    let message = Message::Query;
                    state.send(tables.messages.intern(&Envelope { from, to, message }) as usize);
                }
            }
        }
        vec![state]
    }

    fn actions(&self, state: &SystemState, actions: &mut Vec<Action>) {
        let tables = self.tables();
        let scenario = &self.scenario;
        let operations = &tables.history_of(state).operations;
        let may_crash = state.crashes < scenario.crashes_max;
        for client in 0..scenario.clients.len() {
            if scenario.next_op(operations, client).is_some() {
                actions.push(Action::Invoke(client));
            }
        }
        for message in (0..tables.messages.len()).filter(|message| state.has_sent(*message)) {
            actions.push(Action::Deliver(message));
            if may_crash {
                actions.push(Action::DeliverAndCrash(message));
            }
        }
        for (index, node) in tables.nodes_of(state, scenario.nodes).enumerate() {
            if node.has_timer && node.timeouts < scenario.timeouts_max[index] {
                actions.push(Action::FireTimer(index));
            }
            if may_crash {
                actions.push(Action::Crash {
                    node: index,
                    loses_unsynced: true,
                });
                if node.unsynced.is_some() {
                    actions.push(Action::Crash {
                        node: index,
                        loses_unsynced: false,
                    });
                }
            }
        }
        if scenario.has_deadlines {
            for (index, operation) in operations.iter().enumerate() {
                if operation.outcome.is_none() {
                    actions.push(Action::Expire(index));
                }
            }
        }
    }

    fn next_state(&self, last: &SystemState, action: Action) -> Option<SystemState> {
        self.apply(last, action)
    }

    fn properties(&self) -> Vec<stateright::Property<Self>> {
        properties::all()
    }
}
