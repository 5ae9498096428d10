//! Notes, the lines of a history that are not operations: faults, phases of the run, changes of the primary,
//! unexpected exits.
//!
//! Notes share the clock and the event numbering with operations. In place of a process number, they have a
//! name: `nemesis`, `harness` or `cluster`. [`crate::timeline`] turns them into time spans.

pub(crate) mod values;

use crate::Fault;
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// A part of a run. An operation belongs to the phase of its invocation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Phase {
    /// The sandbox, the network and the nodes start, until all nodes are ready. No operations.
    SetUp,
    /// The main phase: the workload runs while faults are injected and healed.
    Run,
    /// The workload has stopped, and the remaining faults are healed.
    Heal,
    /// The system has time to recover.
    Recover,
    /// Final reads: every object is read once more through every node.
    Final,
    /// The final operations are over. The nodes are stopped, unless they keep running.
    TearDown,
}

impl Phase {
    /// The name in reports and on the terminal.
    pub fn name(self) -> &'static str {
        match self {
            Phase::SetUp => "set up",
            Phase::Run => "run",
            Phase::Heal => "heal",
            Phase::Recover => "recover",
            Phase::Final => "final",
            Phase::TearDown => "tear down",
        }
    }
}

/// A step in the lifecycle of a fault: `requested`, `installed`, `healing`, `healed`. A fault can end early
/// as `skipped` (a precondition was not met) or `failed` (the nemesis could not install or heal it).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum FaultStep {
    /// The nemesis starts to install the fault.
    Requested,
    /// The fault is verified to be active: the rules are in the switch, or the process is gone.
    Installed,
    /// The nemesis starts to heal the fault.
    Healing,
    /// The fault is verified to be healed: the rules are removed, or the node responds again.
    Healed,
    /// The fault was not installed, because a precondition was not met.
    Skipped,
    /// The fault could not be installed or healed.
    Failed,
}

/// One step of one fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FaultNote {
    /// Number of the fault in the schedule.
    pub id: u32,
    /// The step.
    pub step: FaultStep,
    /// The fault itself, repeated in every step so that each line can be read alone.
    pub fault: Fault,
    /// Whether the fault had an observable effect: the cut links dropped packets (known at
    /// `healed`), the process was gone (known at `installed`). Absent while unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub felt: Option<bool>,
    /// Observations in words: "12 of 12 links cut", "pid 3991 gone after 2 ms".
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub evidence: Option<String>,
}

/// Why the main phase ended early.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum StopReason {
    /// The run was set to stop at the first violation, and one was found.
    Violation,
    /// The run was set to stop at a stall: the system made no progress although it could have.
    Stall,
    /// The user interrupted the run with Ctrl-C.
    Interrupt,
}

/// A line of a history that is not an operation's event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Note {
    /// A phase of the run begins.
    Phase(Phase),
    /// The main phase ends early.
    Stop(StopReason),
    /// A step of a fault.
    Fault(FaultNote),
    /// A node exited although no fault and no shutdown had stopped it.
    Exit {
        /// Name of the node.
        node: String,
        /// Exit status in words: "exit status 101", "signal 6 (SIGABRT)".
        status: String,
    },
    /// A node wrote something to stdout that is not a message of Maelstrom's protocol.
    InvalidOutput {
        /// Name of the node.
        node: String,
        /// A description of the first problem, quoting the output.
        problem: String,
    },
    /// The set of nodes that claim to be the primary changed. The first such note is recorded when the
    /// harness begins to poll the nodes.
    Primary {
        /// The nodes that claim the role now. There are several while an old primary has not noticed
        /// its successor, and none during an election.
        nodes: Vec<String>,
        /// The node that most recently became primary. It may be down or partitioned. `None` if no node has
        /// claimed the role yet, and in histories of earlier versions.
        primary: Option<String>,
    },
    /// A node logged a change of the primary: a line matched `log` in the descriptor's `[node.primary]`.
    PrimaryLog {
        /// Name of the node.
        node: String,
        /// The log line, made printable and without its timestamp.
        line: String,
    },
    /// A client ended while it may have held a lock. The client counts as holding no lock after its last
    /// response.
    ClientEnd {
        /// Logical process of the client.
        process: u64,
    },
    /// A client received, or may have received, one more response than it had sent requests. The responses
    /// since `since_ns` may belong to earlier requests, so the client's operations that completed between
    /// then and this note have unknown outcomes.
    ExtraAnswer {
        /// Number of the client.
        client: u64,
        /// Start of the unreliable responses, in nanoseconds on the run's clock.
        since_ns: u64,
    },
}

/// A note of a kind that [`Note`] lacks. [`Note`] and [`Fault`] get no further variants, so every new kind of
/// note is recorded this way, and so is the [`FaultName`] of every new fault.
///
/// [`Writer::extension_note`](crate::Writer::extension_note) writes such a note, and
/// [`History::extension_notes`](crate::History::extension_notes) returns it. Readers of earlier versions skip
/// the line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExtensionNote {
    /// Nanoseconds on the run's clock.
    pub time_ns: u64,
    /// The name of the kind, from the field `f`.
    pub kind: String,
    /// The content, as JSON text.
    pub json: String,
    /// The line in the file, from 1.
    pub line: usize,
}

impl ExtensionNote {
    /// Parses the content.
    ///
    /// # Errors
    /// When the content is not a `T`.
    pub fn value<T: DeserializeOwned>(&self) -> Result<T, serde_json::Error> {
        serde_json::from_str(&self.json)
    }
}

/// The name of a fault that [`Fault`] cannot express: the content of an [`ExtensionNote`].
///
/// The [`FaultNote`]s of such a fault have the built-in fault with the same effect on the availability of nodes
/// and links. A reader that ignores the name therefore still knows when the system had a quorum.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FaultName {
    /// Number of the fault in the schedule.
    pub id: u32,
    /// The kind of the fault, as in `--nemesis`. It may be a built-in kind.
    pub kind: String,
    /// The fault in words, without its nodes or links: "CPU limited to 10 %".
    pub action: String,
}

impl FaultName {
    /// The [`ExtensionNote::kind`] of a name.
    pub const NOTE: &str = "fault-name";
}

/// An action of the nemesis in the history of another tool.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NemesisAction {
    /// The function, followed by the value as JSON unless it is null. The text may have any characters.
    pub text: String,
    /// Time of the request, in nanoseconds.
    pub start_ns: u64,
    /// Time of the completion, or of the request if the action has only one event.
    pub end_ns: u64,
    /// The [positions](crate::SourceLines::position) of both events, if they were recorded.
    pub positions: Option<[usize; 2]>,
    /// Numbers of the faults that the action starts or ends.
    pub faults: Vec<u32>,
    /// If the meaning of the action is unknown: the time until which it is assumed to disturb the system.
    pub unknown_until_ns: Option<u64>,
}
