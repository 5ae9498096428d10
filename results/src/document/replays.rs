//! Results of replays, which repeat the operations and faults of a run.
//!
//! `replays.jsonl` in the original run's directory has one line per replay. The timing of the system under
//! test varies, so a violation recurs only at some rate, which is reported with a confidence interval.
//! `harness replay` runs the replays.

use crate::document::{Outcome, Results};
use crate::text::{count, counted, listed, visible};
use checker::{is_same_bug, kind_name};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Result of one replay: a line of `replays.jsonl`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replay {
    /// The run id of the replay. Empty if the replay failed before it got an id.
    pub run: String,
    /// Verdict of the replay.
    pub verdict: Outcome,
    /// The code of the replay's first finding, such as its kind of violation.
    pub code: String,
}

impl Replay {
    /// Summarizes the results of a replay. `None` stands for a replay without results.
    pub fn new(results: Option<&Results>) -> Replay {
        let run = results.and_then(|results| results.run.as_ref());
        Replay {
            run: run.map(|run| run.id.clone()).unwrap_or_default(),
            verdict: results.map_or(Outcome::Error, |results| results.verdict),
            code: results.map_or("", Results::finding_code).to_owned(),
        }
    }
}

/// Summary of all replays of a run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Replays {
    /// Number of replays.
    pub attempted: usize,
    /// `stall` or `crash`, if the original run was unknown for that reason. A replay with the same reason then counts
    /// like a violation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// Number of replays with a violation.
    pub invalid: usize,
    /// Number of replays that reproduced the original violation, with the same code or with one of
    /// `other_symptoms`.
    pub same_code: usize,
    /// Other violation codes that the same bug may have caused, each with its number of replays. Absent if
    /// empty.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub other_symptoms: BTreeMap<String, usize>,
    /// Number of replays without a verdict. They do not count towards the rate.
    pub error: usize,
    /// Share of replays with a violation among the replays with a verdict; null if no replay has a verdict.
    pub rate: Option<f64>,
    /// 95 % confidence interval of the rate (Wilson score interval).
    pub ci95: Option<[f64; 2]>,
}

impl Replays {
    /// Summarizes the replays of a run. `code` is the original violation's code. Returns `None` if there are
    /// no replays.
    pub fn sum(replays: &[Replay], code: &str) -> Option<Replays> {
        let count = |is_counted: &dyn Fn(&Replay) -> bool| replays.iter().filter(|it| is_counted(it)).count();
        let failure = match code {
            evidence::PROGRESS => Some("stall"),
            evidence::crashes::RULE => Some("crash"),
            _ => None,
        };
        let has_failed = |it: &Replay| it.verdict == Outcome::Invalid || failure.is_some() && it.code == code;
        let is_same = |it: &Replay| has_failed(it) && is_same_bug(code, &it.code);
        let mut other_symptoms = BTreeMap::new();
        for other in replays.iter().filter(|it| is_same(it) && it.code != code) {
            *other_symptoms.entry(other.code.clone()).or_default() += 1;
        }
        let invalid = count(&has_failed);
        let error = count(&|it| it.verdict == Outcome::Error);
        let decided = replays.len() - error;
        (!replays.is_empty()).then(|| Replays {
            attempted: replays.len(),
            failure: failure.map(str::to_owned),
            invalid,
            same_code: count(&is_same),
            other_symptoms,
            error,
            rate: (decided > 0).then(|| invalid as f64 / decided as f64),
            ci95: (decided > 0).then(|| wilson(invalid, decided)),
        })
    }

    /// `7 of 10 replays had a violation, 6 of the same kind (95 % interval: 40 to 89 %).`
    pub fn sentence(&self) -> String {
        let decided = self.attempted - self.error;
        let errors = match self.error {
            0 => String::new(),
            more => format!(" {} had no verdict.", counted(more, "more replay")),
        };
        let Some([low, high]) = self.ci95 else {
            return format!("None of {} had a verdict.", counted(self.attempted, "replay"));
        };
        let kind = match (self.invalid, self.same_code) {
            (0, _) => String::new(),
            (all, same) if all == same => ", of the same kind".to_owned(),
            (_, same) => format!(", {} of the same kind", count(same)),
        };
        let failure = match &self.failure {
            None => "violation".to_owned(),
            Some(failure) if self.invalid == self.same_code => visible(failure, 20),
            Some(failure) => format!("{} or a violation", visible(failure, 20)),
        };
        let symptoms = if self.other_symptoms.is_empty() {
            String::new()
        } else {
            format!(" It also appeared as {}.", listed(&self.symptoms(), "and"))
        };
        format!(
            "{} of {} had a {failure}{kind} (95 % interval: {:.0} to {:.0} %).{symptoms}{errors}",
            count(self.invalid),
            counted(decided, "replay"),
            low * 100.0,
            high * 100.0
        )
    }

    /// `stale read (2)` for each other symptom.
    fn symptoms(&self) -> Vec<String> {
        let symptoms = self.other_symptoms.iter();
        symptoms
            .map(|(code, replays)| format!("{} ({})", visible(&kind_name(code), 40), count(*replays)))
            .collect()
    }
}

/// The 95 % Wilson score interval of a proportion, which is accurate even for few trials: E. B. Wilson,
/// *Probable inference, the law of succession, and statistical inference*, 1927.
pub fn wilson(hits: usize, trials: usize) -> [f64; 2] {
    /// The 97.5 % quantile of the normal distribution.
    const Z: f64 = 1.959_963_984_540_054;
    let (hits, n) = (hits as f64, trials as f64);
    let share = hits / n;
    let middle = share + Z * Z / (2.0 * n);
    let half = Z * (share * (1.0 - share) / n + Z * Z / (4.0 * n * n)).sqrt();
    let scale = 1.0 + Z * Z / n;
    // For shares of 0 and 1, one bound equals the share. Clamp so that rounding cannot move the bound past
    // it.
    [
        ((middle - half) / scale).clamp(0.0, share),
        ((middle + half) / scale).clamp(share, 1.0),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn replay(verdict: Outcome, code: &str) -> Replay {
        Replay {
            run: String::new(),
            verdict,
            code: code.to_owned(),
        }
    }

    #[test]
    fn replays_without_a_verdict_do_not_count_for_the_rate() {
        let mut replays = vec![replay(Outcome::Invalid, "a"); 6];
        replays.push(replay(Outcome::Invalid, "b"));
        replays.extend(vec![replay(Outcome::Valid, ""); 2]);
        replays.push(replay(Outcome::Unknown, "a"));
        replays.push(replay(Outcome::Error, ""));
        let sum = Replays::sum(&replays, "a").unwrap();
        assert_eq!(
            (sum.attempted, sum.invalid, sum.same_code, sum.error),
            (11, 7, 6, 1)
        );
        assert_eq!(
            sum.sentence(),
            "7 of 10 replays had a violation, 6 of the same kind (95 % interval: 40 to 89 %). 1 more replay had no verdict."
        );
        assert_eq!(Replays::sum(&[], "a"), None);
        let broken = Replays::sum(&[replay(Outcome::Error, "")], "a").unwrap();
        assert_eq!(broken.rate, None);
        assert_eq!(broken.sentence(), "None of 1 replay had a verdict.");
    }

    #[test]
    fn the_same_bug_may_come_back_with_another_symptom() {
        let codes = [
            "register.stale-read",
            "register.going-back",
            "register.stale-read",
            "register.lost-write",
        ];
        let replays = codes.map(|code| replay(Outcome::Invalid, code));
        let sum = Replays::sum(&replays, "register.lost-write").unwrap();
        assert_eq!((sum.same_code, sum.other_symptoms["register.stale-read"]), (4, 2));
        assert_eq!(
            sum.sentence(),
            "4 of 4 replays had a violation, of the same kind (95 % interval: 51 to 100 %). \
             It also appeared as going back (1) and stale read (2)."
        );
        let sum = Replays::sum(&replays, "register.aborted-effect").unwrap();
        assert_eq!((sum.same_code, sum.other_symptoms.len()), (2, 2));
    }

    #[test]
    fn the_interval_matches_published_values() {
        let close = |[low, high]: [f64; 2], expected: [f64; 2]| {
            assert!((low - expected[0]).abs() < 5e-4, "{low} {high}");
            assert!((high - expected[1]).abs() < 5e-4, "{low} {high}");
        };
        close(wilson(7, 10), [0.3968, 0.8922]);
        close(wilson(0, 10), [0.0, 0.2775]);
        close(wilson(10, 10), [0.7225, 1.0]);
        close(wilson(1, 1), [0.2065, 1.0]);
    }
}
