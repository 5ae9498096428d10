//! The lines of a history that are not operations: faults, phases of the run, changes of the primary,
//! unexpected exits.
//!
//! They share the clock and the numbering of operations' events. In place of a process number, they
//! have a name: `nemesis`, `harness` or `cluster`. [`crate::timeline`] turns them into time spans.

pub(crate) mod values;

use crate::Fault;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A part of a run. Operations belong to the phase in which they were invoked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Phase {
    /// The sandbox, the network and the nodes start, until all nodes are ready. No operations.
    SetUp,
    /// The main phase: the workload runs, and faults come and go.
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

/// A step in the life of a fault: `requested`, `installed`, `healing`, `healed`. It can end early
/// as `skipped` (a precondition was not met) or `failed` (the nemesis could not carry it out).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum FaultStep {
    /// The nemesis starts to install the fault.
    Requested,
    /// The fault is confirmed to be in force: the rules are in the switch, the process is gone.
    Installed,
    /// The nemesis starts to heal the fault.
    Healing,
    /// The fault is confirmed to be healed: the rules are removed, the node answers again.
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
    /// A node wrote something to stdout that is no message of Maelstrom's protocol.
    InvalidOutput {
        /// Name of the node.
        node: String,
        /// The first problem in a sentence, with the output.
        problem: String,
    },
    /// Other nodes than before claim to be the primary. The first one is recorded when the harness
    /// begins to ask the nodes.
    Primary {
        /// The nodes that claim the role now. There are several while an old primary has not noticed
        /// its successor, and none during an election.
        nodes: Vec<String>,
        /// The node that took over last. It may be down, or cut off. `None` if no node has claimed the
        /// role yet, and in histories of earlier versions.
        primary: Option<String>,
    },
    /// A node printed a line about a change of the primary, as `log` in the descriptor's
    /// `[node.primary]` defines it.
    PrimaryLog {
        /// Name of the node.
        node: String,
        /// The line, printable and without its time.
        line: String,
    },
    /// A client ended while it may have held a lock. It held none from its last answer on.
    ClientEnd {
        /// Its logical process.
        process: u64,
    },
    /// A client had one answer more than it had sent requests, or may have had one. So those that arrived
    /// since a time may belong to earlier requests, and the outcomes of its operations until this note are
    /// unknown.
    ExtraAnswer {
        /// Number of the client.
        client: u64,
        /// The time, in nanoseconds on the run's clock.
        since_ns: u64,
    },
}
