//! What the harness and its agent on a host say to each other: one JSON document a line, on the stdin
//! and stdout of the agent.
//!
//! The harness calls, the agent answers each call once, and reports what its processes do. The first
//! line of the agent is its [`Greeting`]. Neither end trusts the length of a line.

use crate::clock::ClockReading;
use crate::network::{Effect, LinkRule, RuleLinkCounters, Traffic};
use crate::process::ProcessCount;
use descriptor::CommandLine;
use disk::{DiskFaultCounters, DiskFaultId, DiskSpec, LossPolicy, Lost, Progress};
use history::fault::{ClockEffect, DiskEffect, PacketEffect, PacketMatch};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::io::{self, BufRead, Read};
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

pub const LINE_BYTES_MAX: u64 = 8 << 20;
/// Bytes of a file in one call.
pub const CHUNK_BYTES: usize = 1 << 20;
/// Interval between two signs of life of the harness.
pub const SIGN_INTERVAL: Duration = Duration::from_millis(500);
/// Silence of the harness after which the agent undoes all faults and ends.
pub const SILENCE_MAX: Duration = Duration::from_secs(6);

/// Number of a process, which the harness chooses.
pub type ProcessNumber = u64;

/// A call of the harness.
#[derive(Debug, Serialize, Deserialize)]
pub struct Request {
    pub id: u64,
    pub call: Call,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Call {
    /// Answered with the time of the host.
    Ping,
    /// Who the host is in this run. Precedes all calls below.
    Join(Membership),
    /// Says what a run could do on this host. Changes nothing.
    Examine {
        /// The command of the node, if its program is one of the host.
        argv: Option<Vec<String>>,
    },
    /// Adds to a file in the run's folder, and creates it first.
    Write {
        /// Below the run's folder.
        path: String,
        content: String,
        /// Whether the content continues the file.
        is_more: bool,
        is_program: bool,
    },
    /// Deletes the data of a node that the harness has started.
    ClearData,
    Start {
        process: ProcessNumber,
        /// `None` for the service that runs already.
        command: Option<CommandLine>,
        companion: Option<String>,
    },
    Kill(ProcessNumber),
    /// Kills a process that is not needed any more. The service goes on without faults.
    Release(ProcessNumber),
    Terminate {
        process: ProcessNumber,
        signal: i32,
    },
    Pause(ProcessNumber),
    Resume(ProcessNumber),
    Listening(ProcessNumber),
    /// Replaces all faults of the network.
    Disturb {
        faults: Vec<PacketFault>,
        /// Of the random choices.
        seed: u64,
    },
    /// Reads the packet counters.
    Count,
    Device(DeviceCall),
    /// Undoes everything that this agent did.
    Leave,
    /// Undoes everything that any agent did on this host, and ends the others.
    Heal,
}

/// A call for the disk or the clock of the node.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DeviceCall {
    /// Precedes the first start. The files that the node has by then count as synced.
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
    /// Answered with the progress of the breakpoint with this number: when it has made this much, or soon.
    AwaitBreakpoint(u64, Progress),
    RemoveBreakpoint(u64),
    CutPower,
    LosePower(LossPolicy),
    /// Precedes the first start.
    CreateClock,
    SetClock(ClockEffect),
    MeasureClock,
}

/// The host's part in a run.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Membership {
    pub node: String,
    pub address: Ipv4Addr,
    /// The other hosts by their name, and the harness as `client`, if it has an address.
    pub others: BTreeMap<String, Ipv4Addr>,
    /// The ports on which the nodes listen. Only their packets are disturbed.
    pub ports: Vec<u16>,
    /// The service that is the node, if it runs already.
    pub service: Option<Service>,
}

/// How to find a service that runs already, and how to start it again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Service {
    /// What identifies it.
    pub found_by: FoundBy,
    /// The command that starts it after a kill.
    pub start: Option<Vec<String>>,
}

/// What identifies a service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FoundBy {
    /// A unit of systemd.
    Unit(String),
    /// The file with its process ID.
    PidFile(String),
    /// The TCP port on which it listens.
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

/// A fault on the packets that arrive from another host, or that leave for the harness.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PacketFault {
    /// Unique among the faults of this host, also those of the past.
    pub number: u64,
    /// Name of the other end.
    pub other: String,
    /// Whether packets to the other end are meant, not those from it.
    pub is_outgoing: bool,
    pub effect: Effect,
    pub matching: Option<PacketMatch>,
}

impl PacketFault {
    /// The fault as a rule, on the host of `node`.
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

    /// The share of lost packets in percent and the number of those lost in a row, if the kernel can bring
    /// about the fault by itself. All others take the [detour](crate::network::detour).
    pub fn plain_loss(&self) -> Option<(u8, u16)> {
        match (&self.effect, &self.matching) {
            (Effect::Fault(PacketEffect::Drop), None) => Some((100, 1)),
            (Effect::Fault(PacketEffect::Loss { percent, burst }), None) => Some((*percent, *burst)),
            _ => None,
        }
    }
}

/// The first line of the agent.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Greeting {
    /// Of the agent's program. Both ends have to be the same.
    pub version: String,
    /// Identifies the machine since it was started, and its network namespace. No two hosts share both.
    pub machine: String,
    /// The run's folder on the host, an absolute path.
    pub folder: String,
    /// The agent's program, an absolute path.
    pub program: String,
}

/// A line of the agent.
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
        /// On the host's clock.
        at_ns: u64,
        /// In base64, because it may contain any bytes.
        text: String,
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
    /// Its number.
    Breakpoint(u64),
    Progress(Progress),
    Lost(Lost),
    /// Of a strobe that has ended.
    Jumps(u64),
    Reading(ClockReading),
}

/// How a process on a host ended.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct HostExit {
    /// As `wait(2)` returns it. `None` for services, of which only their parent learns it.
    pub status: Option<i32>,
    pub at_ns: u64,
    pub out_of_memory: bool,
    pub stderr: Vec<String>,
}

/// Packets and bytes since the start of the run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PacketCounts {
    /// Packets that arrived from each other host.
    pub arrived: BTreeMap<String, Traffic>,
    /// Packets that left for each other host.
    pub sent: BTreeMap<String, Traffic>,
    /// What each fault did, by its number.
    pub faults: BTreeMap<u64, RuleLinkCounters>,
}

/// What a run can do on a host, or why not.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ability {
    /// What it is.
    pub kind: AbilityKind,
    /// A detail, or the reason and what to do.
    pub result: Result<String, String>,
}

/// Something that tests do to hosts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AbilityKind {
    /// The node can run there at all.
    Node,
    /// The node can be stopped for a while.
    Pause,
    /// It can be killed, because something starts it again.
    Kill,
    /// Packets can be dropped.
    Packets,
    /// Packets can be delayed, and disturbed in all other ways.
    Delay,
    /// The node can have a disk that fails.
    Disk,
    /// It can have a wrong clock.
    Clock,
}

impl AbilityKind {
    /// Its name for users.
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

/// What was found on a host and removed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Healed {
    /// Each in a phrase: `table harness_7 of nftables`.
    pub removed: Vec<String>,
    /// What is still there, with the reason. Empty if the host is as it was.
    pub left: Vec<String>,
}

/// Reads a line without its newline. `None` at the end of the stream.
///
/// # Errors
/// Those of the stream, and a line that is too long.
pub fn read_line(stream: &mut impl BufRead) -> io::Result<Option<Vec<u8>>> {
    let mut line = Vec::new();
    stream.take(LINE_BYTES_MAX).read_until(b'\n', &mut line)?;
    match line.pop() {
        Some(b'\n') => Ok(Some(line)),
        None => Ok(None),
        Some(_) if line.len() as u64 + 1 == LINE_BYTES_MAX => {
            Err(io::Error::new(io::ErrorKind::InvalidData, "the line is too long"))
        }
        // The other end died while it wrote.
        Some(_) => Ok(None),
    }
}

/// A document as a line.
pub fn to_line(document: &impl Serialize) -> Vec<u8> {
    let mut line = serde_json::to_vec(document).expect("these types are plain JSON");
    line.push(b'\n');
    line
}
