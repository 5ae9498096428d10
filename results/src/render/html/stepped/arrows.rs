//! The arrows of the space-time diagram, and their labels.
//!
//! An arrow slants from the step that sent the message down to the step that delivers it, and ends with a level
//! part that carries the label. So the label is in the row of the delivery, where no other message arrives.

use super::shapes::{Arrow, Diagram, Kind, Label, Row};
use crate::story::{Broadcast, Span, Story, Style, columns};
use crate::text::visible;
use steps::Fate;

const LABEL_COLUMNS_MAX: usize = 72;
/// The shortest horizontal distance from a lane to the bend of an arrow.
const BEND_MIN: f64 = 18.0;
/// The horizontal length of the stub for a message that never arrives.
const STUB: f64 = 22.0;

/// Adds the arrow of a message that arrives or is dropped in this row.
pub fn add_arrow(story: &Story<'_>, diagram: &Diagram, index: usize, arrives: bool, row: &mut Row) {
    let message = &story.trace.messages[index];
    let (x1, x2) = (diagram.x(message.from), diagram.x(message.to));
    let style = story.mark_style(row.steps.start);
    let (class, kind, tag) = match (arrives, story.mark(row.steps.start)) {
        (false, _) => ("lost", Kind::Lost, Some(Span::plain(" lost"))),
        (true, Some(anomaly)) => (
            if style == Style::Fault { "late" } else { "on-time" },
            Kind::Message,
            Some(Span::new(format!(" {anomaly}"), style)),
        ),
        (true, None) => (
            "on-time",
            Kind::Message,
            message.copy_of.map(|_| Span::new(" copy", Style::Quiet)),
        ),
    };
    let tag = Vec::from_iter(tag);
    let spans = [story.label(index, LABEL_COLUMNS_MAX - columns(&tag)), tag].concat();
    let label = Label::new(kind, spans, row.y - 9.0, story.in_full(index));
    let is_loop = message.from == message.to;
    // The direction in which the arrowhead points.
    let direction = if is_loop {
        -diagram.inward(message.to)
    } else {
        (x2 - x1).signum()
    };
    let label = label.within(diagram.room(message.to, -direction) - BEND_MIN - 14.0);
    (row.y, row.bottom) = (row.y + label.extra_height(), row.bottom + label.extra_height());
    let (y1, y2) = (diagram.y(story.origin(index)), row.y);
    let end = x2 - direction * if arrives { 4.0 } else { 12.0 };
    let (line, label) = if is_loop {
        let side = x1 - direction * BEND_MIN;
        let radius = ((y2 - y1) / 2.0).min(9.0);
        let (upper, lower) = (y1 + 2.0 * radius, y2 - radius);
        let line = format!(
            "M{x1:.1} {y1:.1}Q{side:.1} {:.1} {side:.1} {:.1}V{lower:.1}Q{side:.1} {y2:.1} {:.1} {y2:.1}",
            y1 + radius / 2.0,
            upper.min(lower),
            x1 - direction * 10.0,
        );
        let label = Label {
            middle: label.middle + 3.0,
            ..label
        };
        (line, diagram.place(label, side - direction * 5.0, -direction))
    } else {
        let level = (label.width() + 26.0).min((x2 - x1).abs() - BEND_MIN);
        let bend = x2 - direction * level;
        let line = format!(
            "M{x1:.1} {y1:.1}{}H{:.1}",
            rounded([x1, y1], [bend, y2], direction),
            end - direction * 2.0
        );
        (line, diagram.place(label, bend + direction * 10.0, direction))
    };
    let tip = if arrives {
        format!("M{end:.1} {y2:.1}l{:.1} -3.6v7.2z", -direction * 8.0)
    } else {
        cross(end, y2)
    };
    row.dots.extend(arrives.then_some(x2));
    row.arrows.push(Arrow {
        class,
        top: y1,
        line,
        tip,
        title: label.title.clone(),
    });
    row.labels.push(label);
}

/// Path commands for a line to a bend, and for a curve into the horizontal.
fn rounded([x1, y1]: [f64; 2], [x, y]: [f64; 2], direction: f64) -> String {
    let share = (14.0 / (x - x1).hypot(y - y1)).min(0.5);
    let (before_x, before_y) = (x + (x1 - x) * share, y + (y1 - y) * share);
    format!(
        "L{before_x:.1} {before_y:.1}Q{x:.1} {y:.1} {:.1} {y:.1}",
        x + direction * 12.0
    )
}

fn cross(x: f64, y: f64) -> String {
    format!("M{:.1} {:.1}l6 6m0 -6l-6 6", x - 3.0, y - 3.0)
}

/// Adds one stub, which ends at `y`, for those messages of a broadcast that have no arrow. The stub names their
/// receivers, and also their content if no arrow shows it. Returns false if all messages have an arrow.
pub fn add_stub(story: &Story<'_>, diagram: &Diagram, broadcast: &Broadcast, y: f64, row: &mut Row) -> bool {
    let has_arrow = |message: usize| match story.trace.messages[message].fate {
        Fate::Held => false,
        Fate::Delivered(_) => true,
        Fate::Lost(step) => story.trace.steps[step].action.message() == Some(message),
    };
    let lost: Vec<usize> = broadcast
        .messages
        .iter()
        .copied()
        .filter(|index| !has_arrow(*index))
        .collect();
    let Some(first) = lost.first() else { return false };
    let mut spans = Vec::new();
    if lost.len() == broadcast.messages.len() {
        spans = story.label(*first, 44);
        spans.push(Span::plain(" "));
    }
    let receivers = visible(&story.receivers(&lost), 32);
    spans.push(Span::plain(format!("to {receivers}")));
    let label = Label::new(Kind::Lost, spans, y, tooltip(story, &lost));
    let x = diagram.x(broadcast.from);
    // The stub avoids the side on which most arrows of its broadcast leave.
    let drawn = broadcast.messages.iter().filter(|index| has_arrow(**index));
    let side = |index: &usize| story.trace.messages[*index].to.cmp(&broadcast.from) as i32;
    let preferred = match drawn.map(side).sum::<i32>().signum() {
        0 => -diagram.inward(broadcast.from),
        crowded => -f64::from(crowded),
    };
    let has_room = STUB + 6.0 + label.width() <= diagram.room(broadcast.from, preferred);
    let direction = if has_room {
        preferred
    } else {
        diagram.inward(broadcast.from)
    };
    let label = label.within(diagram.room(broadcast.from, direction) - STUB - 6.0);
    row.bottom += label.extra_height();
    let end = x + direction * STUB;
    row.arrows.push(Arrow {
        class: "lost",
        top: row.y,
        line: format!("M{x:.1} {:.1}L{end:.1} {y:.1}", row.y),
        tip: cross(end, y),
        title: label.title.clone(),
    });
    row.labels
        .push(diagram.place(label, end + direction * 5.0, direction));
    true
}

/// The label, at height `y`, for the messages that a node sent to itself in one step.
pub fn loopback_label(story: &Story<'_>, diagram: &Diagram, loopback: &Broadcast, y: f64) -> Label {
    let mut spans = story.sequence(&loopback.messages, LABEL_COLUMNS_MAX);
    spans.insert(0, Span::plain("↻ "));
    let label = Label::new(Kind::Loopback, spans, y, tooltip(story, &loopback.messages));
    diagram.place_on(label, loopback.from)
}

/// The first of several messages in full, one per line.
fn tooltip(story: &Story<'_>, messages: &[usize]) -> String {
    Vec::from_iter(messages.iter().take(8).map(|index| story.in_full(*index))).join("\n")
}
