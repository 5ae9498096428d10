//! What the search knows about one place of saving, and what a further trial there is worth.

use std::collections::BTreeMap;

use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use super::files::Sighting;
use super::risk::Risk;
use crate::saves::Saver;
use crate::search::merge::{Merge, merge_fields};
use crate::trace::SavePlace;

/// A disturbance with at least this promise gets a trial before any other is repeated.
const WORTH_A_TRIAL: f64 = 0.2;
/// A place whose occasions do not bring it back counts as tried after this many attempts.
const ATTEMPTS_PER_HOLD: usize = 2;
/// The rounds before the first trial of a risk, and before the first input for a thread that may save in the background. The
/// commonest bugs of a protocol show in these rounds.
const FIRST_URGENT_ROUND: usize = 6;
const FIRST_PROBE_ROUND: usize = 18;

/// What happens to a node while its call is held.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Disturbance {
    Crash,
    Input,
}

impl Disturbance {
    pub(super) fn all(may_crash: bool) -> impl Iterator<Item = Disturbance> {
        let crash = may_crash.then_some(Disturbance::Crash);
        crash.into_iter().chain([Disturbance::Input])
    }
}

/// The claim of a place to a trial before the usual rounds of saves.
#[derive(Debug, Clone, Copy)]
pub(super) struct Urgency {
    pub(super) disturbance: Disturbance,
    pub(super) weight: f64,
    /// The rounds that the search plays before the first such trial.
    pub(super) first_round: usize,
    /// The claim ends after this many rounds of saves. Correct databases also change two files in a step.
    pub(super) rounds_max: usize,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Place {
    pub(super) place: SavePlace,
    /// Whether the file has been new in all sightings.
    pub(super) is_new: bool,
    pub(super) risk: Option<Risk>,
    pub(super) saver: Saver,
    /// The sightings on each occasion. A place without an occasion cannot be tried yet.
    pub(super) occasions: BTreeMap<usize, usize>,
    /// Whether the place can lie between two changes of one step.
    pub(super) follows_change: bool,
    /// For each [`Disturbance`].
    pub(super) attempts: [usize; 2],
    /// The crashes for which a round has made other nodes depend on the saving node.
    pub(super) exposures: usize,
    /// The attempts in which a node has reached the place.
    pub(super) holds: usize,
    /// The holds that have ended with a crash.
    pub(super) crashes: usize,
    /// Whether a node has gone on while its call was held.
    pub(super) is_background: bool,
    pub(super) failed_restarts: usize,
}

impl Place {
    pub(super) fn new(place: SavePlace) -> Place {
        Place {
            place,
            is_new: true,
            risk: None,
            saver: Saver::MainThread,
            occasions: BTreeMap::new(),
            follows_change: false,
            attempts: [0; 2],
            exposures: 0,
            holds: 0,
            crashes: 0,
            is_background: false,
            failed_restarts: 0,
        }
    }

    pub(super) fn note(&mut self, sighting: &Sighting, occasion: Option<usize>) {
        self.is_new &= sighting.is_new;
        self.follows_change |= sighting.follows_change;
        self.risk = self.risk.max(sighting.risk);
        self.saver = self.saver.max(sighting.saver);
        if let Some(occasion) = occasion.filter(|_| !sighting.is_potential) {
            *self.occasions.entry(occasion).or_default() += 1;
        }
    }

    /// `has_had_input` says whether any place has had a trial with input.
    pub(super) fn urgency(&self, may_crash: bool, has_had_input: bool) -> Option<Urgency> {
        let risk = self.risk.or(self.is_background.then_some(Risk::Background));
        let (exposures, weight, rounds_max) = match risk.filter(|_| may_crash && self.failed_restarts == 0) {
            Some(Risk::Erasure) => (5, 6.0, 8),
            Some(Risk::TwoFiles) => (3, 3.0, 5),
            Some(Risk::TwoWrites) => (2, 2.0, 4),
            Some(Risk::Background) => (2, 2.0, 4),
            None => (0, 0.0, 0),
        };
        // A second save in one step mostly repeats the first.
        let is_repetition = self.place.nth > 1;
        if self.exposures
            < if is_repetition {
                exposures.min(1)
            } else {
                exposures
            }
        {
            return Some(Urgency {
                disturbance: Disturbance::Crash,
                weight: weight / (1 + self.exposures + 3 * usize::from(is_repetition)) as f64,
                first_round: FIRST_URGENT_ROUND,
                rounds_max,
            });
        }
        let (first_round, rounds_max) = match self.saver {
            _ if self.attempts[Disturbance::Input as usize] > 0 || self.is_later_write() => return None,
            Saver::SyncThread => (FIRST_URGENT_ROUND, 3),
            // Most such threads serve a request, and hold a lock while they save.
            Saver::SideThread if !has_had_input => (FIRST_PROBE_ROUND, 1),
            Saver::SideThread | Saver::MainThread => return None,
        };
        Some(Urgency {
            disturbance: Disturbance::Input,
            weight: self.promise(Disturbance::Input) / 2.0,
            first_round,
            rounds_max,
        })
    }

    /// Whether the same save has had such a call before.
    fn is_later_write(&self) -> bool {
        self.place.nth > 1 || self.risk == Some(Risk::TwoWrites)
    }

    pub(super) fn sightings(&self) -> usize {
        self.occasions.values().sum()
    }

    /// How likely a disturbance is to reach a state that steps between idle nodes cannot reach.
    fn promise(&self, disturbance: Disturbance) -> f64 {
        let is_sync = self.place.call.is_sync();
        match disturbance {
            // The round would end there again, before any client could get a wrong answer.
            Disturbance::Crash if self.failed_restarts > 0 => 0.02 / self.failed_restarts as f64,
            Disturbance::Crash if self.risk == Some(Risk::Erasure) => 24.0,
            Disturbance::Crash if self.risk > Some(Risk::Background) => 12.0,
            Disturbance::Crash if self.follows_change && !is_sync => 6.0,
            Disturbance::Crash if self.is_background => 3.0,
            Disturbance::Crash if self.follows_change => 0.4,
            Disturbance::Crash => 0.05,
            Disturbance::Input if self.is_background => 6.0,
            // A node that does nothing else is merely paused.
            Disturbance::Input if self.is_later_write() || self.attempts[1] > 0 && self.holds > 0 => 0.05,
            Disturbance::Input => match self.saver {
                Saver::SyncThread => 6.0,
                Saver::SideThread if is_sync => 3.0,
                Saver::SideThread => 1.0,
                Saver::MainThread if is_sync => 0.4,
                Saver::MainThread => WORTH_A_TRIAL,
            },
        }
    }

    /// `most` is the number of sightings of the most frequent place.
    pub(super) fn weight(&self, disturbance: Disturbance, most: usize) -> f64 {
        // A single sighting may have a name that never recurs.
        let rarity = match self.sightings() {
            ..=1 => 0.5,
            sightings => (most as f64 / sightings as f64).cbrt(),
        };
        let attempts: usize = self.attempts.iter().sum();
        let hit_rate = (1 + self.holds) as f64 / (1 + attempts) as f64;
        // The input during a save has many more cases than a crash.
        let decay = if self.is_background { 0.3 } else { 1.0 };
        let repetition = (1.0 + self.attempts[disturbance as usize] as f64).powf(decay);
        self.promise(disturbance) * rarity * hit_rate / repetition
    }

    /// Whether a disturbance that is worth a trial has not happened yet.
    pub(super) fn is_missed(&self, disturbance: Disturbance) -> bool {
        let is_missed = match disturbance {
            Disturbance::Crash => self.crashes == 0 && (self.risk.is_some() || !self.occasions.is_empty()),
            Disturbance::Input => !self.occasions.is_empty() && (self.attempts[1] == 0 || self.holds == 0),
        };
        is_missed && self.promise(disturbance) >= WORTH_A_TRIAL
    }

    pub(super) fn untried(&self, may_crash: bool) -> impl Iterator<Item = Disturbance> {
        Disturbance::all(may_crash)
            .filter(|_| !self.occasions.is_empty())
            .filter(|&it| self.is_missed(it) && self.attempts[it as usize] < ATTEMPTS_PER_HOLD)
    }

    /// Whether a crash after further input differs from a crash at once, and the node would start again.
    pub(super) fn tolerates_late_crash(&self) -> bool {
        self.is_background && self.failed_restarts == 0
    }

    /// An occasion with one sighting may have had it by chance.
    pub(super) fn draw_occasion(&self, rng: &mut ChaCha8Rng) -> Option<usize> {
        let occasions = Vec::from_iter(&self.occasions);
        let drawn = occasions.choose_weighted(rng, |(_, count)| (**count as f64).sqrt());
        drawn.ok().map(|(occasion, _)| **occasion)
    }
}

impl Merge for Place {
    fn merge(&mut self, before: &Place, after: &Place) {
        merge_fields!(self, before, after: occasions, follows_change, attempts, exposures, holds, crashes, is_background,
            failed_restarts; except place, is_new, risk, saver);
        self.is_new &= after.is_new;
        self.risk = self.risk.max(after.risk);
        self.saver = self.saver.max(after.saver);
    }
}
