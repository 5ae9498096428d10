//! A long random walk over `moves`. Every move is legal in every state, so what one move leaves behind meets the others: a
//! node falls behind twice, a repaired node repairs another, a new member is asked to lead.
//!
//! The leader keeps its bare majority until a move changes that, so the lag of the other nodes grows.

mod choice;
mod moves;

use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};

use super::{PLANS, WALK};
use crate::search::Played;
use crate::search::log::execute::Until;
use crate::search::log::recognise::Method;
use crate::search::log::round::{Round, others};
use choice::Choice;

/// The first walk has the fewest moves. Each walk may have two more.
const MOVES_MIN: usize = 8;
const MOVES_MAX: usize = 40;
/// No move begins after this many steps or messages, so that the round has room for its end.
const STEPS_MAX: usize = 450;
const MESSAGES_MAX: usize = 2500;
/// One of so many walks has a large fill, which passes most thresholds for snapshots.
const LARGE_FILL_PERIOD: usize = 5;
/// The chance that a plan starts from the state that a walk has left.
const SEQUEL: f64 = 0.2;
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
    /// A node that takes no part until it restarts.
    down: Option<usize>,
    owes_large_fill: bool,
    /// Whether isolated leaders are asked to remove a member. Such a member stays in doubt, which limits progress checks.
    removes_in_isolation: bool,
}

pub(super) fn play(round: &mut Round<'_>) -> Played {
    let count = round
        .rng
        .random_range(MOVES_MIN..=(MOVES_MIN + 2 * round.profile.walks).min(MOVES_MAX));
    let has_sequel = round.profile.walks > 0 && round.chance(SEQUEL);
    round.profile.walks += 1;
    round.faults.operator = false;
    let order = round.shuffled_nodes();
    let mut walk = Walk {
        touched: order[order.len() - 1],
        is_follow_up: false,
        down: None,
        owes_large_fill: round.profile.walks % LARGE_FILL_PERIOD == 2,
        removes_in_isolation: !round.options.removable.is_empty() && round.chance(0.4),
        order,
        round,
    };
    // Before the first leader, no node refuses its vote out of loyalty.
    let has_early_campaign = walk.round.chance(0.25);
    if has_early_campaign {
        walk.campaign()?;
        walk.order.sort_by_key(|&node| node == walk.touched);
    }
    walk.elect(walk.order.clone())?;
    if !has_early_campaign {
        walk.connect_all()?;
    }
    let mut choice = Choice::new(walk.round.options, walk.round.rng);
    for _ in 0..if has_sequel { count / 2 } else { count } {
        if walk.round.player.now() > STEPS_MAX || walk.round.player.trace().messages.len() > MESSAGES_MAX {
            break;
        }
        let (kind, is_follow_up) = choice.next(walk.round.rng);
        walk.is_follow_up = is_follow_up;
        let start = walk.round.player.now();
        walk.make(kind)?;
        if walk.has_lost_leader(start) && !walk.find_leader()? {
            break;
        }
    }
    if has_sequel {
        walk.play_plan()
    } else {
        walk.conclude()
    }
}

impl Walk<'_, '_> {
    fn leader(&self) -> usize {
        self.order[0]
    }

    fn group(&self) -> Vec<usize> {
        self.order[..self.round.majority()].to_vec()
    }

    fn running(&self) -> Vec<usize> {
        self.order
            .iter()
            .copied()
            .filter(|&node| Some(node) != self.down)
            .collect()
    }

    /// The touched node in a follow-up. Otherwise equally often that node, a former leader, and any node.
    fn node(&mut self) -> usize {
        if self.is_follow_up && Some(self.touched) != self.down {
            return self.touched;
        }
        let former = self
            .round
            .ledger
            .reigns
            .choose(self.round.rng)
            .map(|(_, leader)| *leader);
        let preferred = [Some(self.touched), former, None][self.round.rng.random_range(0..3)];
        let any = *self
            .running()
            .choose(self.round.rng)
            .expect("only one node is down");
        preferred.filter(|&node| Some(node) != self.down).unwrap_or(any)
    }

    /// Like [`Walk::node`], with the node that has heard nothing for longest in place of the leader.
    fn follower(&mut self) -> usize {
        let node = self.node();
        if node == self.leader() {
            let peers = others(&self.running(), node).into_iter().rev();
            peers
                .min_by_key(|&peer| self.round.last_news(peer))
                .unwrap_or(node)
        } else {
            node
        }
    }

    /// Half of the exchanges are cut short.
    fn until(&mut self, usual: Until) -> Until {
        match self.round.rng.random_range(0..4) {
            0 => Until::Steps(self.round.rng.random_range(1..=2 * self.order.len())),
            1 => Until::FirstSuccess,
            _ => usual,
        }
    }

    /// All nodes, beginning with a candidate and the nodes that are most likely to vote.
    fn order_for(&mut self, candidate: usize) -> Vec<usize> {
        let (mut nodes, avoids_removed) = (self.round.shuffled_nodes(), self.round.chance(0.8));
        let trace = self.round.player.trace();
        nodes.sort_by_key(|&node| {
            (
                node != candidate,
                Some(node) == self.down,
                avoids_removed && trace.may_be_no_member(node),
                node == self.leader(),
            )
        });
        nodes
    }

    /// Elects the first of `nodes`, or else another member of its majority. After a failure, a write shows whether the old
    /// leader goes on.
    fn elect(&mut self, nodes: Vec<usize>) -> Played {
        match self.round.elect_any(nodes)? {
            Some((leader, peers)) => self.order = [vec![leader], peers].concat(),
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
        // An election would cure a leader that is stuck.
        if self.round.chance(0.3) {
            let start = self.round.player.now();
            self.check_progress()?;
            if self.round.player.now() > start {
                return Ok(true);
            }
        }
        self.down = None;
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

    /// Lets all running nodes get a write.
    fn connect_all(&mut self) -> Played {
        let peers = others(&self.running(), self.leader());
        self.round.commit_with(self.leader(), &peers)?;
        self.round.update_all(self.leader(), &peers)
    }

    /// Asks the leader for the newest acknowledged key, and for random others.
    fn audit(&mut self, count: usize) -> Played {
        let mut keys = self.round.ledger.promised_since(self.round.player.trace(), 0);
        if let [_, older @ ..] = &mut keys[..] {
            older.shuffle(self.round.rng);
        }
        for key in keys.into_iter().take(count) {
            self.round.read(self.leader(), key)?;
        }
        self.round
            .talk(self.leader(), &self.group()[1..], Until::Responses)
    }

    /// Each node catches up, leads and is read, the touched node first.
    fn conclude(&mut self) -> Played {
        // An election would cure a leader that is stuck.
        if self.round.chance(0.4) {
            self.check_progress()?;
        }
        self.down = None;
        for node in self.order_for(self.touched) {
            if node != self.leader() {
                if node != self.touched || self.round.chance(0.7) {
                    self.round.lose_backlog(self.leader(), &[node])?;
                    self.round.repair(self.leader(), &[node])?;
                }
                let nodes = self.order_for(node);
                self.elect(nodes)?;
            }
            self.audit(FINAL_READS)?;
            // No read shows a wrong membership.
            if self.removes_in_isolation {
                self.isolate_leader()?;
            }
        }
        self.round.audited = self.round.player.now();
        Ok(())
    }

    fn play_plan(&mut self) -> Played {
        if self.round.chance(0.5) {
            self.round.lose_backlog(self.leader(), &self.order[1..])?;
            self.connect_all()?;
        }
        let round = &mut *self.round;
        let plans = Vec::from_iter(
            PLANS
                .iter()
                .filter(|plan| plan.name != WALK && plan.is_possible(round.options, round.profile)),
        );
        (plans
            .choose_weighted(round.rng, |plan| plan.share)
            .expect("some plans need nothing")
            .play)(round)
    }
}
