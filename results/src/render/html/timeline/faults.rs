//! The faults drawn behind the operations: dark blocks where a node was down, hatching and a wall where the
//! network was partitioned, and a grey background where there was no quorum.
//!
//! Each fault is drawn from its confirmed start to its confirmed end. Faults without an observed effect are
//! outlines, and their labels end with a question mark.

use super::label_space::Area;
use super::{Drawing, LANE_GAP};
use crate::render::html::svg::text_width;
use crate::text::operation::node_state;
use crate::text::{names, stretch, visible};
use evidence::coverage::quorum::reached;
use evidence::coverage::{Coverage, FaultNames};
use history::Fault;
use history::timeline::FaultSpan;

/// Narrower partitions show their label only on hover.
const PARTITION_LABEL_MIN: f64 = 40.0;

/// A fault within the time range of the drawing.
struct VisibleFault<'a> {
    span: &'a FaultSpan,
    fault: &'a Fault,
    names: &'a FaultNames,
    left: f64,
    right: f64,
    duration: String,
}

impl VisibleFault<'_> {
    fn is_pause(&self) -> bool {
        matches!(self.fault, Fault::Pause { .. })
    }

    /// Whether the fault impairs links, disks or clocks without stopping a node.
    fn is_disturbance(&self) -> bool {
        let is_partition = matches!(self.fault, Fault::Partition { .. });
        !is_partition && !self.fault.is_of_clients() && self.fault.stopped().is_empty()
    }

    /// The CSS class of a shape, which is drawn as an outline if no effect was observed.
    fn class(&self, class: &str) -> String {
        match self.span.confirmed() {
            true => class.to_owned(),
            false => format!("{class} unfelt"),
        }
    }

    /// The label suffix for a fault without an observed effect.
    fn question_mark(&self) -> &'static str {
        if self.span.confirmed() { "" } else { " ?" }
    }

    /// The tooltip.
    fn title(&self, description: &str) -> String {
        match self.span.confirmed() {
            true => description.to_owned(),
            false => format!("{description} · no effect observed"),
        }
    }

    fn description(&self) -> String {
        self.names.describe(self.span, crate::text::fault)
    }

    /// The state of a node that the fault has stopped.
    fn node_state(&self) -> &str {
        self.names
            .action(self.span)
            .unwrap_or_else(|| node_state(self.fault))
    }

    fn sign(&self) -> &'static str {
        if self.is_pause() { "‖" } else { "✕" }
    }
}

/// How long a fault lasted: `down 3.00 s`, `on and off for 500 ms`.
fn duration(fault: &Fault, start_ns: u64, end_ns: u64) -> String {
    if end_ns == u64::MAX {
        return "until the end".to_owned();
    }
    let duration = stretch(end_ns - start_ns);
    match fault {
        _ if fault.flap().is_some() => format!("on and off for {duration}"),
        Fault::Pause { .. } => format!("for {duration}"),
        _ => format!("down {duration}"),
    }
}

impl Drawing<'_> {
    /// Draws the shapes of all faults. Their labels are placed later, when the free space is known.
    pub(super) fn faults(&mut self, coverage: &Coverage) {
        let faults = self.visible_faults(coverage);
        // Stopped nodes are drawn over partitions, because a dead node's links matter less.
        for fault in &faults {
            if let Fault::Partition { sides, .. } = fault.fault {
                self.partition(sides, fault);
            }
        }
        for fault in &faults {
            for node in fault.fault.stopped() {
                self.stopped_node(node, &self.on_node(node, fault));
            }
            if fault.is_disturbance() {
                self.disturbance(fault);
            }
        }
    }

    pub(super) fn fault_labels(&mut self, coverage: &Coverage) {
        for fault in self.visible_faults(coverage) {
            if let Fault::Partition {
                shape, sides, cut, ..
            } = fault.fault
            {
                self.partition_label(shape, sides, cut, &fault);
            } else if fault.is_disturbance() {
                self.disturbance_label(&fault);
            } else {
                for node in fault.fault.stopped() {
                    self.stopped_node_label(node, &self.on_node(node, &fault));
                }
            }
        }
    }

    /// Shades the time without a connected majority of running nodes.
    pub(super) fn no_quorum(&mut self, coverage: &Coverage) {
        let (from, to) = self.axis.range();
        let none = coverage
            .no_quorum
            .iter()
            .map(|span| (span, "no-quorum", "no quorum"));
        let intermittent = coverage
            .quorum_on_and_off
            .iter()
            .map(|span| (span, "on-and-off", "quorum on and off"));
        for ((start, end), class, title) in none.chain(intermittent) {
            if *end > from && *start < to {
                let (left, right) = (self.axis.x((*start).max(from)), self.axis.x((*end).min(to)));
                let height = self.bottom - self.top;
                self.svg
                    .rect(class, [left, self.top, right - left, height], title);
            }
        }
    }

    fn visible_faults<'c>(&self, coverage: &'c Coverage) -> Vec<VisibleFault<'c>> {
        let (from, to) = self.axis.range();
        let in_range = |span: &'c FaultSpan| {
            let (start, end) = span.active_ns(u64::MAX)?;
            (end >= from && start <= to).then(|| self.visible_fault(span, &coverage.names, (start, end)))
        };
        coverage.faults.iter().filter_map(in_range).collect()
    }

    fn visible_fault<'c>(
        &self,
        span: &'c FaultSpan,
        names: &'c FaultNames,
        (start, end): (u64, u64),
    ) -> VisibleFault<'c> {
        let (from, to) = self.axis.range();
        let x = |time: u64| self.axis.x(time.clamp(from, to));
        VisibleFault {
            span,
            fault: &span.fault,
            names,
            left: x(start),
            right: x(end).max(x(start) + 1.5),
            duration: duration(&span.fault, start, end),
        }
    }

    /// The fault as seen on one of the nodes that it stopped. That node may have come back before the others.
    fn on_node<'c>(&self, node: &str, fault: &VisibleFault<'c>) -> VisibleFault<'c> {
        let stopped = fault.span.stopped_ns(self.history, node, u64::MAX);
        self.visible_fault(
            fault.span,
            fault.names,
            stopped.expect("visible faults were active"),
        )
    }

    fn block(&self, node: &str, fault: &VisibleFault<'_>) -> Option<Area> {
        let lane = &self.lanes[self.lane(node)?];
        let height = lane.bottom - lane.top - LANE_GAP + 4.0;
        let top = lane.top + LANE_GAP / 2.0 - 2.0;
        Some(Area::new(fault.left, top, fault.right - fault.left, height))
    }

    fn stopped_node(&mut self, node: &str, fault: &VisibleFault<'_>) {
        let Some(block) = self.block(node, fault) else {
            return;
        };
        let class = fault.class(if fault.is_pause() { "paused" } else { "down" });
        let node = visible(node, 20);
        let title = fault.title(&format!("{node} {} · {}", fault.node_state(), fault.duration));
        self.svg
            .rect(&class, [block.x, block.y, block.width, block.height], &title);
        self.space.mark_busy(block);
        let right = block.x + block.width;
        self.svg
            .line("restart", [right, block.y, right, block.y + block.height]);
    }

    /// Places the longest label that fits into the node's block.
    fn stopped_node_label(&mut self, node: &str, fault: &VisibleFault<'_>) {
        let (Some(block), Some(lane)) = (self.block(node, fault), self.lane(node)) else {
            return;
        };
        let name = visible(node, 14);
        let (sign, duration) = (fault.sign(), &fault.duration);
        let labels = [
            format!("{name} {} · {duration}", fault.node_state()),
            format!("{sign} {duration}"),
            format!("{sign} {name}"),
            sign.to_owned(),
        ];
        let center = block.x + block.width / 2.0;
        let rows = self.lanes[lane].rows.iter().map(|row| row.y);
        // The label of an arrow may lie across the middle.
        let (top, bottom) = (block.y + 10.0, block.y + block.height - 10.0);
        let heights: Vec<f64> = [block.y + block.height / 2.0]
            .into_iter()
            .chain(rows)
            .chain([bottom, top])
            .collect();
        for label in labels {
            let label = label + fault.question_mark();
            let width = text_width(&label, 11.0);
            let free = heights
                .iter()
                .map(|y| Area::new(center - width / 2.0, y - 8.0, width, 16.0))
                .find(|area| width + 6.0 < block.width && self.space.is_free(area));
            if let Some(area) = free {
                self.space.occupy(area);
                self.top_layer
                    .text("down-text", "middle", [center, area.y + 12.0], &label);
                return;
            }
        }
    }

    /// A stripe at the bottom of each affected lane, with the description on hover.
    fn disturbance(&mut self, fault: &VisibleFault<'_>) {
        let title = fault.title(&fault.description());
        let class = fault.class("disturbed");
        for node in fault.fault.nodes() {
            let Some(lane) = self.lane(node) else { continue };
            let bottom = self.lanes[lane].bottom;
            let stripe = [fault.left, bottom - 5.0, fault.right - fault.left, 4.0];
            self.svg.rect(&class, stripe, &title);
        }
    }

    /// Labels a stripe on each lane that has space for it.
    fn disturbance_label(&mut self, fault: &VisibleFault<'_>) {
        let action = fault.names.action(fault.span).map(str::to_owned);
        let label = action.unwrap_or_else(|| crate::text::fault::action(fault.fault)) + fault.question_mark();
        for node in fault.fault.nodes() {
            let Some(lane) = self.lane(node) else { continue };
            let (width, y) = (text_width(&label, 11.0), self.lanes[lane].bottom - 19.0);
            let lefts = [fault.left + 4.0, fault.right - width - 4.0, fault.right + 4.0];
            self.lane_note(&label, lefts.map(|x| Area::new(x, y, width, 13.0)), 10.0);
        }
    }

    /// Places a note in the first quiet area. `baseline` is relative to the top of the area.
    fn lane_note<const N: usize>(&mut self, note: &str, areas: [Area; N], baseline: f64) {
        let quiet = areas.into_iter().find(|area| self.space.is_quiet(area));
        if let Some(area) = quiet {
            self.space.occupy(area);
            self.top_layer
                .text("reaches", "start", [area.x, area.y + baseline], note);
        }
    }

    /// Hatches the lanes of both sides, with a wall between the sides and edges at the start and end. If
    /// every side is a single node, there are no groups to distinguish.
    fn partition(&mut self, sides: &[Vec<String>], fault: &VisibleFault<'_>) {
        let width = fault.right - fault.left;
        let title = fault.title(&fault.description());
        let has_groups = sides.len() < 3 || sides.iter().any(|side| side.len() > 1);
        for (number, side) in sides.iter().enumerate() {
            for node in side {
                let Some(lane) = self.lane(node) else { continue };
                let (top, bottom) = (self.lanes[lane].top, self.lanes[lane].bottom);
                let class = fault.class(match number % 2 {
                    _ if !has_groups => "cut side-a",
                    0 => "cut side-a",
                    _ => "cut side-b",
                });
                self.svg
                    .rect(&class, [fault.left, top + 1.0, width, bottom - top - 2.0], &title);
            }
        }
        for y in self.walls(sides) {
            self.svg.line("wall", [fault.left, y, fault.right, y]);
        }
        for x in [fault.left, fault.right] {
            self.svg.line("cut-edge", [x, self.top, x, self.bottom]);
        }
    }

    /// The border between two sides, if each is a group of adjacent lanes.
    fn walls(&self, sides: &[Vec<String>]) -> Vec<f64> {
        let side_of = |name: &str| {
            let has_node = |side: &Vec<String>| side.iter().any(|node| visible(node, 14) == name);
            sides.iter().position(has_node)
        };
        let walls: Vec<f64> = self
            .lanes
            .windows(2)
            .filter(|pair| side_of(&pair[0].name) != side_of(&pair[1].name))
            .map(|pair| pair[0].bottom)
            .collect();
        match walls.len() == 1 && sides.len() == 2 {
            true => walls,
            false => Vec::new(),
        }
    }

    fn partition_label(
        &mut self,
        shape: &str,
        sides: &[Vec<String>],
        cut: &[(String, String)],
        fault: &VisibleFault<'_>,
    ) {
        let width = fault.right - fault.left;
        if width < PARTITION_LABEL_MIN {
            return;
        }
        let flapping = match fault.fault.flap() {
            Some(_) => ", on and off",
            None => "",
        };
        let question_mark = fault.question_mark();
        let label = match sides.len() {
            0..3 => {
                let sides: Vec<String> = sides.iter().map(|side| names(side)).collect();
                let sides = sides.join(if shape == "one-way" { " to " } else { " from " });
                format!("✂ {}: {sides}{flapping}{question_mark}", visible(shape, 20))
            }
            _ => format!("✂ {}{flapping}{question_mark}", visible(shape, 20)),
        };
        let walls = self.walls(sides);
        let heights = match walls.is_empty() {
            true => self.lanes.iter().map(|lane| lane.bottom).collect(),
            false => walls,
        };
        let shares = [0.5, 0.3, 0.7, 0.1, 0.9];
        let candidates: Vec<(f64, f64)> = heights
            .into_iter()
            .flat_map(|y| shares.map(|share| (fault.left + width * share, y)))
            .collect();
        self.pill("pill-cut", &candidates, &label);
        if sides.len() > 2 {
            self.reachable_nodes(cut, fault);
        }
    }

    /// For shapes without two sides: names the nodes that each node reaches in both directions.
    fn reachable_nodes(&mut self, cut: &[(String, String)], fault: &VisibleFault<'_>) {
        let nodes = &self.history.nodes;
        for node in nodes {
            let reached = reached(nodes, cut, node);
            let note = match reached.is_empty() {
                true => "reaches no node".to_owned(),
                false => format!("reaches {}", names(&reached)),
            };
            let Some(lane) = self.lane(node) else { continue };
            let (width, y) = (text_width(&note, 11.0), self.lanes[lane].top + 2.0);
            let lefts = [fault.right - width - 6.0, fault.left + 6.0];
            self.lane_note(&note, lefts.map(|x| Area::new(x, y, width, 14.0)), 10.5);
        }
    }
}
