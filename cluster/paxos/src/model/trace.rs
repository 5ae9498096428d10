//! The steps of a trace as text.

use super::scenario::{Op, node_id};
use super::system::{Action, Model, SystemState};
use super::tables::Envelope;
use crate::instance::Outcome;
use crate::message::Message;

impl Model {
    /// Describes an action, given the state before the action.
    pub fn describe_action(&self, state: &SystemState, action: Action) -> String {
        let tables = self.tables();
        let operations = &tables.history_of(state).operations;
        match action {
            Action::Invoke(client) => match self.scenario.next_op(operations, client) {
                Some(Op::Propose(node, value)) => {
                    format!("client {client} asks {} to propose {value}", node_id(node))
                }
                Some(Op::Read(node)) => format!("client {client} asks {} to read", node_id(node)),
                None => unreachable!("the action requires a next operation"),
            },
            Action::Deliver(number) => describe_delivery(tables.messages.get(number)),
            Action::DeliverAndCrash(number) => {
                let envelope = tables.messages.get(number);
                format!(
                    "{}; {} responds and crashes before its state is durable",
                    describe_delivery(envelope),
                    node_id(envelope.to)
                )
            }
            Action::FireTimer(node) => format!("{} times out", node_id(node)),
            Action::Crash { node, .. } => format!("{} crashes and restarts", node_id(node)),
            Action::Expire(index) => format!("client {} times out", operations[index].client),
        }
    }

    /// Describes the outcomes that clients get between two states.
    pub fn describe_outcomes(&self, last: &SystemState, next: &SystemState) -> Vec<String> {
        let tables = self.tables();
        let before = &tables.history_of(last).operations;
        let after = &tables.history_of(next).operations;
        let mut descriptions = Vec::new();
        for (index, operation) in after.iter().enumerate() {
            let was_pending = before.get(index).is_none_or(|earlier| earlier.outcome.is_none());
            if let Some(outcome) = operation.outcome.as_ref().filter(|_| was_pending) {
                let outcome = match outcome {
                    Outcome::Decided(value) => value.to_string(),
                    Outcome::Undecided => "undecided".to_owned(),
                    Outcome::Failed => "failed".to_owned(),
                    Outcome::Unknown => "unknown".to_owned(),
                };
                descriptions.push(format!("client {} gets {outcome}", operation.client));
            }
        }
        descriptions
    }
}

fn describe_delivery(Envelope { from, to, message }: &Envelope) -> String {
    format!(
        "{} → {}  {}",
        node_id(*from),
        node_id(*to),
        describe_message(message)
    )
}

fn describe_message(message: &Message) -> String {
    match message {
        Message::Prepare { ballot } => format!("prepare {ballot}"),
        Message::Promised {
            ballot,
            accepted: None,
        } => format!("promised {ballot}, nothing accepted"),
        Message::Promised {
            ballot,
            accepted: Some(accepted),
        } => format!(
            "promised {ballot}, accepted {} under {}",
            accepted.value, accepted.ballot
        ),
        Message::Accept { proposal } => format!("accept {} under {}", proposal.value, proposal.ballot),
        Message::Accepted { ballot } => format!("accepted {ballot}"),
        Message::Refused { ballot, promised } => format!("refused {ballot}, promised {promised}"),
        Message::Query => "query".to_owned(),
        Message::Learn { value } => format!("learn {value}"),
    }
}
