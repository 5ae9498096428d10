//! The state machine: the commands in the log and their effect on the keys. It does no I/O.

use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::atomic::{AtomicBool, Ordering};

use omnipaxos::storage::{self, Entry};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The value of `--snapshots`. It is global because the library's `use_snapshots` has no `self`.
pub static USE_SNAPSHOTS: AtomicBool = AtomicBool::new(false);

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Operation {
    Read,
    Write(Value),
    Cas { old: Value, new: Value },
    Append(Value),
}

/// An entry of the log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Command {
    /// Lets the proposing process find the client that waits for the result.
    pub id: u64,
    pub key: String,
    pub operation: Operation,
}

impl Entry for Command {
    type Snapshot = Snapshot;
}

/// The values of all keys. A missing key has the value null.
#[derive(Default)]
pub struct Store(HashMap<String, Value>);

impl Store {
    pub fn get(&self, key: &str) -> Value {
        self.0.get(key).cloned().unwrap_or_default()
    }

    /// Depends neither on the order of the keys, nor on the keys that were only read.
    pub fn digest(&self) -> u32 {
        let hasher = BuildHasherDefault::<DefaultHasher>::default();
        let written = self.0.iter().filter(|(_, value)| !value.is_null());
        written.fold(0, |digest, pair| digest ^ hasher.hash_one(pair) as u32)
    }

    /// Returns the value of the key afterwards, or `None` if a compare-and-set found another value.
    pub fn apply(&mut self, key: String, operation: Operation) -> Option<&Value> {
        let value = self.0.entry(key).or_default();
        match operation {
            Operation::Read => {}
            Operation::Write(new) => *value = new,
            Operation::Cas { old, new } if *value == old => *value = new,
            Operation::Cas { .. } => return None,
            Operation::Append(element) => match value {
                Value::Array(list) => list.push(element),
                _ => *value = json!([element]),
            },
        }
        Some(value)
    }
}

impl From<Snapshot> for Store {
    fn from(snapshot: Snapshot) -> Self {
        let mut store = Self::default();
        for (key, updates) in snapshot.0 {
            for update in updates {
                store.apply(key.clone(), update);
            }
        }
        store
    }
}

/// The updates of each key since its last write.
///
/// Storing values would not work, because the library also snapshots ranges in the middle of the log, where
/// the result of a compare-and-set is unknown.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Snapshot(HashMap<String, Vec<Operation>>);

impl Snapshot {
    fn push(&mut self, key: &str, operation: Operation) {
        let updates = self.0.entry(key.to_owned()).or_default();
        match operation {
            Operation::Read => {}
            Operation::Write(_) => *updates = vec![operation],
            Operation::Cas { .. } | Operation::Append(_) => updates.push(operation),
        }
    }
}

impl storage::Snapshot<Command> for Snapshot {
    fn create(commands: &[Command]) -> Self {
        let mut snapshot = Self::default();
        for command in commands {
            snapshot.push(&command.key, command.operation.clone());
        }
        snapshot
    }

    fn merge(&mut self, delta: Self) {
        for (key, updates) in delta.0 {
            for update in updates {
                self.push(&key, update);
            }
        }
    }

    fn use_snapshots() -> bool {
        USE_SNAPSHOTS.load(Ordering::Relaxed)
    }
}
