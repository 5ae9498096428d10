//! How the clocks move within a wait.
//!
//! A wait consists of *pauses*, after each of which the due timers fire. The pauses decide how often a periodic timer
//! fires, and so whether a step file still shows its bug. They are therefore part of the format of step files: never
//! change a [`Timing`], but add another.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A node that spins may be watching its clock, so it gets turns in a wait. This is the least time between them.
const SPINNING_TICK: Duration = Duration::from_millis(6);
/// In a wait of several nodes, a timer is late by at most this part of the limit.
pub(crate) const FAIR_PAUSES_MIN: u32 = 50;
const PAUSE_MIN: Duration = Duration::from_micros(100);

/// The rule by which timers fire within a wait.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "StepTiming")]
pub enum Timing {
    /// A timeout ends at its deadline.
    Punctual,
    /// A timeout ends a millisecond late. Runtimes round timeouts down, and would wake up again for the rest.
    #[default]
    Slack,
}

/// A wait that has not ended yet.
#[derive(Debug, Clone, Copy)]
pub struct OpenWait {
    /// The longest time that may pass.
    pub limit: Duration,
    /// The sum of the pauses so far.
    pub passed: Duration,
    /// The number of nodes whose timers may fire.
    pub nodes: usize,
    /// Whether the round has had no warm-up.
    pub is_cold: bool,
    /// Whether one of the nodes spins.
    pub spins: bool,
}

impl Timing {
    /// The time by which a timeout ends late.
    pub fn slack(self) -> Duration {
        match self {
            Timing::Punctual => Duration::ZERO,
            Timing::Slack => Duration::from_millis(1),
        }
    }

    /// The next pause of a wait whose earliest timer is due in `next_timer`.
    pub fn pause(self, wait: OpenWait, next_timer: Duration) -> Duration {
        let OpenWait { limit, passed, .. } = wait;
        let lateness_max = if wait.nodes > 1 {
            limit / FAIR_PAUSES_MIN
        } else {
            limit
        };
        // Timers may fire late. Growing pauses keep a periodic timer from making a long wait slow.
        // An election timeout is often a number of ticks, so in a cold round the pauses grow more slowly.
        let growth = (passed / if wait.is_cold { 12 } else { 4 }).min(lateness_max);
        let next_turn = if wait.spins {
            SPINNING_TICK
                .max(passed / 3)
                .max((limit / 20).min(8 * SPINNING_TICK))
        } else {
            limit
        };
        (next_timer + self.slack().min(next_timer / 2).min(lateness_max))
            .min(next_turn)
            .max(growth)
            .max(PAUSE_MIN)
            .min(limit - passed)
    }
}
