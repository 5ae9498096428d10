//! Tests of the checker's exact explanations for fixed histories.
//!
//! Read next: [`script`] for the notation, [`golden`] for most of the cases.

#![expect(clippy::unwrap_used, reason = "a test that cannot go on ends")]

mod causes;
mod collection;
mod damage;
mod golden;
mod lock;
mod repeated;
mod script;
mod semaphore;
