//! Assigns the nodes to the parts of a plan.

use rand::RngExt;
use rand::seq::SliceRandom;
use rand_chacha::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use crate::search::decree::recognise::Profile;
use crate::stepper::Options;

/// Two proposers, and the acceptors in three groups. Any two groups are a bare majority if the number of
/// acceptors is odd. A proposer that is an acceptor too is the last member of its group.
pub(crate) struct Assignment<'a> {
    pub(crate) options: &'a Options,
    pub(crate) profile: &'a Profile,
    /// Chooses between two forms of a plan.
    pub(crate) coin: bool,
    /// The proposer that begins.
    pub(crate) a: usize,
    /// The other proposer, which belongs to `right`.
    pub(crate) b: usize,
    pub(crate) left: Vec<usize>,
    /// The acceptors that the majorities of `left` and `right` have in common: usually one.
    pub(crate) pivot: Vec<usize>,
    pub(crate) right: Vec<usize>,
}

/// The random choices of an assignment, so that a trial can repeat them.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
pub(crate) struct Parts {
    coin: bool,
    proposers: [usize; 2],
    groups: [Vec<usize>; 3],
}

/// The place of proposer `a`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Position {
    /// In `left`, with a lower first ballot than `b`.
    Left,
    /// In `left`, with a higher first ballot than `b`.
    LeftAndSenior,
    /// In `pivot`, with a lower first ballot than `b`.
    Pivot,
    /// Like `Pivot` among three peers, and otherwise like `Left`.
    PivotOfThreePeers,
}

impl<'a> Assignment<'a> {
    /// Draws an assignment. There must be a proposer.
    pub(crate) fn draw(
        options: &'a Options,
        profile: &'a Profile,
        position: Position,
        rng: &mut ChaCha8Rng,
    ) -> Self {
        let (mut proposers, acceptors) = (options.proposers.clone(), &profile.acceptors);
        // Among three peers, a proposer's own vote and any other vote are a quorum.
        let are_three_peers = acceptors.len() == 3 && acceptors.contains(&proposers[0]);
        let position = match position {
            Position::PivotOfThreePeers if are_three_peers => Position::Pivot,
            other => other,
        };
        proposers.shuffle(rng);
        proposers.truncate(2);
        proposers.sort_unstable();
        if (position == Position::LeftAndSenior) != profile.has_falling_ranks {
            proposers.reverse();
        }
        let (a, b) = (proposers[0], proposers[proposers.len() - 1]);
        let mut free: Vec<usize> = acceptors
            .iter()
            .copied()
            .filter(|&node| node != a && node != b)
            .collect();
        free.shuffle(rng);
        let mut group = |size: usize, member: Option<usize>| {
            let member = member.filter(|node| acceptors.contains(node));
            let others = size.saturating_sub(usize::from(member.is_some())).min(free.len());
            free.drain(..others).chain(member).collect::<Vec<_>>()
        };
        let side = acceptors.len().saturating_sub(1) / 2;
        Assignment {
            options,
            profile,
            coin: rng.random(),
            a,
            b,
            left: group(side, (position != Position::Pivot).then_some(a)),
            right: group(side, (a != b).then_some(b)),
            pivot: group(
                acceptors.len() - 2 * side,
                (position == Position::Pivot).then_some(a),
            ),
        }
    }

    pub(crate) fn parts(&self) -> Parts {
        Parts {
            coin: self.coin,
            proposers: [self.a, self.b],
            groups: [&self.left, &self.pivot, &self.right].map(Vec::clone),
        }
    }

    pub(crate) fn repeat(options: &'a Options, profile: &'a Profile, parts: Parts) -> Self {
        let ([a, b], [left, pivot, right]) = (parts.proposers, parts.groups);
        Assignment {
            options,
            profile,
            coin: parts.coin,
            a,
            b,
            left,
            pivot,
            right,
        }
    }

    /// The majority of `left`. The pivot comes last, so that it is left out if a proposer is content with less.
    pub(crate) fn left_quorum(&self) -> Vec<usize> {
        self.filled([&self.left[..], &self.pivot].concat())
    }

    /// The majority of `right`. Several pivots come in the opposite order, for the same reason.
    pub(crate) fn right_quorum(&self) -> Vec<usize> {
        self.filled(
            self.right
                .iter()
                .chain(self.pivot.iter().rev())
                .copied()
                .collect(),
        )
    }

    /// Adds other acceptors to a majority, if a proposer needs more.
    fn filled(&self, mut nodes: Vec<usize>) -> Vec<usize> {
        for node in self.all() {
            if nodes.len() < self.profile.quorum() && !nodes.contains(&node) {
                nodes.push(node);
            }
        }
        nodes
    }

    /// The readers on the sides of `a` and `b`: these proposers themselves, if they serve reads.
    pub(crate) fn readers(&self) -> (usize, usize) {
        let reader = |proposer: usize, side: &[usize]| {
            let readers = self.options.readers.iter().copied();
            let distance =
                |node: &usize| (*node != proposer, !side.contains(node), self.all().contains(node));
            readers.min_by_key(distance).unwrap_or(proposer)
        };
        (reader(self.a, &self.left), reader(self.b, &self.right))
    }

    pub(crate) fn all(&self) -> Vec<usize> {
        [&self.left[..], &self.pivot, &self.right].concat()
    }
}
