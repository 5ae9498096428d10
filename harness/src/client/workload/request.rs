//! Turns a planned operation into a request, with the arguments that depend on the client's earlier results.

use crate::client::{Client, DecreeResults};
use crate::plan::workload::{Argument, PlannedOperation, is_update, numbered};
use crate::process::mutex::lock;
use serde_json::{Value, json};
use std::collections::HashMap;
use std::sync::{Arc, Mutex};

/// The last values of at most this many keys are kept.
const LAST_VALUES_MAX: usize = 1024;

/// A planned operation with its actual function, key and argument.
pub struct Request {
    pub f: &'static str,
    pub key: u64,
    pub argument: Value,
}

/// The last value that any client saw for each key. A key lives too briefly for one client to use it twice.
#[derive(Default)]
pub struct LastValues(Mutex<HashMap<u64, Value>>);

impl LastValues {
    /// Remembers the value of a key after a successful operation.
    pub(super) fn remember(&self, f: &str, key: u64, value: &Value) {
        let current = if f == "cas" { &value[1] } else { value };
        if current.is_null() {
            return;
        }
        let mut values = lock(&self.0);
        // Clients rarely return to old keys.
        if values.len() >= LAST_VALUES_MAX {
            values.clear();
        }
        values.insert(key, current.clone());
    }

    /// A compare-and-set from the last value to a `new` one, or a write if the key has no known value.
    fn replace(&self, f: &'static str, key: u64, new: &Value) -> Request {
        let (f, argument) = match lock(&self.0).get(&key) {
            Some(last) => (f, json!([last, new])),
            None => ("write", new.clone()),
        };
        Request { f, key, argument }
    }
}

impl Request {
    pub fn is_update(&self) -> bool {
        is_update(self.f, &self.argument)
    }
}

impl Client {
    /// Fills in the arguments that depend on earlier results: the old value of a compare-and-set, and the
    /// lock to release.
    pub(in crate::client) fn resolve(&mut self, operation: &PlannedOperation) -> Request {
        let PlannedOperation { f, key, .. } = *operation;
        let request = |f, argument| Request { f, key, argument };
        let has_started = |decrees: &Arc<DecreeResults>| !decrees.claim_start(&self.node);
        if f == "propose"
            && self.spec.operations.start_nodes()
            && self.spec.decrees.as_ref().is_some_and(has_started)
        {
            // A node proposes only when it starts, so it can only tell how its proposal has ended.
            return Request {
                f: "read",
                key,
                argument: Value::Null,
            };
        }
        match &operation.argument {
            Argument::Fixed(value) => request(f, value.clone()),
            Argument::Unnumbered(value) => request(f, numbered(value)),
            Argument::Replace(new) => self.spec.last_values.replace(f, key, new),
            Argument::Revision { is_deletion } => {
                request(f, self.spec.recorder.latest_revision(*is_deletion).into())
            }
            Argument::Owner => match &self.workload.held_lock {
                Some(lock) => lock.release(),
                None => request(f, self.new_owner()),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_compare_and_set_expects_the_last_value_of_its_key_and_is_a_write_without_one() {
        let values = LastValues::default();
        let request = |key| {
            let request = values.replace("cas", key, &json!(5));
            (request.f, request.argument)
        };
        values.remember("cas", 7, &json!([3, 4]));
        values.remember("read", 8, &Value::Null);
        assert_eq!(request(7), ("cas", json!([4, 5])));
        assert_eq!(request(8), ("write", json!(5)));
    }
}
