//! What a replay needs in order to repeat a round, and how often that works.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Action, Timing, Trace};

/// The accepted chance that all replays of a test miss a bug that is still there.
const RISK: f64 = 0.001;
/// The most replays that a test may need.
const REPLAYS_MAX: u32 = 200;
/// Reads of the clocks can make a step longer by this much.
pub(crate) const JITTER_MS: u64 = 3;

/// How the nodes of a round run. The default is how a search runs them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[schemars(rename = "StepConditions")]
pub struct Conditions {
    /// Whether the overdue timers of a runtime with several threads fire before its input. Otherwise the two race.
    pub timers_first: bool,
    /// Whether each node sees only one processor.
    pub one_processor: bool,
    /// The Unix time at which the round begins, if the round depends on it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wall_time_s: Option<u32>,
    /// Whether the nodes start without the shims of version managers, which would draw from their random bytes.
    pub skips_shims: bool,
    /// How timers fire within a wait.
    pub timing: Timing,
    /// Whether a JVM only interprets, and seeds its generators from the seed of the round.
    pub repeatable_java: bool,
}

impl Default for Conditions {
    fn default() -> Conditions {
        Conditions {
            timers_first: true,
            one_processor: false,
            wall_time_s: None,
            skips_shims: true,
            timing: Timing::Slack,
            repeatable_java: true,
        }
    }
}

impl Conditions {
    pub(crate) fn are_default(&self) -> bool {
        *self == Conditions::default()
    }
}

/// How often the replays of a new step file had its finding.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Reliability {
    /// The replays with the finding.
    pub failed: u32,
    /// All replays.
    pub replays: u32,
}

impl Reliability {
    /// How many replays have to pass until luck is no explanation. `None` if the steps fail too seldom for a test.
    ///
    /// The measured rate is uncertain too, so each pass lowers it, by Laplace's rule of succession.
    pub fn passes_needed(self) -> Option<u32> {
        let mut luck = 1.0;
        (1..=REPLAYS_MAX).find(|&pass| {
            luck *= 1.0 - (f64::from(self.failed) + 1.0) / (f64::from(self.replays) + f64::from(pass) + 1.0);
            luck < RISK
        })
    }
}

impl Trace {
    /// Whether a step only fires the timers that were overdue before an input.
    pub fn is_overdue_timer(&self, step: usize) -> bool {
        matches!(self.steps[step].action, Action::Wait { limit_ms: 0, .. })
    }

    /// The number of leading steps that take the same time and send the same messages in both rounds.
    pub fn steps_alike(&self, other: &Trace) -> usize {
        let sent = |trace: &Trace, step: usize| {
            let mut sent = Vec::from_iter(
                trace
                    .sent_in(step)
                    .map(|it| (it.from, it.to, it.text.clone(), it.hex.clone())),
            );
            sent.sort();
            sent
        };
        let is_alike = |&step: &usize| {
            self.steps[step].elapsed_ms.abs_diff(other.steps[step].elapsed_ms) <= JITTER_MS
                && sent(self, step) == sent(other, step)
        };
        (0..self.lead_up().min(other.lead_up()))
            .take_while(is_alike)
            .count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_that_fail_less_often_need_more_passes() {
        let needed = [(5, 5), (15, 20), (4, 20), (1, 20), (0, 20)]
            .map(|(failed, replays)| Reliability { failed, replays }.passes_needed());
        assert_eq!(needed, [Some(7), Some(7), Some(57), None, None]);
    }
}
