//! The space-time diagram: endpoints are lanes, time runs to the right, and messages are arrows from sender
//! to receiver.
//!
//! An arrow slants by the delay that network rules added. Undelayed messages are vertical, because crossing
//! the switch takes only microseconds. A dropped message ends halfway with a cross.

use super::axis::MessageAxis;
use super::read::{Capture, Message};
use crate::document::{CoreRow, ViolationRow};
use crate::report::svg::{Svg, text_width};
use crate::text::{counted, moment, stretch, visible};

const WIDTH: f64 = 1220.0;
const LEFT: f64 = 92.0;
const RIGHT: f64 = WIDTH - 10.0;
const TOP: f64 = 30.0;
const LANE: f64 = 52.0;

pub fn draw(capture: &Capture, selected: &[&Message], row: &ViolationRow, (from, to): (u64, u64)) -> String {
    let endpoints = endpoints(capture, selected);
    let bottom = TOP + LANE * endpoints.len() as f64;
    let mut svg = Svg::new(WIDTH, bottom + 42.0);
    let spans: Vec<(u64, u64)> = row.core.iter().map(CoreRow::span_ns).collect();
    let arrivals = selected.iter().map(|message| message.at_ns);
    let moments = arrivals.chain(spans.iter().flat_map(|(start, end)| [*start, *end]));
    let axis = MessageAxis::new(moments.collect(), LEFT + 12.0, RIGHT - 12.0);
    for (index, endpoint) in endpoints.iter().enumerate() {
        let class = if index % 2 == 0 { "lane even" } else { "lane odd" };
        let top = TOP + LANE * index as f64;
        svg.rect(class, [LEFT, top, RIGHT - LEFT, LANE], "");
        let middle = top + LANE / 2.0;
        svg.text(
            "lane-name",
            "start",
            [10.0, middle + 4.5],
            &capture.endpoints[*endpoint],
        );
        svg.line("lifeline", [LEFT, middle, RIGHT, middle]);
    }
    for (member, (start, end)) in row.core.iter().zip(&spans) {
        let (x1, x2) = (axis.x(*start), axis.x(*end));
        let title = format!("{}: client {}", member.label, member.client);
        svg.rect("core-span", [x1, TOP, (x2 - x1).max(2.0), bottom - TOP], &title);
        svg.text(
            "lane-name",
            "middle",
            [(x1 + x2) / 2.0, TOP - 8.0],
            &visible(&member.label, 4),
        );
    }
    time_axis(&mut svg, &axis, bottom);
    let y = |address| {
        let endpoint = capture.endpoint(address)?;
        let index = endpoints.iter().position(|known| *known == endpoint)?;
        Some(TOP + LANE * (index as f64 + 0.5))
    };
    let xs = axis.arrivals(selected.iter().map(|message| message.at_ns));
    for (message, x) in selected.iter().zip(xs) {
        if let (Some(y1), Some(y2)) = (y(message.from), y(message.to)) {
            let sent_x = match message.delay_ns {
                0 => x,
                delay_ns => axis.x(message.at_ns.saturating_sub(delay_ns)).min(x),
            };
            arrow(&mut svg, capture, message, [sent_x, y1], [x, y2]);
        }
    }
    let title = format!(
        "{} between {} and {}",
        counted(selected.len(), "message"),
        moment(from),
        moment(to)
    );
    svg.finish(
        "messages",
        &title,
        "The table below has the same messages as text.",
    )
}

/// The endpoints that sent or received the messages, in file order.
fn endpoints(capture: &Capture, selected: &[&Message]) -> Vec<usize> {
    let addresses = selected.iter().flat_map(|message| [message.from, message.to]);
    let mut endpoints: Vec<usize> = addresses
        .filter_map(|address| capture.endpoint(address))
        .collect();
    endpoints.sort_unstable();
    endpoints.dedup();
    endpoints
}

fn time_axis(svg: &mut Svg, axis: &MessageAxis, bottom: f64) {
    let mut labelled_to = 0.0;
    for (left, right, duration_ns) in axis.idle() {
        let duration = stretch(*duration_ns);
        let inside = [left + 6.0, TOP, right - left - 12.0, bottom - TOP];
        svg.rect("break", inside, &format!("no such message for {duration}"));
        let center = (left + right) / 2.0;
        let text = format!("// {duration}");
        let half = text_width(&text, 11.0) / 2.0 + 3.0;
        // If two idle periods are close together, the second shows its duration only on hover.
        if center - half >= labelled_to && center + half <= WIDTH {
            svg.text("break-text", "middle", [center, bottom + 34.0], &text);
            labelled_to = center + half;
        }
    }
    for (moment, x) in axis.ticks(84.0) {
        svg.line("grid", [x, TOP, x, bottom + 4.0]);
        let text = format!("{:.4} s", crate::text::seconds(moment));
        svg.text("tick", "middle", [x, bottom + 17.0], &text);
    }
}

fn arrow(svg: &mut Svg, capture: &Capture, message: &Message, [x1, y1]: [f64; 2], [x2, y2]: [f64; 2]) {
    let faults = match message.faults.as_str() {
        "" => String::new(),
        faults => format!(" · {}", visible(faults, 120)),
    };
    let title = format!(
        "{} · {} · {}{faults}\n{}",
        capture.route(message),
        moment(message.at_ns),
        counted(message.bytes, "byte"),
        visible(&message.excerpt, super::EXCERPT_CHARS)
    );
    if message.is_dropped {
        let (x, y) = ((x1 + x2) / 2.0, (y1 + y2) / 2.0);
        svg.path_titled(
            "message dropped",
            &format!("M{x1:.1} {y1:.1} L{x:.1} {y:.1}"),
            &title,
        );
        let (left, right, top) = (x - 4.0, x + 4.0, y - 4.0);
        let cross = format!("M{left:.1} {top:.1} l8 8 M{right:.1} {top:.1} l-8 8");
        svg.path_titled("message cross", &cross, &title);
        return;
    }
    let class = if message.faults.is_empty() {
        "message"
    } else {
        "message disturbed-way"
    };
    let end = if y2 > y1 { y2 - 2.0 } else { y2 + 2.0 };
    svg.path_titled(class, &format!("M{x1:.1} {y1:.1} L{x2:.1} {end:.1}"), &title);
}
