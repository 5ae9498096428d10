//! The last stage of reading: adapts the operations of another program to what the models expect.
//!
//! [`keys`] splits `[key, value]` pairs, [`types`] compares numbers with strings, and [`results`] interprets the
//! results of updates. [`decree`] interprets the results of a decree, and [`readings`] lists the meanings that unused fields could have.

pub mod decree;
pub mod keys;
pub mod readings;
pub mod results;
pub mod types;
