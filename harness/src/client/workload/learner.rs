//! Limits the excuse of `reads_may_lag` for decrees.
//!
//! A learner may not know a decision yet, may forget it in a restart, and may fail to reach the acceptors for a while. But
//! once a process has returned the decision, it has to return that decision again at the end, when no fault is active.

use crate::client::{Client, Failure, Outcome};
use crate::plan::workload::{Argument, PlannedOperation};
use crate::process::mutex::lock;
use history::{Cause, EventType};
use serde_json::Value;
use std::collections::{BTreeMap, HashMap};
use std::sync::Mutex;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// The decisions that reads have returned, by node.
#[derive(Default)]
pub(super) struct Learners(Mutex<HashMap<String, Learner>>);

#[derive(Default)]
struct Learner {
    /// See [`cluster::Cluster::life`].
    life: u64,
    /// For each key whose decision the node has returned in that life, whether its latest read was empty.
    is_empty: BTreeMap<u64, bool>,
}

impl Learners {
    /// Registers the outcome of an operation that began in this life of a node.
    fn add(&self, node: &str, life: u64, key: u64, is_read: bool, outcome: &Outcome) {
        let mut learners = lock(&self.0);
        let learner = learners.entry(node.to_owned()).or_default();
        if life < learner.life {
            return;
        }
        let (is_ok, is_empty) = (
            outcome.kind == EventType::Ok,
            outcome.failure == Failure::NotLearned,
        );
        // A supervisor inside the node may have restarted the program.
        let may_be_down = match outcome.failure.cause() {
            _ if is_ok || is_empty => false,
            Cause::TimedOut => false,
            cause => is_read || cause == Cause::NoConnection,
        };
        if life > learner.life || may_be_down {
            learner.life = life;
            learner.is_empty.clear();
        }
        if is_read && (is_ok || is_empty && learner.is_empty.contains_key(&key)) {
            learner.is_empty.insert(key, is_empty);
        }
    }

    /// Whether the latest read was empty. `None` if the node has not returned the decision in this life.
    fn is_empty(&self, node: &str, life: u64, key: u64) -> Option<bool> {
        let learners = lock(&self.0);
        let learner = learners.get(node).filter(|it| it.life == life)?;
        learner.is_empty.get(&key).copied()
    }
}

impl Client {
    /// The life of the client's node. `None` if the node is down, or its reads have no excuse that needs a limit.
    pub(super) fn life_of_learner(&self) -> Option<u64> {
        self.spec.decrees.as_ref()?.learners.as_ref()?;
        self.cluster()?.life(&self.node)
    }

    /// Notes the outcome of an operation. An empty read that has run out of time becomes a result, which the checker rejects.
    pub(super) fn follow_learner(&self, f: &str, key: u64, outcome: Outcome) -> Outcome {
        let learners = self.spec.decrees.as_ref().and_then(|it| it.learners.as_ref());
        let (Some(learners), Some(life)) = (learners, self.workload.learner_life) else {
            return outcome;
        };
        learners.add(&self.node, life, key, f == "read", &outcome);
        if self.workload.is_last_read
            && outcome.failure == Failure::NotLearned
            && self.has_forgotten(key) == Some(true)
        {
            return Outcome::done(Some(Value::Null));
        }
        outcome
    }

    /// Whether the latest read through the client's node was empty. `None` if its process has not returned the decision.
    pub fn has_forgotten(&self, key: u64) -> Option<bool> {
        let learners = self.spec.decrees.as_ref()?.learners.as_ref()?;
        learners.is_empty(&self.node, self.life_of_learner()?, key)
    }

    /// Reads a decision that the client's node has returned before, and repeats an empty read for up to `grace_period`. No fault
    /// may be active.
    pub async fn read_decision_again(&mut self, key: u64, grace_period: Duration) {
        let (read, end) = (
            PlannedOperation::new(key, "read", Argument::NONE),
            Instant::now() + grace_period,
        );
        loop {
            self.workload.is_last_read = Instant::now() >= end;
            self.perform(&read).await;
            if std::mem::take(&mut self.workload.is_last_read) || self.has_forgotten(key) != Some(true) {
                return;
            }
            sleep(RETRY_PAUSE).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_decision_is_owed_only_by_the_process_that_has_returned_it() {
        let value = || Outcome::done(Some(7.into()));
        let failed = |failure| Outcome::failed("").caused_by(failure);
        let after = |life: u64, is_read: bool, outcome: Outcome| {
            let learners = Learners::default();
            learners.add("n1", 1, 5, is_read, &value());
            learners.add("n1", life, 6, true, &outcome);
            learners.add("n1", life, 5, true, &failed(Failure::NotLearned));
            learners.is_empty("n1", life, 5)
        };
        assert_eq!(after(1, true, value()), Some(true));
        assert_eq!(after(1, true, failed(Failure::TimedOut)), Some(true));
        assert_eq!(after(2, true, value()), None, "a restart");
        assert_eq!(
            after(1, true, failed(Failure::NotListening)),
            None,
            "a supervisor"
        );
        assert_eq!(after(1, false, value()), None, "only the proposer knew");
    }
}
