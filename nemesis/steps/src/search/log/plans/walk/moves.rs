//! The moves of a walk: each chooses the nodes for one or a few verbs. A move that the system or its state rules out does nothing.

use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};

use super::Walk;
use super::choice::Kind;
use crate::search::Played;
use crate::search::log::execute::{Move, Until};
use crate::search::log::plans::Sequence;
use crate::search::log::plans::verbs::{self, VERBS, Verb};
use crate::search::log::round::{FILL_KEYS, others};
use crate::trace::MemberStep;

/// What clients and operators ask of a leader, each with its weight.
const REQUESTS: [(&[Verb], usize); 8] = [
    (&[Verb::Write], 3),
    (&[Verb::Burst], 1),
    (&[Verb::Read], 2),
    (&[Verb::Write, Verb::Repeat], 2),
    (&[Verb::Repeat], 1),
    (&[Verb::Transfer], 2),
    (&[Verb::Remove], 3),
    (&[Verb::Resign], 1),
];

impl Walk<'_, '_> {
    pub(super) fn make(&mut self, kind: Kind) -> Played {
        match kind {
            Kind::ChangeLeader => self.change_leader(),
            Kind::IsolateLeader => self.isolate_leader(),
            Kind::Campaign => self.campaign(),
            Kind::AnyVerbs => self.any_verbs(),
            Kind::Request => self.request(),
            Kind::Withhold => self.withhold(),
            Kind::DeliverLate => self.deliver_late(),
            Kind::Race => self.race(),
            Kind::Commit => self.commit(),
            Kind::Fill => verbs::make(self.round, Verb::Fill, &self.group()),
            Kind::Inform => self.inform(),
            Kind::Restart => self.restart(),
            Kind::TakeDown => self.take_down(),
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
        if self.round.chance(0.3) {
            self.round.make(Move::LateResponses(self.leader()))?;
        }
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
    fn isolate_leader(&mut self) -> Played {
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

    /// No read shows a wrong membership. So a minority with the leader tries to commit a removal and a write.
    pub(super) fn test_membership(&mut self) -> Played {
        let minority = self.order[..self.round.majority().max(2) - 1].to_vec();
        self.request_removal(&minority)?;
        verbs::make(self.round, Verb::Write, &minority)?;
        verbs::make(self.round, Verb::Settle, &minority)?;
        self.round.lose_backlog(self.leader(), &self.order[1..])?;
        let mut nodes = self.order.clone();
        nodes.sort_by_key(|node| (minority.contains(node), *node == minority[0]));
        self.round.faults.hasty_majorities = false;
        self.elect(nodes)?;
        self.audit(1)
    }

    /// Asks the leader to remove a node that it lists, outside its minority. A leader with a wrong membership may then take
    /// that minority for a majority.
    fn request_removal(&mut self, minority: &[usize]) -> Played {
        for member in self.round.shuffled_nodes() {
            if !minority.contains(&member) && self.round.request_removal(self.leader(), member)? {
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

    /// The leader gets requests that stay half done: no peer hears of them, or some do, or some also respond.
    fn request(&mut self) -> Played {
        let (group, follower) = (self.group(), self.follower());
        let (leader, options) = (group[0], self.round.options);
        // A leader may refuse requests until it has committed an entry.
        if self.round.chance(0.7) {
            verbs::make(self.round, Verb::Settle, &group)?;
        }
        for _ in 0..self.round.rng.random_range(1..=2) {
            let weight =
                |it: &(&[Verb], usize)| it.1 * usize::from(it.0.iter().all(|verb| verb.is_possible(options)));
            for &verb in REQUESTS
                .choose_weighted(self.round.rng, weight)
                .expect("a write is possible")
                .0
            {
                let verb = match verb {
                    Verb::Remove
                        if self
                            .order
                            .iter()
                            .any(|&it| self.round.player.trace().allows(MemberStep::Add, it))
                            && self.round.chance(0.7) =>
                    {
                        Verb::Add
                    }
                    verb => verb,
                };
                verbs::make(self.round, verb, &[leader, follower])?;
            }
        }
        let reached = if self.round.chance(0.7) {
            group
        } else {
            vec![leader, follower]
        };
        if let Some(&verb) =
            [Verb::Lose, Verb::Send, Verb::Exchange, Verb::Serve].get(self.round.rng.random_range(0..5))
        {
            if verb == Verb::Lose {
                // A connection with a single message is not reset.
                verbs::make(self.round, Verb::Timer, &reached)?;
            }
            verbs::make(self.round, verb, &reached)?;
        }
        self.touched = *reached.choose(self.round.rng).expect("a group has its leader");
        Ok(())
    }

    /// A follower, which may lag, responds to a heartbeat. The response stays held while the leader works with other nodes.
    fn withhold(&mut self) -> Played {
        self.touched = self.follower();
        self.order[1..].sort_by_key(|&node| (Some(node) == self.down, node == self.touched));
        [Verb::Timer, Verb::Send]
            .into_iter()
            .try_for_each(|verb| verbs::make(self.round, verb, &[self.order[0], self.touched]))
    }

    /// The leader or another node gets old messages from all its peers.
    fn deliver_late(&mut self) -> Played {
        let node = if self.round.chance(0.5) {
            self.leader()
        } else {
            self.node()
        };
        for from in others(&self.order, node) {
            let verb = if self.round.chance(0.5) {
                Verb::SendOldest
            } else {
                Verb::Drain
            };
            verbs::make(self.round, verb, &[from, node])?;
        }
        Ok(())
    }

    /// A few verbs of the whole vocabulary, mostly between the leader and one follower.
    fn any_verbs(&mut self) -> Played {
        self.touched = self.follower();
        for _ in 0..self.round.rng.random_range(1..=4) {
            let &(verb, ..) = VERBS
                .choose_weighted(self.round.rng, |it| it.2.max(2))
                .expect("the weights are positive");
            let mut group = self.group();
            if !group.contains(&self.touched) {
                group.insert(1, self.touched);
            }
            group.truncate(self.round.majority().max(2));
            if self.round.chance(0.3) {
                group.shuffle(self.round.rng);
            }
            verbs::make(self.round, verb, &group)?;
        }
        self.follow_leader()
    }

    /// A crossed sequence. Its elections expect logs that are equally long, but a lag makes other races.
    pub(super) fn race(&mut self) -> Played {
        self.down = None;
        let leader = self.round.leader().filter(|_| self.round.rng.random_bool(0.7));
        if self.round.leader().is_some() && self.round.chance(0.6) {
            self.round.lose_backlog(self.leader(), &self.order[1..])?;
            self.connect_all()?;
        }
        Sequence::crossing(self.round).play_after(self.round, leader)?;
        self.follow_leader()
    }

    fn commit(&mut self) -> Played {
        let ((server, peers), until) = (self.server(), self.until(Until::Responses));
        self.round.write(server)?;
        self.round.talk(server, &peers, until)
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
        if self.round.chance(0.8) && self.round.hand_over(leader, &nodes[..self.round.majority()])? {
            self.order = nodes;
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
        let node = self.follower();
        let (mut nodes, keeps_leader) = (self.order_for(node), self.round.chance(0.6));
        nodes.sort_by_key(|&node| keeps_leader && node != self.leader());
        self.check(&nodes)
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
