//! The ways to read and to learn, in the styles of `style`, and their mistakes.

use super::style::{Bug, Gathering, Habit, Learning, Reading, Refusals, STYLES, Style, Transport};

pub const READINGS: [Reading; 4] = [
    Reading::Local,
    Reading::Polls,
    Reading::Prepares,
    Reading::Queries,
];

#[rustfmt::skip]
pub const READ_BUGS: [Bug; 26] = {
    use Bug::*;
    [
        MixedVotesAreNoValue, ReadsHighestVote, ReadsCommonValue, FirstReportIsEmpty, FewReports, TimeoutEndsRead,
        StaleReports, ReadsShareQuery, DuplicateReports, NoWriteBack, WriteBackNotAwaited, ReadsOwnVote,
        LearnsFirstVote, LearnsFromAnyBallots, AnnouncesBeforeVotes, DecisionWithoutValue,
        LastReportIsEmpty, ReadsUncontestedVote, ConflictIsNoValue, ReadsHighestOfFullQuorum, EmptyReadCached,
        EmptyAfterOwnPromise, FailedWriteBackReturns, QueryClearsPromise, LearnsFromCopies, AnnouncesOwnValue,
    ]
};

/// Each style with each way to read that it can have.
pub fn styles() -> impl Iterator<Item = Style> {
    let styles = STYLES.into_iter().filter(|it| !it.has(Habit::Leases));
    let all = styles.flat_map(|style| READINGS.map(|reading| Style { reading, ..style }));
    all.filter(|it| match it.reading {
        Reading::Local => it.learning != Learning::None,
        Reading::Polls => true,
        Reading::Prepares | Reading::Queries => it.learners == 0,
    })
}

/// Whether a bug of this list can cause a violation in a program of this style.
pub fn admits(style: &Style, bug: Bug) -> bool {
    use {Bug::*, Reading::*};
    let (reading, is_peer) = (style.reading, style.proposers == 0);
    let has_copies = style.transport == Transport::Udp;
    let counts_votes = reading == Local && style.learning == Learning::FromVotes;
    let announces = reading == Local && style.learning == Learning::Announced;
    // With larger quorums, most of these mistakes are harmless.
    if style.gathering == Gathering::Unanimous || style.acceptors == 4 {
        return false;
    }
    match bug {
        ReadsHighestVote | ReadsCommonValue | ReadsUncontestedVote | ReadsHighestOfFullQuorum => {
            matches!(reading, Queries | Polls)
        }
        MixedVotesAreNoValue | FirstReportIsEmpty | LastReportIsEmpty | ConflictIsNoValue | FewReports
        | TimeoutEndsRead | ReadsShareQuery | EmptyReadCached | QueryClearsPromise => reading == Queries,
        StaleReports => reading == Queries && style.transport != Transport::PerRequest,
        // Among three peers, one response completes a quorum.
        DuplicateReports => reading == Queries && has_copies && style.nodes() > 3,
        NoWriteBack => matches!(reading, Queries | Prepares),
        // Among three peers, the reader's own vote often completes the decision.
        WriteBackNotAwaited => matches!(reading, Queries | Prepares) && style.nodes() > 3,
        FailedWriteBackReturns => {
            reading == Prepares
                && style.nodes() > 3
                && (style.refusals != Refusals::Silent || !style.has(Habit::RetriesOnCall))
        }
        ReadsOwnVote => is_peer && reading != Polls,
        EmptyAfterOwnPromise => is_peer && matches!(reading, Queries | Prepares),
        LearnsFirstVote | LearnsFromAnyBallots => counts_votes,
        LearnsFromCopies => counts_votes && has_copies,
        AnnouncesBeforeVotes | AnnouncesOwnValue => announces,
        DecisionWithoutValue => announces && is_peer,
        _ => false,
    }
}
