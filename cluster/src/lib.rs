//! Runs the nodes of a distributed system on one Linux machine and injects faults into them.
//!
//! This crate has the mechanisms: it starts a node, cuts a link or fails a disk, and measures the
//! effect. The `nemesis` crate decides which fault hits which node, and when.
//!
//! Read [`cluster`] first. Faults are injected here:
//!
//! - Kill, terminate, pause: [`Cluster::kill`], [`Cluster::terminate`], [`Cluster::pause`].
//! - Power failures: [`Cluster::lose_power`]. The [`disk`] then drops what was not synced.
//! - Partitions, lost and delayed packets: [`Network::install`], which takes a [`LinkRule`].
//! - Full, slow and failing disks: [`Disk::install`].
//! - Clock skew: [`Clock::set`].
//! - Membership changes: [`Cluster::remove_member`], [`Cluster::add_member`].
//!
//! The system under test is described in [`system`]. Clients reach it over HTTP, [`resp`] (the
//! protocol of Redis), [`sql`] (those of PostgreSQL and MySQL) or [`maelstrom`] (messages on stdin and
//! stdout).
//!
//! Nodes run in a [`sandbox`] of Linux namespaces, so the machine stays untouched and nothing
//! outlives a run. Where a machine allows no namespaces, the [`reaper`] cleans up instead.
//! [`probe`] finds out what a machine allows. A [`process`] belongs to one node, and its output
//! goes to a [`log`].
//!
//! All `unsafe` code is in `kernel.rs`.

// Elsewhere, `harness/build.rs` ends the build.
#![cfg(target_os = "linux")]

pub mod clock;
pub mod cluster;
pub mod disk;
mod error;
pub mod hosts;
pub mod json;
mod kernel;
pub mod log;
pub mod maelstrom;
pub mod network;
pub mod probe;
pub mod process;
pub mod reaper;
pub mod resp;
pub mod sandbox;
pub mod sql;
pub mod system;
mod threads;
pub mod unasked;

pub use clock::{Clock, ClockReading};
pub use cluster::{
    Cluster, ClusterSpec, EndedBy, Killed, NodeBreakpoint, NodeState, Paused, PowerLost, PrimaryAnswer,
    ReadinessError, Resumed, SlowStart, StartError, Started, Terminated, UnexpectedExit,
};
pub use disk::{DirectorySync, Disk, DiskFaultCounters, DiskFaultId, DiskSpec, LossPolicy, Lost};
pub use error::Error;
pub use hosts::{HostList, Hosts};
pub use log::{LogMatch, LogStream, LogWatch};
pub use network::{Backend, LinkCounters, LinkRule, Network, RuleCounters, RuleId};
/// Pattern that [`Cluster::watch_log`] looks for in the lines of a log.
pub use regex::bytes::Regex as LinePattern;
pub use sandbox::{Missing, SandboxError, Side};
pub use system::{DescriptorError, System};
