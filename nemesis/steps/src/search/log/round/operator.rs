//! The requests of an operator: before any move of a round, and in the plans for transfers of the leadership.
//!
//! The search does not know what a request means. One that names another node may make that node campaign. Any other
//! request may compact a log.

use rand::RngExt;
use rand::seq::IndexedRandom;

use super::sides::Side;
use super::{Round, others};
use crate::search::Played;
use crate::search::log::execute::{Move, Talk, Until};
use crate::search::log::recognise::Method;
use crate::trace::{MemberStep, Request};

/// The chance of a request before a move, in the rounds that have such requests.
const INTERFERENCE: f64 = 0.08;
/// The most heartbeats until a leader has given up a transfer.
const HEARTBEATS_MAX: usize = 30;

impl Round<'_> {
    /// Perhaps sends any request, usually to the leader.
    pub(crate) fn interfere(&mut self) -> Played {
        if !self.faults.operator || !self.rng.random_bool(INTERFERENCE) {
            return Ok(());
        }
        let (nodes, trace) = (self.shuffled_nodes(), self.player.trace());
        let node = self
            .ledger
            .leader()
            .filter(|_| self.rng.random_bool(0.7))
            .unwrap_or(nodes[0]);
        let mut requests = Vec::from_iter(self.options.requests.iter().map(|it| Request {
            name: it.name.clone(),
            member: it.names_member.then(|| others(&nodes, node)[0]),
        }));
        // With a second removal, the plan would hardly get anywhere.
        if !nodes.iter().any(|&node| trace.may_be_no_member(node)) {
            requests.extend(
                self.options
                    .removable
                    .choose(self.rng)
                    .map(|&it| MemberStep::Remove.request(it)),
            );
        }
        match requests.choose(self.rng) {
            Some(request) => self.player.play(Move::Operate(node, request.clone())).map(drop),
            None => Ok(()),
        }
    }

    /// Sends the requests that name no other node. Each is sometimes left out, because it may be a disturbance instead.
    pub(crate) fn maintain(&mut self, node: usize) -> Played {
        let kinds = Vec::from_iter(self.options.requests.iter().filter(|it| !it.names_member));
        for kind in &kinds {
            if kinds.len() == 1 || self.rng.random_bool(0.75) {
                self.make(Move::Operate(
                    node,
                    Request {
                        name: kind.name.clone(),
                        member: None,
                    },
                ))?;
            }
        }
        Ok(())
    }

    pub(crate) fn request_transfer(&mut self, leader: usize, heir: usize) -> Played {
        let kinds = Vec::from_iter(self.options.requests.iter().filter(|it| it.names_member));
        let name = kinds
            .choose(self.rng)
            .expect("the plan needs such a request")
            .name
            .clone();
        self.make(Move::Operate(
            leader,
            Request {
                name,
                member: Some(heir),
            },
        ))
    }

    /// The heir gets the leader's messages until it campaigns. The old leader hears nothing of that campaign, and is then
    /// asked for a write of the heir. Returns whether the heir leads.
    pub(crate) fn hand_over(&mut self, leader: usize, heir: &Side) -> Played<bool> {
        let start = self.player.now();
        self.make(Move::Abandon(heir.leader))?;
        // Either node may act only in its next tick.
        let nudges = [
            None,
            Some(Move::Heartbeat(leader)),
            Some(Move::Wait(heir.leader, self.player.pace.pulse_ms())),
        ];
        let has_campaigned = |round: &Self| round.player.has_addressed_others(heir.leader, leader, start);
        for nudge in nudges {
            if let Some(nudge) = nudge.filter(|_| !has_campaigned(self)) {
                self.make(nudge)?;
            }
            if !has_campaigned(self) {
                self.make(Move::Talk(Talk {
                    is_open: true,
                    ..Talk::new(leader, &[heir.leader], Until::Campaign)
                }))?;
            }
        }
        let key = self.player.trace().unused_key();
        if !has_campaigned(self)
            || self
                .hold(self.election(heir.group(), vec![Method::Held], None))?
                .is_none()
        {
            return Ok(false);
        }
        self.read_at_former_leader(leader, key)?;
        self.audit(heir.leader, &heir.voters, 3).map(|()| true)
    }

    /// A leader keeps its majority for longer than an election timeout.
    pub(crate) fn outlast_transfer(&mut self, side: &Side) -> Played {
        let (start, span_ms) = (self.player.now(), 3 * self.player.pace.election_ms() / 2);
        for _ in 0..HEARTBEATS_MAX {
            self.update_all(side.leader, &side.voters)?;
            if self.player.trace().steps[start..]
                .iter()
                .map(|step| step.elapsed_ms)
                .sum::<u64>()
                > span_ms
            {
                break;
            }
        }
        Ok(())
    }
}
