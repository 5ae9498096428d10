//! The built-in Paxos as real processes: durability, error reporting, client handling and memory usage.
//!
//! Read first: [`nodes`], which starts the processes.

#![expect(clippy::unwrap_used, reason = "a test may panic")]

mod clients;
mod crash;
mod errors;
mod memory;
mod nodes;
