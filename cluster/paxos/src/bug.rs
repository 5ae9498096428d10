//! Planted bugs: each breaks one rule, in the code that enforces the rule.
//!
//! They measure how well a test harness finds violations. A bug is enabled only by `--bug NAME` when a node
//! starts. Without a planted bug, each check costs one comparison.
//!
//! `docs/internals/paxos.md` lists the questions Q1 to Q11, L (learning), R (reads) and C (responses to
//! clients), and the rules.

/// The bug planted in a node, if any.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct PlantedBug(Option<Bug>);

impl PlantedBug {
    /// No bug: a correct node.
    pub const NONE: PlantedBug = PlantedBug(None);

    /// Whether `bug` is the planted bug.
    pub fn is(self, bug: Bug) -> bool {
        self.0 == Some(bug)
    }
}

impl From<Option<Bug>> for PlantedBug {
    fn from(bug: Option<Bug>) -> PlantedBug {
        PlantedBug(bug)
    }
}

/// Defines the enum and its metadata from one table.
macro_rules! define_bugs {
    ($($bug:ident $name:literal $question:literal $rule:literal $sentence:literal $(needs $needs:literal)?;)*) => {
        /// A broken rule.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Bug {
            $(#[doc = concat!("*", $question, "*, rule *", $rule, "*: the node ", $sentence, ".")] $bug,)*
        }

        impl Bug {
            /// All bugs, ordered by question.
            pub const ALL: [Bug; [$($name),*].len()] = [$(Bug::$bug),*];

            /// The name on the command line (`--bug`).
            pub fn name(self) -> &'static str {
                match self { $(Bug::$bug => $name,)* }
            }

            /// The question about Paxos that the bug answers wrongly, as numbered in
            /// `docs/internals/paxos.md`.
            pub fn question(self) -> &'static str {
                match self { $(Bug::$bug => $question,)* }
            }

            /// The broken rule, as named in `docs/internals/paxos.md`.
            pub fn rule(self) -> &'static str {
                match self { $(Bug::$bug => $rule,)* }
            }

            /// The misbehaviour, as the rest of a sentence that begins with "the node".
            pub fn sentence(self) -> &'static str {
                match self { $(Bug::$bug => $sentence,)* }
            }

            /// The fault that is needed to make the bug visible to clients, if partitions, kills and pauses
            /// are not enough.
            pub fn needs(self) -> Option<&'static str> {
                match self { $(Bug::$bug => define_bugs!(@needs $($needs)?),)* }
            }
        }
    };
    (@needs) => { None };
    (@needs $needs:literal) => { Some($needs) };
}

define_bugs! {
    DecideOnMinority "decide-on-minority" "Q1" "chosen"
        "treats a value as chosen with one acceptance fewer than a majority";
    CountAcrossBallots "count-across-ballots" "Q1" "chosen"
        "adds up acceptances of different ballots" needs "delayed messages";
    SkipPhase1 "skip-phase-1" "Q2" "1a"
        "skips phase 1 if it has heard of no other proposer";
    BallotWithoutNode "ballot-without-node" "Q3" "1a"
        "uses the round alone as its ballot, so that two proposers can share one";
    RoundForgottenOnRestart "round-forgotten-on-restart" "Q3" "1a"
        "counts its rounds from 1 again after a restart" needs "delayed messages";
    OwnValueAlways "own-value-always" "Q4" "2a"
        "proposes its own value although an acceptor has accepted another";
    OwnValueUnlessAll "own-value-unless-all" "Q4" "2a"
        "proposes its own value unless every promise reports an accepted one";
    AcceptBelowPromise "accept-below-promise" "Q5" "2b"
        "accepts a proposal with a lower ballot than it promised";
    PromiseBelowPromise "promise-below-promise" "Q5" "1b"
        "promises a lower ballot than before, and forgets the higher one";
    RefusalsCounted "refusals-counted" "Q6" "chosen"
        "counts refusals as promises and acceptances";
    RetryKeepsPromises "retry-keeps-promises" "Q6" "2a"
        "reuses the promises of its last attempt for the next ballot";
    ValueOfFirstPromise "value-of-first-promise" "Q7" "2a"
        "proposes the value of the first promise that reports one";
    ValueOfLowestBallot "value-of-lowest-ballot" "Q7" "2a"
        "proposes the accepted value with the lowest ballot, not the highest";
    RenamedField "renamed-field" "Q7" "1b"
        "calls the accepted proposal in its promises by a name that only version 2 knows" needs "an upgrade";
    FirstAcceptedKept "first-accepted-kept" "Q8" "2b"
        "reports the first proposal that it accepted, not the latest";
    AcceptKeepsPromise "accept-keeps-promise" "Q8" "2b"
        "accepts a proposal without raising its promise" needs "reordered packets";
    ForgetPromiseOnRestart "forget-promise-on-restart" "Q9" "1b"
        "keeps its promises in memory only";
    ForgetAcceptedOnRestart "forget-accepted-on-restart" "Q9" "2b"
        "keeps accepted proposals in memory only";
    AnswerBeforeDurable "answer-before-durable" "Q9" "1b, 2b"
        "responds before its log record is synced" needs "a disk that loses unsynced writes";
    ReplaceNotAtomically "replace-not-atomically" "Q9" "1b, 2b"
        "deletes its old log before the table that replaces it is durable" needs "a disk that loses unsynced writes";
    NoDirectorySync "no-directory-sync" "Q9" "1b, 2b"
        "does not sync the directory after creating a log file" needs "a disk that loses unsynced writes";
    NeedAllAcceptors "need-all-acceptors" "Q10" "chosen"
        "waits for all acceptors instead of a majority";
    MajorityOfTheLiving "majority-of-the-living" "Q10" "chosen"
        "is content with a majority of the acceptors that respond";
    ReportHalfFinished "report-half-finished" "Q11" "read"
        "answers a read with an accepted proposal without completing it";
    LearnFromOneAccept "learn-from-one-accept" "L" "learn"
        "treats a value as chosen once it has accepted it itself";
    OverwriteLearned "overwrite-learned" "L" "learn"
        "overwrites the learned value with a late proposal";
    TellAcceptedAsLearned "tell-accepted-as-learned" "L" "learn"
        "reports its accepted value to other nodes as chosen";
    ReadLocalState "read-local-state" "R" "read"
        "answers a read with `undecided` if it has not learned a value, without asking a quorum";
    UndecidedOnMinority "undecided-on-minority" "R" "read"
        "answers a read with `undecided` one promise short of a majority";
    LateReadJoins "late-read-joins" "R" "read"
        "answers a read from an attempt that began before the read";
    OvertakenReportedFailed "overtaken-reported-failed" "C" "outcome"
        "reports a proposal as failed when a higher ballot overtakes it, though its value may be chosen";
    TimedOutReportedFailed "timed-out-reported-failed" "C" "outcome"
        "reports a proposal as failed when it times out, though its value may be chosen";
    RetryUnderNewValue "retry-under-new-value" "C" "2a"
        "proposes a value other than the client's when it retries";
    DuplicateAnswersCounted "duplicate-answers-counted" "C" "chosen"
        "counts a duplicated response twice";
    AnswerOwnValue "answer-own-value" "C" "outcome"
        "tells every client that its own value was chosen";
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn every_bug_has_a_unique_name_and_a_description() {
        let names: BTreeSet<&str> = Bug::ALL.iter().map(|bug| bug.name()).collect();
        assert_eq!(names.len(), Bug::ALL.len());
        for bug in Bug::ALL {
            assert!(
                bug.name()
                    .bytes()
                    .all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-')
            );
            assert!(!bug.question().is_empty() && !bug.rule().is_empty());
            assert!(!bug.sentence().ends_with('.'), "{}", bug.name());
        }
    }

    #[test]
    fn a_correct_node_has_no_planted_bug() {
        assert!(Bug::ALL.iter().all(|bug| !PlantedBug::NONE.is(*bug)));
        assert!(Bug::ALL.iter().all(|bug| PlantedBug::from(Some(*bug)).is(*bug)));
    }
}
