//! The report section with captured messages: a space-time diagram whose rows are the rows of a table, so that a
//! label of any length can wrap beside its arrow.

use crate::excerpts::messages::{MessageLine, Messages};
use crate::highlight::span::StyledSpan;

/// Distance between two lanes, in pixels.
const LANE: usize = 46;
/// The height at which an arrow crosses its row.
const Y: usize = 12;

pub struct MessagesView {
    /// The name and x of each lane.
    pub lanes: Vec<(String, usize)>,
    pub width: usize,
    /// SVG path commands for the lanes in one row. The row clips them.
    pub lane_lines: String,
    pub rows: Vec<MessageRow>,
    pub note: String,
}

pub struct MessageRow {
    pub at: String,
    /// The CSS class: `operation`, `dropped` or empty.
    pub class: &'static str,
    /// `n1 → n2`. Empty for an operation.
    pub route: String,
    /// SVG path commands for the arrow.
    pub arrow: String,
    pub label: Vec<StyledSpan>,
}

pub fn messages_view(messages: Messages) -> MessagesView {
    let Messages { lanes, lines, note } = messages;
    let row = |line: MessageLine| MessageRow {
        at: line.at,
        class: match (line.route, line.is_dropped) {
            (None, _) => "operation",
            (_, true) => "dropped",
            (_, false) => "",
        },
        route: line.route.map_or_else(String::new, |(from, to)| {
            format!("{} → {}", lanes[from], lanes[to])
        }),
        arrow: line
            .route
            .map_or_else(String::new, |(from, to)| arrow(x(from), x(to), line.is_dropped)),
        label: line.label,
    };
    MessagesView {
        rows: lines.into_iter().map(row).collect(),
        width: lanes.len() * LANE,
        lane_lines: (0..lanes.len())
            .map(|lane| format!("M{} 0v999", x(lane)))
            .collect(),
        lanes: lanes.iter().cloned().zip((0..).map(x)).collect(),
        note,
    }
}

fn x(lane: usize) -> usize {
    lane * LANE + LANE / 2
}

/// A line with an arrowhead, or with a cross before the receiver.
fn arrow(from: usize, to: usize, is_dropped: bool) -> String {
    let back = if to > from { -6 } else { 6 };
    if is_dropped {
        let end = if to > from { to - 14 } else { to + 14 };
        return format!("M{from} {Y}H{end}m-4 -4l8 8m0 -8l-8 8");
    }
    let line = if from == to {
        format!("M{from} {}h12v8H{to}", Y - 8)
    } else {
        format!("M{from} {Y}H{to}")
    };
    format!("{line}m{back} -4l{} 4l{back} 4", -back)
}
