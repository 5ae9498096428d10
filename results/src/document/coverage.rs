//! What a run exercised: the operations under each kind of fault, and the periods without a quorum.

use crate::text::seconds;
use evidence::Rule;
use evidence::coverage::{Coverage, Tally};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Coverage of a run. All but `evidence` is about the main phase, and is empty or 0 if the run has only stepped rounds.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CoverageRow {
    /// Coverage by fault kind.
    pub faults: Vec<KindRow>,
    /// Operations that began while no fault was active.
    pub calm: KindRow,
    /// Periods without a quorum.
    pub no_quorum: NoQuorum,
    /// Time from the end of a fault until each kind of operation had succeeded again; null without
    /// faults.
    pub recovery_s: Option<Recovery>,
    /// Share of the main phase's operations that overlapped another one on the same object.
    pub overlap_share: f64,
    /// Share of the main phase's operations with an unknown outcome.
    pub unknown_share: f64,
    /// Fault kinds that were not injected.
    pub not_exercised: Vec<String>,
    /// Results of the evidence rules.
    pub evidence: Vec<Rule>,
}

/// Operations that began during one kind of fault.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct KindRow {
    /// Fault kind; `none` for operations outside any fault.
    pub kind: String,
    /// Number of faults of this kind that became active.
    pub count: usize,
    /// Total time with at least one of these faults active; for `none`, the time of the main phase without any.
    pub active_s: f64,
    /// Operations that began during that time.
    pub ops_begun: usize,
    /// Operations counted in `ops_begun` that succeeded.
    pub ok: usize,
    /// Operations counted in `ops_begun` that certainly had no effect.
    pub fail: usize,
    /// Operations counted in `ops_begun` that have an unknown outcome.
    pub info: usize,
}

/// Periods without a quorum, that is, without a majority of nodes that were running and connected.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NoQuorum {
    /// Number of periods.
    pub count: usize,
    /// Total length of the periods.
    pub total_s: f64,
    /// Operations that began during the periods.
    pub ops_begun: usize,
    /// Total length of additional periods with an intermittent quorum, caused by a flapping fault.
    #[serde(default)]
    pub on_and_off_s: f64,
    /// Whether quorum information is unavailable, because the history does not name the nodes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unknown: bool,
}

/// Recovery times in seconds.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Recovery {
    /// Median.
    pub median: f64,
    /// Maximum.
    pub max: f64,
}

/// Builds the row, without the results of the evidence rules.
pub(super) fn coverage_row(coverage: &Coverage) -> CoverageRow {
    let row = |kind: &str, count: usize, active_ns: u64, begun: Tally| KindRow {
        kind: kind.to_owned(),
        count,
        active_s: seconds(active_ns),
        ops_begun: begun.total(),
        ok: begun.ok,
        fail: begun.fail,
        info: begun.info,
    };
    CoverageRow {
        faults: coverage
            .kinds
            .iter()
            .map(|kind| row(&kind.kind, kind.installed, kind.active_ns, kind.begun))
            .collect(),
        calm: row("none", 0, coverage.calm_ns, coverage.calm),
        no_quorum: NoQuorum {
            count: coverage.no_quorum.len(),
            total_s: seconds(coverage.no_quorum_ns()),
            ops_begun: coverage.no_quorum_begun.total(),
            on_and_off_s: seconds(coverage.quorum_on_and_off_ns()),
            unknown: !coverage.knows_nodes,
        },
        recovery_s: coverage.recovery().map(|(median_ns, max_ns)| Recovery {
            median: seconds(median_ns),
            max: seconds(max_ns),
        }),
        overlap_share: coverage.overlap_share,
        unknown_share: coverage.unknown_share,
        not_exercised: coverage.not_exercised.iter().map(ToString::to_string).collect(),
        evidence: Vec::new(),
    }
}
