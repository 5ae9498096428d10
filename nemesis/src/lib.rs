//! Fault injection: seeded fault schedules, their execution, and evidence that the faults took effect.
//!
//! `cluster` provides the mechanisms, such as dropping packets on a link or killing a process. This crate
//! decides which faults hit which nodes, when, and for how long. [`Schedule::generate`] derives all faults
//! from the seed before the run starts; [`execute`] injects them and records each step.
//!
//! Read next: [`package`] for the `--nemesis` list and the forms of each kind; [`schedule`] for timing;
//! [`executor`] for how a fault is installed and healed; [`availability`] for which faults are available in a
//! run.

// On other platforms, `harness/build.rs` fails the build.
#![cfg(target_os = "linux")]

pub mod availability;
pub mod executor;
pub mod interval;
pub mod package;
pub mod random;

mod role;
pub mod schedule;
mod target;

pub use executor::{
    ChosenClient, ClientControl, Crash, Execution, FailoverWait, Journal, UpdateCount, execute,
};
pub use interval::Interval;
pub use package::process::ProcessForm;
pub use package::shape::Shape;
pub use package::{Kind, Package, PackageError, parse};
pub use schedule::{FailoverTime, MEMBERS_MIN, Outage, PlannedFault, Request, Schedule, Trigger};
pub use target::Target;

/// A schedule cannot be generated, or is invalid for this run. The message is complete and includes the
/// remedy.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Error(String);

/// Builds an [`Error`] from `format!` arguments.
macro_rules! invalid {
    ($($arguments:tt)+) => {
        $crate::Error(format!($($arguments)+))
    };
}
use invalid;

impl From<descriptor::Invalid> for Error {
    fn from(error: descriptor::Invalid) -> Error {
        Error(error.to_string())
    }
}
