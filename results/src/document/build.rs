//! Builds the document from a history, its analysis and its coverage.
//!
//! Read next: [`evidence::conclusion`] for the decision, `reason` for its words.

use super::checks::checks;
use super::counts::operations;
use super::coverage::coverage_row;
use super::phases::{self, phase_rows, stepped_rounds};
use super::violation::violation_row;
use super::*;
use crate::text::{self, count};
use checker::{Analysis, Capability, Consistency, Diagnoses, Settings, Verdict};
use evidence::conclusion::{Facts, failed_rules};
use evidence::coverage::Coverage;
use evidence::{Crash, Strictness, Writer};
use history::{History, Note, StopReason, Value};
use std::path::Path;

/// A checked history, from which results are built.
#[derive(Clone, Copy)]
pub struct Checked<'a> {
    /// The options of the run. `None` for a history file.
    pub info: Option<&'a RunInfo>,
    /// The run's directory, which has the steps and the logs of crashed nodes.
    pub directory: Option<&'a Path>,
    /// The history.
    pub history: &'a History,
    /// The settings of the check.
    pub settings: &'a Settings,
    /// The result of the check.
    pub analysis: &'a Analysis,
    /// The causes of its violations.
    pub diagnoses: &'a Diagnoses,
    /// What the history has exercised.
    pub coverage: &'a Coverage,
    /// Selects the evidence rules that the run must pass. A remark lists other failed rules.
    pub strictness: Strictness,
    /// Whether the run is still in progress.
    pub writer: Writer,
    /// Whether the history is the log of a decree, whose operations have no times and no outcomes.
    pub is_log: bool,
}

impl Results {
    /// Builds the results of a finished run that must pass all evidence rules. Violations have no diagnosis beyond
    /// their codes.
    pub fn new(
        info: Option<&RunInfo>,
        history: &History,
        analysis: &Analysis,
        coverage: &Coverage,
    ) -> Results {
        Results::of(Checked {
            info,
            directory: None,
            history,
            settings: &Settings::default(),
            analysis,
            diagnoses: &Diagnoses::default(),
            coverage,
            strictness: Strictness::Strict,
            writer: Writer::Gone,
            is_log: false,
        })
    }

    /// Builds the results of a check, in three stages that never go back: conclude, describe, advise.
    pub fn of(checked: Checked<'_>) -> Results {
        let Checked {
            info,
            history,
            analysis,
            diagnoses,
            coverage,
            strictness,
            ..
        } = checked;
        let time_limit_s = info.and_then(RunInfo::time_limit_s);
        let mut rules = evidence::rules(history, analysis, coverage, time_limit_s, checked.writer);
        rules.extend(availability::rule(info, history));
        let set_aside = evidence::set_aside::all(history, analysis.model, diagnoses, coverage);
        rules.extend(evidence::set_aside::rule(&set_aside));
        let crashes = evidence::crashes(history, &coverage.faults);
        let trace = stepped::recorded_trace(checked);
        let conclusion = Conclusion::decide(Facts {
            history,
            analysis,
            coverage,
            rules: &rules,
            is_run: info.is_some(),
            strictness,
            crashes: &crashes,
            set_aside,
            steps: trace.iter().flatten().find_map(|it| stepped::ending(it, checked)),
        });

        let failed = failed_rules(&rules, strictness);
        let redaction = RunInfo::redaction_of(info);
        // The conclusion is derived from the original values, and the rows from redacted values.
        let shown = Checked {
            history: &redaction.history(history),
            analysis: &redaction.analysis(analysis),
            ..checked
        };
        let mut results = Results::concluded(shown, conclusion, &rules, &crashes);
        results.disagreement = evidence::agreement::disagreement(history);
        // Cutting a line first could leave a part of a secret that no longer matches.
        results
            .disagreement
            .iter_mut()
            .for_each(|it| redaction.disagreement(it));
        if let Some(directory) = checked.directory {
            results.add_redacted_crash_logs(directory, &redaction);
        }
        let steps_remark = results.add_steps(checked, trace, &redaction);
        results.reword_findings(checked);
        results.reason = reason::of(&results, checked, &failed, &crashes);
        results.add_groups(checked, &redaction);

        results.advice = AdviceRow::all(&results, shown, &failed);
        results.remarks = remarks::all(&results, shown, &crashes);
        results.remarks.extend(steps_remark);
        // The trace is redacted already.
        let steps = results.steps.take();
        results.redact(redaction);
        Results { steps, ..results }
    }

    /// The verdict, and the rows that need only the history and its check.
    fn concluded(
        checked: Checked<'_>,
        conclusion: Conclusion,
        rules: &[evidence::Rule],
        crashes: &[Crash],
    ) -> Results {
        let Checked {
            info,
            history,
            analysis,
            diagnoses,
            coverage,
            ..
        } = checked;
        let main_s = text::seconds(coverage.main_ns.1.saturating_sub(coverage.main_ns.0));
        let base = Results::unchecked(info, history, coverage, main_s, crashes);
        let violations = analysis.violations.iter();
        let census = analysis.census.as_ref();
        let is_weaker = analysis.consistency != Consistency::Linearizable;
        // Only valid histories have legal orders.
        let has_witness = info.is_some()
            && analysis.verdict == Verdict::Valid
            && !analysis.model.has(Capability::Anomalies)
            && !is_weaker;
        let proof: &[_] = if has_witness {
            &[("witness", WITNESS_FILE)]
        } else if analysis.violations.is_empty() {
            &[]
        } else {
            &[
                ("counterexample", "counterexample.jsonl"),
                ("drawing", "counterexample.svg"),
            ]
        };
        let mut results = Results {
            verdict: conclusion.verdict(),
            exit_code: conclusion.verdict().exit_code(),
            failure: conclusion.failure(),
            conclusion,
            witness: has_witness.then(|| WitnessRow {
                file: WITNESS_FILE.to_owned(),
            }),
            stopped: stop_reason(history, coverage.main_ns),
            unknown_updates: UnknownUpdatesRow::new(history, analysis),
            model: analysis.model.name().to_owned(),
            consistency: is_weaker.then(|| analysis.consistency.to_string()),
            checks: checks(analysis, rules, crashes),
            violations: violations
                .map(|violation| violation_row(history, analysis.model, violation, diagnoses, &base.faults))
                .collect(),
            losses: LossesRow::new(history, analysis, diagnoses, &base.faults),
            elements: census.map(|it| ElementsRow::new(history, it, diagnoses)),
            unknown: UnknownRow::new(checked),
            isolation: IsolationRow::new(analysis),
            ..base
        };
        results.coverage.evidence = rules.to_vec();
        results.files.extend(proof.iter().map(named_file));
        results
    }

    /// Builds the results of a run without a verdict. The history may be incomplete or empty.
    pub fn error(
        info: Option<&RunInfo>,
        history: &History,
        sentence: String,
        detail: Vec<String>,
    ) -> Results {
        let coverage = Coverage::new(history);
        let crashes = evidence::crashes(history, &coverage.faults);
        let mut results = Results {
            verdict: Outcome::Error,
            exit_code: Outcome::Error.exit_code(),
            reason: ReasonGiven::new("error", "", &sentence, detail),
            ..Results::unchecked(info, history, &coverage, 0.0, &crashes)
        };
        results.redact(RunInfo::redaction_of(info));
        results
    }

    /// The parts of the results that need no analysis. `main_s` is the length of the main phase.
    fn unchecked(
        info: Option<&RunInfo>,
        history: &History,
        coverage: &Coverage,
        main_s: f64,
        crashes: &[Crash],
    ) -> Results {
        let fault_row = |span| FaultRow::new(history, span);
        let mut results = Results {
            schema: SCHEMA.to_owned(),
            run: info.map(run_row),
            system: info.map(SystemRow::new),
            duration_s: main_s,
            stepped_rounds: stepped_rounds(history, info),
            no_stepped_rounds: evidence::no_stepped_rounds(history)
                .map(|reason| text::line(&format!("The run had no stepped rounds, because {reason}."))),
            reads_may_lag: history.setup.reads_may_lag,
            protocol_rules: evidence::protocol_rules(history),
            next_search: evidence::next_search(history),
            search: evidence::search_report(history),
            phases: phase_rows(history),
            ops: operations(history, coverage, main_s),
            errors: ErrorRow::most_frequent(history),
            faults: coverage.faults.iter().map(fault_row).collect(),
            nemesis: NemesisRow::all(history),
            crashes: CrashRow::all(history, &coverage.faults, crashes),
            primary: PrimaryRow::new(history),
            versions: VersionsRow::new(history, &coverage.faults),
            coverage: coverage_row(coverage),
            crash_points: info.and_then(|info| info.crash_points.clone()),
            files: files(info),
            ..Results::default()
        };
        if results.is_only_stepped() {
            results.duration_s = results.phase_s(phases::STEPS).unwrap_or(main_s);
            results.ops.remove_times();
            results.coverage = CoverageRow::default();
        }
        results
    }
}

/// The run info without the program file and the crash points, which have their own sections.
fn run_row(info: &RunInfo) -> RunInfo {
    RunInfo {
        program_file: None,
        crash_points: None,
        ..info.clone()
    }
}

/// The reason why the main phase ended early. Stop requests after the main phase are ignored, because they
/// had no effect.
fn stop_reason(history: &History, main_ns: (u64, u64)) -> Option<StopReason> {
    history.notes.iter().find_map(|(at_ns, note)| match note {
        Note::Stop(reason) if (main_ns.0..=main_ns.1).contains(at_ns) => Some(*reason),
        _ => None,
    })
}

/// Converts a value from the system under test to JSON. A huge value is replaced by a string with its prefix
/// and size.
pub(super) fn bounded(history: &History, value: Value) -> serde_json::Value {
    const BYTES_MAX: usize = 4096;
    const CHARS_SHOWN: usize = 200;
    let json = &*history.values.json(value);
    let value = history::value::exact_json(json);
    if json.len() <= BYTES_MAX {
        return value;
    }
    let text = value.as_str().unwrap_or(json);
    let start: String = text.chars().take(CHARS_SHOWN).collect();
    format!(
        "{start}… ({} bytes, full value in {})",
        count(json.len()),
        text::file_name(history)
    )
    .into()
}

const WITNESS_FILE: &str = "witness.jsonl";

/// The files of every run, by purpose.
fn files(info: Option<&RunInfo>) -> BTreeMap<String, String> {
    let mut files = vec![
        ("report", "report.html"),
        ("history", "history.jsonl"),
        ("schedule", "schedule.json"),
        ("options", "options.json"),
        ("nodes", "nodes"),
        ("junit", "junit.xml"),
        ("summary", "summary.md"),
    ];
    let descriptor = info.and_then(|info| info.descriptor.as_deref());
    files.extend(descriptor.map(|file| ("descriptor", file)));
    files.iter().map(named_file).collect()
}

fn named_file(&(purpose, file): &(&str, &str)) -> (String, String) {
    (purpose.to_owned(), file.to_owned())
}
