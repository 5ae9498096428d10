//! The report section with captured messages: a space-time diagram whose rows are the rows of a table, so that a
//! label of any length can wrap beside its arrow.

use crate::excerpts::messages::{MessageLine, Messages};

/// Distance between two lanes, in pixels.
const LANE: usize = 46;
/// The height at which an arrow crosses its row.
const Y: usize = 12;

/// The width of the diagram.
pub fn width(messages: &Messages) -> usize {
    messages.lanes.len() * LANE
}

/// The name and x of each lane.
pub fn lanes(messages: &Messages) -> Vec<(&String, usize)> {
    messages.lanes.iter().zip((0..).map(x)).collect()
}

/// `n1 → n2`. Empty for an operation.
pub fn route(messages: &Messages, line: &MessageLine) -> String {
    let route = |(from, to): (usize, usize)| format!("{} → {}", messages.lanes[from], messages.lanes[to]);
    line.route.map(route).unwrap_or_default()
}

fn x(lane: usize) -> usize {
    lane * LANE + LANE / 2
}

/// SVG path commands for a line with an arrowhead, or with a cross before the receiver. `None` for an operation.
pub fn arrow(message: &MessageLine) -> Option<String> {
    let (from, to) = message.route.map(|(from, to)| (x(from), x(to)))?;
    let back = if to > from { -6 } else { 6 };
    if message.is_dropped {
        let end = if to > from { to - 14 } else { to + 14 };
        return Some(format!("M{from} {Y}H{end}m-4 -4l8 8m0 -8l-8 8"));
    }
    let line = if from == to {
        format!("M{from} {}h12v8H{to}", Y - 8)
    } else {
        format!("M{from} {Y}H{to}")
    };
    Some(format!("{line}m{back} -4l{} 4l{back} 4", -back))
}
