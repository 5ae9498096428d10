//! A round of saves in a decree.
//!
//! The proposers take turns, with majorities that share a *pivot*. A save is disturbed within a turn, usually at the pivot,
//! so that the next proposer depends on what that node has kept.

use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};

use super::round::Round;
use super::unstructured::Odds;
use crate::search::saves::{Places, Trial, sightings};
use crate::search::{End, Played};
use crate::trace::Action;

const TURNS: usize = 6;

impl Round<'_> {
    pub(super) fn play_saves(&mut self, places: &mut Places) -> Played {
        let nodes = Vec::from_iter(0..self.trace().nodes.len());
        let voters = if self.profile.has_quorums() {
            &self.profile.acceptors
        } else {
            &nodes
        };
        let pivot = *voters.choose(self.rng).expect("some node votes");
        let (mut previous, mut delayed) = (None, None);
        for turn in 0..TURNS {
            let mut trial = None;
            if delayed.is_none() && (turn > 0 || self.rng.random_bool(0.3)) {
                trial = places.choose(self.options, self.crashes_left > 0, self.rng);
            }
            let node = match (&trial, &delayed) {
                (Some(trial), _) => self.node_for(trial.occasion, pivot),
                (None, Some((node, _))) => *node,
                (None, None) => pivot,
            };
            let mut callers = self.options.proposers.clone();
            callers.shuffle(self.rng);
            let calls = trial.as_ref().is_some_and(|it| it.occasion & 1 == 1);
            // A node that knows the result may just repeat it.
            callers.sort_by_key(|&it| ((it == node) != calls, self.knows_result(it), Some(it) == previous));
            previous = Some(callers[0]);
            if let Some(trial) = &trial {
                self.step(|stepper| stepper.hold(node, &trial.place))?;
            }
            self.play_turn(callers[0], if calls { pivot } else { node }, places)?;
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

    /// A node saves in its roles, and as the caller or for another node.
    fn occasion(&self, node: usize, is_caller: bool) -> usize {
        let roles =
            [&self.profile.acceptors, &self.options.proposers].map(|it| usize::from(it.contains(&node)));
        4 * roles[0] + 2 * roles[1] + usize::from(is_caller)
    }

    /// A node with the roles of an occasion. The pivot is preferred unless the node has to call.
    fn node_for(&mut self, occasion: usize, pivot: usize) -> usize {
        let is_caller = occasion & 1 == 1;
        let mut nodes = Vec::from_iter(0..self.trace().nodes.len());
        nodes.shuffle(self.rng);
        nodes.sort_by_key(|&node| {
            (
                self.occasion(node, is_caller) != occasion,
                (node == pivot) == is_caller,
                self.knows_result(node),
            )
        });
        nodes[0]
    }

    /// A caller works with a majority that includes `member`.
    fn play_turn(&mut self, caller: usize, member: usize, places: &mut Places) -> Played {
        let mut group = self.draw_group(caller);
        if !group.contains(&member) {
            let is_replaceable = |&node: &usize| node != caller && self.profile.acceptors.contains(&member);
            group.pop_if(|node| is_replaceable(node));
            group.push(member);
        }
        let known = sightings(self.stepper()).len();
        let played = self.play_episode(caller, &group, &Odds::CALM);
        let seen = &sightings(self.stepper())[known..];
        places.observe(seen, |node| Some(self.occasion(node, node == caller)));
        played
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
