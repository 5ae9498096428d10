//! The acknowledged updates of all clients. Other clients read the latest updates immediately, and some older
//! updates when another node takes over.

use std::collections::VecDeque;
use tokio::sync::watch;

const RECENT_MAX: usize = 8;
const OLDER_MAX: usize = 64;

/// The latest acknowledged updates of all clients.
#[derive(Default)]
pub struct RecentUpdates(watch::Sender<Updates>);

#[derive(Default)]
struct Updates {
    /// The keys of the updates, the latest first.
    keys: VecDeque<u64>,
    older: Sample,
    changes: u64,
    /// Whether a client has finished. All clients finish at about the same time.
    is_over: bool,
}

impl RecentUpdates {
    pub fn add(&self, key: u64) {
        self.0.send_modify(|updates| {
            let Updates {
                keys, older, changes, ..
            } = updates;
            *changes += 1;
            if keys.front() != Some(&key) {
                keys.retain(|other| *other != key);
                keys.push_front(key);
                if keys.len() > RECENT_MAX
                    && let Some(oldest) = keys.pop_back()
                {
                    older.add(oldest);
                }
            }
        });
    }

    /// Wakes all clients that wait for an update, so that they notice the end of the load.
    pub fn end(&self) {
        self.0.send_modify(|updates| updates.is_over = true);
    }

    pub fn latest(&self) -> Option<u64> {
        self.0.borrow().keys.front().copied()
    }

    /// The keys of the latest updates, the latest first.
    pub fn all(&self) -> Vec<u64> {
        self.0.borrow().keys.iter().copied().collect()
    }

    /// Some keys of older updates, spread evenly over the run.
    pub fn older(&self) -> Vec<u64> {
        self.0.borrow().older.keys.clone()
    }

    /// A number that grows with each update.
    pub fn changes(&self) -> u64 {
        self.0.borrow().changes
    }

    /// Waits until [`RecentUpdates::changes`] is no longer `seen`, or the load ends.
    pub async fn changed_since(&self, seen: u64) {
        let mut updates = self.0.subscribe();
        // Fails only if the sender is dropped, but `self` owns it.
        let _ = updates
            .wait_for(|updates| updates.changes != seen || updates.is_over)
            .await;
    }
}

/// A sample of every n-th added key. n grows with the number of keys, so that at most [`OLDER_MAX`] are kept.
#[derive(Default)]
struct Sample {
    keys: Vec<u64>,
    /// Number of keys that are skipped after each kept key.
    gap: usize,
    skipped: usize,
}

impl Sample {
    fn add(&mut self, key: u64) {
        if self.skipped < self.gap {
            self.skipped += 1;
            return;
        }
        self.skipped = 0;
        if !self.keys.contains(&key) {
            self.keys.push(key);
        }
        if self.keys.len() > OLDER_MAX {
            let mut is_kept = false;
            self.keys.retain(|_| {
                is_kept = !is_kept;
                is_kept
            });
            self.gap = 2 * self.gap + 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;

    #[test]
    fn each_key_is_remembered_once_and_the_latest_first() {
        let updates = RecentUpdates::default();
        assert_eq!(updates.latest(), None);
        for key in (1..=9).chain([5]) {
            updates.add(key);
        }
        assert_eq!(updates.latest(), Some(5));
        assert_eq!(updates.all(), [5, 9, 8, 7, 6, 4, 3, 2]);
    }

    #[test]
    fn older_keys_are_from_the_whole_run() {
        let updates = RecentUpdates::default();
        (1..=1_000).for_each(|key| updates.add(key));
        let older = updates.older();
        assert!((OLDER_MAX / 2..=OLDER_MAX).contains(&older.len()), "{older:?}");
        assert_eq!(older[0], 1);
        let gap = older[1] - older[0];
        assert!(older.windows(2).all(|keys| keys[1] - keys[0] == gap), "{older:?}");
        assert!(1_000 - older[older.len() - 1] <= gap + RECENT_MAX as u64);
        (1..=1_000).for_each(|_| updates.add(1));
        assert_eq!(updates.older().iter().filter(|key| **key == 1).count(), 1);
    }

    #[test]
    fn a_client_that_only_reads_waits_for_an_update_or_the_end() {
        let updates = RecentUpdates::default();
        let has_changed = |seen| updates.changed_since(seen).now_or_never().is_some();
        assert!(!has_changed(0));
        updates.add(7);
        assert!(has_changed(0));
        let seen = updates.changes();
        assert!(!has_changed(seen));
        updates.add(7);
        assert!(has_changed(seen), "the same key has a new value");
        let seen = updates.changes();
        updates.end();
        assert!(has_changed(seen));
        assert!(
            has_changed(updates.changes()),
            "the others ended during its last read"
        );
    }
}
