//! What the acceptors could show to a read that has returned.

use super::{Ledger, Vote};
use crate::search::decree::recognise::Profile;
use crate::trace::{Call, Fate, Message, Trace};

/// The votes that a read has met, as they were when it began.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct View {
    /// A value is chosen, but an acceptor has no vote.
    pub(crate) lacks_chosen_vote: bool,
    /// An acceptor has a vote, but no value is chosen.
    pub(crate) has_open_vote: bool,
    pub(crate) has_different_values: bool,
    /// A quorum has voted for one value, but no value is chosen.
    pub(crate) has_split_ballots: bool,
}

/// The votes of all nodes at the start of a read, and whether a value was chosen then.
pub(super) struct Start {
    votes: Vec<Option<Vote>>,
    is_chosen: bool,
}

impl Ledger {
    pub(super) fn start_of_read(&self, profile: &Profile) -> Start {
        Start {
            votes: self.nodes.iter().map(|it| it.vote).collect(),
            is_chosen: self.polls.iter().any(|it| it.voters.len() >= profile.quorum()),
        }
    }
}

impl Start {
    /// `None` if the read has heard fewer acceptors than a quorum.
    pub(super) fn view(&self, read: &Call, trace: &Trace, profile: &Profile) -> Option<View> {
        let is_heard = |node: usize| {
            let is_response = |it: &Message| {
                (it.from, it.to) == (node, read.node)
                    && it.sent >= read.started
                    && matches!(it.fate, Fate::Delivered(_))
            };
            node == read.node || trace.messages.iter().any(is_response)
        };
        let heard = Vec::from_iter(profile.acceptors.iter().filter(|&&node| is_heard(node)));
        let values = Vec::from_iter(heard.iter().filter_map(|&&node| Some(self.votes[node]?.value)));
        let has_different_values = values.iter().any(|&it| it != values[0]);
        (heard.len() >= profile.quorum()).then(|| View {
            lacks_chosen_vote: self.is_chosen && values.len() < heard.len(),
            has_open_vote: !self.is_chosen && !values.is_empty(),
            has_different_values,
            has_split_ballots: !self.is_chosen && !has_different_values && values.len() >= profile.quorum(),
        })
    }
}
