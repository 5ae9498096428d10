//! The protocol between the harness and an agent: one JSON document per line, on the agent's stdin and
//! stdout.
//!
//! The harness sends calls. The agent sends one response per call, and reports the output and exits of its
//! processes. The agent's first line is its [`Greeting`]. Both sides limit the length of a line.

use crate::clock::{ClockReading, ClockScope};
use crate::network::{Effect, LinkRule, RuleLinkCounters, Traffic};
use crate::process::ProcessCount;
use descriptor::CommandLine;
use disk::{Aim, DiskFaultCounters, DiskFaultId, DiskSpec, DiskStep, LossPolicy, Lost, Progress, Side};
use history::fault::{ClockEffect, DiskEffect, PacketEffect, PacketMatch};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::io::{self, BufRead, Read};
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

pub const LINE_BYTES_MAX: u64 = 8 << 20;
/// Maximum number of file bytes in one call.
pub const CHUNK_BYTES: usize = 1 << 20;
/// Interval between the harness's heartbeats.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(500);
/// If the agent receives nothing from the harness for this long, it undoes all faults and exits.
pub const SILENCE_MAX: Duration = Duration::from_secs(6);

/// Identifies a process in calls and reports. Chosen by the harness.
pub type ProcessNumber = u64;

/// A call from the harness, with the ID that its response will carry.
#[derive(Debug, Serialize, Deserialize)]
pub struct Request {
    pub id: u64,
    pub call: Call,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Call {
    /// Returns the host's time.
    Ping,
    /// Configures the host's role in this run. Must precede all calls below.
    Join(Membership),
    /// Reports which faults the host supports. Changes nothing.
    Examine {},
    /// Writes or appends to a file in the run's directory.
    Write {
        /// Relative to the run's directory.
        path: String,
        content: String,
        /// Whether to append to the file instead of replacing it.
        is_more: bool,
        is_program: bool,
    },
    /// Deletes the data of a node that the harness has started.
    ClearData,
    Start {
        process: ProcessNumber,
        /// `None` to attach to the running service.
        command: Option<CommandLine>,
        companion: Option<String>,
    },
    Kill(ProcessNumber),
    /// Kills a process that is no longer needed. An attached service is resumed and left running instead.
    Release(ProcessNumber),
    Terminate {
        process: ProcessNumber,
        signal: i32,
    },
    Pause(ProcessNumber),
    Resume(ProcessNumber),
    Listening(ProcessNumber),
    /// Replaces all network faults.
    Disturb {
        faults: Vec<PacketFault>,
        /// Seed for the faults' random choices.
        seed: u64,
    },
    /// Reads the packet counters.
    Count,
    Device(DeviceCall),
    /// Undoes all effects of this agent.
    Leave,
    /// Undoes the effects of all other agents on this host, and kills those agents.
    Heal,
}

/// A call for the disk or the clock of the node.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DeviceCall {
    /// Must precede the first start. Files that already exist count as synced.
    MountDisk(DiskSpec),
    InstallDiskFault {
        effect: DiskEffect,
        files: Option<String>,
    },
    HealDiskFault(DiskFaultId),
    SetBreakpoint {
        then_requests: u32,
        freeze: bool,
    },
    /// Waits briefly for the breakpoint with this number to reach the given progress, and returns its actual
    /// progress.
    AwaitBreakpoint(u64, Progress),
    RemoveBreakpoint(u64),
    RecordSteps,
    SetRecovering(bool),
    ListSteps,
    /// Sets a breakpoint at crash points.
    Aim(Aim),
    /// Returns the crash point at which the breakpoint with this number was reached.
    GetHit(u64),
    CutPower,
    LosePower(LossPolicy),
    /// Must precede the first start.
    CreateClock(ClockScope),
    SetClock(ClockEffect),
    MeasureClock,
}

/// A host's role in a run.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Membership {
    pub node: String,
    pub address: Ipv4Addr,
    /// The addresses of the other hosts by node name, and of the harness as `client`, if it has an address.
    pub others: BTreeMap<String, Ipv4Addr>,
    /// The ports on which the nodes listen. Faults only affect packets from and to these ports.
    pub ports: Vec<u16>,
    /// The running service to attach to, if any.
    pub service: Option<Service>,
}

/// How to find a running service, and how to restart it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Service {
    /// How to find the service's processes.
    pub found_by: FoundBy,
    /// The command that restarts the service after a kill.
    pub start: Option<Vec<String>>,
}

/// A way to find the processes of a service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FoundBy {
    /// A systemd unit.
    Unit(String),
    /// The path of a PID file.
    PidFile(String),
    /// The TCP port on which the service listens.
    Port(u16),
}

impl fmt::Display for FoundBy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FoundBy::Unit(unit) => write!(f, "the unit {unit}"),
            FoundBy::PidFile(file) => write!(f, "the process of {file}"),
            FoundBy::Port(port) => write!(f, "the service on port {port}"),
        }
    }
}

/// A fault on the packets that a host receives from a peer, or sends to the harness.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PacketFault {
    /// Unique among all current and past faults of this host.
    pub number: u64,
    /// Name of the peer.
    pub other: String,
    /// Whether the fault affects packets to the peer, instead of packets from the peer.
    pub is_outgoing: bool,
    pub effect: Effect,
    pub matching: Option<PacketMatch>,
}

impl PacketFault {
    /// Converts the fault to a rule for the host of `node`.
    pub fn rule(&self, node: &str) -> LinkRule {
        let (own, other) = (node.to_owned(), self.other.clone());
        LinkRule {
            links: vec![if self.is_outgoing {
                (own, other)
            } else {
                (other, own)
            }],
            matching: self.matching.clone(),
            effect: self.effect.clone(),
        }
    }

    /// Returns the loss rate in percent and the burst length, if the kernel can implement the fault by
    /// itself. All other faults need the [userspace path](crate::network::userspace_path).
    pub fn plain_loss(&self) -> Option<(u8, u16)> {
        match (&self.effect, &self.matching) {
            (Effect::Fault(PacketEffect::Drop), None) => Some((100, 1)),
            (Effect::Fault(PacketEffect::Loss { percent, burst }), None) => Some((*percent, *burst)),
            _ => None,
        }
    }
}

/// The first line that the agent sends.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Greeting {
    /// The agent's version, which must equal the harness's version.
    pub version: String,
    /// The machine's boot ID and network namespace. Unique for each host.
    pub machine: String,
    /// Absolute path of the run's directory on the host.
    pub directory: String,
    /// Absolute path of the agent's executable.
    pub program: String,
}

/// A message from the agent.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Message {
    Answer {
        id: u64,
        result: Result<Answer, String>,
    },
    /// A process has written a line.
    Line {
        process: ProcessNumber,
        is_stderr: bool,
        /// Timestamp on the host's clock.
        at_ns: u64,
        /// In base64, because it may contain any bytes.
        text: String,
        /// False if the line was truncated, or lacks its newline.
        #[serde(default)]
        is_whole: bool,
    },
    Ended {
        process: ProcessNumber,
        exit: HostExit,
    },
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Answer {
    Done,
    /// The host's clock in nanoseconds.
    Time(u64),
    Started {
        pid: u32,
    },
    Counted(ProcessCount),
    Addresses(BTreeSet<SocketAddr>),
    Packets(PacketCounts),
    Abilities(Vec<Ability>),
    Healed(Healed),
    DiskFault(DiskFaultId),
    DiskCounters(DiskFaultCounters),
    /// The number of the new breakpoint.
    Breakpoint(u64),
    Progress(Progress),
    Steps(Vec<(DiskStep, u64)>),
    Hit(Option<Box<(DiskStep, Side)>>),
    Lost(Lost),
    /// The number of jumps of the strobe that has just ended.
    Jumps(u64),
    Reading(ClockReading),
}

/// How a process on a host ended.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct HostExit {
    /// The status from `wait(2)`. `None` for a service, because only its parent can get the status.
    pub status: Option<i32>,
    pub at_ns: u64,
    pub out_of_memory: bool,
    pub stderr: Vec<String>,
}

/// Packets and bytes since the start of the run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PacketCounts {
    /// Packets received from each peer.
    pub arrived: BTreeMap<String, Traffic>,
    /// Packets sent to each peer.
    pub sent: BTreeMap<String, Traffic>,
    /// The counters of each fault, by fault number.
    pub faults: BTreeMap<u64, RuleLinkCounters>,
}

/// The result of checking whether a host supports a feature.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ability {
    /// The feature that was checked.
    pub kind: AbilityKind,
    /// Details if the feature is supported, or else the reason and the remedy.
    pub result: Result<String, String>,
}

/// A feature that a host may support.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AbilityKind {
    /// The node can run on the host.
    Node,
    /// The node can be paused.
    Pause,
    /// The node can be killed, because there is a way to restart it.
    Kill,
    /// Packets can be dropped.
    Packets,
    /// Packets can be delayed. All other packet effects are then available too.
    Delay,
    /// Disk faults are available.
    Disk,
    /// Clock faults are available.
    Clock,
}

impl AbilityKind {
    /// The name shown to users.
    pub fn name(self) -> &'static str {
        match self {
            AbilityKind::Node => "node",
            AbilityKind::Pause => "pause",
            AbilityKind::Kill => "kill",
            AbilityKind::Packets => "packets",
            AbilityKind::Delay => "delay",
            AbilityKind::Disk => "disk",
            AbilityKind::Clock => "clock",
        }
    }
}

/// The result of cleaning up a host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Healed {
    /// A description of each removed item, such as an nftables table.
    pub removed: Vec<String>,
    /// The items that could not be removed, with the reason. Empty if the host is fully restored.
    pub left: Vec<String>,
}

/// Reads a line without its newline. Returns `None` at the end of the stream.
///
/// # Errors
/// If reading fails or the line is too long.
pub fn read_line(stream: &mut impl BufRead) -> io::Result<Option<Vec<u8>>> {
    let mut line = Vec::new();
    stream.take(LINE_BYTES_MAX).read_until(b'\n', &mut line)?;
    match line.pop() {
        Some(b'\n') => Ok(Some(line)),
        None => Ok(None),
        Some(_) if line.len() as u64 + 1 == LINE_BYTES_MAX => {
            Err(io::Error::new(io::ErrorKind::InvalidData, "the line is too long"))
        }
        // The other side died in the middle of a line.
        Some(_) => Ok(None),
    }
}

/// Serialises a value as one line of JSON.
pub fn to_line(document: &impl Serialize) -> Vec<u8> {
    let mut line = serde_json::to_vec(document).expect("these types are plain JSON");
    line.push(b'\n');
    line
}
