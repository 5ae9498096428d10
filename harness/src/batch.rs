//! Commands that consist of many runs. Each run is a [`child`] process with a separate
//! command line.
//!
//! [`series`] has the shared parts: tallies, parallel jobs and their display.

pub mod campaign;
pub mod child;
pub mod replay;
pub mod series;
pub mod shrink;
mod violations;
