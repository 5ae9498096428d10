//! Proofs of both verdicts, and explanations of violations.
//!
//! Read next: [`verify`], the small independent checker that confirms every proof; `shrink`, which reduces an
//! illegal history to a few calls that contradict each other; [`explain`], which describes those calls in
//! sentences; `local` for histories that hardly shrink because their values repeat.

pub mod argument;
pub(crate) mod calls;
pub(crate) mod counterexample;
pub mod explain;
pub(crate) mod focus;
pub(crate) mod format;
mod free_updates;
mod local;
pub(crate) mod parts;
pub(crate) mod shrink;
pub mod verify;
