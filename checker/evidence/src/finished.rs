//! The rule that a run finished: faults were healed, nodes recovered, and final reads got responses.
//!
//! The history of a run that was killed, or is still in progress, stops in the middle. Its operations can be
//! checked, but a problem that only shows after the faults, such as a lost write, may have gone unnoticed.
//! The same is true if no final read got a response.

use crate::final_responses::FinalResponses;
use crate::recorded::{self, last_phase};
use crate::{Coverage, Failure, Rule, operations, table};
use checker::Analysis;
use history::text::{counted, seconds};
use history::{History, Note, Phase, StopReason, timeline};

pub(crate) const NAME: &str = table::RUN_FINISHED;

/// Whether a history is still being written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Writer {
    /// The run has ended, or was killed.
    #[default]
    Gone,
    /// The run is in progress.
    Writing,
}

/// Checks that the run finished. `None` for a history without the phases of a run, which was not
/// written by this harness.
pub(crate) fn run_finished(
    history: &History,
    analysis: &Analysis,
    time_limit_s: Option<f64>,
    coverage: &Coverage,
    writer: Writer,
) -> Option<Rule> {
    let last = last_phase(history)?;
    if last == Phase::TearDown {
        return Some(match FinalResponses::new(history) {
            Some(responses) => answered(history, analysis, &responses),
            None => without_final_ops(history, analysis, coverage),
        });
    }
    let subject = match writer {
        Writer::Gone => "the run was cut off",
        Writer::Writing => "the run was still in progress",
    };
    let value = match last {
        Phase::SetUp if history.keys.iter().any(|key| history.setup.is_stepped(*key)) => {
            format!("{subject} during its stepped rounds")
        }
        Phase::SetUp => format!("{subject} before its main phase"),
        Phase::Run => {
            let lasted_s = seconds(coverage.main_ns.1.saturating_sub(coverage.main_ns.0));
            let of_limit = time_limit_s.map_or(String::new(), |limit_s| format!(" of {limit_s}"));
            let missing = if coverage.kinds.is_empty() {
                "its final reads"
            } else {
                "healing and final reads"
            };
            format!("{subject} after {lasted_s:.1}{of_limit} s, before {missing}")
        }
        Phase::Heal => format!("{subject} during healing, before its final reads"),
        Phase::Recover => format!("{subject} during recovery, before its final reads"),
        Phase::Final | Phase::TearDown => format!("{subject} during its final reads"),
    };
    Some(Rule::new(NAME, false, value))
}

/// Checks the final operations of a run that performed them.
fn answered(history: &History, analysis: &Analysis, responses: &FinalResponses) -> Rule {
    if responses.operations == 0 {
        return Rule::new(NAME, true, "the run finished; it had nothing to read");
    }
    if responses.answered == 0 {
        let none = match responses.operations {
            1 => format!("the only {} did not succeed", responses.noun),
            operations => format!("none of the {} succeeded", counted(operations, responses.noun)),
        };
        let answered = history.operations.iter();
        let answered = answered.filter(|operation| operations::is_answered(history, operation));
        let last_ns = answered.map(|operation| operation.end_ns).max();
        let last =
            last_ns.map_or_default(|last_ns| format!("; the last result came at {:.1} s", seconds(last_ns)));
        return Rule::of_system(Failure::Stall, NAME, false, format!("{none}{last}"));
    }
    let Some((first, others)) = responses.silent_objects.split_first() else {
        return Rule::new(NAME, true, responses.summary());
    };
    let others = match others.len() {
        0 => String::new(),
        others => format!(", nor of {}", counted(others, "other object")),
    };
    let object = recorded::object(history, analysis.model, *first);
    Rule::of_system(
        Failure::Suspected,
        NAME,
        false,
        format!("no {} of {object} was answered{others}", responses.noun),
    )
}

/// The rule for a run without final operations: `--fail-fast` stopped it, or there were none.
fn without_final_ops(history: &History, analysis: &Analysis, coverage: &Coverage) -> Rule {
    if let Some(missing) = missed_by_interrupt(history) {
        return Rule::new(NAME, false, format!("the run was interrupted before {missing}"));
    }
    let is_early =
        |(_, note): &(u64, Note)| matches!(note, Note::Stop(StopReason::Violation | StopReason::Stall));
    if !history.notes.iter().any(is_early) {
        return Rule::new(NAME, true, "the run finished");
    }
    let has_reason = !analysis.violations.is_empty()
        || !coverage.progress.stalls.is_empty()
        || crate::agreement::disagreement(history).is_some();
    let value = "the run was stopped early, before its final reads".to_owned();
    let is_search = timeline::phase_start_ns(history, Phase::Run).is_none();
    if has_reason && is_search {
        Rule::not_applicable(NAME, "the run ended with the findings of its stepped rounds")
    } else if has_reason {
        Rule::not_applicable(NAME, value)
    } else if is_search {
        let value = "a stepped round seemed to be a violation, but the final check does not confirm that; please report this \
                     defect of the harness, and use --steps off";
        Rule::of_system(Failure::Suspected, crate::FINDINGS_CONFIRMED, false, value)
    } else {
        Rule::new(NAME, false, value)
    }
}

/// What an interrupt in the stepped rounds has kept a run from. A search without timed faults may end at any time.
fn missed_by_interrupt(history: &History) -> Option<&'static str> {
    let is_interrupted = history
        .notes
        .iter()
        .any(|(_, note)| *note == Note::Stop(StopReason::Interrupt));
    if !is_interrupted || timeline::phase_start_ns(history, Phase::Run).is_some() {
        None
    } else if !history.header.as_ref()?.nemesis.is_empty() {
        Some("its timed faults")
    } else {
        match crate::search_report(history) {
            None => Some("the end of its steps"),
            Some(report) => report
                .sufficiency()
                .needs_rounds()
                .then_some("the search had enough rounds for a verdict"),
        }
    }
}
