//! The program as a user types it: whole runs, with their verdicts, exit codes and files.
//!
//! Each file begins with its topic. Read next: `place` for the directory of a test, then
//! `timed::verdicts`.

#![expect(clippy::unwrap_used, reason = "a test may panic")]

mod commands;
mod descriptors;
mod files;
mod machines;
mod place;
mod stepped;
mod systems;
mod timed;
