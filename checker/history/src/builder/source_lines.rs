//! The line of a file that each event came from, for error messages.

use crate::{History, ReadError};

/// The lines of the events of an imported history.
#[derive(Clone, Debug, Default)]
pub struct SourceLines {
    /// By event number. Empty if the reader did not record the lines.
    lines: Vec<usize>,
}

impl SourceLines {
    pub(crate) fn new(lines: Vec<usize>) -> SourceLines {
        SourceLines { lines }
    }

    /// Whether the reader recorded the lines. If not, [`SourceLines::line`] assumes one event per line.
    pub fn are_recorded(&self) -> bool {
        !self.lines.is_empty()
    }

    /// The line of an event, from 1.
    pub fn line(&self, history: &History, event: u32) -> usize {
        let assumed = event as usize + 1 + usize::from(history.header.is_some());
        self.lines.get(event as usize).copied().unwrap_or(assumed)
    }

    /// Corrects the line of an error that assumes one event per line and no header.
    pub(crate) fn correct(&self, mut error: ReadError) -> ReadError {
        if let ReadError::Line { line, .. } = &mut error
            && let Some(recorded) = self.lines.get(line.wrapping_sub(1))
        {
            *line = *recorded;
        }
        error
    }
}
