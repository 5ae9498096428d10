//! Keeps the tests of this workspace independent of the machine.
//!
//! [`require`] checks the requirements of a live test, and [`isolate`] hides the user's shell settings from a
//! child process, and kills that process if it hangs.

mod earlier;
mod http;
mod isolation;
mod measure;
mod requirements;
#[cfg(feature = "schema")]
mod schema;
mod snapshots;
mod soak;
mod watchdog;

pub use earlier::{EARLIER, unpack_release, unpack_run};
pub use http::http_client;
pub use isolation::{isolate, omit_search};
pub use measure::measure;
pub use requirements::*;
#[cfg(feature = "schema")]
pub use schema::Validator;
pub use snapshots::snapshot_cases;
pub use soak::{hunt, keep_if_failed, soak_seed};
pub use watchdog::assert_no_command_hung;
