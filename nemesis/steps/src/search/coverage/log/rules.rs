//! The rules of a replicated log, each with the events that exercise it.

use super::events::Event;
use super::pattern::Role;
use crate::search::coverage::{Need, Rule};

pub(super) struct LogRule {
    pub(super) rule: Rule,
    /// The events up to the point from which a correct system may refuse to go on.
    pub(super) situation: &'static [Event<Role>],
    /// The later events in which clients would see the damage.
    pub(super) check: &'static [Event<Role>],
}

/// The rules for common mistakes come first.
pub(super) static RULES: [LogRule; 32] = {
    use Event::*;
    use Role::{A, Any, B, P};
    [
        LogRule {
            rule: Rule {
                name: "longer-log",
                text: "votes for a longer but older log",
                needs: &[],
                enough: 15,
            },
            situation: &[
                Wins(A),
                Strands(A),
                Wins(B),
                Acknowledges(B),
                Not(&Hears(A, B)),
                HearsCandidate(Any, A),
            ],
            check: &[Audits(Any)],
        },
        LogRule {
            rule: Rule {
                name: "deposed-leader",
                text: "reads at a deposed leader",
                needs: &[Need::Reads],
                enough: 10,
            },
            situation: &[Wins(A), Acknowledges(B), Not(&Hears(A, B)), GetsRead(A)],
            check: &[GetsStaleRead(A)],
        },
        LogRule {
            rule: Rule {
                name: "retry",
                text: "retries after a leader change",
                needs: &[Need::Retries],
                enough: 20,
            },
            situation: &[GetsRetry(A), Wins(B), GetsRetry(B)],
            check: &[Rereads(Any)],
        },
        LogRule {
            rule: Rule {
                name: "transfer",
                text: "a transfer of the leadership",
                needs: &[Need::Transfers],
                enough: 20,
            },
            situation: &[Transfers(A, B), Hears(B, A), Not(&Wins(Any)), Wins(B)],
            check: &[Audits(Any)],
        },
        LogRule {
            rule: Rule {
                name: "rival-removals",
                text: "a leader change during the removal of a member",
                needs: &[Need::Members],
                enough: 20,
            },
            situation: &[StrandsRemoval(A), Wins(B)],
            check: &[Commits(Any)],
        },
        LogRule {
            rule: Rule {
                name: "late-transfer",
                text: "a leadership transfer that arrives late",
                needs: &[Need::Transfers],
                enough: 20,
            },
            situation: &[Transfers(A, B), Not(&Hears(B, A)), Misses(B), Hears(B, A)],
            check: &[Audits(Any)],
        },
        LogRule {
            rule: Rule {
                name: "replaced-member",
                text: "a new member without data",
                needs: &[Need::Members],
                enough: 20,
            },
            situation: &[Leaves(P), Joins(P), Hears(P, Any)],
            check: &[Audits(Any)],
        },
        LogRule {
            rule: Rule {
                name: "removed-voters",
                text: "votes of removed members",
                needs: &[Need::Members],
                enough: 20,
            },
            situation: &[Leaves(B), Restarts(P), Campaigns(P)],
            check: &[Audits(Any)],
        },
        LogRule {
            rule: Rule {
                name: "forgotten-write",
                text: "a write that has to survive a restart",
                needs: &[Need::Crashes],
                enough: 20,
            },
            situation: &[Acknowledges(A), Restarts(Any), Wins(Any)],
            check: &[Audits(Any)],
        },
        LogRule {
            rule: Rule {
                name: "tie",
                text: "two candidates in one term",
                needs: &[Need::VisibleVictory],
                enough: 35,
            },
            situation: &[Wins(A), HearsRival(P, B)],
            check: &[Commits(Any)],
        },
        LogRule {
            rule: Rule {
                name: "comeback",
                text: "acknowledgements from an earlier term",
                needs: &[Need::FiveNodes],
                enough: 10,
            },
            situation: &[Strands(A), Hears(P, A), Wins(B), Wins(A)],
            check: &[Commits(Any)],
        },
        LogRule {
            rule: Rule {
                name: "overwritten",
                text: "the replacement of conflicting entries",
                needs: &[],
                enough: 15,
            },
            situation: &[Strands(A), Wins(B), Acknowledges(B), Hears(A, B)],
            check: &[Audits(A)],
        },
        LogRule {
            rule: Rule {
                name: "abandoned-transfer",
                text: "an abandoned leadership transfer",
                needs: &[Need::Transfers],
                enough: 20,
            },
            situation: &[Transfers(A, B), Not(&Hears(B, Any)), Acknowledges(A)],
            check: &[Rereads(Any)],
        },
        LogRule {
            rule: Rule {
                name: "straggler",
                text: "a candidate that has missed writes",
                needs: &[],
                enough: 30,
            },
            situation: &[
                Acknowledges(A),
                Misses(B),
                Not(&Hears(B, A)),
                HearsCandidate(Any, B),
            ],
            check: &[Audits(Any)],
        },
        LogRule {
            rule: Rule {
                name: "shorter-request",
                text: "a late or repeated request that may lack entries",
                needs: &[],
                enough: 50,
            },
            situation: &[HearsOutdated(Any)],
            check: &[Audits(Any)],
        },
        LogRule {
            rule: Rule {
                name: "requested-snapshot",
                text: "a snapshot on request",
                needs: &[Need::Compactions, Need::Snapshots],
                enough: 20,
            },
            situation: &[Misses(A), Maintains(B), GetsSnapshot(A)],
            check: &[Audits(A)],
        },
        LogRule {
            rule: Rule {
                name: "figure-8",
                text: "commits of entries from an earlier term",
                needs: &[Need::VisibleVictory],
                enough: 10,
            },
            situation: &[
                Strands(A),
                Wins(B),
                Not(&Acknowledges(B)),
                Strands(B),
                Not(&Acknowledges(B)),
                Wins(A),
                Hears(P, A),
            ],
            check: &[Audits(Any)],
        },
        LogRule {
            rule: Rule {
                name: "tie-with-restart",
                text: "a vote that has to survive a restart",
                needs: &[Need::Crashes, Need::VisibleVictory],
                enough: 10,
            },
            situation: &[Wins(A), Restarts(P), Not(&Hears(P, A)), HearsRival(P, B)],
            check: &[Commits(Any)],
        },
        LogRule {
            rule: Rule {
                name: "disorder",
                text: "requests from an earlier term",
                needs: &[],
                enough: 35,
            },
            situation: &[HearsDeposed(Any)],
            check: &[Audits(Any)],
        },
        LogRule {
            rule: Rule {
                name: "late-votes",
                text: "votes from an earlier term",
                needs: &[Need::VisibleVictory],
                enough: 25,
            },
            situation: &[HearsLateVote(Any)],
            check: &[Commits(Any)],
        },
        LogRule {
            rule: Rule {
                name: "forgotten-vote",
                text: "a term that has to survive a restart",
                needs: &[Need::Crashes, Need::VisibleVictory],
                enough: 10,
            },
            situation: &[Wins(B), Restarts(P), Not(&Hears(P, B)), HearsDeposed(P)],
            check: &[Audits(Any)],
        },
        LogRule {
            rule: Rule {
                name: "bystander",
                text: "a follower that has not voted for its leader",
                needs: &[Need::FiveNodes],
                enough: 20,
            },
            situation: &[
                Campaigns(B),
                Not(&Hears(P, B)),
                Wins(B),
                Hears(P, B),
                HearsDeposed(P),
            ],
            check: &[Audits(Any)],
        },
        LogRule {
            rule: Rule {
                name: "outcast",
                text: "a node with a high term and a short log",
                needs: &[],
                enough: 20,
            },
            situation: &[
                Acknowledges(A),
                Campaigns(B),
                Not(&Hears(B, Any)),
                Campaigns(B),
                Misses(B),
            ],
            check: &[Acknowledges(Any), Rereads(Any)],
        },
        LogRule {
            rule: Rule {
                name: "hearsay",
                text: "a new leader that got a committed write late",
                needs: &[],
                enough: 20,
            },
            situation: &[Acknowledges(A), Misses(B), Hears(B, A), Campaigns(B), Wins(B)],
            check: &[Audits(B)],
        },
        LogRule {
            rule: Rule {
                name: "needless-snapshot",
                text: "a snapshot of entries that a follower has",
                needs: &[Need::Snapshots],
                enough: 15,
            },
            situation: &[Hears(B, A), Acknowledges(A), Not(&Misses(B)), GetsSnapshot(B)],
            check: &[Audits(B)],
        },
        LogRule {
            rule: Rule {
                name: "snapshot",
                text: "a snapshot for a former leader",
                needs: &[Need::Snapshots],
                enough: 10,
            },
            situation: &[Wins(A), Wins(B), Misses(A), GetsSnapshot(A)],
            check: &[Audits(A)],
        },
        LogRule {
            rule: Rule {
                name: "fresh-snapshot",
                text: "an election right after a compaction",
                needs: &[Need::Snapshots],
                enough: 10,
            },
            situation: &[Misses(B), Compacts(Any), Campaigns(B), HearsCandidate(P, B)],
            check: &[Audits(Any)],
        },
        LogRule {
            rule: Rule {
                name: "forgotten-lease",
                text: "a lease that has to survive a restart",
                needs: &[Need::Leases, Need::Crashes],
                enough: 15,
            },
            situation: &[
                Wins(A),
                Hears(P, A),
                Restarts(P),
                Not(&Hears(P, A)),
                HearsCandidate(P, B),
            ],
            check: &[GetsRead(A)],
        },
        LogRule {
            rule: Rule {
                name: "interrupted-campaign",
                text: "a restart during an election",
                needs: &[Need::Crashes, Need::VisibleVictory],
                enough: 20,
            },
            situation: &[Campaigns(A), Not(&Wins(Any)), Restarts(A), Hears(A, Any)],
            check: &[Acknowledges(Any), Rereads(Any)],
        },
        LogRule {
            rule: Rule {
                name: "compacted-follower",
                text: "entries that a follower has compacted",
                needs: &[Need::Snapshots],
                enough: 20,
            },
            situation: &[Compacts(B), HearsCompacted(B)],
            check: &[BacksCompacted(B)],
        },
        LogRule {
            rule: Rule {
                name: "competing-calls",
                text: "competing calls on one key",
                needs: &[],
                enough: 20,
            },
            situation: &[Competes(Any), Acknowledges(Any), GetsRead(Any)],
            check: &[Rereads(Any)],
        },
        LogRule {
            rule: Rule {
                name: "walk",
                text: "an uncommitted write and delayed messages during two leader changes",
                needs: &[],
                enough: 20,
            },
            situation: &[Strands(Any), Wins(Any), HearsDeposed(Any), Wins(Any)],
            check: &[Audits(Any)],
        },
    ]
};
