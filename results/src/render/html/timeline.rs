//! The drawing of a counterexample: nodes are lanes, clients are rows, and operations are bars.
//!
//! The members of the counterexample are solid bars, and other operations on the same object are outlines.
//! Faults are drawn behind them, and reasons are numbered arrows. Bars are to scale, so operations look
//! concurrent only if they were.
//!
//! Read next: `faults`, `holds`, `bars` and `arrows` for the layers, `labels` for text placement.

mod arrows;
mod bars;
mod faults;
mod holds;
mod labels;

use super::axis::Axis;
use super::svg::{Svg, node_name, text_width};
use super::untimed;
use crate::render::counterexample::{Counterexample, OperationLine};
use crate::text::stretch;
use checker::Violation;
use evidence::coverage::Coverage;
use history::holds::{Hold, HoldEnd};
use history::{Fault, History, Operation, Outcome};
use labels::{Area, Kind, LabelSpace};
use std::collections::{BTreeMap, BTreeSet};

const WIDTH: f64 = 860.0;
const LEFT: f64 = 108.0;
const RIGHT: f64 = WIDTH - 8.0;
const BAR: f64 = 18.0;
const LANE_GAP: f64 = 10.0;
/// A longer name of a node would reach the names of its clients, and gets a line above them.
const SHORT_NAME_CHARS: usize = 3;
const NAME_LINE: f64 = 14.0;
/// Bounds on the row height. Drawings with all operations have many rows, so their minimum is lower.
const ROW_MIN: f64 = 34.0;
const ROW_MIN_OF_ALL: f64 = 22.0;
const ROW_MAX: f64 = 56.0;
/// The target height of all lanes together, within the bounds on the row height.
const LANES_HEIGHT: f64 = 420.0;
/// Maximum number of nearby operations.
const NEARBY_MAX: usize = 9;
/// Maximum distance of a nearby operation from the members, as a multiple of their total duration.
const NEARBY_REACH: u64 = 2;
/// Maximum number of context operations in the "all operations" drawing; more would be unreadable.
const ALL_MAX: usize = 60;

/// Which operations on the same object to draw beside the members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Context {
    /// A few nearby operations. Distant operations, such as the final reads, would squeeze the members.
    Nearby,
    /// All operations, up to a maximum.
    All,
}

struct Lane {
    name: String,
    top: f64,
    bottom: f64,
    /// The number and the name of each client, and the y of the middle of its row.
    rows: Vec<(u64, String, f64)>,
}

impl Lane {
    fn is_shown(&self) -> bool {
        self.bottom > self.top
    }
}

/// A drawing under construction.
struct Drawing<'a> {
    svg: Svg,
    history: &'a History,
    /// Whether the axis shows times. Some histories from other tools record only the order of events.
    has_times: bool,
    axis: Axis,
    /// A lane for each node, and one more if the node of an operation is unknown. The lane of an idle node has no
    /// height.
    lanes: Vec<Lane>,
    top: f64,
    bottom: f64,
    space: LabelSpace,
}

/// A finished drawing, as SVG.
pub struct Timeline {
    pub drawing: String,
    /// A copy of the lane and row names, which stays in place when a wide drawing is scrolled.
    pub names: String,
    /// Whether the drawing shows how long clients held a lock.
    pub has_holds: bool,
    /// Number of drawn operations that are not members.
    pub others: usize,
}

/// Draws a counterexample. `violation` has its object, and the short forms of its reasons.
pub fn draw(
    history: &History,
    coverage: &Coverage,
    counterexample: &Counterexample<'_>,
    violation: &Violation,
    context: Context,
) -> Timeline {
    let has_times = history.end_ns() > 0;
    let by_event = (!has_times).then(|| untimed::with_positions_as_times(history));
    let history = by_event.as_ref().unwrap_or(history);
    let by_position = by_event
        .as_ref()
        .filter(|it| !it.notes.is_empty())
        .map(Coverage::new);
    let coverage = by_position.as_ref().unwrap_or(coverage);
    let holds = history::holds::holds(history, Some(violation.key));
    let members = Vec::from_iter(counterexample.members().map(|line| operation(history, line)));
    let others = others(history, counterexample, violation.key, &holds, context);
    let shown = [&others[..], &members[..]].concat();
    let arcs = counterexample
        .reasons
        .iter()
        .filter(|it| it.ends.is_some() && !it.is_real_time());
    let top = 16.0 + 22.0 * arcs.count() as f64;
    let axis = axis(coverage, &shown);
    let lanes = lanes(
        history,
        &shown,
        &faulty_nodes(coverage, axis.range()),
        top,
        context,
    );
    let bottom = lanes.last().map_or(top, |lane| lane.bottom);
    let mut names = Svg::new(LEFT, bottom + 26.0);
    names.rect("names-ground", [0.0, top, LEFT, bottom - top], "");
    name_lanes(&mut names, &lanes);
    let mut drawing = Drawing {
        svg: Svg::new(WIDTH, bottom + 26.0),
        history,
        has_times,
        axis,
        lanes,
        top,
        bottom,
        space: LabelSpace::new(Area::new(LEFT, 0.0, RIGHT - LEFT, bottom)),
    };
    let bars = drawing.place_bars(counterexample, &shown);
    drawing.background();
    drawing
        .axis
        .shade_lost_quorum(&mut drawing.svg, coverage, top, bottom);
    let of_faults = drawing.faults(coverage);
    let has_holds = drawing.holds(&holds, &bars);
    let mut of_others = Vec::from_iter(bars.iter().map(|bar| drawing.bar(bar)));
    let of_members = of_others.split_off(others.len());
    let (of_named, of_others) = of_others
        .into_iter()
        .partition(|it| matches!(it.kind, Kind::Required));
    let of_arrows = drawing.arrows(counterexample, violation, &bars);
    bars.iter().for_each(|bar| bar.draw_letter(&mut drawing.svg));
    // Labels are placed in the order of their importance.
    for label in [of_members, of_named, of_arrows, of_faults, of_others]
        .iter()
        .flatten()
    {
        drawing.space.place(&mut drawing.svg, label);
    }
    let row = counterexample.violation;
    Timeline {
        drawing: drawing
            .svg
            .finish("timeline", &row.sentence, &row.detail.join(" ")),
        names: names.finish_duplicate("names"),
        has_holds,
        others: others.len(),
    }
}

/// Finds a listed operation in the history.
fn operation<'h>(history: &'h History, line: &OperationLine<'_>) -> &'h Operation {
    &history.operations[history
        .operations
        .partition_point(|it| it.invoke < line.row.index)]
}

/// The time axis that covers the shown operations. Breaks that contain a fault's start or end are wider.
fn axis(coverage: &Coverage, shown: &[&Operation]) -> Axis {
    // The bar of an unknown outcome has no end, so the time of its timeout does not matter.
    let end_ns = |it: &Operation| {
        if it.outcome == Outcome::Info {
            it.start_ns
        } else {
            it.known_end_ns()
        }
    };
    let moments = shown.iter().flat_map(|it| [it.start_ns, end_ns(it)]);
    let faults = coverage.faults.iter().filter_map(|span| span.active_ns(u64::MAX));
    let changes: Vec<u64> = faults.flat_map(<[u64; 2]>::from).collect();
    Axis::new(moments.collect(), &changes, LEFT + 6.0, RIGHT - 14.0)
}

fn name_lanes(svg: &mut Svg, lanes: &[Lane]) {
    for lane in lanes.iter().filter(|lane| lane.is_shown()) {
        let middle = match lane.rows.first() {
            Some((.., y)) if lane.name.chars().count() > SHORT_NAME_CHARS => y - NAME_LINE - 2.0,
            _ => (lane.top + lane.bottom) / 2.0,
        };
        svg.text("lane-name", "start", [10.0, middle + 4.5], &lane.name);
        for (_, client, y) in &lane.rows {
            let name = if client.chars().count() > 9 {
                node_name(client, 15)
            } else {
                format!("client {client}")
            };
            svg.text("client-name", "end", [LEFT - 8.0, y + 3.5], &name);
        }
    }
}

/// The operations to draw beside the members, nearest in time first. The other listed operations, and the
/// releases of locks that members acquired, come before all others.
fn others<'h>(
    history: &'h History,
    counterexample: &Counterexample<'_>,
    key: u32,
    holds: &[Hold],
    context: Context,
) -> Vec<&'h Operation> {
    let members = Vec::from_iter(counterexample.members().map(|line| operation(history, line)));
    let invoke = |number: u32| history.operations[number as usize].invoke;
    let is_member = |invoke: u32| members.iter().any(|member| member.invoke == invoke);
    let mut wanted = BTreeSet::from_iter(counterexample.operations.iter().map(|line| line.row.index));
    wanted.extend(holds.iter().filter_map(|hold| match hold.end {
        HoldEnd::Release(release) if is_member(invoke(hold.acquire)) => Some(invoke(release)),
        _ => None,
    }));
    let gap = |from: &Operation, to: &Operation| to.start_ns.saturating_sub(from.known_end_ns());
    let distance = |it: &Operation| {
        members
            .iter()
            .map(|member| gap(member, it).max(gap(it, member)))
            .min()
    };
    let durations = members
        .iter()
        .map(|it| it.known_end_ns().saturating_sub(it.start_ns));
    let (distance_max, count_max) = match context {
        Context::Nearby => (
            durations
                .fold(0, u64::saturating_add)
                .saturating_mul(NEARBY_REACH),
            NEARBY_MAX,
        ),
        Context::All => (u64::MAX, ALL_MAX),
    };
    let mut others = Vec::from_iter(
        history
            .operations
            .iter()
            .filter(|it| it.key == key || wanted.contains(&it.invoke)),
    );
    others.retain(|it| !is_member(it.invoke));
    others.retain(|it| wanted.contains(&it.invoke) || distance(it) <= Some(distance_max));
    others.sort_by_cached_key(|it| (!wanted.contains(&it.invoke), distance(it)));
    others.truncate(count_max.max(counterexample.violation.sources.len()));
    others
}

/// The index of an operation's lane.
fn lane_of(history: &History, operation: &Operation) -> usize {
    usize::from(operation.node).min(history.nodes.len())
}

/// The nodes that a fault affects within a time range.
fn faulty_nodes(coverage: &Coverage, (from_ns, to_ns): (u64, u64)) -> Vec<&str> {
    let spans = coverage.faults.iter().filter(|span| {
        let active = span.active_ns(u64::MAX);
        active.is_some_and(|(start, end)| end >= from_ns && start <= to_ns)
    });
    let nodes = spans.flat_map(|span| match &span.fault {
        Fault::Partition { sides, .. } => sides.iter().flatten().map(String::as_str).collect(),
        fault => fault.nodes(),
    });
    nodes.collect()
}

/// The lanes, with a row for each client that has an operation there. A node without operations and faults is idle.
fn lanes(
    history: &History,
    shown: &[&Operation],
    faulty: &[&str],
    mut top: f64,
    context: Context,
) -> Vec<Lane> {
    let mut clients = vec![BTreeMap::new(); history.nodes.len() + 1];
    for operation in shown {
        clients[lane_of(history, operation)]
            .insert(history.client(operation), history.client_name(operation));
    }
    clients.pop_if(|without_node| without_node.is_empty());
    let name = |index: usize| history.nodes.get(index).map_or("clients", String::as_str);
    let rows = clients.iter().enumerate();
    let rows =
        Vec::from_iter(rows.map(|(index, it)| it.len().max(faulty.contains(&name(index)).into()) as f64));
    let row_min = if context == Context::All {
        ROW_MIN_OF_ALL
    } else {
        ROW_MIN
    };
    let gaps = rows.iter().filter(|rows| **rows > 0.0).count() as f64 * LANE_GAP;
    let row_height = ((LANES_HEIGHT - gaps) / rows.iter().sum::<f64>()).clamp(row_min, ROW_MAX);
    let mut lanes = Vec::new();
    for (index, (clients, rows)) in clients.into_iter().zip(rows).enumerate() {
        let name = node_name(name(index), 10);
        let has_name_line = !clients.is_empty() && name.chars().count() > SHORT_NAME_CHARS;
        // A high row has room for the name above its client.
        let first = top
            + if has_name_line {
                (2.0 * NAME_LINE - 8.0 - row_height / 2.0).max(0.0)
            } else {
                0.0
            };
        let bottom = if rows > 0.0 {
            first + LANE_GAP + row_height * rows
        } else {
            top
        };
        let heights = (0u32..).map(|row| first + LANE_GAP / 2.0 + row_height * (f64::from(row) + 0.5));
        lanes.push(Lane {
            name,
            top,
            bottom,
            rows: clients
                .into_iter()
                .zip(heights)
                .map(|((number, name), y)| (number, name, y))
                .collect(),
        });
        top = bottom;
    }
    lanes
}

impl Drawing<'_> {
    /// Draws the lanes, names, grid and breaks.
    fn background(&mut self) {
        let (svg, top, bottom) = (&mut self.svg, self.top, self.bottom);
        for (lane, class) in self
            .lanes
            .iter()
            .filter(|lane| lane.is_shown())
            .zip(["lane even", "lane odd"].into_iter().cycle())
        {
            svg.rect(class, [LEFT, lane.top, RIGHT - LEFT, lane.bottom - lane.top], "");
        }
        name_lanes(svg, &self.lanes);
        for (tick, time) in self.axis.ticks(110.0) {
            let text = if self.has_times {
                time
            } else if let Some(label) = untimed::label(untimed::unit(self.history), tick) {
                label
            } else {
                continue;
            };
            let x = self.axis.x(tick);
            svg.line("grid", [x, top, x, bottom]);
            let middle = x.min(WIDTH - text_width(&text, 11.0) / 2.0);
            svg.text("tick", "middle", [middle, bottom + 17.0], &text);
        }
        for (left, right, duration_ns) in self.axis.breaks() {
            svg.rect("break", [left, top, right - left, bottom - top], "not to scale");
            for x in [left, right] {
                svg.path("break-edge", &zigzag(x, top, bottom));
            }
            let text = if self.has_times {
                format!("// {}", stretch(duration_ns))
            } else {
                "//".to_owned()
            };
            svg.text(
                "break-text",
                "middle",
                [(left + right) / 2.0, bottom + 17.0],
                &text,
            );
        }
    }
}

/// The torn edge of a break.
fn zigzag(x: f64, top: f64, bottom: f64) -> String {
    let mut d = format!("M{x:.1} {top:.1}");
    let steps = ((bottom - top) / 7.0) as u32;
    for step in 1..=steps {
        let offset = if step % 2 == 0 { 0.0 } else { 3.5 };
        d += &format!(" L{:.1} {:.1}", x + offset, top + f64::from(step) * 7.0);
    }
    d
}
