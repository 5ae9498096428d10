//! The service `seq-kv`: a sequentially consistent store, as weak as Maelstrom's (`Sequential` in its
//! `service.clj`).
//!
//! A request is first tried on a past state. If it changes nothing there, that result is the response. This
//! applies to reads, failed compare-and-sets, and writes of the value that the key already had. All other
//! requests take effect on the newest state. A client never sees a state older than one that it has already
//! seen.
//!
//! The past state is chosen at random between the client's last seen state and the newest state, *excluding*
//! the newest. A client that only reads therefore approaches the newest state but never reaches it. Writing a
//! new value moves the client to the newest state.

use super::key_value::{self, Request, Response};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::Value;
use std::collections::{HashMap, VecDeque};

/// Number of states to choose from, including the newest, as in Maelstrom.
const STATES_MAX: u64 = 32;

#[derive(Debug)]
pub struct Sequential {
    /// Number of the newest state, which is the number of updates so far.
    newest: u64,
    /// The values of each key, oldest first, each with the first state that has it.
    keys: HashMap<String, VecDeque<(u64, Value)>>,
    /// The last state that each client has seen.
    seen: HashMap<String, u64>,
    rng: ChaCha8Rng,
}

impl Sequential {
    /// An empty store. `rng` chooses the past state for each request.
    pub fn new(rng: ChaCha8Rng) -> Sequential {
        Sequential {
            newest: 0,
            keys: HashMap::new(),
            seen: HashMap::new(),
            rng,
        }
    }

    /// Executes a request of a client.
    pub fn execute(&mut self, client: &str, key: &str, request: &Request) -> Response {
        let seen = self.seen.get(client).copied().unwrap_or(0);
        let oldest = seen.max((self.newest + 1).saturating_sub(STATES_MAX));
        let state = if oldest < self.newest {
            self.rng.random_range(oldest..self.newest)
        } else {
            self.newest
        };
        let current = self.value_at(key, state);
        let tried = key_value::apply(current, request);
        let changes_state = matches!(&tried, Ok((Some(value), _)) if Some(value) != current);
        if !changes_state {
            self.seen.insert(client.to_owned(), state);
            return tried.map(|(_, answer)| answer);
        }
        // As in Maelstrom, the client has then seen the newest state, even if the request fails
        // there.
        let result = key_value::apply(self.value_at(key, self.newest), request);
        self.newest += 1;
        self.seen.insert(client.to_owned(), self.newest);
        let (new_value, answer) = result?;
        if let Some(value) = new_value {
            let values = self.keys.entry(key.to_owned()).or_default();
            values.push_back((self.newest, value));
            // Drop values that are no longer visible in any selectable state.
            while values
                .get(1)
                .is_some_and(|(since, _)| since + STATES_MAX <= self.newest)
            {
                values.pop_front();
            }
        }
        Ok(answer)
    }

    /// The value of a key in a state.
    fn value_at(&self, key: &str, state: u64) -> Option<&Value> {
        let mut newest_first = self.keys.get(key)?.iter().rev();
        let (_, value) = newest_first.find(|(since, _)| *since <= state)?;
        Some(value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::SeedableRng;
    use serde_json::json;

    fn store() -> Sequential {
        Sequential::new(ChaCha8Rng::seed_from_u64(1))
    }

    fn value(response: Response) -> i64 {
        response.map_or(0, |body| body["value"].as_i64().unwrap())
    }

    fn write(value: i64) -> Request {
        Request::Write(json!(value))
    }

    fn cas(from: i64, to: i64) -> Request {
        Request::Cas {
            from: json!(from),
            to: json!(to),
            create: false,
        }
    }

    #[test]
    fn a_reader_may_lag_but_never_goes_back() {
        let (mut store, mut has_lagged, mut last) = (store(), false, 0);
        for number in 1..=200 {
            store.execute("n1", "x", &write(number)).unwrap();
            let read = value(store.execute("n2", "x", &Request::Read));
            assert!(read >= last && read <= number && read > number - STATES_MAX as i64);
            has_lagged |= read < number;
            last = read;
        }
        assert!(has_lagged);
    }

    #[test]
    fn a_client_reads_its_own_writes() {
        let mut store = store();
        for number in 1..100 {
            store.execute("n1", "x", &write(number)).unwrap();
            assert_eq!(value(store.execute("n1", "x", &Request::Read)), number);
        }
    }

    #[test]
    fn a_client_that_changes_nothing_never_sees_the_newest_state() {
        let mut store = store();
        (1..=50).for_each(|number| drop(store.execute("n1", "x", &write(number))));
        let values: Vec<i64> = (0..1000)
            .map(|_| value(store.execute("n2", "x", &Request::Read)))
            .collect();
        assert_eq!(values.iter().max(), Some(&49), "the newest value is 50");
        assert!(store.execute("n2", "x", &cas(49, 49)).is_ok());
        assert_eq!(
            store.execute("n2", "x", &cas(50, 51)),
            Err(super::super::ErrorCode::PreconditionFailed),
            "it fails on an old state, and that is its answer"
        );
        store.execute("n2", "y", &write(1)).unwrap();
        assert_eq!(
            value(store.execute("n2", "x", &Request::Read)),
            50,
            "a write takes the client to the newest state"
        );
    }

    #[test]
    fn an_update_takes_effect_on_the_newest_state_only() {
        let mut store = store();
        store.execute("n1", "x", &write(1)).unwrap();
        store.execute("n2", "z", &write(1)).unwrap();
        store.execute("n2", "x", &cas(1, 2)).unwrap();
        store.execute("n1", "y", &write(1)).unwrap();
        assert_eq!(value(store.execute("n1", "x", &Request::Read)), 2);
        // This would succeed on a past state that n3 may see, but it fails on the newest state, so no update
        // is lost.
        let response = store.execute("n3", "x", &cas(1, 3));
        assert!(response.is_err());
        store.execute("n1", "y", &write(2)).unwrap();
        assert_eq!(value(store.execute("n1", "x", &Request::Read)), 2);
    }

    #[test]
    fn old_values_are_dropped() {
        let mut store = store();
        for number in 0..2000 {
            store.execute("n1", "x", &write(number)).unwrap();
        }
        assert!(store.keys["x"].len() <= STATES_MAX as usize + 2);
    }
}
