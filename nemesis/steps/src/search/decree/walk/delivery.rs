//! Chooses the messages that arrive in a walk, and holds back the messages that would settle the decree.

use std::mem::{Discriminant, discriminant};

use rand::RngExt;
use rand::seq::SliceRandom;

use super::Walk;
use crate::search::Played;
use crate::search::decree::ledger::{Meaning, Vote};
use crate::search::decree::recognise::Role;
use crate::search::decree::round::Round;
use crate::trace::{Action, Fate, Message};

const BURST_MESSAGES: usize = 4;

/// The type of a message, and whether its receiver has a call, collects promises, and knows the decision.
pub(super) type Arrival = (Discriminant<Meaning>, [bool; 3]);

impl Round<'_> {
    /// Delivers a message that passes a test and settles nothing. Returns false if there is none.
    pub(super) fn deliver_any(
        &mut self,
        walk: &mut Walk,
        test: &dyn Fn(&Message, Role) -> bool,
    ) -> Played<bool> {
        let Some(index) = self.choose_message(walk, test) else {
            return Ok(false);
        };
        let Message {
            from, to, connection, ..
        } = self.trace().messages[index];
        let (role, vote, phase) = (
            self.traffic.roles[index],
            self.ledger.nodes[to].vote,
            self.broadcast(to),
        );
        if role == Role::Request(self.broadcast(walk.current)) {
            self.clear_link(walk, to, from, connection)?;
        }
        let start = self.trace().steps.len();
        self.deliver_in_order(walk, index)?;
        if phase != self.broadcast(to) || self.ledger.meanings[index] == Meaning::Refusal {
            if phase != self.broadcast(to) && self.rng.random_bool(0.05) {
                self.propose(to)?;
            }
            for _ in 0..BURST_MESSAGES * usize::from(self.rng.random_bool(walk.burst)) {
                let late = self.choose_message(walk, &|it, _| it.to == to);
                late.map_or(Ok(()), |it| self.deliver_in_order(walk, it))?;
            }
        } else if self.ledger.nodes[to].vote != vote && !walk.is_open && self.rng.random_bool(0.4) {
            // The next promise would store a vote that the node has failed to store.
            self.crash(to)?;
        }
        if let Role::Request(broadcast) = role
            && self.rng.random_bool(walk.promptness)
            && let Some(response) =
                self.find_held(|_, it, role| it.sent >= start && role == Role::Response(broadcast))
        {
            self.deliver_in_order(walk, response)?;
        }
        Ok(true)
    }

    /// Prefers the rarest kind of arrival, because most held messages are old requests for promises and their refusals.
    fn choose_message(&mut self, walk: &Walk, test: &dyn Fn(&Message, Role) -> bool) -> Option<usize> {
        let mut held = Vec::from_iter((0..self.trace().messages.len()).filter(|&index| {
            let message = &self.trace().messages[index];
            message.fate == Fate::Held
                && !self.is_background(index)
                && test(message, self.traffic.roles[index])
        }));
        held.shuffle(self.rng);
        if self.rng.random_bool(0.7) {
            held.sort_by_cached_key(|&index| walk.arrivals.get(&self.arrival(index)));
        }
        let may_arrive = |index| !self.settles(walk, index);
        held.into_iter()
            .find(|&index| may_arrive(index) && self.next_on_connection(index).is_some_and(may_arrive))
    }

    fn arrival(&self, index: usize) -> Arrival {
        let to = self.trace().messages[index].to;
        let node = &self.ledger.nodes[to];
        let state = [
            self.has_pending_call(to),
            node.preparing.is_some(),
            node.has_learned,
        ];
        (discriminant(&self.ledger.meanings[index]), state)
    }

    /// Delivers a message after the messages ahead of it, until one of them has to stay held.
    fn deliver_in_order(&mut self, walk: &mut Walk, index: usize) -> Played {
        while let Some(message) = self
            .next_on_connection(index)
            .filter(|&it| !self.settles(walk, it))
        {
            *walk.arrivals.entry(self.arrival(message)).or_default() += 1;
            let is_datagram = self.trace().messages[message].connection.is_none();
            if self.duplicates && is_datagram && self.rng.random_bool(0.3) {
                self.perform(Action::Duplicate { message })?;
            }
            self.deliver(message)?;
        }
        Ok(())
    }

    /// Usually resets a lasting connection on which a message has to stay held, so that later messages can pass.
    pub(super) fn clear_link(&mut self, walk: &Walk, from: usize, to: usize, spared: Option<u64>) -> Played {
        if self.profile.reuses_connections
            && self.rng.random_bool(0.8)
            && let Some(obstacle) = self.find_held(|index, it, _| {
                (it.from, it.to) == (from, to)
                    && it.connection != spared
                    && !self.has_crashed_since(from, it.sent)
                    && self.settles(walk, index)
            })
        {
            self.lose(obstacle)?;
        }
        Ok(())
    }

    /// Whether the arrival of a message would bring a correct Paxos closer to agreement than the walk allows.
    fn settles(&self, walk: &Walk, index: usize) -> bool {
        let (nodes, quorum) = (&self.ledger.nodes, self.profile.quorum());
        let Message { from, to, .. } = self.trace().messages[index];
        let mut next = nodes[to].clone();
        next.receive(to, from, self.ledger.meanings[index], quorum);
        let may_learn = || !walk.is_open && (walk.learners.contains(&to) || self.result().is_none());
        if next.has_learned && !nodes[to].has_learned && !may_learn() {
            return true;
        }
        let (old, new) = (nodes[to].next_vote(quorum), next.next_vote(quorum));
        if old == new || nodes[to].has_learned || !self.profile.acceptors.contains(&to) {
            return false;
        }
        let vote_of = |&node: &usize| {
            if node == to {
                new
            } else {
                nodes[node].next_vote(quorum)
            }
        };
        let mut votes = Vec::from_iter(self.profile.acceptors.iter().map(vote_of));
        votes.sort_unstable();
        let agrees = |vote: &Option<Vote>| vote.map(|it| it.value) == new.map(|it| it.value);
        let spreads = !agrees(&old) && votes.iter().filter(|it| agrees(it)).count() > quorum;
        // The highest vote of any quorum is one of these.
        let closes = walk.is_open && votes.iter().skip(quorum - 1).all(agrees);
        spreads || closes || walk.suspended.contains(&to) && new != next.vote
    }
}
