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
//! Read next: [`AnyModel`] for all models, [`analysis`] for the result of a check, [`Kind`] for the kinds of
//! violation, [`spec`] for specifications, [`search`] for the general search, [`proof`] for counterexamples.

// Each module uses only the modules above it.
mod verdict;

pub mod search;

pub mod proof;

pub mod consistency;

mod model;

mod objects;

mod models;

mod catalog;

mod compat;
#[cfg(test)]
mod tests;

#[doc(inline)]
pub use linearizable_core::{budget, spec};

pub use budget::{Budget, Limit, Limits, ShrinkBudget};
pub use catalog::kinds::is_same_bug;
pub use compat::paths::{analysis, anomalies, call, elements, eventual, online, profile, watch};
pub use compat::stored::{expected_rule, kind_name};
pub use compat::{counterexample_events, fitting, witness, witnesses, witnesses_with};
pub use history::{DeliveryOrder, Promises, Redelivery};
pub use isolation::Level as IsolationLevel;
pub use linearizable_core::call::{Call, CallOf, Calls, check_calls};
pub use linearizable_core::search::{Inconclusive, SearchResult};
pub use linearizable_core::{Explanation, profile::Sample};
pub use model::definition::Capability;
pub use model::handle::{AnyAnalysis, AnyModel};
pub use model::initial::{Initial, InitialError};
pub use model::responses::MalformedResponse;
pub use model::settings::{Algorithm, Options, Settings};
pub use models::custom::{StateMachine, Step};
pub use proof::calls::explain;
pub use search::watch::{Progress, Watch};
pub use spec::SequentialSpec;
pub use verdict::analysis::{
    Analysis, BrokenOrder, CoreOperation, Frontier, IsolationLevels, KeyCounts, PossibleStates, Reason,
    ReasonKind, Relaxation, Shrink, ShrinkEnd, Stats, Stream, StreamRow, Undecided, Verdict, Violation,
};
pub use verdict::consistency::Consistency;
pub use verdict::diagnosis::{
    Diagnoses, Diagnosis, Evidence, FailedUpdates, Fate, FinalReads, MissingElements,
};
pub use verdict::error::{AnyCheckError, CheckError};
pub use verdict::kind::{Family, Kind, Scope};
pub use verdict::label::Label;
pub use verdict::sentence::{EXPECTED, Span, SpanKind};
pub use verdict::severity::{Finding, Severity};
pub use verdict::variant::Model;

#[doc(hidden)]
pub use compat::renamed::*;
#[doc(hidden)]
pub use models::custom::text_machine;

use history::History;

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
