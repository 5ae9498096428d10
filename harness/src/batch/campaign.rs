//! `harness campaign`: many runs over systems, workloads and faults, and one list of the distinct
//! violations.
//!
//! Each run is a complete `harness test` in its own process. Its index alone determines its seed
//! and its combination of system, workload and faults. So any machine can execute any part of a
//! campaign, and an interrupted campaign continues where it stopped.
//!
//! Read next: [`plan`] for the combinations, [`crate::plan::shard`] for parts and seeds, [`workers`] for the
//! parallel runs, [`document`] for `campaign.json`, [`findings`] for the distinct violations,
//! [`summary`] for the output, [`page`] for the web page.

pub mod document;
pub mod findings;
pub mod junit;
pub mod merge;
pub mod page;
pub mod plan;
pub mod retention;
pub mod run;

pub mod summary;
pub mod workers;
