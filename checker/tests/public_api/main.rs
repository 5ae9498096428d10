//! The public API: imported results, deprecated names and recorded histories.

mod imported_results;
mod old_names;
mod recorded;
