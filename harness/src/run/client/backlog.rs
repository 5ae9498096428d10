//! The messages that queues have confirmed and nobody has received: what is still to come at the end
//! of a run.

use crate::process::mutex::lock;
use history::EventType;
use serde_json::Value;
use std::collections::{BTreeMap, HashSet};
use std::sync::Mutex;

/// Messages by key. Messages are numbers, each of which is sent once.
#[derive(Debug, Default)]
pub struct Backlog(Mutex<BTreeMap<u64, HashSet<u64>>>);

impl Backlog {
    /// Notes that an operation begins. A message may be received before its sender knows that it was
    /// confirmed.
    pub(super) fn begin(&self, f: &str, key: u64, argument: &Value) {
        if let ("enqueue", Some(message)) = (f, argument.as_u64()) {
            lock(&self.0).entry(key).or_default().insert(message);
        }
    }

    /// Notes the end of an operation. `value` is its argument, or the result.
    pub(super) fn complete(&self, f: &str, key: u64, kind: EventType, value: &Value) {
        let is_gone = match f {
            "enqueue" => kind != EventType::Ok,
            "dequeue" => kind == EventType::Ok,
            _ => false,
        };
        let Some(message) = value.as_u64().filter(|_| is_gone) else {
            return;
        };
        let mut messages = lock(&self.0);
        if let Some(queue) = messages.get_mut(&key) {
            queue.remove(&message);
            if queue.is_empty() {
                messages.remove(&key);
            }
        }
    }

    /// Keys of the queues with such messages.
    pub fn keys(&self) -> Vec<u64> {
        lock(&self.0).keys().copied().collect()
    }

    /// Number of such messages in one queue.
    pub fn count_of(&self, key: u64) -> usize {
        lock(&self.0).get(&key).map_or(0, HashSet::len)
    }

    /// Number of all such messages.
    pub fn count(&self) -> usize {
        lock(&self.0).values().map(HashSet::len).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn confirmed_messages_remain_until_they_are_received() {
        let backlog = Backlog::default();
        let enqueue = |key: u64, message: u64, kind| {
            backlog.begin("enqueue", key, &json!(message));
            backlog.complete("enqueue", key, kind, &json!(message));
        };
        enqueue(1, 1, EventType::Ok);
        enqueue(1, 2, EventType::Fail);
        enqueue(2, 3, EventType::Ok);
        assert_eq!((backlog.count(), backlog.keys()), (2, vec![1, 2]));
        backlog.complete("dequeue", 2, EventType::Ok, &json!(3));
        backlog.complete("dequeue", 1, EventType::Ok, &Value::Null);
        assert_eq!((backlog.count_of(1), backlog.keys()), (1, vec![1]));
        // The receiver may be faster than the confirmation.
        backlog.begin("enqueue", 2, &json!(4));
        backlog.complete("dequeue", 2, EventType::Ok, &json!(4));
        backlog.complete("enqueue", 2, EventType::Ok, &json!(4));
        assert_eq!(backlog.count(), 1);
    }
}
