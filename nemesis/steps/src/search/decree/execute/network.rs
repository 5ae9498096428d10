//! Delivers and loses chosen messages despite TCP, which keeps the order and loses only whole connections.

use super::remedy::Remedy;
use crate::search::Played;
use crate::search::decree::ledger::Meaning;
use crate::search::decree::recognise::{ACCEPT, Role};
use crate::search::decree::round::Round;
use crate::trace::{Action, Fate, Message};

impl Round<'_> {
    /// Delivers a held message, after the harmless messages ahead of it. If a vote or a decision is ahead of it,
    /// the connection is reset instead, and the sender has to repeat the message.
    pub(crate) fn deliver(&mut self, index: usize) -> Played {
        let from = self.trace().messages[index].from;
        let role = self.traffic.roles[index];
        if matches!(role, Role::Request(_)) {
            self.empty_queue(self.trace().messages[index].to, from)?;
        }
        while let Some(next) = self.next_on_connection(index) {
            let ahead = self.traffic.roles[next];
            let is_refused =
                matches!(role, Role::Response(broadcast) if self.traffic.is_outbid(ahead, broadcast));
            if ahead != role
                && spreads_value(ahead)
                && !is_refused
                && self.options.may_reset
                && !self.consider(Remedy::DeliverAhead)
            {
                return self.lose(next);
            }
            self.deliver_ready(next)?;
        }
        self.await_response(self.trace().messages[index].to)
    }

    /// The first held message that is ahead of a message, or else that message itself if it is held.
    pub(crate) fn next_on_connection(&self, index: usize) -> Option<usize> {
        let Message { from, connection, .. } = self.trace().messages[index];
        self.find_held(|other, it, _| {
            other == index
                || other < index && connection.is_some() && (it.from, it.connection) == (from, connection)
        })
    }

    /// Delivers a ready message, and cuts the receiver's power if the plan has asked for that.
    pub(crate) fn deliver_ready(&mut self, message: usize) -> Played {
        let to = self.trace().messages[message].to;
        let is_due = !matches!(self.traffic.roles[message], Role::Background | Role::Auxiliary(_))
            && self.cuts_power_at.take_if(|node| *node == to).is_some();
        if is_due && self.options.may_cut_power && self.take_crash(to).is_some() {
            self.perform(Action::DeliverAndCutPower { message })?;
            return self.reconnect_all();
        }
        self.perform(Action::Deliver { message })
    }

    /// Whether the options allow the loss of a message.
    pub(crate) fn may_lose(&self, message: &Message) -> bool {
        self.options.may_reset || message.connection.is_none()
    }

    /// Loses a held message, with its connection, if that is allowed.
    pub(crate) fn lose(&mut self, index: usize) -> Played {
        let lost = self.trace().messages[index].clone();
        if !self.may_lose(&lost) {
            return Ok(());
        }
        let first = self.next_on_connection(index);
        self.perform(Action::Drop {
            message: first.unwrap_or(index),
        })?;
        let messages = &self.trace().messages;
        if messages
            .iter()
            .any(|message| message.connection == lost.connection && message.from == lost.to)
        {
            // Either end can have opened a connection that is used in both directions.
            self.reconnect(lost.to)?;
        }
        self.reconnect(lost.from)
    }

    /// Resets the connections between a proposer and `nodes` on which an old vote or a decision waits, so that
    /// the proposer's next messages and their responses can pass.
    pub(crate) fn clear_links(&mut self, proposer: usize, nodes: &[usize]) -> Played {
        let current = Role::Request(self.broadcast(proposer));
        // An acceptor that has seen the highest ballot outbids it, and then refuses the old requests for votes.
        let will_outbid = !self.has_pending_call(proposer)
            && self
                .traffic
                .newest_broadcast()
                .is_some_and(|broadcast| self.unreached(broadcast, &[proposer]).next().is_none());
        while self.profile.reuses_connections
            && self.options.may_reset
            && let Some(obstacle) = self.find_held(|_, message, role| {
                let is_on_link = message.from == proposer && nodes.contains(&message.to)
                    || message.to == proposer
                        && nodes.contains(&message.from)
                        && self.carries_responses(message);
                let is_in_use = || {
                    let on_connection = self.find_held(|_, other, its_role| {
                        (its_role == current
                            || role == Role::Relay && its_role == Role::Response(self.broadcast(proposer)))
                            && other.connection == message.connection
                    });
                    self.has_pending_call(proposer) && on_connection.is_some()
                };
                is_on_link
                    && spreads_value(role)
                    && !(will_outbid
                        && message.to == proposer
                        && matches!(role, Role::Request(broadcast) if broadcast.phase == ACCEPT))
                    && !self.has_crashed_since(message.from, message.sent)
                    && !is_in_use()
            })
        {
            self.lose(obstacle)?;
        }
        Ok(())
    }

    /// Whether the connection of a message may also carry the responses to the requests of its receiver.
    pub(super) fn carries_responses(&self, message: &Message) -> bool {
        let mut messages = self.trace().messages.iter().zip(&self.traffic.roles);
        !self.profile.responds_in_place
            || messages.any(|(other, role)| {
                matches!(role, Role::Request(_))
                    && (other.from, other.connection) == (message.to, message.connection)
            })
    }

    /// Whether a node has crashed in or after a step. Its earlier connections are then in nobody's way.
    pub(crate) fn has_crashed_since(&self, node: usize, step: usize) -> bool {
        let trace = self.trace();
        (step..trace.steps.len()).any(|step| trace.is_restart(step) && trace.actor(step) == Some(node))
    }

    /// Lets all nodes replace the connections that a crash has broken.
    pub(crate) fn reconnect_all(&mut self) -> Played {
        let start = self.last_step;
        let nodes = self.trace().nodes.len();
        for node in 0..nodes {
            // One wait moves all clocks. The timers of the other nodes are then overdue.
            let limit_ms = if node == 0 {
                self.reconnect_ms
            } else {
                self.reconnect_ms.min(1)
            };
            let limit_ms = self.profile.reconnect_ms.unwrap_or(limit_ms);
            let is_restarted = self.has_crashed_since(node, start);
            if self.profile.reuses_connections && limit_ms > 0 && !is_restarted {
                self.wait(node, limit_ms)?;
            }
        }
        // The first write to a closed connection succeeds. Only the second shows that the connection is broken.
        for node in 0..nodes {
            let has_lost_write = self.trace().messages.iter().any(|message| {
                message.from == node && message.sent > start && message.fate == Fate::Lost(message.sent)
            });
            if let Some(limit_ms) = self.profile.reconnect_ms.filter(|_| has_lost_write) {
                self.wait(node, limit_ms)?;
            }
        }
        self.deliver_background(start)
    }

    fn reconnect(&mut self, node: usize) -> Played {
        let start = self.last_step;
        if self.profile.reuses_connections && self.reconnect_ms > 0 {
            self.wait(node, self.reconnect_ms)?;
        }
        self.deliver_background(start)
    }

    pub(crate) fn is_background(&self, index: usize) -> bool {
        self.traffic.roles[index] == Role::Background && self.ledger.meanings[index] == Meaning::Other
    }

    /// Delivers the greetings and heartbeats that were sent in or after a step.
    pub(crate) fn deliver_background(&mut self, since: usize) -> Played {
        for _ in 0..4 * self.trace().nodes.len() {
            let Some(message) = self.find_held(|index, message, _| {
                let is_spared = self.is_spared(message.from) || self.is_spared(message.to);
                self.is_background(index)
                    && message.sent >= since
                    && !is_spared
                    && self.trace().is_ready(index)
            }) else {
                break;
            };
            self.perform(Action::Deliver { message })?;
        }
        Ok(())
    }
}

/// Whether a message can tell its receiver a value, which would make the nodes agree too early.
pub(crate) fn spreads_value(role: Role) -> bool {
    matches!(role, Role::Request(broadcast) if broadcast.phase > 0) || role == Role::Relay
}
