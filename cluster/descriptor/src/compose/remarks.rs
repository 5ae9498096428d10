//! Harmless differences between a Compose file and its descriptor, by line.

use history::text::visible;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// Maximum length of a remark in characters.
const CHARS_MAX: usize = 400;

/// Remarks about a file. Identical remarks are printed once, with all of their line numbers.
#[derive(Debug, Default)]
pub struct Remarks(BTreeMap<String, BTreeSet<usize>>);

impl Remarks {
    pub(super) fn add(&mut self, line: usize, text: impl Into<String>) {
        self.0.entry(text.into()).or_default().insert(line);
    }

    /// Formats the remarks in line order, without control characters.
    pub fn text(&self, file: &Path) -> String {
        let file = visible(&file.display().to_string(), CHARS_MAX);
        let mut remarks: Vec<(&BTreeSet<usize>, &String)> =
            self.0.iter().map(|(text, lines)| (lines, text)).collect();
        remarks.sort();
        let mut text = String::new();
        for (lines, remark) in remarks {
            let lines: Vec<String> = lines.iter().map(usize::to_string).collect();
            let also = match &lines[1..] {
                [] => String::new(),
                [only] => format!(" (also line {only})"),
                others => format!(" (also lines {})", others.join(", ")),
            };
            let remark = visible(remark, CHARS_MAX);
            text.push_str(&format!("{file}:{}: {remark}{also}\n", lines[0]));
        }
        text
    }
}
