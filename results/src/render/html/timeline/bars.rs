//! Operations as bars from invocation to completion, and their labels.

use super::label_space::Area;
use super::{BAR, Drawing, value_of};
use crate::highlight::palette;
use crate::render::html::svg::mono_width;
use crate::text::moment;
use crate::text::operation::{call, result};
use checker::{Label, Violation};
use history::{Operation, Outcome};

/// Minimum width of a bar that contains its letter. A narrower bar has the letter in front of its label.
const LETTER_WIDTH: f64 = 16.0;

impl Drawing<'_> {
    /// Draws all bars. This must happen before labels are placed.
    pub(super) fn bars(&mut self, violation: &Violation, others: &[u32]) {
        let history = self.history;
        for number in others {
            let operation = &history.operations[*number as usize];
            self.bar(operation, "context", None);
        }
        for member in &violation.core {
            let operation = &history.operations[member.operation as usize];
            self.bar(operation, "core", Some(member.label));
        }
    }

    fn call(&self, operation: &Operation) -> String {
        let call = call(self.history, operation);
        match self.names_keys {
            true => format!(
                "{}: {call}",
                crate::text::visible(&self.history.key_name(operation.key), 20)
            ),
            false => call,
        }
    }

    /// Draws one operation. The bar of an unknown outcome is open at its right end.
    fn bar(&mut self, operation: &Operation, group: &str, letter: Option<Label>) {
        let Some(area) = self.bar_area(operation) else {
            return;
        };
        let (outcome, value) = (outcome_class(operation), self.value_class(operation));
        let class = format!("op {group} {outcome} {value}");
        let ended = match operation.end_ns {
            u64::MAX => "no answer".to_owned(),
            end_ns => moment(end_ns),
        };
        let time = match self.has_times {
            true => format!(", {} – {ended}", moment(operation.start_ns)),
            false => String::new(),
        };
        let title = format!(
            "client {}: {}{time}",
            self.history.client(operation),
            self.call(operation)
        );
        match operation.outcome {
            Outcome::Info => self.svg.path_titled(&class, &open_bar(&area), &title),
            Outcome::Ok | Outcome::Fail => {
                self.svg
                    .rect(&class, [area.x, area.y, area.width, area.height], &title);
            }
        }
        if let Some(letter) = letter
            && area.width >= LETTER_WIDTH
        {
            let (class, x) = match operation.outcome {
                Outcome::Info => ("letter dark", area.x + 10.0),
                Outcome::Ok | Outcome::Fail => ("letter", area.x + area.width / 2.0),
            };
            let position = [x, area.y + BAR / 2.0 + 4.2];
            self.top_layer
                .text(class, "middle", position, &letter.to_string());
        }
        self.space.occupy(area);
    }

    /// Places an operation's label to the right or left of its bar, or, for core operations, also above or
    /// below. If the whole call does not fit, shows only the result, or else only the tooltip.
    pub(super) fn label(&mut self, operation: &Operation, letter: Option<Label>) {
        let Some(bar) = self.bar_area(operation) else {
            return;
        };
        let (call, result) = (self.call(operation), result(self.history, operation));
        let (size, weight) = match letter {
            Some(_) => (12.5, "strong"),
            None => (11.5, "light"),
        };
        let prefix = letter
            .filter(|_| bar.width < LETTER_WIDTH)
            .map_or(String::new(), |letter| format!("{letter} "));
        let mut candidates = Vec::new();
        for text in [format!("{prefix}{call}"), format!("{prefix}{result}")] {
            let width = mono_width(&text, size);
            let beside = [bar.x + bar.width + 6.0, bar.x - 6.0 - width].map(|x| (x, bar.y + 2.0));
            let stacked = letter.map(|_| [(bar.x, bar.y - 16.0), (bar.x, bar.y + BAR + 2.0)]);
            for (x, y) in beside.into_iter().chain(stacked.into_iter().flatten()) {
                candidates.push((Area::new(x, y, width, BAR - 4.0), text.clone()));
            }
        }
        let quiet = candidates.iter().find(|(area, _)| self.space.is_quiet(area));
        // Core operations always have a label, even if it covers something.
        let least_covered = || {
            let covered = |(area, _): &&(Area, String)| self.space.covered(area);
            let least = candidates.iter().min_by(|a, b| covered(a).total_cmp(&covered(b)));
            least.filter(|_| letter.is_some())
        };
        if let Some((area, text)) = quiet.or_else(least_covered) {
            let class = format!(
                "op-text {weight} {} {}",
                outcome_class(operation),
                self.value_class(operation)
            );
            self.top_layer
                .text(&class, "start", [area.x, area.y + 10.5], text);
            self.space.occupy(*area);
        }
    }

    /// The position of an operation's bar. `None` if its client has no row.
    pub(super) fn bar_area(&self, operation: &Operation) -> Option<Area> {
        let y = self.row(operation)?;
        let left = self.axis.x(operation.start_ns);
        let end_ns = match operation.outcome {
            Outcome::Info => self.axis.range().1,
            Outcome::Ok | Outcome::Fail => operation.known_end_ns(),
        };
        let width = (self.axis.x(end_ns) - left).max(3.0);
        Some(Area::new(left, y - BAR / 2.0, width, BAR))
    }

    fn row(&self, operation: &Operation) -> Option<f64> {
        let lane = match self.history.nodes.is_empty() {
            true => self.lanes.first()?,
            false => self.lanes.get(usize::from(operation.node))?,
        };
        let client = self.history.client(operation);
        lane.rows.iter().find(|row| row.client == client).map(|row| row.y)
    }

    pub(super) fn value_class(&self, operation: &Operation) -> String {
        let value = value_of(operation);
        match self.values.iter().position(|known| *known == value) {
            Some(index) => palette::value_class(index),
            None => "value-none".to_owned(),
        }
    }
}

/// A bar without a right end.
fn open_bar(area: &Area) -> String {
    let (left, right) = (area.x, area.x + area.width);
    let (top, bottom) = (area.y, area.y + area.height);
    format!("M{right:.1} {top:.1} L{left:.1} {top:.1} L{left:.1} {bottom:.1} L{right:.1} {bottom:.1}")
}

fn outcome_class(operation: &Operation) -> &'static str {
    match operation.outcome {
        Outcome::Ok => "ok",
        Outcome::Fail => "failed",
        Outcome::Info => "unknown",
    }
}
