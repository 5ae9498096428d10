//! Chooses the cuts of the next try, and learns from tries that fail.
//!
//! A try combines the cuts that promise the largest expected gain. If it fails, each of its cuts becomes less
//! probable, by Bayes' rule. This is the idea of probabilistic delta debugging.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use super::cuts::{Cut, Kind};
use crate::stepper::Stopped;

/// A cut with a smaller chance is not worth a replay.
const CHANCE_MIN: f64 = 0.04;
/// The share of its chance that a failed cut regains when another cut succeeds. A step that was needed may have
/// been needed only by a step that is gone now.
const SECOND_CHANCE: f64 = 0.1;
/// The chance of a cut that has succeeded on one cluster, while another cluster found a smaller round.
const PROVEN_CHANCE: f64 = 0.95;
/// How much the failure of a cut counts against a cut that includes it. The rest is bad luck with timeouts.
const OVERLAP_WEIGHT: f64 = 0.7;
/// The same for a cut of the same class in another reign. Reads, for example, may all be entries that a snapshot needs.
const CLASS_WEIGHT: f64 = 0.15;

/// The results of the tries so far.
pub(crate) struct Odds {
    /// For each step of the smallest trace, a number that stays the same when other steps are removed.
    identities: Vec<usize>,
    evidence: BTreeMap<(Kind, usize), Evidence>,
    proven: HashSet<(Kind, usize)>,
    /// The number of identities that have been given out.
    identities_used: usize,
    /// Whether cuts are identified by their steps, so that a failure also counts against larger cuts.
    compares_steps: bool,
}

/// The factors by which tries have lowered the chance of a cut.
struct Evidence {
    current: f64,
    /// The factor that applies after the next success.
    next: f64,
    /// The identities of the steps that the cut had.
    steps: Vec<usize>,
}

impl Odds {
    pub(crate) fn new(steps: usize) -> Odds {
        Odds {
            identities: (0..steps).collect(),
            evidence: BTreeMap::new(),
            proven: HashSet::new(),
            identities_used: steps,
            compares_steps: false,
        }
    }

    /// For the steps of a store, whose large cuts overlap.
    pub(crate) fn with_overlaps(steps: usize) -> Odds {
        Odds {
            compares_steps: true,
            ..Odds::new(steps)
        }
    }

    fn steps_of(&self, cut: &Cut) -> Vec<usize> {
        let removes = self.compares_steps && !matches!(cut.kind, Kind::Soften | Kind::SingleWaits);
        let steps = cut.steps.iter().filter(|_| removes);
        let mut steps = Vec::from_iter(steps.map(|&step| self.identities[step]));
        steps.sort_unstable();
        steps
    }

    fn key(&self, cut: &Cut) -> (Kind, usize) {
        (cut.kind, self.identities[cut.subject])
    }

    fn chance(&self, cut: &Cut) -> f64 {
        if self.proven.contains(&self.key(cut)) {
            return PROVEN_CHANCE;
        }
        let (key, steps) = (self.key(cut), self.steps_of(cut));
        let factor = |(other, evidence): (&(Kind, usize), &Evidence)| {
            if *other == key {
                return evidence.current;
            }
            let shared = evidence.steps.iter().filter(|it| steps.binary_search(it).is_ok());
            let share = shared.count() as f64 / evidence.steps.len().max(1) as f64;
            let is_sibling = matches!(cut.kind, Kind::Class(_)) && other.0 == cut.kind;
            let weight = (OVERLAP_WEIGHT * share * share).max(if is_sibling { CLASS_WEIGHT } else { 0.0 });
            1.0 - weight * (1.0 - evidence.current)
        };
        cut.chance * self.evidence.iter().map(factor).product::<f64>()
    }

    /// The cuts of at most `count` tries that run at once. No two tries share a cut, so each result tells something new.
    pub(crate) fn choose_tries(&self, mut cuts: Vec<Cut>, count: usize) -> Vec<Vec<Cut>> {
        let next = || {
            let chosen = self.choose(cuts.clone());
            cuts.retain(|cut| !cut.is_among(&chosen));
            (!chosen.is_empty()).then_some(chosen)
        };
        std::iter::from_fn(next).take(count).collect()
    }

    /// Learns from the results of tries, and returns the smallest success with its cuts.
    pub(crate) fn select<'a, T>(
        &mut self,
        tries: &'a [Vec<Cut>],
        results: Vec<Result<Option<T>, Stopped>>,
        size: impl Fn(&T) -> usize,
    ) -> Option<(&'a [Cut], T)> {
        let mut successes = Vec::new();
        for (cuts, result) in tries.iter().zip(results) {
            for cut in cuts {
                self.proven.remove(&self.key(cut));
            }
            match result {
                Ok(Some(success)) => successes.push((cuts.as_slice(), success)),
                Ok(None) => self.record_failure(cuts),
                Err(Stopped) => {}
            }
        }
        successes.sort_by_key(|(_, success)| size(success));
        for cut in successes.iter().skip(1).flat_map(|(cuts, _)| *cuts) {
            self.proven.insert(self.key(cut));
        }
        successes.into_iter().next()
    }

    /// The cuts of the next try. Empty if no cut is worth a try.
    fn choose(&self, cuts: Vec<Cut>) -> Vec<Cut> {
        let mut cuts = Vec::from_iter(cuts.into_iter().map(|cut| (self.chance(&cut), cut)));
        cuts.retain(|(chance, _)| *chance >= CHANCE_MIN);
        let (mut chosen, mut steps) = (Vec::new(), BTreeSet::new());
        loop {
            let gain = |(chance, cut): &(f64, Cut)| {
                let new = cut.steps.iter().filter(|step| !steps.contains(*step)).count();
                (steps.len() + new) as f64 * chance
            };
            let best = cuts
                .iter()
                .map(gain)
                .enumerate()
                .max_by(|a, b| a.1.total_cmp(&b.1));
            let Some((best, _)) = best.filter(|(_, gain)| *gain > steps.len() as f64) else {
                return chosen;
            };
            let (_, cut) = cuts.swap_remove(best);
            steps.extend(cut.steps.iter().copied());
            chosen.push(cut);
        }
    }

    fn record_failure(&mut self, cuts: &[Cut]) {
        let chances = Vec::from_iter(cuts.iter().map(|cut| self.chance(cut)));
        let all: f64 = chances.iter().product();
        for (cut, before) in cuts.iter().zip(chances) {
            let steps = self.steps_of(cut);
            let after = (before - all) / (1.0 - all);
            let evidence = self.evidence.entry(self.key(cut)).or_insert(Evidence {
                current: 1.0,
                next: 1.0,
                steps: Vec::new(),
            });
            evidence.steps = steps;
            evidence.current *= after / before;
            evidence.next *= (after / before).max(SECOND_CHANCE);
        }
    }

    /// `origins` has, for each step of the new smallest trace, its index in the previous smallest trace.
    pub(crate) fn record_success(&mut self, origins: impl Iterator<Item = usize>) {
        let (mut identities, mut kept) = (Vec::new(), HashSet::new());
        for origin in origins {
            // A step that the try has added gets a new identity.
            let known = self.identities.get(origin).filter(|&&it| kept.insert(it));
            identities.push(known.copied().unwrap_or(self.identities_used));
            self.identities_used += 1;
        }
        self.identities = identities;
        for evidence in self.evidence.values_mut() {
            evidence.current = evidence.next;
            evidence.steps.retain(|it| kept.contains(it));
        }
    }
}
