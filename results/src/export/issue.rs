//! A bug report for the makers of the system under test, in Markdown.
//!
//! It stands alone: what was expected and what happened, the faults and the operations in the order of
//! time, log lines of the nodes, and how to repeat it. Text from nodes and clients is written as code, so
//! that a tracker finds no markup, links or mentions in it.

use super::Run;
use crate::block::{call, when};
use crate::document::{CoreRow, FaultRow, Outcome, Results, ViolationRow};
use crate::markdown::{bounded, cell, code_block, crashes, fenced, prose, reasons, table};
use crate::redaction::Redaction;
use crate::report::logs;
use crate::text::{capitalized, command, counted, line, listed, seconds, visible};
use regex::Regex;
use std::sync::LazyLock;

/// The note in place of what does not fit into a tracker.
const CUT: &str = "The rest was too long for this report.";
/// Number of faults that are listed, the last ones before the end of the violation.
const FAULTS_MAX: usize = 12;
/// Number of nodes whose logs are quoted, of their lines, and of the characters in one.
const LOGS_MAX: usize = 3;
const LINES_MAX: usize = 15;
const LINE_CHARS_MAX: usize = 300;
/// The class of log lines about the object.
const MARKED: &str = "marked";
/// Longest text of a file that is quoted.
const FILE_CHARS_MAX: usize = 12_000;

/// The first version number in what a program says of itself.
static VERSION: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"\d+(\.\d+)+[-+.\w]*").unwrap_or_else(|_| unreachable!("it is valid")));

/// How to make the problem happen again.
#[derive(Debug, Default)]
pub struct Repetition {
    /// How often it came back: `9 of 10 runs`.
    pub rate: Option<String>,
    /// The requests of the shown operations, as people type them, with their letters.
    pub requests: Vec<(String, String)>,
    /// Files that a node has before its first start, with placeholders.
    pub node_files: Vec<(String, String)>,
    /// Arguments of `harness`.
    pub argv: Vec<String>,
    /// Files that these name, with their contents.
    pub files: Vec<(String, String)>,
    /// URL of a node's SQL server. It is not shown, but its password is hidden wherever it occurs.
    pub database_url: Option<String>,
}

impl Repetition {
    /// All texts that may contain a URL with a password.
    fn texts(&self) -> impl Iterator<Item = &String> {
        let named = [&self.requests, &self.node_files, &self.files]
            .into_iter()
            .flatten();
        named
            .map(|(_, text)| text)
            .chain(&self.argv)
            .chain(&self.database_url)
    }
}

/// Writes the report. `None` if nothing is wrong.
pub fn issue(run: &Run<'_>, results: &Results, repetition: &Repetition) -> Option<String> {
    if results.verdict != Outcome::Invalid {
        return None;
    }
    let violation = results.violations.first();
    let mut sections = vec![format!("# {}", title(results))];
    sections.extend(summary(results, violation));
    sections.push(facts(results, repetition));
    sections.extend(events(results, violation));
    if let Some(violation) = violation {
        sections.push(reasons(violation, FAULTS_MAX));
        sections.extend(node_logs(run, violation));
    }
    sections.extend(crashes(results, LOGS_MAX));
    // The report is public, and a descriptor also has the password where it creates the user.
    let add_passwords = |redaction: Redaction, text: &String| redaction.with_passwords_in(text);
    let redaction = repetition.texts().fold(run.redaction.clone(), add_passwords);
    sections.extend(how_to_repeat(results, repetition, &redaction));
    sections.iter_mut().for_each(|section| redaction.text(section));
    Some(bounded(&sections, CUT))
}

/// `etcd 3.4.23: stale read after a network partition`
fn title(results: &Results) -> String {
    let code = results
        .violations
        .first()
        .map_or("crash", |violation| &violation.code);
    let problem = match code.rsplit('.').next().unwrap_or(code) {
        "going-back" => "an older value comes back".to_owned(),
        "lost" | "lost-write" => "acknowledged writes are lost".to_owned(),
        "diverged" | "diverging" => "nodes differ for good".to_owned(),
        "anomaly" => "isolation anomaly".to_owned(),
        name => name.replace('-', " "),
    };
    let mut faults: Vec<&str> = Vec::new();
    for fault in shown_faults(results, results.violations.first()).0 {
        let noun = match (fault.kind.as_str(), fault.power) {
            ("partition", _) => "network partition",
            ("kill", true) => "power failure",
            ("kill", false) => "kill -9",
            ("pause", _) => "pause (SIGSTOP)",
            ("packet", _) => "packet fault",
            ("disk", _) => "disk fault",
            ("clock", _) => "wrong clock",
            ("upgrade", _) => "upgrade",
            _ => "restart",
        };
        if !faults.contains(&noun) {
            faults.push(noun);
        }
    }
    let after = match faults.is_empty() {
        true => String::new(),
        false => format!(" after {}", listed(&faults, "and")),
    };
    prose(&format!("{}{problem}{after}", system(results)))
}

/// `etcd 3.4.23: `, or nothing for a history without a system.
fn system(results: &Results) -> String {
    let Some(system) = &results.system else {
        return String::new();
    };
    let version = system
        .version
        .as_deref()
        .and_then(|version| VERSION.find(version));
    let version = version.map_or(String::new(), |version| format!(" {}", version.as_str()));
    format!("{}{}: ", visible(&system.name, 60), visible(&version, 60))
}

/// What was expected, and what happened.
fn summary(results: &Results, violation: Option<&ViolationRow>) -> Vec<String> {
    let rule = violation.and_then(ViolationRow::expectation);
    let expected = rule.map_or("Nodes run until they are stopped.".to_owned(), |rule| {
        capitalized(
            rule.trim_start_matches(checker::EXPECTED)
                .trim_start_matches([':', ' ']),
        )
    });
    let happened = violation.map_or(&results.reason.sentence, |violation| &violation.sentence);
    vec![
        format!("**Expected:** {}", prose(&line(&expected))),
        format!("**Happened:** {}", prose(&line(happened))),
    ]
}

fn facts(results: &Results, repetition: &Repetition) -> String {
    let mut rows = Vec::new();
    let mut row = |name: &str, text: String| rows.push(format!("| {name} | {} |", cell(&text)));
    if let Some(system) = &results.system {
        let version = system.version.as_deref().unwrap_or("unknown");
        row("Version", line(&visible(version, 200)));
        if let Some(sha256) = &system.sha256 {
            row("SHA-256 of the program", visible(sha256, 80));
        }
    }
    if let Some(run) = &results.run {
        row("Nodes", visible(&run.nodes.join(", "), 200));
        row("Machine", visible(&run.environment.os, 200));
    }
    if let Some(rate) = &repetition.rate {
        row("How often", rate.clone());
    }
    match rows.is_empty() {
        true => String::new(),
        false => table("| | |", rows),
    }
}

/// The faults that began before the violation was complete, at most the last ones, and the number of the
/// others.
fn shown_faults<'a>(results: &'a Results, violation: Option<&ViolationRow>) -> (Vec<&'a FaultRow>, usize) {
    let end_s = violation.map_or(f64::INFINITY, |violation| violation.window_s[1]);
    let begun = results
        .faults
        .iter()
        .filter(|fault| fault.started_s.is_some_and(|started_s| started_s < end_s));
    let mut begun: Vec<&FaultRow> = begun.collect();
    begun.sort_by(|a, b| {
        a.started_s
            .partial_cmp(&b.started_s)
            .unwrap_or(std::cmp::Ordering::Equal)
    });
    let left_out = begun.len().saturating_sub(FAULTS_MAX);
    (begun.split_off(left_out), left_out)
}

/// Faults and operations, in the order of time.
fn events(results: &Results, violation: Option<&ViolationRow>) -> Vec<String> {
    let (faults, left_out) = shown_faults(results, violation);
    let mut rows: Vec<(f64, String)> = Vec::new();
    for fault in faults {
        let (begins, ends) = in_words(fault);
        let mut add = |at_s: Option<f64>, text: String| {
            rows.extend(at_s.map(|at_s| (at_s, format!("| {at_s:.3} s | | {} |", prose(&text)))));
        };
        add(fault.started_s, begins);
        add(fault.ended_s, ends);
    }
    let end_s = violation.map_or(f64::INFINITY, |violation| violation.window_s[1]);
    rows.retain(|(at_s, _)| *at_s <= end_s);
    if let Some(violation) = violation {
        for member in violation.shown() {
            rows.push((seconds(member.start_ns), operation(member, violation)));
        }
    }
    if rows.is_empty() {
        return Vec::new();
    }
    rows.sort_by(|a, b| a.0.total_cmp(&b.0));
    let table = table("| time | | |", rows.into_iter().map(|(_, row)| row));
    let mut sections = vec!["## What happened".to_owned(), table];
    if left_out > 0 {
        sections.push(format!(
            "{} came before.",
            capitalized(&counted(left_out, "more fault"))
        ));
    }
    sections.extend(violation.and_then(ViolationRow::hidden));
    sections
}

/// A row for an operation: `| 1.304 – 1.310 s | A | client 3 at n2: write(7) → 7 |`
fn operation(member: &CoreRow, violation: &ViolationRow) -> String {
    let time = when(member, violation);
    let node = member.node.as_ref();
    let node = node.map_or(String::new(), |node| format!(" at {}", visible(node, 40)));
    let client = format!("client {}{node}: ", member.client);
    let label = visible(&member.label, 10);
    format!(
        "| {time} | {label} | {client}{} |",
        cell(&call(member, violation))
    )
}

/// The beginning and the end of a fault, in words that need no explanation.
fn in_words(fault: &FaultRow) -> (String, String) {
    let name = |nodes: &[String]| {
        let nodes: Vec<String> = nodes.iter().map(|node| visible(node, 40)).collect();
        listed(&nodes, "and")
    };
    let names = name(&fault.nodes);
    let (is, has) = match fault.nodes.len() {
        1 => ("is", "has"),
        _ => ("are", "have"),
    };
    let sides = fault.sides.as_deref().unwrap_or_default();
    match (fault.kind.as_str(), sides) {
        ("kill", _) if fault.power => (
            format!("{names} {has} a power failure: what was not synced to the disk is gone"),
            format!("{names} {is} started again"),
        ),
        ("kill", _) => (
            format!("{names} {is} killed (kill -9)"),
            format!("{names} {is} started again"),
        ),
        ("pause", _) => (
            format!("{names} {is} stopped (SIGSTOP)"),
            format!("{names} {has} permission to go on (SIGCONT)"),
        ),
        ("partition", [one, other]) if !one.is_empty() && !other.is_empty() => {
            let verb = if one.len() == 1 { "is" } else { "are" };
            let who = format!("{} {verb}", name(one));
            (
                format!("{who} cut off from {}", name(other)),
                format!("{who} connected to {} again", name(other)),
            )
        }
        _ => (
            capitalized(&visible(&fault.beginning, 200)),
            capitalized(&visible(&fault.ending, 200)),
        ),
    }
}

/// What the nodes logged meanwhile.
fn node_logs(run: &Run<'_>, row: &ViolationRow) -> Vec<String> {
    let Some(violation) = run.analysis.and_then(|analysis| analysis.violations.first()) else {
        return Vec::new();
    };
    let logs = logs::around(run, violation, row);
    let mut sections = Vec::new();
    for log in logs.shown.into_iter().take(LOGS_MAX) {
        // Those about the object say most.
        let has_marked = log.lines.iter().any(|line| line.class == MARKED);
        let is_wanted = |line: &&logs::LogLine| match has_marked {
            true => line.class == MARKED,
            false => line.number.is_some(),
        };
        let written = log.lines.iter().filter(is_wanted);
        let text = |line: &logs::LogLine| {
            let text: String = line.text.iter().map(|part| part.text.as_str()).collect();
            visible(&text, LINE_CHARS_MAX)
        };
        let lines: Vec<String> = written.take(LINES_MAX).map(text).collect();
        if !lines.is_empty() {
            let name = match log.program.as_str() {
                "" => log.node.clone(),
                program => format!("{} ({program})", log.node),
            };
            let node = prose(&visible(&name, 80));
            sections.push(format!("{node}:\n\n{}", code_block("", &lines.join("\n"))));
        }
    }
    if !sections.is_empty() {
        sections.insert(0, "## Logs".to_owned());
    }
    sections
}

/// A file with its name, or the advice to attach it.
fn file(name: &str, text: &str) -> String {
    let name = prose(&visible(name, 100));
    match text.chars().count() > FILE_CHARS_MAX {
        true => format!("{name} is too long for this report, and has to be attached."),
        false => format!("{name}:\n\n{}", code_block("", text.trim_end())),
    }
}

/// A command with placeholders, which need no quotes.
fn template(words: &[String]) -> String {
    let is_plain =
        |word: &String| !word.is_empty() && !word.contains([' ', '\'', '"', '$', '\n', ';', '&', '|']);
    let words = words.iter().map(|word| match is_plain(word) {
        true => word.clone(),
        false => command(std::slice::from_ref(word)),
    });
    words.collect::<Vec<_>>().join(" ")
}

/// Commands are redacted before they are quoted and cut, which could break a match.
fn how_to_repeat(results: &Results, repetition: &Repetition, redaction: &Redaction) -> Vec<String> {
    let mut sections = Vec::new();
    if let Some(system) = &results.system
        && !system.command.is_empty()
    {
        sections.push(
            "The command of a node, with its own name, address and data in the place of `{…}`:".to_owned(),
        );
        sections.push(fenced(&visible(
            &template(&redaction.words(&system.command)),
            4_000,
        )));
        for (name, text) in &repetition.node_files {
            sections.push(file(name, text));
        }
    }
    if !repetition.requests.is_empty() {
        let requests = repetition.requests.iter();
        let requests = requests
            .map(|(label, request)| format!("# {label}\n{}", visible(&redaction.apply(request), 1_000)));
        sections.push("The requests, with the names of the nodes as addresses:".to_owned());
        sections.push(fenced(&requests.collect::<Vec<_>>().join("\n")));
    }
    if let (Some(run), false) = (&results.run, repetition.argv.is_empty()) {
        let version = visible(&run.environment.harness, 40);
        sections.push(format!(
            "With `harness` {version}, which starts the nodes and injects the faults:"
        ));
        let argv = redaction.arguments(&repetition.argv);
        let typed = format!("harness {}", visible(&command(&argv), 2_000));
        sections.push(fenced(&typed));
        sections.extend(repetition.files.iter().map(|(name, text)| file(name, text)));
    }
    if !sections.is_empty() {
        sections.insert(0, "## How to repeat it".to_owned());
    }
    sections
}
