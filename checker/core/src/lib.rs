//! Sequential specifications, and the search for a legal order of concurrent calls.
//!
//! This is the part of the checker that needs no files. The `linearizable` crate uses it in
//! `cargo test`, and the `checker` crate on the histories of whole systems.
//!
//! ```
//! use linearizable_core::{Calls, Limits, SequentialSpec, check_calls};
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
//! Read next: [`spec`] for specifications, [`search`] for the general search. Specifications live in
//! other crates, so small functions that the search calls often are `#[inline]`.

pub mod budget;
mod calls;
mod explanation;
mod minimise;
pub mod profile;
pub mod search;
#[cfg(test)]
#[path = "../../src/tests/register.rs"]
mod test_register;

pub use budget::{Budget, Limit, Limits, ShrinkBudget};
pub use calls::{Call, Calls, NEVER};
pub use explanation::Explanation;
pub use minimise::minimise;
pub use profile::Sample;
pub use search::spec::{CallOf, SequentialSpec};
pub use search::{Inconclusive, SearchResult, check_calls};

/// Operations as the search sees them: input, output, and the events of their invocation and completion.
///
/// Use [`Calls`] to record the history of one object by hand, and [`check_calls`] to check it.
pub mod call {
    pub use crate::calls::{Call, Calls, Invoked, NEVER, by_completion};
    pub use crate::search::check_calls;
    pub use crate::search::spec::CallOf;
}

/// The sequential specification of an object, against which its histories are checked.
///
/// [`SequentialSpec::initial`] and [`SequentialSpec::step`] are the specification. All other methods have
/// defaults; they make checks faster or explanations better, and must not change a verdict.
pub mod spec {
    pub use crate::search::spec::{SequentialSpec, is_pure};
}
