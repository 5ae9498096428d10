//! The outputs panel: the values that each node returned for the object of a violation.

use super::violation::VALUE_STYLE;
use crate::highlight::palette::{Palette, value_class};
use crate::text::{self, visible};
use history::{History, Operation, Outcome};
use std::borrow::Cow;

/// The symbols for the values of the counterexample.
const SIGNS: [&str; 4] = ["■", "●", "▲", "◆"];
const MARKS_MAX: usize = 24;

/// The outputs that a node returned for the object.
pub struct OutputRow {
    pub node: String,
    /// One symbol and CSS class per output, in time order.
    pub marks: Vec<(&'static str, String)>,
    /// Values, how often they were returned, and their classes.
    pub sums: Vec<(String, usize, String)>,
}

/// The outputs for the object, by the nodes that returned any. Each value has a distinct symbol, so the panel does not rely on
/// colour.
pub fn outputs(history: &History, on_object: &[&Operation], palette: &Palette<'_>) -> Vec<OutputRow> {
    let (values, short_texts) = (palette.texts(), palette.short_texts(16));
    let mark = |output: &Cow<'_, str>| match values.iter().position(|value| value == output) {
        Some(index) => (SIGNS[index.min(3)], value_class(index)),
        None if output == "null" => ("□", "value-none".to_owned()),
        None => ("◇", "value-4".to_owned()),
    };
    let row = |(index, node): (usize, &String)| {
        let served = on_object
            .iter()
            .filter(|it| usize::from(it.node) == index && it.outcome == Outcome::Ok)
            // An update without a result says nothing about the object.
            .filter(|it| it.input.is_null() || !it.output.is_null());
        let outputs = Vec::from_iter(served.map(|it| history.values.json(it.output)));
        let times = |value: &str| outputs.iter().filter(|output| *output == value).count();
        let sum = |index: usize| {
            let class = format!("{VALUE_STYLE} {}", value_class(index));
            (short_texts[index].clone(), times(&values[index]), class)
        };
        let nothing = (text::nothing(history).to_owned(), times("null"), String::new());
        let sums = (0..values.len()).map(sum).chain([nothing]);
        OutputRow {
            node: visible(node, 20),
            marks: outputs.iter().take(MARKS_MAX).map(mark).collect(),
            sums: sums.filter(|(_, times, _)| *times > 0).collect(),
        }
    };
    let rows = history.nodes.iter().enumerate().map(row);
    rows.filter(|row| !row.marks.is_empty()).collect()
}
