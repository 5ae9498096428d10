//! A long random walk over `moves`. Every move is legal in every state, so what one move leaves behind meets the others: a
//! node falls behind twice, a repaired node repairs another, a new member is asked to lead.
//!
//! The leader keeps its bare majority until a move changes that, so the lag of the other nodes grows.

mod choice;
mod moves;

use std::cmp::Reverse;

use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};

use crate::search::Played;
use crate::search::log::execute::{Move, Until};
use crate::search::log::plans::Sequence;
use crate::search::log::recognise::Method;
use crate::search::log::round::{Round, others};
use choice::{Choice, Kind};

/// The first walk has the fewest moves. Each walk may have two more.
const MOVES_MIN: usize = 8;
const MOVES_MAX: usize = 28;
/// No move begins after this many steps or messages, so that the round has room for its end.
const STEPS_MAX: usize = 450;
const MESSAGES_MAX: usize = 2500;
/// One of so many walks has a large fill, which passes most thresholds for snapshots.
const LARGE_FILL_PERIOD: usize = 5;
/// The most moves before and after the race of a crossing.
const PRELUDE_MAX: usize = 4;
const SEQUEL_MAX: usize = 3;
/// The keys that each node is asked for at the end.
const FINAL_READS: usize = 4;
/// How often all nodes time out, until a walk without a leader ends.
const OPEN_ATTEMPTS: usize = 3;

struct Walk<'a, 'b> {
    round: &'b mut Round<'a>,
    /// All nodes: the leader, the other members of its majority, and the rest.
    order: Vec<usize>,
    /// The node that was last disturbed or repaired.
    touched: usize,
    /// Whether the current move goes on with that node.
    is_follow_up: bool,
}

pub(super) fn play(round: &mut Round<'_>) -> Played {
    let count = round
        .rng
        .random_range(MOVES_MIN..=(MOVES_MIN + 2 * round.profile.walks).min(MOVES_MAX));
    round.profile.walks += 1;
    round.faults.large_fill = round.profile.walks % LARGE_FILL_PERIOD == 2;
    let mut walk = Walk::new(round);
    walk.begin()?;
    walk.wander(count)?;
    walk.conclude()
}

/// A short walk around one crossed sequence, so that an exact race meets a rich state.
pub(super) fn cross(round: &mut Round<'_>) -> Played {
    let [before, after] = [PRELUDE_MAX, SEQUEL_MAX].map(|most| {
        if round.chance(0.5) {
            round.rng.random_range(1..=most)
        } else {
            0
        }
    });
    let mut walk = Walk::new(round);
    if before > 0 {
        walk.begin()?;
        walk.wander(before)?;
    }
    walk.race()?;
    walk.wander(after)?;
    walk.conclude()
}

impl<'a, 'b> Walk<'a, 'b> {
    fn new(round: &'b mut Round<'a>) -> Self {
        let order = round.shuffled_nodes();
        Walk {
            touched: order[order.len() - 1],
            is_follow_up: false,
            order,
            round,
        }
    }

    fn begin(&mut self) -> Played {
        self.elect(self.order.clone())?;
        self.connect_all()
    }

    fn wander(&mut self, moves: usize) -> Played {
        let mut choice = Choice::new(self.round);
        for _ in 0..moves {
            let start = self.round.player.now();
            if start > STEPS_MAX || self.round.player.trace().messages.len() > MESSAGES_MAX {
                break;
            }
            let (kind, is_follow_up) = choice.next(self.round);
            self.is_follow_up = is_follow_up;
            self.make(kind)?;
            if self.has_lost_leader(start) && !self.find_leader()? {
                break;
            }
        }
        Ok(())
    }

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
            self.make(Kind::ChangeLeader)?;
        }
        Ok(())
    }

    fn leader(&self) -> usize {
        self.order[0]
    }

    fn group(&self) -> Vec<usize> {
        self.order[..self.round.majority()].to_vec()
    }

    /// The touched node in a follow-up. Otherwise equally often that node, a former leader, and any node.
    fn node(&mut self) -> usize {
        if self.is_follow_up {
            return self.touched;
        }
        let former = self.round.reigns().choose(self.round.rng).map(|it| it.leader);
        let any = self.round.draw(&self.order);
        self.round.draw(&[self.touched, former.unwrap_or(any), any])
    }

    /// Like [`Walk::node`], with the node that has heard nothing for longest in place of the leader.
    fn follower(&mut self) -> usize {
        let node = self.node();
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

    fn elect_node(&mut self, candidate: usize) -> Played {
        let nodes = self.order_for(candidate);
        self.elect(nodes)
    }

    /// Elects the first of `nodes`, or else another member of its majority. After a failure, that majority gets a
    /// progress check, or a write shows whether the old leader goes on.
    fn elect(&mut self, nodes: Vec<usize>) -> Played {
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

    /// Whether the supposed leader has refused its last call, in or after a step.
    fn has_lost_leader(&self, since: usize) -> bool {
        let calls = &self.round.player.trace().calls;
        let last = calls
            .iter()
            .rfind(|call| call.node == self.leader() && call.started >= since);
        last.is_some_and(|call| call.ended.is_some() && !call.is_ok())
    }

    /// Lets all nodes elect any leader, which works with every membership. Returns whether that leader serves.
    fn find_leader(&mut self) -> Played<bool> {
        self.round.lose_backlog(self.leader(), &self.order[1..])?;
        let election = self
            .round
            .election(&self.order, vec![Method::Open; OPEN_ATTEMPTS], None);
        let leader = self.round.hold(election)?;
        let trace = self.round.player.trace();
        self.order
            .sort_by_key(|&node| (Some(node) != leader, trace.may_be_no_member(node)));
        Ok(leader.is_some())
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

    /// Each node catches up, leads and is read, the touched node first.
    fn conclude(&mut self) -> Played {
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
        for node in self.order_for(self.touched) {
            if self.round.player.trace().is_removed(node) && self.round.chance(0.6) {
                continue;
            } else if node != self.leader() {
                if node != self.touched || self.round.chance(0.7) {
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
