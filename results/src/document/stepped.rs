//! Adds the record of a stepped round to the results.

use super::verdict::FINDING;
use super::violation::operation::CoreRow;
use super::{Outcome, Results, ViolationRow};
use crate::story::{self, Story};
use crate::text::{capitalized, line, visible};
use checker::{AnyModel, Capability};
use evidence::crashes;
use history::exit::NodeExit;
use std::io::ErrorKind;
use std::path::Path;
use steps::{Finding, KEYS_PER_ROUND, Trace};

/// The file in a run's directory with the steps of a stepped round, in the form that `--schedule` executes.
pub const STEPS_FILE: &str = "steps.json";
/// The file in a run's directory with the record of that round: a [`steps::Trace`] as JSON.
pub const TRACE_FILE: &str = "trace.json";

const SUPERVISOR_ADVICE: &str = "If the program exits on purpose, so that a supervisor restarts it, start it in a loop: \
                                 command = [\"sh\", \"-c\", \"until PROGRAM; do sleep 1; done\"].";

const HEADLINE_CHARS_MAX: usize = 400;
const FILE_MIB_MAX: u64 = 32;
/// Longer messages and log lines are cut. `trace.json` has the whole texts.
const TEXT_BYTES_MAX: usize = 4096;

impl Results {
    /// Adds the steps from the run's `trace.json`, if it has one. A damaged file adds a remark instead.
    pub fn add_steps(&mut self, directory: &Path) {
        match read(directory) {
            Ok(None) => {}
            // The timed part has shown that the nodes stalled only because they were stepped.
            Ok(Some(trace)) if trace.finding() == Some(Finding::Stall) && !self.has_stepped_stall => return,
            Ok(Some(mut trace)) => {
                // Cutting a text first could leave a part of a secret that no longer matches.
                self.redaction.trace(&mut trace);
                cut_texts(&mut trace);
                trace.comparison = trace.comparison.map(|text| line(&text));
                self.remarks.extend(trace.comparison.clone());
                self.steps = Some(trace);
                self.describe_exit();
                self.choose_headline();
                self.adapt_headline();
                self.files.insert("trace".to_owned(), TRACE_FILE.to_owned());
            }
            Err(problem) => {
                let remark = format!(
                    "The steps cannot be shown, because {TRACE_FILE} is unusable: {problem}. A replay of \
                     {STEPS_FILE} records them again."
                );
                self.remarks.push(line(&self.redaction.apply(&remark)));
            }
        }
        if directory.join(STEPS_FILE).is_file() {
            self.files.insert("steps".to_owned(), STEPS_FILE.to_owned());
        }
    }

    /// Takes the headline from the trace if the history's sentence is about other calls. Otherwise that sentence stays,
    /// because it may name a cause, which only the final reads have shown.
    fn choose_headline(&mut self) {
        let differs = (self.stepped_violation().zip(self.steps.as_ref()))
            .is_some_and(|(row, trace)| !describes(row, trace));
        let Some(trace) = &mut self.steps else {
            return;
        };
        let own = trace.headline.take().filter(|_| differs);
        trace.headline = own.map(|it| line(&story::keys::shorten(trace, &visible(&it, HEADLINE_CHARS_MAX))));
        if let Some(sentence) = &trace.headline {
            self.reason.sentence.clone_from(sentence);
            self.reason.spans.clear();
        }
    }

    /// Whether the first violation has another sentence than the headline, which is about the trace.
    pub(crate) fn has_headline_of_trace(&self) -> bool {
        let own = self.steps.as_ref().is_some_and(|trace| trace.headline.is_some());
        own && self
            .violations
            .first()
            .is_some_and(|row| row.sentence != self.reason.sentence)
    }

    /// Gives the headline the story's name of the key, and the story's times or lines.
    fn adapt_headline(&mut self) {
        if self.is_disagreement() {
            if let Some(shrunk) = self.steps.as_ref().and_then(|trace| trace.disagreement.as_ref()) {
                self.reason = super::disagreement::reason_of(shrunk, false);
            }
            return;
        }
        if let Some(trace) = self.steps.as_ref().filter(|trace| trace.is_violation) {
            let spans = self.reason.spans.iter_mut().map(|span| &mut span.text);
            let first = self.violations.iter_mut().take(1).flat_map(|row| {
                row.spans
                    .iter_mut()
                    .map(|span| &mut span.text)
                    .chain([&mut row.sentence])
                    .chain(&mut row.detail)
            });
            for text in spans
                .chain([&mut self.reason.sentence])
                .chain(&mut self.reason.detail)
                .chain(first)
            {
                *text = story::keys::shorten(trace, &story::with_times_of(trace, text));
            }
        }
    }

    /// Puts the step and the node's message into the headline of a crash.
    fn describe_exit(&mut self) {
        let (Some(Finding::Crash), Some(trace)) = (self.stepped_finding(), &self.steps) else {
            return;
        };
        let (Some(exit), step) = (&trace.exit, trace.steps.len()) else {
            return;
        };
        // Other nodes may have crashed earlier, before the steps began.
        let Some(row) = self.crashes.iter().find(|row| row.node == trace.nodes[exit.node]) else {
            return;
        };
        let event = if trace.progress_check.is_some() {
            "crashed in a liveness check".to_owned()
        } else if trace.is_failed_restart() {
            format!("could not restart in step {step}")
        } else {
            format!("crashed in step {step}")
        };
        let ending = crashes::describe(&NodeExit::parse(&exit.status).ending);
        let program = row
            .program
            .as_ref()
            .map_or(String::new(), |name| format!("{}, ", visible(name, 40)));
        let message = row.fatal_message().map_or(".".to_owned(), |text| {
            format!(": {}", visible(&story::without_timestamp(text), 200))
        });
        self.reason.sentence = line(&format!(
            "{} {event} ({program}{ending}){message}",
            visible(&row.node, 40)
        ));
        if self.verdict == Outcome::Unknown {
            FINDING.clone_into(&mut self.reason.kind);
            self.failure = Some(super::Failure::Crash);
            // The other rules have failed because of the crash.
            self.reason.detail = Vec::from_iter(self.reason.detail.pop());
            if row.may_be_intended() && !trace.is_failed_restart() {
                self.reason.detail.insert(0, SUPERVISOR_ADVICE.to_owned());
            }
            self.advice.clear();
        }
    }

    /// Whether the run is unknown because a stepped round has found a stall or an exit, and not because evidence is missing.
    pub fn is_finding(&self) -> bool {
        self.reason.kind == FINDING
    }

    /// What the run's steps end in, if that is the reason for the verdict.
    pub fn stepped_finding(&self) -> Option<Finding> {
        let (trace, code) = (self.steps.as_ref()?, self.reason.code.as_str());
        trace.finding().filter(|finding| match finding {
            Finding::Violation => self.has_violating_steps(),
            Finding::Stall => self.is_finding() && code == evidence::PROGRESS,
            Finding::Crash => trace.exit.as_ref().is_some_and(|exit| {
                // Crashes that only a bug explains come first, whenever they happened.
                let is_bug = crashes::is_bug(&NodeExit::parse(&exit.status).ending);
                code == if is_bug { crashes::CODE } else { crashes::RULE }
            }),
        })
    }

    /// Whether the run's steps repeat the run. Otherwise its timed faults have the reason for the verdict.
    pub fn is_repeated_by_steps(&self) -> bool {
        self.stepped_finding().is_some() || self.phase_s(history::Phase::Run.name()).is_none()
    }

    /// Whether the run has the steps of a round that ends in a violation.
    pub fn has_violating_steps(&self) -> bool {
        (self.is_disagreement() || !self.violations.is_empty())
            && self.steps.as_ref().is_some_and(|trace| trace.is_violation)
    }

    /// The first violation, if it is in the stepped round.
    pub(crate) fn stepped_violation(&self) -> Option<&ViolationRow> {
        let trace = self.steps.as_ref().filter(|trace| trace.is_violation)?;
        // The shrunk round of a store may have fewer keys than the round in the history.
        let offsets = 0..if trace.has_keys() { KEYS_PER_ROUND } else { 1 };
        let mut keys = offsets.map(|offset| trace.key.saturating_add(offset));
        let row = self.violations.first()?;
        keys.any(|key| row.key == key || row.key.as_str() == Some(&key.to_string()))
            .then_some(row)
    }

    /// The story of the stepped round, whether or not it ends in a violation.
    pub(crate) fn story(&self) -> Option<Story<'_>> {
        let row = self.stepped_violation().filter(|_| !self.has_headline_of_trace());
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
            .map(|story| story.text(false, usize::MAX, false))
            .unwrap_or_default()
    }

    /// `Register k7, step by step`
    pub(crate) fn story_title(&self, story: &Story<'_>) -> String {
        let model = AnyModel::from_name(&self.model);
        match story.trace.finding() {
            Some(Finding::Stall) => return "The stall, step by step".to_owned(),
            Some(Finding::Crash) => return "The crash, step by step".to_owned(),
            _ if story.trace.disagreement.is_some() => return "The disagreement, step by step".to_owned(),
            _ if model.is_some_and(|it| it.has(Capability::DecidedOnce)) => {
                return "The violation, step by step".to_owned();
            }
            Some(Finding::Violation) | None => {}
        }
        let noun = model.map_or("key", AnyModel::noun);
        let key = story::keys::name(story.trace, story.trace.violated_key);
        format!("{} {key}, step by step", capitalized(noun))
    }
}

/// Whether a trace has the operations of a counterexample, and its sentence names no node except the last one to respond.
fn describes(row: &ViolationRow, trace: &Trace) -> bool {
    let calls = || trace.calls.iter().filter(|call| call.key == trace.violated_key);
    let is_in_trace = |member: &CoreRow| {
        calls().any(|call| {
            let has_result = match &call.outcome {
                steps::Outcome::Ok(value) => {
                    member.kind == "ok" && (*value == member.output || !member.answer_counts)
                }
                _ => member.kind != "ok",
            };
            call.function == member.f
                && call.argument.clone().unwrap_or_default() == member.input
                && has_result
        })
    };
    let last = calls()
        .max_by_key(|call| call.ended)
        .map(|call| &trace.nodes[call.node]);
    let mut words = row.sentence.split([' ', ',', '.', ':', ';']);
    row.core.iter().all(is_in_trace)
        && words.all(|word| trace.nodes.iter().all(|node| node != word || Some(node) == last))
}

fn read(directory: &Path) -> Result<Option<Trace>, String> {
    let bytes = match crate::files::read(&directory.join(TRACE_FILE), FILE_MIB_MAX) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        bytes => bytes.map_err(|error| error.to_string())?,
    };
    let trace = serde_json::from_slice(&bytes).map_err(|error| error.to_string())?;
    story::check(&trace)?;
    Ok(Some(trace))
}

fn cut_texts(trace: &mut Trace) {
    let messages = trace.messages.iter_mut();
    let contents = messages.flat_map(|message| message.text.iter_mut().chain(&mut message.hex));
    let lines = trace.steps.iter_mut().flat_map(|step| &mut step.log);
    for text in contents.chain(lines.map(|line| &mut line.text)) {
        if text.len() > TEXT_BYTES_MAX {
            text.replace_range(text.floor_char_boundary(TEXT_BYTES_MAX).., "…");
        }
    }
}
