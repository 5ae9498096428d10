//! The checker's diagnosis of a violation, in words.

use crate::document::PositionRow;
use crate::text::operation::{call, request};
use crate::text::{clock, count, counted, seconds, visible};
use checker::{Diagnoses, Evidence, FailedUpdates, Family, Fate, FinalReads, Severity, Violation};
use history::{History, Operation};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Maximum number of last reads that are listed.
const LAST_READS_MAX: usize = 100;

/// The cause of a violation, judging by the whole history of its object.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DiagnosisRow {
    /// The problem, as in the title of a bug report.
    pub title: String,
    /// What became of an update that a response missed. Absent if the counterexample is all the evidence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub evidence: Option<FateRow>,
    /// Absent if no failed update explains the object.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed_updates: Option<FailedUpdatesRow>,
    /// A sentence that counts the final reads, if an update is missing and some of them got no response.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub final_reads: Option<String>,
}

/// The fate of a missed update. Operations are given as the event numbers of their invocations.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FateRow {
    /// `lost`, `diverged`, `stale` or `undecided`.
    pub fate: String,
    /// The fate and its evidence in words.
    pub sentence: String,
    /// The missed update; null if only a sum is wrong.
    pub update: Option<u32>,
    /// A read that misses the update.
    pub read: u32,
    /// For `stale`, a later operation that shows the update. For `diverged`, a last read that disagrees. For
    /// `undecided`, a failed update that would explain the read. Null if there is none.
    pub witness: Option<u32>,
    /// For `lost` and `diverged`, the last reads of up to 100 nodes or clients.
    pub last_reads: Vec<u32>,
}

/// Updates that were recorded as failed. The object is legal if they took effect.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FailedUpdatesRow {
    /// The finding in words.
    pub sentence: String,
    /// Event numbers of the invocations of up to 16 such updates. Empty if the check reached its limit.
    pub updates: Vec<u32>,
    /// Whether the system had refused the update, and an acknowledgement in place of that refusal would not explain
    /// the object.
    pub is_unlikely: bool,
}

impl DiagnosisRow {
    pub(super) fn new(history: &History, violation: &Violation, diagnoses: &Diagnoses) -> DiagnosisRow {
        let diagnosis = diagnoses.of(violation);
        let title = diagnosis.title(violation);
        let is_about_end = diagnosis.family.misses_update || diagnosis.family.severity == Severity::DataLost;
        let is_settled = diagnosis.family.is_final || *diagnosis.family == Family::STALE_READ;
        DiagnosisRow {
            title: title.map_or_else(|| checker::kind_name(violation.code), str::to_owned),
            evidence: diagnosis
                .evidence
                .as_ref()
                .map(|it| FateRow::new(history, violation, it)),
            failed_updates: diagnoses
                .failed_updates(violation.key)
                .map(|it| FailedUpdatesRow::new(history, violation, it)),
            final_reads: match diagnoses.final_reads(violation.key) {
                Some(reads) if is_about_end && !is_settled => Some(final_reads_sentence(reads)),
                _ => None,
            },
        }
    }
}

fn final_reads_sentence(reads: FinalReads) -> String {
    match reads.answered {
        0 => "No final read succeeded.".to_owned(),
        answered => format!(
            "Only {} of {} final reads succeeded, so the final state of the other replicas is unknown.",
            count(answered),
            count(answered + reads.unanswered)
        ),
    }
}

impl FailedUpdatesRow {
    fn new(history: &History, violation: &Violation, failed: &FailedUpdates) -> FailedUpdatesRow {
        let operation = |number: u32| &history.operations[number as usize];
        let others = match failed.updates.len() {
            _ if !failed.is_complete => " and perhaps other failed updates".to_owned(),
            0 | 1 => String::new(),
            all => format!(" and {}", counted(all - 1, "other failed update")),
        };
        let example = failed.example(history, violation).map(operation);
        let example = example.map(|it| {
            format!(
                "the failed {} ({}){others}",
                request(history, it),
                place(history, it)
            )
        });
        let sentence = match example {
            None => {
                "The check reached its limit before it could tell whether failed updates explain the results."
                    .to_owned()
            }
            Some(updates) if failed.is_unlikely => {
                format!(
                    "The object would also be legal if {updates} took effect at some time, but the system had refused that update."
                )
            }
            Some(updates) => format!(
                "The object is legal if {updates} took effect. If an update may take effect after an error, such as a \
                 timeout, its outcome has to be \"info\", not \"fail\"."
            ),
        };
        FailedUpdatesRow {
            sentence,
            updates: failed.updates.iter().map(|it| operation(*it).invoke).collect(),
            is_unlikely: failed.is_unlikely,
        }
    }
}

impl FateRow {
    fn new(history: &History, violation: &Violation, evidence: &Evidence) -> FateRow {
        let operation = |number: u32| &history.operations[number as usize];
        let name = |number: u32, text: fn(&History, &Operation) -> String| match violation
            .core
            .iter()
            .find(|it| it.operation == number)
        {
            Some(member) => member.label.to_string(),
            None => format!(
                "{} ({})",
                text(history, operation(number)),
                place(history, operation(number))
            ),
        };
        let read = name(evidence.read, call);
        let update = evidence
            .update
            .map_or("an update".to_owned(), |it| name(it, request));
        let miss = format!("{read} misses {update}");
        let (fate, sentence) = match (evidence.fate, evidence.witness) {
            (Fate::Lost, _) => (
                "lost",
                match evidence.last_reads.len() {
                    1 => format!("The update is lost: the last read, {read}, still misses {update}."),
                    reads => format!(
                        "The update is lost: {miss}, and none of the {} last reads shows it.",
                        count(reads)
                    ),
                },
            ),
            (Fate::Diverged, Some(other)) => {
                let subject = if evidence.update.is_some() {
                    format!("{miss}, and")
                } else {
                    read
                };
                (
                    "diverged",
                    format!(
                        "The final reads disagree: {subject} differs from {}.",
                        name(other, call)
                    ),
                )
            }
            (Fate::Stale, Some(later)) => (
                "stale",
                format!(
                    "The read was stale: {miss}, but a later response shows that update: {}.",
                    name(later, call)
                ),
            ),
            (Fate::Stale, None) => (
                "stale",
                format!("The read was stale: {miss}, and other updates also became visible late."),
            ),
            (_, Some(failed)) => (
                "undecided",
                format!(
                    "Either {miss}, or {} took effect although it failed.",
                    name(failed, request)
                ),
            ),
            (_, None) => ("undecided", format!("{miss}.")),
        };
        let event = |number: u32| operation(number).invoke;
        FateRow {
            fate: fate.to_owned(),
            sentence,
            update: evidence.update.map(event),
            read: event(evidence.read),
            witness: evidence.witness.map(event),
            last_reads: evidence
                .last_reads
                .iter()
                .copied()
                .take(LAST_READS_MAX)
                .map(event)
                .collect(),
        }
    }
}

/// The node of an operation, or else its client.
pub fn reader(history: &History, operation: &Operation) -> String {
    let node = history.node_name(operation).map(|it| visible(it, 40));
    node.unwrap_or_else(|| format!("client {}", history.client_name(operation)))
}

/// `n2, 9.000 s` or `client 3, line 9`
fn place(history: &History, operation: &Operation) -> String {
    let reader = reader(history, operation);
    match PositionRow::new(history, operation) {
        Some(position) => format!("{reader}, {} {}", position.unit, position.invoke),
        None if history.has_times() => format!("{reader}, {}", clock(seconds(operation.start_ns), 3)),
        None => reader,
    }
}
