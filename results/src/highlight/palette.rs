//! Value colours: each value in a counterexample has the same colour in drawings, sentences, logs and tables.

use crate::document::{CoreRow, ViolationRow};
use crate::text::{beside, visible};
use serde_json::Value;

/// The last colour class. It is grey, and all further values share it.
const CLASS_MAX: usize = 4;

/// The values of a counterexample, in the order of their colours.
pub struct Palette<'a> {
    core: &'a [CoreRow],
    values: Vec<&'a Value>,
}

impl<'a> Palette<'a> {
    /// Assigns colours to values in order of their first appearance in the listed operations.
    pub fn new(row: &'a ViolationRow) -> Palette<'a> {
        let mut values = Vec::new();
        for member in row.shown() {
            let value = member.value();
            if !value.is_null() && !values.contains(&value) {
                values.push(value);
            }
        }
        Palette {
            core: row.shown(),
            values,
        }
    }

    /// Each value as it appears in sentences and logs, with its CSS class. A long value has two forms:
    /// truncated at the end, or shortened to the part that differs from the other values.
    pub fn value_texts(&self) -> Vec<(String, String)> {
        const CHARS_MAX: usize = 40;
        let texts = self.texts().into_iter().zip(self.short_texts(CHARS_MAX));
        let shown = texts.enumerate().flat_map(|(index, (text, short))| {
            [visible(&text, CHARS_MAX), short].map(|form| (form, value_class(index)))
        });
        let mut shown: Vec<(String, String)> = shown.collect();
        shown.dedup();
        shown
    }

    /// Each value shortened to `chars_max` characters, in a way that keeps the values distinguishable.
    pub fn short_texts(&self, chars_max: usize) -> Vec<String> {
        let texts = self.texts();
        let short = texts
            .iter()
            .map(|text| beside(text, texts.iter().map(String::as_str), chars_max));
        short.collect()
    }

    /// The values as JSON, in colour order.
    pub fn texts(&self) -> Vec<String> {
        self.values.iter().map(ToString::to_string).collect()
    }

    /// The CSS class of an operation's value, given the operation's letter.
    pub fn label_class(&self, label: &str) -> String {
        let member = self.core.iter().find(|member| member.label == label);
        let index = member.and_then(|member| self.values.iter().position(|it| *it == member.value()));
        index.map_or("value-none".to_owned(), value_class)
    }
}

/// The CSS class of the value at an index of a [`Palette`].
pub fn value_class(index: usize) -> String {
    format!("value-{}", index.min(CLASS_MAX))
}
