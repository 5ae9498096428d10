//! Human-readable results: a line after each case, and a table for the terminal or in Markdown.

use super::document::{Document, Row};
use crate::table::{for_terminal, in_markdown};
use checker::Verdict;

const HEADER: [&str; 11] = [
    "case",
    "MB",
    "lines s",
    "decode s",
    "read s",
    "check s",
    "x decode",
    "CPU x",
    "peak MB",
    "verdict",
    "algorithm",
];

/// Maximum width of the table, in columns. Names of cases and algorithms are long.
const WIDTH: u16 = 150;

/// Summarises a case in one line.
pub fn line(row: &Row) -> String {
    let measured = &row.measured;
    format!(
        "{}: {}, read {:.3} s, check {:.3} s, {:.0} MB",
        row.name,
        verdict(row),
        measured.read_s,
        measured.check_s,
        megabytes(measured.peak_bytes)
    )
}

pub fn human(document: &Document) -> String {
    let mut text = format!(" BENCH  {}\n\n", summary(document));
    text += &for_terminal(&HEADER, document.cases.iter().map(cells), 1..HEADER.len(), WIDTH);
    text.extend(
        document
            .failures
            .iter()
            .map(|failure| format!("\n {}: {}\n", failure.name, failure.problem)),
    );
    text += &format!("\n {}\n", LEGEND.replace('\n', "\n "));
    text
}

pub fn markdown(document: &Document) -> String {
    let mut text = summary(document) + "\n\n";
    text += &in_markdown(&HEADER, document.cases.iter().map(cells));
    text += "\n";
    text.extend(
        document
            .failures
            .iter()
            .map(|failure| format!("- {}: {}\n", failure.name, failure.problem)),
    );
    text + "\n" + LEGEND + "\n"
}

const LEGEND: &str = "\
lines: time to find the ends of lines. decode: time to decode every line, keeping nothing. read: time to read the operations into memory.
check: time from there to the verdict, with its proof; streamed: from the file to the verdict, keeping nothing. x decode: (read + check) / decode; CPU x: the same in CPU time.
peak: memory of the whole process.";

/// Describes the size and the limits of the benchmark.
fn summary(document: &Document) -> String {
    let events = document.cases.iter().map(|row| row.measured.events).max();
    format!(
        "{} events per case, {} processors, at most {} s and {:.0} MB per search",
        events.unwrap_or(0),
        document.processors,
        document.time_limit_s,
        megabytes(document.memory_limit_bytes as u64)
    )
}

fn cells(row: &Row) -> Vec<String> {
    let measured = &row.measured;
    vec![
        row.name.clone(),
        format!("{:.0}", megabytes(measured.bytes)),
        format!("{:.3}", measured.newlines_s),
        format!("{:.3}", measured.decode_s),
        format!("{:.3}", measured.read_s),
        format!("{:.3}", measured.check_s),
        format!("{:.1}", row.ratio),
        format!("{:.1}", row.processor_ratio),
        format!("{:.0}", megabytes(measured.peak_bytes)),
        verdict(row),
        measured.algorithm.clone(),
    ]
}

fn verdict(row: &Row) -> String {
    let name = |verdict| match verdict {
        Verdict::Valid => "valid",
        Verdict::Invalid => "invalid",
        Verdict::Unknown => "unknown",
    };
    let actual = name(row.measured.verdict);
    if row.is_wrong() {
        format!("{actual}, WRONG: expected {}", name(row.expected))
    } else {
        actual.to_owned()
    }
}

fn megabytes(bytes: u64) -> f64 {
    bytes as f64 / 1e6
}
