//! The output formats of a run.
//!
//! [`terminal`] and [`html`] are for people, [`junit`], [`markdown`] and [`annotation`] are for CI servers,
//! and [`export`] is for other tools.

pub mod annotation;
pub mod export;
pub mod html;
pub mod junit;
pub mod markdown;
pub mod terminal;
