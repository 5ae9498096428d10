//! The outputs panel: the values that each node returned for the object of a violation.

use super::violation::VALUE_STYLE;
use crate::highlight::palette::{Palette, value_class};
use crate::text::{self, visible};
use history::{History, Operation, Outcome};

/// The outputs that a node returned for the object.
pub struct OutputRow {
    pub node: String,
    /// One symbol and CSS class per output, in time order.
    pub marks: Vec<(&'static str, String)>,
    /// Values, how often they were returned, and their classes.
    pub sums: Vec<(String, usize, String)>,
}

/// The outputs for the object by node. Each value has a distinct symbol, so the panel does not rely on
/// colour.
pub fn outputs(history: &History, on_object: &[&Operation], palette: &Palette<'_>) -> Vec<OutputRow> {
    let values: Vec<String> = palette.values().iter().map(ToString::to_string).collect();
    let nodes = history.nodes.iter().enumerate();
    nodes
        .map(|(index, node)| {
            let operations = on_object
                .iter()
                .filter(|operation| usize::from(operation.node) == index && operation.outcome == Outcome::Ok);
            let outputs: Vec<Output> = operations
                .map(|operation| Output::new(history, operation, &values))
                .collect();
            output_row(history, node, &outputs, palette)
        })
        .collect()
}

/// An output, classified by the values in the counterexample.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Output {
    /// A value from the counterexample, by index.
    Core(usize),
    /// Null, which means that there was no value.
    Nothing,
    Other,
}

impl Output {
    fn new(history: &History, operation: &Operation, values: &[String]) -> Output {
        let text = history.values.json(operation.output);
        match values.iter().position(|value| **value == *text) {
            Some(index) => Output::Core(index),
            None if operation.output.is_null() => Output::Nothing,
            None => Output::Other,
        }
    }

    fn mark(self) -> (&'static str, String) {
        const SIGNS: [&str; 4] = ["■", "●", "▲", "◆"];
        match self {
            Output::Core(index) => (SIGNS[index.min(3)], value_class(index)),
            Output::Nothing => ("□", "value-none".to_owned()),
            Output::Other => ("◇", "value-4".to_owned()),
        }
    }
}

fn output_row(history: &History, node: &str, outputs: &[Output], palette: &Palette<'_>) -> OutputRow {
    const MARKS_MAX: usize = 24;
    let times = |wanted: Output| outputs.iter().filter(|output| **output == wanted).count();
    let values = palette.short_texts(16).into_iter().enumerate();
    let mut sums: Vec<(String, usize, String)> = values
        .map(|(index, value)| {
            let class = format!("{VALUE_STYLE} {}", value_class(index));
            (value, times(Output::Core(index)), class)
        })
        .collect();
    sums.push((
        text::nothing(history).to_owned(),
        times(Output::Nothing),
        String::new(),
    ));
    sums.retain(|(_, times, _)| *times > 0);
    OutputRow {
        node: visible(node, 20),
        marks: outputs
            .iter()
            .take(MARKS_MAX)
            .map(|output| output.mark())
            .collect(),
        sums,
    }
}
