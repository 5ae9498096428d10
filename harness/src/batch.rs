//! Commands that consist of many runs or measurements. Each run is a [`child`] process with a separate
//! command line.
//!
//! [`series`] has the shared parts: tallies, parallel jobs and their display.

pub mod bench;
pub mod campaign;
pub mod child;
pub mod replay;
pub mod scorecard;
pub mod series;
pub mod shrink;
mod violations;
