//! The built-in Paxos as real processes: durability, error reporting, client handling and memory usage.
//!
//! Read first: [`nodes`], which starts the processes.

#![expect(clippy::unwrap_used, reason = "a test that cannot go on fails")]

mod crash;
mod errors;
mod manners;
mod memory;
mod nodes;
