//! An SVG drawing of the calls around a contradiction.
//!
//! Time runs to the right, from event to event. Every bar is at least as wide as its text, so its width does
//! not show the duration. Text from the tested code is escaped.

use super::{Step, Violation, show_call};
use linearizable_core::{CallOf, NEVER, SequentialSpec};
use std::collections::BTreeMap;

/// Maximum number of calls to draw in addition to the steps.
const OTHERS_MAX: usize = 40;

/// Sizes in pixels: a character, the distance between events, a lane, a bar, a line of text, and the
/// margin.
const CHAR: usize = 8;
const GAP: usize = 12;
const LANE: usize = 28;
const BAR: usize = 22;
const LINE: usize = 20;
const MARGIN: usize = 16;

/// Colours of steps, of the last step, of other calls, and of texts.
const STEP: &str = "#1c66a3";
const LAST: &str = "#b3261e";
const OTHER: &str = "#e0ddd6";
const INK: &str = "#1c2127";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Bar {
    client: u32,
    text: String,
    invoked: u32,
    /// Event of the completion, or [`NEVER`].
    completed: u32,
    step: Option<usize>,
}

impl Bar {
    fn width(&self) -> usize {
        width(&self.text) + CHAR
    }
}

/// Bars for the steps, and for the latest other calls that began before the last step completed; sorted by
/// client.
pub(super) fn bars<S: SequentialSpec>(
    spec: &S,
    calls: &[CallOf<S>],
    clients: &[u32],
    steps: &[&CallOf<S>],
) -> Vec<Bar> {
    let end = steps.last().map_or(0, |last| last.complete);
    let begun = calls.partition_point(|call| call.invoke < end);
    let is_step = |number: u32| steps.iter().any(|step| step.number == number);
    let others = calls[..begun].iter().rev().filter(|call| !is_step(call.number));
    let bar = |call: &CallOf<S>, step: Option<usize>| {
        let text = show_call(spec, call);
        Bar {
            client: clients[call.number as usize],
            text: match step {
                Some(index) => format!("{}: {text}", index + 1),
                None => text,
            },
            invoked: call.invoke,
            completed: call.complete,
            step,
        }
    };
    let steps = steps
        .iter()
        .enumerate()
        .map(|(index, call)| bar(call, Some(index)));
    let mut bars: Vec<Bar> = steps
        .chain(others.take(OTHERS_MAX).map(|call| bar(call, None)))
        .collect();
    bars.sort_by_key(|bar| (bar.client, bar.invoked));
    bars
}

/// Draws the bars, and lists the steps below with the state after each.
pub(super) fn draw(violation: &Violation) -> String {
    let Violation { bars, steps, .. } = violation;
    let names = bars.iter().map(|bar| width(&client_name(bar.client))).max();
    let left = MARGIN + names.unwrap_or(0);
    let columns = columns(bars, left);
    let heading = format!("not linearizable: {}", violation.sentence);
    let mut drawing = Drawing::default();
    drawing.text(MARGIN, MARGIN + LINE / 2, INK, &heading);

    // For each lane, its client and the end of its last call. A client that continued after a call with an
    // unknown outcome has overlapping calls, and needs several lanes.
    let mut lanes: Vec<(u32, u32)> = Vec::new();
    let top = |lane: usize| MARGIN + 2 * LINE + lane * LANE;
    for bar in bars.iter() {
        let is_free = |(client, end): &(u32, u32)| *client == bar.client && *end < bar.invoked;
        let lane = lanes.iter().position(is_free).unwrap_or(lanes.len());
        if lane == lanes.len() {
            if lanes.last().is_none_or(|(client, _)| *client != bar.client) {
                drawing.text(MARGIN, top(lane) + BAR / 2, INK, &client_name(bar.client));
            }
            lanes.push((bar.client, 0));
        }
        lanes[lane].1 = bar.completed;
        let color = bar.step.map_or(OTHER, |index| step_color(index, steps.len()));
        let [start, end] = [bar.invoked, bar.completed].map(|event| columns[&event]);
        drawing.bar(bar, color, [start, top(lane), end - start]);
    }

    let mut y = top(lanes.len()) + LINE;
    let step_text = |(index, step): (usize, &Step)| format!("{}: {}", index + 1, step.call);
    let texts: Vec<String> = steps.iter().enumerate().map(step_text).collect();
    let states = MARGIN + texts.iter().map(|text| width(text)).max().unwrap_or(0) + 3 * CHAR;
    for (index, (step, text)) in steps.iter().zip(&texts).enumerate() {
        drawing.text(MARGIN, y, step_color(index, steps.len()), text);
        drawing.text(states, y, INK, step.state_text());
        y += LINE;
    }
    let missing = steps.len() + violation.hidden + violation.others - bars.len();
    if missing > 0 {
        drawing.text(MARGIN, y, INK, &format!("Not drawn: {}.", super::calls(missing)));
    }
    drawing.finish(y + MARGIN)
}

/// The position of each event, from `left` on.
fn columns(bars: &[Bar], left: usize) -> BTreeMap<u32, usize> {
    let mut events: Vec<(u32, &Bar)> = bars
        .iter()
        .flat_map(|bar| [(bar.invoked, bar), (bar.completed, bar)])
        .collect();
    events.sort_by_key(|(event, _)| *event);
    let (mut columns, mut x) = (BTreeMap::new(), left);
    for (event, bar) in events {
        x += GAP;
        // The start column is only known if this event is the bar's end.
        if let Some(start) = columns.get(&bar.invoked) {
            x = x.max(start + bar.width());
        }
        columns.insert(event, x);
    }
    columns
}

fn client_name(client: u32) -> String {
    format!("client {client}")
}

fn step_color(index: usize, steps: usize) -> &'static str {
    if index + 1 == steps { LAST } else { STEP }
}

/// Approximate width of a text.
fn width(text: &str) -> usize {
    text.chars().count() * CHAR
}

/// An SVG document under construction.
#[derive(Default)]
struct Drawing {
    body: String,
    width: usize,
}

impl Drawing {
    /// Adds a text that begins at `x` and is vertically centred on `y`.
    fn text(&mut self, x: usize, y: usize, color: &str, text: &str) {
        let escaped = text
            .replace('&', "&amp;")
            .replace('<', "&lt;")
            .replace('>', "&gt;")
            .replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}");
        self.body += &format!(
            "<text x=\"{x}\" y=\"{}\" fill=\"{color}\">{escaped}</text>\n",
            y + CHAR / 2
        );
        self.width = self.width.max(x + width(text));
    }

    /// Adds a bar. The outline is dashed if the outcome of the call is unknown.
    fn bar(&mut self, bar: &Bar, color: &str, [x, y, width]: [usize; 3]) {
        let dashes = if bar.completed == NEVER { "4" } else { "none" };
        self.body += &format!(
            "<rect x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{BAR}\" rx=\"3\" fill=\"{color}\" \
             stroke=\"{INK}\" stroke-dasharray=\"{dashes}\"/>\n"
        );
        let ink = if bar.step.is_some() { "#fff" } else { INK };
        self.text(x + CHAR / 2, y + BAR / 2, ink, &bar.text);
        self.width = self.width.max(x + width);
    }

    fn finish(self, height: usize) -> String {
        let width = self.width + MARGIN;
        format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width} {height}\" width=\"{width}\" \
             height=\"{height}\" font-family=\"monospace\" font-size=\"13\">\n\
             <rect width=\"100%\" height=\"100%\" fill=\"#fff\"/>\n{}</svg>\n",
            self.body
        )
    }
}

#[cfg(test)]
mod tests;
