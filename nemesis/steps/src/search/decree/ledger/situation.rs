//! The situations in which a node depends on a broad rule. Every round is judged against all of them.

use serde::{Deserialize, Serialize};

use super::node::{Meaning, Node};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Situation {
    /// An acceptor has to refuse a vote.
    OutbidRequest,
    /// A proposer has to adopt the value of another node's vote.
    ReportedVote,
    /// A proposer has to choose between two values.
    DifferentVotes,
    /// A promise arrives after its phase has ended.
    LatePromise,
    /// A learner hears of votes from two ballots.
    MixedVotes,
    /// A proposer that has had another node's promise begins a new ballot.
    SecondBallot,
    RestartAfterVote,
}

impl Situation {
    /// The situation of a node that is about to get a message.
    pub(super) fn of(node: &Node, meaning: Meaning) -> Option<Situation> {
        match meaning {
            Meaning::Accept(vote) if Some(vote.ballot) < node.promised => Some(Situation::OutbidRequest),
            Meaning::Promise(ballot, _) if node.preparing != Some(ballot) => Some(Situation::LatePromise),
            Meaning::Promise(_, Some(vote)) if vote.value != node.adopted_value() => {
                let has_vote = node.promises.iter().any(|it| it.0.is_some());
                Some(if has_vote {
                    Situation::DifferentVotes
                } else {
                    Situation::ReportedVote
                })
            }
            Meaning::Voted(vote) if node.heard.iter().any(|it| it.0 != vote) => Some(Situation::MixedVotes),
            _ => None,
        }
    }
}
