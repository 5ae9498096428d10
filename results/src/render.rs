//! The output formats of a run.
//!
//! [`terminal`] and [`html`] are for people, [`junit`], [`markdown`] and [`annotation`] are for CI servers,
//! and [`export`] is for other tools. They share their content: `counterexample` has the one layout of a
//! violation, and `summary` arranges the rest of a summary in the blocks of `block`.

pub mod annotation;
mod block;
mod counterexample;
pub mod export;
pub mod html;
pub mod junit;
pub mod markdown;
mod summary;
pub mod terminal;
