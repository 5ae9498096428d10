//! The moves of a walk. A move that the system or its state rules out does nothing.

use std::ops::RangeInclusive;

use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};

use super::Walk;
use super::choice::Kind;
use crate::search::Played;
use crate::search::log::execute::{Move, Until};
use crate::search::log::round::{Side, others};
use crate::trace::{KEYS_PER_ROUND, MemberStep, Outcome};

/// A fill has between one and two times its size, which doubles with this chance.
const FILL_SIZES: RangeInclusive<usize> = 4..=64;
const DOUBLING: f64 = 0.55;
/// The writes of a large fill. Each earlier walk adds some.
const LARGE_FILLS: RangeInclusive<usize> = 130..=520;
const LARGE_FILL_GROWTH: usize = 8;
/// The last keys of a round stay for single writes.
const FILL_KEYS: u64 = KEYS_PER_ROUND - 12;

impl Walk<'_, '_> {
    pub(super) fn make(&mut self, kind: Kind) -> Played {
        match kind {
            Kind::ChangeLeader => self.change_leader(),
            Kind::IsolateLeader => self.isolate_leader(),
            Kind::Campaign => self.campaign(),
            Kind::Write => self.write(),
            Kind::Commit => self.commit(),
            Kind::Fill => self.fill(),
            Kind::Inform => self.inform(),
            Kind::Withhold => self.withhold(),
            Kind::DeliverLate => self.deliver_late(),
            Kind::Restart => self.restart(),
            Kind::TakeDown => self.take_down(),
            Kind::Read => self.read(),
            Kind::Maintain => self.maintain(),
            Kind::Transfer => self.transfer(),
            Kind::ChangeMembers => self.change_members(),
            Kind::CheckProgress => self.check_progress(),
        }
    }

    /// The leader, or sometimes a node that may only believe that it leads. Also returns its peers.
    fn server(&mut self) -> (usize, Vec<usize>) {
        let server = if self.round.chance(1.0 / 6.0) {
            self.node()
        } else {
            self.leader()
        };
        (server, others(&self.group(), server))
    }

    fn change_leader(&mut self) -> Played {
        let candidate = self.follower();
        let nodes = self.order_for(candidate);
        self.elect(nodes)?;
        if self.round.chance(0.3) {
            self.audit(2)
        } else {
            Ok(())
        }
    }

    /// The leader gets requests that reach only a minority, and the other nodes replace it. It must complete none of them.
    pub(super) fn isolate_leader(&mut self) -> Played {
        let leader = self.leader();
        // A leader may refuse requests until it has committed an entry.
        if self.round.chance(0.8) {
            self.round.talk(leader, &self.group()[1..], Until::Silence)?;
        }
        let start = self.round.player.now();
        let spare = self.running().len().saturating_sub(self.round.majority()).max(1);
        let minority = self.order[..self.round.rng.random_range(1..=spare)].to_vec();
        if self.removes_in_isolation {
            self.request_removal(&minority)?;
        }
        // Many open writes to the last key would be hard to check.
        let has_keys = self.round.player.trace().unused_key() < FILL_KEYS;
        self.round
            .write_some(leader, if has_keys { &[1, 2, 4, 8, 12] } else { &[1] })?;
        self.round.talk(leader, &minority[1..], Until::Silence)?;
        if self.round.chance(0.5) {
            self.round.maintain(leader)?;
        }
        if self.round.chance(0.3) {
            self.round.crash(leader)?;
        }
        if self.round.chance(0.7) {
            self.round.lose_backlog(leader, &self.order[1..])?;
        }
        let has_acknowledged = !self
            .round
            .ledger
            .promised_since(self.round.player.trace(), start)
            .is_empty();
        let mut nodes = self.order.clone();
        nodes.sort_by_key(|node| (Some(*node) == self.down, minority.contains(node), *node == leader));
        nodes[..self.round.majority()].shuffle(self.round.rng);
        self.touched = leader;
        self.elect(nodes)?;
        if has_acknowledged { self.audit(2) } else { Ok(()) }
    }

    /// Asks the leader to remove a node that it lists, outside its minority. A leader with a wrong membership may then take
    /// that minority for a majority.
    fn request_removal(&mut self, minority: &[usize]) -> Played {
        let (leader, resignation) = (self.leader(), MemberStep::Remove.request(self.leader()));
        // A leader that has removed itself could remove the last member.
        if self
            .round
            .player
            .trace()
            .operator_calls
            .iter()
            .any(|call| call.node == leader && call.request == resignation)
        {
            return Ok(());
        }
        for member in self.round.shuffled_nodes() {
            if !minority.contains(&member)
                && let Some(call) = self.round.change(leader, MemberStep::Remove, member)?
                && self.round.player.trace().operator_calls[call].outcome != Outcome::Fail
            {
                break;
            }
        }
        Ok(())
    }

    /// An election that stops before its last responses. The candidate may time out again, and restart.
    pub(super) fn campaign(&mut self) -> Played {
        self.touched = self.follower();
        let (nodes, round) = (self.order_for(self.touched), &mut *self.round);
        let group = &nodes[..round.majority()];
        round.begin_election(group)?;
        for _ in 0..round.rng.random_range(0..4) {
            round.make(Move::Campaign(nodes[0]))?;
        }
        if round.chance(0.6) {
            round.lose_backlog(nodes[0], &nodes[1..])?;
        } else if round.chance(0.6) {
            for &peer in &group[1..] {
                round.make(Move::Withhold {
                    leader: nodes[0],
                    peer,
                })?;
            }
        }
        if round.chance(0.4) {
            round.crash(nodes[0])
        } else {
            Ok(())
        }
    }

    fn write(&mut self) -> Played {
        let (server, _) = self.server();
        self.round.write_some(server, &[1, 1, 2, 4, 8])
    }

    fn commit(&mut self) -> Played {
        let ((server, peers), until) = (self.server(), self.until(Until::Responses));
        self.round.write(server)?;
        self.round.talk(server, &peers, until)
    }

    fn fill(&mut self) -> Played {
        let mut size = *FILL_SIZES.start();
        while size < *FILL_SIZES.end() && self.round.chance(DOUBLING) {
            size *= 2;
        }
        let count = if std::mem::take(&mut self.owes_large_fill) {
            let most =
                (LARGE_FILLS.start() + LARGE_FILL_GROWTH * self.round.profile.walks).min(*LARGE_FILLS.end());
            self.round.rng.random_range(most * 3 / 4..=most)
        } else {
            self.round.rng.random_range(size..2 * size)
        };
        let mut key = self.round.player.trace().unused_key();
        if key + count.min(20) as u64 > FILL_KEYS {
            key = self.round.rng.random_range(1..FILL_KEYS / 2);
        }
        let per_key = count.div_ceil((FILL_KEYS - key) as usize);
        self.round.make(Move::Fill {
            nodes: self.group(),
            key,
            count,
            per_key,
        })
    }

    /// One node or all nodes hear from the leader. One node may then stay in its majority.
    fn inform(&mut self) -> Played {
        let leader = self.leader();
        let mut peers = others(&self.running(), leader);
        if self.is_follow_up || self.round.chance(0.7) {
            self.touched = self.follower();
            peers.retain(|&node| node == self.touched);
            if self.round.chance(0.4) {
                self.order[1..].sort_by_key(|&node| node != self.touched);
            }
        }
        let has_backlog = peers
            .iter()
            .any(|&peer| self.round.player.requests(leader, peer).len() > 8);
        if has_backlog || self.round.chance(0.5) {
            self.round.lose_backlog(leader, &peers)?;
        }
        let is_whole = self.is_follow_up && self.round.chance(0.6);
        let until = if is_whole {
            Until::Silence
        } else {
            self.until(Until::Silence)
        };
        match until {
            Until::Silence => self.round.repair(leader, &peers),
            until => {
                self.round.make(Move::Heartbeat(leader))?;
                self.round.talk(leader, &peers, until)
            }
        }
    }

    fn withhold(&mut self) -> Played {
        let (server, peers) = self.server();
        self.round.leave_responses(server, &peers)
    }

    fn deliver_late(&mut self) -> Played {
        let node = self.node();
        for _ in 0..self.round.rng.random_range(1..=6) {
            let from = *self.order.choose(self.round.rng).expect("there are nodes");
            let age = *[0, 1, 2, usize::MAX, usize::MAX]
                .choose(self.round.rng)
                .expect("there are ages");
            self.round.make(Move::Exchange {
                from,
                to: node,
                age,
                hops: 1,
            })?;
        }
        Ok(())
    }

    fn restart(&mut self) -> Played {
        self.touched = self.down.take().unwrap_or_else(|| self.node());
        self.round.crash(self.touched)?;
        if self.touched == self.leader() {
            let candidate = self.node();
            let nodes = self.order_for(candidate);
            self.elect(nodes)?;
        }
        Ok(())
    }

    fn take_down(&mut self) -> Played {
        if self.down.is_some() || self.order.len() == self.round.majority() {
            return Ok(());
        }
        let node = self.node();
        self.down = Some(node);
        self.round.lose_backlog(node, &others(&self.order, node))?;
        if node == self.leader() {
            self.change_leader()?;
        }
        self.order.sort_by_key(|&other| other == node);
        Ok(())
    }

    fn read(&mut self) -> Played {
        let (node, keys) = (
            self.node(),
            self.round.ledger.promised_since(self.round.player.trace(), 0),
        );
        keys.first().map_or(Ok(()), |&key| self.round.read(node, key))
    }

    fn maintain(&mut self) -> Played {
        let node = if self.round.chance(0.5) {
            self.leader()
        } else {
            self.node()
        };
        self.round.maintain(node)
    }

    fn transfer(&mut self) -> Played {
        let (leader, heir) = (self.leader(), self.follower());
        if heir == leader {
            return Ok(());
        }
        self.round.request_transfer(leader, heir)?;
        let nodes = self.order_for(heir);
        let side = Side {
            leader: heir,
            voters: nodes[1..self.round.majority()].to_vec(),
            nodes,
        };
        if self.round.chance(0.8) && self.round.hand_over(leader, &side)? {
            self.order = side.nodes;
        }
        Ok(())
    }

    /// Takes the replacement of a member one or more stages further, or begins one.
    fn change_members(&mut self) -> Played {
        let (leader, any) = (self.leader(), self.node());
        let changing = Vec::from_iter(
            self.order
                .iter()
                .copied()
                .filter(|&it| self.round.player.trace().may_be_no_member(it)),
        );
        let member = match changing.choose(self.round.rng) {
            Some(&member) if self.round.chance(0.9) => member,
            _ => any,
        };
        let may_be_last = others(&self.order, member)
            .iter()
            .all(|node| changing.contains(node));
        if may_be_last || !self.round.options.removable.contains(&member) {
            return Ok(());
        }
        self.touched = member;
        self.order[1..].sort_by_key(|&node| (Some(node) == self.down, node == member));
        // A refused removal may still take effect, so the member could never be added again.
        if self.round.chance(0.9) {
            let (peers, start) = (
                others(&others(&self.running(), leader), member),
                self.round.player.now(),
            );
            self.round.commit_with(leader, &peers)?;
            if self.has_lost_leader(start) {
                return Ok(());
            }
            self.round.update_all(leader, &peers)?;
        }
        for stage in [
            MemberStep::Remove,
            MemberStep::Add,
            MemberStep::Join,
            MemberStep::Confirm,
        ] {
            let trace = self.round.player.trace();
            if trace.has_attempted(stage, member) {
                continue;
            } else if !trace.allows(stage, member) {
                return self.connect_all();
            }
            self.round
                .change(if stage.names_member() { leader } else { member }, stage, member)?;
            // A member without data is rare, because it takes three stages. So the next move usually gets such a member.
            if self
                .round
                .chance(if stage == MemberStep::Join { 0.8 } else { 0.25 })
            {
                break;
            }
            let mut peers = others(&self.running(), leader);
            peers.retain(|&peer| peer != member || !stage.names_member());
            self.round.repair(leader, &peers)?;
            if stage == MemberStep::Remove && member == leader {
                return self.change_leader();
            }
        }
        Ok(())
    }

    /// A majority has to complete a write, with or without the leader.
    pub(super) fn check_progress(&mut self) -> Played {
        if !self.round.has_formed() {
            return Ok(());
        }
        let node = self.follower();
        let (mut nodes, keeps_leader) = (self.order_for(node), self.round.chance(0.6));
        nodes.sort_by_key(|&node| keeps_leader && node != self.leader());
        let start = self.round.player.now();
        self.round.check_majority(&nodes)?;
        let calls = &self.round.player.trace().calls;
        if let Some(server) = calls
            .iter()
            .rfind(|call| call.started >= start && call.is_ok())
            .map(|call| call.node)
        {
            self.round
                .ledger
                .reigns
                .extend((server != self.order[0]).then_some((start, server)));
            self.order = [vec![server], others(&nodes, server)].concat();
        }
        Ok(())
    }
}
