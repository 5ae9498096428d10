//! The small actions that moves share: one request or response of a broadcast.

use super::remedy::Remedy;
use crate::search::Played;
use crate::search::decree::recognise::{Broadcast, PREPARE, Role};
use crate::search::decree::round::{Round, TIMEOUT_MS};
use crate::trace::{Action, Fate};

impl Round<'_> {
    /// Delivers one request or response of the broadcast, for the first of `nodes` that has one. Returns false if none
    /// has.
    pub(crate) fn exchange_one(&mut self, broadcast: Broadcast, nodes: &[usize]) -> Played<bool> {
        for (position, &node) in nodes.iter().enumerate() {
            let response = self.find_held(|index, message, role| {
                role == Role::Response(broadcast) && message.from == node && !self.reserved.contains(&index)
            });
            if let Some(message) = response {
                let sent = &self.trace().messages[message];
                if self.duplicates && sent.connection.is_none() && sent.copy_of.is_none() {
                    // The copies can stand in for the nodes that have not responded yet.
                    let is_acceptor = self.profile.acceptors.contains(&broadcast.proposer);
                    let others = nodes[..=position]
                        .iter()
                        .filter(|&&node| node != broadcast.proposer);
                    for _ in others.count() + usize::from(is_acceptor)..self.profile.quorum() {
                        self.perform(Action::Duplicate { message })?;
                    }
                }
            }
            let has_responded = || {
                self.any_message(Role::Response(broadcast), |m| {
                    m.from == node && matches!(m.fate, Fate::Delivered(_))
                })
            };
            let request = || {
                self.held_request(broadcast, node)
                    .filter(|_| self.is_starving || !has_responded())
            };
            if let Some(message) = response.or_else(request) {
                self.deliver(message)?;
                return Ok(true);
            }
        }
        Ok(broadcast == self.broadcast(broadcast.proposer)
            && self.release_requests(broadcast.proposer, nodes)?)
    }

    /// Helps an acceptor whose response waits in a queue or for a timer.
    pub(crate) fn await_response(&mut self, node: usize) -> Played {
        self.release_response(node)?;
        if self.traffic.unanswered[node].is_some() && self.consider(Remedy::WakeAcceptor) {
            let limit_ms = (2 * self.profile.response_ms.unwrap_or_default()).max(TIMEOUT_MS / 10);
            // The node may first send to all other nodes.
            for _ in 0..2 * self.trace().nodes.len() {
                if self.wait(node, limit_ms)? >= limit_ms || self.traffic.unanswered[node].is_none() {
                    break;
                }
            }
            self.traffic.unanswered[node] = None;
        }
        Ok(())
    }

    pub(crate) fn held_request(&self, broadcast: Broadcast, to: usize) -> Option<usize> {
        self.find_held(|_, message, role| role == Role::Request(broadcast) && message.to == to)
    }

    /// The members of `nodes` that have not received the broadcast's request.
    pub(crate) fn unreached(&self, broadcast: Broadcast, nodes: &[usize]) -> impl Iterator<Item = usize> {
        nodes.iter().copied().filter(move |&node| {
            let is_reached = self.any_message(Role::Request(broadcast), |message| {
                message.to == node && matches!(message.fate, Fate::Delivered(_))
            });
            node != broadcast.proposer && !is_reached
        })
    }

    /// Whether time can make the proposer send the broadcast's request to more of `nodes`.
    pub(crate) fn may_reach_later(&self, broadcast: Broadcast, nodes: &[usize]) -> bool {
        self.profile.is_sequential
            || self.profile.reuses_connections
            || !self.any_message(Role::Request(broadcast), |_| true)
            || self
                .unreached(broadcast, nodes)
                .any(|node| self.any_message(Role::Request(broadcast), |m| m.to == node))
    }

    pub(crate) fn lose_requests(&mut self, proposer: usize, nodes: &[usize]) -> Played {
        let broadcast = self.broadcast(proposer);
        for &node in nodes {
            if (self.profile.reuses_connections || self.uses(Remedy::LoseAhead))
                && let Some(request) = self.held_request(broadcast, node)
            {
                self.lose(request)?;
            }
        }
        Ok(())
    }

    pub(crate) fn lose_responses(&mut self, proposer: usize) -> Played {
        let response = Role::Response(self.broadcast(proposer));
        while let Some(message) =
            self.find_held(|_, message, role| role == response && self.may_lose(message))
        {
            self.lose(message)?;
        }
        Ok(())
    }

    pub(crate) fn reserve_responses(&mut self, proposer: usize) -> Played {
        let role = Role::Response(self.broadcast(proposer));
        for message in 0..self.traffic.roles.len() {
            let sent = &self.trace().messages[message];
            let is_datagram = sent.connection.is_none() && sent.fate == Fate::Held;
            if self.options.may_duplicate && is_datagram && self.traffic.roles[message] == role {
                self.reserved.push(self.traffic.roles.len());
                self.perform(Action::Duplicate { message })?;
            }
        }
        Ok(())
    }

    /// Delivers to `receivers` the held messages of one phase of the proposer's earlier attempts, and the messages of a
    /// first phase that has ended.
    pub(crate) fn deliver_late(&mut self, proposer: usize, phase: usize, receivers: &[usize]) -> Played {
        let latest = self.broadcast(proposer);
        while let Some(late) = self.find_held(|_, message, role| match role {
            Role::Request(broadcast) | Role::Response(broadcast) => {
                (broadcast.proposer, broadcast.phase) == (proposer, phase)
                    && (broadcast.attempt < latest.attempt || phase == PREPARE && latest.phase > PREPARE)
                    && receivers.contains(&message.to)
            }
            _ => false,
        }) {
            self.deliver(late)?;
        }
        // Otherwise newer responses would hide a late response before the proposer looks at it.
        self.let_poll(proposer).map(drop)
    }
}
