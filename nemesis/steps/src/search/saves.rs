//! The part of the search that disturbs saves, for decrees and for logs.
//!
//! A *round of saves* watches the nodes' files, which slows the nodes down, so these rounds get a limited share of the work.
//! Each protocol has its *occasions* for saving, such as a vote or a snapshot, and plays them in `decree::saves` and
//! `log::saves`. This module notes which places the nodes pass on each occasion, and chooses the next *trial*: a place, and
//! whether the node crashes there, gets further input there, or both.
//!
//! The first ordinary rounds watch the `files` too. If they show a `risk`, rounds of saves come early, beyond their share.

mod files;
mod place;
mod risk;
mod temporary;

use std::collections::{BTreeMap, BTreeSet};

use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use super::coverage::{Coverage, SaveRounds};
use super::merge::{Merge, merge_fields};
use crate::saves::{Save, Saves};
use crate::stepper::{Options, Stepper};
use crate::trace::{Crash, SavePlace, Trace};
use files::{Files, REPETITIONS_MAX, Sighting};
use place::{Disturbance, Place, Urgency};

pub(crate) use risk::Risk;

const PLACES_MAX: usize = 200;
/// The most places for the late changes of long saves. Their positions vary with the size of the state.
const LATE_PLACES_MAX: usize = 6;
/// If more new files than this were seen only once, their names are random, and no hold could await them.
const SINGLE_NAMES_MAX: usize = 8;
/// The ordinary rounds that watch the files: at least, and at most while a restart could show that a file is read.
const WATCHED_ROUNDS: [usize; 2] = [3, 12];
/// One in this many rounds tries an urgent place.
const ROUNDS_PER_URGENT_ROUND: usize = 3;
/// These many rounds of saves explore nearly all occasions.
const EXPLORING_ROUNDS: usize = 2;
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
    files: Files,
    has_random_names: bool,
    /// Whether a late change of a long save has got no place.
    has_left_out: bool,
    /// The rounds that have watched the files.
    watched: usize,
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
    /// All such occasions.
    pub(crate) occasions: Vec<usize>,
    pub(crate) risk: Option<Risk>,
    /// For a crash that the round has to expose: the number of earlier such trials at the place.
    pub(crate) exposure: Option<usize>,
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
        let is_due = own_work + expected < share * work || self.has_urgent_place(options);
        self.has_files && options.uses("saves") && is_due
    }

    fn has_urgent_place(&self, options: &Options) -> bool {
        let [rounds, own_rounds] = self.rounds.map(|it| it + self.running);
        self.urgencies(options.may_crash()).any(|(index, urgency)| {
            (own_rounds < EXPLORING_ROUNDS || !self.known[index].occasions.is_empty())
                && own_rounds < urgency.rounds_max
                && rounds >= urgency.first_round + ROUNDS_PER_URGENT_ROUND * own_rounds
        })
    }

    /// With the index of each place.
    fn urgencies(&self, may_crash: bool) -> impl Iterator<Item = (usize, Urgency)> {
        let mut places = self.known.iter();
        let has_had_input = places.any(|it| it.attempts[Disturbance::Input as usize] > 0);
        let places = self.known.iter().enumerate();
        places.filter_map(move |(index, it)| Some((index, it.urgency(may_crash, has_had_input)?)))
    }

    /// Whether the next ordinary round should watch the files. The first round shows whether the nodes have any.
    pub(super) fn need_watching(&self, stepper: &dyn Stepper, options: &Options) -> bool {
        let awaits_restart = options.may_crash() && self.files.await_restart();
        self.rounds[0] > 0
            && self.watched < WATCHED_ROUNDS[usize::from(awaits_restart)]
            && options.uses("saves")
            && (self.has_files || stepper.can_hold_saves())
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

    /// The places in the saves of the round, from the save with the index `first` on.
    pub(crate) fn sightings<'a>(&mut self, saves: &'a Saves, first: usize) -> Vec<(&'a Save, Sighting)> {
        self.files.learn(saves);
        let sightings = |save| {
            self.files
                .sightings(save, saves)
                .into_iter()
                .map(move |it| (save, it))
        };
        saves.steps[first..].iter().flat_map(sightings).collect()
    }

    /// Learns from the saves of one occasion. `occasion_of` has the occasion from the view of each node that counts.
    pub(crate) fn observe(
        &mut self,
        saves: &Saves,
        first: usize,
        occasion_of: impl Fn(&Save) -> Option<usize>,
    ) {
        for (save, sighting) in self.sightings(saves, first) {
            if let Some(occasion) = occasion_of(save) {
                self.note(&sighting, Some(occasion));
            }
        }
        self.forget_outdated_places();
    }

    /// Learns from all saves of a finished round. Without an occasion, only a place that may be urgent is worth knowing.
    pub(super) fn survey(&mut self, saves: &Saves, occasion_of: impl Fn(&Save) -> Option<usize>) {
        for (save, sighting) in self.sightings(saves, 0) {
            let occasion = occasion_of(save);
            if occasion.is_some() || sighting.may_be_urgent() {
                self.note(&sighting, occasion);
            }
        }
        self.watched += 1;
        self.forget_outdated_places();
        self.forget_random_names();
    }

    fn note(&mut self, sighting: &Sighting, occasion: Option<usize>) {
        match self.entry(&sighting.place, !sighting.is_left_out) {
            Some(place) => place.note(sighting, occasion),
            None => self.has_left_out |= sighting.place.nth > REPETITIONS_MAX,
        }
    }

    /// Whether a save that changes two files has had no occasion yet. It may need a compaction.
    pub(crate) fn await_compaction(&self) -> bool {
        let mut places = self.known.iter();
        places.any(|it| it.risk == Some(Risk::TwoFiles) && it.occasions.is_empty())
    }

    fn forget_outdated_places(&mut self) {
        self.known
            .retain(|it| !self.files.is_outdated(&it.place, it.is_new));
    }

    /// Such names remain if a program never renames its files.
    fn forget_random_names(&mut self) {
        let recurs = |it: &&Place| !it.is_new || it.place.is_temporary || it.sightings() > 1;
        let name = |it: &Place| it.place.file.clone();
        let recurring = BTreeSet::from_iter(self.known.iter().filter(recurs).map(name));
        let all = BTreeSet::from_iter(self.known.iter().map(name));
        self.has_random_names |= all.len() - recurring.len() > SINGLE_NAMES_MAX;
        if self.has_random_names {
            self.known.retain(|it| recurring.contains(&it.place.file));
        }
    }

    fn entry(&mut self, place: &SavePlace, may_add: bool) -> Option<&mut Place> {
        let is_late = |place: &SavePlace| place.nth > REPETITIONS_MAX;
        let late_places = self.known.iter().filter(|it| is_late(&it.place)).count();
        let has_room = self.known.len() < PLACES_MAX && (!is_late(place) || late_places < LATE_PLACES_MAX);
        if may_add && has_room && self.known.iter().all(|it| it.place != *place) {
            self.known.push(Place::new(place.clone()));
        }
        self.known.iter_mut().find(|it| it.place == *place)
    }

    /// The next trial, or `None` if no place is known. If the round `can_expose` a crash, the urgent places come first.
    pub(crate) fn choose(
        &mut self,
        options: &Options,
        may_crash: bool,
        can_expose: bool,
        rng: &mut ChaCha8Rng,
    ) -> Option<Trial> {
        let may_crash = may_crash && options.may_crash();
        let most = self.known.iter().map(Place::sightings).max()?;
        let urgent = self
            .urgencies(may_crash)
            .filter(|(index, _)| can_expose && !self.known[*index].occasions.is_empty())
            .max_by(|a, b| a.1.weight.total_cmp(&b.1.weight));
        let (index, disturbance) = match urgent {
            Some((index, urgency)) => (index, urgency.disturbance),
            None => self.draw(may_crash, most, rng)?,
        };
        let place = &mut self.known[index];
        place.attempts[disturbance as usize] += 1;
        let exposure = (can_expose && disturbance == Disturbance::Crash).then_some(place.exposures);
        place.exposures += usize::from(exposure.is_some());
        let has_input = disturbance == Disturbance::Input;
        let crashes = !has_input || may_crash && place.tolerates_late_crash() && rng.random_bool(0.25);
        let cuts_power = options.may_cut_power
            && (!options.may_kill || place.place.call.is_sync() || rng.random_bool(0.3));
        Some(Trial {
            place: place.place.clone(),
            occasion: place.draw_occasion(rng)?,
            occasions: place.occasions.keys().copied().collect(),
            risk: place.risk,
            exposure,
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

    /// Tries each place once, and then draws. Both prefer risky places and rare places.
    fn draw(&self, may_crash: bool, most: usize, rng: &mut ChaCha8Rng) -> Option<(usize, Disturbance)> {
        let known = &self.known;
        let weight = |&(index, disturbance): &(usize, Disturbance)| known[index].weight(disturbance, most);
        let places = || {
            known
                .iter()
                .enumerate()
                .filter(|(_, it)| !it.occasions.is_empty())
        };
        let untried = places().flat_map(|(index, it)| it.untried(may_crash).map(move |kind| (index, kind)));
        let first = untried.max_by(|a, b| weight(a).total_cmp(&weight(b)));
        // A program with many places must not keep the search from those that let a node go on.
        let draws = known.iter().any(|it| it.is_background) && rng.random_bool(0.4);
        let all = places().flat_map(|(index, _)| Disturbance::all(may_crash).map(move |kind| (index, kind)));
        first
            .filter(|_| !draws)
            .or_else(|| Vec::from_iter(all).choose_weighted(rng, weight).ok().copied())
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
            if let Some(place) = self.known.iter_mut().find(|it| it.place == hold.place) {
                place.holds += 1;
                place.crashes += usize::from(hold.ended.is_some_and(|step| trace.is_restart(step)));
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
        let mut rows = self.coverage.rows(
            options,
            is_explored.then_some(self.known.len()),
            [Disturbance::Crash, Disturbance::Input].map(untried),
            &self.files.ignored(),
        );
        if self.has_left_out && options.may_crash() {
            rows.push(Coverage {
                plan: Some("unsampled-write".to_owned()),
                ..Coverage::untested(
                    "a crash at each late write of a long save",
                    "the search tries only a sample of these writes",
                    "hold the other writes in a step file, or use crash points",
                )
            });
        }
        rows
    }
}

fn work(trace: &Trace) -> usize {
    let restarts = (0..trace.steps.len()).filter(|&step| trace.is_restart(step));
    trace.messages.len() + START_WORK * (trace.nodes.len() + restarts.count())
}

impl Merge for Places {
    fn merge(&mut self, before: &Places, after: &Places) {
        merge_fields!(self, before, after: files, has_random_names, has_left_out, watched, explored, has_files, rounds, work, coverage;
            except known, running);
        for new in &after.known {
            let unknown = Place::new(new.place.clone());
            let old = before.known.iter().find(|it| it.place == new.place);
            if let Some(own) = self.entry(&new.place, true) {
                own.merge(old.unwrap_or(&unknown), new);
            }
        }
        self.forget_outdated_places();
        self.forget_random_names();
    }
}

#[cfg(test)]
mod tests;
