//! How long a fault may keep a correct system from serving: a failover, and the timeout of a client that has asked the old leader.

use super::{Failover, IN_LONG_SPAN, client_timeout_ns};
use checker::{Capability, Model};
use history::History;
use history::text::seconds;

/// A longer timeout gives the run a failover time, unless virtual clocks have exaggerated the timeout.
const ELECTION_TIMEOUT_MS_MAX: u64 = 2000;
/// Two elections with the longest usual timeouts. A steady fault of the default length outlasts this time and a client's timeout.
const ASSUMED_NS: u64 = 3_500_000_000;

/// The time that a system may take after a fault begins or ends.
#[derive(Clone, Debug, Default)]
pub struct Allowance {
    pub(super) source: Source,
    /// Whether a failover that takes longer is no stall, because the descriptor promises no time.
    pub(crate) may_be_late: bool,
    failover_ns: u64,
    timeout_ns: u64,
}

/// Where the failover time comes from.
#[derive(Clone, Debug, Default)]
pub(super) enum Source {
    Declared(Failover),
    /// Two of the election timeouts that stepped rounds have measured.
    Measured,
    Assumed,
    /// Any node may propose a decree. Nothing is known about the system of another tool's file.
    #[default]
    NoLeader,
}

impl Allowance {
    pub(super) fn new(history: &History, declared: Option<&Failover>) -> Allowance {
        let log = crate::recorded::search_report(history).and_then(|report| report.log);
        let election_ms = log.map_or(0, |log| log.election_timeout_ms.min(ELECTION_TIMEOUT_MS_MAX));
        let has_leader = history.header.as_ref().is_some_and(|header| {
            !Model::from_name(&header.model).is_some_and(|model| model.has(Capability::DecidedOnce))
        });
        let (source, failover_ns) = match declared {
            Some(failover) => (Source::Declared(failover.clone()), failover.may_take_ns),
            None if election_ms > 0 => (Source::Measured, 2 * election_ms * 1_000_000),
            None if has_leader => (Source::Assumed, ASSUMED_NS),
            None => (Source::NoLeader, 0),
        };
        Allowance {
            source,
            may_be_late: has_leader && history.header.as_ref().is_some_and(|it| it.failover_ns.is_none()),
            failover_ns,
            timeout_ns: client_timeout_ns(history).max(IN_LONG_SPAN.lead_ns),
        }
    }

    /// The failover time plus the client's timeout.
    pub fn total_ns(&self) -> u64 {
        self.failover_ns.saturating_add(self.timeout_ns)
    }

    /// Whether a span of this length is long enough to be a stall. Spans already exclude a declared failover time.
    pub(super) fn is_exceeded_by(&self, span_ns: u64) -> bool {
        matches!(self.source, Source::Declared(_) | Source::NoLeader) || span_ns >= self.total_ns()
    }

    /// `two measured election timeouts (0.6 s) and the client's timeout`
    pub fn describe(&self) -> String {
        let failover_s = seconds(self.failover_ns);
        let failover = match &self.source {
            Source::Declared(failover) => format!("the {}", failover.describe()),
            Source::Measured => format!("two measured election timeouts ({failover_s:.1} s)"),
            Source::Assumed => format!("the default time for a failover ({failover_s:.1} s)"),
            Source::NoLeader => return "the client's timeout".to_owned(),
        };
        format!("{failover} and the client's timeout")
    }
}
