//! The faults of the whole run, one lane per node.
//!
//! Partitions are coloured by the side that a node is on, and stopped periods are drawn over them. Packet,
//! disk and clock faults are a thin stripe at the bottom of a lane. A stripe at the top marks the primary,
//! and vertical marks show log lines about primary changes. Read next: `legend`.

use super::{LANE, LEFT, RIGHT, TimeScale};
use crate::document::phases::{SHRINK, STEPS, named_phases};
use crate::log_file::noted_line;
use crate::render::html::svg::{Svg, text_width};
use crate::text::{names, visible};
use evidence::coverage::Coverage;
use evidence::coverage::quorum::reached;
use history::timeline::{FaultSpan, PrimaryClaim, exits};
use history::{Fault, History, Note, Outcome};

/// Height of the stripe for packet, disk and clock faults.
pub const STRIPE: f64 = 4.0;
pub const PRIMARY_STRIPE: f64 = 3.0;
/// Width of the mark of a log line.
const LOG_MARK: f64 = 1.5;
/// Baseline of the title and of the legend beside it.
pub const BASELINE: f64 = 17.0;
const LABEL_SIZE: f64 = 9.5;

/// A fault on one node's lane.
#[derive(Clone, Debug)]
pub struct LaneSpan {
    /// The CSS class: `cut-minority` (the node reaches no majority), `cut-majority`, `down`, `paused` or
    /// `disturbed`.
    pub class: &'static str,
    /// The fault kind, as in `--nemesis`.
    pub kind: String,
    /// Whether the fault toggled on and off while it was active.
    pub flaps: bool,
    /// The confirmed start, in nanoseconds.
    pub start_ns: u64,
    pub end_ns: u64,
    /// The tooltip.
    pub title: String,
    /// The label, shown if there is space: the peers that the node is cut off from.
    pub label: String,
}

/// The faults on each node, in drawing order: partitions, then stopped periods (when the node's links matter
/// less), then disturbances.
pub fn lanes(history: &History, coverage: &Coverage) -> Vec<Vec<LaneSpan>> {
    history
        .nodes
        .iter()
        .map(|node| lane(history, coverage, node))
        .collect()
}

fn lane(history: &History, coverage: &Coverage, node: &str) -> Vec<LaneSpan> {
    let end_ns = history.end_ns().max(1);
    let mut lane = Vec::new();
    for layer in [Layer::Partition, Layer::Stopped, Layer::Disturbance] {
        let of_layer = |span: &&FaultSpan| Layer::new(&span.fault) == layer;
        for span in coverage.faults.iter().filter(of_layer) {
            let active = match layer {
                Layer::Stopped => span.stopped_ns(history, node, end_ns),
                Layer::Partition | Layer::Disturbance => span.active_ns(end_ns),
            };
            // The middle node of a bridge belongs to a side, but no node is cut off from it.
            if let Some(active) = active
                && span.fault.nodes().contains(&node)
            {
                let mut drawn = fault_span(&span.fault, active, node, &history.nodes);
                if let Some((title, _)) = coverage.names.turns(span) {
                    (drawn.kind, drawn.title) = (coverage.names.kind(span).to_owned(), title);
                }
                lane.push(drawn);
            }
        }
        if layer == Layer::Stopped {
            lane.extend(crashes(history, node, end_ns));
        }
    }
    lane
}

/// A node's downtimes after crashes. A downtime ends with the node's next successful operation.
fn crashes(history: &History, node: &str, end_ns: u64) -> Vec<LaneSpan> {
    let mut spans = Vec::new();
    for (start_ns, _, status) in exits(history).filter(|(_, exited, _)| *exited == node) {
        let operations = &history.operations;
        let first = operations.partition_point(|operation| operation.start_ns < start_ns);
        let answered = operations[first..]
            .iter()
            .find(|operation| operation.outcome == Outcome::Ok && history.node_name(operation) == Some(node));
        spans.push(LaneSpan {
            class: "down",
            kind: "exit".to_owned(),
            flaps: false,
            start_ns,
            end_ns: answered.map_or(end_ns, |operation| operation.start_ns),
            title: format!("{} crashed: {}", visible(node, 20), visible(status, 80)),
            label: "✕ crashed".to_owned(),
        });
    }
    spans
}

/// Marks the primary on the lanes of all nodes.
pub(super) fn draw_primary(
    svg: &mut Svg,
    history: &History,
    claims: &[PrimaryClaim],
    scale: TimeScale,
    top: f64,
) {
    for claim in claims {
        let Some(index) = history.nodes.iter().position(|node| *node == claim.node) else {
            continue;
        };
        let left = scale.x(claim.start_ns);
        let width = scale.x(claim.end_ns).max(left + 1.0) - left;
        let area = [left, top + index as f64 * LANE + 1.0, width, PRIMARY_STRIPE];
        let title = format!("{} claims to be the primary", visible(&claim.node, 20));
        svg.rect("primary", area, &title);
    }
    for (at_ns, note) in &history.notes {
        let Note::PrimaryLog { node, line } = note else {
            continue;
        };
        if let Some(index) = history.nodes.iter().position(|other| other == node) {
            let y = top + index as f64 * LANE + 1.0;
            let title = format!("{} logged: {}", visible(node, 20), noted_line(line));
            svg.rect("primary", [scale.x(*at_ns), y, LOG_MARK, LANE - 3.0], &title);
        }
    }
}

pub(super) fn draw(svg: &mut Svg, history: &History, lanes: &[Vec<LaneSpan>], scale: TimeScale, top: f64) {
    svg.text("plot-title", "start", [0.0, BASELINE], "Faults");
    for (index, (node, lane)) in history.nodes.iter().zip(lanes).enumerate() {
        let y = top + index as f64 * LANE;
        svg.text("tick", "end", [LEFT - 8.0, y + 10.5], &visible(node, 8));
        svg.rect("lane even", [LEFT, y + 1.0, RIGHT - LEFT, LANE - 3.0], "");
        for span in lane {
            let left = scale.x(span.start_ns);
            let width = scale.x(span.end_ns).max(left + 2.0) - left;
            let area = match span.class {
                "disturbed" => [left, y + LANE - 6.0, width, STRIPE],
                _ => [left, y + 1.0, width, LANE - 3.0],
            };
            svg.rect(span.class, area, &span.title);
            if span.flaps {
                svg.rect("flaps", area, &span.title);
            }
            if !span.label.is_empty() && text_width(&span.label, LABEL_SIZE) + 8.0 <= width {
                let class = format!("lane-words on-{}", span.class);
                svg.text(&class, "start", [left + 4.0, y + 10.0], &span.label);
            }
        }
    }
}

/// The drawing order of faults; later layers cover earlier ones.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Layer {
    Partition,
    Stopped,
    Disturbance,
}

impl Layer {
    fn new(fault: &Fault) -> Layer {
        match fault {
            Fault::Partition { .. } => Layer::Partition,
            other if !other.stopped().is_empty() => Layer::Stopped,
            _ => Layer::Disturbance,
        }
    }
}

/// How a fault appears on the lane of a node that it affects.
fn fault_span(fault: &Fault, (start_ns, end_ns): (u64, u64), node: &str, nodes: &[String]) -> LaneSpan {
    let mut span = LaneSpan {
        class: "disturbed",
        kind: fault.kind().to_owned(),
        flaps: fault.flap().is_some(),
        start_ns,
        end_ns,
        title: crate::text::fault(fault),
        label: String::new(),
    };
    let name = visible(node, 20);
    if let Fault::Partition { shape, cut, .. } = fault {
        let reached = reached(nodes, cut, node);
        let is_lost = |other: &&String| *other != node && !reached.contains(other);
        let lost = names(&nodes.iter().filter(is_lost).collect::<Vec<_>>());
        span.class = match reached.len() + 1 > nodes.len() / 2 {
            true => "cut-majority",
            false => "cut-minority",
        };
        let shape = visible(shape, 20);
        span.title = format!("{shape}: {}; {name} is cut off from {lost}", span.title);
        span.label = format!("✂ {lost}");
    } else if !fault.stopped().is_empty() {
        let state = crate::text::fault::what_befell(fault).unwrap_or("stopped");
        span.class = match fault {
            Fault::Pause { .. } => "paused",
            _ => "down",
        };
        span.title = format!("{name} {state}");
    }
    span
}

/// Covers the lanes during stepped rounds, whose faults the history does not record.
pub(super) fn draw_stepped_phases(svg: &mut Svg, history: &History, scale: TimeScale, top: f64) {
    let height = history.nodes.len().max(1) as f64 * LANE - 3.0;
    for (name, start_ns, end_ns) in named_phases(history) {
        let label = match name {
            STEPS => "stepped rounds",
            SHRINK => "shrinking",
            _ => continue,
        };
        let (left, right) = (scale.x(start_ns), scale.x(end_ns));
        svg.rect("stepped-phase", [left, top + 1.0, right - left, height], label);
        if text_width(label, 11.0) + 8.0 <= right - left {
            svg.text(
                "tick",
                "middle",
                [(left + right) / 2.0, top + height / 2.0 + 5.0],
                label,
            );
        }
    }
}
