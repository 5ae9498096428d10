//! The report section for a run without a violation: the faults, the system's behaviour under them, and the
//! rules that decide whether that is enough to call the run valid.

use crate::document::{Outcome, Results};
use crate::render::html::operations;
use crate::run::Run;
use crate::text::{self, count, counted, moment, noun, seconds, stretch, times, visible};
use evidence::Rule;
use evidence::coverage::Coverage;
use history::History;
use std::collections::BTreeMap;
use std::path::Path;

pub struct EvidenceView {
    pub title: &'static str,
    pub faults: Vec<FaultKindView>,
    /// Names and values.
    pub behaviour: Vec<(&'static str, String)>,
    /// Counts of the operations that were most likely to expose a defect.
    pub critical: Vec<String>,
    pub rules: Vec<RuleView>,
    /// A suggestion for getting the missing evidence.
    pub remedy: Option<String>,
    /// The moment of peak concurrency on one object. Empty without operations.
    pub peak: String,
    /// A link to that moment in the interactive view.
    pub peak_in_run: String,
    pub witness: Option<WitnessView>,
    /// The file with a legal order of each object. Empty if the file does not exist.
    pub witness_file: String,
}

pub struct FaultKindView {
    pub name: String,
    pub value: String,
    /// Percentage of the main phase in which a fault of this kind was active. `None` if there was no such
    /// fault.
    pub share: Option<f64>,
}

/// A legal order of one object.
pub struct WitnessView {
    pub object: String,
    pub beginning: String,
    /// The collapsed remainder of the order. May be empty.
    pub rest: String,
}

pub struct RuleView {
    pub class: &'static str,
    pub sign: &'static str,
    pub name: String,
    pub value: String,
}

pub fn evidence_view(data: &Run<'_>, results: &Results) -> EvidenceView {
    let (peak, peak_in_run) = peak(data.history, data.coverage);
    EvidenceView {
        title: match results.verdict {
            Outcome::Valid => "Evidence",
            _ => "Evidence, and what is missing",
        },
        faults: faults(data.coverage),
        behaviour: behaviour(data.coverage),
        critical: vec![
            format!(
                "{} operations overlapped another on the same object ({:.0} %)",
                count(data.coverage.overlapping),
                data.coverage.overlap_share * 100.0
            ),
            format!(
                "{} operations were in flight when a fault started or ended",
                count(data.coverage.in_flight_at_change)
            ),
            format!(
                "{} operations started without a quorum",
                count(data.coverage.no_quorum_begun.total())
            ),
        ],
        rules: results.coverage.evidence.iter().map(rule_view).collect(),
        remedy: results.remedy(),
        peak,
        peak_in_run,
        witness: witness(data.history),
        witness_file: witness_file(results, data.directory).unwrap_or_default(),
    }
}

/// The rules that an unknown run failed.
pub fn failed_rules(results: &Results) -> Vec<RuleView> {
    let rules = results.coverage.evidence.iter();
    let failed = rules.filter(|rule| !rule.ok && results.verdict == Outcome::Unknown);
    failed.map(rule_view).collect()
}

fn rule_view(rule: &Rule) -> RuleView {
    let (class, prefix) = match (rule.asked, rule.ok) {
        (_, false) => ("sign-invalid", ""),
        (false, true) => ("sign-none", "not applicable: "),
        (true, true) => ("sign-valid", ""),
    };
    RuleView {
        class,
        sign: rule.sign(),
        name: rule.name(),
        value: format!("{prefix}{}", visible(&rule.value, 300)),
    }
}

fn faults(coverage: &Coverage) -> Vec<FaultKindView> {
    if coverage.kinds.is_empty() {
        return vec![FaultKindView {
            name: "none requested".to_owned(),
            value: String::new(),
            share: None,
        }];
    }
    let main_ns = coverage.main_ns.1.saturating_sub(coverage.main_ns.0).max(1);
    let exercised = coverage.kinds.iter().filter(|kind| kind.installed > 0);
    let exercised = exercised.map(|kind| FaultKindView {
        name: kind.kind.clone(),
        value: format!("{}, for {:.1} s", times(kind.installed), seconds(kind.active_ns)),
        share: Some((kind.active_ns as f64 / main_ns as f64 * 100.0).min(100.0)),
    });
    let missing = coverage.not_exercised.iter().map(|kind| FaultKindView {
        name: kind.to_string(),
        value: "not exercised".to_owned(),
        share: None,
    });
    exercised.chain(missing).collect()
}

fn behaviour(coverage: &Coverage) -> Vec<(&'static str, String)> {
    let started: usize = coverage.kinds.iter().map(|kind| kind.begun.total()).sum();
    let ok: usize = coverage.kinds.iter().map(|kind| kind.begun.ok).sum();
    let mut rows = Vec::new();
    if started > 0 {
        let success = format!("{:.1} %", ok as f64 / started as f64 * 100.0);
        rows.push(("success rate under faults", success));
    }
    let no_quorum = match coverage.no_quorum.len() {
        _ if !coverage.knows_nodes => "unknown".to_owned(),
        0 => times(0),
        lost => format!("{}, {:.1} s", times(lost), seconds(coverage.no_quorum_ns())),
    };
    rows.push(("quorum lost", no_quorum));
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
fn peak(history: &History, coverage: &Coverage) -> (String, String) {
    /// How much time the link shows before and after the moment.
    const MARGIN_NS: u64 = 100_000_000;
    let mut best: Option<(usize, u64, u32)> = None;
    let mut open: BTreeMap<u32, Vec<u64>> = BTreeMap::new();
    for operation in &history.operations {
        let ends = open.entry(operation.key).or_default();
        ends.retain(|end| *end > operation.start_ns);
        ends.push(operation.known_end_ns());
        if best.is_none_or(|(most, ..)| ends.len() > most) {
            best = Some((ends.len(), operation.start_ns, operation.key));
        }
    }
    let Some((concurrent, at_ns, key)) = best else {
        return (String::new(), String::new());
    };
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
    let range = (at_ns.saturating_sub(MARGIN_NS), at_ns.saturating_add(MARGIN_NS));
    (text, operations::link_to_time(history, range, key))
}

/// The name of the file with the legal orders, if it exists.
fn witness_file(results: &Results, directory: Option<&Path>) -> Option<String> {
    let file = results.files.get("witness")?;
    let exists = |directory: &Path| directory.join(file).is_file();
    directory.is_some_and(exists).then(|| file.clone())
}

/// A legal order of the largest object that is small enough to be shown.
fn witness(history: &History) -> Option<WitnessView> {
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
    Some(WitnessView {
        object: format!(
            "{} {}",
            text::capitalized(model.noun()),
            visible(&history.key_name(key), 40)
        ),
        beginning: beginning.join(" · "),
        rest: rest.join(" · "),
    })
}
