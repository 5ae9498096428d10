//! The table of plans. A plan steers the nodes towards a situation, and is *reached* only if the `events` of the trace
//! show that situation.

mod competition;
mod disorder;
mod events;
mod membership;
mod operator;
mod pattern;
mod retries;
mod situations;
mod snapshots;
mod walk;

pub(super) use events::{Event, events};

use super::recognise::Profile;
use super::round::Round;
use crate::search::Played;
use crate::search::coverage::Need;
use crate::stepper::Options;
use pattern::Role;

/// The plans without a script.
pub(super) const WALK: &str = "walk";
pub(super) const COMPETING_CALLS: &str = "competing-calls";

#[derive(Debug)]
pub(super) struct Plan {
    pub(super) name: &'static str,
    /// What the plan tests. It completes "Not tested: ".
    pub(super) rule: &'static str,
    /// The relative number of turns.
    pub(super) weight: usize,
    pub(super) needs: &'static [Need],
    pub(super) play: fn(&mut Round<'_>) -> Played,
    /// The events up to the point from which a correct system may refuse to go on.
    situation: &'static [Event<Role>],
}

impl Plan {
    /// Why a plan cannot be played.
    pub(super) fn obstacle(&self, options: &Options, profile: &Profile) -> Option<Need> {
        self.needs.iter().copied().find(|need| match need {
            Need::FiveNodes => profile.nodes < 5,
            Need::VisibleVictory => {
                profile.is_known() && profile.broadcasts().is_none() && profile.untried_sign().is_none()
            }
            need => need.is_denied_by(options),
        })
    }

    pub(super) fn index(&self) -> usize {
        PLANS
            .iter()
            .position(|plan| plan.name == self.name)
            .expect("every plan is in the table")
    }

    /// Whether the events of a cluster with this many nodes show the situation.
    pub(super) fn is_reached(&self, events: &[Event<usize>], nodes: usize) -> bool {
        pattern::occurs(self.situation, events, nodes)
    }
}

/// The plans for common mistakes come first.
pub(super) static PLANS: [Plan; 32] = {
    use Event::*;
    use Role::{A, Any, B, P};
    [
        Plan {
            name: "longer-log",
            rule: "votes for a longer but older log",
            weight: 1,
            needs: &[],
            play: situations::longer_log,
            situation: &[Wins(A), Strands(A), Wins(B), Acknowledges(B), Hears(P, A)],
        },
        Plan {
            name: "deposed-leader",
            rule: "reads at a deposed leader",
            weight: 2,
            needs: &[],
            play: situations::deposed_leader,
            situation: &[Acknowledges(A), Wins(B), Acknowledges(B), GetsRead(A)],
        },
        Plan {
            name: "retry",
            rule: "retries after a leader change",
            weight: 8,
            needs: &[Need::Retries],
            play: retries::play,
            situation: &[GetsRetry(A), Wins(B), GetsRetry(B)],
        },
        Plan {
            name: "transfer",
            rule: "a transfer during writes",
            weight: 6,
            needs: &[Need::Transfers],
            play: operator::transfer,
            situation: &[Transfers(A, B), Hears(B, A), Wins(B)],
        },
        Plan {
            name: "rival-removals",
            rule: "a leader change during a removal",
            weight: 10,
            needs: &[Need::Members],
            play: membership::rival_removals,
            situation: &[GetsRemoval(A), Wins(B)],
        },
        Plan {
            name: "late-transfer",
            rule: "a transfer that arrives late",
            weight: 2,
            needs: &[Need::Transfers],
            play: operator::late_transfer,
            situation: &[Transfers(A, B), Misses(B), Hears(B, A)],
        },
        Plan {
            name: "replaced-member",
            rule: "a new member without data",
            weight: 6,
            needs: &[Need::Members],
            play: membership::replaced_member,
            situation: &[Leaves(P), Joins(P), Hears(P, Any)],
        },
        Plan {
            name: "removed-voters",
            rule: "votes of removed members",
            weight: 5,
            needs: &[Need::Members],
            play: membership::removed_voters,
            situation: &[Leaves(B), Restarts(P), TimesOut(P)],
        },
        Plan {
            name: "forgotten-write",
            rule: "a write that has to survive a restart",
            weight: 4,
            needs: &[Need::Crashes],
            play: situations::forgotten_write,
            situation: &[Acknowledges(A), Restarts(Any), Wins(Any)],
        },
        Plan {
            name: "tie",
            rule: "two candidates in one term",
            weight: 3,
            needs: &[Need::VisibleVictory],
            play: situations::tie,
            situation: &[TimesOut(B), Wins(A), Hears(P, B)],
        },
        Plan {
            name: "comeback",
            rule: "acknowledgements from an earlier term",
            weight: 14,
            needs: &[Need::FiveNodes],
            play: situations::comeback,
            situation: &[Strands(A), Hears(P, A), Wins(B), Wins(A)],
        },
        Plan {
            name: "overwritten",
            rule: "the replacement of conflicting entries",
            weight: 6,
            needs: &[],
            play: situations::overwritten,
            situation: &[Strands(A), Wins(B), Acknowledges(B), Hears(A, B)],
        },
        Plan {
            name: "abandoned-transfer",
            rule: "a transfer that is given up",
            weight: 6,
            needs: &[Need::Transfers],
            play: operator::abandoned_transfer,
            situation: &[Transfers(A, B), Hears(A, P), Hears(B, Any)],
        },
        Plan {
            name: "straggler",
            rule: "a candidate that has missed writes",
            weight: 4,
            needs: &[],
            play: situations::straggler,
            situation: &[Misses(B), TimesOut(B), Hears(P, B)],
        },
        Plan {
            name: "shorter-request",
            rule: "a request that lacks acknowledged entries",
            weight: 1,
            needs: &[],
            play: situations::shorter_request,
            situation: &[
                Hears(P, A),
                Hears(P, A),
                Acknowledges(A),
                TimesOut(B),
                Hears(P, B),
            ],
        },
        Plan {
            name: "requested-snapshot",
            rule: "a snapshot on request",
            weight: 6,
            needs: &[Need::Compactions, Need::Snapshots],
            play: snapshots::play,
            situation: &[Misses(A), Maintains(B), GetsSnapshot(A)],
        },
        Plan {
            name: "figure-8",
            rule: "commits of entries from an earlier term",
            weight: 2,
            needs: &[Need::VisibleVictory],
            play: situations::figure_8,
            situation: &[Strands(A), Wins(B), Strands(B), Wins(A), Hears(P, A)],
        },
        Plan {
            name: "tie-with-restart",
            rule: "a vote that has to survive a restart",
            weight: 2,
            needs: &[Need::Crashes, Need::VisibleVictory],
            play: situations::tie_with_restart,
            situation: &[Wins(A), Restarts(P), Hears(P, B)],
        },
        Plan {
            name: "disorder",
            rule: "messages in any order",
            weight: 1,
            needs: &[],
            play: disorder::play,
            situation: &[Wins(A), Wins(B), HearsOld(Any)],
        },
        Plan {
            name: "late-votes",
            rule: "votes from an earlier term",
            weight: 4,
            needs: &[Need::VisibleVictory],
            play: situations::late_votes,
            situation: &[TimesOut(A), Wins(B), HearsOld(A)],
        },
        Plan {
            name: "forgotten-vote",
            rule: "a term that has to survive a restart",
            weight: 1,
            needs: &[Need::Crashes, Need::VisibleVictory],
            play: situations::forgotten_vote,
            situation: &[Wins(A), Wins(B), Restarts(P), Hears(P, A)],
        },
        Plan {
            name: "bystander",
            rule: "a follower that has not voted for its leader",
            weight: 3,
            needs: &[Need::FiveNodes],
            play: situations::bystander,
            situation: &[Wins(A), Wins(B), Hears(P, B), Acknowledges(B), Hears(P, A)],
        },
        Plan {
            name: "outcast",
            rule: "a node with a high term and a short log",
            weight: 1,
            needs: &[],
            play: situations::outcast,
            situation: &[Acknowledges(A), TimesOut(B), TimesOut(B), Misses(B)],
        },
        Plan {
            name: "hearsay",
            rule: "a leader that has only caught up on a write",
            weight: 2,
            needs: &[],
            play: situations::hearsay,
            situation: &[Misses(B), Hears(B, A), Wins(B), Hears(P, B)],
        },
        Plan {
            name: "needless-snapshot",
            rule: "a snapshot of entries that a follower has",
            weight: 2,
            needs: &[Need::Snapshots],
            play: snapshots::needless_snapshot,
            situation: &[Hears(B, A), Acknowledges(A), GetsSnapshot(B)],
        },
        Plan {
            name: "snapshot",
            rule: "a snapshot for a former leader",
            weight: 3,
            needs: &[Need::Snapshots],
            play: snapshots::play,
            situation: &[Wins(A), Wins(B), Misses(A), GetsSnapshot(A)],
        },
        Plan {
            name: "fresh-snapshot",
            rule: "an election right after a compaction",
            weight: 1,
            needs: &[Need::Snapshots],
            play: snapshots::fresh_snapshot,
            situation: &[Misses(B), Compacts(Any), TimesOut(B), Hears(P, B)],
        },
        Plan {
            name: "forgotten-lease",
            rule: "a lease that has to survive a restart",
            weight: 2,
            needs: &[Need::Crashes, Need::VisibleVictory],
            play: situations::forgotten_lease,
            situation: &[Wins(A), Hears(P, A), Restarts(P), Hears(P, B)],
        },
        Plan {
            name: "interrupted-campaign",
            rule: "a restart during an election",
            weight: 1,
            needs: &[Need::Crashes, Need::VisibleVictory],
            play: situations::interrupted_campaign,
            situation: &[TimesOut(A), Restarts(A), Hears(A, Any)],
        },
        Plan {
            name: "compacted-follower",
            rule: "entries that a follower has compacted",
            weight: 1,
            needs: &[Need::Snapshots],
            play: snapshots::compacted_follower,
            situation: &[Misses(B), Compacts(B), Hears(B, A)],
        },
        Plan {
            name: COMPETING_CALLS,
            rule: "competing calls on one key",
            weight: 1,
            needs: &[],
            play: competition::play,
            situation: &[Competes(Any), Acknowledges(Any), GetsRead(Any)],
        },
        Plan {
            name: WALK,
            rule: "long random combinations of faults",
            weight: 1,
            needs: &[],
            play: walk::play,
            situation: &[Wins(A), Misses(Any), Wins(B), GetsRead(B)],
        },
    ]
};

#[cfg(test)]
mod tests {
    use super::Event::{Acknowledges, GetsRead, Hears, TimesOut, Wins};
    use super::*;

    #[test]
    fn an_undisturbed_reign_reaches_no_plan() {
        let exchange = [TimesOut(0), Hears(1, 0), Hears(2, 0), Hears(0, 1), Hears(0, 2)];
        let work = [&exchange[..], &[Acknowledges(0), GetsRead(0)]].concat();
        let events = [vec![Wins(0)], work.repeat(20)].concat();
        for plan in &PLANS {
            assert!(!plan.is_reached(&events, 3), "{}", plan.name);
        }
    }

    #[test]
    fn each_plan_needs_every_event_of_its_situation() {
        for plan in &PLANS {
            let events = Vec::from_iter(plan.situation.iter().map(|event| event.map(|role| role as usize)));
            assert!(plan.is_reached(&events, 5), "{}", plan.name);
            for missing in 0..events.len() {
                let mut others = events.clone();
                others[missing] = GetsRead(5);
                assert!(!plan.is_reached(&others, 5), "{}: {missing}", plan.name);
            }
        }
    }
}
