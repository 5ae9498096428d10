//! What watches a run while it lasts, and may end it early.

pub mod agreement;
pub mod data_files;
pub mod dead_start;
pub mod exceptions;
pub mod fail_fast;
pub mod interrupt;
pub mod key_handler;
pub mod load_average;
pub mod observations;
pub mod primary_monitor;
pub mod stderr_tail;
