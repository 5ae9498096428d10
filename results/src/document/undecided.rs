//! Objects that the checker could not decide: how far the search got, which operations made it hard, and
//! suggested remedies.

use super::Checked;
use super::build::bounded;
use super::origin::{self, PositionRow};
use crate::commands::{on_run, typed};
use crate::text::{self, binary, command, count, counted, visible};
use checker::{Limit, Undecided};
use history::{History, Operation};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Maximum number of objects described. The verdict counts all of them.
const OBJECTS_MAX: usize = 5;
/// Maximum number of operations listed per object.
const SUSPECTS_MAX: usize = 12;
/// Maximum length of a key in a suggested command.
const KEY_CHARS_MAX: usize = 60;
/// Suggest smaller objects if an undecided object has more operations than this.
const LARGE: usize = 30;

/// Objects that the checker could not decide within its limits.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct UnknownRow {
    /// Limit that the first object reached: `time` or `memory`.
    pub limit: String,
    /// Duration of the whole check.
    pub took_s: f64,
    /// Peak memory of the largest search.
    pub peak_bytes: usize,
    /// Number of undecided objects.
    pub undecided: usize,
    /// The objects with the least progress, at most five.
    pub objects: Vec<UndecidedRow>,
    /// Suggestions, as sentences with a command or flag.
    #[serde(rename = "try")]
    pub ways: Vec<String>,
}

/// An undecided object.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct UndecidedRow {
    /// Key of the object.
    pub key: serde_json::Value,
    /// Limit that was reached: `time` or `memory`.
    pub limit: String,
    /// Number of operations that the search had placed in an order. Only operations that must have
    /// taken effect count.
    pub placed: usize,
    /// Number of operations that the search had to place.
    pub of: usize,
    /// Time of the history event that the search had reached; null if it had not reached the first event, or
    /// the history has no times.
    pub widened_at_s: Option<f64>,
    /// Number of configurations that were possible at that event.
    pub width: usize,
    /// Operations that were pending at that event, with unknown outcomes first; at most twelve.
    pub suspects: Vec<SuspectRow>,
    /// Progress of the search: at most 200 samples, the last of them taken at the limit.
    #[serde(default)]
    pub course: Vec<SampleRow>,
}

/// A sample of the progress of a search.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SampleRow {
    /// Time since the start of the whole check.
    pub at_s: f64,
    /// Number of operations placed so far.
    pub placed: usize,
    /// Number of configurations visited so far.
    pub states: usize,
    /// Memory used by the search.
    pub held_bytes: usize,
}

/// A pending operation that made a search hard.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SuspectRow {
    /// Event number of its invocation in the history.
    pub index: u32,
    /// Number of the client.
    pub client: u64,
    /// Name of the client in the history file. Absent if the client has a number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_name: Option<String>,
    /// Where the operation is in the history file. Absent for a stored run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub position: Option<PositionRow>,
    /// Node that handled the operation; null if it is not known.
    pub node: Option<String>,
    /// Name of the function.
    pub f: String,
    /// Argument.
    pub input: serde_json::Value,
    /// Outcome: `ok` or `info` (unknown).
    #[serde(rename = "type")]
    pub kind: String,
    /// Start of the operation.
    pub start_ns: u64,
    /// End of the operation; null if it never completed.
    pub end_ns: Option<u64>,
}

impl SuspectRow {
    pub(crate) fn client_text(&self) -> String {
        origin::client_text(self.client, self.client_name.as_deref())
    }
}

impl UnknownRow {
    /// Describes the undecided objects. `None` if every object was decided.
    pub(super) fn new(checked: Checked<'_>) -> Option<UnknownRow> {
        let Checked {
            history, analysis, ..
        } = checked;
        let undecided = least_progress(&analysis.undecided);
        let first = undecided.first()?;
        Some(UnknownRow {
            limit: limit_name(first.limit).to_owned(),
            took_s: analysis.stats.took.as_secs_f64(),
            peak_bytes: analysis.stats.peak_bytes,
            undecided: undecided.len(),
            objects: undecided
                .iter()
                .take(OBJECTS_MAX)
                .map(|object| object_row(history, object))
                .collect(),
            ways: suggestions(checked, &undecided),
        })
    }

    /// `The search reached its memory limit after 12.0 s, with 2.0 GiB in use.`
    pub fn sentence(&self) -> String {
        let took = match self.took_s {
            short if short < 1.0 => text::took(short),
            long => format!("{long:.1} s"),
        };
        match self.limit.as_str() {
            "memory" => format!(
                "The search reached its memory limit after {took}, with {} in use.",
                binary(self.peak_bytes)
            ),
            _ => format!("The search reached its time limit after {took}."),
        }
    }
}

impl UndecidedRow {
    /// Name of the object at the start of a line: `Register 7`, or `The register` without keys.
    /// `noun` is the noun of the model.
    pub fn name(&self, noun: &str) -> String {
        if self.key.is_null() {
            format!("The {noun}")
        } else {
            format!(
                "{} {}",
                text::capitalized(noun),
                visible(&self.key.to_string(), KEY_CHARS_MAX)
            )
        }
    }

    /// Describes a stall that lasted for more than half of the search.
    ///
    /// `It made no progress in the last 9.30 s of 12.00 s, and visited 1,204,551 states.`
    pub fn standstill(&self) -> Option<String> {
        let (first, last) = (self.course.first()?, self.course.last()?);
        let since = self.course.iter().find(|sample| sample.placed == last.placed)?;
        let (stalled_s, total_s) = (last.at_s - since.at_s, last.at_s - first.at_s);
        (stalled_s > total_s / 2.0).then(|| {
            format!(
                "It made no progress in the last {} of {}, and visited {}.",
                text::took(stalled_s),
                text::took(total_s),
                counted(last.states - since.states, "state")
            )
        })
    }

    /// Describes the progress of the search.
    ///
    /// `1,204 of 1,318 operations placed; 38 possible states at 41.200 s, with 12 open operations.`
    pub fn sentence(&self) -> String {
        let placed = format!(
            "{} of {} placed",
            count(self.placed),
            counted(self.of, "operation")
        );
        let Some(at_s) = self.widened_at_s else {
            return format!("{placed}.");
        };
        let is_unknown = |suspect: &&SuspectRow| suspect.kind == "info";
        let unknown = self.suspects.iter().filter(is_unknown).count();
        let open = counted(self.suspects.len(), "open operation");
        let open = match (self.suspects.len(), unknown) {
            (0, _) => String::new(),
            (_, 0) => format!(", with {open}"),
            (_, unknown) => format!(", with {open}, {} of unknown outcome", count(unknown)),
        };
        let states = counted(self.width, "possible state");
        format!("{placed}; {states} at {}{open}.", text::clock(at_s, 3))
    }
}

/// Sorts undecided objects by the share of placed operations, smallest first.
pub(super) fn least_progress(undecided: &[Undecided]) -> Vec<&Undecided> {
    let mut sorted: Vec<&Undecided> = undecided.iter().collect();
    // Compares `placed / of` without a division by zero.
    sorted.sort_by(|a, b| (a.placed * b.of, a.key).cmp(&(b.placed * a.of, b.key)));
    sorted
}

pub(super) fn limit_name(limit: Limit) -> &'static str {
    match limit {
        Limit::Time => "time",
        Limit::Memory => "memory",
    }
}

fn object_row(history: &History, object: &Undecided) -> UndecidedRow {
    let suspects = object.suspects.iter().take(SUSPECTS_MAX);
    UndecidedRow {
        key: bounded(history, history.keys[object.key as usize]),
        limit: limit_name(object.limit).to_owned(),
        placed: object.placed,
        of: object.of,
        widened_at_s: event_time_ns(history, object)
            .filter(|_| history.has_times())
            .map(text::seconds),
        width: object.width,
        suspects: suspects
            .map(|index| suspect_row(history, &history.operations[*index as usize]))
            .collect(),
        course: object.course.iter().map(sample_row).collect(),
    }
}

fn sample_row(sample: &checker::Sample) -> SampleRow {
    SampleRow {
        at_s: sample.at.as_micros() as f64 / 1e6,
        placed: sample.placed,
        states: sample.states,
        held_bytes: sample.held_bytes,
    }
}

fn event_time_ns(history: &History, object: &Undecided) -> Option<u64> {
    let mut operations = history
        .operations
        .iter()
        .filter(|operation| operation.key == object.key);
    operations.find_map(|operation| match object.event {
        event if event == operation.invoke => Some(operation.start_ns),
        event if event == operation.complete => Some(operation.end_ns),
        _ => None,
    })
}

fn suspect_row(history: &History, operation: &Operation) -> SuspectRow {
    let (client, client_name) = origin::client(history, operation);
    SuspectRow {
        index: operation.invoke,
        client,
        client_name,
        position: PositionRow::new(history, operation),
        node: history.node_name(operation).map(str::to_owned),
        f: history.function_name(operation).to_owned(),
        input: bounded(history, operation.input),
        kind: operation.outcome.name().to_owned(),
        start_ns: operation.start_ns,
        end_ns: (operation.end_ns != u64::MAX).then_some(operation.end_ns),
    }
}

/// Suggests how to get a verdict: higher limits for this run, or an easier new run.
fn suggestions(checked: Checked<'_>, undecided: &[&Undecided]) -> Vec<String> {
    let Checked {
        info,
        directory,
        history,
        analysis,
        ..
    } = checked;
    let check = directory.map_or(String::new(), |it| typed(&on_run("check", it, None)) + " ");
    // Four times the memory and ten times the time of this check.
    let gib = (analysis.stats.peak_bytes.saturating_mul(4) >> 30).max(4);
    let minutes = (analysis.stats.took.as_secs() / 6).max(10);
    let is_reached = |limit: Limit| undecided.iter().any(|object| object.limit == limit);
    let memory = is_reached(Limit::Memory).then(|| format!("--checker-memory {gib}GiB"));
    let time = is_reached(Limit::Time).then(|| format!("--checker-timeout {minutes}m"));
    let number = |option: &str| info?.number(option);
    let mut suggestions = Vec::new();
    suggestions.extend(memory.iter().map(|flag| format!("More memory: {check}{flag}")));
    suggestions.extend(time.iter().map(|flag| format!("More time: {check}{flag}")));
    // Checking one object is faster, but only a check of all objects gives the run a verdict.
    if let ([object], 2..) = (undecided, history.keys.len()) {
        let key = visible(&history.key_name(object.key), KEY_CHARS_MAX);
        let flags: Vec<String> = memory.into_iter().chain(time).collect();
        suggestions.push(format!(
            "Only this object (the verdict is printed but not saved): {check}{} {}",
            command(&["--key".to_owned(), key]),
            flags.join(" ")
        ));
    }
    // The other options belong to `harness test`, which has not written the history of another tool.
    if info.is_none() && history.header.is_none() {
        return suggestions;
    }
    let has_timed_out = |index: &u32| {
        let operation = &history.operations[*index as usize];
        operation.outcome == history::Outcome::Info
            && evidence::misses::cause(history, *index) == history::Cause::TimedOut
    };
    if undecided
        .iter()
        .flat_map(|object| &object.suspects)
        .any(has_timed_out)
    {
        let timeout_s = number("client_timeout_s").map_or(5.0, |now_s| now_s * 5.0);
        suggestions.push(format!(
            "Fewer unknown outcomes in a new run: --client-timeout {timeout_s}s"
        ));
    }
    let largest = undecided.iter().map(|object| object.of).max();
    if let Some(largest) = largest.filter(|operations| *operations > LARGE) {
        let fewer = number("ops_per_key").map_or(largest / 2, |now| now as usize / 2);
        suggestions.push(format!(
            "Smaller objects in a new run: --ops-per-key {}",
            fewer.max(1)
        ));
    }
    suggestions
}
