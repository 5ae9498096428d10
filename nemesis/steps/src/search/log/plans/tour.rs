//! Plays a crossed sequence, and then a *tour*: each node catches up, leads and is read. A wrong state shows only if its
//! node leads before the next repair or snapshot cures it.

use std::cmp::Reverse;

use rand::seq::{IndexedRandom, SliceRandom};

use crate::search::Played;
use crate::search::log::execute::{Move, Until};
use crate::search::log::plans::Sequence;
use crate::search::log::plans::verbs::{self, Verb};
use crate::search::log::round::{Round, others};

/// The keys that each node is asked for.
const FINAL_READS: usize = 4;

struct Tour<'a, 'b> {
    round: &'b mut Round<'a>,
    /// All nodes: the leader, the other members of its majority, and the rest.
    order: Vec<usize>,
    /// The node with which the tour begins.
    first: usize,
}

pub(super) fn play_crossing(round: &mut Round<'_>) -> Played {
    let order = round.shuffled_nodes();
    let first = order[order.len() - 1];
    let mut tour = Tour { round, order, first };
    tour.race()?;
    tour.visit_all()
}

impl Tour<'_, '_> {
    /// Plays a crossed sequence, and goes on with the last winner and with the members that have last heard something. The
    /// elections of a sequence expect logs that are equally long, but a lag makes other races.
    fn race(&mut self) -> Played {
        let leader = self.round.leader();
        if leader.is_some() && self.round.chance(0.6) {
            self.round.lose_backlog(self.leader(), &self.order[1..])?;
            self.connect_all()?;
        }
        let leader = leader.filter(|_| self.round.chance(0.7));
        Sequence::crossing(self.round).play_after(self.round, leader)?;
        let round = &*self.round;
        let leader = round.leader().unwrap_or(self.order[0]);
        self.order
            .sort_by_key(|&node| (node != leader, round.is_out(node), Reverse(round.last_news(node))));
        if !round.is_leading(leader) || round.player.trace().is_removed(leader) {
            let candidate = self.follower();
            self.elect_node(candidate)?;
        }
        Ok(())
    }

    fn leader(&self) -> usize {
        self.order[0]
    }

    fn group(&self) -> Vec<usize> {
        self.order[..self.round.majority()].to_vec()
    }

    /// Equally often the first node, a former leader, and any node. The node that has heard nothing for longest replaces the leader.
    fn follower(&mut self) -> usize {
        let former = self.round.reigns().choose(self.round.rng).map(|it| it.leader);
        let any = self.round.draw(&self.order);
        let node = self.round.draw(&[self.first, former.unwrap_or(any), any]);
        if node == self.leader() {
            let peers = others(&self.order, node).into_iter().rev();
            peers
                .min_by_key(|&peer| self.round.last_news(peer))
                .unwrap_or(node)
        } else {
            node
        }
    }

    /// All nodes, beginning with a candidate and the nodes that are most likely to vote.
    fn order_for(&mut self, candidate: usize) -> Vec<usize> {
        let (mut nodes, avoids_removed) = (self.round.shuffled_nodes(), self.round.chance(0.8));
        let trace = self.round.player.trace();
        nodes.sort_by_key(|&node| {
            (
                node != candidate,
                avoids_removed && trace.may_be_no_member(node),
                node == self.leader(),
            )
        });
        nodes
    }

    /// Elects a candidate, or else another member of its majority. After a failure, that majority gets a liveness check, or
    /// a write shows whether the old leader goes on.
    fn elect_node(&mut self, candidate: usize) -> Played {
        let nodes = self.order_for(candidate);
        // In a cluster of two, the leader would have to vote against itself.
        let leader = self.leader();
        if self.round.is_leading(leader)
            && nodes[1..self.round.majority()].contains(&leader)
            && self.round.chance(0.7)
        {
            self.round.crash(leader)?;
        }
        match self.round.elect_any(nodes.clone())? {
            Some((leader, peers)) => self.order = [vec![leader], peers].concat(),
            None if self.round.chance(0.5) => self.check(&nodes)?,
            None => drop(self.round.commit_with(self.leader(), &self.group()[1..])?),
        }
        Ok(())
    }

    /// Checks the majority that prefers the first of all `nodes`, and goes on with the node that has served.
    fn check(&mut self, nodes: &[usize]) -> Played {
        let start = self.round.player.now();
        verbs::make(self.round, Verb::Check, nodes)?;
        let calls = &self.round.player.trace().calls;
        if let Some(call) = calls.iter().rfind(|call| call.started >= start && call.is_ok()) {
            self.order = [vec![call.node], others(nodes, call.node)].concat();
        }
        Ok(())
    }

    /// Without the backlog of its connection, a node may need a snapshot.
    fn repair(&mut self, node: usize) -> Played {
        let peers = others(&[node], self.leader());
        self.round.lose_backlog(self.leader(), &peers)?;
        self.round.repair(self.leader(), &peers)
    }

    /// Lets all nodes get a write.
    fn connect_all(&mut self) -> Played {
        let peers = others(&self.order, self.leader());
        self.round.commit_with(self.leader(), &peers)?;
        self.round.update_all(self.leader(), &peers)
    }

    /// Asks the leader for the newest acknowledged key and random others, and for as many refused or open writes.
    fn audit(&mut self, count: usize) -> Played {
        let (trace, ledger, leader) = (self.round.player.trace(), &self.round.ledger, self.leader());
        let mut keys = ledger.promised_since(trace, 0);
        let mut unsettled = ledger.unsettled(trace);
        if let [_, older @ ..] = &mut keys[..] {
            older.shuffle(self.round.rng);
        }
        keys.truncate(count);
        unsettled.truncate(count);
        for key in keys.into_iter().chain(unsettled) {
            self.round.read(leader, key)?;
        }
        let voters = &self.group()[1..];
        self.round.talk(leader, voters, Until::Responses)?;
        // The next election would cure a leader that does not respond.
        let last = self.round.player.trace().calls.last();
        if last.is_some_and(|call| call.ended.is_none()) {
            self.check(&self.order.clone())
        } else if self.round.faults.retries {
            self.round.retry_one(leader, voters)
        } else {
            Ok(())
        }
    }

    fn visit_all(&mut self) -> Played {
        self.round.make(Move::LateResponses(self.leader()))?;
        // An election would cure a leader that is stuck.
        if self.round.chance(0.4) {
            let node = self.follower();
            let (mut nodes, keeps_leader) = (self.order_for(node), self.round.chance(0.6));
            nodes.sort_by_key(|&node| keeps_leader && node != self.leader());
            self.check(&nodes)?;
        } else {
            self.audit(2)?;
        }
        for node in self.order_for(self.first) {
            if self.round.player.trace().is_removed(node) && self.round.chance(0.6) {
                continue;
            } else if node != self.leader() {
                if node != self.first || self.round.chance(0.7) {
                    if self.round.chance(0.3) {
                        self.round.maintain(self.leader())?;
                    }
                    self.repair(node)?;
                }
                if self.round.faults.crashes && self.round.chance(0.3) {
                    self.round.crash(node)?;
                }
                self.elect_node(node)?;
            }
            self.audit(FINAL_READS)?;
        }
        self.round.audited = self.round.player.now();
        Ok(())
    }
}
