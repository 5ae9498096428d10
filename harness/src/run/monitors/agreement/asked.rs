//! The responses to the request of `[replica]`. Each becomes a line that its node might have printed.

use super::positions::Printed;
use super::{AgreementMonitor, STORED_CHARS_MAX};
use crate::client::{ClientSpec, ask_replica};
use crate::process::mutex::lock;
use anyhow::{Error, Result};
use descriptor::ReplicaState;
use futures_util::future::join_all;
use std::time::Duration;
use steps::Lag;
use tokio::time::Instant;

const POLL_INTERVAL: Duration = Duration::from_millis(200);

impl AgreementMonitor {
    /// Compares a response, and returns its line. An error has none.
    pub fn add_response(&self, node: usize, response: &Result<ReplicaState>, at: Duration) -> Option<String> {
        let mask = |text: &str| protocols::secret::mask(text).into_owned();
        let keep = |error: &&Error| {
            let text = mask(&error.to_string()).chars().take(STORED_CHARS_MAX).collect();
            self.state().counts[self.patterns.len()].last_error = Some(text);
        };
        let replica = response.as_ref().inspect_err(keep).ok()?;
        let scope = replica.scope.as_ref().map(|it| format!(" (scope {})", mask(it)));
        let position = format!("{}{}", replica.position, scope.unwrap_or_default());
        let (pattern, value) = (self.patterns.len(), mask(&replica.value));
        let text = format!("[replica] position {position}: {value}");
        let printed = Printed {
            pattern,
            node,
            stream: 0,
            writes: 1,
            text: text.clone(),
            value: Some(value.clone()),
            time_us: at.as_micros() as u64,
        };
        let state = &mut *self.state();
        // A member that is asked twice at one position has not been compared twice.
        let is_new = state.nodes[node].positions.insert(pattern, replica.position) != Some(replica.position);
        let agrees = state.positions.add_match(position, printed);
        state.positions.add_line(node, 0, &text, true);
        let count = &mut state.counts[pattern];
        count.matched += usize::from(is_new);
        if agrees && is_new {
            count.compared += 1;
            count.add_value(&value);
        }
        Some(text)
    }

    /// Asks all nodes until they are at one position, for at most `limit`. A member lags if it has not moved in the second half of that
    /// time, while two others are ahead. Returns each node's last error.
    pub async fn await_replicas(&self, spec: &ClientSpec, limit: Duration) -> Vec<Option<Error>> {
        let start = Instant::now();
        let mut seen = vec![(None, start); self.nodes.len()];
        loop {
            let responses = join_all((0..self.nodes.len()).map(|node| ask_replica(spec, node))).await;
            for (node, response) in responses.iter().enumerate() {
                let Some(response) = response else { continue };
                self.add_response(node, response, spec.recorder.epoch().elapsed());
                let position = response.as_ref().ok().map(|it| it.position);
                if seen[node].0 != position {
                    seen[node] = (position, Instant::now());
                }
            }
            let mut positions = Vec::from_iter(seen.iter().filter_map(|it| it.0));
            positions.sort_unstable();
            let behind = positions.iter().nth_back(1).copied().and_then(|others_position| {
                let is_behind = |it: &(Option<u64>, Instant)| it.0.is_some_and(|own| own < others_position);
                Some((seen.iter().position(is_behind)?, others_position))
            });
            // The followers learn of the last commit a moment later than their leader.
            let is_settled =
                behind.is_none() && (positions.first() == positions.last() || start.elapsed() > limit / 10);
            if is_settled || self.asked_may_lag == Some(true) || start.elapsed() >= limit {
                // A member that has advanced in the second half of the time is only slow.
                let stuck = behind
                    .filter(|it| seen[it.0].1.elapsed() >= limit / 2 && self.asked_may_lag == Some(false));
                lock(&self.state).lag = stuck.map(|(node, others_position)| Lag {
                    node: self.nodes[node].clone(),
                    position: seen[node].0.unwrap_or_default(),
                    others_position,
                });
                return responses.into_iter().map(|it| it?.err()).collect();
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}
