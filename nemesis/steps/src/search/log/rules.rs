//! The rules that a run reports as tested or not. A round *reaches* a rule if the `events` of its trace show the rule's
//! situation, whichever plan the round has played.

mod events;
mod pattern;

pub(super) use events::{Event, events};

use super::recognise::Profile;
use crate::search::coverage::Need;
use crate::stepper::Options;
use pattern::Role;

#[derive(Debug)]
pub(super) struct Rule {
    /// The name in `results.json`, where rules are called plans.
    pub(super) name: &'static str,
    /// It completes "Not tested: ".
    pub(super) text: &'static str,
    pub(super) needs: &'static [Need],
    /// The events up to the point from which a correct system may refuse to go on.
    situation: &'static [Event<Role>],
}

impl Rule {
    /// Why the rule cannot be tested.
    pub(super) fn obstacle(&self, options: &Options, profile: &Profile) -> Option<Need> {
        self.needs.iter().copied().find(|need| match need {
            Need::FiveNodes => profile.nodes < 5,
            Need::VisibleVictory => {
                profile.is_known() && profile.broadcasts().is_none() && profile.untried_sign().is_none()
            }
            need => need.is_denied_by(options),
        })
    }

    /// Whether the events of a cluster with this many nodes show the situation.
    pub(super) fn is_reached(&self, events: &[Event<usize>], nodes: usize) -> bool {
        pattern::occurs(self.situation, events, nodes)
    }
}

/// The rules for common mistakes come first.
pub(super) static RULES: [Rule; 32] = {
    use Event::*;
    use Role::{A, Any, B, P};
    [
        Rule {
            name: "longer-log",
            text: "votes for a longer but older log",
            needs: &[],
            situation: &[Wins(A), Strands(A), Wins(B), Acknowledges(B), Hears(P, A)],
        },
        Rule {
            name: "deposed-leader",
            text: "reads at a deposed leader",
            needs: &[],
            situation: &[Acknowledges(A), Wins(B), Acknowledges(B), GetsRead(A)],
        },
        Rule {
            name: "retry",
            text: "retries after a leader change",
            needs: &[Need::Retries],
            situation: &[GetsRetry(A), Wins(B), GetsRetry(B)],
        },
        Rule {
            name: "transfer",
            text: "a transfer during writes",
            needs: &[Need::Transfers],
            situation: &[Transfers(A, B), Hears(B, A), Wins(B)],
        },
        Rule {
            name: "rival-removals",
            text: "a leader change during a removal",
            needs: &[Need::Members],
            situation: &[StrandsRemoval(A), Wins(B)],
        },
        Rule {
            name: "late-transfer",
            text: "a transfer that arrives late",
            needs: &[Need::Transfers],
            situation: &[Transfers(A, B), Misses(B), Hears(B, A)],
        },
        Rule {
            name: "replaced-member",
            text: "a new member without data",
            needs: &[Need::Members],
            situation: &[Leaves(P), Joins(P), Hears(P, Any)],
        },
        Rule {
            name: "removed-voters",
            text: "votes of removed members",
            needs: &[Need::Members],
            situation: &[Leaves(B), Restarts(P), TimesOut(P)],
        },
        Rule {
            name: "forgotten-write",
            text: "a write that has to survive a restart",
            needs: &[Need::Crashes],
            situation: &[Acknowledges(A), Restarts(Any), Wins(Any)],
        },
        Rule {
            name: "tie",
            text: "two candidates in one term",
            needs: &[Need::VisibleVictory],
            situation: &[Wins(A), HearsRival(P, B)],
        },
        Rule {
            name: "comeback",
            text: "acknowledgements from an earlier term",
            needs: &[Need::FiveNodes],
            situation: &[Strands(A), Hears(P, A), Wins(B), Wins(A)],
        },
        Rule {
            name: "overwritten",
            text: "the replacement of conflicting entries",
            needs: &[],
            situation: &[Strands(A), Wins(B), Acknowledges(B), Hears(A, B)],
        },
        Rule {
            name: "abandoned-transfer",
            text: "a transfer that is given up",
            needs: &[Need::Transfers],
            situation: &[Transfers(A, B), Hears(A, P), Hears(B, Any)],
        },
        Rule {
            name: "straggler",
            text: "a candidate that has missed writes",
            needs: &[],
            situation: &[Misses(B), TimesOut(B), Hears(P, B)],
        },
        Rule {
            name: "shorter-request",
            text: "a request that lacks acknowledged entries",
            needs: &[],
            situation: &[
                Hears(P, A),
                Hears(P, A),
                Acknowledges(A),
                TimesOut(B),
                Hears(P, B),
            ],
        },
        Rule {
            name: "requested-snapshot",
            text: "a snapshot on request",
            needs: &[Need::Compactions, Need::Snapshots],
            situation: &[Misses(A), Maintains(B), GetsSnapshot(A)],
        },
        Rule {
            name: "figure-8",
            text: "commits of entries from an earlier term",
            needs: &[Need::VisibleVictory],
            situation: &[Strands(A), Wins(B), Strands(B), Wins(A), Hears(P, A)],
        },
        Rule {
            name: "tie-with-restart",
            text: "a vote that has to survive a restart",
            needs: &[Need::Crashes, Need::VisibleVictory],
            situation: &[Wins(A), Restarts(P), HearsRival(P, B)],
        },
        Rule {
            name: "disorder",
            text: "requests from an earlier term",
            needs: &[],
            situation: &[Wins(A), Wins(B), HearsOld(Any)],
        },
        Rule {
            name: "late-votes",
            text: "votes from an earlier term",
            needs: &[Need::VisibleVictory],
            situation: &[TimesOut(A), Wins(B), HearsOld(A)],
        },
        Rule {
            name: "forgotten-vote",
            text: "a term that has to survive a restart",
            needs: &[Need::Crashes, Need::VisibleVictory],
            situation: &[Wins(A), Wins(B), Restarts(P), Hears(P, A)],
        },
        Rule {
            name: "bystander",
            text: "a follower that has not voted for its leader",
            needs: &[Need::FiveNodes],
            situation: &[Wins(A), Wins(B), Hears(P, B), Acknowledges(B), Hears(P, A)],
        },
        Rule {
            name: "outcast",
            text: "a node with a high term and a short log",
            needs: &[],
            situation: &[Acknowledges(A), TimesOut(B), TimesOut(B), Misses(B)],
        },
        Rule {
            name: "hearsay",
            text: "a leader that has only caught up on a write",
            needs: &[],
            situation: &[Misses(B), Hears(B, A), Wins(B), Hears(P, B)],
        },
        Rule {
            name: "needless-snapshot",
            text: "a snapshot of entries that a follower has",
            needs: &[Need::Snapshots],
            situation: &[Hears(B, A), Acknowledges(A), GetsSnapshot(B)],
        },
        Rule {
            name: "snapshot",
            text: "a snapshot for a former leader",
            needs: &[Need::Snapshots],
            situation: &[Wins(A), Wins(B), Misses(A), GetsSnapshot(A)],
        },
        Rule {
            name: "fresh-snapshot",
            text: "an election right after a compaction",
            needs: &[Need::Snapshots],
            situation: &[Misses(B), Compacts(Any), TimesOut(B), Hears(P, B)],
        },
        Rule {
            name: "forgotten-lease",
            text: "a lease that has to survive a restart",
            needs: &[Need::Crashes, Need::VisibleVictory],
            situation: &[Wins(A), Hears(P, A), Restarts(P), Hears(P, B)],
        },
        Rule {
            name: "interrupted-campaign",
            text: "a restart during an election",
            needs: &[Need::Crashes, Need::VisibleVictory],
            situation: &[TimesOut(A), Restarts(A), Hears(A, Any)],
        },
        Rule {
            name: "compacted-follower",
            text: "entries that a follower has compacted",
            needs: &[Need::Snapshots],
            situation: &[Misses(B), Compacts(B), Hears(B, A)],
        },
        Rule {
            name: "competing-calls",
            text: "competing calls on one key",
            needs: &[],
            situation: &[Competes(Any), Acknowledges(Any), GetsRead(Any)],
        },
        Rule {
            name: "walk",
            text: "long random combinations of faults",
            needs: &[],
            situation: &[Wins(A), Misses(Any), Wins(B), GetsRead(B)],
        },
    ]
};

#[cfg(test)]
mod tests {
    use super::Event::{Acknowledges, GetsRead, Hears, TimesOut, Wins};
    use super::*;

    #[test]
    fn an_undisturbed_reign_reaches_no_rule() {
        let exchange = [TimesOut(0), Hears(1, 0), Hears(2, 0), Hears(0, 1), Hears(0, 2)];
        let work = [&exchange[..], &[Acknowledges(0), GetsRead(0)]].concat();
        let events = [vec![Wins(0)], work.repeat(20)].concat();
        for rule in &RULES {
            assert!(!rule.is_reached(&events, 3), "{}", rule.name);
        }
    }

    #[test]
    fn each_rule_needs_every_event_of_its_situation() {
        for rule in &RULES {
            let events = Vec::from_iter(rule.situation.iter().map(|event| event.map(|role| role as usize)));
            assert!(rule.is_reached(&events, 5), "{}", rule.name);
            for missing in 0..events.len() {
                let mut others = events.clone();
                others[missing] = GetsRead(5);
                assert!(!rule.is_reached(&others, 5), "{}: {missing}", rule.name);
            }
        }
    }
}
