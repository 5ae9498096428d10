//! The moves of a walk. Transfers and changes of the membership are left to crossings and storms.

use rand::RngExt;
use rand::seq::SliceRandom;

use super::Walk;
use super::choice::Kind;
use crate::search::Played;
use crate::search::log::execute::Until;
use crate::search::log::plans::verbs::{self, Verb};
use crate::search::log::round::{FILL_KEYS, others};

impl Walk<'_, '_> {
    pub(super) fn make(&mut self, kind: Kind) -> Played {
        match kind {
            Kind::ChangeLeader => self.change_leader(),
            Kind::IsolateLeader => self.isolate_leader(),
            Kind::Commit => verbs::make(self.round, Verb::Commit, &self.group()),
            Kind::Fill => verbs::make(self.round, Verb::Fill, &self.group()),
            Kind::Inform => self.inform(),
            Kind::Restart => self.restart(),
            Kind::Maintain => {
                let nodes = [self.leader(), self.node()];
                let node = self.round.draw(&nodes);
                self.round.maintain(node)
            }
        }
    }

    fn change_leader(&mut self) -> Played {
        let candidate = self.follower();
        self.elect_node(candidate)
    }

    /// The leader gets writes that reach only a minority, and the other nodes replace it. It must complete none of them.
    fn isolate_leader(&mut self) -> Played {
        let leader = self.leader();
        // A leader may refuse requests until it has committed an entry.
        self.round.talk(leader, &self.group()[1..], Until::Silence)?;
        let spare = self.order.len().saturating_sub(self.round.majority()).max(1);
        let minority = self.order[..self.round.rng.random_range(1..=spare)].to_vec();
        // Many open writes to the last key would be hard to check.
        let has_keys = self.round.player.trace().unused_key() < FILL_KEYS;
        self.round
            .write_some(leader, if has_keys { &[1, 2, 4, 8, 12] } else { &[1] })?;
        self.round.talk(leader, &minority[1..], Until::Silence)?;
        if self.round.chance(0.5) {
            self.round.maintain(leader)?;
        }
        self.round.lose_backlog(leader, &self.order[1..])?;
        let mut nodes = self.order.clone();
        nodes.sort_by_key(|node| (minority.contains(node), *node == leader));
        nodes[..self.round.majority()].shuffle(self.round.rng);
        self.touched = leader;
        self.elect(nodes)
    }

    /// A follower catches up, and may then stay in the leader's majority.
    fn inform(&mut self) -> Played {
        self.touched = self.follower();
        if self.round.chance(0.4) {
            self.order[1..].sort_by_key(|&node| node != self.touched);
        }
        self.repair(self.touched)
    }

    /// Without the backlog of its connection, a node may need a snapshot.
    pub(super) fn repair(&mut self, node: usize) -> Played {
        let peers = others(&[node], self.leader());
        self.round.lose_backlog(self.leader(), &peers)?;
        self.round.repair(self.leader(), &peers)
    }

    fn restart(&mut self) -> Played {
        self.touched = self.node();
        self.round.crash(self.touched)?;
        if self.touched == self.leader() {
            let candidate = self.node();
            self.elect_node(candidate)?;
        }
        Ok(())
    }

    /// Checks the majority that prefers the first of all `nodes`, and goes on with the node that has served.
    pub(super) fn check(&mut self, nodes: &[usize]) -> Played {
        let start = self.round.player.now();
        verbs::make(self.round, Verb::Check, nodes)?;
        let calls = &self.round.player.trace().calls;
        if let Some(server) = calls
            .iter()
            .rfind(|call| call.started >= start && call.is_ok())
            .map(|call| call.node)
        {
            self.order = [vec![server], others(nodes, server)].concat();
        }
        Ok(())
    }
}
