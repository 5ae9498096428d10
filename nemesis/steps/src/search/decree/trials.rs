//! Steers a missed plan by trial, and remembers the remedies that work for this program.
//!
//! A wrong step cannot be taken back, so each trial is a new round. It repeats the plan's best round with the same
//! nodes and with one [`Remedy`] switched. If that reaches the plan, all later rounds adopt its remedies.
//!
//! Some plans also restart a node, to test its storage. If such a plan fails after the restart, it gets one
//! round without the restart. That round reaches the plan, but the trials go on as if it had not been played.

use serde::{Deserialize, Serialize};

use super::execute::{Remedies, Remedy};
use super::plans::Parts;
use crate::search::merge::Merge;

/// A missed plan gets extra rounds until it has had this many. Some plans are impossible for a program.
const ROUNDS_MAX: usize = 5;

/// One round of a plan.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
pub(crate) struct Trial {
    plan: String,
    /// The remedy that sets this round apart from a missed round.
    tested: Option<Remedy>,
    /// The departures from the suggestions of the survey.
    pub(crate) switched: Remedies,
    /// `None` until the nodes are drawn.
    pub(crate) parts: Option<Parts>,
    /// The number of moves before the first move that failed.
    pub(crate) moves: usize,
    /// The remedies on which the steps depended, up to the end of that move.
    pub(crate) considered: Remedies,
    /// Whether a node had restarted by then, although the plan's rule does not need that.
    pub(crate) has_optional_restart: bool,
    pub(crate) omits_restart: bool,
    pub(crate) is_reached: bool,
}

/// The rounds of all plans since the last survey.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
pub(crate) struct Trials(Vec<Trial>);

impl Trials {
    pub(crate) fn record(&mut self, trial: Trial) {
        self.0.push(trial);
    }

    /// The switched remedies for walks and new plans. Of the sets that have helped, this set has missed the fewest
    /// plans that are known to be possible.
    pub(crate) fn adopted(&self) -> Remedies {
        let has_helped =
            |it: &&Trial| it.is_reached && it.tested.is_some_and(|remedy| it.considered.contains(&remedy));
        let misses = |set: &&Remedies| {
            let missed = self
                .0
                .iter()
                .filter(|it| !it.is_reached && !it.omits_restart && it.switched == **set);
            missed.filter(|it| self.is_steered(&it.plan)).count()
        };
        let sets = self.0.iter().rev().filter(has_helped).map(|it| &it.switched);
        sets.min_by_key(misses).cloned().unwrap_or_default()
    }

    /// The next round of a plan.
    pub(crate) fn next(&self, plan: &str) -> Trial {
        let adopted = self.adopted();
        let has_failed = self.of(plan).any(|it| !it.is_reached && it.switched == adopted);
        let fresh = |switched| Trial {
            plan: plan.to_owned(),
            switched,
            ..Trial::default()
        };
        let has_omitted = self.0.iter().any(|it| it.plan == plan && it.omits_restart);
        if let Some(missed) = self.of(plan).find(|it| it.has_optional_restart)
            && !has_omitted
            && !self.is_reached(plan)
        {
            Trial {
                parts: missed.parts.clone(),
                omits_restart: true,
                ..fresh(missed.switched.clone())
            }
        } else if !has_failed {
            fresh(adopted)
        } else if let Some(reached) = self.of(plan).rfind(|it| it.is_reached) {
            fresh(reached.switched.clone())
        } else {
            self.vary(plan).unwrap_or_else(|| fresh(adopted))
        }
    }

    /// Switches one remedy of the round that got furthest. `None` if other nodes should be tried instead.
    fn vary(&self, plan: &str) -> Option<Trial> {
        if self.of(plan).rev().take_while(|it| it.tested.is_some()).count() >= 2 {
            return None;
        }
        let best = self.of(plan).max_by_key(|it| (it.moves, it.tested.is_none()))?;
        let with = |remedy| &best.switched ^ &Remedies::from([remedy]);
        let is_new = |remedy: &Remedy| self.of(plan).all(|it| it.switched != with(*remedy));
        let failures = |remedy| {
            self.0
                .iter()
                .filter(|it| it.tested == Some(remedy) && !it.is_reached)
                .count()
        };
        let untried = best.considered.iter().copied().filter(is_new);
        let remedy = untried.min_by_key(|&remedy| (best.switched.contains(&remedy), failures(remedy)))?;
        Some(Trial {
            plan: plan.to_owned(),
            tested: Some(remedy),
            switched: with(remedy),
            parts: best.parts.clone(),
            ..Trial::default()
        })
    }

    /// Whether a plan deserves an extra round: it was missed, or a remedy that was adopted later would change its steps.
    pub(crate) fn is_open(&self, plan: &str) -> bool {
        let adopted = self.adopted();
        let is_outdated = |it: &Trial| !(&it.switched ^ &adopted).is_disjoint(&it.considered);
        (1..ROUNDS_MAX).contains(&self.rounds(plan))
            && (!self.is_steered(plan) || self.of(plan).all(is_outdated))
    }

    pub(crate) fn rounds(&self, plan: &str) -> usize {
        self.of(plan).count()
    }

    pub(crate) fn is_reached(&self, plan: &str) -> bool {
        self.0.iter().any(|it| it.plan == plan && it.is_reached)
    }

    /// Whether the plan was reached with all its moves.
    pub(crate) fn is_steered(&self, plan: &str) -> bool {
        self.of(plan).any(|it| it.is_reached)
    }

    /// The rounds that had all moves of the plan.
    fn of(&self, plan: &str) -> impl DoubleEndedIterator<Item = &Trial> {
        self.0
            .iter()
            .filter(move |it| it.plan == plan && !it.omits_restart)
    }
}

impl Merge for Trials {
    fn merge(&mut self, before: &Trials, after: &Trials) {
        self.0.merge(&before.0, &after.0);
    }
}
