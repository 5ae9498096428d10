#![doc = include_str!("../README.md")]
//!
//! # Custom objects
//!
//! Implement [`SequentialSpec`], and record the [`Calls`]:
//!
//! ```
//! use checker::{Calls, Limits, SequentialSpec, check_calls};
//!
//! struct Tally;
//!
//! impl SequentialSpec for Tally {
//!     type Input = u64;
//!     type Output = u64;
//!     type State = u64;
//!
//!     fn initial(&self) -> u64 {
//!         0
//!     }
//!
//!     fn step(&self, sum: &u64, input: &u64, output: Option<&u64>) -> Option<u64> {
//!         let next = sum + input;
//!         output.is_none_or(|output| *output == next).then_some(next)
//!     }
//! }
//!
//! let mut calls = Calls::new();
//! let (a, b) = (calls.invoke(1), calls.invoke(2));
//! calls.ok(b, 2);
//! calls.ok(a, 3);
//! assert!(check_calls(&Tally, &calls, &Limits::default()).is_legal());
//! ```
//!
//! Every verdict comes with a proof: a legal order of the operations ([`witness`]), or a few
//! operations that contradict each other ([`Violation`]). A small, independent checker
//! ([`proof::verify`]) confirms the proof before the verdict is returned. The crate uses no async
//! code, and reads the clock only for time limits and statistics.
//!
//! Read next: [`analysis`] for the result of a check, [`spec`] for specifications, [`search`] for
//! the general search, [`proof`] for counterexamples, and [`anomalies`] for models that need no
//! search.

mod algorithms;
pub mod analysis;
pub mod anomalies;
mod beam;
pub mod call;
pub mod consistency;
mod damage;
mod earliest;
pub mod elements;
mod erased;
pub mod eventual;
mod fitting;
mod groups;
mod history_check;
mod history_model;
mod initial;
mod isolation_levels;
mod keys;
mod label;
mod model;
mod objects;
pub mod online;
mod parallel;
pub mod proof;
#[cfg(test)]
mod random;
mod renamed;
mod responses;
mod sentence;
mod settings;
mod severity;
mod symptoms;
#[cfg(test)]
mod test_register;
mod unchecked;
mod violations;
pub mod watch;
mod witness;

/// The general search for a legal order, for any specification.
pub mod search {
    #[doc(inline)]
    pub use linearizable_core::search::*;

    #[doc(hidden)]
    pub use crate::renamed::search::*;
}

/// A profile of a search that reached a limit: memory, configurations and progress over time.
pub mod profile {
    #[doc(inline)]
    pub use linearizable_core::profile::*;

    #[doc(hidden)]
    pub use crate::renamed::profile::*;
}

#[doc(inline)]
pub use linearizable_core::{budget, spec};

pub use algorithms::Algorithm;
pub use analysis::*;
pub use budget::{Budget, Limit, Limits, ShrinkBudget};
pub use call::{Call, CallOf, Calls, check_calls, explain};
pub use consistency::Consistency;
pub use fitting::fitting;
pub use history::{DeliveryOrder, Promises, Redelivery};
pub use initial::{Initial, InitialError};
pub use isolation::Level as IsolationLevel;
pub use isolation_levels::IsolationLevels;
pub use label::Label;
pub use objects::Model;
pub use profile::Sample;
pub use proof::explain::Explanation;
pub use responses::MalformedResponse;
pub use search::{Inconclusive, SearchResult};
pub use sentence::{EXPECTED, Span, SpanKind};
pub use settings::Settings;
pub use severity::{Finding, Severity};
pub use spec::SequentialSpec;
pub use symptoms::{is_same_bug, kind_name};
pub use watch::{Progress, Watch};
pub use witness::{counterexample_events, witness, witnesses, witnesses_with};

#[doc(hidden)]
pub use renamed::{call::*, explain::*, modules::*, profile::*, search::*, watch::*};

use history::History;

/// Options of a check. [`Settings`] has additional options.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Options {
    /// Limits on time and memory.
    pub limits: Limits,
    /// Time to spend on shrinking counterexamples.
    pub shrink: ShrinkBudget,
    /// Algorithm that decides the verdict. Shrinking always uses the fastest one.
    pub algorithm: Algorithm,
    /// Whether a failed compare-and-set, acquire or release proves that its condition was not met.
    /// By default, failed operations are ignored, as in Jepsen.
    pub strict_fail: bool,
}

/// Reason why a check has no verdict.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CheckError {
    /// The history calls an operation that the model does not have.
    #[error("model `{model}` has no operation `{f}`; its operations are {known}")]
    UnknownFunction {
        /// Name of the model.
        model: &'static str,
        /// The unknown operation.
        f: String,
        /// Operations of the model.
        known: String,
    },
    /// An operation has an invalid input, or a response that contradicts its event.
    #[error("event {event}: {problem}")]
    Malformed {
        /// Index of the event in the file, from 0: the invocation of the operation, or its
        /// completion if only the response is wrong.
        event: u32,
        /// The problem, and how to record the operation correctly.
        problem: &'static str,
    },
    /// The history cannot be parsed as transactions for an isolation check.
    #[error(transparent)]
    Transactions(isolation::ReadError),
    /// The independent checker disagrees with the algorithm. This is a bug in this crate.
    #[error(
        "the verdict on key {key} failed verification: {problem}; this is a bug in the checker, please report it"
    )]
    Disagreement {
        /// Name of the key.
        key: String,
        /// The problem that the independent checker found.
        problem: String,
    },
}

impl CheckError {
    pub(crate) fn unknown_function(model: &'static str, f: &str, known: &[&str]) -> CheckError {
        let (f, known) = (proof::format::plain(f), proof::format::list(known));
        CheckError::UnknownFunction { model, f, known }
    }

    pub(crate) fn malformed(event: u32, problem: &'static str) -> CheckError {
        CheckError::Malformed { event, problem }
    }
}

/// Checks a history against a model without limits. Keys are independent objects, and are checked
/// in parallel.
///
/// # Errors
/// See [`CheckError`].
pub fn check(history: &History, model: Model) -> Result<Analysis, CheckError> {
    check_with(history, model, &Options::default())
}

/// Checks a history against a model with options.
///
/// # Errors
/// See [`CheckError`].
pub fn check_with(history: &History, model: Model, options: &Options) -> Result<Analysis, CheckError> {
    Settings::from(*options).check(history, model)
}

/// Checks a history against a model, and reports the progress to `watch`.
///
/// # Errors
/// See [`CheckError`].
pub fn check_watched(
    history: &History,
    model: Model,
    options: &Options,
    watch: &Watch,
) -> Result<Analysis, CheckError> {
    Settings::from(*options).check_watched(history, model, watch)
}
