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
pub mod call;
mod explanation;
mod minimise;
pub mod profile;
mod renamed;
pub mod search;
pub mod spec;
#[cfg(test)]
#[path = "../../src/tests/register.rs"]
mod test_register;

pub use budget::{Budget, Limit, Limits, ShrinkBudget};
pub use call::{Call, CallOf, Calls, NEVER, check_calls};
pub use explanation::Explanation;
pub use minimise::minimise;
pub use profile::Sample;
pub use search::{Inconclusive, SearchResult};
pub use spec::SequentialSpec;
