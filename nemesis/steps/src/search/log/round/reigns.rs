//! The current leader, and changes of the leader in which any member of a majority may win.

use super::{Round, others};
use crate::reigns::{Reign, known_reigns};
use crate::search::Played;

/// The most keys that are read after the last election of a round.
const FINAL_READS_MAX: usize = 8;

impl Round<'_> {
    /// The reigns that the trace shows so far. This reads the whole trace.
    pub(crate) fn reigns(&self) -> Vec<Reign> {
        known_reigns(self.player.trace(), &self.player.background)
    }

    /// The latest leader. The winner of the last move counts although the trace may show its lead only at its first call.
    pub(crate) fn leader(&self) -> Option<usize> {
        let shown = self.reigns().pop().map(|reign| (reign.step, reign.leader));
        let elected = self
            .elected
            .as_ref()
            .map(|(steps, leader)| (steps.start, *leader));
        shown.max(elected).map(|(_, leader)| leader)
    }

    /// If some writes have not been read again, asks the majority for them that has heard least.
    pub(crate) fn audit_last_writes(&mut self) -> Played {
        if self
            .ledger
            .promised_since(self.player.trace(), self.audited)
            .is_empty()
        {
            return Ok(());
        }
        let mut nodes = self.shuffled_nodes();
        let leader = self.leader();
        nodes.sort_by_key(|&node| (Some(node) == leader, self.last_news(node)));
        if self.faults.crashes && self.chance(0.35) {
            self.crash(nodes[self.majority() - 1])?;
        }
        self.audit_successor(nodes, FINAL_READS_MAX)
    }

    /// Elects the first of `nodes`, or else another member of its majority.
    pub(crate) fn elect_any(&mut self, mut nodes: Vec<usize>) -> Played<Option<(usize, Vec<usize>)>> {
        let (start, majority) = (self.player.now(), self.majority());
        nodes.sort_by_key(|&node| self.player.trace().is_removed(node));
        let mut leader = None;
        // A correct system may refuse the first candidates, but not all.
        for _ in 0..if self.profile.is_open() { 1 } else { majority } {
            leader = self.elect(&nodes)?;
            if leader.is_some() {
                break;
            }
            nodes[..majority].rotate_left(1);
        }
        self.profile
            .record_change(self.player.trace(), start, leader.is_some());
        Ok(leader.map(|leader| (leader, others(&nodes, leader))))
    }

    /// The last step in which a node got a message. A restart may have undone that, so it counts as no news.
    pub(crate) fn last_news(&self, node: usize) -> Option<usize> {
        let trace = self.player.trace();
        let mut steps = (0..trace.steps.len())
            .rev()
            .filter(|&step| trace.actor(step) == Some(node));
        let step = steps.find(|&step| {
            trace
                .delivered(step)
                .is_some_and(|it| !self.player.background[it])
                || trace.is_restart(step)
        })?;
        (!trace.is_restart(step)).then_some(step)
    }
}
