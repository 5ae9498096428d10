//! Builds the document from a history, its analysis and its coverage.
//!
//! Read next: `verdict` for the verdict and its reason.

use super::checks::checks;
use super::counts::operations;
use super::coverage::coverage_row;
use super::phases::{self, phase_rows, stepped_rounds};
use super::verdict::{decide, failed_rules, reason};
use super::violation::violation_row;
use super::*;
use crate::text::{self, count};
use checker::{AnyAnalysis, Capability, Consistency, Diagnoses, Verdict};
use evidence::coverage::Coverage;
use evidence::{Crash, Strictness, Writer};
use history::{History, Note, StopReason, Value};

impl Results {
    /// Builds the results of a finished run that must pass all evidence rules. Violations have no diagnosis beyond
    /// their codes.
    pub fn new(
        info: Option<&RunInfo>,
        history: &History,
        analysis: &AnyAnalysis,
        coverage: &Coverage,
    ) -> Results {
        Results::with_evidence(
            info,
            history,
            analysis,
            &Diagnoses::default(),
            coverage,
            Strictness::Strict,
            Writer::Gone,
        )
    }

    /// Builds the results of a run that must pass the evidence rules selected by `strictness`.
    ///
    /// A remark lists failed rules that were ignored. `writer` says whether the run is still in progress.
    pub fn with_evidence(
        info: Option<&RunInfo>,
        history: &History,
        analysis: &AnyAnalysis,
        diagnoses: &Diagnoses,
        coverage: &Coverage,
        strictness: Strictness,
        writer: Writer,
    ) -> Results {
        let run = info.map(RunInfo::facts);
        let mut rules = evidence::rules(history, analysis, coverage, run.as_ref(), writer);
        rules.extend(availability::rule(info, history));
        let set_aside = evidence::set_aside::all(history, analysis.model, diagnoses, coverage);
        rules.extend(evidence::set_aside::rule(&set_aside));
        let crashes = evidence::crashes(history, &coverage.faults);
        let (verdict, reason) = decide(
            history, analysis, diagnoses, coverage, &rules, &crashes, strictness,
        );
        // The verdict is derived from the original values; everything below uses redacted values.
        let redaction = RunInfo::redaction_of(info);
        let (history, analysis) = (&*redaction.history(history), &*redaction.analysis(analysis));
        let main_s = text::seconds(coverage.main_ns.1.saturating_sub(coverage.main_ns.0));
        let base = Results::unchecked(info, history, coverage, main_s, &crashes, (verdict, reason));
        let violations = analysis.violations.iter();
        let elements = analysis
            .census
            .as_ref()
            .map(|it| ElementsRow::new(history, it, diagnoses));
        let elements_remark = elements.as_ref().and_then(|it| it.remark(analysis, diagnoses));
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
            witness: has_witness.then(|| WitnessRow {
                file: WITNESS_FILE.to_owned(),
            }),
            stopped: stop_reason(history, coverage.main_ns),
            unknown_updates: UnknownUpdatesRow::new(history, analysis),
            model: analysis.model.name().to_owned(),
            consistency: is_weaker.then(|| analysis.consistency.to_string()),
            checks: checks(analysis, &rules, &crashes),
            violations: violations
                .map(|violation| violation_row(history, analysis.model, violation, diagnoses, &base.faults))
                .collect(),
            losses: LossesRow::new(history, analysis, diagnoses, &base.faults),
            elements,
            unknown: UnknownRow::new(info, history, analysis),
            isolation: IsolationRow::new(analysis),
            remarks: remarks::all(
                info,
                history,
                (analysis, elements_remark),
                coverage,
                &crashes,
                (&rules, strictness),
                verdict,
            ),
            ..base
        };
        results.coverage.evidence.clone_from(&rules);
        if let Some(steps_s) = results
            .phase_s(phases::STEPS)
            .filter(|_| results.is_only_stepped())
        {
            results.duration_s = steps_s;
        }
        if verdict == Outcome::Valid && results.is_step_replay() {
            let sentence = "The replayed steps cause no violation.".to_owned();
            results.reason.detail = vec![std::mem::replace(&mut results.reason.sentence, sentence)];
        }
        if let Some(mut disagreement) = evidence::agreement::disagreement(history) {
            // Cutting a line first could leave a part of a secret that no longer matches.
            redaction.disagreement(&mut disagreement);
            results.add_disagreement(disagreement);
        }
        results.add_set_aside(set_aside);
        let failed = failed_rules(&rules, strictness);
        results.advice = AdviceRow::all(&results, history, coverage, &failed);
        results.failure = results.failure_of(&failed);
        results.apply_machine_limit(history);
        results.add_fallback(history);
        results.files.extend(proof.iter().map(named_file));
        results.redact(redaction);
        results
    }

    /// Says in the headline what a run has done without. A finding stands without it.
    fn add_fallback(&mut self, history: &History) {
        let Some(fallback) = evidence::Fallback::of(history) else {
            return;
        };
        if self.verdict != Outcome::Invalid && !self.is_finding() {
            self.reason.sentence += &format!(" The run had {}.", text::visible(&fallback.lacks, 80));
        }
        self.remarks.extend(
            fallback
                .cause
                .map(|cause| format!("Warning: {}", text::visible(&cause, 800))),
        );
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
        let verdict = (Outcome::Error, reason("error", "", sentence, detail));
        let mut results = Results::unchecked(info, history, &coverage, 0.0, &crashes, verdict);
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
        (verdict, reason): (Outcome, ReasonGiven),
    ) -> Results {
        let fault_row = |span| FaultRow::new(history, span, &coverage.names);
        Results {
            schema: SCHEMA.to_owned(),
            verdict,
            exit_code: verdict.exit_code(),
            reason,
            run: info.map(run_row),
            system: info.map(SystemRow::new),
            duration_s: main_s,
            stepped_rounds: stepped_rounds(history, info),
            no_stepped_rounds: evidence::no_stepped_rounds(history)
                .map(|reason| text::line(&format!("The run had no stepped rounds, because {reason}."))),
            reads_may_lag: history.setup.reads_may_lag,
            has_stepped_stall: evidence::stepped_stall(history).is_some(),
            protocol_rules: evidence::protocol_rules(history),
            next_search: evidence::next_search(history),
            other_findings: evidence::other_findings(history),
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
        }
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
