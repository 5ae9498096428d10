//! The keys whose final operations no node has served, and when clients retry them.
//!
//! A system may elect a leader just after it has recovered. In Raft without pre-vote, a node that returns
//! from a partition deposes the leader. All nodes then refuse requests immediately, so a single pass over the
//! keys can end before the election does.

use crate::process::mutex::lock;
use std::collections::{BTreeSet, VecDeque};
use std::sync::Mutex;
use std::time::{Duration, Instant};

/// Pause before each retry, unless the client's last retry was served.
pub const PAUSE: Duration = Duration::from_millis(100);

/// The unserved keys, shared by all clients.
pub struct Unserved {
    /// The keys, and the time of the last removal.
    state: Mutex<(BTreeSet<u64>, Instant)>,
    election_time_max: Duration,
}

impl Unserved {
    /// Clients give up when no further key has been served for `election_time_max`.
    pub fn new(keys: impl Iterator<Item = u64>, election_time_max: Duration, now: Instant) -> Unserved {
        Unserved {
            state: Mutex::new((keys.collect(), now)),
            election_time_max,
        }
    }

    /// Records that a node has served a key.
    pub fn remove(&self, key: u64, now: Instant) {
        let (keys, served_at) = &mut *lock(&self.state);
        if keys.remove(&key) {
            *served_at = now;
        }
    }

    /// The retries of the client that is responsible for these keys at its node.
    pub fn retries(&self, keys: Vec<u64>) -> Retries<'_> {
        Retries {
            unserved: self,
            keys: keys.into(),
            last: None,
        }
    }
}

/// The next action of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Retry the final operations on this key.
    Retry(u64),
    /// Wait for [`PAUSE`].
    Wait,
}

/// The keys that one client retries, in rotation.
pub struct Retries<'a> {
    unserved: &'a Unserved,
    keys: VecDeque<u64>,
    last: Option<Action>,
}

impl Retries<'_> {
    /// `None` if all keys of the client are served or the time is over.
    pub fn next_action(&mut self, now: Instant) -> Option<Action> {
        let (unserved, served_at) = &*lock(&self.unserved.state);
        while !unserved.contains(self.keys.front()?) {
            self.keys.pop_front();
        }
        let idle_time = now.saturating_duration_since(*served_at);
        if idle_time >= self.unserved.election_time_max {
            return None;
        }
        let is_due = match self.last {
            Some(Action::Retry(key)) => !unserved.contains(&key),
            // While the primary works through the keys, retries at other nodes would only be refused.
            Some(Action::Wait) | None => idle_time >= PAUSE,
        };
        self.last = Some(Action::Wait);
        if is_due {
            self.last = self.keys.front().copied().map(Action::Retry);
            self.keys.rotate_left(1);
        }
        self.last
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ELECTION_TIME_MAX: Duration = Duration::from_secs(5);

    /// Retries 100 keys at a node that serves a key at a given time if `serves` returns true. Returns the
    /// number of retries, and the keys that remain.
    fn retry(serves: impl Fn(Duration, u64) -> bool) -> (usize, Vec<u64>) {
        let start = Instant::now();
        let unserved = Unserved::new(0..100, ELECTION_TIME_MAX, start);
        let (mut retries, mut count, mut now) = (unserved.retries((0..100).collect()), 0, start);
        while let Some(action) = retries.next_action(now) {
            match action {
                Action::Wait => now += PAUSE,
                Action::Retry(key) if serves(now - start, key) => unserved.remove(key, now),
                Action::Retry(_) => {}
            }
            count += usize::from(action != Action::Wait);
        }
        let remaining = lock(&unserved.state).0.iter().copied().collect();
        (count, remaining)
    }

    #[test]
    fn all_keys_are_served_after_an_election() {
        assert_eq!(retry(|time, _| time > Duration::from_secs(4)), (40 + 100, vec![]));
    }

    #[test]
    fn retries_end_and_a_key_that_always_fails_does_not_block_the_others() {
        assert_eq!(retry(|_, key| key != 0).1, [0]);
        let (retries, remaining) = retry(|_, _| false);
        assert_eq!((retries, remaining.len()), (49, 100));
    }

    #[test]
    fn a_follower_waits_while_the_primary_serves() {
        let mut now = Instant::now();
        let unserved = Unserved::new(0..100, ELECTION_TIME_MAX, now);
        let mut follower = unserved.retries((0..100).collect());
        for key in 0..100 {
            assert_eq!(follower.next_action(now + PAUSE / 2), Some(Action::Wait));
            now += PAUSE;
            unserved.remove(key, now);
        }
        assert_eq!(follower.next_action(now), None);
    }
}
