//! The rows that a reader keeps in case the file is the log of a decree. `events::rows::log` collects and translates them.

use crate::builder::skipped::Skipped;
use crate::error::ReadError;
use crate::fields::row::Row;

/// The rows of a file that may be a log.
#[derive(Default)]
pub struct Log {
    /// Each row with its line.
    pub rows: Vec<(Row<'static>, usize)>,
    /// Whether a row is an invocation or the record of a whole operation.
    pub has_calls: bool,
    /// The error for a line that is no row.
    pub first_other_line: Option<ReadError>,
    /// The lines that are no rows.
    pub skipped: Skipped,
}
