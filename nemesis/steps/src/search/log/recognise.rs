//! The facts about a program. The `profile` learns how the program holds `elections`, and `pace` how long they take.
//! `polling` and `blocking` describe nodes that react late, or that wait for every peer. `background` sets
//! health probes apart from the protocol.

mod background;
mod blocking;
mod elections;
mod pace;
mod polling;
mod profile;
mod snapshots;

pub(super) use background::Background;
pub(super) use blocking::Blocking;
pub(super) use elections::{Method, Sign, Victory};
pub(super) use pace::Pace;
pub(super) use profile::Profile;
pub(crate) use snapshots::SnapshotSigns;
