//! The report page: its sections and their text for each verdict. The markup is in `templates/report.html`.
//!
//! Read next: `violation` for the counterexample, `evidence` for runs without a violation.

mod crashes;
mod evidence;
mod faults;
mod glossary;
mod header;
mod in_full;
mod losses;
mod messages;
mod outputs;
mod replays;
mod shapes;
mod tables;
mod undecided;
mod violation;

use self::crashes::{CrashView, crashes};
use self::evidence::{EvidenceView, RuleView, evidence_view, failed_rules};
use super::operations::{EmbeddedOps, EmbeddedViolation, ViewContext, embed, link_to_violation};
use super::overview::lanes::lanes;
use super::overview::{self, Overview};
use super::stepped::{SteppedView, stepped};
use super::visible_ops::VisibleOps;
use crate::document::RunInfo;
use crate::document::{Outcome, Results, ViolationRow};
use crate::highlight::palette::Palette;
use crate::highlight::span::{StyledSpan, styled};
use crate::run::Run;
use crate::text::{count, counted, visible};
use ::evidence::coverage::Coverage;
use ::evidence::crashes::CODE as CRASH;
use askama::Template;
use checker::AnyAnalysis;
use header::{Tile, breadcrumb, command_lines, tiles};
use history::History;
use replays::{ReplaysView, replays};
use shapes::Shapes;
use std::borrow::Cow;
use std::path::Path;
use tables::{
    CheckView, KindView, MixView, checker_note, checks, directory, environment, figures, files, footer, kinds,
};
use undecided::{UndecidedView, undecided};
use violation::{ViolationView, core_letters, core_spans, time_range, violation_view};

/// Number of violations listed with one sentence each. Further violations are collapsed.
const LISTED_MAX: usize = 12;

#[derive(Template)]
#[template(path = "report.html")]
struct Page<'a> {
    results: &'a Results,
    eyebrow: String,
    breadcrumb: String,
    heading: Vec<StyledSpan>,
    /// What many lost values have in common.
    losses_sentence: Option<String>,
    /// The evidence rules that make the verdict unknown.
    failed_rules: Vec<RuleView>,
    detail: Vec<String>,
    circumstances: Vec<String>,
    command: Vec<String>,
    command_line: String,
    replays: Option<ReplaysView>,
    stepped: Option<SteppedView>,
    tiles: Vec<Tile>,
    /// Crashed nodes, with the names of their logs.
    crashes: Vec<CrashView>,
    violations: Vec<ViolationView>,
    losses: Option<losses::LossesView>,
    /// The caption of the tabs that switch between violations.
    tabs_legend: String,
    others: Vec<OtherView>,
    /// The collapsed remainder of `others`.
    more_others: Vec<OtherView>,
    /// Counts violations that the checker did not explain. May be empty.
    unexplained: String,
    undecided: Option<UndecidedView>,
    evidence: Option<EvidenceView>,
    overview: Overview,
    operations: EmbeddedOps,
    /// False if there are neither operations nor an analysis, which hides the overview, coverage and checks.
    has_operations: bool,
    kinds: Vec<KindView>,
    versions: Vec<MixView>,
    figures: Vec<(String, String)>,
    /// The fault kinds that the run did not exercise. Empty if the run requested no faults.
    not_exercised: String,
    checks: Vec<CheckView>,
    checker_note: String,
    environment: Vec<(&'static str, String)>,
    files: Vec<(String, String)>,
    directory: String,
    glossary: Vec<glossary::Entry>,
    footer: String,
}

/// A violation that is only listed, without a full section.
struct OtherView {
    at: String,
    sentence: String,
    /// The number of a violation above that has the same shape: `like 1`. May be empty.
    like: String,
    /// A link to the violation in the interactive view.
    in_run: String,
}

/// Renders the report of a run. Node logs are read from `directory`, if given.
///
/// The whole page is built from redacted copies.
pub fn report_html(
    results: &Results,
    history: &History,
    analysis: Option<&AnyAnalysis>,
    coverage: &Coverage,
    directory: Option<&Path>,
) -> Result<String, askama::Error> {
    let redaction = results.redaction();
    let history = redaction.history(history);
    let analysis = analysis.map(|analysis| redaction.analysis(analysis));
    let coverage = match history {
        Cow::Borrowed(_) => Cow::Borrowed(coverage),
        Cow::Owned(_) => Cow::Owned(Coverage::new(&history)),
    };
    let data = Run {
        history: &history,
        analysis: analysis.as_deref(),
        coverage: &coverage,
        directory,
        redaction,
    };
    page(&data, results).render().map(crate::text::permitted)
}

fn page<'a>(data: &Run<'a>, results: &'a Results) -> Page<'a> {
    let (history, coverage) = (data.history, data.coverage);
    let run = results.run.as_ref();
    let violations = Violations::new(data, results);
    let invalid = data.analysis.map_or(0, |analysis| analysis.keys.invalid);
    let lanes = lanes(history, coverage);
    let view_context = ViewContext {
        lanes: &lanes,
        no_quorum: &coverage.no_quorum,
        on_and_off: &coverage.quorum_on_and_off,
        violations: &violations.embedded(history),
    };
    let operations = embed(history, &view_context, run.and_then(RunInfo::report_max_ops));
    let mut others = violations.others(history);
    let more_others = others.split_off(others.len().min(LISTED_MAX));
    let argv = run.map(RunInfo::argv_without_redact);
    let mut circumstances = results.circumstances();
    circumstances.retain(|sentence| Some(sentence) != results.losses_sentence().as_ref());
    Page {
        results,
        eyebrow: eyebrow(data, results),
        breadcrumb: breadcrumb(results),
        heading: heading(results),
        losses_sentence: results.losses_sentence(),
        failed_rules: failed_rules(results),
        losses: losses::losses(results),
        detail: results
            .reason
            .detail
            .iter()
            // Skip a detail that repeats the heading.
            .filter(|sentence| **sentence != results.reason.sentence)
            .map(|sentence| visible(sentence, 600))
            .collect(),
        circumstances,
        command: argv.as_deref().map(command_lines).unwrap_or_default(),
        command_line: argv.as_deref().map_or_else(String::new, |argv| {
            format!("harness {}", crate::text::command(argv))
        }),
        replays: replays(results),
        stepped: stepped(results),
        tiles: tiles(data, results),
        tabs_legend: tabs_legend(&violations, invalid, crate::text::noun(history)),
        crashes: crashes(results),
        overview: overview::draw(history, coverage, &lanes, &violations.core_spans(history)),
        violations: violations.views(data, results),
        others,
        more_others,
        unexplained: match invalid.saturating_sub(violations.rows.len()) {
            0 => String::new(),
            1 => "1 more violation was found but not explained.".to_owned(),
            more => format!("{} more violations were found but not explained.", count(more)),
        },
        undecided: data
            .analysis
            .and_then(|analysis| undecided(results, history, analysis)),
        evidence: data
            .analysis
            .is_some_and(|analysis| analysis.violations.is_empty())
            .then(|| evidence_view(data, results)),
        operations,
        has_operations: !history.operations.is_empty() || data.analysis.is_some(),
        kinds: kinds(coverage),
        versions: tables::versions(results),
        figures: figures(results, coverage),
        not_exercised: match coverage.kinds.is_empty() {
            true => String::new(),
            false => coverage.not_exercised.join(", "),
        },
        checks: checks(results),
        checker_note: data.analysis.map(checker_note).unwrap_or_default(),
        environment: environment(results),
        files: files(results, data.directory),
        directory: directory(results),
        glossary: glossary::glossary(results, history, coverage),
        footer: footer(results),
    }
}

/// `6 decrees without a legal order, 4 shown in full`, or `5 violations, 4 shown in full` if one object
/// has several.
fn tabs_legend(violations: &Violations<'_>, invalid: usize, noun: &str) -> String {
    let has_several = invalid < violations.rows.len();
    let all = match has_several || violations.rows.iter().any(|row| row.is_about_events()) {
        true => counted(violations.rows.len(), "violation"),
        false => format!("{} without a legal order", counted(invalid, noun)),
    };
    format!("{all}, {} shown in full", violations.shapes.shown.len())
}

/// The verdict's sentence, with the values of the first violation as chips.
fn heading(results: &Results) -> Vec<StyledSpan> {
    let reason = &results.reason;
    match results.violations.first() {
        Some(row) => styled(&reason.sentence, &reason.spans, &Palette::new(row), "chip"),
        None => vec![StyledSpan::plain(visible(&reason.sentence, 400))],
    }
}

/// The label above the heading: the result in capitals.
fn eyebrow(data: &Run<'_>, results: &Results) -> String {
    let guarantee = data
        .analysis
        .map_or("linearizable", |analysis| analysis.property())
        .to_uppercase();
    let has_violation = data.analysis.is_some_and(|analysis| analysis.keys.invalid > 0);
    match results.verdict {
        Outcome::Valid => guarantee,
        Outcome::Invalid if has_violation => format!("NOT {guarantee}"),
        Outcome::Invalid if results.reason.code == CRASH => "CRASHED".to_owned(),
        // The history is legal, but the run missed another requirement, such as --availability.
        Outcome::Invalid => "REQUIREMENT NOT MET".to_owned(),
        Outcome::Unknown => "UNKNOWN".to_owned(),
        Outcome::Error => "NO VERDICT".to_owned(),
    }
}

/// The explained violations of a run.
struct Violations<'a> {
    rows: &'a [ViolationRow],
    ops: Vec<VisibleOps<'a>>,
    shapes: Shapes,
}

impl<'a> Violations<'a> {
    fn new(data: &Run<'a>, results: &'a Results) -> Violations<'a> {
        let violations = data.analysis.map_or(&[][..], |analysis| &analysis.violations[..]);
        let rows = &results.violations;
        let ops: Vec<VisibleOps<'_>> = violations
            .iter()
            .zip(rows)
            .map(|(violation, row)| VisibleOps::new(violation, row))
            .collect();
        let rows = &rows[..ops.len()];
        Violations {
            rows,
            ops,
            shapes: Shapes::new(rows),
        }
    }

    /// The violations that get a full section.
    fn views(&self, data: &Run<'_>, results: &Results) -> Vec<ViolationView> {
        let view = |index: &usize| {
            let similar = self.shapes.count_similar(*index);
            violation_view(data, results, &self.rows[*index], &self.ops[*index], similar)
        };
        self.shapes.shown.iter().map(view).collect()
    }

    /// The time ranges of the counterexample operations of the violations that get a full section.
    fn core_spans(&self, history: &History) -> Vec<Vec<(u64, u64)>> {
        let shown = self.shapes.shown.iter().map(|index| &self.ops[*index]);
        shown.map(|ops| core_spans(history, &ops.violation)).collect()
    }

    fn others(&self, history: &History) -> Vec<OtherView> {
        let first = self.shapes.shown.len();
        let view = |(number, index): (usize, &usize)| OtherView {
            at: match self.rows[*index].has_times() {
                true => format!("{:.3} s", self.rows[*index].window_s[0]),
                false => String::new(),
            },
            sentence: visible(&self.rows[*index].sentence, 200),
            like: match self.shapes.similar_to(*index) {
                Some(number) => format!("like {number}"),
                None => String::new(),
            },
            in_run: link_to_violation(history, first + number, self.ops[*index].violation.key),
        };
        self.shapes.others.iter().enumerate().map(view).collect()
    }

    /// All violations, in page order, for the interactive view.
    fn embedded(&self, history: &History) -> Vec<EmbeddedViolation> {
        let indices = self.shapes.shown.iter().chain(&self.shapes.others);
        let ops = indices.map(|index| &self.ops[*index]);
        ops.map(|ops| EmbeddedViolation {
            key: ops.violation.key,
            span: time_range(history, &ops.violation),
            core: core_letters(&ops.violation),
        })
        .collect()
    }
}
