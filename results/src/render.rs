//! The output formats of a run.
//!
//! [`terminal`] and [`html`] are for people, [`junit`], [`markdown`] and [`annotation`] are for CI servers,
//! and [`export`] is for other tools. They share their content: `summary` and `counterexample` arrange it
//! in the blocks of `layout`.

pub mod annotation;
mod counterexample;
pub mod export;
pub mod html;
pub mod junit;
mod layout;
pub mod markdown;
mod summary;
pub mod terminal;
