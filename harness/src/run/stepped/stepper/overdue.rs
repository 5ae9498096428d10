//! Keeps input apart from timers. While one node waits, the timers of the other nodes become overdue. Input wakes a runtime
//! such as Go's or tokio, which would run these timers beside the input, in any order. So the timers fire first.

use super::ClusterStepper;
use crate::run::stepped::interruption::Stepped;
use steps::{Action, Message};

impl ClusterStepper<'_> {
    /// Begins the step of an action. Overdue timers with a visible effect get a step before it.
    pub(super) fn begin_step(&mut self, action: &Action) -> Stepped {
        // A hold takes no time, and the steps of a fill begin by themselves.
        if matches!(action, Action::Hold { .. } | Action::Fill { .. }) {
            return Ok(());
        }
        self.nodes.begin_step()?;
        if !self.setup.rules.conditions.timers_first {
            return Ok(());
        }
        for node in self.woken_by(action) {
            let has_just_fired = self.trace.steps.last().is_some_and(
                |step| matches!(step.action, Action::Wait { node: it, limit_ms: 0, .. } if it == node),
            );
            if !has_just_fired && self.fire_overdue_timers(node)? {
                self.nodes.begin_step()?;
            }
        }
        Ok(())
    }

    /// Returns whether the timers have had an effect, and therefore a step.
    pub(super) fn fire_overdue_timers(&mut self, node: usize) -> Stepped<bool> {
        if !self.nodes.fire_overdue_timers(node)? {
            return Ok(false);
        }
        self.round.has_fired_timers_first = true;
        let has_output =
            self.nodes.network.has_sent(node) || self.calls.has_response() || self.operator.has_response();
        // An exit has to be in the last step of a trace.
        if !has_output || !self.nodes.is_up(node) {
            return Ok(false);
        }
        self.record(Action::wait(node, 0)).map(|()| true)
    }

    /// The nodes that get input. The end of a connection is input too.
    fn woken_by(&self, action: &Action) -> Vec<usize> {
        let messages = &self.trace.messages;
        match *action {
            Action::Drop { message } => {
                Vec::from_iter(messages[message].connection.map(|_| messages[message].from))
            }
            Action::Duplicate { .. } | Action::Wait { .. } | Action::Hold { .. } | Action::Fill { .. } => {
                Vec::new()
            }
            Action::Crash { node, .. } => {
                let links = |it: &Message, peer| {
                    it.connection.is_some() && [(node, peer), (peer, node)].contains(&(it.from, it.to))
                };
                (0..self.trace.nodes.len())
                    .filter(|&peer| messages.iter().any(|it| links(it, peer)))
                    .collect()
            }
            Action::Deliver { message } | Action::DeliverAndCutPower { message } => {
                vec![messages[message].to]
            }
            Action::Propose { node, .. }
            | Action::Read { node }
            | Action::Call { node, .. }
            | Action::Operate { node, .. }
            | Action::Complete { node } => vec![node],
        }
    }
}
