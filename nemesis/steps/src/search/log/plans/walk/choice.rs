//! Which move of a walk comes next.
//!
//! A wrong state shows only if its node acts on it before the next repair or snapshot cures it. Independent moves seldom
//! let that happen. So most moves are *follow-ups*, which take the same node further through one cycle: it is cut off, it
//! falls behind, it is repaired, and it leads.

use crate::search::log::round::Round;
use Kind::*;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    ChangeLeader,
    IsolateLeader,
    Commit,
    Fill,
    Inform,
    Restart,
    Maintain,
}

/// Each move with its usual weight and its follow-ups.
const MOVES: [(Kind, f64, &[Kind]); 7] = [
    (ChangeLeader, 4.0, &[Inform, IsolateLeader, Fill]),
    (IsolateLeader, 5.0, &[Fill, Commit, Inform, Restart]),
    (Commit, 2.0, &[Inform, Maintain, ChangeLeader]),
    (Fill, 3.0, &[Inform]),
    (Inform, 4.0, &[ChangeLeader, Restart]),
    (Restart, 2.0, &[Inform, ChangeLeader]),
    (Maintain, 1.5, &[Inform, Restart]),
];

/// A walk multiplies each weight by one of these factors, so that it favours some moves and lacks others.
const FACTORS: [f64; 4] = [0.2, 1.0, 1.0, 3.0];
/// A walk has one of these chances of a follow-up.
const FOLLOW_UP_CHANCES: [f64; 3] = [0.3, 0.8, 0.95];

pub(super) struct Choice {
    moves: Vec<((Kind, &'static [Kind]), f64)>,
    follow_up_chance: f64,
    follow_ups: &'static [Kind],
}

impl Choice {
    pub(super) fn new(round: &mut Round<'_>) -> Choice {
        let draw = |(kind, weight, follow_ups): (Kind, f64, &'static [Kind])| {
            ((kind, follow_ups), weight * round.draw(&FACTORS))
        };
        Choice {
            moves: MOVES.map(draw).to_vec(),
            follow_up_chance: round.draw(&FOLLOW_UP_CHANCES),
            follow_ups: &[],
        }
    }

    /// The next move, and whether it is a follow-up.
    pub(super) fn next(&mut self, round: &mut Round<'_>) -> (Kind, bool) {
        let is_follow_up = !self.follow_ups.is_empty() && round.chance(self.follow_up_chance);
        let mut moves = self.moves.clone();
        moves.retain(|((kind, _), _)| !is_follow_up || self.follow_ups.contains(kind));
        let (kind, follow_ups) = round.draw_weighted(&moves);
        self.follow_ups = follow_ups;
        (kind, is_follow_up)
    }
}
