//! Network efficiency of Maelstrom nodes, with Maelstrom's metrics: messages per operation, and how long a
//! broadcast element takes to reach every node.

use crate::document::RunInfo;
use crate::text::{count, seconds};
use checker::{AnyAnalysis, Capability};
use evidence::coverage::Coverage;
use history::History;

/// Describes the network use of a run. `None` if its messages were not counted.
pub fn remark(
    info: Option<&RunInfo>,
    history: &History,
    analysis: &AnyAnalysis,
    coverage: &Coverage,
) -> Option<String> {
    let messages = info?.server_messages.filter(|messages| *messages > 0)?;
    let per_operation = messages as f64 / coverage.operations.total().max(1) as f64;
    let mut remark = format!(
        "Nodes exchanged {} messages, {per_operation:.1} per operation",
        count(messages)
    );
    if analysis.model.has(Capability::StableLatency)
        && let Some(latencies) = checker::eventual::stable_latencies(history)
    {
        remark.push_str(&format!(
            "; elements reached every node after {:.2} s (median), {:.2} s at most",
            seconds(latencies.median_ns),
            seconds(latencies.max_ns)
        ));
    }
    remark.push('.');
    Some(remark)
}
