//! The general remedies for a move that fails.
//!
//! Each remedy helps some programs and spoils the situation in others. The survey suggests a first set. A round notes
//! the remedies that could have changed its course, and `trials` plays a missed plan again with one of them switched.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::search::decree::recognise::Profile;
use crate::search::decree::round::Round;

/// Trials take the remedies in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Remedy {
    /// Lose the earlier messages between two nodes, because the sender may keep the next message in a queue.
    LoseAhead,
    /// Deliver the messages that are ahead, instead of losing them.
    DeliverAhead,
    /// Hold the promises of a suspended phase back, because a timer would end the phase once they have arrived.
    HoldPromises,
    /// Let an attempt time out, because a node that knows the decision would tell it instead of refusing.
    AvoidInformed,
    /// Send another call to a proposer that stays silent.
    CallAgain,
    /// Fire the timers of a proposer that lacks a result after its requests for votes.
    WakeProposer,
    /// Deliver the messages between third nodes, such as votes for learners. Otherwise they are held back.
    DeliverRelays,
    /// Fire the timers of an acceptor that has not responded. If its sleeps are short, do that after each input of any node.
    WakeAcceptor,
    /// Reset the connections to the acceptors outside the move, because the proposer may wait for them.
    ResetOthers,
}

pub(crate) type Remedies = BTreeSet<Remedy>;

impl Remedy {
    pub(crate) fn is_suggested_by(self, profile: &Profile) -> bool {
        let awaits_others = profile.awaits_others();
        match self {
            Remedy::LoseAhead | Remedy::DeliverAhead | Remedy::CallAgain | Remedy::AvoidInformed => false,
            Remedy::HoldPromises => profile.polls,
            Remedy::WakeProposer => awaits_others || profile.needs_relays,
            Remedy::DeliverRelays => profile.needs_relays,
            Remedy::WakeAcceptor => profile.response_ms.is_some(),
            Remedy::ResetOthers => awaits_others || !profile.reuses_connections,
        }
    }
}

impl Round<'_> {
    pub(crate) fn uses(&self, remedy: Remedy) -> bool {
        remedy.is_suggested_by(self.profile) != self.switched.contains(&remedy)
            && (self.options.left_out.is_empty() || self.options.uses(&format!("{remedy:?}")))
    }

    /// Notes that the next step depends on a remedy, and returns whether the round uses that remedy.
    pub(crate) fn consider(&mut self, remedy: Remedy) -> bool {
        self.considered.insert(remedy);
        self.uses(remedy)
    }
}
