//! The part of a run that the plots show.
//!
//! In stepped rounds, throughput and latency measure the harness, and would look like an outage beside the timed faults.

use history::timeline::phase_start_ns;
use history::{History, Operation, Phase};

#[derive(Clone, Copy)]
pub struct Window {
    /// Start and end in nanoseconds. Never empty.
    pub range: (u64, u64),
    /// The number of operations at the start of the history that are not shown.
    pub skipped: usize,
    /// Whether stepped rounds are shown, which have no latencies.
    pub has_steps: bool,
}

impl Window {
    /// Leaves out the stepped rounds, unless the run has nothing else, or a violation begins in them.
    pub fn new(history: &History, violation_ns: Option<u64>) -> Window {
        let first = history.operations.first();
        let is_stepped = history.setup.first_stepped_key.is_some()
            && history.keys.iter().any(|key| history.setup.is_stepped(*key));
        let timed_ns = phase_start_ns(history, Phase::Run)
            .filter(|start_ns| is_stepped && violation_ns.is_none_or(|it| it >= *start_ns));
        let (start_ns, end_ns) = (timed_ns.or(first.map(|it| it.start_ns)), history.end_ns().max(1));
        Window {
            range: (start_ns.unwrap_or(0).min(end_ns - 1), end_ns),
            skipped: timed_ns.map_or(0, |ns| history.operations.partition_point(|it| it.start_ns < ns)),
            has_steps: is_stepped && timed_ns.is_none(),
        }
    }

    pub fn operations(self, history: &History) -> &[Operation] {
        &history.operations[self.skipped..]
    }

    pub fn title(self) -> &'static str {
        if self.skipped > 0 {
            "Timed faults"
        } else {
            "Whole run"
        }
    }
}
