//! The requests of an operator: before any move of a round, and in the plans for transfers of the leadership.
//!
//! The search does not know what a request means. One that names another node may make that node campaign. Any other
//! request may compact a log.

use rand::RngExt;
use rand::seq::IndexedRandom;

use super::moves::{Method, Move, Talk, Until};
use super::round::{Round, others};
use super::sides::Side;
use crate::search::Played;
use crate::trace::{MemberStep, Request};

/// The chance of a request before a move, in the rounds that have such requests.
const INTERFERENCE: f64 = 0.08;
/// The most heartbeats until a leader has given up a transfer.
const HEARTBEATS_MAX: usize = 30;

impl Round<'_> {
    /// Perhaps sends any request, usually to the leader.
    pub(super) fn interfere(&mut self) -> Played {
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
    pub(super) fn maintain(&mut self, node: usize) -> Played {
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

    fn request_transfer(&mut self, leader: usize, heir: usize) -> Played {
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
    fn hand_over(&mut self, leader: usize, heir: &Side) -> Played<bool> {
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
        self.is_reached |= has_campaigned(self);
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
    fn outlast_transfer(&mut self, side: &Side) -> Played {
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

/// `a` hands over to `b`, which may lag, while clients write. Then `b` hands back.
pub(super) fn transfer(round: &mut Round<'_>) -> Played {
    let Some((a, b, _)) = round.begin_with_all_nodes()? else {
        return Ok(());
    };
    round.needs_checks = true;
    for (old, heir) in [(&a, &b), (&b, &a)] {
        if round.chance(0.5) {
            round.commit(old)?;
            round.lose_backlog(old.leader, &[heir.leader])?;
        } else if round.chance(0.4) {
            round.write(old.leader)?;
        }
        if round.chance(0.6) {
            round.audit(old.leader, &old.voters, 1)?;
            round.leave_responses(old.leader, &old.voters)?;
        }
        round.request_transfer(old.leader, heir.leader)?;
        if round.chance(0.4) {
            round.commit(old)?;
        }
        if !round.hand_over(old.leader, heir)? {
            break;
        }
        round.update_all(heir.leader, heir.peers())?;
    }
    Ok(())
}

/// `b` stays silent, so `a` has to give up the transfer and go on. Only then does `b` hear of the transfer.
pub(super) fn late_transfer(round: &mut Round<'_>) -> Played {
    let Some((a, b, _)) = round.begin_with_all_nodes()? else {
        return Ok(());
    };
    round.faults.operator = false;
    round.request_transfer(a.leader, b.leader)?;
    round.is_reached = true;
    round.check_majority(&a.nodes)?;
    round.make(Move::Abandon(a.leader))?;
    round.hand_over(a.leader, &b).map(drop)
}

/// As `late_transfer`, but `b` lags, or `a` is deposed, or `a` writes nothing so that `b` can still win.
pub(super) fn abandoned_transfer(round: &mut Round<'_>) -> Played {
    let Some((a, b, _)) = round.begin_with_all_nodes()? else {
        return Ok(());
    };
    let lags = round.chance(0.55);
    if lags {
        round.commit(&a)?;
    }
    round.request_transfer(a.leader, b.leader)?;
    round.is_reached = true;
    if round.chance(if lags { 0.55 } else { 0.2 }) {
        return return_to_office(round, &a);
    }
    if lags {
        round.check_majority(&a.nodes)?;
    } else {
        round.outlast_transfer(&a)?;
    }
    round.make(Move::Abandon(a.leader))?;
    round.hand_over(a.leader, &b).map(drop)
}

/// A leader is deposed in the middle of a transfer, is elected again, and has to serve.
fn return_to_office(round: &mut Round<'_>, side: &Side) -> Played {
    let Some((rival, peers)) = round.elect_any([side.peers(), &[side.leader]].concat())? else {
        return Ok(());
    };
    round.repair(rival, &peers)?;
    let nodes = [others(&side.nodes, rival), vec![rival]].concat();
    round.elect(&nodes)?;
    round.check_majority(&nodes)
}
