//! The content of `results.json`: a run's verdict and everything that supports it, in machine-readable form.
//!
//! The format is stable. Within `harness.results/v1`, fields are only added, and a field that lists its
//! values may gain more values. Times are relative to the start of the run's clock, in the unit given by the
//! field's suffix. The doc comments double as the descriptions in the JSON Schema.
//!
//! Read next: `build` for how a document is built, `verdict` for the verdict, `violation` for
//! counterexamples.

use crate::redaction::Redaction;
use evidence::Rule;
use history::StopReason;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

pub mod advice;
mod availability;
mod build;
mod context;
mod counts;
pub mod crash_points;
mod crashes;
mod elements;
mod errors;
mod isolation;
mod losses;
pub mod observations;
mod outcome;
pub(crate) mod phases;
mod primary;
mod remarks;
pub mod replays;
pub mod restarts;
pub(crate) mod run_info;
mod short_partitions;
mod sources;
mod spans;
mod stepped;
mod stream;
mod undecided;
mod unknown_updates;
mod verdict;
pub mod versions;
mod violation;
mod weaker;

pub use advice::{AdviceRow, EditRow};
pub(crate) use context::last_update_ms;
pub use context::{AnswerRow, ChangeRow, changes};
use crash_points::CrashPoints;
pub use crashes::CrashRow;
pub use elements::{ElementList, ElementRow, ElementsRow};
pub use errors::ErrorRow;
pub use isolation::IsolationRow;
pub use losses::{LossRow, LossesRow};
pub use outcome::{Outcome, WORST_FIRST, verdicts};
pub use primary::{ClaimRow, PrimaryRow};
pub use replays::{Replay, Replays};
use restarts::RestartRow;
pub use run_info::{Environment, ProgramFile, RunInfo, Scenario};
pub use spans::SpanRow;
pub use stepped::{STEPS_FILE, TRACE_FILE};
pub use stream::{StreamChangeRow, StreamRow, TITLES as STREAM_TITLES};
pub use undecided::{SampleRow, SuspectRow, UndecidedRow, UnknownRow};
pub use unknown_updates::UnknownUpdatesRow;
pub(crate) use verdict::as_sentence;
pub use versions::VersionsRow;
pub(crate) use violation::core_operations;
pub use violation::{
    CoreRow, EdgeRow, FrontierRow, LogRow, OrderRow, PossibleStatesRow, ShrinkRow, ViolationRow, WeakenedRow,
};

/// The format identifier.
pub const SCHEMA: &str = "harness.results/v1";
/// The `$id` of the JSON Schema. It is a URN and cannot be fetched.
const SCHEMA_ID: &str = "urn:harness:schema:results:v1";

/// Returns the JSON Schema of `results.json`.
pub fn schema() -> serde_json::Value {
    let mut schema = schemars::schema_for!(Results);
    schema.insert("$id".to_owned(), SCHEMA_ID.into());
    schema.to_value()
}

/// Results of a run, or of checking a history file.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Results {
    /// The format identifier: `harness.results/v1`.
    pub schema: String,
    /// The verdict.
    pub verdict: Outcome,
    /// Exit code of the process: 0 valid, 1 invalid, 2 unknown, 255 error.
    pub exit_code: u8,
    /// Reason for the verdict.
    pub reason: ReasonGiven,
    /// Changes that would let the next run reach a verdict. Absent unless evidence is missing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub advice: Vec<AdviceRow>,
    /// Identity and options of the run, without secrets; null for a history file that this harness did not write.
    pub run: Option<RunInfo>,
    /// The system under test, as it was when the run began. Absent for a history file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub system: Option<SystemRow>,
    /// Length of the main phase, or of the stepped rounds if the run has no main phase.
    pub duration_s: f64,
    /// Reason why the main phase ended early. Absent if it did not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stopped: Option<StopReason>,
    /// Number of stepped rounds, without the repetitions for shrinking. Absent if the run has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stepped_rounds: Option<usize>,
    /// Phases of the run, in order.
    pub phases: Vec<PhaseSpan>,
    /// Counts and latencies of operations.
    pub ops: Operations,
    /// The most frequent errors of operations.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub errors: Vec<ErrorRow>,
    /// Updates with an unknown outcome. Absent if every outcome is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unknown_updates: Option<UnknownUpdatesRow>,
    /// Faults, ordered by request time.
    pub faults: Vec<FaultRow>,
    /// Nodes that exited unexpectedly, except during a disk fault. Crashes that make the run invalid come
    /// first. Absent if no node crashed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub crashes: Vec<CrashRow>,
    /// Which nodes were the primary. Absent if the descriptor does not define how to query the nodes for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub primary: Option<PrimaryRow>,
    /// Versions of the nodes. Absent if no node was upgraded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub versions: Option<VersionsRow>,
    /// Coverage of the run, and the results of the evidence rules.
    pub coverage: CoverageRow,
    /// The disk steps, and the power failures at them. Absent if the faults had no crash points.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crash_points: Option<CrashPoints>,
    /// Model that the history was checked against, such as `decree` or `cas-register`.
    #[serde(default)]
    pub model: String,
    /// Consistency model that set the verdict: `sequential`, `ordered-sequential` or `regular`. Absent for
    /// linearizability. The first two count the whole history as one object.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consistency: Option<String>,
    /// Checks and their results. The first is the check against the model.
    pub checks: Vec<Check>,
    /// Violations with an explanation.
    pub violations: Vec<ViolationRow>,
    /// What the registers, sets or lists that lost acknowledged data have in common. Absent if none did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub losses: Option<LossesRow>,
    /// The nodes' data files around up to three faults: in the interval of `losses`, or else during the first
    /// violation. Absent if no such fault restarted a node or affected a disk.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub restarts: Vec<RestartRow>,
    /// The steps of a stepped round: the shrunk round of a violation, or the replay of a step file. Steps,
    /// messages and nodes are referred to by their index, which starts at 0. Absent for other runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub steps: Option<steps::Trace>,
    /// Elements of queues, sets and lists, grouped by fate (lost, stale, and so on). Absent for other
    /// objects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub elements: Option<ElementsRow>,
    /// Objects that the checker could not decide. Absent if every object was decided.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unknown: Option<UnknownRow>,
    /// Proof that every object has a legal order. Absent without such a proof.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub witness: Option<WitnessRow>,
    /// Results of replays. Absent if the run was not replayed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replays: Option<Replays>,
    /// Isolation levels that the transactions violate and satisfy. Absent for other objects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub isolation: Option<IsolationRow>,
    /// Additional remarks, such as a warning about a truncated history.
    pub remarks: Vec<String>,
    /// The run's other files by purpose, with paths relative to this file. Empty if none were written.
    pub files: BTreeMap<String, String>,
    /// The redaction that reports apply to logs and the history. It is not serialised, because its pattern
    /// may contain the secret.
    #[serde(skip)]
    pub(crate) redaction: Redaction,
}

impl Results {
    /// The redaction that reports apply to logs and the history.
    pub fn redaction(&self) -> &Redaction {
        &self.redaction
    }

    /// Applies a further redaction to this document, and to the reports built from it.
    pub fn redact(&mut self, redaction: Redaction) {
        if let Some(run) = &mut self.run {
            run.redact(&redaction);
        }
        if let Some(system) = &mut self.system {
            system.command = redaction.words(&system.command);
            let texts = system.program.iter_mut().chain(&mut system.version);
            texts.for_each(|text| redaction.text(text));
        }
        self.steps.iter_mut().for_each(|trace| redaction.trace(trace));
        if let Some(redacted) = redaction.document(self) {
            *self = Results {
                redaction: std::mem::take(&mut self.redaction),
                ..redacted
            };
        }
        self.redaction.extend(redaction);
    }

    /// Sentences about the run's special circumstances: lost data or earlier faults, stepped rounds, an early
    /// end, node versions, primary changes, updates that took effect despite an unknown outcome, the fault
    /// scenario, changes to the node command, crash points, and gaps in the descriptor.
    pub fn circumstances(&self) -> Vec<String> {
        self.sentences(true)
    }

    /// The [`circumstances`](Results::circumstances) that qualify or limit the verdict, without statistics.
    pub(crate) fn conditions(&self) -> Vec<String> {
        self.sentences(false)
    }

    fn sentences(&self, has_statistics: bool) -> Vec<String> {
        let run = self.run.as_ref();
        let scenario = run.and_then(|run| run.scenario.as_ref()).map(Scenario::sentence);
        let changed_command = run.and_then(RunInfo::changed_command);
        // A failover is expected only with several nodes and at least one fault.
        let may_fail_over = run.is_none_or(|run| run.nodes.len() > 1)
            && self.faults.iter().any(|fault| fault.started_s.is_some());
        let primary = self
            .primary
            .as_ref()
            .filter(|it| has_statistics || it.changes == 0);
        let primary = primary.and_then(|primary| primary.sentence(may_fail_over, run));
        let versions = self
            .versions
            .as_ref()
            .map(|versions| match (self.violations.first(), run) {
                (Some(violation), Some(run)) => versions.at(&run.nodes, violation.window_s[1]),
                _ => versions.sentence(),
            });
        let updates = self.unknown_updates.as_ref().filter(|_| has_statistics);
        let late_effects = updates.and_then(UnknownUpdatesRow::sentence);
        let of_system = [versions, primary, late_effects];
        let of_run = [scenario, changed_command];
        let all = [self.losses_sentence(), self.stepped_sentence(), self.cut_short()]
            .into_iter()
            .chain(of_system)
            .chain(of_run);
        // Gaps in the descriptor do not matter if the faults were enough to find a violation.
        let incomplete = run.filter(|_| self.verdict != Outcome::Invalid);
        let gaps = incomplete
            .into_iter()
            .flat_map(|run| run.observations.sentences());
        let crash_points = self.crash_points.iter().flat_map(|points| points.sentences(self));
        all.flatten().chain(crash_points).chain(gaps).collect()
    }

    /// Name of the isolation level that transactions had to satisfy.
    pub fn isolation_level(&self) -> &str {
        let isolation = self.isolation.as_ref();
        isolation.map_or("the isolation level", |isolation| isolation.level.as_str())
    }

    /// `Ran 4.4 s of 20 s: stopped at the first violation (--fail-fast).`
    fn cut_short(&self) -> Option<String> {
        /// A main phase that ends at most this much early does not count as cut short.
        const TOLERANCE_S: f64 = 0.2;
        let reason = match self.stopped {
            // Stepped rounds end the run at a violation, at the end of a step file, or on time.
            Some(StopReason::Violation) | None if self.is_only_stepped() => return None,
            Some(StopReason::Violation) => ": stopped at the first violation (--fail-fast)",
            Some(StopReason::Stall) => ": stopped because the system made no progress (--fail-fast)",
            Some(StopReason::Interrupt) => ": stopped by Ctrl-C",
            None => "",
        };
        let limit_s = self.run.as_ref().and_then(RunInfo::time_limit_s)?;
        // The time limit also covers the restart of the nodes before the first stepped operation.
        let set_up_s = self.stepped_rounds.and(self.phase_s("set up")).unwrap_or(0.0);
        let is_short = set_up_s + self.tested_s() + TOLERANCE_S < limit_s;
        (is_short || !reason.is_empty()).then(|| {
            let limit_s = (limit_s * 10.0).round() / 10.0;
            format!("Ran {:.1} s of {limit_s} s{reason}.", self.tested_s())
        })
    }
}

/// The system under test.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SystemRow {
    /// Name of the system, from its descriptor.
    pub name: String,
    /// Version that the program reports; null if the descriptor has no version command.
    pub version: Option<String>,
    /// Path of the program that the nodes run, or the name of their container image; null if it was not found.
    pub program: Option<String>,
    /// Size of the program; null if it was not found.
    #[serde(default)]
    pub bytes: Option<u64>,
    /// SHA-256 of the program or the image in hexadecimal; null if it could not be read.
    pub sha256: Option<String>,
    /// The node command, with placeholders and this run's flags.
    pub command: Vec<String>,
}

impl SystemRow {
    fn new(info: &RunInfo) -> SystemRow {
        let program = info.program_file.as_ref();
        SystemRow {
            name: info.system.clone(),
            version: program.and_then(|program| program.version.clone()),
            program: program.map(|program| program.path.clone()),
            bytes: program.map(|program| program.bytes).filter(|bytes| *bytes > 0),
            sha256: program.map(|program| program.sha256.clone()),
            command: info.command.clone(),
        }
    }
}

/// Proof that every object has a legal order, verified by a second checker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WitnessRow {
    /// File with one line per object. `key` names the object, and `order` is a legal order of its operations,
    /// given as the event numbers of their invocations.
    pub file: String,
}

/// Reason for a verdict.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ReasonGiven {
    /// `violation`, `checker-limit`, `evidence`, `error` or `none`.
    pub kind: String,
    /// Kind of violation, such as `register.stale-read`, or the failed evidence rule. Otherwise empty.
    pub code: String,
    /// The reason in one sentence. All output formats use the same sentence.
    pub sentence: String,
    /// Parts of `sentence`, with values and operations marked. Absent if they are not known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub spans: Vec<SpanRow>,
    /// Further sentences of explanation.
    pub detail: Vec<String>,
}

/// A phase of the run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PhaseSpan {
    /// `set up`, `steps`, `shrink`, `run`, `heal`, `recover`, `final` or `tear down`.
    pub name: String,
    /// Start of the phase.
    pub start_s: f64,
    /// End of the phase.
    pub end_s: f64,
}

/// Counts and latencies of operations.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Operations {
    /// All operations.
    pub total: usize,
    /// Operations that succeeded.
    pub ok: usize,
    /// Operations that certainly had no effect.
    pub fail: usize,
    /// Operations with an unknown outcome.
    pub info: usize,
    /// Counts by function.
    pub by_f: BTreeMap<String, FunctionRow>,
    /// Counts by the node that handled the operation.
    #[serde(default)]
    pub by_node: BTreeMap<String, FunctionRow>,
    /// Counts by the phase at the operation's start; empty for a history without phases.
    #[serde(default)]
    pub by_phase: BTreeMap<String, FunctionRow>,
    /// Operations per second in the main phase.
    pub rate_per_s: f64,
    /// Latencies of the operations that succeeded in the main phase; null if none succeeded.
    #[serde(default)]
    pub latency_ms: Option<Latency>,
}

/// Operations of one function, node or phase.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FunctionRow {
    /// Operations that succeeded.
    pub ok: usize,
    /// Operations that certainly had no effect.
    pub fail: usize,
    /// Operations with an unknown outcome.
    pub info: usize,
    /// Latencies of the operations that succeeded; null if none succeeded.
    pub latency_ms: Option<Latency>,
}

/// Latencies in milliseconds.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Latency {
    /// Minimum.
    pub min: f64,
    /// Median.
    pub p50: f64,
    /// 90th percentile.
    pub p90: f64,
    /// 99th percentile.
    pub p99: f64,
    /// Maximum.
    pub max: f64,
}

/// A fault.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FaultRow {
    /// Number of the fault in the schedule.
    pub id: u32,
    /// Kind of fault, such as `partition` or `kill`.
    pub kind: String,
    /// Description of the fault's start, such as `kill n3`.
    #[serde(default)]
    pub beginning: String,
    /// Description of the fault's end, such as `start n3`.
    #[serde(default)]
    pub ending: String,
    /// Whether a kill was a power failure, which makes disks lose unsynced data.
    #[serde(default)]
    pub power: bool,
    /// Shape of a partition, such as `halves`; null for other faults.
    pub shape: Option<String>,
    /// Groups of nodes that a partition separates; null for other faults.
    pub sides: Option<Vec<Vec<String>>>,
    /// All affected nodes.
    pub nodes: Vec<String>,
    /// Time when the fault was requested.
    pub requested_s: f64,
    /// Time when the fault became active; null if it never did.
    pub started_s: Option<f64>,
    /// Time when the fault ended; null if that was not observed.
    pub ended_s: Option<f64>,
    /// Whether the fault was active and had an observed effect.
    pub confirmed: bool,
    /// Observed effects, such as the number of dropped packets.
    pub evidence: Vec<String>,
}

/// Coverage of a run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CoverageRow {
    /// Coverage by fault kind.
    pub faults: Vec<KindRow>,
    /// Operations that began while no fault was active.
    pub calm: KindRow,
    /// Periods without a quorum.
    pub no_quorum: NoQuorum,
    /// Time from the end of a fault until each kind of operation had succeeded again; null without
    /// faults.
    pub recovery_s: Option<Recovery>,
    /// Share of operations that overlapped another one on the same object.
    pub overlap_share: f64,
    /// Share of operations with an unknown outcome.
    pub unknown_share: f64,
    /// Fault kinds that were not injected.
    pub not_exercised: Vec<String>,
    /// Results of the evidence rules.
    pub evidence: Vec<Rule>,
}

/// Operations that began during one kind of fault.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct KindRow {
    /// Fault kind; `none` for operations outside any fault.
    pub kind: String,
    /// Number of faults of this kind that became active.
    pub count: usize,
    /// Total time with at least one of these faults active.
    pub active_s: f64,
    /// Operations that began during that time.
    pub ops_begun: usize,
    /// Operations counted in `ops_begun` that succeeded.
    pub ok: usize,
    /// Operations counted in `ops_begun` that certainly had no effect.
    pub fail: usize,
    /// Operations counted in `ops_begun` that have an unknown outcome.
    pub info: usize,
}

/// Periods without a quorum, that is, without a majority of nodes that were running and connected.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NoQuorum {
    /// Number of periods.
    pub count: usize,
    /// Total length of the periods.
    pub total_s: f64,
    /// Operations that began during the periods.
    pub ops_begun: usize,
    /// Total length of additional periods with an intermittent quorum, caused by a flapping fault.
    #[serde(default)]
    pub on_and_off_s: f64,
    /// Whether quorum information is unavailable, because the history does not name the nodes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unknown: bool,
}

/// Recovery times in seconds.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Recovery {
    /// Median.
    pub median: f64,
    /// Maximum.
    pub max: f64,
}

/// A check and its result.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Check {
    /// Name of the check.
    pub name: String,
    /// `valid`, `invalid`, `unknown`, or `not-asked` if the check does not apply to the run.
    pub verdict: String,
    /// Result in words.
    pub result: String,
    /// Duration of the check.
    pub took_s: f64,
    /// Objects by verdict. Only present for the check against the model.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keys: Option<KeysRow>,
    /// Cost of the check. Only present for the check against the model.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stats: Option<StatsRow>,
    /// Limits of the check. Only present for the check against the model.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limits: Option<LimitsRow>,
}

/// Number of objects by verdict.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct KeysRow {
    /// All objects.
    pub total: usize,
    /// Objects with a legal order.
    pub valid: usize,
    /// Objects without a legal order.
    pub invalid: usize,
    /// Objects that were not decided within the limits.
    pub unknown: usize,
}

/// Cost of a check.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct StatsRow {
    /// Name of the algorithm. If several were used, lists each with the number of objects that it decided.
    pub algorithm: String,
    /// Number of operations on the largest object.
    pub largest_key_ops: usize,
    /// Number of configurations that the searches visited; 0 if no search was needed.
    #[serde(default)]
    pub states: usize,
    /// Peak memory of the largest search; 0 if no search was needed.
    pub peak_memory_bytes: usize,
}

/// Limits of a check.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LimitsRow {
    /// Time limit; null for none.
    pub time_s: Option<f64>,
    /// Combined memory limit of all searches; null for none.
    pub memory_bytes: Option<usize>,
    /// Limit that was reached, `time` or `memory`; null for none. With several undecided objects, this is the
    /// limit reached by the object with the least progress.
    pub hit: Option<String>,
}
