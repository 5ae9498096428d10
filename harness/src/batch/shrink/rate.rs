//! The statistical rule for flaky failures: how often a smaller case must fail to be accepted.
//!
//! One failure proves little: a case that fails in one run of fifty is useless, and may still fail on the
//! first try. Each case is therefore compared with the original run by Wald's sequential probability ratio
//! test (*Sequential tests of statistical hypotheses*, 1945). After every run, the rule compares the
//! likelihood of the results at the original's measured failure rate with their likelihood at a quarter of
//! that rate.
//!
//! The guarantee: a case that fails less than a quarter as often as the original is accepted with a
//! probability of at most 10 %. This holds however often the rule is evaluated, because under this hypothesis
//! the expected ratio never grows (Ville's inequality). There is no such guarantee against rejecting a good
//! case: about one in three is rejected, but the search goes on to try similar cases. It later retries each
//! remaining fault with the [thorough](RateRule::thorough) rule.

use results::replays::wilson;

/// The fraction of the original's failure rate below which a case is useless.
const SHARE_MIN: f64 = 0.25;
/// The likelihood ratio at or above which a case is accepted: the inverse of the probability of accepting a
/// useless case.
const ACCEPT: f64 = 10.0;
/// The likelihood ratio at or below which a case is rejected. If every run of the original fails, one run
/// without a failure is enough.
const REJECT: f64 = 0.4;
/// The rejection threshold of the thorough rule, which needs about twice as many runs.
const REJECT_THOROUGH: f64 = 0.1;
/// The likelihood ratio at or below which new runs refute an accepted case.
const REFUTE: f64 = 0.05;
/// An undecided case is rejected after this many runs.
const RUNS_MAX: u32 = 30;

/// Results of several runs of one case.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sample {
    pub runs: u32,
    /// Number of runs that reproduced the failure.
    pub failed: u32,
}

impl Sample {
    /// Adds a run.
    pub fn add(&mut self, has_failed: bool) {
        self.runs += 1;
        self.failed += u32::from(has_failed);
    }

    /// The 95 % confidence interval of the rate; `None` without runs.
    pub fn ci95(self) -> Option<[f64; 2]> {
        (self.runs > 0).then(|| wilson(self.failed as usize, self.runs as usize))
    }
}

/// The rule for smaller cases of one original run.
#[derive(Clone, Copy, Debug)]
pub struct RateRule {
    /// The estimated failure rate of the original.
    rate: f64,
    reject: f64,
}

impl RateRule {
    pub fn new(original: Sample) -> RateRule {
        // Laplace's estimate, because three failures in three runs do not prove that every run fails.
        RateRule {
            rate: f64::from(original.failed + 1) / f64::from(original.runs + 2),
            reject: REJECT,
        }
    }

    /// The thorough rule, which seldom rejects a case that fails as often as the original. It can continue
    /// where the quick rule stopped, because the guarantee does not depend on when a case is rejected.
    pub fn thorough(self) -> RateRule {
        RateRule {
            reject: REJECT_THOROUGH,
            ..self
        }
    }

    /// Whether to accept a case; `None` if more runs are needed.
    pub fn decide(self, sample: Sample) -> Option<bool> {
        match self.ratio(sample) {
            ratio if ratio >= ACCEPT => Some(true),
            ratio if ratio <= self.reject || sample.runs >= RUNS_MAX => Some(false),
            _ => None,
        }
    }

    /// Whether new runs show that an accepted case fails too rarely after all.
    pub fn is_refuted(self, sample: Sample) -> bool {
        self.ratio(sample) <= REFUTE
    }

    /// The likelihood of the results at the original's failure rate, divided by their likelihood at the rate
    /// of a useless case.
    fn ratio(self, sample: Sample) -> f64 {
        let passed = f64::from(sample.runs - sample.failed);
        let pass_ratio = (1.0 - self.rate) / (1.0 - self.rate * SHARE_MIN);
        SHARE_MIN.recip().powf(f64::from(sample.failed)) * pass_ratio.powf(passed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ORIGINALS: [Sample; 4] = [
        Sample { runs: 3, failed: 3 },
        Sample { runs: 6, failed: 3 },
        Sample { runs: 10, failed: 2 },
        Sample { runs: 10, failed: 1 },
    ];

    /// The exact probability that a case with this rate is accepted.
    fn acceptance(rule: RateRule, rate: f64) -> f64 {
        let mut accepted = 0.0;
        // The probability of each number of failures so far, without a decision.
        let mut undecided = vec![1.0];
        for runs in 1..=RUNS_MAX {
            let mut next = vec![0.0; undecided.len() + 1];
            for (failed, probability) in undecided.into_iter().enumerate() {
                for (failed, chance) in [(failed + 1, rate), (failed, 1.0 - rate)] {
                    let sample = Sample {
                        runs,
                        failed: failed as u32,
                    };
                    match rule.decide(sample) {
                        Some(true) => accepted += probability * chance,
                        Some(false) => {}
                        None => next[failed] += probability * chance,
                    }
                }
            }
            undecided = next;
        }
        accepted
    }

    #[test]
    fn a_useless_case_is_accepted_with_at_most_ten_percent() {
        for rule in ORIGINALS.map(RateRule::new) {
            for share in [0.0, 0.1, 0.5, 1.0] {
                let rate = rule.rate * SHARE_MIN * share;
                let accepted = acceptance(rule, rate).max(acceptance(rule.thorough(), rate));
                assert!(accepted <= 0.1, "{rule:?}: {accepted}");
            }
        }
    }

    #[test]
    fn a_case_with_the_original_rate_is_accepted_much_more_often() {
        for rule in ORIGINALS.map(RateRule::new) {
            let (good, useless) = (
                acceptance(rule, rule.rate),
                acceptance(rule, rule.rate * SHARE_MIN),
            );
            assert!(good > 0.4 && good > 5.0 * useless, "{rule:?}: {good} {useless}");
            let thorough = acceptance(rule.thorough(), rule.rate);
            assert!(thorough > 0.7 && thorough > good, "{rule:?}: {thorough}");
        }
    }

    #[test]
    fn certain_failures_need_two_runs_and_their_absence_one() {
        let rule = RateRule::new(Sample { runs: 3, failed: 3 });
        assert_eq!(rule.decide(Sample { runs: 1, failed: 1 }), None);
        assert_eq!(rule.decide(Sample { runs: 2, failed: 2 }), Some(true));
        assert_eq!(rule.decide(Sample { runs: 1, failed: 0 }), Some(false));
        assert!(!rule.is_refuted(Sample { runs: 2, failed: 0 }));
        assert!(rule.is_refuted(Sample { runs: 3, failed: 0 }));
    }

    #[test]
    fn every_case_is_decided_after_a_bounded_number_of_runs() {
        let rule = RateRule::new(Sample { runs: 10, failed: 1 });
        assert!((0..=RUNS_MAX).all(|failed| {
            let runs = RUNS_MAX;
            rule.decide(Sample { runs, failed }).is_some()
        }));
        assert_eq!(Sample::default().ci95(), None);
    }
}
