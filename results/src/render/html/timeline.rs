//! The drawing of a counterexample: nodes are lanes, clients are rows, and operations are bars.
//!
//! The operations of the counterexample (the *core*) are solid bars, and nearby operations on the same object
//! are outlines. Faults are drawn behind them, and ordering constraints are numbered arrows. Bars are to
//! scale, so operations look concurrent only if they were.
//!
//! Read next: `faults`, `holds`, `bars` and `arrows` for the layers, `label_space` for text placement.

mod arrows;
mod bars;
mod faults;
mod holds;
mod label_space;

use super::axis::Axis;
use super::svg::Svg;
use super::visible_ops::VisibleOps;
use crate::document::core_operations;
use crate::text::{stretch, visible};
use checker::{ReasonKind, Violation};
use evidence::coverage::Coverage;
use history::holds::HoldEnd;
use history::{History, NEVER, Operation, Outcome, Value};
use label_space::{Area, LabelSpace};

const WIDTH: f64 = 860.0;
const LEFT: f64 = 108.0;
const RIGHT: f64 = WIDTH - 8.0;
const BAR: f64 = 18.0;
const LANE_GAP: f64 = 10.0;
/// Bounds on the row height. Drawings with all operations have many rows, so their minimum is lower.
const ROW_MIN: f64 = 34.0;
const ROW_MIN_OF_ALL: f64 = 22.0;
const ROW_MAX: f64 = 56.0;
/// The target height of all lanes together, within the bounds on the row height.
const LANES_HEIGHT: f64 = 420.0;
/// Maximum number of nearby operations.
const NEARBY_MAX: usize = 9;
/// Maximum distance of a nearby operation from the core, as a multiple of the core operations' total
/// duration.
const NEARBY_REACH: u64 = 2;
/// Maximum number of context operations in the "all operations" drawing; more would be unreadable.
const ALL_MAX: usize = 60;
/// The synthetic time per event, for drawing a history without times.
const EVENT_NS: u64 = 1_000_000;

/// Which operations on the same object to draw beside the core.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Context {
    /// A few nearby operations. Distant operations, such as the final reads, would squeeze the core.
    Nearby,
    /// All operations, up to a maximum.
    All,
}

struct Row {
    client: u64,
    y: f64,
}

struct Lane {
    name: String,
    top: f64,
    bottom: f64,
    rows: Vec<Row>,
}

/// A drawing under construction.
struct Drawing<'a> {
    svg: Svg,
    /// The text layer, which is added on top of everything else at the end.
    top_layer: Svg,
    history: &'a History,
    /// Whether the axis shows times. Some histories from other tools record only the order of events.
    has_times: bool,
    /// Whether labels include the key, because the counterexample is on several objects.
    names_keys: bool,
    axis: Axis,
    lanes: Vec<Lane>,
    top: f64,
    bottom: f64,
    /// The values of the core, in the order of their colours.
    values: Vec<Value>,
    space: LabelSpace,
}

/// A finished drawing, as SVG.
pub struct Timeline {
    pub drawing: String,
    /// A copy of the lane and row names, which stays in place when a wide drawing is scrolled.
    pub names: String,
    /// Whether the drawing shows how long clients held a lock.
    pub has_holds: bool,
}

pub fn draw(history: &History, coverage: &Coverage, ops: &VisibleOps<'_>, context: Context) -> Timeline {
    let (violation, row) = (&*ops.violation, &*ops.row);
    let has_times = history.end_ns() > 0;
    let by_event = (!has_times).then(|| with_event_times(history));
    let history = by_event.as_ref().unwrap_or(history);
    let core: Vec<u32> = violation.core.iter().map(|member| member.operation).collect();
    let others = context_ops(history, violation, context);
    let shown: Vec<u32> = core.iter().chain(&others).copied().collect();
    let arcs = violation
        .reasons
        .iter()
        .filter(|reason| reason.kind == ReasonKind::Value && reason.from != reason.to)
        .count();
    let top = 16.0 + 22.0 * arcs as f64;
    let row_min = match context {
        Context::Nearby => ROW_MIN,
        Context::All => ROW_MIN_OF_ALL,
    };
    let lanes = lanes(history, &shown, top, row_min);
    let bottom = lanes.last().map_or(top, |lane| lane.bottom);
    let height = bottom + 26.0;
    let mut drawing = Drawing {
        svg: Svg::new(WIDTH, height),
        top_layer: Svg::new(WIDTH, height),
        history,
        has_times,
        names_keys: row.core.iter().any(|member| member.key.is_some()),
        axis: axis(history, coverage, &shown),
        lanes,
        top,
        bottom,
        values: values(history, &core),
        space: LabelSpace::new(Area::new(LEFT, 0.0, RIGHT - LEFT, bottom)),
    };
    drawing.background();
    drawing.no_quorum(coverage);
    drawing.faults(coverage);
    let has_holds = drawing.holds(violation.key, &core, &others);
    drawing.bars(violation, &others);
    let pills = drawing.arrows(violation);
    // Labels are placed in the order of their importance.
    for member in &violation.core {
        let operation = &history.operations[member.operation as usize];
        drawing.label(operation, Some(member.label));
    }
    for pill in &pills {
        drawing.pill(pill.class, &pill.candidates, &pill.label);
    }
    drawing.fault_labels(coverage);
    for number in &others {
        drawing.label(&history.operations[*number as usize], None);
    }
    let mut names = Svg::new(LEFT, height);
    names.rect("names-ground", [0.0, top, LEFT, bottom - top], "");
    name_lanes(&mut names, &drawing.lanes);
    drawing.svg.append(drawing.top_layer);
    Timeline {
        drawing: drawing
            .svg
            .finish("timeline", &row.sentence, &row.detail.join(" ")),
        names: names.finish_duplicate("names"),
        has_holds,
    }
}

/// Gives the operations of a history without times synthetic times, based on their event numbers.
fn with_event_times(history: &History) -> History {
    let mut history = history.clone();
    for operation in &mut history.operations {
        operation.start_ns = u64::from(operation.invoke) * EVENT_NS;
        operation.end_ns = match operation.complete {
            NEVER => u64::MAX,
            complete => u64::from(complete) * EVENT_NS,
        };
    }
    history
}

/// The time axis that covers the shown operations. Breaks that contain a fault's start or end are wider.
fn axis(history: &History, coverage: &Coverage, shown: &[u32]) -> Axis {
    let moments = shown.iter().flat_map(|number| {
        let operation = &history.operations[*number as usize];
        [operation.start_ns, operation.known_end_ns()]
    });
    let changes: Vec<u64> = coverage
        .faults
        .iter()
        .filter_map(|span| span.active_ns(u64::MAX))
        .flat_map(|(start, end)| [start, end])
        .collect();
    Axis::new(moments.collect(), &changes, LEFT + 6.0, RIGHT - 14.0)
}

fn name_lanes(svg: &mut Svg, lanes: &[Lane]) {
    for lane in lanes {
        let middle = (lane.top + lane.bottom) / 2.0;
        svg.text("lane-name", "start", [10.0, middle + 4.5], &lane.name);
        for row in &lane.rows {
            let name = format!("client {}", row.client);
            svg.text("client-name", "end", [LEFT - 8.0, row.y + 3.5], &name);
        }
    }
}

/// The values of the core operations in the order of their colours, as in
/// [`crate::highlight::palette::Palette`].
fn values(history: &History, core: &[u32]) -> Vec<Value> {
    let mut values = Vec::new();
    for number in core {
        let value = value_of(&history.operations[*number as usize]);
        if !value.is_null() && !values.contains(&value) {
            values.push(value);
        }
    }
    values
}

/// The value that an operation is about: its output if it succeeded, otherwise its input.
fn value_of(operation: &Operation) -> Value {
    match operation.outcome {
        Outcome::Ok => operation.output,
        Outcome::Fail | Outcome::Info => operation.input,
    }
}

/// The operations to draw beside the core, nearest in time first. Releases of locks that the core acquired
/// come before all others.
pub fn context_ops(history: &History, violation: &Violation, context: Context) -> Vec<u32> {
    let core: Vec<u32> = violation.core.iter().map(|member| member.operation).collect();
    let core_operations: Vec<&Operation> = core_operations(history, violation).collect();
    let releases = releases(history, violation.key, &core);
    let distance = |operation: &Operation| {
        let to_member = |member: &&Operation| {
            let after = operation.start_ns.saturating_sub(member.known_end_ns());
            after.max(member.start_ns.saturating_sub(operation.known_end_ns()))
        };
        core_operations.iter().map(to_member).min().unwrap_or(0)
    };
    let duration = |operation: &&Operation| operation.known_end_ns().saturating_sub(operation.start_ns);
    let core_ns = core_operations.iter().map(duration).fold(0, u64::saturating_add);
    let (distance_max, count_max) = match context {
        Context::Nearby => (core_ns.saturating_mul(NEARBY_REACH), NEARBY_MAX),
        Context::All => (u64::MAX, ALL_MAX),
    };
    let mut others: Vec<(bool, u64, u32)> = history
        .operations
        .iter()
        .zip(0u32..)
        .filter(|(operation, number)| operation.key == violation.key && !core.contains(number))
        .map(|(operation, number)| (!releases.contains(&number), distance(operation), number))
        .filter(|(is_other, distance, _)| !is_other || *distance <= distance_max)
        .collect();
    others.sort_unstable();
    others.truncate(count_max);
    others.into_iter().map(|(.., number)| number).collect()
}

/// The operations that release the locks acquired by `acquires`.
fn releases(history: &History, key: u32, acquires: &[u32]) -> Vec<u32> {
    let holds = history::holds::holds(history, Some(key)).into_iter();
    let ended = holds.filter(|hold| acquires.contains(&hold.acquire));
    ended
        .filter_map(|hold| match hold.end {
            HoldEnd::Release(release) => Some(release),
            HoldEnd::ClientEnd | HoldEnd::Never => None,
        })
        .collect()
}

/// A lane for each node, with a row for each client that has an operation there.
fn lanes(history: &History, shown: &[u32], mut top: f64, row_min: f64) -> Vec<Lane> {
    let mut names: Vec<String> = history.nodes.clone();
    if names.is_empty() {
        names.push("clients".to_owned());
    }
    let clients: Vec<Vec<u64>> = (0..names.len())
        .map(|node| clients_of(history, shown, node))
        .collect();
    let rows: usize = clients.iter().map(|clients| clients.len().max(1)).sum();
    let row_height = ((LANES_HEIGHT - names.len() as f64 * LANE_GAP) / rows as f64).clamp(row_min, ROW_MAX);
    let mut lanes = Vec::new();
    for (name, clients) in names.iter().zip(clients) {
        let row = |(client, index): (u64, i32)| Row {
            client,
            y: top + LANE_GAP / 2.0 + row_height * (f64::from(index) + 0.5),
        };
        let rows: Vec<Row> = clients.into_iter().zip(0..).map(row).collect();
        let bottom = top + LANE_GAP + row_height * (rows.len().max(1) as f64);
        lanes.push(Lane {
            name: visible(name, 14),
            top,
            bottom,
            rows,
        });
        top = bottom;
    }
    lanes
}

/// The clients with an operation at a node, in order. Without nodes there is one lane for all.
fn clients_of(history: &History, shown: &[u32], node: usize) -> Vec<u64> {
    let mut clients: Vec<u64> = shown
        .iter()
        .map(|number| &history.operations[*number as usize])
        .filter(|operation| history.nodes.is_empty() || usize::from(operation.node) == node)
        .map(|operation| history.client(operation))
        .collect();
    clients.sort_unstable();
    clients.dedup();
    clients
}

impl Drawing<'_> {
    /// Draws the lanes, names, grid and breaks.
    fn background(&mut self) {
        for (number, lane) in self.lanes.iter().enumerate() {
            let class = if number % 2 == 0 { "lane even" } else { "lane odd" };
            let height = lane.bottom - lane.top;
            self.svg.rect(class, [LEFT, lane.top, RIGHT - LEFT, height], "");
        }
        name_lanes(&mut self.svg, &self.lanes);
        let ticks = self.axis.ticks(110.0);
        let step = ticks
            .windows(2)
            .map(|pair| pair[1].abs_diff(pair[0]))
            .min()
            .unwrap_or(1_000_000);
        let digits = (1..9).find(|digits| 10u64.pow(9 - digits) <= step).unwrap_or(9) as usize;
        for tick in ticks {
            let text = match self.has_times {
                true => format!("{:.digits$} s", tick as f64 / 1e9),
                false if tick % EVENT_NS == 0 => format!("event {}", tick / EVENT_NS),
                false => continue,
            };
            let x = self.axis.x(tick);
            self.svg.line("grid", [x, self.top, x, self.bottom]);
            self.svg.text("tick", "middle", [x, self.bottom + 17.0], &text);
        }
        for (left, right, duration_ns) in self.axis.breaks() {
            let height = self.bottom - self.top;
            self.svg
                .rect("break", [left, self.top, right - left, height], "not to scale");
            for x in [left, right] {
                self.svg.path("break-edge", &zigzag(x, self.top, self.bottom));
            }
            let position = [(left + right) / 2.0, self.bottom + 17.0];
            let text = match self.has_times {
                true => format!("// {}", stretch(duration_ns)),
                false => "//".to_owned(),
            };
            self.svg.text("break-text", "middle", position, &text);
        }
    }

    fn lane(&self, node: &str) -> Option<usize> {
        let node = visible(node, 14);
        self.lanes.iter().position(|lane| lane.name == node)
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
