//! The ways to play a round. Sequences, scripts and crossings consist of `verbs`. The plans in `membership` and
//! `snapshots` are scripts that depend on the number of nodes, or on the moment of a compaction.

mod competition;
mod membership;
mod sequence;
mod snapshots;
mod storm;
mod tour;
mod verbs;

pub use sequence::{PartyMove, Sequence};

use super::recognise::Profile;
use super::round::Round;
use crate::search::Played;
use crate::search::coverage::{self, Need};
use crate::stepper::Options;

pub(super) const SEQUENCE: &str = "sequence";
pub(super) const SCRIPT: &str = "script";
pub(super) const CROSSING: &str = "crossing";
pub(super) const STORM: &str = "storm";
pub(super) const COMPETING_CALLS: &str = "competing-calls";

#[derive(Debug)]
pub(super) struct Plan {
    /// A script has the name of its rule.
    pub(super) name: &'static str,
    /// The relative amount of work.
    pub(super) share: usize,
    pub(super) play: fn(&mut Round<'_>) -> Played,
}

pub(super) static PLANS: [Plan; 9] = [
    plan(SEQUENCE, 15, sequence::play),
    plan(SCRIPT, 6, sequence::play_script),
    plan(CROSSING, 70, tour::play_crossing),
    plan(STORM, 100, storm::play),
    plan(COMPETING_CALLS, 2, competition::play),
    plan("rival-removals", 6, membership::rival_removals),
    plan("removed-voters", 2, membership::removed_voters),
    plan("needless-snapshot", 2, snapshots::needless_snapshot),
    plan("compacted-follower", 1, snapshots::compacted_follower),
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
        options.uses(self.name)
            && !(self.name == STORM && profile.is_leaderless)
            && self.needs().iter().all(is_met)
    }
}

/// The position of a plan in [`PLANS`].
pub(super) fn index_of(name: &str) -> Option<usize> {
    PLANS.iter().position(|plan| plan.name == name)
}
