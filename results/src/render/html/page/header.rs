//! The top of the page: breadcrumb, command and the tiles with the key figures.

use super::tables::is_verified;
use crate::document::phases::SHRINK;
use crate::document::{Ground, Results};
use crate::run::Run;
use crate::text::{self, count, counted, seconds, times, visible};
use checker::{Analysis, Verdict};
use std::collections::BTreeSet;

/// A key figure.
pub struct Tile {
    pub name: String,
    pub value: String,
    pub note: String,
    /// The widths for ok, failed and unknown operations in a stacked bar.
    pub bar: Option<[String; 3]>,
}

impl Tile {
    fn new(name: &str, value: String, note: String) -> Tile {
        Tile {
            name: name.to_owned(),
            value,
            note,
            bar: None,
        }
    }
}

pub fn breadcrumb(results: &Results) -> String {
    match &results.run {
        Some(run) => {
            let nemesis = if results.is_only_stepped() {
                "steps".to_owned()
            } else if run.nemesis.is_empty() {
                "no faults".to_owned()
            } else {
                run.nemesis.join(",")
            };
            format!("{} / {} / {nemesis}", run.system, run.workload)
        }
        None => visible(results.file_name.as_deref().unwrap_or("history file"), 200),
    }
}

/// The command with one flag and its value per line.
pub fn command_lines(argv: &[String]) -> Vec<String> {
    let mut lines = vec!["harness".to_owned()];
    for word in argv {
        let last = lines.last_mut().expect("there is a first line");
        let quoted = text::command(std::slice::from_ref(word));
        if word.starts_with("--") || last.starts_with("  ") && last.trim().contains(' ') {
            lines.push(format!("  {quoted}"));
        } else {
            last.push(' ');
            last.push_str(&quoted);
        }
    }
    lines.iter().map(|line| visible(line, 8_000)).collect()
}

/// The tiles, in the order of the page.
pub fn tiles(data: &Run<'_>, results: &Results) -> Vec<Tile> {
    let is_foreign = data.history.header.is_none() && results.run.is_none();
    let mut tiles =
        Vec::from_iter((!is_foreign || data.history.has_times()).then(|| duration(data, results)));
    tiles.extend([operations(results), objects(data, results)]);
    // A search chooses its own callers.
    tiles.push(if results.is_only_stepped() {
        Tile::new("Nodes", count(data.history.nodes.len()), String::new())
    } else {
        clients(data)
    });
    match results.stepped_rounds.filter(|_| results.is_only_stepped()) {
        Some(rounds) => tiles.push(Tile::new("Stepped rounds", count(rounds), String::new())),
        None if is_foreign => tiles.extend((!data.coverage.faults.is_empty()).then(|| faults(data))),
        None => tiles.extend([faults(data), no_quorum(data)]),
    }
    tiles.extend(data.analysis.map(check));
    tiles
}

/// The day of a file with dates, and the number that filters and `results.json` have for its first time.
fn first_date(data: &Run<'_>) -> Option<String> {
    let first_ns = data.history.operations.iter().map(|it| it.start_ns).min()?;
    let date = jiff::Timestamp::from_nanosecond(first_ns.into()).ok()?;
    let date = date.strftime("%F %T%.3f");
    let first_s = seconds(first_ns);
    (first_s >= text::DATES_FROM_S).then(|| format!("from {date} UTC, or {first_s:.3} s"))
}

fn duration(data: &Run<'_>, results: &Results) -> Tile {
    let note = |(phase, noun)| Some(format!("+ {:.1} s {noun}", results.phase_s(phase)?));
    let notes = [("set up", "setup"), (SHRINK, "shrinking")]
        .into_iter()
        .filter_map(note)
        .chain(first_date(data));
    Tile::new(
        "Duration",
        match results.tested_s() {
            short_s @ ..0.1 if results.run.is_none() => text::stretch((short_s * 1e9).round() as u64),
            duration_s => format!("{duration_s:.1} s"),
        },
        notes.collect::<Vec<_>>().join(" "),
    )
}

fn operations(results: &Results) -> Tile {
    let ops = &results.ops;
    Tile {
        bar: Some([ops.ok, ops.fail, ops.info].map(|part| super::width(part, ops.total))),
        ..Tile::new("Operations", count(ops.total), ops.outcomes())
    }
}

fn objects(data: &Run<'_>, results: &Results) -> Tile {
    let note = data.analysis.map(|analysis| {
        let guarantee = analysis.property();
        match (analysis.keys.invalid, analysis.keys.unknown) {
            (0, 1) if !analysis.consistency.is_compositional() => "not decided".to_owned(),
            (1, _) if !analysis.consistency.is_compositional() => format!("together not {guarantee}"),
            // A history without successes is linearizable too, which must not look like a result.
            (0, 0) if matches!(results.ground(), Ground::MissingEvidence) => "no violation found".to_owned(),
            (0, 0) => format!("all {guarantee}"),
            (0, unknown) => format!("{} not decided", count(unknown)),
            (invalid, _) => format!("{} not {guarantee}", count(invalid)),
        }
    });
    Tile::new(
        &format!("{}s", text::capitalized(text::noun(data.history))),
        count(data.history.keys.len()),
        note.unwrap_or_default(),
    )
}

fn clients(data: &Run<'_>) -> Tile {
    let (history, nodes) = (data.history, data.history.nodes.len());
    let Some(header) = &history.header else {
        let names = BTreeSet::from_iter(history.operations.iter().map(|it| history.client_name(it)));
        let note = (nodes > 0).then(|| format!("on {}", counted(nodes, "node")));
        return Tile::new("Clients", count(names.len()), note.unwrap_or_default());
    };
    let clients = header.clients as usize;
    let note = match clients.checked_div(nodes) {
        Some(per_node) if per_node > 0 && per_node * nodes == clients => format!("{per_node} per node"),
        _ => String::new(),
    };
    Tile::new(
        "Clients",
        format!("{clients} on {}", counted(nodes, "node")),
        note,
    )
}

fn faults(data: &Run<'_>) -> Tile {
    let power_failures = data.coverage.power_failures();
    let installed = data.coverage.confirmed().1;
    let kinds = data.coverage.kinds.iter();
    let kinds: Vec<String> = kinds
        .map(|kind| text::fault::counted(&kind.kind, kind.installed, power_failures))
        .collect();
    let mut note = match (installed, kinds.is_empty()) {
        (0, true) => String::new(),
        (0, false) => "none was active".to_owned(),
        _ => kinds.join(" · "),
    };
    // The evidence leaves out the first of these, and `results.json` also lists the second.
    let faults = &data.coverage.faults;
    let idle = faults.iter().filter(|span| span.is_unobservable()).count();
    if idle > 0 {
        note += &format!("; {} of them had nothing to disturb", count(idle));
    }
    if installed > 0 && faults.len() > installed {
        note += &format!("; {} more never began", count(faults.len() - installed));
    }
    Tile::new("Faults", count(installed), note)
}

fn no_quorum(data: &Run<'_>) -> Tile {
    if !data.coverage.knows_nodes {
        return Tile::new(
            "No quorum for",
            "?".to_owned(),
            "the nodes are unknown".to_owned(),
        );
    }
    let duration_s = seconds(data.coverage.no_quorum_ns());
    let mut note = times(data.coverage.no_quorum.len());
    if !data.coverage.no_quorum.is_empty() {
        let (start_ns, end_ns) = data.coverage.main_ns;
        let within = |&(from_ns, to_ns): &(u64, u64)| to_ns.min(end_ns).saturating_sub(from_ns.max(start_ns));
        let within_s = seconds(data.coverage.no_quorum.iter().map(within).sum());
        let percent = within_s / seconds(end_ns.saturating_sub(start_ns)).max(0.001) * 100.0;
        note += &format!(", {percent:.0} % of the main phase");
        if duration_s - within_s >= 1.0 {
            note += &format!(", and {:.1} s outside it", duration_s - within_s);
        }
    }
    let on_and_off_ns = data.coverage.quorum_on_and_off_ns();
    if on_and_off_ns > 0 {
        note = if data.coverage.no_quorum.is_empty() {
            "apart from flapping: ".to_owned()
        } else {
            note + "; "
        };
        note += &format!("repeatedly lost and regained for {:.1} s", seconds(on_and_off_ns));
    }
    Tile::new("No quorum for", format!("{duration_s:.1} s"), note)
}

fn check(analysis: &Analysis) -> Tile {
    let note = match analysis.verdict {
        // Neither a violation nor an order of the transactions was found.
        Verdict::Unknown if analysis.undecided.is_empty() => "no proof was found",
        Verdict::Unknown => "a limit was reached",
        Verdict::Valid | Verdict::Invalid if is_verified(analysis) => "verified independently",
        Verdict::Valid | Verdict::Invalid => "",
    };
    Tile::new(
        "Checked in",
        text::took(analysis.stats.took.as_secs_f64()),
        note.to_owned(),
    )
}
