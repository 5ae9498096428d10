//! The properties that hold in every state of the model.

use super::scenario::Op;
use super::system::{Model, SystemState};
use super::tables::{Operation, Tables};
use crate::ballot::majority;
use crate::instance::{Outcome, Request};
use crate::value::Value;
use stateright::Property;

/// The progress property: some client gets a decision.
pub const DECISION: &str = "decision";

/// All properties.
pub fn all() -> Vec<Property<Model>> {
    vec![
        Property::always("agreement", |model: &Model, state: &SystemState| {
            let tables = model.tables();
            let values = decided_values(model, &tables, state);
            values.windows(2).all(|pair| pair[0] == pair[1])
        }),
        Property::always("validity", |model: &Model, state: &SystemState| {
            let tables = model.tables();
            let decided = decided_values(model, &tables, state);
            decided.is_empty() || {
                let proposed = proposed_values(model);
                decided.iter().all(|value| proposed.contains(value))
            }
        }),
        Property::always("linearizability", |model: &Model, state: &SystemState| {
            model.tables().history_of(state).is_linearizable
        }),
        Property::always("stability", |model: &Model, state: &SystemState| {
            is_stable(model, &model.tables(), state)
        }),
        Property::sometimes(DECISION, |model: &Model, state: &SystemState| {
            let tables = model.tables();
            let operations = &tables.history_of(state).operations;
            operations
                .iter()
                .any(|operation| matches!(operation.outcome, Some(Outcome::Decided(_))))
        }),
    ]
}

fn proposed_values(model: &Model) -> Vec<Value> {
    let operations = model.scenario.clients.iter().copied().flatten();
    operations
        .filter_map(|operation| match operation {
            Op::Propose(_, value) => Some(Value::from_number(*value)),
            Op::Read(_) => None,
        })
        .collect()
}

/// The values that nodes have learned or clients have received.
fn decided_values<'a>(model: &Model, tables: &'a Tables, state: &'a SystemState) -> Vec<&'a Value> {
    let learned = tables
        .nodes_of(state, model.scenario.nodes)
        .filter_map(|node| node.instance.chosen());
    let returned = tables
        .history_of(state)
        .operations
        .iter()
        .filter_map(|operation| match &operation.outcome {
            Some(Outcome::Decided(value)) => Some(value),
            _ => None,
        });
    learned.chain(returned).collect()
}

/// Whether phase 1 with any majority, using only the durable states, would find the decided value.
fn is_stable(model: &Model, tables: &Tables, state: &SystemState) -> bool {
    let decided = decided_values(model, tables, state);
    let Some(decided) = decided.first() else {
        return true;
    };
    let nodes: Vec<_> = tables.nodes_of(state, model.scenario.nodes).collect();
    let mut majorities =
        (0..1u32 << nodes.len()).filter(|set| set.count_ones() as usize == majority(nodes.len()));
    majorities.all(|set| {
        let members = nodes
            .iter()
            .enumerate()
            .filter(|(index, _)| set & (1 << index) != 0);
        let accepted = members.filter_map(|(_, node)| node.durable.acceptor.accepted.as_ref());
        let highest = accepted.max_by_key(|proposal| &proposal.ballot);
        highest.is_some_and(|proposal| proposal.value == **decided)
    })
}

/// Whether some order of the operations, compatible with real time, explains every outcome.
pub fn is_linearizable(operations: &[Operation]) -> bool {
    // Sets of operations are bit masks.
    let must_happen: u32 = (0..)
        .zip(operations)
        .filter(|(_, operation)| matches!(operation.outcome, Some(Outcome::Decided(_) | Outcome::Undecided)))
        .map(|(index, _)| 1u32 << index)
        .sum();
    // Depth-first search over the operations linearized so far and the decided value.
    let mut open: Vec<(u32, Option<&Value>)> = vec![(0, None)];
    while let Some((done, value)) = open.pop() {
        if done & must_happen == must_happen {
            return true;
        }
        for (index, operation) in operations.iter().enumerate() {
            let bit = 1u32 << index;
            if done & bit != 0 || operation.preceded_by & must_happen & !done != 0 {
                continue;
            }
            let value = match &operation.request {
                Request::Propose(proposed) => value.or(Some(proposed)),
                Request::Read => value,
            };
            let is_explained = match &operation.outcome {
                Some(Outcome::Decided(returned)) => value == Some(returned),
                Some(Outcome::Undecided) => value.is_none(),
                Some(Outcome::Unknown) | None => true,
                Some(Outcome::Failed) => false,
            };
            if is_explained {
                open.push((done | bit, value));
            }
        }
    }
    false
}
