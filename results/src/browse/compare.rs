//! Compares two runs: verdict, options, operations, faults and evidence. Differences are marked, and options
//! that differ come first.

use super::runs::RunEntry;
use crate::document::Results;
use crate::document::RunInfo;
use crate::text::{count, visible};
use askama::Template;
use serde_json::Value;
use std::collections::BTreeSet;

/// One of the two runs.
pub struct Side<'a> {
    /// The run.
    pub entry: &'a RunEntry,
    /// Results of the run, if it has any.
    pub results: Option<Results>,
    /// Options of the run.
    pub info: Option<RunInfo>,
}

#[derive(Template)]
#[template(path = "compare.html")]
struct Page<'a> {
    runs: [&'a RunEntry; 2],
    groups: Vec<Group>,
    same: Vec<Line>,
}

struct Group {
    name: &'static str,
    lines: Vec<Line>,
}

struct Line {
    name: String,
    one: String,
    other: String,
    differs: bool,
}

/// Renders the page.
pub fn page(one: &Side<'_>, other: &Side<'_>) -> Result<String, askama::Error> {
    let (different, same): (Vec<Line>, Vec<Line>) =
        options(one, other).into_iter().partition(|line| line.differs);
    let group = |name, lines| Group { name, lines };
    Page {
        runs: [one.entry, other.entry],
        groups: vec![
            group("Options that differ", different),
            group("Operations", operations(one, other)),
            group("Faults", faults(one, other)),
            group("Evidence", evidence(one, other)),
        ],
        same,
    }
    .render()
}

fn line(name: &str, one: String, other: String) -> Line {
    Line {
        name: visible(name, 80),
        differs: one != other,
        one,
        other,
    }
}

/// Compares one field of the results. A run without results shows `–`.
fn results_line(name: &str, one: &Side<'_>, other: &Side<'_>, value: &dyn Fn(&Results) -> String) -> Line {
    let shown = |side: &Side<'_>| side.results.as_ref().map_or_else(|| "–".to_owned(), value);
    line(name, shown(one), shown(other))
}

fn operations(one: &Side<'_>, other: &Side<'_>) -> Vec<Line> {
    let compare = |name: &str, value: &dyn Fn(&Results) -> String| results_line(name, one, other, value);
    let mut lines = vec![
        compare("all", &|it| count(it.ops.total)),
        compare("ok", &|it| count(it.ops.ok)),
        compare("failed", &|it| count(it.ops.fail)),
        compare("unknown", &|it| count(it.ops.info)),
        compare("per second", &|it| format!("{:.0}", it.ops.rate_per_s)),
        compare("overlapping another", &|it| {
            format!("{:.0} %", it.coverage.overlap_share * 100.0)
        }),
        compare("main phase", &|it| format!("{:.1} s", it.duration_s)),
    ];
    for f in names(one, other, &|it| it.ops.by_f.keys().cloned().collect()) {
        lines.push(compare(&format!("{f}: median, 99 %"), &|it| {
            let latency = it.ops.by_f.get(&f).and_then(|row| row.latency_ms.as_ref());
            latency.map_or_else(
                || "–".to_owned(),
                |latency| format!("{:.1} ms, {:.1} ms", latency.p50, latency.p99),
            )
        }));
    }
    // Measurements always vary, so differences are not marked.
    for line in &mut lines {
        line.differs = false;
    }
    lines
}

fn faults(one: &Side<'_>, other: &Side<'_>) -> Vec<Line> {
    let compare = |name: &str, value: &dyn Fn(&Results) -> String| results_line(name, one, other, value);
    let kinds = names(one, other, &|it| {
        it.coverage.faults.iter().map(|row| row.kind.clone()).collect()
    });
    let mut lines = Vec::new();
    for kind in kinds {
        lines.push(compare(&kind, &|it| {
            let row = it.coverage.faults.iter().find(|row| row.kind == kind);
            row.map_or_else(
                || "none".to_owned(),
                |row| format!("{}×, {:.1} s", count(row.count), row.active_s),
            )
        }));
    }
    lines.push(compare("confirmed", &|it| {
        let confirmed = it.faults.iter().filter(|fault| fault.confirmed).count();
        format!("{} of {}", count(confirmed), count(it.faults.len()))
    }));
    lines.push(compare("without quorum", &|it| {
        let no_quorum = &it.coverage.no_quorum;
        format!("{}×, {:.1} s", count(no_quorum.count), no_quorum.total_s)
    }));
    lines
}

fn evidence(one: &Side<'_>, other: &Side<'_>) -> Vec<Line> {
    let rules = names(one, other, &|it| {
        let rules = it.coverage.evidence.iter();
        rules.map(|rule| rule.rule.clone()).collect()
    });
    let compare = |name: &String| {
        results_line(&name.replace('-', " "), one, other, &|it| {
            let rule = it.coverage.evidence.iter().find(|rule| rule.rule == *name);
            match rule.filter(|rule| rule.asked) {
                Some(rule) => rule.sign().to_owned(),
                None => "not applicable".to_owned(),
            }
        })
    };
    rules.iter().map(compare).collect()
}

fn options(one: &Side<'_>, other: &Side<'_>) -> Vec<Line> {
    let options = |side: &Side<'_>| {
        let info = side.info.as_ref();
        info.map(|info| info.options.clone()).unwrap_or_default()
    };
    let shown = |value: Option<&Value>| match value {
        None | Some(Value::Null) => "–".to_owned(),
        Some(Value::String(text)) => visible(text, 200),
        Some(value) => visible(&value.to_string(), 200),
    };
    let (one, other) = (options(one), options(other));
    let names: BTreeSet<&String> = one.keys().chain(other.keys()).collect();
    let compare = |name: &String| {
        line(
            &name.replace('_', " "),
            shown(one.get(name)),
            shown(other.get(name)),
        )
    };
    names.into_iter().map(compare).collect()
}

/// Names that occur in either of the results, sorted and without duplicates.
fn names(one: &Side<'_>, other: &Side<'_>, of: &dyn Fn(&Results) -> Vec<String>) -> BTreeSet<String> {
    let results = [one, other].into_iter().filter_map(|side| side.results.as_ref());
    results.flat_map(of).collect()
}
