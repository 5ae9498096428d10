//! Power failures at crash points: right before or after a disk step, also while a node recovers.
//!
//! A breakpoint freezes the disk at the point. The power failure itself is an ordinary kill from `nodes`.
//!
//! Read next: `exploration` for windows in which the points are learned, `choice` for which points come
//! first, `log` for the state that all faults of a run share.

mod choice;
mod exploration;
mod log;

pub use log::{Crash, CrashLog};

use super::nodes::StopMethod;
use super::trigger::{Hold, NoEvent};
use super::{Task, milliseconds};
use cluster::NodeBreakpoint;
use disk::{Aim, CrashPoint, DiskStep, Progress, Side};
use futures_util::future::select_all;
use std::sync::Arc;

/// The maximum number of consecutive restarts that an exploration interrupts. The node then has to come up,
/// because only its clients can show what it has lost.
const RECOVERY_CRASHES_MAX: usize = 2;

/// How the crash points during the restart of a node are chosen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recovery {
    /// The schedule names them.
    Planned,
    /// They are chosen now, and added to the schedule.
    Explored,
}

/// A disk that is frozen at a crash point until this value is dropped.
#[derive(Debug)]
pub struct Hit {
    node: String,
    step: DiskStep,
    side: Side,
    _breakpoint: Box<dyn NodeBreakpoint>,
}

/// A breakpoint on the disk of a node.
type Armed = (String, Box<dyn NodeBreakpoint>);

/// Waits until one of the breakpoints is reached, and removes the others. There must be at least one.
async fn first_hit(mut armed: Vec<Armed>) -> Hit {
    let waits = armed.iter().map(|(_, it)| it.wait_for(Progress::Reached));
    let (_, index, _) = select_all(waits).await;
    let (node, breakpoint) = armed.swap_remove(index);
    // A lost connection to a host stops the run.
    let Some((step, side)) = breakpoint.hit() else {
        return std::future::pending().await;
    };
    Hit {
        node,
        step,
        side,
        _breakpoint: breakpoint,
    }
}

impl Task {
    fn arm(&self, node: &str, aim: Aim) -> Result<Armed, NoEvent> {
        let breakpoint = self.cluster.disk(node).and_then(|disk| disk.aim(aim));
        let breakpoint = breakpoint.map_err(|error| NoEvent::Impossible(error.to_string()))?;
        Ok((node.to_owned(), breakpoint))
    }

    /// Waits until a node that can be killed reaches a crash point. Returns the evidence.
    pub(super) async fn crash_point_reached(
        &mut self,
        node: &str,
        point: &CrashPoint,
    ) -> Result<String, NoEvent> {
        loop {
            let armed = self.arm(node, Aim::at(point, false))?;
            let hit = self.unless_stopped(first_hit(vec![armed])).await?;
            if self.may_stop(node, StopMethod::PowerFailure) {
                self.hold = Some(Hold::CrashPoint(Box::new(hit)));
                return Ok(format!("at a crash point of {node}"));
            }
        }
    }

    /// Call this after a node has lost power. If its disk was held at a crash point, records the crash and
    /// returns the evidence.
    pub(super) fn record_crash_point(&self, node: &str) -> Option<String> {
        match &self.hold {
            Some(Hold::CrashPoint(hit)) if hit.node == node => Some(self.record_crash(hit)),
            _ => None,
        }
    }

    fn record_crash(&self, hit: &Hit) -> String {
        let crash = Crash {
            fault: self.planned.id,
            node: hit.node.clone(),
            step: hit.step.clone(),
            side: hit.side,
        };
        let evidence = crash.describe();
        self.crash_log.record(crash);
        evidence
    }

    /// Starts a node that is down and cuts its power at a crash point, repeatedly if the fault has several
    /// such points. The node is up afterwards if it became ready without reaching a point. Returns the
    /// evidence.
    pub(super) async fn crash_in_recovery(&mut self, node: &str) -> Vec<String> {
        let mut evidence = Vec::new();
        for index in 0.. {
            let aim = match self.recovery {
                _ if *self.stop.borrow() => None,
                Recovery::Planned => self
                    .planned
                    .in_recovery
                    .get(index)
                    .map(|point| Aim::at(point, true)),
                Recovery::Explored if index >= RECOVERY_CRASHES_MAX => None,
                Recovery::Explored => Some(self.crash_log.aim_in_recovery(&self.cluster, node)),
            };
            let Some(Ok(armed)) = aim.map(|aim| self.arm(node, aim)) else {
                break;
            };
            let cluster = Arc::clone(&self.cluster);
            let mut start = std::pin::pin!(cluster.start(node));
            let hit = tokio::select! {
                hit = first_hit(vec![armed]) => hit,
                started = &mut start => {
                    // After a failed start, the caller starts the node again and reports the result.
                    evidence.push(match started {
                        Ok(started) => format!("{node} answering after {}", milliseconds(started.took)),
                        Err(error) => error.to_string().lines().next().unwrap_or_default().to_owned(),
                    });
                    break;
                }
            };
            let stopped = self.stop_node(node, StopMethod::PowerFailure).await;
            // The power failure has ended this start.
            let _ = start.await;
            match stopped {
                Ok(seen) => evidence.push(format!("{node}: {}; {seen}", self.record_crash(&hit))),
                Err(error) => {
                    evidence.push(error.to_string());
                    break;
                }
            }
            if self.recovery == Recovery::Explored {
                self.planned.in_recovery.push(hit.step.point(hit.side));
            }
        }
        evidence
    }
}
