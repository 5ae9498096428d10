//! The service `lww-kv`: an eventually consistent store in which the last write wins.
//!
//! Two replicas serve requests independently, as in Maelstrom (`Eventual` and `LWWKV` in its `service.clj`).
//! Before each request, a random replica merges the state of a random replica, and the value with the later
//! timestamp wins. A replica's clock counts only its own writes, so a later write may have an earlier
//! timestamp and get lost. Such lost writes are intentional.

use super::key_value::{self, Request, Response};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::Value;
use std::collections::{HashMap, HashSet};

const REPLICAS: usize = 2;

#[derive(Debug)]
pub struct LastWriteWins {
    replicas: [Replica; REPLICAS],
    rng: ChaCha8Rng,
}

#[derive(Debug, Default)]
struct Replica {
    /// Values with their timestamps.
    keys: HashMap<String, (u64, Value)>,
    /// The timestamp of the next write: a Lamport clock.
    clock: u64,
    /// Keys written here since the last merge into the other replica.
    unsent: HashSet<String>,
}

/// Changes that one replica sends to the other.
struct Update {
    clock: u64,
    keys: Vec<(String, (u64, Value))>,
}

impl LastWriteWins {
    /// An empty store. `rng` chooses the replicas that merge and the replica that responds.
    pub fn new(rng: ChaCha8Rng) -> LastWriteWins {
        LastWriteWins {
            replicas: Default::default(),
            rng,
        }
    }

    pub fn execute(&mut self, key: &str, request: &Request) -> Response {
        let [from, to, answering] = std::array::from_fn(|_| self.rng.random_range(0..REPLICAS));
        if from != to {
            let update = self.replicas[from].take_update();
            self.replicas[to].merge(update);
        }
        let replica = &mut self.replicas[answering];
        let current = replica.keys.get(key).map(|(_, value)| value);
        let (new_value, answer) = key_value::apply(current, request)?;
        if let Some(value) = new_value {
            replica.keys.insert(key.to_owned(), (replica.clock, value));
            replica.unsent.insert(key.to_owned());
            replica.clock += 1;
        }
        Ok(answer)
    }
}

impl Replica {
    /// The changes since the last call.
    fn take_update(&mut self) -> Update {
        let keys = self.unsent.drain();
        Update {
            clock: self.clock,
            keys: keys.map(|key| (key.clone(), self.keys[&key].clone())).collect(),
        }
    }

    /// Adopts each value whose timestamp is not earlier than the local timestamp.
    fn merge(&mut self, update: Update) {
        self.clock = self.clock.max(update.clock);
        for (key, (timestamp, value)) in update.keys {
            let wins = self.keys.get(&key).is_none_or(|(own, _)| *own <= timestamp);
            if wins {
                self.keys.insert(key, (timestamp, value));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::SeedableRng;
    use serde_json::json;

    #[test]
    fn a_write_reaches_all_replicas_eventually() {
        let mut store = LastWriteWins::new(ChaCha8Rng::seed_from_u64(3));
        store.execute("x", &Request::Write(json!(1))).unwrap();
        let answers: Vec<bool> = (0..500)
            .map(|_| store.execute("x", &Request::Read).is_ok())
            .collect();
        assert!(
            answers[..20].contains(&false),
            "the other replica answers as well"
        );
        assert!(answers[400..].iter().all(|found| *found));
    }

    #[test]
    fn a_later_write_can_be_lost() {
        let is_lost = |seed| {
            let mut store = LastWriteWins::new(ChaCha8Rng::seed_from_u64(seed));
            (0..10).for_each(|_| drop(store.execute("x", &Request::Write(json!("early")))));
            store.execute("x", &Request::Write(json!("late"))).unwrap();
            let last = (0..100).map(|_| store.execute("x", &Request::Read)).last();
            last.unwrap().unwrap()["value"] == "early"
        };
        let lost = (0..100).filter(|seed| is_lost(*seed)).count();
        assert!((5..80).contains(&lost), "{lost} of 100");
    }
}
