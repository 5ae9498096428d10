//! One node of a correct Paxos: acceptor, proposer and learner.

use std::collections::BTreeSet;

/// A number, and the rank of the proposer.
pub(crate) type Ballot = (i64, i64);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Vote {
    pub(crate) ballot: Ballot,
    pub(crate) value: i64,
}

/// What a message says in a correct Paxos.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Meaning {
    Prepare(Ballot),
    Promise(Ballot, Option<Vote>),
    Accept(Vote),
    Voted(Vote),
    Refusal,
    Decision,
    Other,
}

#[derive(Debug, Default, Clone)]
pub(crate) struct Node {
    pub(crate) promised: Option<Ballot>,
    pub(crate) vote: Option<Vote>,
    /// The value of the latest call.
    pub(super) proposal: i64,
    /// The ballot of the open first phase, with the acceptors that have promised and their votes.
    pub(crate) preparing: Option<Ballot>,
    pub(crate) promises: BTreeSet<(Option<Vote>, usize)>,
    /// The votes that the node has heard of, with their acceptors.
    pub(crate) heard: BTreeSet<(Vote, usize)>,
    pub(crate) has_learned: bool,
}

impl Node {
    /// Handles a message as the node `id`. Returns the meaning of the messages that the node sends in reaction.
    pub(crate) fn receive(&mut self, id: usize, from: usize, meaning: Meaning, quorum: usize) -> Meaning {
        match meaning {
            Meaning::Prepare(ballot) | Meaning::Accept(Vote { ballot, .. })
                if Some(ballot) < self.promised =>
            {
                return Meaning::Refusal;
            }
            Meaning::Prepare(ballot) => {
                self.promised = Some(ballot);
                return Meaning::Promise(ballot, self.vote);
            }
            Meaning::Accept(vote) => {
                (self.promised, self.vote) = (Some(vote.ballot), Some(vote));
                self.heard.insert((vote, id));
                self.count_votes(vote, quorum);
                return Meaning::Voted(vote);
            }
            Meaning::Promise(ballot, vote) if self.preparing == Some(ballot) => {
                self.promises.insert((vote, from));
            }
            Meaning::Voted(vote) => {
                self.heard.insert((vote, from));
                self.count_votes(vote, quorum);
            }
            Meaning::Decision => self.has_learned = true,
            _ => {}
        }
        if self.has_learned {
            Meaning::Decision
        } else {
            Meaning::Other
        }
    }

    fn count_votes(&mut self, vote: Vote, quorum: usize) {
        self.has_learned |= self.heard.iter().filter(|it| it.0 == vote).count() >= quorum;
    }

    /// The value that the promises so far prescribe.
    pub(crate) fn adopted_value(&self) -> i64 {
        let highest = self.promises.last().and_then(|it| it.0);
        highest.map_or(self.proposal, |vote| vote.value)
    }

    /// The node's vote once it has acted on a quorum of promises, because a proposer's own acceptor votes at once.
    pub(crate) fn next_vote(&self, quorum: usize) -> Option<Vote> {
        match self.preparing {
            Some(ballot) if self.promises.len() >= quorum && Some(ballot) >= self.promised => Some(Vote {
                ballot,
                value: self.adopted_value(),
            }),
            _ => self.vote,
        }
    }

    pub(super) fn restart(&mut self) {
        *self = Node {
            promised: self.promised,
            vote: self.vote,
            ..Node::default()
        };
    }
}
