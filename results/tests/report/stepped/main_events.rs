//! The main events of a Paxos.

use super::documents;
use super::round::{Round, Wire};
use crate::script::in_80_columns;
use steps::{Vote, VoteEvidence};

#[test]
fn the_last_screen_of_a_small_terminal_says_who_voted_for_which_value() {
    let summary = in_80_columns(&documents(&Round::decided_twice(Wire::Text)).results);
    let last_screen = Vec::from_iter(summary.lines().rev().take(23));
    for event in [
        "n2 and n1 vote for 17",
        "n3 and n1 vote for 42",
        "propose(42) returns 42 on n3",
    ] {
        assert!(last_screen.iter().any(|it| it.ends_with(event)), "{summary}");
    }
}

#[test]
fn a_reply_that_may_be_a_refusal_is_not_called_a_vote() {
    let mut trace = Round::decided_twice(Wire::Binary);
    assert!(!documents(&trace).block.contains(" vote"));
    trace.votes.push(Vote {
        step: 2,
        node: 0,
        value: None,
        evidence: VoteEvidence::UnclearReply,
    });
    assert!(
        documents(&trace)
            .block
            .contains("n1 is asked to vote, and may refuse")
    );
    trace.votes[0].node = 3;
    assert!(!documents(&trace).block.contains("step by step"));
}
