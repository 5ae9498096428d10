//! Clients send updates again whose outcome they do not know.
//!
//! A write that is applied twice shows only if clients have seen its value, and have overwritten it before the retry.

use super::moves::Move;
use super::round::Round;
use crate::search::Played;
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
    pub(super) fn retry_one(&mut self, leader: usize, voters: &[usize]) -> Played {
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

    fn lose_response(&mut self, leader: usize, voters: &[usize]) -> Played {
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

    /// A retry arrives before the first attempt is committed. A compare-and-set or an own update shows a second effect.
    fn retry_at_once(&mut self, leader: usize, voters: &[usize]) -> Played {
        let key = self.commit_with(leader, voters)?;
        let update = self.ledger.replace(self.player.trace(), key);
        self.make(Move::Call(leader, update.clone()))?;
        self.complete(leader, voters, retry_of(update))?;
        self.complete(leader, voters, self.ledger.read(key))
    }
}

fn retry_of(operation: Operation) -> Operation {
    Operation {
        attempt: Attempt::Retry,
        ..operation
    }
}

/// Retries reach the same leader, a successor that may have only a snapshot, and a node that has restarted or has lost
/// the first attempt.
pub(super) fn play(round: &mut Round<'_>) -> Played {
    (round.faults.retries, round.faults.operator) = (false, false);
    let Some((a, b, _)) = round.begin_with_all_nodes()? else {
        return Ok(());
    };
    if round.chance(0.5) {
        round.retry_at_once(a.leader, &a.voters)?;
    } else {
        round.lose_response(a.leader, &a.voters)?;
        round.retry_one(a.leader, &a.voters)?;
    }
    round.lose_response(a.leader, &a.voters)?;
    let restarts = round.options.may_crash() && round.chance(0.5);
    if restarts {
        round.lose_response(a.leader, &a.voters)?;
    }
    if round.chance(0.7) {
        round.compact(a.group())?;
        round.lose_backlog(a.leader, b.group())?;
    }
    round.repair(a.leader, a.peers())?;
    // The next leader lacks this write, so a retry must not succeed without applying it.
    let lonely = round.ledger.new_write(round.player.trace());
    round.make(Move::Call(a.leader, lonely.clone()))?;
    if round.chance(0.6) {
        round.make(Move::Call(a.leader, retry_of(lonely.clone())))?;
    }
    if restarts {
        round.crash(a.leader)?;
    }
    for nodes in [b.nodes, a.nodes] {
        let Some((leader, peers)) = round.elect_any(nodes)? else {
            break;
        };
        round.is_reached = true;
        round.read(leader, lonely.key)?;
        round.retry_one(leader, &peers[..a.voters.len()])?;
        round.update_all(leader, &peers)?;
    }
    round.audited = round.player.now();
    Ok(())
}
