//! Reads of registers with `reads_may_lag`, which nodes serve from their own state.
//!
//! The client first writes a new *marker* to a separate key, and reads that key until the node shows the marker. A
//! node applies one log in order, so it then has every write that was acknowledged before. If the read that follows
//! misses such a write, the write is lost. The history has only that read.

use super::proposal::wait_for_turn;
use crate::client::protocol::uptime::Uptime;
use crate::client::{Client, Outcome, numbers};
use history::EventType;
use serde_json::Value;
use std::time::Duration;

/// The key for the markers of client 0. It exceeds all other keys, and fits into 32 bits.
const FIRST_KEY: u64 = 900_000_000;
/// Markers exceed the values of stepped rounds, so that a story does not confuse them.
const FIRST_MARKER: u64 = 9000;
const READ_PAUSE: Duration = Duration::from_millis(10);

impl Client {
    pub(super) async fn read_behind_fence(&mut self, key: u64) -> Outcome {
        let node = self.node.clone();
        let uptime = Uptime::begin(&self.spec, &node);
        if let Err(outcome) = self.catch_up().await {
            // The read was never sent, but only a refused marker makes it a refusal.
            return outcome;
        }
        let read = self.send("read", key, &Value::Null).await;
        // After a restart, the node lags again.
        uptime.check().err().unwrap_or(read)
    }

    async fn catch_up(&mut self) -> Result<(), Outcome> {
        self.workload.markers += 1;
        let (key, marker) = (
            FIRST_KEY + self.number(),
            Value::from(FIRST_MARKER + self.workload.markers),
        );
        let deadline = tokio::time::Instant::now() + self.spec.timeout;
        let succeeded = |outcome: Outcome| {
            if outcome.kind == EventType::Ok {
                Ok(outcome.value)
            } else {
                Err(outcome)
            }
        };
        succeeded(self.send("write", key, &marker).await)?;
        loop {
            let mut shown = succeeded(self.send("read", key, &Value::Null).await)?.unwrap_or_default();
            numbers::decode(&mut shown);
            match &self.spec.steps {
                _ if shown == marker => return Ok(()),
                _ if tokio::time::Instant::now() > deadline => return Err(Outcome::timed_out()),
                Some(steps) => wait_for_turn(steps, None).await,
                None => tokio::time::sleep(READ_PAUSE).await,
            }
        }
    }
}
