//! The reference system: single-decree Paxos over HTTP, for any number of decrees.
//!
//! A *decree* is one named consensus instance. Every node is proposer, acceptor and learner. The
//! core ([`ballot`], [`message`], [`acceptor`], [`proposer`], [`learner`], joined by [`instance`])
//! is pure: no clock, network, disk or randomness. The shell ([`storage`], [`node`], [`node::peers`],
//! [`http`]) adds durability and the network.
//!
//! The rules are those of Lamport, "Paxos Made Simple" (2001); the code cites each rule where it
//! enforces it. A node can be started with one rule broken ([`Bug`]), to test a test harness. This
//! crate does not depend on the harness.

// On other operating systems, `harness/build.rs` fails the build.
#![cfg(target_os = "linux")]

pub mod acceptor;
pub mod ballot;
pub mod bug;
pub mod config;
mod error;
pub mod http;
pub mod instance;
pub mod learner;
pub mod message;
pub mod metrics;
pub mod node;
pub mod proposer;
pub mod storage;
pub mod value;

#[cfg(test)]
mod model;

pub use bug::Bug;
pub use error::Error;
pub use http::run;
pub use node::NodeOptions;
pub use storage::record::Format;
