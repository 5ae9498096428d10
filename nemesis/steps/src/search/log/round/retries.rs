//! Clients send updates again whose outcome they do not know.
//!
//! A write that is applied twice shows only if clients have seen its value, and have overwritten it before the retry.

use super::Round;
use crate::search::Played;
use crate::search::log::execute::Move;
use crate::trace::{Attempt, Call, Operation, Outcome};

impl Round<'_> {
    /// The retry of the oldest update with a lost response, or else of the newest update with an unknown outcome.
    fn next_retry(&self) -> Option<Operation> {
        let calls = &self.player.trace().calls;
        let is_unknown = |call: &Call| matches!(call.outcome, Outcome::Pending | Outcome::Info);
        let is_open = |call: &&Call| {
            !self.ledger.is_read(call)
                && is_unknown(call)
                && calls.iter().filter(|it| it.has_request_of(call)).all(is_unknown)
        };
        let mut open = calls.iter().filter(is_open);
        let lost = open.clone().find(|call| call.attempt == Attempt::ResponseLost);
        Some(retry_of(lost.or(open.next_back())?.operation()))
    }

    /// Retries an update at a leader, and checks that it has taken effect exactly once.
    pub(crate) fn retry_one(&mut self, leader: usize, voters: &[usize]) -> Played {
        let Some(retry) = self.next_retry() else {
            return Ok(());
        };
        let key = retry.key;
        self.complete(leader, voters, self.ledger.read(key))?;
        if self.ledger.promised_since(self.player.trace(), 0).contains(&key) {
            self.complete(leader, voters, self.ledger.write(self.player.trace(), key))?;
        }
        self.complete(leader, voters, retry)?;
        self.complete(leader, voters, self.ledger.read(key))
    }

    pub(crate) fn lose_response(&mut self, leader: usize, voters: &[usize]) -> Played {
        let write = self.ledger.new_write(self.player.trace());
        self.complete(
            leader,
            voters,
            Operation {
                attempt: Attempt::ResponseLost,
                ..write
            },
        )
    }

    /// Starts a retry, and leaves it open. Another client may write between the two attempts.
    pub(crate) fn repeat_update(&mut self, node: usize) -> Played {
        let Some(retry) = self.next_retry() else {
            return Ok(());
        };
        if self.chance(0.5) {
            self.make(Move::Call(
                node,
                self.ledger.write(self.player.trace(), retry.key),
            ))?;
        }
        self.make(Move::Call(node, retry))
    }
}

fn retry_of(operation: Operation) -> Operation {
    Operation {
        attempt: Attempt::Retry,
        ..operation
    }
}
