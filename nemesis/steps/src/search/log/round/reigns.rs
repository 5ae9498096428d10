//! Random reigns: who leads next, with whose votes, and which faults come before and after. They find the bugs that no
//! situation foresees.

use rand::seq::{IndexedRandom, SliceRandom};

use super::duties::Duty;
use super::{Round, others};
use crate::search::Played;
use crate::search::log::execute::Until;

/// The most keys that are read after an election, and after the last election of a round.
const READS_MAX: usize = 3;
const FINAL_READS_MAX: usize = 8;

impl Round<'_> {
    /// Plays random reigns, and then one that only reads.
    pub(crate) fn play_reigns(&mut self, count: usize) -> Played {
        for _ in 0..count {
            let Some((leader, peers)) = self.change_leader()? else {
                return Ok(());
            };
            self.reign(leader, peers)?;
        }
        let is_due = count > 0
            || !self
                .ledger
                .promised_since(self.player.trace(), self.audited)
                .is_empty();
        if is_due && let Some((leader, peers)) = self.change_leader()? {
            self.audit(leader, &peers[..self.majority() - 1], FINAL_READS_MAX)?;
        }
        Ok(())
    }

    /// Elects any member of a new majority. Returns the leader and its peers, the voters first.
    pub(crate) fn change_leader(&mut self) -> Played<Option<(usize, Vec<usize>)>> {
        let (nodes, majority) = (self.draw_majority(), self.majority());
        if self.faults.crashes && self.chance(0.35) {
            let victim = nodes[..majority].iter().max_by_key(|&&node| self.last_news(node));
            self.crash(*victim.expect("a majority has members"))?;
        }
        if self.chance(0.25) {
            self.carry_on(&nodes[..majority])?;
        }
        self.elect_any(nodes)
    }

    /// Elects the first of `nodes`, or else another member of its majority.
    pub(crate) fn elect_any(&mut self, mut nodes: Vec<usize>) -> Played<Option<(usize, Vec<usize>)>> {
        let (start, majority) = (self.player.now(), self.majority());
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

    /// All nodes: first the candidate, then the other members of its majority. Usually these have heard least.
    fn draw_majority(&mut self) -> Vec<usize> {
        let (mut nodes, majority) = (self.shuffled_nodes(), self.majority());
        let leader = self.ledger.leader().filter(|&leader| self.is_leading(leader));
        if self.profile.has_loyal_voters() || self.chance(0.85) {
            nodes.sort_by_key(|&node| (Some(node) == leader, self.last_news(node)));
        }
        if self.chance(0.5) {
            nodes[..majority].shuffle(self.rng);
        } else if self.chance(0.6) {
            nodes[..majority].sort_by_key(|&node| self.ledger.reigns.iter().all(|reign| reign.1 != node));
        }
        if Some(nodes[0]) == leader {
            nodes[..majority].rotate_left(1);
        }
        nodes
    }

    /// The last step in which a node got a message. A restart may have undone that, so it counts as no news.
    pub(crate) fn last_news(&self, node: usize) -> Option<usize> {
        let trace = self.player.trace();
        let mut steps = (0..trace.steps.len())
            .rev()
            .filter(|&step| trace.actor(step) == Some(node));
        let step = steps.find(|&step| trace.delivered(step).is_some() || trace.is_restart(step))?;
        (!trace.is_restart(step)).then_some(step)
    }

    /// A former leader among these nodes gets a write, as if nothing had happened.
    fn carry_on(&mut self, group: &[usize]) -> Played {
        let is_former = |&&node: &&usize| self.is_leading(node) && Some(node) != self.ledger.leader();
        let Some(&leader) = group.iter().find(is_former) else {
            return Ok(());
        };
        self.write(leader)?;
        self.talk(leader, &others(group, leader), Until::Silence)
    }

    fn reign(&mut self, leader: usize, mut peers: Vec<usize>) -> Played {
        let (start, voters, duty) = (self.player.now(), self.majority() - 1, self.draw_duty());
        // A read commits the leader's entries, which the quiet duties avoid.
        let is_quiet = matches!(duty, Duty::Alone | Duty::CatchUp | Duty::Minority);
        if self.chance(if is_quiet { 0.3 } else { 0.9 }) {
            self.audit(leader, &peers[..voters], READS_MAX)?;
        }
        if self.chance(0.2) {
            peers.shuffle(self.rng);
        }
        self.serve(leader, &peers, duty)?;
        let Some(&key) = self.ledger.promised_since(self.player.trace(), start).first() else {
            return Ok(());
        };
        self.read_elsewhere(leader, &peers, key)?;
        if self.chance(0.25) {
            let peer = *peers.choose(self.rng).expect("a leader has peers");
            self.inform(leader, &[peer])?;
        }
        if self.faults.late_messages && self.chance(0.3) {
            self.leave_responses(leader, &peers[..voters])?;
        }
        if self.faults.crashes && self.chance(0.25) {
            self.crash(leader)?;
        }
        Ok(())
    }

    fn draw_duty(&mut self) -> Duty {
        let duties = [
            (Duty::Alone, 4),
            (Duty::Minority, 2),
            (Duty::Majority, 4),
            (Duty::Burst, if self.faults.long_logs { 4 } else { 0 }),
            (Duty::CatchUp, 1),
            (Duty::Everybody, 3),
            (
                Duty::Forwarded,
                if self.profile.followers_refuse() { 0 } else { 3 },
            ),
        ];
        let drawn = duties.choose_weighted(self.rng, |(_, weight)| *weight);
        drawn.expect("some weights are positive").0
    }
}
