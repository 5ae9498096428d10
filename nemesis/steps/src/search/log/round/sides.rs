//! Two rivals, `a` and `b`, whose majorities share only the *pivot*, and what plans often do with them.

use super::Round;
use crate::search::Played;
use crate::search::log::execute::{Move, Until};
use crate::search::log::recognise::Method;
use crate::trace::Operation;

/// A rival with all nodes, beginning with its majority.
pub(crate) struct Side {
    pub(crate) leader: usize,
    pub(crate) nodes: Vec<usize>,
    /// The other members of the majority. The last is the pivot.
    pub(crate) voters: Vec<usize>,
}

impl Side {
    pub(crate) fn peers(&self) -> &[usize] {
        &self.nodes[1..]
    }

    pub(crate) fn group(&self) -> &[usize] {
        &self.nodes[..=self.voters.len()]
    }
}

impl Round<'_> {
    /// The two sides and the pivot. With an even number of nodes, the majorities share a second node.
    pub(crate) fn sides(&mut self) -> (Side, Side, usize) {
        let (mut nodes, size) = (self.shuffled_nodes(), self.majority());
        let leader = self.leader();
        nodes.sort_by_key(|&node| Some(node) != leader);
        let side = |nodes: Vec<usize>| Side {
            leader: nodes[0],
            voters: nodes[1..size].to_vec(),
            nodes,
        };
        (
            side(nodes.clone()),
            side(nodes.iter().rev().copied().collect()),
            nodes[size - 1],
        )
    }

    /// Elects any leader, which becomes `a`, and lets all nodes get a write.
    pub(crate) fn begin_with_all_nodes(&mut self) -> Played<Option<(Side, Side, usize)>> {
        let nodes = self.shuffled_nodes();
        let sides = self.elect(&nodes)?.map(|_| self.sides());
        if let Some((a, ..)) = &sides {
            self.commit(a)?;
            self.update_all(a.leader, a.peers())?;
        }
        Ok(sides)
    }

    /// Continues a campaign that has begun, until the candidate has broadcast this often, or else has completed a write.
    pub(crate) fn continues(&mut self, group: &[usize], broadcasts: Option<usize>) -> Played<bool> {
        let election = self.election(group, vec![Method::Held], broadcasts);
        if broadcasts == self.profile.broadcasts() {
            return Ok(self.hold(election)?.is_some());
        }
        self.make(Move::Elect(election)).map(|()| false)
    }

    /// Writes a new key, and returns it.
    pub(crate) fn commit(&mut self, side: &Side) -> Played<u64> {
        self.commit_with(side.leader, &side.voters)
    }

    /// The same with any peers.
    pub(crate) fn commit_with(&mut self, leader: usize, peers: &[usize]) -> Played<u64> {
        let write = self.ledger.new_write(self.player.trace());
        let key = write.key;
        self.complete(leader, peers, write).map(|()| key)
    }

    /// Starts a call, and works on it until its response.
    pub(crate) fn complete(&mut self, leader: usize, peers: &[usize], operation: Operation) -> Played {
        self.make(Move::Call(leader, operation))?;
        self.talk(leader, peers, Until::Responses)
    }

    /// Elects the first of `nodes`, or else another member of its majority, and reads some keys there.
    pub(crate) fn audit_successor(&mut self, nodes: Vec<usize>, keys: usize) -> Played {
        match self.elect_any(nodes)? {
            Some((leader, peers)) => self.audit(leader, &peers[..self.majority() - 1], keys),
            None => Ok(()),
        }
    }
}
