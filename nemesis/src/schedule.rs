//! Fault schedules: which faults hit which nodes, and when. The seed fixes all of it before the
//! run.
//!
//! Each kind of fault has its own random stream, so adding `kill` to `--nemesis partition` draws
//! the same partitions. Faults of one kind never overlap; faults of different kinds do.
//!
//! A run alternates between three phases, because each finds other bugs:
//!
//! - *Mixed phases*, most of the time: short, overlapping faults. They break code that depends on
//!   the order of messages.
//! - *Isolated faults*: one partition or kill that outlasts all timeouts, and nothing else. They
//!   show whether the majority works alone.
//! - *Quorum rotations*: one majority works, then another, while the nodes that belong to both
//!   restart. They show what those nodes forget.
//!
//! Systems with a primary have mixed phases too, but in between faults of the primary that outlast a
//! failover, with calm after each.
//!
//! An interval with a named distribution has no phases: the faults of each kind just follow each
//! other. So do `steady` faults.
//!
//! Read next: `generator` for the faults of each kind, `phases` for timing, `rotation` for quorum
//! rotations, `failovers` and `late` for systems with a primary, `upgrades`, `file` for schedules from files,
//! [`rounds`] for runs of rounds, `targets` for faults of one role.

mod failovers;
mod file;
mod generator;
mod late;
mod lease;
mod phases;
mod repeat;
mod roles;
mod rotation;
pub mod rounds;
mod targets;
mod upgrades;

pub use file::schema;
pub use generator::MEMBERS_MIN;

use crate::{Error, Interval, Package, Target, role};
use history::fault::PacketMatch;
use history::{Fault, Flap};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The name of the schedule file's format.
pub const SCHEMA: &str = "harness.schedule/v1";

/// The parameters that determine a schedule.
#[derive(Clone, Debug)]
pub struct Request<'a> {
    /// The kinds of fault, and their forms.
    pub packages: &'a [Package],
    /// The versions that the cluster has one after another. Upgrades need at least two.
    pub versions: &'a [String],
    /// The names of the nodes, in order.
    pub nodes: &'a [String],
    /// The time between two changes (begin or end) of one kind of fault.
    pub interval: Interval,
    /// The length of the main phase. Faults that are still in force at its end are healed then.
    pub time_limit: Duration,
    /// The seed of the run.
    pub seed: u64,
    /// The time that a failover may take, for systems whose nodes tell which of them is the primary.
    /// Without it, no fault hits the primary unless requested by name.
    pub failover: Option<FailoverTime>,
}

/// The time that a failover may take.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailoverTime {
    /// The system declares it.
    Declared(Duration),
    /// A first guess. Faults of the primary last until another node leads.
    Assumed(Duration),
}

impl FailoverTime {
    /// The time, whether declared or assumed.
    pub fn time(self) -> Duration {
        match self {
            FailoverTime::Declared(time) | FailoverTime::Assumed(time) => time,
        }
    }
}

impl<'a> Request<'a> {
    /// The same request for plain faults, one after another at the same pace.
    fn steady(&self) -> Request<'a> {
        Request {
            interval: self.interval.steady(),
            ..self.clone()
        }
    }

    /// The packages whose faults follow the phases. Steady faults have times of their own.
    fn phased_packages(&self) -> impl Iterator<Item = &Package> {
        self.packages.iter().filter(|package| !package.is_steady())
    }

    /// Whether nobody works while a node is down.
    fn is_single_node(&self) -> bool {
        self.nodes.len() == 1
    }

    /// Whether the system is expected to stand still while these nodes are down.
    fn loses_quorum(&self, target: &Target) -> bool {
        self.is_single_node() || target.breaks_quorum()
    }

    /// A kill of these nodes; with `flap` a restart storm.
    fn kill(&self, nodes: Vec<String>, flap: Option<Flap>) -> Fault {
        Fault::Kill {
            nodes,
            power: self.kills_are_power_failures(),
            flap,
            slow_start: None,
        }
    }

    /// Whether killed nodes lose their unsynced data.
    fn kills_are_power_failures(&self) -> bool {
        self.packages.iter().any(|package| package.kind() == "disk")
    }
}

/// A fault and its time. Times are in milliseconds from the start of the main phase.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PlannedFault {
    /// The number of the fault, from 1, in order of `start_ms`.
    #[serde(default)]
    pub id: u32,
    /// The purpose of the fault, for readers.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub about: String,
    /// The group of the fault. Faults of a group have the same primary, and keep their distances in
    /// time: if the first one has to wait, all of them are as late.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<u32>,
    /// The time when the fault begins, or when the wait for its trigger does.
    #[serde(default)]
    pub start_ms: u64,
    /// The time when the fault is healed.
    pub end_ms: u64,
    /// A trigger to wait for from `start_ms` on. The duration of the fault stays the same.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<Trigger>,
    /// The longest wait for the trigger; then the fault begins anyway. Without it, the fault is
    /// skipped if the trigger does not fire during the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub patience_ms: Option<u64>,
    /// Skip the fault after `patience_ms` instead, and all faults of its group that have not begun.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub give_up: bool,
    /// An event that heals the fault before `end_ms`. It counts from the beginning of the fault; so
    /// does a packet that `when` holds until then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Trigger>,
    /// The node that was the primary when the fault began, as a run recorded it. The next run of this
    /// schedule exchanges it with its own primary. Remove it to hit the same nodes by name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub was_primary: Option<String>,
    /// The files in which blocks are wrong (`flip-bits`, `stale-blocks`): a regular expression that
    /// matches part of their path in `{data}`. By default all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub files: Option<String>,
    /// The fault, with the nodes or links that it hits.
    pub fault: Fault,
}

impl PlannedFault {
    /// A fault without a trigger. Its `id` is 0 until it is part of a schedule.
    pub fn new(start_ms: u64, end_ms: u64, fault: Fault) -> PlannedFault {
        PlannedFault {
            id: 0,
            about: String::new(),
            group: None,
            start_ms,
            end_ms,
            when: None,
            patience_ms: None,
            give_up: false,
            until: None,
            was_primary: None,
            files: None,
            fault,
        }
    }

    /// The events that the fault waits for.
    pub(crate) fn triggers(&self) -> impl Iterator<Item = &Trigger> {
        self.when.iter().chain(&self.until)
    }

    /// A number that differs between successive faults or groups, and selects one of several
    /// possible nodes.
    pub(crate) fn turn(&self) -> u32 {
        self.group.unwrap_or(self.id)
    }

    /// Whether it needs disks that can fail.
    pub fn needs_disks(&self) -> bool {
        matches!(self.fault, Fault::Disk { .. } | Fault::Kill { power: true, .. })
            || self
                .triggers()
                .any(|trigger| matches!(trigger, Trigger::DirectoryChange { .. }))
    }

    /// Whether its begin or end depends on a packet.
    pub fn waits_for_packets(&self) -> bool {
        self.triggers()
            .any(|trigger| matches!(trigger, Trigger::Packet { .. }))
    }

    /// Whether it needs clocks that can be changed.
    pub fn needs_clocks(&self) -> bool {
        matches!(self.fault, Fault::Clock { .. })
    }

    /// Whether it needs a descriptor that defines membership changes.
    pub fn changes_members(&self) -> bool {
        matches!(
            self.fault,
            Fault::Member { .. } | Fault::Upgrade { replace: true, .. }
        )
    }
}

/// An event that begins or ends a fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Trigger {
    /// This number of operations has begun since the start of the run.
    Operations(u64),
    /// A node prints a line.
    Log {
        /// The node.
        node: String,
        /// A regular expression that matches part of the line.
        line: String,
    },
    /// A file in a node's data directory is created, renamed or removed.
    DirectoryChange {
        /// The node.
        node: String,
        /// The number of further disk requests that write, sync or change a name before the fault
        /// begins.
        #[serde(default, skip_serializing_if = "is_zero")]
        then_requests: u32,
        /// Freeze the disk from then on until its power fails. Not for `until`.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        held: bool,
    },
    /// A node sends a packet.
    Packet {
        /// The sender.
        from: String,
        /// The receiver.
        to: String,
        /// Which packet; by default the first one with a payload.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        matching: Option<PacketMatch>,
        /// Hold the packet until the fault is in force. Not for `until`.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        held: bool,
    },
    /// An update is acknowledged, and no other one is under way. Clients hold back further updates until
    /// the fault is in force: they would tell the other nodes that the last one is committed. Not for
    /// `until`.
    Acknowledged,
    /// Another node has become the primary. Where the fault depends on the primary, this is any other
    /// than that one.
    NewPrimary {
        /// The time for which the new primary works before the fault begins or ends.
        #[serde(default, skip_serializing_if = "is_zero")]
        then_ms: u64,
    },
}

impl Trigger {
    /// The same event without holding a packet or freezing a disk, for a second fault that waits
    /// for it.
    fn without_hold(mut self) -> Trigger {
        if let Trigger::Packet { held, .. } | Trigger::DirectoryChange { held, .. } = &mut self {
            *held = false;
        }
        self
    }
}

fn is_zero<T: Default + PartialEq>(number: &T) -> bool {
    *number == T::default()
}

/// The faults of one run in order of their start: `schedule.json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Schedule {
    /// The version of the format, [`SCHEMA`].
    pub schema: String,
    /// The seed that generated the faults.
    pub seed: u64,
    /// The faults.
    pub faults: Vec<PlannedFault>,
}

impl Schedule {
    /// Generates the faults of a run.
    ///
    /// # Errors
    /// If a fault was requested by name that is impossible with these nodes.
    pub fn generate(request: &Request<'_>) -> Result<Schedule, Error> {
        let names_primary = request.packages.iter().any(Package::names_primary);
        if let Some(node) = role::shadowed(request.nodes).filter(|_| names_primary) {
            return Err(Error(format!(
                "node name `{node}` has a special meaning in faults of the primary; rename the node, or remove \
                 `primary` from --nemesis"
            )));
        }
        // With one node or two, no majority is left to elect another primary.
        let has_failovers = role::shadowed(request.nodes).is_none() && request.nodes.len() > 2;
        let request = &Request {
            failover: request.failover.filter(|_| has_failovers),
            ..request.clone()
        };
        let mut faults = Vec::new();
        for package in request.packages {
            faults.extend(generator::faults(package, request)?);
        }
        faults.extend(rotation::faults(request));
        faults.extend(failovers::faults(request));
        faults.extend(late::faults(request));
        Ok(Schedule::numbered(request.seed, faults))
    }

    /// Sorts faults by their start, and numbers them.
    fn numbered(seed: u64, mut faults: Vec<PlannedFault>) -> Schedule {
        faults.sort_by_key(|fault| fault.start_ms);
        for (fault, id) in faults.iter_mut().zip(1..) {
            fault.id = id;
        }
        Schedule {
            schema: SCHEMA.to_owned(),
            seed,
            faults,
        }
    }
}

#[cfg(test)]
mod tests;
