//! The public API: imported results and recorded histories.

mod imported_results;
mod recorded;
