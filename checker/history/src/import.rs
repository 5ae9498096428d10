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
pub use order::{Order, sorted_by_time};
pub use results::is_applied;
pub(crate) use results::is_success_word;
pub use types::Types;

use crate::read::{self, Mapping};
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
}

/// An imported history.
#[derive(Debug)]
#[non_exhaustive]
pub struct Imported {
    /// The history.
    pub history: History,
    /// Adjustments to report to the user, as complete sentences.
    pub remarks: Vec<String>,
}

impl Import {
    /// Reads a history file.
    ///
    /// # Errors
    /// See [`ReadError`].
    pub fn read(&self, path: &Path) -> Result<Imported, ReadError> {
        let (mut history, format) = read::read_mapped(path, self.options, &self.mapping)?;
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
        Ok(Imported { history, remarks })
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
