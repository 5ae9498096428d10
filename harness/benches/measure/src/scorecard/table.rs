//! The scorecard as tables: a row for each bug with columns for each schedule, then how each bug
//! was found. The terminal and Markdown show the same cells.

use super::document::{BugRow, RunRow, Score, Scorecard, Spread};
use results::Outcome;
use results::text::{count, counted, visible};
use std::collections::BTreeMap;

mod markdown;
mod terminal;

pub use markdown::markdown;
pub use terminal::human;

/// Readable name of a kind of violation: `two decisions` for `decree.two-decisions`.
pub fn kind_name(code: &str) -> String {
    match code {
        "progress" => "no progress".to_owned(),
        "recovered" => "no recovery".to_owned(),
        _ => checker::kind_name(code),
    }
}

/// Formats a time: `32 ms`, `12.3 s`.
pub fn format_time(time_s: f64) -> String {
    match time_s {
        ..0.9995 => format!("{:.0} ms", time_s * 1000.0),
        _ => format!("{time_s:.1} s"),
    }
}

/// A warning, printed first, if the correct system had a violation.
fn warning(scorecard: &Scorecard) -> Vec<String> {
    let failed: Vec<&RunRow> = scorecard
        .unclean()
        .filter(|run| run.verdict == Outcome::Invalid)
        .collect();
    if failed.is_empty() {
        return Vec::new();
    }
    let mut lines = vec![
        format!("THE CORRECT SYSTEM FAILED in {}.", counted(failed.len(), "run")),
        "  It has no planted bug, so this is a defect of the harness or of its Paxos.".to_owned(),
    ];
    lines.extend(failed.into_iter().map(|run| format!("  {}", run_line(run))));
    lines.push(String::new());
    lines
}

/// A line for each run with an error, and for each run of the correct system with the verdict
/// unknown.
fn inconclusive_runs(scorecard: &Scorecard) -> Vec<String> {
    let is_inconclusive = |run: &&RunRow| match run.verdict {
        Outcome::Error => true,
        Outcome::Unknown => run.bug.is_none(),
        Outcome::Valid | Outcome::Invalid => false,
    };
    let runs = scorecard.runs.iter().filter(is_inconclusive);
    runs.map(run_line).collect()
}

fn run_line(run: &RunRow) -> String {
    format!(
        "{} {} · {} · seed {}: {}  {}",
        run.verdict.word(),
        run.bug.as_deref().unwrap_or("correct system"),
        run.schedule,
        run.seed,
        visible(&run.sentence, 200),
        run.directory.as_deref().unwrap_or_default()
    )
    .trim_end()
    .to_owned()
}

/// The result in one sentence.
fn headline(scorecard: &Scorecard) -> String {
    let found = scorecard
        .bugs
        .iter()
        .filter(|bug| found_anywhere(scorecard, bug))
        .count();
    let correct = scorecard.runs.iter().filter(|run| run.bug.is_none()).count();
    format!(
        "{found} of {} found; the correct system was clean in {} of {}.",
        counted(scorecard.bugs.len(), "bug"),
        correct - scorecard.unclean().count(),
        counted(correct, "run")
    )
}

/// Seeds, time limit and number of runs.
fn run_summary(scorecard: &Scorecard) -> String {
    let planned = (scorecard.bugs.len() + 1) * scorecard.schedules.len() * scorecard.seeds as usize;
    let runs = if scorecard.complete {
        counted(planned, "run")
    } else {
        format!(
            "stopped after {} of {}",
            count(scorecard.runs.len()),
            counted(planned, "run")
        )
    };
    let took = scorecard.took_s as u64;
    let finds = scorecard.runs.iter().filter(|run| run.found).count();
    format!(
        "{} from {}, {} s at most; {runs} in {} min {} s, {}",
        counted(scorecard.seeds as usize, "seed"),
        scorecard.seed,
        scorecard.time_limit_s,
        took / 60,
        took % 60,
        format_args!(
            "{:.1} finds per hour",
            finds as f64 * 3600.0 / scorecard.took_s.max(1.0)
        )
    )
}

fn found_anywhere(scorecard: &Scorecard, bug: &BugRow) -> bool {
    scorecard
        .runs
        .iter()
        .any(|run| run.found && run.bug.as_deref() == Some(&bug.name))
}

/// Header of the main table: two columns for the bug, and three for each schedule.
fn score_header(scorecard: &Scorecard) -> Vec<String> {
    let columns = |name: &str| {
        [
            format!("{name}\nfound"),
            "\nmedian".to_owned(),
            "\nworst".to_owned(),
        ]
    };
    let schedules = scorecard
        .schedules
        .iter()
        .flat_map(|schedule| columns(&schedule.name));
    ["\n".to_owned(), "\nbug".to_owned()]
        .into_iter()
        .chain(schedules)
        .collect()
}

/// Rows of the main table; see [`score_header`]. The first one is the correct system.
fn score_rows(scorecard: &Scorecard) -> Vec<Vec<String>> {
    let bugs = std::iter::once(None).chain(scorecard.bugs.iter().map(Some));
    bugs.map(|bug| {
        let (question, name) = match bug {
            None => (String::new(), "(correct system)".to_owned()),
            Some(bug) => (
                bug.question.clone(),
                format!("{}{}", bug.name, bug_notes(scorecard, bug, "\n  ")),
            ),
        };
        let scores = scorecard.schedules.iter().flat_map(|schedule| {
            let score = scorecard.score(bug.map(|bug| bug.name.as_str()), &schedule.name);
            score.map_or([const { String::new() }; 3], score_cells)
        });
        [question, name].into_iter().chain(scores).collect()
    })
    .collect()
}

/// Number of runs that found the bug, with the median and the worst time.
fn score_cells(score: &Score) -> [String; 3] {
    let found = match (&score.bug, score.runs) {
        (_, 0) => "–".to_owned(),
        (None, runs) if score.valid == runs => "clean".to_owned(),
        (None, _) if score.found > 0 => "FAILED".to_owned(),
        (None, _) if score.error > 0 => "error".to_owned(),
        (None, _) => "unknown".to_owned(),
        (Some(_), runs) => format!("{}/{runs}", score.found),
    };
    // The times of the correct system are above the table, in the warning.
    let spread = score.time_s.filter(|_| score.bug.is_some());
    let time = |pick: fn(Spread) -> f64| spread.map_or(String::new(), |spread| format_time(pick(spread)));
    [found, time(|spread| spread.median), time(|spread| spread.worst)]
}

/// Notes below the name of a bug: why it was not found, and runs without a result. Each note is preceded by
/// `separator`.
fn bug_notes(scorecard: &Scorecard, bug: &BugRow, separator: &str) -> String {
    let runs: Vec<&RunRow> = scorecard
        .runs
        .iter()
        .filter(|run| run.bug.as_deref() == Some(&bug.name))
        .collect();
    let mut notes = Vec::new();
    if !runs.is_empty() && runs.iter().all(|run| !run.found) {
        notes.push(match &bug.needs {
            Some(needs) => format!("not found: needs {needs}"),
            None => "not found".to_owned(),
        });
    }
    for (verdict, name) in [(Outcome::Unknown, "unknown"), (Outcome::Error, "error")] {
        let count = runs
            .iter()
            .filter(|run| !run.found && run.verdict == verdict)
            .count();
        if count > 0 {
            notes.push(format!("{name} in {}", counted(count, "run")));
        }
    }
    notes.iter().map(|note| format!("{separator}{note}")).collect()
}

const DETAILS_HEADER: [&str; 6] = [
    "bug",
    "schedule",
    "operations\nmedian",
    "\nworst",
    "\nfound by",
    "\nunder",
];

/// Rows of the second table, one for each combination of bug and schedule in which the bug was found.
fn details_rows(scorecard: &Scorecard) -> Vec<Vec<String>> {
    let found = scorecard
        .scores
        .iter()
        .filter(|score| score.bug.is_some() && score.found > 0);
    let number = |spread: Option<Spread>, pick: fn(Spread) -> f64| {
        spread.map_or(String::new(), |spread| count(pick(spread).round() as u64))
    };
    found
        .map(|score| {
            vec![
                score.bug.clone().unwrap_or_default(),
                score.schedule.clone(),
                number(score.operations, |spread| spread.median),
                number(score.operations, |spread| spread.worst),
                format_counts(&score.kinds, kind_name),
                format_counts(&score.faults, str::to_owned),
            ]
        })
        .collect()
}

/// Formats counts, the highest first: `two decisions 2, undone 1`. A single entry has no number.
fn format_counts(counts: &BTreeMap<String, usize>, format_name: impl Fn(&str) -> String) -> String {
    let mut pairs: Vec<(&String, &usize)> = counts.iter().collect();
    pairs.sort_by_key(|(_, count)| std::cmp::Reverse(**count));
    match pairs.as_slice() {
        [(name, _)] => format_name(name),
        _ => {
            let each = pairs
                .iter()
                .map(|(name, count)| format!("{} {count}", format_name(name)));
            each.collect::<Vec<_>>().join(", ")
        }
    }
}

#[cfg(test)]
mod tests;
