//! The report section for a run without a violation: the faults, the system's behaviour under them, and the
//! rules that decide whether that is enough to call the run valid.

use crate::document::{Ground, Results};
use crate::render::html::operations;
use crate::render::html::overview::Window;
use crate::run::Run;
use crate::text::{self, counted, moment, noun, seconds, stretch, times, visible};
use evidence::Rule;
use evidence::coverage::Coverage;
use history::History;
use std::collections::BTreeMap;

/// The rules that an unknown run failed.
pub fn failed_rules(results: &Results) -> Vec<&Rule> {
    let rules = results.coverage.evidence.iter();
    rules
        .filter(|rule| !rule.ok && results.ground() == Ground::MissingEvidence)
        .collect()
}

/// For each exercised kind of fault: its name, the width of a bar for its share of the main phase, and how often
/// and how long it was active.
pub fn faults(coverage: &Coverage) -> Vec<(&str, String, String)> {
    let main_ns = coverage.main_ns.1.saturating_sub(coverage.main_ns.0);
    let exercised = coverage.kinds.iter().filter(|kind| kind.installed > 0);
    let rows = exercised.map(|kind| {
        let active = format!("{}, for {:.1} s", times(kind.installed), seconds(kind.active_ns));
        (
            kind.kind.as_str(),
            super::width(kind.active_ns as usize, main_ns as usize),
            active,
        )
    });
    rows.collect()
}

/// Figures and their names.
pub fn behaviour(coverage: &Coverage) -> Vec<(&'static str, String)> {
    // Faults overlap, so the sum over their kinds would count an operation several times.
    let started = coverage.main.total() - coverage.calm.total();
    let ok = coverage.main.ok - coverage.calm.ok;
    let mut rows = Vec::new();
    if started > 0 {
        rows.push((
            "succeeded under faults",
            format!("{} of {}", text::count(ok), counted(started, "operation")),
        ));
    }
    let no_quorum = match coverage.no_quorum.len() {
        _ if !coverage.knows_nodes => "unknown".to_owned(),
        0 => times(0),
        lost => format!("{}, {:.1} s", times(lost), seconds(coverage.no_quorum_ns())),
    };
    rows.push(("quorum lost", no_quorum));
    if !coverage.no_quorum.is_empty() {
        let started = counted(coverage.no_quorum_begun.total(), "operation");
        rows.push(("started without a quorum", started));
    }
    if !coverage.quorum_on_and_off.is_empty() {
        let duration_s = seconds(coverage.quorum_on_and_off_ns());
        rows.push(("quorum on and off", format!("{duration_s:.1} s")));
    }
    if let Some((median, worst)) = coverage.recovery() {
        rows.push((
            "recovery after a fault",
            format!("{} median, {} at worst", stretch(median), stretch(worst)),
        ));
    }
    rows
}

/// Describes the moment with the most concurrent operations on one object, and returns a link to it.
pub fn peak(history: &History, coverage: &Coverage, window: &Window) -> Option<(String, String)> {
    /// How much time the link shows before and after the moment.
    const MARGIN_NS: u64 = 100_000_000;
    let mut best: Option<(usize, u64, u32)> = None;
    let mut open: BTreeMap<u32, Vec<u64>> = BTreeMap::new();
    for operation in window.operations(history) {
        let ends = open.entry(operation.key).or_default();
        ends.retain(|end| *end > operation.start_ns);
        ends.push(operation.known_end_ns());
        if best.is_none_or(|(most, ..)| ends.len() > most) {
            best = Some((ends.len(), operation.start_ns, operation.key));
        }
    }
    let (concurrent, at_ns, key) = best.filter(|_| history.has_times() && !window.has_steps)?;
    let active = coverage.faults.iter().filter(|span| {
        let active = span.active_ns(u64::MAX);
        active.is_some_and(|(start, end)| (start..end).contains(&at_ns))
    });
    let under_faults = match active.count() {
        0 => String::new(),
        faults => format!(", under {}", counted(faults, "fault")),
    };
    let text = format!(
        "{}: {} at once on {} {}{under_faults}.",
        moment(at_ns),
        counted(concurrent, "operation"),
        noun(history),
        visible(&history.key_name(key), 40)
    );
    let [from_s, to_s] = [at_ns.saturating_sub(MARGIN_NS), at_ns.saturating_add(MARGIN_NS)].map(seconds);
    Some((
        text,
        operations::link(history, key, &format!("t={from_s:.6},{to_s:.6}")),
    ))
}

/// The name of the file with a legal order of each object, if it exists.
pub fn witness_file(data: &Run<'_>, results: &Results) -> Option<String> {
    let file = results.files.get("witness")?;
    data.directory?.join(file).is_file().then(|| file.clone())
}

/// A legal order of the largest object that is small enough to be shown: the object's name with the beginning of
/// the order, and the remainder, which may be empty.
pub fn witness(history: &History) -> Option<(String, String)> {
    const OPERATIONS_MAX: usize = 40;
    const BEGINNING: usize = 14;
    let mut sizes = vec![0usize; history.keys.len()];
    for operation in &history.operations {
        sizes[operation.key as usize] += 1;
    }
    let key = (0..sizes.len())
        .filter(|key| sizes[*key] <= OPERATIONS_MAX)
        .max_by_key(|key| sizes[*key])? as u32;
    let model = text::model(history)?;
    let order = model
        .witness(history, &checker::Settings::default(), key)
        .ok()??;
    let calls: Vec<String> = order
        .iter()
        .map(|number| text::operation::call(history, &history.operations[*number as usize]))
        .collect();
    let (beginning, rest) = calls.split_at(calls.len().min(BEGINNING));
    let (noun, name) = (
        text::capitalized(model.noun()),
        visible(&history.key_name(key), 40),
    );
    Some((
        format!("{noun} {name}: {}", beginning.join(" · ")),
        rest.join(" · "),
    ))
}
