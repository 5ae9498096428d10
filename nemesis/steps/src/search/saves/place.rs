//! What the search knows about one place of saving, and what a further trial there is worth.

use std::collections::BTreeMap;

use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use crate::search::merge::{Merge, merge_fields};
use crate::trace::SavePlace;

/// A disturbance with at least this promise gets a trial before any other is repeated.
const WORTH_A_TRIAL: f64 = 0.2;
/// A place whose occasions do not bring it back counts as tried after this many attempts.
const ATTEMPTS_PER_HOLD: usize = 2;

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

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Place {
    pub(super) place: SavePlace,
    /// The sightings on each occasion.
    pub(super) occasions: BTreeMap<usize, usize>,
    /// Whether the place can lie between two changes of one step.
    pub(super) follows_change: bool,
    /// For each [`Disturbance`].
    pub(super) attempts: [usize; 2],
    /// The attempts in which a node has reached the place.
    pub(super) holds: usize,
    /// Whether a node has gone on while its call was held.
    pub(super) is_background: bool,
    pub(super) failed_restarts: usize,
}

impl Place {
    pub(super) fn new(place: SavePlace) -> Place {
        Place {
            place,
            occasions: BTreeMap::new(),
            follows_change: false,
            attempts: [0; 2],
            holds: 0,
            is_background: false,
            failed_restarts: 0,
        }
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
            Disturbance::Crash if self.follows_change && !is_sync => 6.0,
            Disturbance::Crash if self.is_background => 3.0,
            Disturbance::Crash if self.follows_change => 0.4,
            Disturbance::Crash => 0.05,
            Disturbance::Input if self.is_background => 6.0,
            // A node that does nothing else is merely paused.
            Disturbance::Input if self.place.nth > 1 || self.attempts[1] > 0 && self.holds > 0 => 0.05,
            Disturbance::Input if is_sync => 1.0,
            Disturbance::Input => 0.3,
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
        // The input during a save has many more variants than a crash.
        let decay = if self.is_background { 0.3 } else { 1.0 };
        let repetition = (1.0 + self.attempts[disturbance as usize] as f64).powf(decay);
        self.promise(disturbance) * rarity * hit_rate / repetition
    }

    /// Whether a disturbance that is worth a trial has not happened yet.
    pub(super) fn is_missed(&self, disturbance: Disturbance) -> bool {
        self.promise(disturbance) >= WORTH_A_TRIAL
            && (self.attempts[disturbance as usize] == 0 || self.holds == 0)
    }

    pub(super) fn untried(&self, may_crash: bool) -> impl Iterator<Item = Disturbance> {
        Disturbance::all(may_crash)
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
        merge_fields!(self, before, after: occasions, follows_change, attempts, holds, is_background, failed_restarts;
            except place);
    }
}
