//! The part of the search that disturbs saves, for decrees and for logs.
//!
//! A *round of saves* watches the nodes' files, which slows the nodes down, so these rounds get a limited share of the work.
//! Each protocol has its *occasions* for saving, such as a vote or a snapshot, and plays them in `decree::saves` and
//! `log::saves`. This module notes which places the nodes pass on each occasion, and chooses the next *trial*: a place, and
//! whether the node crashes there, gets further input there, or both.

mod place;

use std::collections::BTreeMap;

use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use super::coverage::{Coverage, SaveRounds};
use super::merge::{Merge, merge_fields};
use crate::stepper::{Options, Sighting, Stepper};
use crate::trace::{Crash, SavePlace, Trace};
use place::{Disturbance, Place};

/// Names that look random can make any number of places.
const PLACES_MAX: usize = 200;
/// The part of the work for rounds of saves. It is larger once the short bugs have had their rounds, as long as some place
/// is untried or lets its node go on.
const SHARE: f64 = 0.1;
const LATER_SHARE: f64 = 0.25;
const EARLY_ROUNDS: usize = 60;
/// The share if several rounds have seen no place.
const FUTILE_SHARE: f64 = 0.01;
const FUTILE_ROUNDS: usize = 2;
/// The guessed work of a round of saves, in average rounds.
const EXPECTED_WORK: f64 = 2.5;
/// The work of starting a node, in messages.
const START_WORK: usize = 20;

/// What the search knows about the saves of a program.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
pub(crate) struct Places {
    known: Vec<Place>,
    /// How often each occasion has been played only to see its saves.
    explored: BTreeMap<usize, usize>,
    /// Whether the nodes store anything.
    has_files: bool,
    /// Of the whole search, and of its rounds of saves.
    rounds: [usize; 2],
    work: [usize; 2],
    /// The rounds of saves on other clusters.
    running: usize,
    coverage: SaveRounds,
}

/// One disturbance of a save.
#[derive(Debug)]
pub(crate) struct Trial {
    pub(crate) place: SavePlace,
    /// An occasion on which a node has passed the place.
    pub(crate) occasion: usize,
    /// Whether the node gets further input while its call is held.
    pub(crate) has_input: bool,
    /// Without a crash, the call completes.
    pub(crate) crash: Option<Crash>,
    /// Whether a node is known to go on while this call is held.
    pub(crate) is_background: bool,
    /// Whether most saves do not pass the place.
    pub(crate) is_rare: bool,
}

impl Places {
    /// Whether the next round should be a round of saves.
    pub(super) fn are_due(&self, options: &Options) -> bool {
        let ([rounds, own_rounds], [work, own_work]) = (self.rounds, self.work.map(|it| it as f64));
        let is_promising = |it: &Place| it.is_background || it.untried(options.may_crash()).next().is_some();
        let share = if self.known.is_empty() && own_rounds >= FUTILE_ROUNDS {
            FUTILE_SHARE
        } else if rounds >= EARLY_ROUNDS && self.known.iter().any(is_promising) {
            LATER_SHARE
        } else {
            SHARE
        };
        let expected = EXPECTED_WORK * work / rounds.max(1) as f64 * (1 + self.running) as f64;
        self.has_files && options.uses("saves") && own_work + expected < share * work
    }

    /// Counts a round of saves as running on another cluster.
    pub(super) fn reserve(&mut self) {
        self.running += 1;
    }

    pub(super) fn release(&mut self) {
        self.running -= 1;
    }

    /// The first of the least explored occasions, and how often it was explored before.
    pub(crate) fn explore(&mut self, occasions: &[usize]) -> (usize, usize) {
        let turns = |occasion: &usize| self.explored.get(occasion).copied().unwrap_or(0);
        let occasion = occasions.iter().copied().min_by_key(turns).unwrap_or(0);
        let earlier = turns(&occasion);
        self.explored.insert(occasion, earlier + 1);
        (occasion, earlier)
    }

    /// Learns from the sightings of one occasion. `occasion_of` has the occasion from the view of each node that counts.
    pub(crate) fn observe(&mut self, sightings: &[Sighting], occasion_of: impl Fn(usize) -> Option<usize>) {
        for sighting in sightings {
            if let Some(occasion) = occasion_of(sighting.node)
                && let Some(place) = self.entry(&sighting.place)
            {
                *place.occasions.entry(occasion).or_default() += 1;
                place.follows_change |= sighting.follows_change;
            }
        }
    }

    fn entry(&mut self, place: &SavePlace) -> Option<&mut Place> {
        if self.known.len() < PLACES_MAX && self.known.iter().all(|it| it.place != *place) {
            self.known.push(Place::new(place.clone()));
        }
        self.known.iter_mut().find(|it| it.place == *place)
    }

    /// Tries each place once, and then draws. Both prefer rare places. `None` if no place is known.
    pub(crate) fn choose(
        &mut self,
        options: &Options,
        may_crash: bool,
        rng: &mut ChaCha8Rng,
    ) -> Option<Trial> {
        let (may_crash, known) = (may_crash && options.may_crash(), &self.known);
        let most = known.iter().map(Place::sightings).max()?;
        let weight = |&(index, disturbance): &(usize, Disturbance)| known[index].weight(disturbance, most);
        let places = || known.iter().enumerate();
        let untried = places().flat_map(|(index, it)| it.untried(may_crash).map(move |kind| (index, kind)));
        let first = untried.max_by(|a, b| weight(a).total_cmp(&weight(b)));
        // A program with many places must not keep the search from those that let a node go on.
        let draws = known.iter().any(|it| it.is_background) && rng.random_bool(0.4);
        let all = places().flat_map(|(index, _)| Disturbance::all(may_crash).map(move |kind| (index, kind)));
        let (index, disturbance) = match first.filter(|_| !draws) {
            Some(first) => first,
            None => *Vec::from_iter(all).choose_weighted(rng, weight).ok()?,
        };
        let place = &mut self.known[index];
        place.attempts[disturbance as usize] += 1;
        let has_input = disturbance == Disturbance::Input;
        let crashes = !has_input || may_crash && place.tolerates_late_crash() && rng.random_bool(0.25);
        let cuts_power = options.may_cut_power
            && (!options.may_kill || place.place.call.is_sync() || rng.random_bool(0.3));
        Some(Trial {
            place: place.place.clone(),
            occasion: place.draw_occasion(rng)?,
            has_input,
            crash: crashes.then_some(if cuts_power {
                Crash::PowerFailure
            } else {
                Crash::Kill
            }),
            is_background: place.is_background,
            is_rare: 4 * place.sightings() < most,
        })
    }

    /// Call this after each round, also if the round was cut off.
    pub(super) fn learn_from(&mut self, stepper: &dyn Stepper, is_round_of_saves: bool) {
        let trace = stepper.trace();
        self.has_files |= stepper.can_hold_saves();
        for index in 0..=usize::from(is_round_of_saves) {
            self.rounds[index] += 1;
            self.work[index] += work(trace);
        }
        for hold in trace.holds.iter().filter(|it| it.held.is_some()) {
            if let Some(place) = self.entry(&hold.place) {
                place.holds += 1;
                place.is_background |= trace.has_gone_on(hold);
                place.failed_restarts += usize::from(hold.prevents_restart);
            }
        }
        self.coverage.count(trace, stepper.saves());
    }

    /// No rows if the nodes store nothing.
    pub(super) fn coverage(&self, options: &Options) -> Vec<Coverage> {
        if !self.has_files {
            return Vec::new();
        }
        let untried = |disturbance| {
            let places = self.known.iter().filter(|it| it.is_missed(disturbance));
            Vec::from_iter(places.map(|it| &it.place))
        };
        let is_explored = self.rounds[1] >= FUTILE_ROUNDS;
        self.coverage.rows(
            options,
            is_explored.then_some(self.known.len()),
            [Disturbance::Crash, Disturbance::Input].map(untried),
        )
    }
}

fn work(trace: &Trace) -> usize {
    let restarts = (0..trace.steps.len()).filter(|&step| trace.is_restart(step));
    trace.messages.len() + START_WORK * (trace.nodes.len() + restarts.count())
}

/// The sightings of the round so far.
pub(crate) fn sightings(stepper: &dyn Stepper) -> &[Sighting] {
    stepper.saves().map_or(&[], |saves| &saves.sightings)
}

impl Merge for Places {
    fn merge(&mut self, before: &Places, after: &Places) {
        merge_fields!(self, before, after: explored, has_files, rounds, work, coverage; except known, running);
        for new in &after.known {
            let unknown = Place::new(new.place.clone());
            let old = before.known.iter().find(|it| it.place == new.place);
            if let Some(own) = self.entry(&new.place) {
                own.merge(old.unwrap_or(&unknown), new);
            }
        }
    }
}

#[cfg(test)]
mod tests;
