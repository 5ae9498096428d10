//! Clock faults.

use super::Task;
use history::fault::ClockEffect;
use history::{Fault, FaultStep};
use std::sync::Arc;
use tokio::time::Instant;

impl Task {
    /// Skews the nodes' clocks until `end`. The fault took effect if a probe program with the node's
    /// clock reads the skewed time, and the node read its clock during the fault. If the clocks were skewed
    /// but no node read them, nothing could observe the effect.
    pub(super) async fn clocks(
        &mut self,
        fault: &Fault,
        nodes: &[String],
        effect: ClockEffect,
        end: Instant,
    ) {
        let cluster = Arc::clone(&self.cluster);
        let mut clocks = Vec::new();
        for node in nodes {
            match cluster
                .clock(node)
                .and_then(|clock| clock.set(effect).map(|_| clock))
            {
                Ok(clock) => clocks.push((node, clock)),
                Err(error) => {
                    for (_, clock) in clocks {
                        // An unreachable host heals its own faults.
                        let _ = clock.heal();
                    }
                    return self.step(FaultStep::Failed, fault, None, Some(error.to_string()));
                }
            }
        }
        let is_monotonic = matches!(effect, ClockEffect::MonotonicRate { .. });
        let note = is_monotonic.then(|| "the monotonic clock has the same rate".to_owned());
        self.step(FaultStep::Installed, fault, None, note);
        self.stopped_before(end).await;
        let (mut took_effect, mut is_unobservable) = (false, true);
        let mut evidence = Vec::new();
        for (node, clock) in &clocks {
            match clock.measure().await {
                Ok(reading) => {
                    let is_strobe = matches!(effect, ClockEffect::Strobe { .. });
                    let is_skewed = is_strobe || reading.as_expected();
                    took_effect |= reading.node_read_clock && is_skewed;
                    is_unobservable &= is_skewed && !reading.node_read_clock;
                    let unread = if reading.node_read_clock {
                        ""
                    } else {
                        ", but the node did not read it"
                    };
                    let offset_ms = reading.offset_ns / 1_000_000;
                    evidence.push(format!("{node}: clock {offset_ms:+} ms off{unread}"));
                }
                Err(reason) => {
                    is_unobservable = false;
                    evidence.push(reason.to_string());
                }
            }
        }
        self.step(FaultStep::Healing, fault, None, None);
        let mut step = FaultStep::Healed;
        for (node, clock) in clocks {
            match clock.heal() {
                Ok(0) => {}
                Ok(jumps) => evidence.push(format!("{node}: clock jumped {jumps} times")),
                Err(reason) => {
                    step = FaultStep::Failed;
                    evidence.push(reason.to_string());
                }
            }
        }
        let felt = (!is_unobservable).then_some(took_effect);
        self.step(step, fault, felt, Some(evidence.join("; ")));
    }
}
