//! The faults of a run, with their times and observed effects.

use crate::text::{self, seconds, visible};
use history::timeline::FaultSpan;
use history::{Fault, History};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A fault.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FaultRow {
    /// Number of the fault in the schedule.
    pub id: u32,
    /// Kind of fault, such as `partition` or `kill`.
    pub kind: String,
    /// Description of the fault's start, such as `kill n3`.
    #[serde(default)]
    pub beginning: String,
    /// Description of the fault's end, such as `start n3`.
    #[serde(default)]
    pub ending: String,
    /// Whether a kill was a power failure, which makes disks lose unsynced data.
    #[serde(default)]
    pub power: bool,
    /// Shape of a partition, such as `halves`; null for other faults.
    pub shape: Option<String>,
    /// Groups of nodes that a partition separates; null for other faults.
    pub sides: Option<Vec<Vec<String>>>,
    /// All affected nodes.
    pub nodes: Vec<String>,
    /// Time when the fault was requested.
    pub requested_s: f64,
    /// Time when the fault became active; null if it never did.
    pub started_s: Option<f64>,
    /// Time when the fault ended; null if that was not observed.
    pub ended_s: Option<f64>,
    /// Whether the fault was active and had an observed effect.
    pub confirmed: bool,
    /// Whether nothing has looked for an effect, as in the history of another tool. Absent if false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unmeasured: bool,
    /// Observed effects, such as the number of dropped packets.
    pub evidence: Vec<String>,
}

impl FaultRow {
    pub(super) fn new(history: &History, span: &FaultSpan) -> FaultRow {
        let (shape, sides) = match &span.fault {
            Fault::Partition { shape, sides, .. } => (Some(shape.clone()), Some(sides.clone())),
            _ => (None, None),
        };
        let end_ns = span.active_ns(u64::MAX).map(|(_, end_ns)| end_ns);
        let [beginning, ending] =
            [text::fault::beginning, text::fault::ending].map(|words| words(&span.fault));
        FaultRow {
            id: span.id,
            kind: span.fault.kind().to_owned(),
            beginning,
            ending,
            power: matches!(span.fault, Fault::Kill { power: true, .. }),
            shape,
            sides,
            nodes: span.fault.nodes().into_iter().map(str::to_owned).collect(),
            requested_s: seconds(span.requested_ns),
            started_s: span.installed_ns.map(seconds),
            ended_s: end_ns.filter(|end_ns| *end_ns != u64::MAX).map(seconds),
            confirmed: span.confirmed(),
            unmeasured: FaultRow::is_unmeasured(history, span),
            evidence: span.evidence.clone(),
        }
    }

    pub(crate) fn is_unmeasured(history: &History, span: &FaultSpan) -> bool {
        history.header.is_none() && span.felt.is_none()
    }

    /// Whether the fault can have acted in an interval. It can act as soon as it is requested.
    pub(crate) fn overlaps(&self, [from_s, to_s]: [f64; 2]) -> bool {
        let has_ended = self.ended_s.is_some_and(|ended_s| ended_s < from_s);
        self.started_s.is_some() && self.requested_s <= to_s && !has_ended
    }

    /// The time from which the fault counts for operations that end at `to_s`: its request if it was still being set up.
    pub(crate) fn start_before(&self, to_s: f64) -> Option<f64> {
        [self.started_s?, self.requested_s]
            .into_iter()
            .find(|at_s| *at_s < to_s)
    }

    /// `kill n3 (2.000 to 3.100 s)`
    pub(crate) fn with_times(&self) -> String {
        let name = visible(&self.beginning, 80);
        let from = text::clock(self.started_s.unwrap_or(self.requested_s), 3);
        match self.ended_s {
            Some(to_s) => format!(
                "{name} ({} to {})",
                from.trim_end_matches(" s"),
                text::clock(to_s, 3)
            ),
            None => format!("{name} (from {from})"),
        }
    }
}
