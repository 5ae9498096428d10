//! Plans a subscriber's next subscription: which keys it watches, from which revision, through which node,
//! for how long, and how fast it reads.

use crate::plan::workload::LASTING_KEY;
use crate::recorder::Revisions;
use nemesis::random::stream;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use std::time::Duration;

/// Random stream of the first subscriber. Operations and faults use others.
const STREAM: u64 = 1_000;
/// Minimum and maximum duration of a subscription, in milliseconds. The distribution is log-uniform.
const LENGTH_MS: (f64, f64) = (200.0, 8_000.0);
/// Share of the subscriptions to all keys.
const ALL_KEYS: f64 = 0.6;
/// Share of the subscriptions to the key that changes during the whole run, if there is one.
const LASTING_KEY_SHARE: f64 = 0.7;
/// Share of the subscriptions that read slowly.
const SLOW: f64 = 0.15;
/// Share of the subscriptions through the same node as before.
const SAME_NODE: f64 = 0.5;
/// Maximum distance of a future start revision from the latest revision.
const FUTURE: u64 = 50;

/// A subscription, as planned.
#[derive(Clone, Debug, PartialEq)]
pub struct Session {
    /// Index of the node.
    pub node: usize,
    /// The watched key; `None` for all.
    pub key: Option<u64>,
    /// The first revision; 0 for changes from now on.
    pub from: u64,
    pub length: Duration,
    /// The pause after each message.
    pub pause: Duration,
}

pub struct SubscriberPlan {
    rng: ChaCha8Rng,
    nodes: usize,
    node: usize,
    /// Whether the next subscription must use this node.
    stays: bool,
    /// The key that the subscriber watched last, and the last revision that it saw there.
    position: Option<(Option<u64>, u64)>,
}

impl SubscriberPlan {
    /// The plan of the subscriber with this index, for this number of nodes.
    pub fn new(seed: u64, index: usize, nodes: usize) -> SubscriberPlan {
        SubscriberPlan {
            rng: stream(seed, STREAM + index as u64),
            nodes,
            node: index % nodes,
            stays: false,
            position: None,
        }
    }

    /// Moves to the next node, because the current node refused the subscription.
    pub fn was_refused(&mut self) {
        self.node = (self.node + 1) % self.nodes;
        self.stays = true;
    }

    /// Remembers the last revision received.
    pub fn has_seen(&mut self, key: Option<u64>, revision: u64) {
        self.position = Some((key, revision));
    }

    /// The next subscription; `None` while nothing has changed, or if the system has no subscriptions.
    pub fn next_session(&mut self, revisions: &Revisions, has_all: bool, has_key: bool) -> Option<Session> {
        let last_key = revisions.last_key?;
        if !std::mem::take(&mut self.stays) && !self.rng.random_bool(SAME_NODE) {
            self.node = self.rng.random_range(0..self.nodes);
        }
        let watches_all = has_all && (!has_key || self.rng.random_bool(ALL_KEYS));
        let mut key = match (watches_all, has_key) {
            (true, _) => None,
            (false, true) if !has_all && self.rng.random_bool(LASTING_KEY_SHARE) => Some(LASTING_KEY),
            (false, true) => Some(last_key),
            (false, false) => return None,
        };
        let latest = revisions.latest;
        let from = match (self.rng.random_range(0..10), self.position) {
            // Most clients resume after the last event that they have seen.
            (0..5, Some((known, seen))) if known.is_some() && has_key || known.is_none() && has_all => {
                key = known;
                seen + 1
            }
            (0..6, _) => 0,
            // The oldest revision that survived compaction.
            (6..9, _) if revisions.compacted > 0 => revisions.compacted,
            // Like a cache that has just read everything.
            (6, _) => latest + 1,
            (7, _) => latest + self.rng.random_range(1..=FUTURE),
            _ => self.rng.random_range(1..=latest.max(1)),
        };
        let (shortest, longest) = LENGTH_MS;
        let length_ms = self.rng.random_range(shortest.ln()..longest.ln()).exp();
        let pause = if self.rng.random_bool(SLOW) {
            Duration::from_millis(self.rng.random_range(50..500))
        } else {
            Duration::ZERO
        };
        Some(Session {
            node: self.node,
            key,
            from,
            length: Duration::from_millis(length_ms as u64),
            pause,
        })
    }

    /// A subscription to all changes from the beginning, through the subscriber's current node.
    pub fn whole_history(&self) -> Session {
        Session {
            node: self.node,
            key: None,
            from: 1,
            length: Duration::ZERO,
            pause: Duration::ZERO,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn revisions() -> Revisions {
        Revisions {
            latest: 1_000,
            changed: 998,
            deleted: 0,
            by_key: [(7, 998)].into(),
            last_key: Some(7),
            compacted: 0,
        }
    }

    #[test]
    fn subscribers_begin_in_the_past_now_and_in_the_future() {
        let mut subscriber_plan = SubscriberPlan::new(5, 1, 3);
        let sessions: Vec<Session> = (0..400)
            .filter_map(|_| subscriber_plan.next_session(&revisions(), true, true))
            .collect();
        let count = |is: fn(&Session) -> bool| sessions.iter().filter(|session| is(session)).count();
        for count in [
            count(|it| it.from == 0),
            count(|it| (1..=1_000).contains(&it.from)),
            count(|it| it.from == 1_001),
            count(|it| it.from > 1_001),
            count(|it| it.key == Some(7)),
            count(|it| it.key.is_none()),
            count(|it| !it.pause.is_zero()),
            count(|it| it.node == 2),
        ] {
            assert!(count > 20, "{count}");
        }
    }

    #[test]
    fn a_subscriber_often_resumes_after_the_last_event() {
        let mut subscriber_plan = SubscriberPlan::new(5, 0, 3);
        let goes_on = (0..100).filter(|_| {
            subscriber_plan.has_seen(Some(3), 41);
            let session = subscriber_plan.next_session(&revisions(), true, true).unwrap();
            (session.key, session.from) == (Some(3), 42)
        });
        assert!(goes_on.count() > 30);
    }

    #[test]
    fn nobody_subscribes_before_the_first_change() {
        let mut subscriber_plan = SubscriberPlan::new(5, 0, 3);
        assert_eq!(
            subscriber_plan.next_session(&Revisions::default(), true, true),
            None
        );
        assert_eq!(subscriber_plan.next_session(&revisions(), false, false), None);
    }
}
