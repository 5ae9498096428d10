#![doc = include_str!("../README.md")]
//!
//! # Overview
//!
//! [`Recorder`] and [`Client`] record the calls, [`objects`] has the built-in objects with their operations,
//! and [`SequentialSpec`] describes a custom object.

mod check;
mod drawing_file;
mod failure;
pub mod objects;
pub mod operation;
#[cfg(test)]
mod random_calls;
mod recorder;
mod reduce;
mod violation;

pub use failure::Failure;
pub use linearizable_core::{Limit, SequentialSpec};
pub use objects::{
    Add, At, CompareAndSwap, Contains, Counter, Dequeue, Enqueue, FetchAdd, Insert, Lock, Map, Mutex, Pop,
    Push, Queue, Read, Register, Remove, Set, Stack, Swap, TryLock, Unlock, Write,
};
pub use operation::Operation;
pub use recorder::{Client, Recorder, TIME_MAX};
pub use violation::{Step, Violation};

/// Panics with an explanation if the calls of a [`Recorder`] are not linearizable.
///
/// Also panics if the check has no verdict after [`TIME_MAX`], or after the [`Duration`] that is given as the
/// second argument.
///
/// [`Duration`]: std::time::Duration
#[macro_export]
macro_rules! assert_linearizable {
    ($record:expr $(,)?) => {
        $crate::assert_linearizable!($record, $crate::TIME_MAX)
    };
    ($record:expr, $time:expr $(,)?) => {
        if let ::std::result::Result::Err(failure) = $record.check_within($time) {
            ::std::panic!("{failure}");
        }
    };
}
