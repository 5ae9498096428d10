//! Triggers: the events that a fault may wait for.

use super::{Task, effect, milliseconds};
use crate::Trigger;
use cluster::network::RuleId;
use cluster::{NodeBreakpoint, NodeState};
use descriptor::compile_pattern;
use disk::Progress;
use std::time::Duration;
use tokio::time::sleep;

/// The time between two looks at the number of operations or updates, or at the primary.
const POLL_EVERY: Duration = Duration::from_millis(1);

/// The evidence that a packet or disk is released when the fault is in force.
const HELD: &str = ", held until now";

/// What a trigger holds until the fault is in force.
pub(super) enum Hold {
    /// The rule that noticed the packet, and holds it if requested.
    Packet(RuleId),
    /// The disk, frozen if requested.
    Disk(Box<dyn NodeBreakpoint>),
    /// Further updates of the clients.
    Updates,
}

/// Why a wait has ended without its event.
pub(super) enum NoEvent {
    /// The run stopped first.
    Stopped,
    /// This run has no such event; with the reason.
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
                let rule = network.install(&effect::watch(link, matching.as_ref(), *held));
                let rule = rule.map_err(|error| NoEvent::Impossible(error.to_string()))?;
                let mut matched = network.matched(&rule);
                // From here on, every outcome leads to a step that releases the rule.
                self.hold = Some(Hold::Packet(rule));
                let mut before = 0;
                // A packet that passes before the fault does not end it.
                if self.is_end {
                    let mut in_force = self.in_force.subscribe();
                    drop(self.unless_stopped(in_force.wait_for(|is| *is)).await?);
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
        // Changes during a start do not count: most faults are impossible then.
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

    /// Waits until an update is acknowledged, and then for the end of the others under way. Meanwhile no
    /// further one begins.
    async fn update_acknowledged(&mut self) -> Result<String, NoEvent> {
        let before = self.clients.updates().acknowledged;
        self.poll_until(|task| task.clients.updates().acknowledged != before)
            .await?;
        self.clients.hold_updates(true);
        // From here on, every outcome leads to a step that lets them go on.
        self.hold = Some(Hold::Updates);
        self.poll_until(|task| task.clients.updates().pending == 0)
            .await?;
        Ok("right after an update was acknowledged".to_owned())
    }

    /// Waits until another node than the primary of this fault leads, and then for a while. If no
    /// primary was found for the fault, the one at the beginning of the wait counts.
    async fn primary_changed(&mut self, then: Duration) -> Result<String, NoEvent> {
        let mut former = self.primary.clone();
        let new = loop {
            match self.journal.primary() {
                Some(new) if former.as_ref().is_some_and(|former| *former != new) => break new,
                primary => former = former.or(primary),
            }
            self.unless_stopped(sleep(POLL_EVERY)).await?;
        };
        self.unless_stopped(sleep(then)).await?;
        Ok(format!("after {new} had led for {}", milliseconds(then)))
    }

    async fn poll_until(&mut self, is_reached: impl Fn(&Task) -> bool) -> Result<(), NoEvent> {
        while !is_reached(self) {
            self.unless_stopped(sleep(POLL_EVERY)).await?;
        }
        Ok(())
    }

    pub(super) fn release_hold(&mut self) {
        match self.hold.take() {
            Some(Hold::Packet(rule)) => drop(self.cluster.network().heal(rule)),
            Some(Hold::Disk(moment)) => drop(moment),
            Some(Hold::Updates) => self.clients.hold_updates(false),
            None => {}
        }
    }
}
