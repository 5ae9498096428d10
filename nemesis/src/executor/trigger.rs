//! Triggers: the events that a fault may wait for.

use super::crash_points::Hit;
use super::{Task, effect, milliseconds};
use crate::Trigger;
use cluster::network::RuleId;
use cluster::{NodeBreakpoint, NodeState};
use descriptor::compile_pattern;
use disk::Progress;
use std::time::Duration;
use tokio::time::sleep;

/// The polling interval for operation counts, update counts and the primary.
const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// Appended to the evidence if a packet or disk was held until the fault became active.
const HELD: &str = ", held until now";

/// A resource that a trigger holds until the fault is active.
pub(super) enum Hold {
    /// The rule that detected the packet, and holds it if requested.
    Packet(RuleId),
    /// The disk, frozen if requested.
    Disk(Box<dyn NodeBreakpoint>),
    /// The disk, frozen at a crash point.
    CrashPoint(Box<Hit>),
    /// New updates from the clients.
    Updates,
}

/// Why a wait ended before its event occurred.
pub(super) enum NoEvent {
    /// The run stopped first.
    Stopped,
    /// The event cannot occur in this run, for the given reason.
    Impossible(String),
}

impl Task {
    /// Waits for the event of a trigger, and returns the evidence.
    pub(super) async fn triggered(&mut self, trigger: &Trigger) -> Result<String, NoEvent> {
        match trigger {
            Trigger::Operations(count) => {
                self.poll_until(|task| task.journal.operations() >= *count)
                    .await?;
                Ok(format!("after {} operations", self.journal.operations()))
            }
            Trigger::Log { node, line } => {
                let pattern =
                    compile_pattern(line).map_err(|error| NoEvent::Impossible(error.to_string()))?;
                let watch = self.cluster.watch_log(node, pattern);
                let matched = self.unless_stopped(watch.matched()).await?;
                let line = matched.ok_or(NoEvent::Stopped)?.line;
                Ok(format!("after {node} printed {line:?}"))
            }
            Trigger::DirectoryChange {
                node,
                then_requests,
                held,
            } => self.directory_changed(node, *then_requests, *held).await,
            Trigger::CrashPoint { node, at } => self.crash_point_reached(node, at).await,
            Trigger::Acknowledged => self.update_acknowledged().await,
            Trigger::NewPrimary { then_ms } => self.primary_changed(Duration::from_millis(*then_ms)).await,
            Trigger::Packet {
                from,
                to,
                matching,
                held,
            } => {
                let link = (from.clone(), to.clone());
                let network = self.cluster.network();
                let rule = network.install(&effect::detect(link, matching.as_ref(), *held));
                let rule = rule.map_err(|error| NoEvent::Impossible(error.to_string()))?;
                let mut matched = network.matched(&rule);
                // From here on, every outcome leads to a step that releases the rule.
                self.hold = Some(Hold::Packet(rule));
                let mut before = 0;
                // A packet that passes before the fault is active must not end the fault.
                if self.waits_for_end {
                    let mut is_active = self.is_active.subscribe();
                    drop(self.unless_stopped(is_active.wait_for(|is| *is)).await?);
                    before = *matched.borrow();
                }
                let next = matched.wait_for(|packets| *packets > before);
                drop(self.unless_stopped(next).await?);
                let held = if *held { HELD } else { "" };
                Ok(format!("after a packet from {from} to {to}{held}"))
            }
        }
    }

    async fn directory_changed(
        &mut self,
        node: &str,
        then_requests: u32,
        held: bool,
    ) -> Result<String, NoEvent> {
        // Ignore changes during startup, when most faults cannot be injected.
        let moment = loop {
            let moment = self
                .cluster
                .disk(node)
                .and_then(|disk| disk.breakpoint(then_requests, held));
            let moment = moment.map_err(|error| NoEvent::Impossible(error.to_string()))?;
            self.unless_stopped(moment.wait_for(Progress::Begun)).await?;
            if self.cluster.state(node) == NodeState::Up {
                break moment;
            }
        };
        self.unless_stopped(moment.wait_for(Progress::Reached)).await?;
        self.hold = Some(Hold::Disk(moment));
        let requests = match then_requests {
            0 => String::new(),
            count => format!("{count} requests "),
        };
        let held = if held { HELD } else { "" };
        Ok(format!("{requests}after a directory change of {node}{held}"))
    }

    /// Waits until an update is acknowledged, then blocks new updates and waits for the pending updates to
    /// complete.
    async fn update_acknowledged(&mut self) -> Result<String, NoEvent> {
        let before = self.clients.updates().acknowledged;
        self.poll_until(|task| task.clients.updates().acknowledged != before)
            .await?;
        self.clients.hold_updates(true);
        // From here on, every outcome leads to a step that unblocks the updates.
        self.hold = Some(Hold::Updates);
        self.poll_until(|task| task.clients.updates().pending == 0)
            .await?;
        Ok("right after an update was acknowledged".to_owned())
    }

    /// Waits until a node other than this fault's primary leads, and then for `then`. If no primary was found
    /// for the fault, compares with the primary at the start of the wait.
    async fn primary_changed(&mut self, then: Duration) -> Result<String, NoEvent> {
        let mut former = self.primary.clone();
        let new = loop {
            match self.journal.primary() {
                Some(new) if former.as_ref().is_some_and(|former| *former != new) => break new,
                primary => former = former.or(primary),
            }
            self.unless_stopped(sleep(POLL_INTERVAL)).await?;
        };
        self.unless_stopped(sleep(then)).await?;
        Ok(format!("after {new} had led for {}", milliseconds(then)))
    }

    async fn poll_until(&mut self, is_reached: impl Fn(&Task) -> bool) -> Result<(), NoEvent> {
        while !is_reached(self) {
            self.unless_stopped(sleep(POLL_INTERVAL)).await?;
        }
        Ok(())
    }

    pub(super) fn release_hold(&mut self) {
        match self.hold.take() {
            Some(Hold::Packet(rule)) => drop(self.cluster.network().heal(rule)),
            Some(Hold::Disk(moment)) => drop(moment),
            Some(Hold::CrashPoint(hit)) => drop(hit),
            Some(Hold::Updates) => self.clients.hold_updates(false),
            None => {}
        }
    }
}
