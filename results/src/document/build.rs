//! Builds the document from a history, its analysis and its coverage.
//!
//! Read next: `verdict` for the verdict and its reason.

use super::counts::operations;
use super::phases::{self, phase_rows, stepped_rounds};
use super::undecided::{least_progress, limit_name};
use super::verdict::{decide, failed_rules, is_violated, reason};
use super::violation::violation_row;
use super::*;
use crate::text::{self, count, counted};
use checker::{AnyAnalysis, Capability, Consistency, Limit, Verdict};
use evidence::coverage::{Coverage, Tally};
use evidence::{Crash, Strictness, Writer};
use history::{History, Note, StopReason, Value};

impl Results {
    /// Builds the results of a finished run that must pass all evidence rules.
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
        coverage: &Coverage,
        strictness: Strictness,
        writer: Writer,
    ) -> Results {
        let run = info.map(RunInfo::facts);
        let mut rules = evidence::rules(history, analysis, coverage, run.as_ref(), writer);
        rules.extend(availability::rule(info, coverage));
        let crashes = evidence::crashes(history, &coverage.faults);
        let (verdict, reason) = decide(history, analysis, coverage, &rules, &crashes, strictness);
        // The verdict is derived from the original values; everything below uses redacted values.
        let redaction = RunInfo::redaction_of(info);
        let (history, analysis) = (&*redaction.history(history), &*redaction.analysis(analysis));
        let main_s = text::seconds(coverage.main_ns.1.saturating_sub(coverage.main_ns.0));
        let base = Results::unchecked(info, history, coverage, main_s, &crashes, (verdict, reason));
        let violations = analysis.violations.iter();
        let elements = analysis.census.as_ref();
        let is_weaker = analysis.consistency != Consistency::Linearizable;
        // Only valid histories have legal orders.
        let has_witness = info.is_some()
            && analysis.verdict == Verdict::Valid
            && !analysis.model.has(Capability::Anomalies)
            && !is_weaker;
        let proof: &[_] = match analysis.violations.is_empty() {
            _ if has_witness => &[("witness", WITNESS_FILE)],
            false => &[
                ("counterexample", "counterexample.jsonl"),
                ("drawing", "counterexample.svg"),
            ],
            true => &[],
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
                .map(|violation| violation_row(history, analysis.model, violation, &base.faults))
                .collect(),
            losses: LossesRow::new(history, analysis, &base.faults),
            elements: elements.map(|summary| ElementsRow::new(history, summary)),
            unknown: UnknownRow::new(info, history, analysis),
            isolation: IsolationRow::new(analysis),
            remarks: remarks::all(
                info,
                history,
                analysis,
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
        results.advice = AdviceRow::all(&results, history, coverage, &failed_rules(&rules, strictness));
        results.files.extend(proof.iter().map(named_file));
        results.redact(redaction);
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
        Results {
            schema: SCHEMA.to_owned(),
            verdict,
            exit_code: verdict.exit_code(),
            reason,
            run: info.map(run_row),
            system: info.map(SystemRow::new),
            duration_s: main_s,
            stepped_rounds: stepped_rounds(history),
            phases: phase_rows(history),
            ops: operations(history, coverage, main_s),
            errors: ErrorRow::most_frequent(history),
            faults: coverage
                .faults
                .iter()
                .map(|span| fault_row(span, &coverage.names))
                .collect(),
            crashes: CrashRow::all(crashes),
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

fn fault_row(span: &history::timeline::FaultSpan, names: &evidence::coverage::FaultNames) -> FaultRow {
    let (shape, sides) = match &span.fault {
        history::Fault::Partition { shape, sides, .. } => (Some(shape.clone()), Some(sides.clone())),
        _ => (None, None),
    };
    let end_ns = span.active_ns(u64::MAX).map(|(_, end_ns)| end_ns);
    let built_in = || {
        (
            text::fault::beginning(&span.fault),
            text::fault::ending(&span.fault),
        )
    };
    let (beginning, ending) = names.turns(span).unwrap_or_else(built_in);
    FaultRow {
        id: span.id,
        kind: names.kind(span).to_owned(),
        beginning,
        ending,
        power: matches!(span.fault, history::Fault::Kill { power: true, .. }),
        shape,
        sides,
        nodes: span.fault.nodes().into_iter().map(str::to_owned).collect(),
        requested_s: text::seconds(span.requested_ns),
        started_s: span.installed_ns.map(text::seconds),
        ended_s: end_ns.filter(|end_ns| *end_ns != u64::MAX).map(text::seconds),
        confirmed: span.confirmed(),
        evidence: span.evidence.clone(),
    }
}

fn coverage_row(coverage: &Coverage) -> CoverageRow {
    let row = |kind: &str, count: usize, active_ns: u64, begun: Tally| KindRow {
        kind: kind.to_owned(),
        count,
        active_s: text::seconds(active_ns),
        ops_begun: begun.total(),
        ok: begun.ok,
        fail: begun.fail,
        info: begun.info,
    };
    CoverageRow {
        faults: coverage
            .kinds
            .iter()
            .map(|kind| row(&kind.kind, kind.installed, kind.active_ns, kind.begun))
            .collect(),
        calm: row("none", 0, 0, coverage.calm),
        no_quorum: NoQuorum {
            count: coverage.no_quorum.len(),
            total_s: text::seconds(coverage.no_quorum_ns()),
            ops_begun: coverage.no_quorum_begun.total(),
            on_and_off_s: text::seconds(coverage.quorum_on_and_off_ns()),
            unknown: !coverage.knows_nodes,
        },
        recovery_s: coverage.recovery().map(|(median_ns, max_ns)| Recovery {
            median: text::seconds(median_ns),
            max: text::seconds(max_ns),
        }),
        overlap_share: coverage.overlap_share,
        unknown_share: coverage.unknown_share,
        not_exercised: coverage.not_exercised.iter().map(ToString::to_string).collect(),
        evidence: Vec::new(),
    }
}

/// The check against the model, followed by one check per evidence rule.
fn checks(analysis: &AnyAnalysis, rules: &[Rule], crashes: &[Crash]) -> Vec<Check> {
    let rule_check = |rule: &Rule| Check {
        name: rule.name(),
        verdict: match (rule.asked, rule.ok) {
            (_, false) if is_violated(rule, crashes) => "invalid".into(),
            (_, false) => "unknown".into(),
            (false, true) => "not-asked".into(),
            (true, true) => "valid".into(),
        },
        result: rule.value.clone(),
        ..Check::default()
    };
    // Skip the first rule, that the checker finished, because the model check already reports that.
    let rules = rules.iter().skip(1).map(rule_check);
    std::iter::once(model_check(analysis)).chain(rules).collect()
}

fn model_check(analysis: &AnyAnalysis) -> Check {
    let (keys, stats) = (&analysis.keys, &analysis.stats);
    let objects = counted(keys.total, analysis.model.noun());
    let undecided = least_progress(&analysis.undecided);
    Check {
        name: analysis.property().into(),
        verdict: match analysis.verdict {
            Verdict::Valid => "valid".into(),
            Verdict::Invalid => "invalid".into(),
            Verdict::Unknown => "unknown".into(),
        },
        result: match (keys.invalid, &analysis.isolation) {
            _ if !analysis.consistency.is_compositional() => match analysis.verdict {
                Verdict::Valid => "the whole history".to_owned(),
                Verdict::Invalid => "the history is not".to_owned(),
                Verdict::Unknown => "not decided".to_owned(),
            },
            (0, _) if keys.unknown > 0 => format!("{} of {objects} not decided", count(keys.unknown)),
            (0, Some(levels)) => levels.level.to_string(),
            (_, Some(levels)) if levels.holds() => format!("{}, but data was lost", levels.level),
            (_, Some(levels)) => format!("not {}", levels.level),
            (0, None) => format!("all of {objects}"),
            (1, None) => format!("1 of {objects} is not"),
            (invalid, None) => format!("{} of {objects} are not", count(invalid)),
        },
        took_s: stats.took.as_secs_f64(),
        keys: Some(KeysRow {
            total: keys.total,
            valid: keys.valid,
            invalid: keys.invalid,
            unknown: keys.unknown,
        }),
        stats: Some(StatsRow {
            algorithm: stats.algorithm.clone(),
            largest_key_ops: stats.largest_key_ops,
            states: stats.states,
            peak_memory_bytes: stats.peak_bytes,
        }),
        limits: Some(LimitsRow {
            time_s: analysis.limits.time.map(|time| time.as_secs_f64()),
            memory_bytes: analysis.limits.memory_bytes,
            hit: undecided
                .first()
                .map(|undecided| undecided.limit)
                .or(analysis.reached_time_limit().then_some(Limit::Time))
                .map(|limit| limit_name(limit).to_owned()),
        }),
    }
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
        "{start}… ({} bytes, full value in history.jsonl)",
        count(json.len())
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
