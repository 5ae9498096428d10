//! Fault schedules: which faults hit which nodes, and when. The seed determines the whole schedule before the
//! run.
//!
//! Each fault kind has a separate random stream, so adding `kill` to `--nemesis partition` draws the same
//! partitions. Faults of one kind never overlap; faults of different kinds do.
//!
//! A run alternates between three phases, because each finds different bugs:
//!
//! - *Mixed phases*, most of the time: short, overlapping faults. They break code that depends on message
//!   order.
//! - *Isolated faults*: a single partition or kill that outlasts all timeouts, with no other fault. They show
//!   whether the majority works on its own.
//! - *Quorum rotations*: one majority works, then another, while the nodes that belong to both restart. They
//!   reveal state that those nodes fail to persist.
//!
//! Systems with a primary also have mixed phases. Between them come faults on the primary that outlast a
//! failover, each followed by a calm period.
//!
//! An interval with a named distribution has no phases: the faults of each kind simply follow each other. The
//! same holds for `steady` faults.
//!
//! Read next: `generator` for the faults of each kind, `phases` for timing, `rotation` for quorum rotations,
//! `failovers` and `late` for systems with a primary, `upgrades`, `file` for schedule files, [`rounds`] for
//! round-based runs, `targets` for faults limited to one role, `crash_points` for the time that is set aside
//! for crash points, `outage` for the long faults that test a failover.

mod crash_points;
mod failovers;
mod file;
mod generator;
mod late;
mod lease;
mod outage;
mod phases;
mod repeat;
mod roles;
mod rotation;
pub mod rounds;
mod targets;
mod upgrades;

pub use file::schema;
pub use generator::MEMBERS_MIN;
pub use outage::Outage;

use crate::{Error, Interval, Package, Target, role};
use disk::CrashPoint;
use history::fault::PacketMatch;
use history::{Fault, Flap};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The format identifier of schedule files.
pub const SCHEMA: &str = "harness.schedule/v1";

/// The parameters that determine a schedule.
#[derive(Clone, Debug)]
pub struct Request<'a> {
    /// The fault kinds and their forms.
    pub packages: &'a [Package],
    /// The sequence of versions that the cluster runs. Upgrades need at least two.
    pub versions: &'a [String],
    /// The names of the nodes, in order.
    pub nodes: &'a [String],
    /// The time between two transitions (start or end) of faults of one kind.
    pub interval: Interval,
    /// The length of the main phase. Faults that are still active at its end are healed then.
    pub time_limit: Duration,
    /// The seed of the run.
    pub seed: u64,
    /// The time that a failover may take, for systems whose nodes report which node is the primary. If
    /// `None`, no fault targets the primary unless requested by name.
    pub failover: Option<FailoverTime>,
    /// The long faults that the run begins with, if it has the time.
    pub outage: Option<Outage<'a>>,
}

/// The time that a failover may take.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailoverTime {
    /// Declared by the system's descriptor.
    Declared(Duration),
    /// An estimate. Faults on the primary last until another node leads.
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
    /// A copy of the request for plain, sequential faults at the same pace.
    fn steady(&self) -> Request<'a> {
        Request {
            interval: self.interval.steady(),
            ..self.clone()
        }
    }

    /// The packages that follow the phases. Steady faults are timed independently.
    fn phased_packages(&self) -> impl Iterator<Item = &Package> {
        self.packages.iter().filter(|package| !package.is_steady())
    }

    /// Whether the cluster has one node, and so stops whenever that node is down.
    fn is_single_node(&self) -> bool {
        self.nodes.len() == 1
    }

    /// Whether the system is expected to be unavailable while the target is down.
    fn loses_quorum(&self, target: &Target) -> bool {
        self.is_single_node() || target.breaks_quorum()
    }

    /// A kill of `nodes`, or a restart storm if `flap` is set.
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

/// A fault and its timing. Times are in milliseconds from the start of the main phase.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PlannedFault {
    /// The number of the fault, from 1, in order of `start_ms`.
    #[serde(default)]
    pub id: u32,
    /// A free-text description of the fault's purpose.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub about: String,
    /// The fault's group. Faults in a group share one primary and keep their relative timing: if the first
    /// fault has to wait, the others are delayed equally.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<u32>,
    /// The time when the fault begins, or starts waiting for its trigger.
    #[serde(default)]
    pub start_ms: u64,
    /// The time when the fault is healed.
    pub end_ms: u64,
    /// A trigger to wait for, starting at `start_ms`. The wait does not change the fault's duration.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<Trigger>,
    /// The timeout for the trigger, after which the fault begins anyway. Without a timeout, the fault is
    /// skipped if the trigger does not fire during the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub patience_ms: Option<u64>,
    /// After `patience_ms`, skip the fault instead of starting it. This also skips all faults of its group
    /// that have not begun.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub give_up: bool,
    /// An event that heals the fault before `end_ms`. Only events from the start of the fault on count,
    /// including a packet that `when` held until then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Trigger>,
    /// The node that was the primary when the fault began, as recorded by a run. The next run of this
    /// schedule swaps that node with its current primary. Remove this field to hit the same nodes by name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub was_primary: Option<String>,
    /// The files that `flip-bits` and `stale-blocks` corrupt: a regular expression that matches part of their
    /// path in `{data}`. Defaults to all files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub files: Option<String>,
    /// Turns the clock effect `rate` into `monotonic-rate` when the schedule is read.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub monotonic: bool,
    /// For a power failure: from `start_ms` to `end_ms`, repeatedly cut the power of one of the nodes at crash
    /// points that the run learns. The schedule that the run stores has these power failures instead.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub explore: bool,
    /// For a power failure of one node: crash points at which the power fails again while the node restarts,
    /// one point for each restart.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub in_recovery: Vec<CrashPoint>,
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
            monotonic: false,
            explore: false,
            in_recovery: Vec::new(),
            fault,
        }
    }

    /// The events that the fault waits for.
    pub(crate) fn triggers(&self) -> impl Iterator<Item = &Trigger> {
        self.when.iter().chain(&self.until)
    }

    /// A number that differs between successive faults or groups, used to choose among candidate nodes
    /// round-robin.
    pub(crate) fn turn(&self) -> u32 {
        self.group.unwrap_or(self.id)
    }

    /// Whether the fault or one of its triggers needs the fault-injecting disk.
    pub fn needs_disks(&self) -> bool {
        matches!(self.fault, Fault::Disk { .. } | Fault::Kill { power: true, .. })
            || self
                .triggers()
                .any(|trigger| matches!(trigger, Trigger::DirectoryChange { .. }))
    }

    /// Whether the fault explores or names crash points.
    pub fn has_crash_points(&self) -> bool {
        self.explore || !self.in_recovery.is_empty() || matches!(self.when, Some(Trigger::CrashPoint { .. }))
    }

    /// Whether a packet triggers the start or the end of the fault.
    pub fn waits_for_packets(&self) -> bool {
        self.triggers()
            .any(|trigger| matches!(trigger, Trigger::Packet { .. }))
    }

    /// Whether the fault needs adjustable clocks.
    pub fn needs_clocks(&self) -> bool {
        matches!(self.fault, Fault::Clock { .. })
    }

    /// Whether the fault needs a descriptor that defines membership changes.
    pub fn changes_members(&self) -> bool {
        matches!(
            self.fault,
            Fault::Member { .. } | Fault::Upgrade { replace: true, .. }
        )
    }
}

impl From<Fault> for PlannedFault {
    /// A fault that has no times yet.
    fn from(fault: Fault) -> PlannedFault {
        PlannedFault::new(0, 0, fault)
    }
}

/// An event that begins or ends a fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Trigger {
    /// This many operations have been invoked since the start of the run.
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
        /// The number of further disk requests (writes, syncs and directory changes) to let through before
        /// the fault begins.
        #[serde(default, skip_serializing_if = "is_zero")]
        then_requests: u32,
        /// Freeze the disk at that point until its power fails. Not allowed in `until`.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        held: bool,
    },
    /// A node that is up reaches a crash point. Its disk freezes there until its power fails. Not allowed in
    /// `until`.
    CrashPoint {
        /// The node.
        node: String,
        /// The crash point.
        at: Box<CrashPoint>,
    },
    /// A node sends a packet.
    Packet {
        /// The sender.
        from: String,
        /// The receiver.
        to: String,
        /// The packet to wait for. Defaults to the first packet with a payload.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        matching: Option<PacketMatch>,
        /// Hold the packet until the fault is active. Not allowed in `until`.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        held: bool,
    },
    /// An update is acknowledged and no other update is pending. Clients hold back further updates until the
    /// fault is active, because a further update would tell the other nodes that the last one is committed.
    /// Not allowed in `until`.
    Acknowledged,
    /// The primary changes. If the fault targets the primary, this means that any other node leads.
    NewPrimary {
        /// How long the new primary works before the fault begins or ends.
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

/// The faults of one run, ordered by start time. Stored as `schedule.json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Schedule {
    /// The version of the format, [`SCHEMA`].
    pub schema: String,
    /// The seed that generated the faults.
    pub seed: u64,
    /// Whether the schedule stands still while a system without `failover_ms` fails over.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub waits_for_failovers: bool,
    /// The period with which the faults repeat until the run stops. No fault ends later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub every_ms: Option<u64>,
    /// The faults.
    pub faults: Vec<PlannedFault>,
}

impl Schedule {
    /// Generates the faults of a run.
    ///
    /// # Errors
    /// If a fault that was requested by name is impossible with these nodes.
    pub fn generate(request: &Request<'_>) -> Result<Schedule, Error> {
        let faults = crash_points::add(request, Schedule::timed_faults)?;
        Ok(Schedule::numbered(request.seed, faults))
    }

    /// The schedule of a run without timed faults.
    pub fn without_faults(seed: u64) -> Schedule {
        Schedule::numbered(seed, Vec::new())
    }

    /// All faults except the exploration of crash points.
    fn timed_faults(request: &Request<'_>) -> Result<Vec<PlannedFault>, Error> {
        let names_primary = request.packages.iter().any(Package::names_primary);
        if let Some(node) = role::shadowed(request.nodes).filter(|_| names_primary) {
            return Err(Error(format!(
                "node name `{node}` has a special meaning in faults of the primary; rename the node, or remove \
                 `primary` from --nemesis"
            )));
        }
        // With one or two nodes, no majority is left to elect another primary.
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
        faults.extend(outage::faults(request));
        faults.extend(late::faults(request));
        Ok(faults)
    }

    /// Sorts faults by start time and assigns their ids.
    fn numbered(seed: u64, mut faults: Vec<PlannedFault>) -> Schedule {
        faults.sort_by_key(|fault| fault.start_ms);
        for (fault, id) in faults.iter_mut().zip(1..) {
            fault.id = id;
        }
        Schedule {
            schema: SCHEMA.to_owned(),
            seed,
            waits_for_failovers: false,
            every_ms: None,
            faults,
        }
    }
}

#[cfg(test)]
mod tests;
