//! The general search for a legal order, for any specification.

pub(crate) mod beam;
pub(crate) mod calls;
pub(crate) mod erased;
pub(crate) mod groups;
pub(crate) mod parallel;
pub(crate) mod watch;

#[doc(inline)]
pub use linearizable_core::search::*;
