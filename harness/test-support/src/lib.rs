//! Keeps the tests of this workspace independent of the machine.
//!
//! [`require`] checks what a live test needs, and [`isolate`] hides the settings of the user's shell from a child process.

mod http;
mod isolation;
mod requirements;
mod snapshots;

pub use http::http_client;
pub use isolation::isolate;
pub use requirements::*;
pub use snapshots::snapshot_cases;
