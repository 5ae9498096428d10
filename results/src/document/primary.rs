//! The primary of a run: which node claimed the role, and when.

use crate::run_info::RunInfo;
use crate::text::{seconds, times, visible};
use history::History;
use history::timeline::{primary_changes, primary_claims};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The nodes that claimed to be the primary (the leader).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PrimaryRow {
    /// Number of times that the role passed to another node.
    pub changes: usize,
    /// Claims, in the order in which they began. Two overlap while a former primary has not noticed
    /// its successor.
    pub claims: Vec<ClaimRow>,
    /// Whether the descriptor says that the primary is never replaced. Absent if not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fixed: bool,
}

/// A time in which a node claimed to be the primary.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ClaimRow {
    /// Name of the node.
    pub node: String,
    /// Time of the first answer with the claim.
    pub start_s: f64,
    /// Time of the first answer without it, or the end of the history.
    pub end_s: f64,
}

impl PrimaryRow {
    /// `None` if the nodes were not asked.
    pub(super) fn new(history: &History) -> Option<PrimaryRow> {
        let claims = primary_claims(history).into_iter();
        Some(PrimaryRow {
            changes: primary_changes(history)?,
            fixed: history.promises.fixed_primary,
            claims: claims
                .map(|claim| ClaimRow {
                    node: visible(&claim.node, 60),
                    start_s: seconds(claim.start_ns),
                    end_s: seconds(claim.end_ns),
                })
                .collect(),
        })
    }

    /// `The primary changed 7 times.` `None` if it never did, and nothing was there to change it.
    pub fn sentence(&self, had_reason: bool, run: Option<&RunInfo>) -> Option<String> {
        match self.changes {
            _ if self.claims.is_empty() => Some(
                match run.and_then(|run| run.observations.primary_probe.as_ref()) {
                    Some(probe) => format!("No node ever claimed to be the primary {}.", probe.explanation()),
                    None => "No node ever claimed to be the primary; check [node.primary] in the descriptor."
                        .to_owned(),
                },
            ),
            0 => had_reason.then(|| {
                let advice = match !self.fixed && run.is_some_and(may_add_partition_of_primary) {
                    true => " To force one, use --nemesis partition:primary.",
                    false => "",
                };
                format!("The primary never changed, so failover was not exercised.{advice}")
            }),
            changes => Some(format!("The primary changed {}.", times(changes))),
        }
    }
}

/// Whether the faults of a run came from `--nemesis`, and lack `partition:primary`.
fn may_add_partition_of_primary(run: &RunInfo) -> bool {
    let nemesis = run.options.get("nemesis").and_then(|list| list.as_str());
    let is_it = |package: &str| package.trim().starts_with("partition:") && package.contains("primary");
    nemesis.is_some_and(|list| !list.split(',').any(is_it))
}
