//! Converts the results of operations on decrees to the form that the history records.

use super::learner::Learners;
use crate::client::protocol::text::PrintedDecisions;
use crate::client::{Failure, Outcome};
use crate::process::mutex::lock;
use cluster::Cluster;
use descriptor::{Operation, TextOperation, TextResponse, Values, WorkloadRecipe};
use history::EventType;
use results::text::visible;
use serde_json::Value;
use std::collections::{HashMap, HashSet};
use std::sync::Mutex;
use tokio::sync::watch;

/// The decree state shared by all clients of a run.
#[derive(Default)]
pub struct DecreeResults {
    pub values: Values,
    reads_may_lag: bool,
    /// `None` unless reads may lag. A printed decision cannot be forgotten either.
    pub(super) learners: Option<Learners>,
    /// Whether the nodes choose their own values. Such a value may recur in every round.
    has_own_values: bool,
    rounds: Mutex<Rounds>,
    printed: Mutex<PrintedDecisions>,
    /// The read, if it takes the decisions from the nodes' output.
    log_read: Option<TextOperation>,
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
    /// Whether an operation of the current round has returned a value.
    has_result: bool,
    /// The nodes that a proposal of the current round has started.
    started: HashSet<String>,
    /// The nodes that have returned only one value since the run began, with that value. Once the first round
    /// has ended, only values that it did not propose remain: they may be left from before the run.
    constants: HashMap<String, Option<Value>>,
    /// The first earlier value that was returned, and the node that returned it.
    survivor: Option<(Value, String)>,
}

impl Rounds {
    /// Records a node's result. Returns whether the value must have survived a reset.
    fn has_survived(&mut self, node: &str, value: &Value) -> bool {
        if value.is_null() {
            return false;
        }
        if self.ended == 0 {
            let constant = self.constants.entry(node.to_owned());
            let constant = constant.or_insert_with(|| Some(value.clone()));
            constant.take_if(|constant| constant != value);
        } else if self.constants.remove(node).flatten().as_ref() == Some(value) {
            return true;
        }
        self.earlier.contains(value) && !self.current.contains(value)
    }
}

impl DecreeResults {
    pub fn new(recipe: &WorkloadRecipe, cluster: &Cluster) -> DecreeResults {
        let log_read = match recipe.operations.get("read") {
            Some(Operation::Text(read)) if read.reads_node_output() => Some(TextOperation::clone(read)),
            _ => None,
        };
        let printed = log_read.as_ref().map(|_| PrintedDecisions::new(cluster));
        DecreeResults {
            printed: Mutex::new(printed.unwrap_or_default()),
            learners: (recipe.reads_may_lag && log_read.is_none()).then(Learners::default),
            log_read,
            values: recipe.values.clone(),
            reads_may_lag: recipe.reads_may_lag,
            has_own_values: recipe.own_values,
            ..DecreeResults::default()
        }
    }

    /// Registers a value of the current round, before it is proposed.
    pub fn will_propose(&self, value: &Value) {
        lock(&self.rounds).current.insert(value.clone());
    }

    /// Reserves the only start of a node in this round for a proposal. Returns false if another proposal has it.
    pub(super) fn claim_start(&self, node: &str) -> bool {
        lock(&self.rounds).started.insert(node.to_owned())
    }

    /// A line with a decision that a node has printed in this round.
    pub(in crate::client) fn printed(
        &self,
        cluster: &Cluster,
        node: &str,
        read: &TextOperation,
    ) -> Option<TextResponse> {
        lock(&self.printed).read(cluster, node, read)
    }

    /// Whether a node has decided in this round. A node that prints its decisions has to have printed one. For any other
    /// node, a decision of the round has to be known, unless the caller knows that one `is_likely`.
    pub fn has_decided(&self, cluster: &Cluster, node: &str, is_likely: bool) -> bool {
        let has_printed =
            |node: &str| lock(&self.printed).has_decision(cluster, node, self.log_read.as_ref()?);
        has_printed(node).unwrap_or_else(|| {
            is_likely || self.has_result() || cluster.nodes().iter().any(|it| has_printed(it) == Some(true))
        })
    }

    /// Whether an operation of this round has returned a value.
    pub fn has_result(&self) -> bool {
        lock(&self.rounds).has_result
    }

    /// Registers a proposal that a client is about to send.
    pub(super) fn begin_proposal(&self, value: &Value) {
        if !self.has_own_values {
            lock(&self.printed).expect(value);
        }
    }

    /// Ends a round, and all operations that still wait for a response.
    pub fn end_round(&self) {
        self.ends.send_replace(());
    }

    /// Begins the next round. Values from a fixed list are reused, so only the first round's values count as
    /// earlier values, and only during the second round.
    pub fn next_round(&self) {
        lock(&self.printed).next_round();
        let mut rounds = lock(&self.rounds);
        rounds.started.clear();
        rounds.has_result = false;
        let current = std::mem::take(&mut rounds.current);
        if rounds.ended == 0 {
            let constants = &mut rounds.constants;
            constants.retain(|_, value| value.as_ref().is_some_and(|value| !current.contains(value)));
        }
        rounds.ended += 1;
        match self.values {
            Values::List(_) if rounds.ended > 1 => rounds.earlier.clear(),
            _ => rounds.earlier.extend(current),
        }
    }

    /// For a further cluster or a replay, if another cluster or run has compared its first two rounds already.
    pub fn skip_first_rounds(&self) {
        lock(&self.rounds).ended = 2;
    }

    /// Whether a node has returned nothing but one unproposed value in the first round. Only a second round can
    /// tell whether that is a violation, or state from before the run.
    pub fn needs_second_round(&self) -> bool {
        let rounds = lock(&self.rounds);
        let mut constants = rounds.constants.values().flatten();
        rounds.ended == 0 && constants.any(|value| !rounds.current.contains(value))
    }

    /// A value from before the last reset that a node has returned, with the name of that node.
    pub fn survivor(&self) -> Option<(Value, String)> {
        lock(&self.rounds).survivor.clone()
    }

    /// Fails if a node has returned a value of an earlier round. That would look like a violation, but is a gap in the
    /// descriptor.
    pub fn check_reset(&self) -> anyhow::Result<()> {
        let Some((value, node)) = self.survivor() else {
            return Ok(());
        };
        anyhow::bail!(
            "{node} returned {}, which is a value from before the nodes were reset, so it keeps state outside {{data}}; \
             let the program write to {{data}} (in an image: add its directory to `volumes`), or use --no-rounds. If the nodes \
             choose their own values instead, add own_values = true to [workload.decree]. If neither is the case, the \
             program has a bug: it returns a value that no client has proposed",
            visible(&value.to_string(), 60)
        )
    }

    /// Waits until the current round ends. In a run without rounds, this never completes.
    pub(in crate::client) async fn round_end(&self) {
        // Fails only if the sender is dropped, but `self` owns it.
        let _ = self.ends.subscribe().changed().await;
    }

    /// The outcome of an operation through a node, as the history records it.
    pub(super) fn recorded(&self, f: &str, node: &str, mut outcome: Outcome) -> Outcome {
        let Some(value) = outcome.value.take().filter(|_| outcome.kind == EventType::Ok) else {
            return outcome;
        };
        let Some(value) = self.values.normalize(value, outcome.captured.as_deref()) else {
            return Outcome::unknown(
                "the result is ambiguous, because `values` has texts that look like JSON",
            );
        };
        if value.is_null() && f == "read" && self.reads_may_lag {
            return Outcome::failed("the learner has no value yet").caused_by(Failure::NotLearned);
        }
        let mut rounds = lock(&self.rounds);
        if !self.has_own_values && rounds.has_survived(node, &value) {
            let shown = visible(&value.to_string(), 60);
            rounds.survivor.get_or_insert((value, node.to_owned()));
            return Outcome::unknown(format!("{shown} is a value of an earlier round"));
        }
        rounds.has_result |= !value.is_null();
        Outcome {
            value: Some(value),
            ..outcome
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    /// Plays rounds in which round `n` proposes `n`, and one node returns these values. Returns the survivor.
    fn survivor(rounds: &[&[u64]]) -> Option<Value> {
        let decrees = DecreeResults::default();
        for (round, results) in (1..).zip(rounds) {
            decrees.will_propose(&json!(round));
            for result in *results {
                decrees.recorded("propose", "n1", Outcome::done(Some(json!(result))));
            }
            decrees.next_round();
        }
        decrees.survivor().map(|(value, _)| value)
    }

    #[test]
    fn an_unproposed_value_is_old_state_only_if_a_node_never_returns_another() {
        assert_eq!(survivor(&[&[77, 77], &[77]]), Some(json!(77)));
        assert_eq!(survivor(&[&[77], &[], &[77]]), Some(json!(77)));
        assert_eq!(survivor(&[&[2], &[2]]), Some(json!(2)));
        assert_eq!(survivor(&[&[77, 1], &[77]]), None);
        assert_eq!(survivor(&[&[77], &[2], &[77]]), None);
        assert_eq!(survivor(&[&[1], &[77], &[77]]), None);
    }
}
