//! The plans: fixed situations in which a quorum protocol depends on one rule alone.
//!
//! Proposer `a` works with the acceptors of `left`, proposer `b` with those of `right`, and their majorities meet
//! in the pivot (see `assignment`). `catalogue` has one value for each plan.

mod assignment;
mod catalogue;

pub(crate) use catalogue::PLANS;

use super::execute::Move;
use super::recognise::{ACCEPT, Broadcast, PREPARE, Profile, Role};
use super::round::Round;
use crate::search::Played;
use crate::stepper::Options;
use assignment::{Assignment, Position};

/// Everything about one plan.
#[derive(Debug)]
pub(crate) struct SearchPlan {
    pub(crate) name: &'static str,
    /// Whether the options and the system allow the plan.
    pub(crate) suits: fn(&Options, &Profile) -> bool,
    /// What `suits` asks for, in words.
    pub(crate) need: &'static str,
    position: Position,
    /// Whether responses are duplicated. Duplicates lengthen a story, so most plans have none.
    duplicates: bool,
    /// Whether `b` begins after a request for votes of `a`, and so shows which proposer has the higher first ballot.
    shows_ranks: bool,
    moves: fn(&Assignment<'_>) -> Moves,
}

/// The moves of a plan.
struct Moves {
    /// The plan is reached if all of these happen.
    situation: Vec<Move>,
    /// These turn a broken rule into a disagreement. A correct system refuses some of them.
    consequence: Vec<Move>,
}

impl Round<'_> {
    pub(crate) fn play_plan(&mut self, plan: &SearchPlan) -> Played {
        let assignment = Assignment::draw(self.options, self.profile, plan.position, self.rng);
        let (moves, a, b) = ((plan.moves)(&assignment), assignment.a, assignment.b);
        self.duplicates = self.options.may_duplicate && plan.duplicates;
        self.later_proposer = Some(b);
        let mut has_happened = true;
        for next in &moves.situation {
            has_happened &= self.attempt(next)?;
        }
        self.is_reached = has_happened;
        for next in &moves.consequence {
            self.attempt(next)?;
        }
        if plan.shows_ranks {
            self.learn_ranks(a, b);
        }
        Ok(())
    }

    /// Swaps the ranks if the first attempt of `b` has failed, and its request has a lower number than the request
    /// of `a`. Either sign alone can mislead: a lease also refuses `b`, and the number can be a message ID.
    fn learn_ranks(&mut self, a: usize, b: usize) {
        let request = |proposer, phase| {
            self.traffic.example(Role::Request(Broadcast {
                proposer,
                attempt: 1,
                phase,
            }))
        };
        if let (Some(a), Some(b), None) = (request(a, PREPARE), request(b, PREPARE), request(b, ACCEPT)) {
            self.profile.has_falling_ranks ^= a.has_higher_number_than(b);
        }
    }
}
