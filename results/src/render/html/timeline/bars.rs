//! Operations as bars from invocation to completion, and their labels.

use super::labels::{Area, Kind, Label};
use super::{BAR, Drawing, lane_of, operation};
use crate::document::PositionRow;
use crate::highlight::palette::Palette;
use crate::render::counterexample::{Counterexample, Role};
use crate::render::html::svg::{Svg, mono_width};
use crate::text::operation::{call, result};
use crate::text::{moment, visible};
use history::{Operation, Outcome, Value};

/// Minimum width of a bar that contains its letter. A narrower bar has the letter in front of its label.
const LETTER_WIDTH: f64 = 16.0;

/// The label of a member keeps its argument if the call has at most this many bytes.
const WHOLE_CALL_MAX: usize = 24;

/// An operation at its place in the drawing.
pub struct Bar<'a> {
    pub operation: &'a Operation,
    pub area: Area,
    /// The letter of a member.
    letter: Option<String>,
    /// Whether the counterexample lists the operation.
    is_listed: bool,
    /// Whether the headline may name the operation, although it has no letter.
    is_named: bool,
    /// The CSS classes for the role, `core` or `context`, and for the colour of the value.
    pub role: &'static str,
    pub colour: String,
    /// The call, short enough for a label.
    call: String,
    tooltip: String,
}

impl Bar<'_> {
    pub fn draw_letter(&self, svg: &mut Svg) {
        let Area { x, y, width, .. } = self.area;
        let (class, x) = match self.operation.outcome {
            Outcome::Info => ("letter dark", x + 10.0),
            Outcome::Ok | Outcome::Fail => ("letter", x + width / 2.0),
        };
        if let Some(letter) = self.letter.as_ref().filter(|_| width >= LETTER_WIDTH) {
            svg.text(class, "middle", [x, y + BAR / 2.0 + 4.2], letter);
        }
    }
}

impl Drawing<'_> {
    pub(super) fn place_bars<'h>(
        &self,
        counterexample: &Counterexample<'_>,
        shown: &[&'h Operation],
    ) -> Vec<Bar<'h>> {
        let (history, palette) = (self.history, Palette::new(counterexample.violation));
        let names_keys = counterexample.members().any(|line| line.row.key.is_some());
        let bar = |shown: &'h Operation| {
            let line = counterexample
                .operations
                .iter()
                .find(|line| line.row.index == shown.invoke);
            let member = line.filter(|line| line.role == Role::Member);
            let mut members = counterexample.members();
            let same_value = members.find(|line| value_of(operation(history, line)) == value_of(shown));
            let key = names_keys.then(|| visible(&history.key_name(shown.key), 20) + ": ");
            let call = key.unwrap_or_default() + &call(history, shown);
            let (in_full, when) = match line {
                Some(line) => (&line.call, line.when_and_where()),
                None => (&call, self.period(shown)),
            };
            let when = if when.is_empty() {
                when
            } else {
                format!(", {when}")
            };
            Bar {
                operation: shown,
                area: self.bar_area(shown),
                letter: member.map(|line| line.label.clone()),
                is_listed: line.is_some(),
                is_named: member.is_none()
                    && line.is_some_and(|it| counterexample.violation.may_name(it.row)),
                role: if member.is_some() { "core" } else { "context" },
                colour: palette.label_class(same_value.map_or("", |line| &line.label)),
                tooltip: format!("client {}: {in_full}{when}", history.client_name(shown)),
                call,
            }
        };
        shown.iter().copied().map(bar).collect()
    }

    fn period(&self, operation: &Operation) -> String {
        match operation.end_ns {
            _ if !self.has_times => PositionRow::new(self.history, operation)
                .map(|it| it.to_string())
                .unwrap_or_default(),
            u64::MAX => format!("{} – no answer", moment(operation.start_ns)),
            end_ns => format!("{} – {}", moment(operation.start_ns), moment(end_ns)),
        }
    }

    fn bar_area(&self, operation: &Operation) -> Area {
        let mut rows = self.lanes[lane_of(self.history, operation)].rows.iter();
        let row = rows.find(|(client, ..)| *client == self.history.client(operation));
        let (.., y) = row.expect("each drawn operation has a row");
        let end_ns = match operation.outcome {
            Outcome::Info => u64::MAX,
            Outcome::Ok | Outcome::Fail => operation.known_end_ns(),
        };
        let (left, width) = self.axis.extent((operation.start_ns, end_ns), 3.0);
        Area::new(left, y - BAR / 2.0, width, BAR)
    }

    /// Draws a bar, which is open at its right end if the outcome is unknown.
    ///
    /// Its label goes to the right or left, or, for a listed operation, also above or below. If the whole call does not
    /// fit, the label has only the result. A member always has a label, even if that covers something, and so has an
    /// operation that the headline names.
    pub(super) fn bar(&mut self, bar: &Bar<'_>) -> Label {
        let Area { x, y, width, height } = bar.area;
        let outcome = match bar.operation.outcome {
            Outcome::Ok => "ok",
            Outcome::Fail => "failed",
            Outcome::Info => "unknown",
        };
        let class = format!("op {} {outcome} {}", bar.role, bar.colour);
        if bar.operation.outcome == Outcome::Info {
            let (right, bottom) = (x + width, y + height);
            let outline =
                format!("M{right:.1} {y:.1} L{x:.1} {y:.1} L{x:.1} {bottom:.1} L{right:.1} {bottom:.1}");
            self.svg.path_titled(&class, &outline, &bar.tooltip);
        } else {
            self.svg.rect(&class, [x, y, width, height], &bar.tooltip);
        }
        self.space.occupy(bar.area);
        let (kind, size, weight, places) = match bar.letter {
            Some(_) => (Kind::Required, 12.5, "strong", 4),
            None if bar.is_named => (Kind::Required, 11.5, "light", 4),
            None if bar.is_listed => (Kind::Optional, 11.5, "light", 4),
            None => (Kind::Optional, 11.5, "light", 2),
        };
        let letter = bar.letter.as_ref().filter(|_| width < LETTER_WIDTH);
        let prefix = letter.map_or(String::new(), |letter| format!("{letter} "));
        let mut candidates = Vec::new();
        // The result alone would not identify an update.
        let may_shorten = !bar.is_named
            && (bar.letter.is_none() || bar.operation.input.is_null() || bar.call.len() > WHOLE_CALL_MAX);
        let short = may_shorten.then(|| result(self.history, bar.operation));
        for text in std::iter::once(&bar.call)
            .chain(&short)
            .map(|text| format!("{prefix}{text}"))
        {
            let text_width = mono_width(&text, size);
            let corners = [
                (width + 6.0, 2.0),
                (-6.0 - text_width, 2.0),
                (0.0, -16.0),
                (0.0, BAR + 2.0),
            ];
            for (right, down) in &corners[..places] {
                candidates.push((
                    Area::new(x + right, y + down, text_width, BAR - 4.0),
                    text.clone(),
                ));
            }
        }
        // The label of a failed operation is struck through, which is hard to read.
        let outcome = if bar.is_listed && bar.operation.outcome == Outcome::Fail {
            "ok"
        } else {
            outcome
        };
        let class = format!("op-text {weight} {outcome} {}", bar.colour);
        Label {
            kind,
            class,
            candidates,
        }
    }
}

/// The value that an operation is about: its output if it succeeded, otherwise its input.
fn value_of(operation: &Operation) -> Value {
    match operation.outcome {
        Outcome::Ok => operation.output,
        Outcome::Fail | Outcome::Info => operation.input,
    }
}
