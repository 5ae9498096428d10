//! The faults drawn behind the operations: dark blocks where a node was down, hatching and a wall where the
//! network was partitioned, and stripes for impaired links, disks and clocks.
//!
//! Each fault is drawn from its confirmed start to its confirmed end. Faults without an observed effect are
//! outlines, and their labels end with a question mark.

use super::labels::{Area, Kind, Label};
use super::{Drawing, LANE_GAP};
use crate::render::html::svg::text_width;
use crate::text::operation::node_state;
use crate::text::{self, names, stretch, visible};
use evidence::coverage::Coverage;
use evidence::coverage::quorum::reached;
use history::Fault;
use history::timeline::FaultSpan;

const SIDES_CHARS_MAX: usize = 70;

/// Narrower partitions show their label only on hover.
const PARTITION_LABEL_MIN: f64 = 40.0;

/// A fault within the time range of the drawing.
struct Shape<'a> {
    fault: &'a Fault,
    description: String,
    left: f64,
    width: f64,
    /// What a CSS class, a label and a tooltip end with. All are empty if an effect was observed.
    unconfirmed: [&'static str; 3],
}

impl Shape<'_> {
    fn class(&self, class: &str) -> String {
        format!("{class}{}", self.unconfirmed[0])
    }

    fn label(&self, label: &str) -> String {
        format!("{label}{}", self.unconfirmed[1])
    }

    fn title(&self, title: &str) -> String {
        format!("{title}{}", self.unconfirmed[2])
    }
}

/// How long a fault lasted: `down 3.00 s`, `on and off for 500 ms`.
fn duration(fault: &Fault, (start_ns, end_ns): (u64, u64)) -> String {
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

/// A note in a lane, which starts at one of `lefts`.
fn note(text: &str, lefts: impl FnOnce(f64) -> Vec<f64>, y: f64) -> Label {
    let width = text_width(text, 11.0);
    let candidates = lefts(width)
        .into_iter()
        .map(|x| (Area::new(x, y, width, 14.0), text.to_owned()));
    Label {
        kind: Kind::Optional,
        class: "reaches".to_owned(),
        candidates: candidates.collect(),
    }
}

impl Drawing<'_> {
    /// Draws the shapes of all faults, and returns their labels.
    pub(super) fn faults(&mut self, coverage: &Coverage) -> Vec<Label> {
        let (history, (from_ns, to_ns)) = (self.history, self.axis.range());
        let mut spans = Vec::from_iter(&coverage.faults);
        // Stopped nodes are drawn over partitions, because a dead node's links matter less.
        spans.sort_by_key(|span| !matches!(span.fault, Fault::Partition { .. }));
        let mut labels = Vec::new();
        for span in spans {
            let active = span.active_ns(u64::MAX);
            let Some(active) = active.filter(|(start, end)| *end >= from_ns && *start <= to_ns) else {
                continue;
            };
            let shape = self.shape(span, active);
            if let Fault::Partition {
                shape: name,
                sides,
                cut,
                ..
            } = &span.fault
            {
                let wall = self.partition(sides, &shape);
                if shape.width >= PARTITION_LABEL_MIN {
                    labels.push(self.partition_label(name, sides, wall, &shape));
                    if sides.len() > 2 {
                        labels.extend(self.reachable_nodes(cut, &shape));
                    }
                }
                continue;
            }
            let nodes = span.fault.nodes();
            for (lane, node) in history
                .nodes
                .iter()
                .enumerate()
                .filter(|(_, node)| nodes.contains(&node.as_str()))
            {
                labels.push(if span.fault.stopped().is_empty() {
                    self.disturbance(lane, &shape)
                } else {
                    // This node may have come back before the others.
                    let stopped = span.stopped_ns(history, node, u64::MAX).unwrap_or(active);
                    self.stopped_node(
                        lane,
                        &self.shape(span, stopped),
                        &if self.has_times {
                            duration(&span.fault, stopped)
                        } else {
                            "down".to_owned()
                        },
                    )
                });
            }
        }
        labels
    }

    fn shape<'c>(&self, span: &'c FaultSpan, period: (u64, u64)) -> Shape<'c> {
        let (left, width) = self.axis.extent(period, 1.5);
        let marks = [" unfelt", " ?", " · no effect observed"];
        Shape {
            fault: &span.fault,
            description: text::fault(&span.fault),
            left,
            width,
            unconfirmed: if span.confirmed() || crate::document::FaultRow::is_unmeasured(self.history, span) {
                [""; 3]
            } else {
                marks
            },
        }
    }

    /// Draws the block of a stopped node. Its label is the longest one that fits into the block.
    fn stopped_node(&mut self, lane: usize, shape: &Shape<'_>, duration: &str) -> Label {
        let (lane, left, width) = (&self.lanes[lane], shape.left, shape.width);
        let (top, bottom) = (
            lane.top + LANE_GAP / 2.0 - 2.0,
            lane.bottom - LANE_GAP / 2.0 + 2.0,
        );
        let (class, sign) = match shape.fault {
            Fault::Pause { .. } => ("paused", "‖"),
            _ => ("down", "✕"),
        };
        let state = node_state(shape.fault);
        let in_full = format!("{} {state} · {duration}", lane.name);
        self.svg.rect(
            &shape.class(class),
            [left, top, width, bottom - top],
            &shape.title(&in_full),
        );
        self.svg
            .line("restart", [left + width, top, left + width, bottom]);
        self.space.mark_busy(Area::new(left, top, width, bottom - top));
        // The label of an arrow may lie across the middle.
        let mut heights = vec![(top + bottom) / 2.0];
        heights.extend(
            lane.rows
                .iter()
                .map(|(.., y)| *y)
                .chain([bottom - 10.0, top + 10.0]),
        );
        let mut candidates = Vec::new();
        for text in [
            in_full,
            format!("{sign} {duration}"),
            format!("{sign} {}", lane.name),
            sign.to_owned(),
        ] {
            let text = shape.label(&text);
            let needed = text_width(&text, 11.0);
            for y in heights.iter().filter(|_| needed + 6.0 < width) {
                candidates.push((
                    Area::new(left + (width - needed) / 2.0, y - 8.0, needed, 16.0),
                    text.clone(),
                ));
            }
        }
        Label {
            kind: Kind::InBlock,
            class: "down-text".to_owned(),
            candidates,
        }
    }

    /// Draws a stripe at the bottom of a lane, with the description on hover.
    fn disturbance(&mut self, lane: usize, shape: &Shape<'_>) -> Label {
        let (bottom, left, right) = (self.lanes[lane].bottom, shape.left, shape.left + shape.width);
        let title = shape.title(&shape.description);
        self.svg.rect(
            &shape.class("disturbed"),
            [left, bottom - 5.0, shape.width, 4.0],
            &title,
        );
        let action = text::fault::action(shape.fault);
        let lefts = |width: f64| vec![left + 4.0, right - width - 4.0, right + 4.0];
        note(&shape.label(&action), lefts, bottom - 20.0)
    }

    /// Hatches the lanes of both sides, with edges at the start and end. If the two sides are groups of adjacent
    /// lanes, draws a wall between them, and returns its y.
    fn partition(&mut self, sides: &[Vec<String>], shape: &Shape<'_>) -> Option<f64> {
        let Shape { left, width, .. } = *shape;
        let title = shape.title(&shape.description);
        // If every side is a single node, there are no groups to distinguish.
        let has_groups = sides.len() < 3 || sides.iter().any(|side| side.len() > 1);
        let side_of = |node: &String| sides.iter().position(|side| side.contains(node));
        let lanes = Vec::from_iter(self.lanes.iter().zip(self.history.nodes.iter().map(side_of)));
        for (lane, side) in &lanes {
            let class = match side {
                None => continue,
                Some(side) if has_groups && side % 2 == 1 => "cut side-b",
                Some(_) => "cut side-a",
            };
            let area = [left, lane.top + 1.0, width, lane.bottom - lane.top - 2.0];
            self.svg.rect(&shape.class(class), area, &title);
        }
        let borders = Vec::from_iter(lanes.windows(2).filter(|pair| pair[0].1 != pair[1].1));
        let wall = (borders.len() == 1 && sides.len() == 2).then(|| borders[0][0].0.bottom);
        if let Some(y) = wall {
            self.svg.line("wall", [left, y, left + width, y]);
        }
        for x in [left, left + width] {
            self.svg.line("cut-edge", [x, self.top, x, self.bottom]);
        }
        wall
    }

    fn partition_label(
        &self,
        name: &str,
        sides: &[Vec<String>],
        wall: Option<f64>,
        shape: &Shape<'_>,
    ) -> Label {
        let mut text = format!("✂ {}", visible(name, 20));
        // Host names would make the label wider than the drawing. The tooltip has them.
        if sides.len() < 3 && sides.iter().map(|side| names(side).len()).sum::<usize>() <= SIDES_CHARS_MAX {
            let sides = Vec::from_iter(sides.iter().map(|side| names(side)));
            text += &format!(
                ": {}",
                sides.join(if name == "one-way" { " to " } else { " from " })
            );
        }
        text.extend(shape.fault.flap().map(|_| ", on and off"));
        // The ticks begin below the last lane.
        let heights = wall.map_or_else(
            || {
                self.lanes
                    .iter()
                    .map(|lane| lane.bottom.min(self.bottom - LANE_GAP))
                    .collect()
            },
            |y| vec![y],
        );
        let along = |y: f64| [0.5, 0.3, 0.7, 0.1, 0.9].map(|share| (shape.left + shape.width * share, y));
        Label::pill(
            "pill-cut",
            &Vec::from_iter(heights.into_iter().flat_map(along)),
            &shape.label(&text),
        )
    }

    /// For shapes without two sides: names the nodes that each node reaches in both directions.
    fn reachable_nodes(&self, cut: &[(String, String)], shape: &Shape<'_>) -> Vec<Label> {
        let nodes = &self.history.nodes;
        let labels = nodes.iter().zip(&self.lanes).map(|(node, lane)| {
            let reached = names(&reached(nodes, cut, node));
            let text = format!(
                "reaches {}",
                if reached.is_empty() { "no node" } else { &reached }
            );
            let lefts = |width: f64| vec![shape.left + shape.width - width - 6.0, shape.left + 6.0];
            note(&text, lefts, lane.top + 2.0)
        });
        labels.collect()
    }
}
