//! The plans: fixed situations in which a quorum protocol depends on one rule alone.
//!
//! Proposer `a` works with the acceptors of `left`, proposer `b` with those of `right`, and their majorities meet
//! in the pivot (see `assignment`). `catalogue` has one value for each plan.

mod assignment;
mod catalogue;

pub(crate) use assignment::{Assignment, Parts, Position};
pub(crate) use catalogue::PLANS;

use super::execute::Move;
use super::recognise::{ACCEPT, Broadcast, PREPARE, Profile, Role};
use super::round::Round;
use super::trials::Trial;
use crate::search::Played;
use crate::search::coverage::Need;
use crate::stepper::Options;

/// Everything about one plan.
#[derive(Debug)]
pub(crate) struct SearchPlan {
    /// The name of the rule at which the plan aims.
    pub(crate) name: &'static str,
    needs: &'static [Need],
    position: Position,
    /// Whether responses are duplicated. Duplicates lengthen a story, so most plans have none.
    duplicates: bool,
    /// Whether `b` begins after a request for votes of `a`, and so shows which proposer has the higher first ballot.
    shows_ranks: bool,
    moves: fn(&Assignment<'_>) -> Moves,
}

impl SearchPlan {
    /// Why the plan cannot be played. Some obstacles show only after the plan `is_missed` in several rounds.
    pub(crate) fn obstacle(&self, options: &Options, profile: &Profile, is_missed: bool) -> Option<Need> {
        let mut lacking = self
            .needs
            .iter()
            .copied()
            .filter(|&need| profile.lacks(need, options));
        lacking.find(|&need| need != Need::UnpromisedRequests || is_missed)
    }

    fn needs_restart(&self) -> bool {
        self.needs
            .iter()
            .any(|it| matches!(it, Need::Crashes | Need::PowerFailures))
    }
}

/// The moves of a plan.
struct Moves {
    /// The plan is reached if all of these happen.
    situation: Vec<Move>,
    /// These turn a broken rule into a disagreement. A correct system refuses some of them.
    consequence: Vec<Move>,
}

impl Round<'_> {
    /// Plays a plan, and notes in the trial how far it got.
    pub(crate) fn play_plan(&mut self, plan: &SearchPlan, trial: &mut Trial) -> Played {
        let assignment = match trial.parts.take() {
            Some(parts) => Assignment::repeat(self.options, self.profile, parts),
            None => Assignment::draw(self.options, self.profile, plan.position, self.rng),
        };
        trial.parts = Some(assignment.parts());
        let (mut moves, a, b) = ((plan.moves)(&assignment), assignment.a, assignment.b);
        if trial.omits_restart {
            moves.situation.retain(|it| !matches!(it, Move::Crash(_)));
        }
        self.duplicates = self.options.may_duplicate && plan.duplicates;
        self.later_proposer = Some(b);
        let mut has_happened = true;
        for next in &moves.situation {
            let result = self.attempt(next);
            if has_happened {
                trial.considered.clone_from(&self.considered);
                trial.has_optional_restart = !plan.needs_restart() && self.has_restart();
            }
            has_happened &= result?;
            trial.moves += usize::from(has_happened);
        }
        has_happened &=
            !(0..moves.situation.len()).any(|position| self.is_undone(&moves.situation[position..]));
        let played = moves
            .consequence
            .iter()
            .try_for_each(|next| self.attempt(next).map(drop));
        self.is_reached = has_happened && (self.has_restart() || !plan.needs_restart());
        if self.is_reached {
            trial.considered.clone_from(&self.considered);
        }
        played?;
        if plan.shows_ranks {
            self.learn_ranks(a, b);
        }
        Ok(())
    }

    fn has_restart(&self) -> bool {
        (0..self.trace().steps.len()).any(|step| self.trace().is_restart(step))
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
