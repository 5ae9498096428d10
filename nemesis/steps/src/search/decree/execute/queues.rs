//! Makes way for a message that its sender holds back until an earlier message has arrived or failed.
//!
//! The trace shows only the head of such a queue. `network` handles the visible order within a TCP connection.

use super::network::spreads_value;
use super::remedy::Remedy;
use crate::search::Played;
use crate::search::decree::recognise::Role;
use crate::search::decree::round::Round;

/// The most messages that are taken from one queue at a time. A sender may repeat a failed message for ever.
const QUEUE_MAX: usize = 8;

impl Round<'_> {
    /// Advances the queues to the `nodes` that have not been sent the proposer's request. Returns whether that
    /// has released a message.
    pub(crate) fn release_requests(&mut self, proposer: usize, nodes: &[usize]) -> Played<bool> {
        for &node in nodes {
            let known = self.trace().messages.len();
            let is_sent = self.any_message(Role::Request(self.broadcast(proposer)), |m| m.to == node);
            if !is_sent && self.advance_queue(proposer, node)? && self.trace().messages.len() > known {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Advances the queue of an acceptor until its response appears.
    pub(super) fn release_response(&mut self, acceptor: usize) -> Played {
        for _ in 0..QUEUE_MAX {
            let Some((proposer, _)) = self.traffic.unanswered[acceptor] else {
                break;
            };
            if !self.advance_queue(acceptor, proposer)? {
                break;
            }
        }
        Ok(())
    }

    /// Empties a queue, so that the sender's next message appears in the step that causes it.
    pub(super) fn empty_queue(&mut self, from: usize, to: usize) -> Played {
        for _ in 0..QUEUE_MAX {
            if !(self.uses(Remedy::LoseAhead) && self.advance_queue(from, to)?) {
                break;
            }
        }
        Ok(())
    }

    /// Loses or delivers the oldest held message from one node to another. Returns whether a remedy did that.
    fn advance_queue(&mut self, from: usize, to: usize) -> Played<bool> {
        let Some(head) = self.find_held(|_, m, _| {
            (m.from, m.to) == (from, to) && m.connection.is_some() && !self.has_crashed_since(from, m.sent)
        }) else {
            return Ok(false);
        };
        let role = self.traffic.roles[head];
        let loses = self.options.may_reset && self.consider(Remedy::LoseAhead);
        // A later move needs the responses to the receiver's current requests.
        let is_awaited = role == Role::Response(self.broadcast(to));
        if loses && is_awaited || !spreads_value(role) && self.consider(Remedy::DeliverAhead) {
            self.deliver_ready(head)?;
        } else if loses {
            self.lose(head)?;
        } else {
            return Ok(false);
        }
        Ok(true)
    }
}
