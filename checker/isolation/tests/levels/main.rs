//! Tests the verdicts at all levels: for the smallest example of each anomaly, for random histories that are
//! also decided by brute force, for long histories of simulated stores, and for public histories with known
//! verdicts.

#![expect(clippy::unwrap_used, reason = "a test that cannot go on ends")]

mod anomalies;
mod notation;
mod oracle;
mod public;
mod random;
mod simulation;
mod visibility;
