//! Fits the timed faults to a slow program. Stepped rounds have measured its timeouts, and the user's values stay.

use super::{Plan, schedule};
use descriptor::Failover;
use std::time::Duration;
use steps::LogReport;

/// The defaults suit programs that fail over within this time.
const QUICK_FAILOVER: Duration = Duration::from_secs(2);
const FAILOVER_MAX: Duration = Duration::from_secs(60);
/// The number of intervals between faults in one failover.
const INTERVALS_PER_FAILOVER: u32 = 8;

impl Plan {
    /// The plan for the measured times, if they change it. `first_success` is the true time that a new cluster has needed
    /// to serve. It limits the result, because virtual clocks exaggerate the timeouts of programs that count ticks.
    pub fn at_pace(&self, measured: &LogReport, first_success: Option<Duration>) -> Option<Plan> {
        let mut plan = self.clone();
        let config = &mut plan.config;
        if !config.is_set("client_timeout") {
            config.client_timeout = config.client_timeout.max(whole_seconds(Duration::from_millis(
                3 * measured.response_time_ms,
            )));
        }
        // An election may have to be repeated. The first election has ended with the shortest of several timeouts.
        let failover = Duration::from_millis(2 * measured.election_timeout_ms).min(FAILOVER_MAX);
        let failover = whole_seconds(first_success.map_or(failover, |time| failover.min(4 * time)));
        if self.system.failover.is_none() && failover > QUICK_FAILOVER {
            plan.system.failover = Some(Failover(failover));
            if !config.is_set("nemesis_interval")
                && !config.nemesis.packages.iter().any(nemesis::Package::is_steady)
            {
                config.nemesis_interval = (failover / INTERVALS_PER_FAILOVER)
                    .max(Duration::from_millis(500))
                    .into();
            }
        }
        self.pace_note(&plan).map(|_| plan)
    }

    /// The settings in which a plan from [`Plan::at_pace`] differs, as the user would write them.
    pub fn pace_note(&self, paced: &Plan) -> Option<String> {
        let failover = paced.system.failover.filter(|_| self.system.failover.is_none());
        let timeout = Some(paced.config.client_timeout).filter(|it| *it != self.config.client_timeout);
        let interval = Some(paced.config.nemesis_interval).filter(|it| *it != self.config.nemesis_interval);
        let settings = [
            failover.map(|it| format!("failover_ms = {}", it.0.as_millis())),
            timeout.map(|it| format!("--client-timeout {}s", it.as_secs())),
            interval.map(|it| format!("--nemesis-interval {it}")),
        ];
        let settings = Vec::from_iter(settings.into_iter().flatten());
        (!settings.is_empty()).then(|| {
            format!(
                "the timed faults follow the measured timeouts: {}",
                settings.join(", ")
            )
        })
    }

    /// The least length of the main phase at this pace. It may prolong a run whose time limit is the default.
    pub(super) fn paced_duration_min(&self) -> Duration {
        if self.config.is_set("time_limit") {
            Duration::ZERO
        } else {
            schedule::main_phase_min(&self.config, &self.system)
        }
    }
}

fn whole_seconds(time: Duration) -> Duration {
    Duration::from_secs(time.as_secs_f64().ceil() as u64)
}
