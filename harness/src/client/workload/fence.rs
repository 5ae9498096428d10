//! Reads of registers and lists with `reads_may_lag`, which nodes serve from their own state.
//!
//! The client first writes a new *marker* to a separate key, and reads that key until the node shows the marker. A
//! node applies one log in order, so it then has every write that was acknowledged before. If the read that follows
//! misses such a write, the write is lost. The history has only that read.
//!
//! A program with one log has no separate key. So the marker of a list is appended to that list, and is removed from all
//! results.

use super::proposal::wait_for_turn;
use crate::client::protocol::uptime::Uptime;
use crate::client::{Client, Outcome, numbers};
use checker::Model;
use history::EventType;
use serde_json::Value;
use std::time::Duration;

/// The key for the markers of client 0, and the least marker in a list. It exceeds all other keys and elements, and fits
/// into 32 bits.
const FIRST_KEY: u64 = 900_000_000;
/// Markers exceed the values of stepped rounds, so that a story does not confuse them.
const FIRST_MARKER: u64 = 9000;
const READ_PAUSE: Duration = Duration::from_millis(10);

impl Client {
    pub(super) async fn read_behind_fence(&mut self, key: u64) -> Outcome {
        self.workload.markers += 1;
        let read = if self.spec.model == Model::Append {
            self.read_list(key).await
        } else {
            self.read_register(key).await
        };
        // Only a refused marker makes the read a refusal.
        read.unwrap_or_else(|outcome| outcome)
    }

    async fn read_register(&mut self, key: u64) -> Result<Outcome, Outcome> {
        let node = self.node.clone();
        let uptime = Uptime::begin(&self.spec, &node);
        let marker = Value::from(FIRST_MARKER + self.workload.markers);
        self.catch_up("write", FIRST_KEY + self.number(), &marker).await?;
        let read = self.send("read", key, &Value::Null).await;
        // After a restart, the node lags again.
        uptime.check().map(|()| read)
    }

    async fn read_list(&mut self, key: u64) -> Result<Outcome, Outcome> {
        let marker = FIRST_KEY + self.workload.markers * self.spec.clients + self.number();
        let mut shown = self.catch_up("append", key, &marker.into()).await?;
        if let Value::Array(list) = &mut shown {
            list.retain(|element| element.as_u64() < Some(FIRST_KEY));
        }
        Ok(Outcome::done(Some(shown)))
    }

    /// Updates a key with a marker, and returns the first result of a read that shows the marker.
    async fn catch_up(&mut self, update: &'static str, key: u64, marker: &Value) -> Result<Value, Outcome> {
        let deadline = tokio::time::Instant::now() + self.spec.timeout;
        let succeeded = |outcome: Outcome| {
            if outcome.kind == EventType::Ok {
                Ok(outcome.value)
            } else {
                Err(outcome)
            }
        };
        succeeded(self.send(update, key, marker).await)?;
        loop {
            let mut shown = succeeded(self.send("read", key, &Value::Null).await)?.unwrap_or_default();
            numbers::decode(&mut shown);
            let has_marker = shown == *marker || shown.as_array().is_some_and(|list| list.contains(marker));
            match &self.spec.steps {
                _ if has_marker => return Ok(shown),
                _ if tokio::time::Instant::now() > deadline => return Err(Outcome::timed_out()),
                Some(steps) => wait_for_turn(steps, None).await,
                None => tokio::time::sleep(READ_PAUSE).await,
            }
        }
    }
}
