//! All limits on the real time of stepped rounds. Pure arithmetic: each time counts from the start of its phase.

use crate::plan::config::RunConfig;
use crate::plan::stepping::Stepping;
use std::time::Duration;

/// The time by which the last round of a decree may exceed the limit. An unfinished round of a store has tested something.
const LAST_ROUND_TIME: Duration = Duration::from_secs(10);
/// The time by which a run with only stepped rounds may exceed its limit, to reach enough plans for a verdict.
const FIRST_PLANS_OVERTIME: Duration = Duration::from_secs(40);
/// The same in any run whose rounds each build the program.
const REBUILD_OVERTIME: Duration = Duration::from_secs(120);
/// With `--fail-fast`, the search looks for a wrong answer for this long after a stall or a crash.
const FAIL_FAST_TIME: Duration = Duration::from_secs(3);
const PATIENCE_MIN: Duration = Duration::from_secs(15);
/// Unless `--shrink-budget` sets it, the time for shrinking grows with the messages of the finding.
const SHRINK_TIME: Duration = Duration::from_secs(25);
const SHRINK_TIME_PER_MESSAGE: Duration = Duration::from_millis(250);
const SHRINK_TIME_MAX: Duration = Duration::from_secs(90);
/// The share of that time in which the search may remove moves, before single steps are removed.
const SIMPLIFICATION_SHARE: f64 = 0.5;
/// The share that is kept for testing the late messages of the result.
const EXPERIMENT_SHARE: f64 = 0.25;
/// The time in which `doctor` plays plans. It goes on for longer only to recognise the protocol.
pub const TRIAL_TIME: Duration = Duration::from_secs(3);
const TRIAL_TIME_MAX: Duration = Duration::from_secs(23);

/// A progress check that has begun may exceed any deadline by this time, because half a check proves nothing.
pub const CHECK_OVERTIME: Duration = Duration::from_secs(30);
/// The same once the check suspects a stall.
pub const STALL_OVERTIME: Duration = Duration::from_secs(120);
/// The time for repeating a round until its finding recurs.
pub const REPETITION_TIME: Duration = Duration::from_secs(30);
/// The time for measuring how often a step file fails.
const MEASUREMENT_TIME: Duration = Duration::from_secs(10);
/// Without a result of the final reads after this time, a violation gets no cause.
pub const FINAL_READS_TIME: Duration = Duration::from_secs(10);
/// A worker that has not responded this long after a deadline or a cancellation is given up.
pub const WORKER_OVERTIME: Duration = Duration::from_secs(180);

#[derive(Debug, Clone, Copy)]
pub struct Budget {
    pub search: Duration,
    pub shrink: Duration,
    last_round: Duration,
    first_plans: Duration,
    first_plans_with_builds: Duration,
    /// The longest search after a stall or a crash.
    after_finding: Option<Duration>,
}

/// What a search has achieved, as far as its time depends on that.
#[derive(Debug, Clone, Copy, Default)]
pub struct SearchState {
    /// Whether the verdict needs plans that have not been played yet.
    pub lacks_plans: bool,
    /// Whether each round builds the program.
    pub rebuilds: bool,
    /// When the first stall or crash was found.
    pub found_at: Option<Duration>,
    /// The time that has gone into rounds that do not count.
    pub refund: Duration,
}

impl Budget {
    pub fn new(stepping: &Stepping, config: &RunConfig) -> Budget {
        Budget {
            search: stepping.time(),
            shrink: config.shrink_time().unwrap_or(SHRINK_TIME),
            last_round: if stepping.is_store {
                Duration::ZERO
            } else {
                LAST_ROUND_TIME
            },
            first_plans: if stepping.is_whole_run {
                FIRST_PLANS_OVERTIME
            } else {
                Duration::ZERO
            },
            first_plans_with_builds: REBUILD_OVERTIME,
            after_finding: config.fail_fast.then_some(FAIL_FAST_TIME),
        }
    }

    /// The budget for a finding with this many messages.
    pub fn of_finding(stepping: &Stepping, config: &RunConfig, messages: usize) -> Budget {
        let usual = (SHRINK_TIME_PER_MESSAGE * messages as u32).clamp(SHRINK_TIME, SHRINK_TIME_MAX);
        Budget {
            shrink: config.shrink_time().unwrap_or(usual),
            ..Budget::new(stepping, config)
        }
    }

    pub fn of_trial() -> Budget {
        Budget {
            search: TRIAL_TIME_MAX,
            shrink: Duration::ZERO,
            last_round: Duration::ZERO,
            first_plans: Duration::ZERO,
            first_plans_with_builds: Duration::ZERO,
            after_finding: Some(Duration::ZERO),
        }
    }

    /// The time after which no round of the search begins.
    pub fn last_round(&self, state: SearchState) -> Duration {
        self.limit(state, Duration::ZERO)
    }

    /// The time after which no step of the search begins.
    pub fn last_step(&self, state: SearchState) -> Duration {
        self.limit(state, self.last_round)
    }

    fn limit(&self, state: SearchState, overtime: Duration) -> Duration {
        // A short run may take longer for its first plans, so that a busy machine does not change its verdict.
        let needs_plans = state.lacks_plans && state.found_at.is_none();
        let first_plans = if state.rebuilds {
            self.first_plans_with_builds
        } else {
            self.first_plans
        };
        let end = self.search + state.refund + if needs_plans { first_plans } else { overtime };
        state
            .found_at
            .zip(self.after_finding)
            .map_or(end, |(found, further)| end.min(found + further))
    }

    /// The time after which rounds that have tested nothing make way for timed faults.
    pub fn patience(&self) -> Duration {
        (self.search / 3).max(PATIENCE_MIN)
    }

    /// The time after which a measurement begins only the replays that it cannot do without.
    pub fn measurement(&self) -> Duration {
        self.shrink.min(MEASUREMENT_TIME)
    }

    /// The end of the removal of moves.
    pub fn simplification(&self) -> Duration {
        self.shrink.mul_f64(SIMPLIFICATION_SHARE)
    }

    /// The end of the removal of steps.
    pub fn removal(&self) -> Duration {
        self.shrink - self.experiments()
    }

    /// The least time for the tests of late messages.
    pub fn experiments(&self) -> Duration {
        self.shrink.min(SHRINK_TIME).mul_f64(EXPERIMENT_SHARE)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);
    const BUDGET: Budget = Budget {
        search: HOUR,
        shrink: SHRINK_TIME,
        last_round: LAST_ROUND_TIME,
        first_plans: FIRST_PLANS_OVERTIME,
        first_plans_with_builds: REBUILD_OVERTIME,
        after_finding: None,
    };

    #[test]
    fn a_stall_shortens_the_search_only_with_fail_fast() {
        let found = SearchState {
            found_at: Some(Duration::from_secs(1)),
            ..SearchState::default()
        };
        assert_eq!(BUDGET.last_round(found), HOUR);
        assert_eq!(BUDGET.last_step(found), HOUR + LAST_ROUND_TIME);
        let fast = Budget {
            after_finding: Some(FAIL_FAST_TIME),
            ..BUDGET
        };
        assert_eq!(fast.last_step(found), Duration::from_secs(4));
        assert_eq!(fast.last_round(SearchState::default()), HOUR);
    }

    #[test]
    fn missing_plans_extend_the_search_until_it_has_a_finding() {
        let short = SearchState {
            lacks_plans: true,
            ..SearchState::default()
        };
        assert_eq!(BUDGET.last_round(short), HOUR + FIRST_PLANS_OVERTIME);
        let building = SearchState {
            rebuilds: true,
            ..short
        };
        assert_eq!(BUDGET.last_round(building), HOUR + REBUILD_OVERTIME);
        assert_eq!(
            BUDGET.last_round(SearchState {
                found_at: Some(Duration::ZERO),
                ..short
            }),
            HOUR
        );
    }
}
