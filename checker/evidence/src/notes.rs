//! The notes of a run that the verdict depends on, each with its type.
//!
//! A damaged note must not turn a finding into a weaker verdict. So [`check`] reads all of them before any rule does.

use crate::SetAside;
use history::exit::ExitRecord;
use history::text::visible;
use history::{ExtensionNote, FaultName, History};
use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashMap};
use std::marker::PhantomData;
use steps::{Coverage, Disagreement, FindingGroup, NextSearch, OtherFinding, SearchReport, StallNote};

/// The response to a request of `[operator]`, as the history records it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct OperatorNote {
    /// The name of the request.
    pub request: String,
    /// The node that got the request.
    pub node: String,
    /// The node that the request is about.
    pub member: Option<String>,
    /// `None` after a success.
    pub error: Option<String>,
}

impl OperatorNote {
    /// The kind of the note.
    pub const NOTE: &str = "operator";
}

/// A request on the stdin of a node that has kept further requests from being sent, or the late response to that request.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ConsoleNote {
    /// The name of the node.
    pub node: String,
    /// The node's last line since the request. No rule matches it.
    pub line: Option<String>,
    /// Whether the note is about the response.
    pub is_answered: bool,
}

impl ConsoleNote {
    /// The kind of the note.
    pub const NOTE: &str = "console";

    /// The first such request that was open at some time of a period, preferably one with a line and without a response. Its
    /// node may be healthy, so the failures of the later requests prove no stall. `is_answered` tells whether a response came.
    pub fn open_during(history: &History, (from_ns, to_ns): (u64, u64)) -> Option<ConsoleNote> {
        let mut requests: Vec<(ConsoleNote, u64, u64)> = Vec::new();
        for (time_ns, note) in CONSOLE.timed(history) {
            if !note.is_answered {
                requests.push((note, time_ns, u64::MAX));
            } else if let Some((request, _, end_ns)) = requests.iter_mut().rfind(|it| it.0.node == note.node)
            {
                (request.is_answered, *end_ns) = (true, time_ns);
            }
        }
        requests.retain(|&(_, start_ns, end_ns)| start_ns <= to_ns && from_ns <= end_ns);
        let requests = requests.into_iter().map(|(request, ..)| request);
        requests.min_by_key(|it| (it.is_answered, it.line.is_none()))
    }

    /// The first such request that never got a response.
    pub fn unanswered(history: &History) -> Option<ConsoleNote> {
        ConsoleNote::open_during(history, (u64::MAX, u64::MAX))
    }
}

/// The findings of a search that is still going on. The last such note stands in for the notes that the end of the search
/// writes, if the run never got that far.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct InterimFindings {
    /// The worst first, each with its first example.
    pub groups: Vec<FindingGroup>,
    /// The stall of the first group.
    pub stall: Option<StallNote>,
}

impl InterimFindings {
    /// The kind of the note.
    pub const NOTE: &str = "interim-findings";
}

/// What a run has done without, after an attempt had failed.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Fallback {
    /// Completes "the run had", such as `no stepped rounds`.
    pub lacks: String,
    /// The first error, unless the run's coverage names it.
    pub cause: Option<String>,
}

impl Fallback {
    /// The kind of the note.
    pub const NOTE: &str = "fallback";

    /// See the fields.
    pub fn new(lacks: &str, cause: Option<String>) -> Fallback {
        Fallback {
            lacks: lacks.to_owned(),
            cause,
        }
    }

    /// The first fallback of a run.
    pub fn of(history: &History) -> Option<Fallback> {
        FALLBACK.all(history).next()
    }
}

/// A program has called another node at a loopback address, and the descriptor lacks `localhost = true`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct LoopbackCall {
    /// The caller and the port, as a sentence without a full stop.
    pub finding: String,
    /// The change of the descriptor.
    pub remedy: String,
}

impl LoopbackCall {
    /// The kind of the note.
    pub const NOTE: &str = "loopback-call";

    /// See the fields.
    pub fn new(finding: String, remedy: String) -> LoopbackCall {
        LoopbackCall { finding, remedy }
    }

    /// The first such call of a run.
    pub fn of(history: &History) -> Option<LoopbackCall> {
        LOOPBACK_CALL.all(history).next()
    }
}

impl std::fmt::Display for LoopbackCall {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}; {}", self.finding, self.remedy)
    }
}

/// The result of comparing the lines of a stepped round, or of the timed part of a run.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Comparison {
    /// In the order of the descriptor.
    pub patterns: Vec<PatternCount>,
    /// The first disagreement, if there is one. A list, so that a note without this field counts as damaged.
    pub disagreements: Vec<Disagreement>,
    /// Whether the workload has no read, so that only the lines can show a violation.
    pub is_only_check: bool,
    /// Whether the lines belong to a stepped round. `None` in the notes of older versions.
    #[serde(default)]
    pub is_stepped: Option<bool>,
    /// The lines that were not compared.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub set_aside: Vec<SetAside>,
    /// Outside stepped rounds: when each node last printed a value, in microseconds on the run's clock. Lacks the nodes
    /// that buffer their output.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub last_value_us: BTreeMap<String, u64>,
}

/// How much one pattern has checked.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct PatternCount {
    /// The regular expression.
    pub pattern: String,
    /// The number of matching lines.
    pub matched: usize,
    /// The lines that repeat the value of another node. If the value is the node, all lines without a rival.
    pub compared: usize,
    /// The value of all compared lines, if they have only one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sole_value: Option<String>,
    /// Whether the compared lines have different values.
    #[serde(default)]
    pub has_several_values: bool,
}

/// The stack traces of one node that have the same class and the same place in the code.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exception {
    /// The class and the place.
    pub signature: String,
    /// The same with the message of the first trace.
    pub text: String,
    /// The name of the node. A stepped round counts the traces of all nodes for the first one.
    pub node: String,
    /// The number of traces.
    pub count: usize,
    /// The time of the first trace, in microseconds on the run's clock.
    pub first_us: u64,
    /// The time of the last trace.
    pub last_us: u64,
    /// `None` outside stepped rounds.
    pub step: Option<ExceptionStep>,
}

/// The step in which an exception was first printed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExceptionStep {
    /// The round of the search, from 1. `None` in a replay.
    pub round: Option<u64>,
    /// From 1, or 0 for the start of the nodes.
    pub number: usize,
    /// The step file in the run's directory that ends with this step.
    pub file: Option<String>,
}

/// The notes with one name.
pub(crate) struct Kind<T>(pub(crate) &'static str, PhantomData<T>);

impl<T: DeserializeOwned> Kind<T> {
    /// Each note with its time in nanoseconds. Only the results of an error are built from a history that fails [`check`];
    /// they leave out the damaged notes.
    pub(crate) fn timed(self, history: &History) -> impl Iterator<Item = (u64, T)> {
        let notes = history
            .extension_notes()
            .iter()
            .filter(move |note| note.kind == self.0);
        notes.filter_map(|note| Some((note.time_ns, note.value().ok()?)))
    }

    pub(crate) fn all(self, history: &History) -> impl Iterator<Item = T> {
        self.timed(history).map(|(_, value)| value)
    }

    pub(crate) fn last(self, history: &History) -> Option<T> {
        self.all(history).last()
    }
}

macro_rules! kinds {
    ($($constant:ident: $type:ty = $name:expr $(, needs $fields:expr)?;)+) => {
        $(pub(crate) const $constant: Kind<$type> = Kind($name, PhantomData);)+

        const NAMES: &[&str] = &[$($constant.0),+];

        /// Why a note cannot be read as one of this kind.
        fn problem_as(kind: &str, note: &ExtensionNote) -> Option<String> {
            $(if kind == $constant.0 {
                return note.value::<$type>().err().map(|error| error.to_string())$(.or_else(|| missing_field(note, &$fields)))?;
            })+
            None
        }
    };
}

kinds! {
    AGREEMENT: Comparison = Comparison::NOTE;
    CONSOLE: ConsoleNote = ConsoleNote::NOTE;
    COVERAGE: Vec<Coverage> = Coverage::NOTE;
    EXCEPTION: Exception = Exception::NOTE;
    EXIT: ExitRecord = ExitRecord::NOTE;
    FAILOVER: u64 = "measured_failover_ns";
    FALLBACK: Fallback = Fallback::NOTE;
    FAULT_NAME: FaultName = FaultName::NOTE;
    FINAL_READS: u64 = history::timeline::FINAL_READS_NOTE;
    FINDING_GROUP: FindingGroup = FindingGroup::NOTE;
    INTERIM_FINDINGS: InterimFindings = InterimFindings::NOTE;
    LOOPBACK_CALL: LoopbackCall = LoopbackCall::NOTE;
    MACHINE_LIMIT: String = MACHINE_LIMIT_NOTE;
    MISFIT: String = steps::MISFIT_NOTE;
    NEXT_SEARCH: NextSearch = NextSearch::NOTE;
    OPERATOR: OperatorNote = OperatorNote::NOTE;
    OTHER_FINDING: OtherFinding = OtherFinding::NOTE;
    SEARCH: SearchReport = SearchReport::NOTE, needs ["rounds"];
    SET_ASIDE: SetAside = SetAside::NOTE;
    STALL: StallNote = StallNote::NOTE, needs ["nodes", "function", "elapsed_ms"];
    UNCONFIRMED: String = steps::UNCONFIRMED_NOTE;
    UNRELIABLE: String = steps::UNRELIABLE_NOTE;
    UNSTEPPED: String = steps::UNSTEPPED_NOTE;
}

/// `None` also for an unknown kind, which a later version or another program may have written, unless both its name and
/// its value resemble a known kind.
fn problem(note: &ExtensionNote) -> Option<String> {
    if NAMES.contains(&&*note.kind) {
        return problem_as(&note.kind, note);
    }
    if note.kind.is_empty() {
        return Some("it has no field `f`".to_owned());
    }
    NAMES
        .iter()
        .find(|kind| strsim::osa_distance(kind, &note.kind) <= 2 && problem_as(kind, note).is_none())
        .map(|kind| format!("its name and its value resemble `{kind}`"))
}

/// The types have defaults for the fields that earlier versions lack, but every version has written these.
fn missing_field(note: &ExtensionNote, needed: &[&str]) -> Option<String> {
    let fields: HashMap<String, IgnoredAny> = note.value().unwrap_or_default();
    needed
        .iter()
        .find(|name| !fields.contains_key(**name))
        .map(|name| format!("missing field `{name}`"))
}

/// The kind of the note of [`machine_limit`].
pub const MACHINE_LIMIT_NOTE: &str = "machine-limit";

/// What a node has done that works only with namespaces, such as `n1 uses broadcast or multicast`.
pub fn machine_limit(history: &History) -> Option<String> {
    MACHINE_LIMIT.last(history)
}

/// Checks that all notes of known kinds can be read.
///
/// # Errors
/// A message with the line of the first damaged note.
pub fn check(history: &History) -> Result<(), String> {
    let mut notes = history.extension_notes().iter();
    let Some((note, problem)) = notes.find_map(|note| Some((note, problem(note)?))) else {
        return Ok(());
    };
    // The parser counts from the start of the note's value, and not of the file.
    let problem = problem
        .rsplit_once(" at line ")
        .map_or(&*problem, |(text, _)| text);
    Err(format!(
        "line {} of the history: cannot read the note `{}`: {}; restore the line, or use the version of the harness that wrote it",
        note.line,
        note.kind,
        visible(problem, 200)
    ))
}
