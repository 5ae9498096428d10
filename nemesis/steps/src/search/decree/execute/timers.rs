//! Nodes that propose unasked. A call only waits for their decision, and a timer starts the proposal.
//!
//! Each acceptor is a rival then. If its timer is overdue, a request may wake it, and it outbids that request at once.

use super::unblock::Allowance;
use crate::search::Played;
use crate::search::decree::recognise::PREPARE;
use crate::search::decree::round::Round;
use crate::trace::Action;

/// The most times that a proposer tries to get ahead of its acceptors, and the most timeouts for each time.
const HEAD_STARTS_MAX: usize = 3;
const TIMEOUTS_MAX: usize = 10;
/// A shorter wait seldom makes the timer of another node overdue.
const NOTABLE_WAIT_MS: u64 = 10;

impl Round<'_> {
    /// Fires the timers of a node that has just got a call, unless it already collects promises or votes.
    pub(crate) fn await_own_proposal(&mut self, node: usize) -> Played {
        if self.options.nodes_propose_unasked
            && self.profile.has_quorums()
            && self.has_pending_call(node)
            && self.ledger.nodes[node].promises.is_empty()
        {
            self.wake(node, &mut Allowance::new(1, 0))?;
        }
        Ok(())
    }

    /// Before a first phase reaches `nodes`, gives it a higher ballot than the proposals of these nodes have. A rival's
    /// overdue timer fires only once, however often the proposer times out.
    pub(crate) fn outrun(&mut self, proposer: usize, nodes: &[usize]) -> Played {
        if !self.options.nodes_propose_unasked {
            return Ok(());
        }
        let rivals = Vec::from_iter(nodes.iter().copied().filter(|&node| node != proposer));
        for _ in 0..HEAD_STARTS_MAX {
            let broadcast = self.broadcast(proposer);
            if broadcast.phase != PREPARE || self.unreached(broadcast, &rivals).count() < rivals.len() {
                break;
            }
            if self.profile.has_restless_proposers {
                self.fire_overdue_timers(&rivals)?;
            }
            if !self.is_behind(proposer, &rivals) {
                break;
            }
            let mut allowance = Allowance::new(TIMEOUTS_MAX, 0);
            while self.is_behind(proposer, &rivals) && self.wake(proposer, &mut allowance)? {}
            if self.profile.has_restless_proposers {
                self.wake(proposer, &mut allowance)?;
            }
        }
        Ok(())
    }

    /// A first attempt may stay below the ballot of a third node, because some plans need its refusal.
    fn is_behind(&self, proposer: usize, rivals: &[usize]) -> bool {
        let nodes = &self.ledger.nodes;
        let own = nodes[proposer].preparing;
        let is_retry = self.broadcast(proposer).attempt > 1;
        own.is_some()
            && rivals
                .iter()
                .any(|&node| nodes[node].preparing > own || is_retry && nodes[node].promised > own)
    }

    pub(crate) fn fire_overdue_timers(&mut self, nodes: &[usize]) -> Played {
        for &node in nodes {
            let steps = self.trace().steps.iter().rev();
            let mut since = steps
                .take_while(|it| !matches!(it.action, Action::Wait { node: waiter, .. } if waiter == node));
            if since.any(|it| it.elapsed_ms > NOTABLE_WAIT_MS) {
                self.wait(node, NOTABLE_WAIT_MS / 2)?;
            }
        }
        Ok(())
    }
}
