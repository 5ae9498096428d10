//! Marks a counterexample's values and operations in sentences and log lines, each value in its own colour.

pub mod mentions;
pub mod palette;
pub mod span;
