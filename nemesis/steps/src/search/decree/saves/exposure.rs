//! The scripts that turn a crash during a save into a disagreement.
//!
//! Such a crash is harmless unless the acceptor has something to forget, and the next proposer hears of that from no other node.
//! The first decision reaches all later majorities, so a round has only one chance. The nodes have the same parts as in the `plans`.

use super::is_of_caller;
use crate::search::Played;
use crate::search::decree::execute::Move::{
    self, Accept, Choose, Exchange, Prepare, Probe, Propose, Resume, Suspend,
};
use crate::search::decree::plans::{Assignment, Position};
use crate::search::decree::recognise::{ACCEPT, PREPARE};
use crate::search::decree::round::Round;
use crate::search::saves::{Risk, Trial};

/// The save in which the pivot crashes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Script {
    /// A promise to the rival, after a value is chosen. Exposes a forgotten vote.
    RivalPromise,
    /// Any save of another proposal that the rival does not see. Exposes a forgotten vote that has its own file.
    LaterProposal,
    /// A save after a promise to the rival, while an older ballot is under way. Exposes a forgotten promise.
    Race,
    /// The first vote. Exposes a ballot without its value, and a response before the save.
    FirstVote,
    /// A vote that replaces another. Exposes a new ballot with the old value.
    SecondVote,
}

struct Moves {
    before: Vec<Move>,
    /// These end as soon as the pivot is held.
    until_held: Vec<Move>,
    after: Vec<Move>,
}

impl Script {
    /// The scripts take turns at a place, beginning with the best for its risk.
    fn of(trial: &Trial, turn: usize) -> Script {
        use Script::*;
        let scripts: &[Script] = match trial.risk {
            _ if trial.occasions.iter().all(|it| is_of_caller(*it)) => &[LaterProposal, Race],
            Some(Risk::Erasure) => &[RivalPromise, LaterProposal, Race, FirstVote, SecondVote],
            _ => &[FirstVote, SecondVote, RivalPromise, LaterProposal, Race],
        };
        scripts[turn % scripts.len()]
    }

    fn moves(self, it: &Assignment<'_>) -> Moves {
        let (a, b, pivot) = (it.a, it.b, it.pivot[0]);
        let (left, right) = (it.left_quorum(), it.right_quorum());
        let without_pivot = [&it.right[..], &it.left, &it.pivot[1..]].concat();
        let proposal = |proposer: usize| {
            let moves = [
                Propose(proposer),
                Exchange(proposer, PREPARE, left.clone()),
                Exchange(proposer, ACCEPT, left.clone()),
            ];
            Vec::from_iter(
                moves
                    .into_iter()
                    .filter(|_| it.options.proposers.contains(&proposer)),
            )
        };
        let choose_left = vec![Prepare(a, left.clone()), Accept(a, left.clone())];
        let choose_right = vec![Choose(b, right.clone())];
        match self {
            Script::RivalPromise => Moves {
                before: choose_left,
                until_held: vec![Exchange(b, PREPARE, right)],
                after: choose_right,
            },
            Script::LaterProposal => Moves {
                before: choose_left,
                // A proposer that knows the result may just repeat it.
                until_held: [proposal(a), proposal(pivot)].concat(),
                after: choose_right,
            },
            Script::Race => Moves {
                before: vec![Suspend(a, left.clone()), Prepare(b, right.clone())],
                until_held: [vec![Exchange(b, ACCEPT, right)], proposal(pivot)].concat(),
                after: vec![
                    Resume(a, left.clone()),
                    Accept(a, left),
                    Accept(b, without_pivot.clone()),
                    Probe(without_pivot.clone(), without_pivot),
                ],
            },
            Script::FirstVote => Moves {
                before: vec![Prepare(a, left.clone())],
                until_held: vec![Exchange(a, ACCEPT, left)],
                after: choose_right,
            },
            Script::SecondVote => Moves {
                before: vec![
                    Prepare(a, left.clone()),
                    Exchange(a, ACCEPT, it.pivot.clone()),
                    Prepare(b, without_pivot.clone()),
                ],
                until_held: vec![Exchange(b, ACCEPT, right)],
                after: vec![
                    Accept(b, without_pivot),
                    Probe([&it.pivot[..], &it.left].concat(), left),
                ],
            },
        }
    }
}

impl Round<'_> {
    /// Plays a trial in a new round. Returns false, without a step, if no script suits the trial.
    pub(super) fn expose(&mut self, trial: &Trial) -> Played<bool> {
        let Some(turn) = trial.exposure.filter(|_| self.profile.has_quorums()) else {
            return Ok(false);
        };
        let script = Script::of(trial, turn);
        let position = if script == Script::SecondVote {
            Position::PivotOfThreePeers
        } else {
            Position::Left
        };
        let assignment = Assignment::draw(self.options, self.profile, position, self.rng);
        let suits = |pivot: &usize| {
            self.options.crashable.contains(pivot)
                && trial.occasions.iter().any(|&it| self.has_roles_of(*pivot, it))
        };
        let Some(pivot) = assignment.pivot.first().copied().filter(suits) else {
            return Ok(false);
        };
        let moves = script.moves(&assignment);
        self.later_proposer = Some(assignment.b);
        self.attempt_all(&moves.before)?;
        let (node, place) = (pivot, trial.place.clone());
        self.step(|stepper| stepper.perform(crate::Action::Hold { node, place }))?;
        for next in &moves.until_held {
            if self.trace().held_call(pivot).is_none() {
                self.attempt(next)?;
            }
        }
        self.end_trial(pivot, trial)?;
        self.attempt_all(&moves.after).map(|()| true)
    }

    fn attempt_all(&mut self, moves: &[Move]) -> Played {
        moves.iter().try_for_each(|next| self.attempt(next).map(drop))
    }
}
