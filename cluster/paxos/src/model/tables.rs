//! Interned node states, messages and client histories.
//!
//! There are few distinct values, but many combinations of them. A [`SystemState`] therefore contains only
//! their numbers, and the effect of an input on a node is memoized.

use super::properties;
use super::scenario::{Dropped, Scenario, node_id, node_index};
use super::system::{MESSAGES_MAX, SystemState};
use crate::bug::Bug;
use crate::instance::{DurableState, Input, Instance, Outcome, Output, Request};
use crate::message::Message;
use rustc_hash::FxHashMap;
use std::collections::VecDeque;
use std::hash::Hash;
use std::sync::Arc;

/// The state of one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Node {
    /// The state in memory.
    pub instance: Instance,
    /// The state on disk.
    pub durable: DurableState,
    /// A state that is written but not synced. A crash may lose it.
    pub unsynced: Option<DurableState>,
    /// How many times the node has been started.
    pub start: u64,
    /// Whether the node's timer is set.
    pub has_timer: bool,
    /// How many times the node's timer has fired.
    pub timeouts: u32,
}

/// A client operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Operation {
    /// The index of the client.
    pub client: usize,
    /// The index of the node that gets the request.
    pub node: usize,
    /// The request.
    pub request: Request,
    /// The outcome, once the operation has completed. `Unknown` after a crash of the node.
    pub outcome: Option<Outcome>,
    /// The operations that had completed before this one was invoked, one bit each.
    pub preceded_by: u32,
}

/// All client operations of a state, in the order of invocation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct History {
    /// The operations.
    pub operations: Vec<Operation>,
    /// The result of [`properties::is_linearizable`].
    pub is_linearizable: bool,
}

/// A message in the network.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Envelope {
    /// The index of the sender.
    pub from: usize,
    /// The index of the receiver.
    pub to: usize,
    /// The message.
    pub message: Message,
}

/// The effect of an input on a node.
#[derive(Clone, Debug)]
pub struct Effect {
    /// The number of the resulting node.
    pub node: u32,
    /// The numbers of the messages sent.
    pub sent: Vec<usize>,
    /// The outcomes of operations, by index in the history.
    pub outcomes: Vec<(usize, Outcome)>,
    /// The messages sent before the last state was durable, if any.
    pub sent_before_durable: Option<Vec<usize>>,
}

/// Stores equal items once and numbers them.
#[derive(Debug)]
pub struct Interner<T> {
    items: Vec<T>,
    numbers: FxHashMap<T, u32>,
}

impl<T: Clone + Eq + Hash> Interner<T> {
    fn new() -> Interner<T> {
        Interner {
            items: Vec::new(),
            numbers: FxHashMap::default(),
        }
    }

    /// Returns the number of an item, and stores the item if it is new.
    pub fn intern(&mut self, item: &T) -> u32 {
        if let Some(number) = self.numbers.get(item) {
            return *number;
        }
        let number = u32::try_from(self.items.len()).expect("there are few items");
        self.items.push(item.clone());
        self.numbers.insert(item.clone(), number);
        number
    }

    /// The item with this number.
    pub fn get(&self, number: usize) -> &T {
        &self.items[number]
    }

    /// The number of items.
    pub fn len(&self) -> usize {
        self.items.len()
    }
}

/// All interned values that a [`SystemState`] refers to.
#[derive(Debug)]
pub struct Tables {
    pub nodes: Interner<Node>,
    pub messages: Interner<Envelope>,
    histories: Interner<History>,
    /// Effects by node index, node number and input.
    effects: FxHashMap<(usize, u32, Input), Effect>,
    /// Effects of messages, by the numbers of the receiving node and the message. Most steps deliver a
    /// message, so this cache avoids building and hashing their input.
    deliveries: FxHashMap<(u32, usize), Arc<Effect>>,
    /// The numbers of nodes after a crash, by their number before and whether they lose unsynced
    /// state.
    crashes: FxHashMap<(u32, bool), u32>,
}

impl Tables {
    /// Creates empty tables.
    pub fn new() -> Tables {
        Tables {
            nodes: Interner::new(),
            messages: Interner::new(),
            histories: Interner::new(),
            effects: FxHashMap::default(),
            deliveries: FxHashMap::default(),
            crashes: FxHashMap::default(),
        }
    }

    /// The first `count` nodes of a state.
    pub fn nodes_of<'a>(&'a self, state: &'a SystemState, count: usize) -> impl Iterator<Item = &'a Node> {
        state.nodes[..count]
            .iter()
            .map(|number| self.nodes.get(*number as usize))
    }

    /// The client operations of a state.
    pub fn history_of(&self, state: &SystemState) -> &History {
        self.histories.get(state.history as usize)
    }

    /// Replaces the client operations of a state.
    pub fn set_operations(&mut self, state: &mut SystemState, operations: Vec<Operation>) {
        let is_linearizable = properties::is_linearizable(&operations);
        state.history = self.histories.intern(&History {
            operations,
            is_linearizable,
        });
    }

    /// Passes an input to node `index` in the interned state `number`, and then handles the messages that the
    /// node sends to itself.
    pub fn effect(&mut self, scenario: &Scenario, index: usize, number: u32, input: &Input) -> Effect {
        let key = (index, number, input.clone());
        if let Some(effect) = self.effects.get(&key) {
            return effect.clone();
        }
        let mut node = self.nodes.get(number as usize).clone();
        let config = scenario.config(index, node.start);
        if *input == Input::TimerFired {
            node.has_timer = false;
            node.timeouts += 1;
        }
        let (mut sent, mut outcomes, mut sent_before_durable) = (Vec::new(), Vec::new(), None);
        let mut inputs = VecDeque::from([input.clone()]);
        while let Some(input) = inputs.pop_front() {
            let mut outputs = Vec::new();
            node.instance.step(&config, input, &mut outputs);
            if scenario.planted.is(Bug::AnswerBeforeDurable) {
                // With this bug, the log reports records as durable too early, so the response is sent before
                // the state is persisted.
                let persist = outputs
                    .iter()
                    .position(|output| matches!(output, Output::Persist(_)));
                if let Some(persist) = persist {
                    outputs[persist..].rotate_left(1);
                }
            }
            for output in outputs {
                match output {
                    Output::Persist(state) => {
                        if sent_before_durable.is_none() && !sent.is_empty() {
                            sent_before_durable = Some(sent.clone());
                        }
                        node.durable = state;
                        node.unsynced = None;
                    }
                    Output::PersistLater(state) => node.unsynced = Some(state),
                    Output::Send(to, message) => {
                        sent.extend(self.send(scenario, index, node_index(&to), message, &mut inputs));
                    }
                    Output::Broadcast(message) => {
                        for to in 0..scenario.nodes {
                            sent.extend(self.send(scenario, index, to, message.clone(), &mut inputs));
                        }
                    }
                    Output::Reply(id, outcome) => outcomes.push((id as usize, outcome)),
                    Output::SetTimer(_) => node.has_timer = true,
                }
            }
        }
        let effect = Effect {
            node: self.nodes.intern(&node),
            sent,
            outcomes,
            sent_before_durable,
        };
        self.effects.insert(key, effect.clone());
        effect
    }

    /// Passes a message to its receiver, which is in the interned state `node`.
    pub fn deliver(&mut self, scenario: &Scenario, node: u32, message: usize) -> Arc<Effect> {
        if let Some(effect) = self.deliveries.get(&(node, message)) {
            return Arc::clone(effect);
        }
        let envelope = self.messages.get(message).clone();
        let input = Input::Message(node_id(envelope.from), envelope.message);
        let effect = Arc::new(self.effect(scenario, envelope.to, node, &input));
        self.deliveries.insert((node, message), Arc::clone(&effect));
        effect
    }

    /// Returns the number of a message that enters the network, or `None` if the message is handled locally
    /// or dropped.
    ///
    /// A node handles its own requests immediately. Its responses to itself may be delayed like any other
    /// message, unless the scenario excludes that.
    fn send(
        &mut self,
        scenario: &Scenario,
        from: usize,
        to: usize,
        message: Message,
        inputs: &mut VecDeque<Input>,
    ) -> Option<usize> {
        let is_request = matches!(message, Message::Prepare { .. } | Message::Accept { .. });
        if from == to && (is_request || scenario.own_responses_first) {
            inputs.push_back(Input::Message(node_id(from), message));
            return None;
        }
        let is_isolated = scenario
            .isolated
            .is_some_and(|isolated| from != to && (from == isolated || to == isolated));
        let is_dropped = match message {
            Message::Learn { .. } => scenario.dropped != Dropped::Nothing,
            Message::Refused { .. } => scenario.dropped == Dropped::LearnAndRefused,
            _ => false,
        };
        if is_isolated || is_dropped {
            return None;
        }
        let number = self.messages.intern(&Envelope { from, to, message }) as usize;
        assert!(
            number < MESSAGES_MAX,
            "scenario \"{}\" has more than {MESSAGES_MAX} messages",
            scenario.name
        );
        Some(number)
    }

    /// Returns the number of a node after a crash and a restart.
    pub fn crashed(&mut self, number: u32, loses_unsynced: bool) -> u32 {
        if let Some(crashed) = self.crashes.get(&(number, loses_unsynced)) {
            return *crashed;
        }
        let mut node = self.nodes.get(number as usize).clone();
        if let Some(unsynced) = node.unsynced.take()
            && !loses_unsynced
        {
            node.durable = unsynced;
        }
        node.instance = Instance::restore(node.durable.clone());
        node.has_timer = false;
        node.start += 1;
        let crashed = self.nodes.intern(&node);
        self.crashes.insert((number, loses_unsynced), crashed);
        crashed
    }
}
