//! Tests across models, and helpers for the tests of each model.

mod elements;
mod initial;
pub mod random;
mod read_committed;
pub mod register;
pub mod script;
