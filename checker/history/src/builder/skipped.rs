//! Counts the lines that the reader has skipped, for the sentence about the reading.

use crate::fields::decree;
use crate::text::{count, counted, visible};

#[derive(Debug, Default)]
pub struct Skipped {
    pub count: usize,
    first_line: usize,
    /// The number of lines with a word such as `chosen`, and the first such line with its number.
    about_decisions: Option<(usize, usize, String)>,
}

impl Skipped {
    /// `text` is empty for a line whose meaning is known.
    pub fn add(&mut self, line: usize, text: &[u8]) {
        self.first_line = if self.count == 0 {
            line
        } else {
            line.min(self.first_line)
        };
        self.count += 1;
        let text = String::from_utf8_lossy(text);
        if decree::mentions_decision(&text) {
            let first = || (0, line, visible(text.trim(), 100));
            self.about_decisions.get_or_insert_with(first).0 += 1;
        }
    }

    pub fn clause(&self) -> String {
        match self.count {
            0 => "no line skipped".to_owned(),
            1 => format!("1 line skipped (line {})", self.first_line),
            all => format!(
                "{} skipped (the first is line {})",
                counted(all, "line"),
                self.first_line
            ),
        }
    }

    pub fn decisions_remark(&self) -> Option<String> {
        let (all, line, text) = self.about_decisions.as_ref()?;
        Some(format!(
            "Skipped lines that mention a decision: {}, such as line {line}, `{text}`. If they report a decided \
             value, read them with --pattern.",
            count(*all)
        ))
    }
}
