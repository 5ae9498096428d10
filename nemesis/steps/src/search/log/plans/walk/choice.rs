//! Which move of a walk comes next.
//!
//! A wrong state shows only if its node acts on it before the next repair or snapshot cures it. Independent moves seldom
//! let that happen. So most moves are *follow-ups*, which take the same node further through one cycle: it is cut off, it
//! falls behind, it is repaired, and it leads.

use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;

use crate::stepper::Options;
use Kind::*;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    ChangeLeader,
    IsolateLeader,
    Campaign,
    AnyVerbs,
    Race,
    Request,
    Withhold,
    DeliverLate,
    Commit,
    Fill,
    Inform,
    Restart,
    TakeDown,
    Maintain,
    Transfer,
    ChangeMembers,
    CheckProgress,
}

/// Each move with its usual weight and its follow-ups.
const MOVES: [(Kind, f64, &[Kind]); 17] = [
    (
        ChangeLeader,
        4.0,
        &[Inform, IsolateLeader, Fill, Request, Withhold],
    ),
    (IsolateLeader, 5.0, &[Fill, Commit, Inform, Restart]),
    (Campaign, 1.0, &[]),
    (AnyVerbs, 2.0, &[]),
    (
        Request,
        6.0,
        &[
            Request,
            ChangeLeader,
            Restart,
            Maintain,
            Commit,
            Transfer,
            DeliverLate,
        ],
    ),
    (
        Withhold,
        2.0,
        &[Request, ChangeLeader, Fill, Transfer, ChangeMembers],
    ),
    (DeliverLate, 1.5, &[]),
    (Race, 0.5, &[Inform]),
    (Commit, 2.0, &[Inform, Maintain, ChangeLeader, Transfer]),
    (Fill, 3.0, &[Inform]),
    (Inform, 4.0, &[ChangeLeader, Transfer, Restart, CheckProgress]),
    (Restart, 2.0, &[Inform, ChangeLeader, Transfer]),
    (TakeDown, 0.4, &[]),
    (Maintain, 1.5, &[Inform, Restart]),
    (Transfer, 2.0, &[Inform, IsolateLeader, Fill]),
    (
        ChangeMembers,
        3.0,
        &[ChangeMembers, ChangeLeader, Transfer, Restart],
    ),
    (CheckProgress, 0.6, &[]),
];

/// A walk multiplies each weight by one of these factors, so that it favours some moves and lacks others.
const FACTORS: [f64; 4] = [0.2, 1.0, 1.0, 3.0];
/// A walk has one of these chances of a follow-up.
const FOLLOW_UP_CHANCES: [f64; 3] = [0.3, 0.8, 0.95];

pub(super) struct Choice {
    moves: [(Kind, f64, &'static [Kind]); MOVES.len()],
    follow_up_chance: f64,
    follow_ups: &'static [Kind],
}

impl Choice {
    pub(super) fn new(options: &Options, rng: &mut ChaCha8Rng) -> Choice {
        let is_possible = |kind| match kind {
            Maintain => options.requests.iter().any(|it| !it.names_member),
            Transfer => options.requests.iter().any(|it| it.names_member),
            ChangeMembers => !options.removable.is_empty(),
            _ => true,
        };
        let mut draw = |numbers: &[f64]| *numbers.choose(rng).expect("there are numbers");
        Choice {
            moves: MOVES.map(|(kind, weight, follow_ups)| {
                (
                    kind,
                    if is_possible(kind) {
                        weight * draw(&FACTORS)
                    } else {
                        0.0
                    },
                    follow_ups,
                )
            }),
            follow_up_chance: draw(&FOLLOW_UP_CHANCES),
            follow_ups: &[],
        }
    }

    /// The next move, and whether it is a follow-up.
    pub(super) fn next(&mut self, rng: &mut ChaCha8Rng) -> (Kind, bool) {
        let is_follow_up = !self.follow_ups.is_empty() && rng.random_bool(self.follow_up_chance);
        let &(kind, _, follow_ups) = self
            .moves
            .choose_weighted(rng, |(kind, weight, _)| {
                if is_follow_up && !self.follow_ups.contains(kind) {
                    0.0
                } else {
                    *weight
                }
            })
            .expect("every system allows one follow-up of each move");
        self.follow_ups = follow_ups;
        (kind, is_follow_up)
    }
}
