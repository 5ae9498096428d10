//! Campaigns that fail. They aim at crashes and stalls, for which no sequence is chosen.

use rand::RngExt;

use crate::search::Played;
use crate::search::log::execute::{Move, Until};
use crate::search::log::round::Round;

/// A node restarts after each broadcast of its campaign, and gets the responses in its next life.
pub(super) fn interrupted_campaign(round: &mut Round<'_>) -> Played {
    let ((a, b, _), broadcasts) = (round.sides(), round.profile.broadcasts().unwrap_or(1));
    for stage in 0..=broadcasts {
        round.make(Move::Campaign(a.leader))?;
        round.continues(a.group(), Some(stage))?;
        if stage == broadcasts {
            round.write(a.leader)?;
        }
        round.crash(a.leader)?;
        round.talk(a.leader, a.peers(), Until::Silence)?;
    }
    round.audit_successor(b.nodes, 1)
}

/// `b` raises its term without any node hearing of that, and misses a write. Then it has to serve with the pivot.
pub(super) fn outcast(round: &mut Round<'_>) -> Played {
    let Some((a, b, _)) = round.begin_with_all_nodes()? else {
        return Ok(());
    };
    round.begin_election(b.group())?;
    for _ in 0..round.rng.random_range(2..=5) {
        round.make(Move::Campaign(b.leader))?;
    }
    round.lose_backlog(b.leader, b.peers())?;
    round.commit(&a)?;
    if round.chance(0.6) {
        round.crash(b.leader)?;
    }
    round.check_majority(&b.nodes)
}
