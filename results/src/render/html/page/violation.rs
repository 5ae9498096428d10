//! The report section for a violation: the drawing, why no order is legal, and the panels below.
//!
//! Read next: [`super::outputs`] and [`super::faults`] for the panels. The *core* is the set of operations in
//! the counterexample.

use super::faults::{FaultsPanel, faults_panel};
use super::in_full::{FullOperation, in_full};
use super::messages::{MessagesView, messages_view};
use super::outputs::{OutputRow, outputs};
use crate::document::{
    OrderRow, PossibleStatesRow, Results, ShrinkRow, StreamRow, ViolationRow, core_operations,
};
use crate::excerpts::{self, Logs};
use crate::highlight::palette::Palette;
use crate::highlight::span::{self, StyledSpan, styled};
use crate::render::counterexample::Counterexample;
use crate::render::html::timeline::{self, Context, Timeline};
use crate::render::html::visible_ops::VisibleOps;
use crate::render::html::{cycle, operations};
use crate::run::Run;
use crate::text::{self, count, counted, visible};
use checker::Violation;
use history::{History, Operation, Outcome};

/// The CSS class for values within sentences.
pub const VALUE_STYLE: &str = "value-chip";

pub struct ViolationView {
    /// The size of the counterexample, and the number of similar violations.
    pub tab_note: String,
    pub title: String,
    pub subtitle: String,
    /// The violation in one sentence. Empty if the headline or `sentence` has it.
    pub summary: Vec<StyledSpan>,
    pub timeline: Timeline,
    /// CSS classes and labels of the options for how much context to draw. Empty if only the core can be
    /// drawn.
    pub contexts: Vec<(&'static str, String)>,
    /// The drawing with all operations on the object. `None` if `timeline` already has them all.
    pub timeline_of_all: Option<Timeline>,
    pub cycle: String,
    pub reasons: Vec<ReasonView>,
    /// Illegal orders and why they fail; or, if there are too many to show all, the operations that
    /// cannot follow the longest legal prefix.
    pub orders: Vec<(Vec<StyledSpan>, Vec<StyledSpan>)>,
    /// The longest legal prefix, if there are too many orders; else empty.
    pub longest_prefix: Vec<StyledSpan>,
    /// The steps of that prefix, and the state of the object after each.
    pub steps: Vec<(StyledSpan, String)>,
    /// A description of the problem. Empty if there are reasons or orders to show instead.
    pub sentence: Vec<StyledSpan>,
    pub claim: String,
    /// The possible states before the core, and the updates since then. May be empty.
    pub possible_states: String,
    /// The events that a subscription received, if the violation is about them.
    pub stream: Option<StreamRow>,
    pub outputs: Vec<OutputRow>,
    /// The operations with all their steps. Empty if the operations have single values; `outputs` is shown
    /// then.
    pub in_full: Vec<FullOperation>,
    pub key_name: String,
    pub faults: FaultsPanel,
    /// Statistics of the operations on the object.
    pub counts: Vec<(&'static str, String)>,
    /// A link to all operations on the object in the interactive view.
    pub in_run: String,
    pub logs: Logs,
    pub messages: Option<MessagesView>,
    /// A note on which log lines are highlighted. Empty if the object has no name to search for.
    pub highlighted: String,
}

/// A numbered reason for the order of two operations.
pub struct ReasonView {
    /// The number in a circle.
    pub number: char,
    /// `real-time` or `value`.
    pub kind: String,
    pub sentence: Vec<StyledSpan>,
}

/// The time range of a violation, from the first start to the last known end of a core operation.
pub fn time_range(history: &History, violation: &Violation) -> (u64, u64) {
    let starts = core_operations(history, violation).map(|operation| operation.start_ns);
    let ends = core_operations(history, violation).map(|operation| operation.end_ns);
    let start = starts.min().unwrap_or(0);
    let end = ends.filter(|end_ns| *end_ns != u64::MAX).max();
    (start, end.unwrap_or(start))
}

/// The time ranges of the core operations.
pub fn core_spans(history: &History, violation: &Violation) -> Vec<(u64, u64)> {
    core_operations(history, violation)
        .map(|operation| (operation.start_ns, operation.known_end_ns()))
        .collect()
}

/// The letter and the index of each core operation.
pub fn core_letters(violation: &Violation) -> Vec<(String, u32)> {
    let members = violation.core.iter();
    members
        .map(|member| (member.label.to_string(), member.operation))
        .collect()
}

/// Renders a violation. `similar` is the number of other violations of the same shape.
pub fn violation_view(
    data: &Run<'_>,
    results: &Results,
    row: &ViolationRow,
    ops: &VisibleOps<'_>,
    similar: usize,
) -> ViolationView {
    let (history, coverage) = (data.history, data.coverage);
    let violation = &*ops.violation;
    let palette = Palette::new(row);
    let noun = text::noun(history);
    let has_no_name = history.keys[violation.key as usize].is_null() || text::is_whole_database(history);
    let key_name = match has_no_name {
        true => format!("the {noun}"),
        false => format!("{noun} {}", visible(&history.key_name(violation.key), 60)),
    };
    let on_object: Vec<&Operation> = history
        .operations
        .iter()
        .filter(|operation| operation.key == violation.key)
        .collect();
    let size = counted(row.core.len(), "operation");
    let nearby = timeline::context_ops(history, violation, Context::Nearby).len();
    let all = timeline::context_ops(history, violation, Context::All).len();
    let members = core_operations(history, violation).filter(|member| member.key == violation.key);
    let others = on_object.len() - members.count();
    ViolationView {
        tab_note: match similar {
            0 => size.clone(),
            _ => format!("{size}, {} more like it", count(similar)),
        },
        title: format!("Counterexample with {size}"),
        subtitle: subtitle(history, ops, &key_name),
        summary: if sentence(row, &palette).is_empty() && row.sentence != results.reason.sentence {
            styled(&row.sentence, &row.spans, &palette, VALUE_STYLE)
        } else {
            Vec::new()
        },
        timeline: timeline::draw(history, coverage, ops, Context::Nearby),
        contexts: contexts(violation.core.len(), nearby, all, others, &key_name),
        timeline_of_all: (all > nearby).then(|| timeline::draw(history, coverage, ops, Context::All)),
        cycle: cycle::draw(violation, &ops.row),
        reasons: reasons(row, &palette),
        orders: orders(row, &palette),
        longest_prefix: longest_prefix(row, &palette),
        steps: steps(row, &palette),
        sentence: sentence(row, &palette),
        claim: claim(results, row),
        possible_states: row
            .possible_states
            .as_ref()
            .map_or_else(String::new, possible_states),
        stream: row.stream.clone(),
        outputs: outputs(history, &on_object, &Palette::new(&ops.row)),
        in_full: in_full(row, &palette),
        faults: faults_panel(data, results, violation, &ops.row),
        counts: counts(history, &on_object, row),
        in_run: operations::link_to_key(history, violation.key),
        highlighted: match has_no_name {
            true => String::new(),
            false => format!("lines about {key_name} are highlighted; "),
        },
        logs: excerpts::around(data, violation, &ops.row),
        messages: excerpts::messages::around(data, violation, &ops.row).map(messages_view),
        key_name,
    }
}

fn subtitle(history: &History, ops: &VisibleOps<'_>, key_name: &str) -> String {
    let (from, to) = time_range(history, &ops.violation);
    let hidden = match ops.hidden {
        0 => String::new(),
        _ => format!("the last {} operations · ", ops.violation.core.len()),
    };
    let times = match ops.row.has_times() {
        true => format!("{} · ", ops.row.interval(from, Some(to))),
        false => String::new(),
    };
    let has_other_keys = ops.row.core.iter().any(|member| member.key.is_some());
    let other_keys = if has_other_keys { " and others" } else { "" };
    format!("{times}{key_name}{other_keys} · {hidden}a lane per node, a row per client")
}

/// The options for which operations to draw beside the core. `others` is the number of operations on the
/// object outside the core, and `all` is how many of them can be drawn.
fn contexts(
    core: usize,
    nearby: usize,
    all: usize,
    others: usize,
    key_name: &str,
) -> Vec<(&'static str, String)> {
    let core_only = format!("only these {}", count(core));
    let mut contexts = match nearby {
        0 => vec![("nearest", core_only)],
        _ => vec![
            ("only-core", core_only),
            ("nearest", format!("{} more, nearby", count(nearby))),
        ],
    };
    if all > nearby {
        let name = match all < others {
            true => format!("the nearest {} of {} on {key_name}", count(all), count(others)),
            false => format!("all {} on {key_name}", count(core + others)),
        };
        contexts.push(("all", name));
    }
    match contexts.len() {
        1 => Vec::new(),
        _ => contexts,
    }
}

/// The problem in one sentence, if there are no reasons or orders to explain it.
fn sentence(row: &ViolationRow, palette: &Palette<'_>) -> Vec<StyledSpan> {
    if !row.edges.is_empty() || !row.orders.is_empty() {
        return Vec::new();
    }
    styled(&row.sentence, &row.spans, palette, VALUE_STYLE)
}

fn reasons(row: &ViolationRow, palette: &Palette<'_>) -> Vec<ReasonView> {
    ('①'..)
        .zip(&row.edges)
        .map(|(number, edge)| ReasonView {
            number,
            kind: edge.kind.clone(),
            sentence: styled(&edge.sentence, &edge.spans, palette, VALUE_STYLE),
        })
        .collect()
}

fn orders(row: &ViolationRow, palette: &Palette<'_>) -> Vec<(Vec<StyledSpan>, Vec<StyledSpan>)> {
    let sentence = |order: &OrderRow| styled(&order.sentence, &order.spans, palette, VALUE_STYLE);
    match &row.frontier {
        Some(frontier) => frontier
            .next
            .iter()
            .map(|order| {
                let next = StyledSpan::operation(&order.fails_at, palette);
                (vec![next], sentence(order))
            })
            .collect(),
        None => row
            .orders
            .iter()
            .map(|order| (span::order(&order.order, palette), sentence(order)))
            .collect(),
    }
}

fn longest_prefix(row: &ViolationRow, palette: &Palette<'_>) -> Vec<StyledSpan> {
    match &row.frontier {
        None => Vec::new(),
        Some(frontier) if frontier.order.is_empty() => {
            vec![StyledSpan::plain("No operation can be the first.")]
        }
        Some(frontier) => {
            let mut spans = vec![StyledSpan::plain("The longest legal prefix is ")];
            spans.extend(span::order(&frontier.order, palette));
            spans.push(StyledSpan::plain("."));
            spans
        }
    }
}

/// The steps of the longest legal prefix, each with the resulting state. Steps with an unknown state are
/// skipped.
fn steps(row: &ViolationRow, palette: &Palette<'_>) -> Vec<(StyledSpan, String)> {
    let Some(frontier) = &row.frontier else {
        return Vec::new();
    };
    let steps = frontier.order.iter().zip(&frontier.states);
    steps
        .filter_map(|(label, state)| {
            let state = visible(state.as_ref()?, 120);
            Some((StyledSpan::operation(label, palette), state))
        })
        .collect()
}

/// `Possible states at 0.010 s: 1; 4. Other updates under way since then: 1.`
fn possible_states(possible: &PossibleStatesRow) -> String {
    let moment = match possible.at_s {
        Some(at_s) => format!("at {at_s:.3} s"),
        None => format!("before event {}", count(possible.index)),
    };
    let shown: Vec<String> = possible.states.iter().map(|state| visible(state, 60)).collect();
    let states = match shown.len() < possible.count {
        true => format!("{} in all", count(possible.count)),
        false => shown.join("; "),
    };
    format!(
        "Possible states {moment}: {states}. Other updates under way since then: {}.",
        count(possible.updates.len())
    )
}

/// States what the counterexample proves, and whether all its operations are needed.
fn claim(results: &Results, violation: &ViolationRow) -> String {
    let mut sentences = Counterexample { results, violation }.conclusion();
    let is_about_order = violation.possible_states.is_none()
        && !violation.is_about_events()
        && !violation.is_about_isolation();
    if is_about_order && violation.shrink.minimal && violation.core.len() > 1 {
        sentences.push("Each is needed: relaxing any one allows a legal order.".to_owned());
    }
    sentences.join(" ")
}

/// The operations on the object by result and kind, and how the core was minimised.
fn counts(history: &History, on_object: &[&Operation], row: &ViolationRow) -> Vec<(&'static str, String)> {
    let number = |matches: &dyn Fn(&Operation) -> bool| {
        let matching = on_object.iter().filter(|operation| matches(operation));
        matching.count()
    };
    let ok = number(&|operation| operation.outcome == Outcome::Ok);
    let nothing = number(&|operation| operation.outcome == Outcome::Ok && operation.output.is_null());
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
        ("Returned a value", count(ok - nothing)),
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
