//! Imports histories from other programs, which may use other names, value types or event orders.
//!
//! The importer does not guess: if a file has two readings that could give different verdicts, the error
//! names the option that selects one. Files that this project wrote are read unchanged. [`crate::read`] has
//! the file formats.

mod keys;
mod order;
mod results;
mod types;

#[doc(hidden)]
pub use crate::renamed::import::*;
pub(crate) use order::sort_intervals;
pub use order::{Order, sorted_by_time};
pub use results::is_applied;
pub(crate) use results::is_success_word;
pub use types::Types;

use crate::read::{self, Mapping, RowOptions, SourceLines};
use crate::{Format, History, Independent, ReadError, ReadOptions};
use indexmap::IndexSet;
use std::path::Path;

/// How to read the history file of another program.
///
/// ```no_run
/// let mut import = history::Import::default();
/// import.mapping.add("write-set", "add").unwrap();
/// let history = import.read("recorded.jsonl".as_ref())?.history;
/// # Ok::<(), history::ReadError>(())
/// ```
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Import {
    /// The file format, and whether values are `[key value]` pairs.
    pub options: ReadOptions,
    /// Renames fields, event types and functions.
    pub mapping: Mapping,
    /// Whether a string such as `"7"` equals the number.
    pub types: Types,
    /// Which order of events to use if line order and timestamps disagree.
    pub order: Order,
    /// Whether the file is CSV, even if its first rows do not show that. Overrides the format in `options`.
    pub is_csv: bool,
    /// Whether lines of JSON or CSV that are not events are skipped. A remark counts them.
    pub skips_other_lines: bool,
}

/// An imported history.
#[derive(Debug)]
#[non_exhaustive]
pub struct Imported {
    /// The history.
    pub history: History,
    /// Adjustments to report to the user, as complete sentences.
    pub remarks: Vec<String>,
    /// The lines of the events in the file.
    pub lines: SourceLines,
}

impl Import {
    /// Reads a history file.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub fn read(&self, path: &Path) -> Result<Imported, ReadError> {
        let row_options = RowOptions {
            is_csv: self.is_csv,
            skips_other_lines: self.skips_other_lines,
        };
        let (history, format, lines) = read::read_mapped(path, self.options, row_options, &self.mapping)?;
        let was_in_order = history.backwards.is_empty();
        let mut imported = self
            .adjust(history, format)
            .map_err(|error| lines.correct(error))?;
        let is_sorted = !was_in_order && imported.history.backwards.is_empty() && self.order != Order::Lines;
        // Sorting and the expansion of drains renumber the events.
        if !is_sorted && !imported.history.has_drains {
            imported.lines = lines;
        }
        Ok(imported)
    }

    fn adjust(&self, mut history: History, format: Format) -> Result<Imported, ReadError> {
        let mut remarks = std::mem::take(&mut history.remarks);
        if history.header.is_none() {
            if format == Format::JsonLines && self.options.independent == Independent::Yes {
                keys::split(&mut history)?;
            }
            rename_functions(&mut history, &self.mapping);
            read::expand_drains(&mut history);
            types::unify(&mut history, self.types)?;
            results::apply(&mut history, &self.mapping)?;
            remarks.extend(order::apply(&mut history, self.order)?);
        }
        Ok(Imported {
            history,
            remarks,
            lines: SourceLines::default(),
        })
    }
}

/// Renames functions, and merges functions that get the same name.
fn rename_functions(history: &mut History, mapping: &Mapping) {
    if mapping.is_empty() {
        return;
    }
    let mut functions: IndexSet<String> = IndexSet::new();
    let new_index = |name: &String| functions.insert_full(mapping.function(name).to_owned()).0 as u8;
    let new_indices: Vec<u8> = history.functions.iter().map(new_index).collect();
    history.functions = functions.into_iter().collect();
    for operation in &mut history.operations {
        operation.f = new_indices[operation.f as usize];
    }
}

#[cfg(test)]
mod tests;
