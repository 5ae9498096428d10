//! Fault injection: seeded schedules of faults, their execution, and evidence that they took
//! effect.
//!
//! `cluster` provides the mechanisms, such as dropping packets on a link or killing a process. This
//! crate decides which faults hit which nodes, when, and for how long. [`Schedule::generate`]
//! derives all faults from the seed before the run starts; [`execute`] carries them out and records
//! each step.
//!
//! Read next: [`package`] for the `--nemesis` list and the forms of each kind; [`schedule`] for timing;
//! [`executor`] for how a fault is installed and healed; [`availability`] for the faults that a run can have.

// Elsewhere, `harness/build.rs` ends the build.
#![cfg(target_os = "linux")]

pub mod availability;
pub mod executor;
pub mod interval;
pub mod package;
pub mod random;

pub mod role;
pub mod schedule;
pub mod target;

pub use executor::{ChosenClient, ClientControl, Journal, UpdateCount, execute};
pub use interval::Interval;
pub use package::process::ProcessForm;
pub use package::shape::Shape;
pub use package::{Kind, Package, PackageError, parse};
pub use schedule::{FailoverTime, MEMBERS_MIN, PlannedFault, Request, Schedule, Trigger};
pub use target::Target;

/// Why there is no schedule, or why a run cannot have it. The text is a whole phrase with the way out.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Error(String);

/// An [`Error`] from the arguments of `format!`.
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
