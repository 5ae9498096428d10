//! The report section for a violation: the drawing, why no order is legal, and the panels below.
//!
//! Read next: [`super::outputs`] and [`super::faults`] for the panels.

use super::in_full::{FullOperation, in_full};
use super::outputs::{OutputRow, outputs};
use crate::document::{PossibleStatesRow, Results, ShrinkRow, SpanRow, ViolationRow};
use crate::excerpts::messages::Messages;
use crate::excerpts::{self, Logs};
use crate::highlight::palette::Palette;
use crate::highlight::span::{StyledSpan, styled};
use crate::render::counterexample::Counterexample;
use crate::render::html::overview::whole_period;
use crate::render::html::timeline::{self, Context, Timeline};
use crate::render::html::{cycle, operations, untimed};
use crate::run::Run;
use crate::text::{self, count, counted, visible};
use checker::Violation;
use history::{History, Operation, Outcome};

/// The CSS class for values within sentences.
pub const VALUE_STYLE: &str = "value-chip";

/// The layout of a counterexample, and the data that the report adds from the history and the logs.
pub struct ViolationView<'a> {
    pub layout: Counterexample<'a>,
    pub palette: Palette<'a>,
    /// The number of violations of the same shape that have no section.
    pub similar: usize,
    /// `decree 147`, or `the database` for an object without a name.
    pub key_name: String,
    pub has_name: bool,
    pub timeline: Timeline,
    /// The drawing with all operations on the object. `None` if `timeline` already has them all.
    pub timeline_of_all: Option<Timeline>,
    /// CSS classes and labels of the options for how much context to draw. A single option is not offered.
    pub contexts: Vec<(&'static str, String)>,
    pub outputs: Vec<OutputRow>,
    /// The operations with all their steps. Empty if the operations have single values; `outputs` is shown
    /// then.
    pub in_full: Vec<FullOperation>,
    /// Statistics of the operations on the object.
    pub counts: Vec<(&'static str, String)>,
    /// A link to all operations on the object in the interactive view.
    pub in_run: String,
    pub possible_states: Option<String>,
    pub logs: Logs,
    pub messages: Option<Messages>,
}

impl<'a> ViolationView<'a> {
    pub fn new(
        data: &Run<'_>,
        results: &'a Results,
        row: &'a ViolationRow,
        violation: &Violation,
        number: usize,
        similar: usize,
    ) -> ViolationView<'a> {
        let (history, key) = (data.history, violation.key);
        let (layout, palette) = (Counterexample::new(results, row), Palette::new(row));
        let has_name = !history.keys[key as usize].is_null() && !text::is_whole_database(history);
        let key_name = if has_name {
            format!("{} {}", text::noun(history), visible(&history.key_name(key), 60))
        } else {
            format!("the {}", text::noun(history))
        };
        let on_object = Vec::from_iter(history.operations.iter().filter(|it| it.key == key));
        let others = on_object
            .iter()
            .filter(|it| layout.members().all(|line| line.row.index != it.invoke));
        let draw = |context| timeline::draw(history, data.coverage, &layout, violation, context);
        let (nearby, all) = (draw(Context::Nearby), draw(Context::All));
        let listed = layout.listed_part(violation);
        let [from_s, to_s] =
            [on_object.first(), on_object.last()].map(|it| it.map_or(0.0, |it| text::seconds(it.start_ns)));
        let target = match number {
            1 => String::new(),
            _ => format!(
                "violation={number}&t={from_s:.6},{:.6}",
                to_s.max(row.window_s[1])
            ),
        };
        ViolationView {
            contexts: contexts(
                listed.core.len(),
                nearby.others,
                all.others,
                others.count(),
                &key_name,
            ),
            timeline_of_all: (all.others > nearby.others).then_some(all),
            timeline: nearby,
            outputs: outputs(history, &on_object, &palette),
            in_full: in_full(row),
            counts: counts(history, &on_object, row),
            in_run: operations::link(history, key, &target),
            possible_states: row
                .possible_states
                .as_ref()
                .map(|it| possible_states(history, it)),
            logs: excerpts::around(data, &listed, row),
            messages: excerpts::messages::around(data, &listed, row),
            layout,
            palette,
            similar,
            key_name,
            has_name,
        }
    }

    /// The same violation with the counterexample of the steps, if the run has them. The logs still belong to the history.
    pub fn in_steps(self, data: &Run<'_>, results: &'a Results) -> ViolationView<'a> {
        let (Some(round), Some(row)) = (&results.round, &results.steps_violation) else {
            return self;
        };
        let (history, analysis) = (
            data.redaction.history(&round.history),
            data.redaction.analysis(&round.analysis),
        );
        let data = Run {
            history: &history,
            coverage: &evidence::Coverage::new(&history),
            analysis: Some(&analysis),
            directory: None,
            redaction: data.redaction,
        };
        ViolationView {
            key_name: format!(
                "{} {}",
                text::noun(&history),
                history.key_name(0).trim_matches('"')
            ),
            in_run: self.in_run,
            logs: self.logs,
            messages: self.messages,
            ..ViolationView::new(&data, results, row, &analysis.violations[0], 1, self.similar)
        }
    }

    /// A sentence with its values and letters as chips.
    pub fn styled(&self, sentence: &str, spans: &[SpanRow]) -> Vec<StyledSpan> {
        styled(sentence, spans, &self.palette, VALUE_STYLE)
    }

    /// Whether the operations have positions in a history file.
    pub fn has_positions(&self) -> bool {
        self.layout.operations.iter().any(|it| !it.position.is_empty())
    }

    /// `2 operations`
    pub fn size(&self) -> String {
        counted(self.layout.violation.core.len(), "operation")
    }

    /// `31.362 – 31.871 s · decree 147`
    pub fn subtitle(&self) -> String {
        let row = self.layout.violation;
        let (from_ns, to_ns) = whole_period(row.shown());
        let has_other_keys = row.shown().iter().any(|member| member.key.is_some());
        let objects = format!(
            "{}{}",
            self.key_name,
            if has_other_keys { " and others" } else { "" }
        );
        let mut parts = Vec::from_iter(row.has_times().then(|| row.interval(from_ns, Some(to_ns))));
        parts.push(objects);
        if self.layout.omitted_operations > 0 {
            parts.push(format!("the last {} operations", row.shown().len()));
        }
        parts.join(" · ")
    }

    pub fn cycle(&self) -> String {
        cycle::draw(&self.layout, &self.palette)
    }

    /// The steps of the longest legal prefix, each with the resulting state. Steps with an unknown state are
    /// skipped.
    pub fn steps(&self) -> Vec<(&str, String)> {
        let steps = self
            .layout
            .violation
            .frontier
            .iter()
            .flat_map(|it| it.order.iter().zip(&it.states));
        let known = steps.filter_map(|(label, state)| Some((label.as_str(), visible(state.as_ref()?, 120))));
        known.collect()
    }

    /// Whether the counterexample is about orders, and none of its several operations can be left out.
    pub fn needs_each_operation(&self) -> bool {
        let row = self.layout.violation;
        let is_about_order =
            row.possible_states.is_none() && !row.is_about_events() && !row.is_about_isolation();
        is_about_order && row.shrink.minimal && row.core.len() > 1
    }
}

/// The options for which operations to draw beside the `core` members. `others` is the number of other
/// operations on the object, and `all` is how many of them can be drawn.
fn contexts(
    core: usize,
    nearby: usize,
    all: usize,
    others: usize,
    key_name: &str,
) -> Vec<(&'static str, String)> {
    let core_only = if core == 1 {
        "only this operation".to_owned()
    } else {
        format!("only these {}", count(core))
    };
    let mut contexts = match nearby {
        0 => vec![("nearest", core_only)],
        _ => vec![
            ("only-core", core_only),
            ("nearest", format!("{} more, nearby", count(nearby))),
        ],
    };
    if all > nearby {
        let name = if all < others {
            format!("the nearest {} of {} on {key_name}", count(all), count(others))
        } else {
            format!("all {} on {key_name}", count(core + others))
        };
        contexts.push(("all", name));
    }
    contexts
}

/// `Possible states at 0.010 s: 1; 4. Other updates under way since then: 1.`
fn possible_states(history: &History, possible: &PossibleStatesRow) -> String {
    let moment = match possible.at_s {
        Some(at_s) => format!("at {}", text::clock(at_s, 3)),
        None => format!(
            "before {} {}",
            untimed::unit(history),
            untimed::position(history, possible.index)
        ),
    };
    let shown: Vec<String> = possible.states.iter().map(|state| visible(state, 60)).collect();
    let states = if shown.len() < possible.count {
        format!("{} in all", count(possible.count))
    } else {
        shown.join("; ")
    };
    let states = format!("Possible states {moment}: {states}.");
    match possible.updates.len() {
        0 => states,
        updates => format!("{states} Other updates under way since then: {}.", count(updates)),
    }
}

/// The operations on the object by result and kind, and how the counterexample was minimised.
fn counts(history: &History, on_object: &[&Operation], row: &ViolationRow) -> Vec<(&'static str, String)> {
    let number = |matches: &dyn Fn(&Operation) -> bool| {
        let matching = on_object.iter().filter(|operation| matches(operation));
        matching.count()
    };
    let ok = number(&|operation| operation.outcome == Outcome::Ok);
    let nothing = number(&|operation| {
        operation.outcome == Outcome::Ok && operation.input.is_null() && operation.output.is_null()
    });
    let unknown = number(&|operation| operation.outcome == Outcome::Info);
    let unknown = match unknown {
        0 => "none".to_owned(),
        _ => format!("{}, checked with and without effect", count(unknown)),
    };
    let minimised = minimised(&row.shrink);
    if text::is_whole_database(history) {
        let failed = number(&|operation| operation.outcome == Outcome::Fail);
        return vec![
            ("Succeeded", count(ok)),
            ("Failed", count(failed)),
            ("Unknown outcome", unknown),
            ("Minimised", minimised),
        ];
    }
    let reads = number(&|operation| operation.input.is_null());
    let others = count(on_object.len() - reads);
    vec![
        (
            "Returned a value",
            count(number(&|it| it.outcome == Outcome::Ok && !it.output.is_null())),
        ),
        (
            "Returned no value",
            format!("{} ({})", count(nothing), text::nothing(history)),
        ),
        ("Unknown outcome", unknown),
        ("Kinds", format!("{}, {others} other", counted(reads, "read"))),
        ("Minimised", minimised),
    ]
}

/// `19 → 2, 3 checks, verified by brute force`
fn minimised(shrink: &ShrinkRow) -> String {
    let sizes = format!("{} → {}", count(shrink.from), count(shrink.to));
    match (shrink.checks, shrink.verified) {
        // Transactions and single anomalies are found without trying orders.
        (0, true) => format!("{sizes}, verified"),
        (0, false) => sizes,
        (checks, true) => format!("{sizes}, {}, verified by brute force", counted(checks, "check")),
        (checks, false) => format!("{sizes}, {}, not verified", counted(checks, "check")),
    }
}
