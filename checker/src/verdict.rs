//! What a check returns: the verdict, violations with their kinds and sentences, and errors.
//!
//! Read next: [`analysis`] for the parts of a result, [`kind`] for the kinds of violation.

pub mod analysis;
pub mod consistency;
pub mod diagnosis;
pub mod elements;
pub mod error;
pub mod guarantees;
pub mod kind;
pub mod label;
pub mod sentence;
pub mod severity;
pub mod stored;
