//! Chooses the cuts of the next try, and learns from tries that fail.
//!
//! A try combines the cuts that promise the largest expected gain. If it fails, each of its cuts becomes less
//! probable, by Bayes' rule. This is the idea of probabilistic delta debugging.

use std::collections::{HashMap, HashSet};

use super::cuts::{Cut, Kind};
use crate::stepper::Stopped;

/// A cut with a smaller chance is not worth a replay.
const CHANCE_MIN: f64 = 0.04;
/// The share of its chance that a failed cut regains when another cut succeeds. A step that was needed may have
/// been needed only by a step that is gone now.
const SECOND_CHANCE: f64 = 0.1;
/// The chance of a cut that has succeeded on one cluster, while another cluster found a smaller round.
const PROVEN_CHANCE: f64 = 0.95;

/// The results of the tries so far.
pub(crate) struct Odds {
    /// For each step of the smallest trace, a number that stays the same when other steps are removed.
    identities: Vec<usize>,
    evidence: HashMap<(Kind, usize), Evidence>,
    proven: HashSet<(Kind, usize)>,
}

/// The factors by which tries have lowered the chance of a cut.
struct Evidence {
    current: f64,
    /// The factor that applies after the next success.
    next: f64,
}

impl Odds {
    pub(crate) fn new(steps: usize) -> Odds {
        Odds {
            identities: (0..steps).collect(),
            evidence: HashMap::new(),
            proven: HashSet::new(),
        }
    }

    fn key(&self, cut: &Cut) -> (Kind, usize) {
        (cut.kind, self.identities[cut.subject])
    }

    fn chance(&self, cut: &Cut) -> f64 {
        if self.proven.contains(&self.key(cut)) {
            return PROVEN_CHANCE;
        }
        cut.chance
            * self
                .evidence
                .get(&self.key(cut))
                .map_or(1.0, |evidence| evidence.current)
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
    fn choose(&self, mut cuts: Vec<Cut>) -> Vec<Cut> {
        cuts.retain(|cut| self.chance(cut) >= CHANCE_MIN);
        let (mut chosen, mut steps) = (Vec::new(), Vec::new());
        loop {
            let gain = |cut: &Cut| {
                let new = cut.steps.iter().filter(|step| !steps.contains(*step)).count();
                (steps.len() + new) as f64 * self.chance(cut)
            };
            let best = (0..cuts.len()).max_by(|&a, &b| gain(&cuts[a]).total_cmp(&gain(&cuts[b])));
            let Some(best) = best.filter(|&best| gain(&cuts[best]) > steps.len() as f64) else {
                return chosen;
            };
            let cut = cuts.swap_remove(best);
            steps.extend(&cut.steps);
            steps.sort_unstable();
            steps.dedup();
            chosen.push(cut);
        }
    }

    fn record_failure(&mut self, cuts: &[Cut]) {
        let all: f64 = cuts.iter().map(|cut| self.chance(cut)).product();
        for cut in cuts {
            let before = self.chance(cut);
            let after = (before - all) / (1.0 - all);
            let evidence = self.evidence.entry(self.key(cut)).or_insert(Evidence {
                current: 1.0,
                next: 1.0,
            });
            evidence.current *= after / before;
            evidence.next *= (after / before).max(SECOND_CHANCE);
        }
    }

    /// `origins` has, for each step of the new smallest trace, its index in the previous smallest trace.
    pub(crate) fn record_success(&mut self, origins: impl Iterator<Item = usize>) {
        self.identities = origins.map(|step| self.identities[step]).collect();
        self.evidence
            .values_mut()
            .for_each(|evidence| evidence.current = evidence.next);
    }
}
