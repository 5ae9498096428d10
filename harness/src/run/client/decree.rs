//! Converts the results of operations on decrees to the form that the history records.

use super::{Failure, Outcome};
use crate::process::mutex::lock;
use descriptor::{Values, WorkloadRecipe};
use history::EventType;
use results::text::visible;
use serde_json::Value;
use std::collections::HashSet;
use std::sync::Mutex;
use tokio::sync::watch;

/// The decree state shared by all clients of a run.
#[derive(Default)]
pub struct DecreeResults {
    pub values: Values,
    reads_may_lag: bool,
    rounds: Mutex<Rounds>,
    /// Changes when a round ends.
    ends: watch::Sender<()>,
}

#[derive(Default)]
struct Rounds {
    /// The values of the current round.
    current: HashSet<Value>,
    /// Values of earlier rounds. If a node returns one of them, the reset has failed.
    earlier: HashSet<Value>,
    ended: u64,
    /// The first earlier value that was returned, and the node that returned it.
    survivor: Option<(Value, String)>,
}

impl DecreeResults {
    pub fn new(recipe: &WorkloadRecipe) -> DecreeResults {
        DecreeResults {
            values: recipe.values.clone(),
            reads_may_lag: recipe.reads_may_lag,
            ..DecreeResults::default()
        }
    }

    /// Registers a value of the current round, before it is proposed.
    pub fn will_propose(&self, value: &Value) {
        lock(&self.rounds).current.insert(value.clone());
    }

    /// Ends a round, and all operations that still wait for a response.
    pub fn end_round(&self) {
        self.ends.send_replace(());
    }

    /// Begins the next round. Values from a fixed list are reused, so only the first round's values count as
    /// earlier values, and only during the second round.
    pub fn next_round(&self) {
        let mut rounds = lock(&self.rounds);
        let current = std::mem::take(&mut rounds.current);
        rounds.ended += 1;
        match self.values {
            Values::List(_) if rounds.ended > 1 => rounds.earlier.clear(),
            _ => rounds.earlier.extend(current),
        }
    }

    /// A value of an earlier round that a node has returned, with the name of that node.
    pub fn survivor(&self) -> Option<(Value, String)> {
        lock(&self.rounds).survivor.clone()
    }

    /// Waits until the current round ends. In a run without rounds, this never completes.
    pub(super) async fn round_end(&self) {
        // Fails only if the sender is dropped, but `self` owns it.
        let _ = self.ends.subscribe().changed().await;
    }

    /// The outcome of an operation through a node, as the history records it.
    pub(super) fn recorded(&self, f: &str, node: &str, mut outcome: Outcome) -> Outcome {
        let Some(value) = outcome.value.take().filter(|_| outcome.kind == EventType::Ok) else {
            return outcome;
        };
        let value = self.values.normalize(value);
        if value.is_null() && f == "read" && self.reads_may_lag {
            return Outcome::failed("the learner has no value yet").caused_by(Failure::NotLearned);
        }
        let mut rounds = lock(&self.rounds);
        if rounds.earlier.contains(&value) && !rounds.current.contains(&value) {
            let shown = visible(&value.to_string(), 60);
            rounds.survivor.get_or_insert((value, node.to_owned()));
            return Outcome::unknown(format!("{shown} is a value of an earlier round"));
        }
        Outcome {
            value: Some(value),
            ..outcome
        }
    }
}
