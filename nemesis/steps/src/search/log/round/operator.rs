//! The requests of an operator: snapshots, and transfers of the leadership.
//!
//! The search does not know what a request means. One that names another node may make that node campaign. Any other
//! request may compact a log.

use rand::RngExt;
use rand::seq::IndexedRandom;

use super::Round;
use crate::search::Played;
use crate::search::log::execute::{Move, Talk, Until};
use crate::search::log::recognise::Method;
use crate::trace::Request;

impl Round<'_> {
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

    /// The first of a group, the heir, gets the leader's messages until it campaigns. The old leader hears nothing of that campaign, and is then
    /// asked for a write of the heir. Returns whether the heir leads.
    pub(crate) fn hand_over(&mut self, leader: usize, group: &[usize]) -> Played<bool> {
        let (start, heir) = (self.player.now(), group[0]);
        self.make(Move::Abandon(heir))?;
        // Either node may act only in its next tick.
        let nudges = [
            None,
            Some(Move::Heartbeat(leader)),
            Some(Move::Wait(heir, self.player.pace.pulse_ms())),
        ];
        let has_campaigned = |round: &Self| round.player.has_addressed_others(heir, leader, start);
        for nudge in nudges {
            if let Some(nudge) = nudge.filter(|_| !has_campaigned(self)) {
                self.make(nudge)?;
            }
            if !has_campaigned(self) {
                self.make(Move::Talk(Talk {
                    is_open: true,
                    ..Talk::new(leader, &[heir], Until::Campaign)
                }))?;
            }
        }
        // A transfer has no pre-vote, so the first broadcast probably shows the victory.
        let broadcasts = self
            .profile
            .broadcasts()
            .map(|_| 1)
            .filter(|_| self.rng.random_bool(0.5));
        if !has_campaigned(self)
            || self
                .hold(self.election(group, vec![Method::Held], broadcasts))?
                .is_none()
        {
            return Ok(false);
        }
        if broadcasts.is_some() {
            self.audit(heir, &group[1..], 1)?;
            self.commit_with(heir, &group[1..])?;
        }
        self.read_at_former_leader(leader, self.player.trace().unused_key() - 1)?;
        self.audit(heir, &group[1..], 3).map(|()| true)
    }
}
