//! Checks sequential objects: searches for a legal order of each key, and explains the violations.
//!
//! A model implements [`object::Object`], and gets its [`Checker`](crate::model::Checker) from `object!`.
//!
//! Read next: [`analysis`] for the steps of a check, `keys` for linearizability, `weaker` for the other
//! consistency models.
//!
//! The modules are layers, declared from the bottom up. No module uses a later layer, and none are in a cycle.

// The interface of a model, and helpers for models.
pub mod elements;
pub mod indices;
pub mod names;
pub mod object;
pub mod overlap;
pub mod recorded;
pub mod rollback;
pub mod stop;
pub mod tally;
pub mod visibility;

// The check of one key.
pub mod check;
mod damage;
pub mod earliest;

// The input and the budget of a check of all keys.
pub mod job;

// The verdict on all keys, and the explanation of its violations.
mod algorithms;
pub mod cause;
pub mod findings;
mod initial;
mod keys;
mod violations;
mod weaker;

// The entry points.
pub mod analysis;
pub mod checker;
