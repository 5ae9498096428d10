//! A round of saves in a decree.
//!
//! The first crash of a round follows a script from `exposure`. Then the proposers take turns, with majorities that share a
//! *pivot*. A save is disturbed within a turn, usually at the pivot, so that the next proposer depends on what that node has kept.

mod exposure;

use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};

use super::round::Round;
use super::unstructured::Odds;
use crate::saves::Save;
use crate::search::saves::{Places, Trial};
use crate::search::{End, Played};
use crate::trace::Action;

const TURNS: usize = 6;
/// After a script, the value is known, but further crashes still show whether a node can start again.
const TURNS_AFTER_SCRIPT: usize = 3;

/// A node saves as the caller, or for another node.
pub(crate) fn occasion(save: &Save) -> usize {
    2 * save.node + usize::from(save.is_own)
}

fn is_of_caller(occasion: usize) -> bool {
    occasion % 2 == 1
}

impl Round<'_> {
    pub(super) fn play_saves(&mut self, places: &mut Places) -> Played {
        let first = places.choose(self.options, true, true, self.rng);
        if let Some(trial) = &first
            && self.expose(trial)?
        {
            self.play_turns(TURNS_AFTER_SCRIPT, None, places)
        } else {
            self.play_turns(TURNS, first, places)
        }
    }

    fn play_turns(&mut self, turns: usize, mut first: Option<Trial>, places: &mut Places) -> Played {
        let nodes = Vec::from_iter(0..self.trace().nodes.len());
        let voters = if self.profile.has_quorums() {
            &self.profile.acceptors
        } else {
            &nodes
        };
        let pivot = *voters.choose(self.rng).expect("some node votes");
        let (mut previous, mut delayed) = (None, None);
        for turn in 0..turns {
            let mut trial = None;
            if delayed.is_none() && (turn > 0 || self.rng.random_bool(0.3)) {
                trial = first
                    .take()
                    .or_else(|| places.choose(self.options, self.crashes_left > 0, false, self.rng));
            }
            let node = match (&trial, &delayed) {
                (Some(trial), _) => self.node_for(trial.occasion, pivot),
                (None, Some((node, _))) => *node,
                (None, None) => pivot,
            };
            let mut callers = self.options.proposers.clone();
            callers.shuffle(self.rng);
            let calls = trial.as_ref().is_some_and(|it| is_of_caller(it.occasion));
            // A node that knows the result may just repeat it.
            callers.sort_by_key(|&it| ((it == node) != calls, self.knows_result(it), Some(it) == previous));
            previous = Some(callers[0]);
            if let Some(trial) = &trial {
                let place = trial.place.clone();
                self.step(|stepper| stepper.perform(Action::Hold { node, place }))?;
            }
            self.play_turn(callers[0], if calls { pivot } else { node })?;
            match (trial, delayed.take()) {
                (Some(trial), _) if trial.has_input && self.trace().held_call(node).is_some() => {
                    delayed = Some((node, trial));
                }
                (Some(trial), _) | (None, Some((_, trial))) => self.end_trial(node, &trial)?,
                (None, None) => {}
            }
        }
        delayed.map_or(Ok(()), |(node, trial)| self.end_trial(node, &trial))
    }

    /// Whether a node has the roles of the node that has saved on an occasion.
    fn has_roles_of(&self, node: usize, occasion: usize) -> bool {
        [&self.profile.acceptors, &self.options.proposers]
            .iter()
            .all(|role| role.contains(&node) == role.contains(&(occasion / 2)))
    }

    /// A node with the roles of an occasion. The pivot is preferred unless the node has to call.
    fn node_for(&mut self, occasion: usize, pivot: usize) -> usize {
        let mut nodes = Vec::from_iter(0..self.trace().nodes.len());
        nodes.shuffle(self.rng);
        nodes.sort_by_key(|&node| {
            (
                !self.has_roles_of(node, occasion),
                (node == pivot) == is_of_caller(occasion),
                self.knows_result(node),
            )
        });
        nodes[0]
    }

    /// A caller works with a majority that includes `member`.
    fn play_turn(&mut self, caller: usize, member: usize) -> Played {
        let mut group = self.draw_group(caller);
        if !group.contains(&member) {
            let is_replaceable = |&node: &usize| node != caller && self.profile.acceptors.contains(&member);
            group.pop_if(|node| is_replaceable(node));
            group.push(member);
        }
        self.play_episode(caller, &group, &Odds::CALM)
    }

    fn end_trial(&mut self, node: usize, trial: &Trial) -> Played {
        let is_held = self.trace().held_call(node).is_some();
        match trial.crash.filter(|_| is_held && self.take_crash(node).is_some()) {
            Some(kind) => self.perform(Action::Crash { node, kind })?,
            None if self.trace().open_hold(node).is_some() => return self.perform(Action::Complete { node }),
            None => return Ok(()),
        }
        if self.trace().has_lost_node_in_save() {
            return Err(End::Over);
        }
        self.reconnect_all()
    }
}
