//! Explores crash points: repeatedly waits for a point, cuts the power of that node, and restarts it.
//!
//! Long and short waits alternate. A long wait leaves the nodes alone until a rare step occurs, because many
//! programs take a checkpoint only after some time or some number of writes. Short waits cover the frequent
//! steps. Each power failure becomes a separate fault that names its points, so that a replay repeats it.

use super::{Hit, Recovery, first_hit};
use crate::executor::nodes::StopMethod;
use crate::executor::trigger::{Hold, NoEvent};
use crate::executor::{Task, on_nodes};
use crate::{PlannedFault, Trigger};
use cluster::NodeState;
use history::FaultStep;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// The time that is reserved for rare steps in each cycle. In a long window, every second cycle has twice
/// this time, every fourth cycle four times, and every eighth cycle eight times.
const RARE_TIME: Duration = Duration::from_secs(6);
/// The share of a short window that is reserved for rare steps.
const RARE_SHARE_MAX: f64 = 0.8;
/// The time for all steps in each cycle.
const FREQUENT_TIME: Duration = Duration::from_secs(4);
/// The wait before a crash at a frequent step, in which the node acknowledges updates that it could lose.
const SHORT_WAIT: Duration = Duration::from_millis(200);
/// The interval at which the choice of points is renewed with the steps that were learned meanwhile.
const RENEWAL: Duration = Duration::from_millis(500);

/// After this many power failures without an acknowledged update, the exploration waits for one.
const UNPRODUCTIVE_MAX: u32 = 3;
/// The timeout for that update.
const UPDATE_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The state that keeps an exploration from starving the clients.
struct Pace {
    /// The earliest time of the next power failure. Nodes are down for at most half of the time.
    next: Instant,
    acknowledged: u64,
    unproductive: u32,
}

impl Task {
    /// Explores crash points until `end`, or until a node fails to restart.
    pub(in crate::executor) async fn explore(&mut self, end: Instant) {
        let mut pace = Pace {
            next: Instant::now(),
            acknowledged: self.clients.updates().acknowledged,
            unproductive: 0,
        };
        let (mut has_crashed, mut cycle) = (false, 0u32);
        let (mut rare_end, mut cycle_end) = (Instant::now(), Instant::now());
        let reason = loop {
            let now = Instant::now();
            if now >= cycle_end {
                cycle += 1;
                let rare_time = RARE_TIME * (1 << cycle.trailing_zeros().min(3));
                rare_end = now + rare_time.min(end.duration_since(now).mul_f64(RARE_SHARE_MAX));
                cycle_end = rare_end + FREQUENT_TIME;
            }
            let wait_max = rare_end.duration_since(now).max(SHORT_WAIT);
            let (hit, since) = match self.next_hit(wait_max, end).await {
                Ok(found) => found,
                Err(reason) => break reason,
            };
            let (node, hit_at) = (hit.node.clone(), Instant::now());
            has_crashed = true;
            self.crash(hit, since).await;
            let is_down = self.cluster.state(&node) == NodeState::Down && !self.coordinator.is_claimed(&node);
            if is_down || self.rest(&mut pace, hit_at.elapsed(), end).await.is_err() {
                return;
            }
        };
        let fault = self.planned.fault.clone();
        match reason {
            NoEvent::Impossible(reason) => self.step(FaultStep::Failed, &fault, None, Some(reason)),
            NoEvent::Stopped if has_crashed => {}
            NoEvent::Stopped => drop(self.skip::<()>("no node reached a crash point in its data directory")),
        }
    }

    /// Waits for a crash point of a node that can be killed. Also returns the time from which a replay has to
    /// wait for that point.
    async fn next_hit(&mut self, wait_max: Duration, end: Instant) -> Result<(Hit, Instant), NoEvent> {
        let nodes: Vec<String> = self
            .planned
            .fault
            .nodes()
            .into_iter()
            .map(str::to_owned)
            .collect();
        let begin = Instant::now();
        while Instant::now() < end {
            let mut aim = self.crash_log.aim_while_up(&self.cluster, &nodes, wait_max);
            let (delays, waited) = (aim.points.clone(), begin.elapsed());
            for (_, delay) in &mut aim.points {
                *delay = delay.saturating_sub(waited);
            }
            let armed = nodes.iter().map(|node| self.arm(node, aim.clone()));
            let armed = armed.collect::<Result<_, _>>()?;
            let hit = timeout_at(end.min(Instant::now() + RENEWAL), first_hit(armed));
            if let Ok(hit) = self.unless_stopped(hit).await?
                && self.may_stop(&hit.node, StopMethod::PowerFailure)
            {
                let point = hit.step.point(hit.side);
                let delay = delays.iter().find(|(other, _)| *other == point);
                let since = begin + delay.map_or(Duration::ZERO, |(_, delay)| *delay);
                return Ok((hit, since.min(Instant::now())));
            }
        }
        Err(NoEvent::Stopped)
    }

    /// Cuts the power of a node whose disk is frozen, and restarts the node at once.
    async fn crash(&mut self, hit: Hit, since: Instant) {
        let start_ms = since.duration_since(self.start).as_millis() as u64;
        let fault = on_nodes(&self.planned.fault, std::slice::from_ref(&hit.node));
        let mut task = self.subtask(PlannedFault {
            id: self.crash_log.next_id(&hit.step),
            when: Some(Trigger::CrashPoint {
                node: hit.node.clone(),
                at: Box::new(hit.step.point(hit.side)),
            }),
            was_primary: self.journal.primary(),
            ..PlannedFault::new(start_ms, start_ms, fault)
        });
        let evidence = format!("at a crash point of {}", hit.node);
        (task.hold, task.recovery) = (Some(Hold::CrashPoint(Box::new(hit))), Recovery::Explored);
        task.execute(Instant::now(), vec![evidence]).await;
        self.crash_log.add_explored(self.planned.id, task.planned);
    }

    /// Lets the system work after a power failure that took `downtime`, if it has had too little time for that.
    async fn rest(&mut self, pace: &mut Pace, downtime: Duration, end: Instant) -> Result<(), NoEvent> {
        pace.next += 2 * downtime;
        pace.unproductive += 1;
        let timeout = Instant::now() + UPDATE_TIMEOUT;
        loop {
            let (acknowledged, now) = (self.clients.updates().acknowledged, Instant::now());
            if acknowledged != pace.acknowledged || now >= timeout {
                (pace.acknowledged, pace.unproductive) = (acknowledged, 0);
            }
            if now >= end || now >= pace.next && pace.unproductive < UNPRODUCTIVE_MAX {
                return Ok(());
            }
            self.unless_stopped(tokio::time::sleep(POLL_INTERVAL)).await?;
        }
    }
}
