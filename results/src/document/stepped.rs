//! Adds the record of a stepped round to the results.

use super::round::{Round, violation_of};
use super::violation::violation_row;
use super::{Checked, FindingKind, Results, Subject};
use crate::redaction::Redaction;
use crate::story::{self, Story};
use crate::text::{capitalized, line, visible};
use checker::{Analysis, Capability, Family, Fate, Model};
use evidence::conclusion::StepsEnding;
use evidence::{TRACE_FILE, agreement, crashes};
use history::History;
use std::io::ErrorKind;
use std::path::Path;
use steps::{Examined, Finding, Trace};

/// The file in a run's directory with the steps of a stepped round, in the form that `--schedule` executes.
pub const STEPS_FILE: &str = "steps.json";
/// The format identifier of a file with a trace.
pub const TRACE_SCHEMA: &str = "harness.trace/v2";

const FILE_MIB_MAX: u64 = 32;
/// Longer messages and log lines are cut. `trace.json` has the whole texts.
const TEXT_BYTES_MAX: usize = 4096;

/// The steps of a run, or why its `trace.json` is unusable.
pub(super) fn recorded_trace(checked: Checked<'_>) -> Result<Option<Examined>, String> {
    let trace = checked
        .directory
        .map_or(Ok(None), |it| read_trace(it, TRACE_FILE))?;
    // The timed part may have shown that the nodes stalled only because they were stepped.
    let has_stall = evidence::stepped_stall(checked.history).is_some();
    Ok(trace.filter(|trace| trace.finding() != Some(Finding::Stall) || has_stall))
}

pub(super) fn ending(trace: &Trace, checked: Checked<'_>) -> Option<StepsEnding> {
    if trace.disagreement.is_some() {
        Some(StepsEnding::Disagreement)
    } else if trace.is_violation {
        violation_of(trace, checked.history, checked.analysis).map(StepsEnding::Violation)
    } else {
        let is_bug = crashes::is_bug(&trace.exit.as_ref()?.status.ending);
        Some(StepsEnding::Exit { is_bug })
    }
}

impl Results {
    /// Adds the result of [`recorded_trace`]. Returns a remark about a replay or a damaged file.
    pub(super) fn add_steps(
        &mut self,
        checked: Checked<'_>,
        trace: Result<Option<Examined>, String>,
        redaction: &Redaction,
    ) -> Option<String> {
        let remark = match trace {
            Ok(None) => None,
            Ok(Some(mut trace)) => {
                self.check_round(checked, &trace, redaction);
                trace.reading.headline = self.steps_violation.as_ref().map(|row| row.sentence.clone());
                // Cutting a text first could leave a part of a secret that no longer matches.
                redaction.trace(&mut trace);
                cut_texts(&mut trace);
                trace.replays.comparison = trace
                    .replays
                    .comparison
                    .map(|text| visible(&text, super::REMARK_CHARS_MAX));
                self.files.insert("trace".to_owned(), TRACE_FILE.to_owned());
                self.steps.insert(trace).replays.comparison.clone()
            }
            Err(problem) => Some(line(&format!(
                "The steps cannot be shown, because {TRACE_FILE} is unusable: {problem}. A replay of \
                 {STEPS_FILE} records them again."
            ))),
        };
        if checked.directory.is_some_and(|it| it.join(STEPS_FILE).is_file()) {
            self.files.insert("steps".to_owned(), STEPS_FILE.to_owned());
        }
        remark
    }

    /// Finds the first violation again, in the calls of the steps.
    fn check_round(&mut self, checked: Checked<'_>, trace: &Trace, redaction: &Redaction) {
        if violation_of(trace, checked.history, checked.analysis) != Some(0) {
            return;
        }
        let (model, key) = (
            checked.analysis.model,
            story::keys::value(trace, trace.violated_key),
        );
        self.round = Round::check(trace, &key, checked.history, model, checked.settings);
        self.steps_violation = self.round.as_ref().map(|round| {
            let (history, analysis) = (
                redaction.history(&round.history),
                redaction.analysis(&round.analysis),
            );
            let mut row = violation_row(&history, model, &analysis.violations[0], &round.diagnoses, &[]);
            let whole = self.violations[0].diagnosis.as_ref();
            if let (Some(own), Some(whole), Some(_)) = (&mut row.diagnosis, whole, proven_cause(checked)) {
                own.title.clone_from(&whole.title);
            }
            row
        });
    }

    /// Words the findings in the terms of the steps: their short keys, virtual times and step numbers.
    pub(super) fn reword_findings(&mut self, checked: Checked<'_>) {
        let of_trace = self.sentence_of_trace(checked);
        let of_lines = self
            .shown_disagreement()
            .map(|it| format!("{}.", agreement::describe(&it)));
        for finding in &mut self.conclusion.findings {
            let sentence = match finding.kind {
                FindingKind::Disagreement => &of_lines,
                FindingKind::Violation | FindingKind::Crash if finding.is_stepped => &of_trace,
                _ => continue,
            };
            finding.sentence = line(sentence.as_ref().unwrap_or(&finding.sentence));
        }
    }

    /// The sentence about the violation or the crash that the steps end in.
    fn sentence_of_trace(&self, checked: Checked<'_>) -> Option<String> {
        if let Some(round) = &self.round {
            let cause = proven_cause(checked).unwrap_or_default();
            return Some(format!("{}{cause}", round.violation().sentence));
        }
        let (trace, row) = self.stepped_crash()?;
        let step = trace.steps.len();
        let event = if trace.liveness_check.is_some() {
            "crashed in a liveness check".to_owned()
        } else if trace.exit.as_ref()?.in_shutdown {
            format!("crashed in its shutdown in step {step}")
        } else if trace.is_failed_restart() {
            format!("could not restart in step {step}")
        } else {
            format!("crashed in step {step}")
        };
        let ending = crashes::describe(&trace.exit.as_ref()?.status.ending);
        let program = row
            .program
            .as_ref()
            .map_or(String::new(), |name| format!("{}, ", visible(name, 40)));
        let message = row.fatal_message().map_or(".".to_owned(), |text| {
            format!(": {}", visible(&story::without_timestamp(text), 200))
        });
        let node = visible(&row.node, 40);
        Some(line(&format!("{node} {event} ({program}{ending}){message}")))
    }

    /// Whether the steps end in an exit that the program may have chosen.
    pub(super) fn may_have_exited_on_purpose(&self) -> bool {
        self.stepped_crash()
            .is_some_and(|(trace, row)| row.may_be_intended() && !trace.is_failed_restart())
    }

    /// Whether the run's steps repeat the run. Otherwise its timed faults have the reason for the verdict.
    pub fn is_repeated_by_steps(&self) -> bool {
        self.stepped_finding().is_some() || self.phase_s(history::Phase::Run.name()).is_none()
    }

    /// Whether the run has the steps of a round that ends in a violation.
    pub fn has_violating_steps(&self) -> bool {
        matches!(
            self.stepped_finding(),
            Some(FindingKind::Violation | FindingKind::Disagreement)
        )
    }

    /// The story of the stepped round, whether or not it ends in a violation.
    pub(crate) fn story(&self) -> Option<Story<'_>> {
        let row = self
            .stepped_violation()
            .filter(|_| self.reason.subject == Some(Subject::Violation));
        let core = row.into_iter().flat_map(|row| &row.core);
        let mut headline = Vec::new();
        for value in core.map(|member| member.value()) {
            if !value.is_null() && !headline.contains(&value) {
                headline.push(value);
            }
        }
        Story::new(self.steps.as_ref()?, &headline)
    }

    /// The story of the stepped round as lines of plain text. Empty if the run has none.
    pub fn story_lines(&self) -> Vec<String> {
        self.story()
            .map_or_default(|story| story.text(false, usize::MAX, false))
    }

    /// `Register k7, step by step`
    pub(crate) fn story_title(&self, story: &Story<'_>) -> String {
        let model = Model::from_name(&self.model);
        match story.trace.finding() {
            Some(Finding::Stall) => return "The stall, step by step".to_owned(),
            Some(Finding::Crash) => return "The crash, step by step".to_owned(),
            _ if story.trace.disagreement.is_some() => return "The disagreement, step by step".to_owned(),
            _ if model.is_some_and(|it| it.has(Capability::DecidedOnce)) => {
                return "The violation, step by step".to_owned();
            }
            Some(Finding::Violation) | None => {}
        }
        let noun = model.map_or("key", Model::noun);
        let key = story::keys::name(story.trace, story.trace.violated_key);
        format!("{} {key}, step by step", capitalized(noun))
    }
}

/// Moves the violation of the run's steps before the violations of other rounds, so that the headline has steps.
pub fn put_stepped_violation_first(directory: &Path, history: &History, analysis: &mut Analysis) {
    if analysis.violations.len() > 1
        && let Ok(Some(trace)) = read_trace(directory, TRACE_FILE)
        && let Some(index) = violation_of(&trace, history, analysis)
    {
        analysis.violations[..=index].rotate_right(1);
    }
}

/// What the reads after the round of the first violation have proved, to follow a sentence. These reads are not among the steps.
pub(super) fn proven_cause(checked: Checked<'_>) -> Option<&'static str> {
    let diagnosis = checked.diagnoses.of(checked.analysis.violations.first()?);
    match diagnosis.evidence.as_ref()?.fate {
        Fate::Lost => Some(" Final reads showed that an acknowledged update was lost."),
        Fate::Diverged => Some(" Final reads showed that the replicas had diverged."),
        Fate::Stale if *diagnosis.family == Family::STALE_READ => {
            Some(" Later reads showed that it was a stale read.")
        }
        _ => None,
    }
}

/// A trace for a report. `None` if its file is missing or damaged.
pub(crate) fn shown_trace(directory: &Path, file: &str, redaction: &Redaction) -> Option<Examined> {
    let mut trace = read_trace(directory, file).ok()??;
    redaction.trace(&mut trace);
    cut_texts(&mut trace);
    Some(trace)
}

pub(super) fn read_trace(directory: &Path, file: &str) -> Result<Option<Examined>, String> {
    let bytes = match crate::files::read(&directory.join(file), FILE_MIB_MAX) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        bytes => bytes.map_err(|error| error.to_string())?,
    };
    let trace = super::migration::trace(&bytes).map_err(|error| error.to_string())?;
    story::check(&trace)?;
    Ok(Some(trace))
}

fn cut_texts(trace: &mut Trace) {
    let messages = trace.messages.iter_mut();
    let contents = messages.flat_map(|message| {
        let undecoded = message.undecoded.iter_mut().flat_map(|it| &mut it.text);
        message.text.iter_mut().chain(&mut message.hex).chain(undecoded)
    });
    let lines = trace.steps.iter_mut().flat_map(|step| &mut step.log);
    for text in contents.chain(lines.map(|line| &mut line.text)) {
        if text.len() > TEXT_BYTES_MAX {
            text.replace_range(text.floor_char_boundary(TEXT_BYTES_MAX).., "…");
        }
    }
}
