//! The last stage of reading: adapts the operations of another program to what the models expect.
//!
//! [`keys`] splits `[key, value]` pairs, [`types`] compares numbers with strings, and [`results`] interprets the
//! results of updates. [`readings`] lists the meanings that unused fields could have.

pub mod keys;
pub mod readings;
pub mod results;
pub mod types;

use crate::{History, Mapping};
use indexmap::IndexSet;

/// Renames functions, and merges functions that get the same name.
pub fn rename_functions(history: &mut History, mapping: &Mapping) {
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
