//! The parts of the space-time diagram, with their positions in pixels.

use crate::render::html::svg::mono_width;
use crate::story::{Span, columns, wrap};
use std::ops::Range;

/// The width of the diagram, which is that of a card on a wide screen.
pub const WIDTH: f64 = 1208.0;
/// The width of the column with the step numbers.
pub const GUTTER: f64 = 36.0;

/// The distance between the lines of a label.
pub const LINE_HEIGHT: f64 = 14.0;
/// With very many lanes, a label crosses a lane rather than becoming narrower than this.
const COLUMNS_MIN: usize = 6;

pub struct Diagram {
    /// The name and x of each lane.
    pub lanes: Vec<(String, f64)>,
    /// The node of each lane, in rising order. A node that takes no part in the round has no lane.
    pub nodes: Vec<usize>,
    /// The right edge of the lanes' area. The log lines are beyond it.
    pub right: f64,
    pub rows: Vec<Row>,
}

/// The band of one step. All its labels are inside it, so labels of different steps cannot overlap.
pub struct Row {
    /// Several steps if they are folded.
    pub steps: Range<usize>,
    pub top: f64,
    /// The height at which the step's message arrives, and at which the responses leave.
    pub y: f64,
    pub bottom: f64,
    pub labels: Vec<Label>,
    /// The arrows that end in this row.
    pub arrows: Vec<Arrow>,
    /// The x of each node that gets or sends a message.
    pub dots: Vec<f64>,
}

impl Row {
    /// Adds a label, and room for its further lines.
    pub fn add(&mut self, label: Label) {
        self.bottom += label.extra_height();
        self.labels.push(label);
    }

    pub fn new(steps: Range<usize>, top: f64, y: f64, bottom: f64) -> Row {
        Row {
            steps,
            top,
            y,
            bottom,
            labels: Vec::new(),
            arrows: Vec::new(),
            dots: Vec::new(),
        }
    }
}

/// The kind of a label, which decides its size and its CSS class.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Message,
    Lost,
    Loopback,
    Log,
    Request,
    Response,
    Wait,
    Crash,
    Reign,
}

impl Kind {
    pub fn class(self) -> &'static str {
        match self {
            Kind::Message => "step-message",
            Kind::Lost => "step-lost",
            Kind::Loopback => "step-loopback",
            Kind::Log => "step-log",
            Kind::Request => "step-request",
            Kind::Response => "step-response",
            Kind::Wait => "step-wait",
            Kind::Crash => "step-crash",
            Kind::Reign => "step-reign",
        }
    }

    pub fn font_size(self) -> f64 {
        match self {
            Kind::Lost | Kind::Loopback | Kind::Log => 11.0,
            _ => 12.0,
        }
    }

    /// The space left and right of the text, and the height of the label.
    pub fn padding_and_height(self) -> (f64, f64) {
        match self {
            Kind::Message | Kind::Lost | Kind::Log => (3.0, 14.0),
            Kind::Loopback => (6.0, 16.0),
            Kind::Request | Kind::Response | Kind::Wait | Kind::Crash | Kind::Reign => (9.0, 20.0),
        }
    }

    /// The number of characters that fit into a width.
    pub fn columns_in(self, width: f64) -> usize {
        ((width - 2.0 * self.padding_and_height().0) / mono_width("x", self.font_size())) as usize
    }
}

/// Text on an opaque background.
pub struct Label {
    pub kind: Kind,
    pub lines: Vec<Vec<Span>>,
    pub left: f64,
    /// The height of the first line.
    pub middle: f64,
    /// Shown on hover.
    pub title: String,
}

impl Label {
    /// A label at the left edge of the diagram.
    pub fn new(kind: Kind, spans: Vec<Span>, middle: f64, title: String) -> Label {
        Label {
            kind,
            lines: vec![spans],
            left: 0.0,
            middle,
            title,
        }
    }

    /// Breaks the text into lines that fit into a width.
    pub fn within(mut self, width: f64) -> Label {
        if self.width() > width {
            self.lines = wrap(&self.lines.concat(), self.kind.columns_in(width).max(COLUMNS_MIN));
        }
        self
    }

    /// The height of the lines after the first.
    pub fn extra_height(&self) -> f64 {
        self.lines.len().saturating_sub(1) as f64 * LINE_HEIGHT
    }

    pub fn width(&self) -> f64 {
        let text = self.lines.iter().map(|line| columns(line)).max().unwrap_or(0) as f64
            * mono_width("x", self.kind.font_size());
        text + 2.0 * self.kind.padding_and_height().0
    }
}

pub struct Arrow {
    /// The CSS class: `on-time`, `late` or `lost`.
    pub class: &'static str,
    /// The y at which the arrow starts.
    pub top: f64,
    /// SVG path commands for the line, and for its arrowhead or cross.
    pub line: String,
    pub tip: String,
    pub title: String,
}

impl Diagram {
    fn lane(&self, node: usize) -> usize {
        self.nodes.partition_point(|other| *other < node)
    }

    pub fn x(&self, node: usize) -> f64 {
        self.lanes[self.lane(node)].1
    }

    /// The height at which the messages of an earlier step leave.
    pub fn y(&self, step: usize) -> f64 {
        self.rows[self.rows.partition_point(|row| row.steps.end <= step)].y
    }

    /// The free width beside a node's lane, up to the next lane or the edge. `direction` is 1 for right and -1 for left.
    pub fn room(&self, node: usize, direction: f64) -> f64 {
        let next = self
            .lane(node)
            .checked_add_signed(direction as isize)
            .and_then(|lane| self.lanes.get(lane));
        let edge = if direction < 0.0 { GUTTER } else { self.right };
        (next.map_or(edge, |(_, x)| *x) - self.x(node)).abs() - 4.0
    }

    /// Places a label on a node's lane, clear of the other lanes.
    pub fn place_on(&self, label: Label, node: usize) -> Label {
        let (x, left, right) = (self.x(node), self.room(node, -1.0), self.room(node, 1.0));
        let label = label.within(left + right);
        let start = (x - label.width() / 2.0)
            .min(x + right - label.width())
            .max(x - left);
        self.place(label, start, 1.0)
    }

    /// Places a label so that it starts at `x` and extends in a direction: 1 for right, -1 for left, 0 for
    /// both. The label is moved as far as necessary to stay in the lanes' area.
    pub fn place(&self, mut label: Label, x: f64, direction: f64) -> Label {
        let left = x + (direction - 1.0) / 2.0 * label.width();
        label.left = left.min(self.right - 4.0 - label.width()).max(GUTTER);
        label
    }

    /// The side of a lane that has more room.
    pub fn inward(&self, node: usize) -> f64 {
        if self.lane(node) * 2 < self.lanes.len() {
            1.0
        } else {
            -1.0
        }
    }
}
