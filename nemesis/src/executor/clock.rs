//! Clock faults.

use super::Task;
use history::fault::ClockEffect;
use history::{Fault, FaultStep};
use std::sync::Arc;
use tokio::time::Instant;

const TRUE_TIME: ClockEffect = ClockEffect::Offset { ms: 0 };

impl Task {
    /// Makes clocks wrong until `end`. The fault took effect if another program in the node's
    /// environment reads the wrong time, and the node has read its clock meanwhile.
    pub(super) async fn clocks(
        &mut self,
        fault: &Fault,
        nodes: &[String],
        effect: ClockEffect,
        end: Instant,
    ) {
        let cluster = Arc::clone(&self.cluster);
        for node in nodes {
            if let Err(reason) = cluster.set_clock(node, effect) {
                for node in nodes {
                    // This has no effect on clocks that are still right.
                    let _ = cluster.set_clock(node, TRUE_TIME);
                }
                return self.step(FaultStep::Failed, fault, None, Some(reason));
            }
        }
        self.step(FaultStep::Installed, fault, None, None);
        self.stopped_before(end).await;
        let mut took_effect = false;
        let mut evidence = Vec::new();
        for node in nodes {
            match cluster.measure_clock(node).await {
                Ok(reading) => {
                    let is_strobe = matches!(effect, ClockEffect::Strobe { .. });
                    took_effect |= reading.node_read_clock && (is_strobe || reading.as_expected());
                    let unread = match reading.node_read_clock {
                        true => "",
                        false => ", but the node did not read it",
                    };
                    let offset_ms = reading.offset_ns / 1_000_000;
                    evidence.push(format!("{node}: clock {offset_ms:+} ms off{unread}"));
                }
                Err(reason) => evidence.push(reason),
            }
        }
        self.step(FaultStep::Healing, fault, None, None);
        let mut step = FaultStep::Healed;
        for node in nodes {
            match cluster.set_clock(node, TRUE_TIME) {
                Ok(0) => {}
                Ok(jumps) => evidence.push(format!("{node}: clock jumped {jumps} times")),
                Err(reason) => {
                    step = FaultStep::Failed;
                    evidence.push(reason);
                }
            }
        }
        self.step(step, fault, Some(took_effect), Some(evidence.join("; ")));
    }
}
