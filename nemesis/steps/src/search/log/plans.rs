//! The ways to play a round. `sequence`, `walk` and `competition` are general. The other plans are scripts for what short
//! sequences do not reach: requests of an operator, snapshots and stalls.

mod campaigns;
mod competition;
mod membership;
mod operator;
mod retries;
mod sequence;
mod snapshots;
mod walk;

pub use sequence::{PartyMove, Sequence};

use super::recognise::Profile;
use super::round::Round;
use crate::search::Played;
use crate::search::coverage::{self, Need};
use crate::stepper::Options;

pub(super) const SEQUENCE: &str = "sequence";
pub(super) const WALK: &str = "walk";
pub(super) const COMPETING_CALLS: &str = "competing-calls";

#[derive(Debug)]
pub(super) struct Plan {
    /// A script has the name of its rule.
    pub(super) name: &'static str,
    /// The relative amount of work.
    pub(super) share: usize,
    pub(super) play: fn(&mut Round<'_>) -> Played,
}

pub(super) static PLANS: [Plan; 17] = [
    plan(SEQUENCE, 30, sequence::play),
    plan(WALK, 90, walk::play),
    plan(COMPETING_CALLS, 3, competition::play),
    plan("retry", 8, retries::play),
    plan("transfer", 6, operator::transfer),
    plan("late-transfer", 2, operator::late_transfer),
    plan("abandoned-transfer", 6, operator::abandoned_transfer),
    plan("rival-removals", 10, membership::rival_removals),
    plan("replaced-member", 6, membership::replaced_member),
    plan("removed-voters", 5, membership::removed_voters),
    plan("requested-snapshot", 6, snapshots::play),
    plan("snapshot", 6, snapshots::play),
    plan("needless-snapshot", 2, snapshots::needless_snapshot),
    plan("fresh-snapshot", 1, snapshots::fresh_snapshot),
    plan("compacted-follower", 1, snapshots::compacted_follower),
    plan("outcast", 2, campaigns::outcast),
    plan("interrupted-campaign", 1, campaigns::interrupted_campaign),
];

const fn plan(name: &'static str, share: usize, play: fn(&mut Round<'_>) -> Played) -> Plan {
    Plan { name, share, play }
}

impl Plan {
    /// A script has the needs of its rule.
    pub(super) fn needs(&self) -> &'static [Need] {
        let rule = coverage::log::rules(false).find(|rule| rule.name == self.name);
        rule.map_or(&[], |rule| rule.needs)
    }

    /// The scripts for snapshots are always played, because they provoke the first snapshot.
    pub(super) fn is_possible(&self, options: &Options, profile: &Profile) -> bool {
        let is_met = |&need: &Need| need == Need::Snapshots || !profile.lacks(need, options);
        options.uses(self.name) && self.needs().iter().all(is_met)
    }
}

/// The position of a plan in [`PLANS`].
pub(super) fn index_of(name: &str) -> Option<usize> {
    PLANS.iter().position(|plan| plan.name == name)
}
