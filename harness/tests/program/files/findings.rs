//! Excerpts of real runs, one for each planted bug and each finding in a real system.
//!
//! `tests/findings/README.md` describes the table and how to add a row.

use crate::place::{Place, ROOT, err, out};
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

const TABLE: &str = "findings.tsv";
const COLUMNS: &str = "name\tverdict\tcode\tversion\tharness test";
const HISTORY_BYTES_MAX: usize = 30_000;

/// A row of the table.
struct Finding {
    name: String,
    verdict: String,
    code: String,
}

impl Finding {
    fn parse(row: &str) -> Finding {
        let cells: Vec<String> = row.split('\t').map(str::to_owned).collect();
        let Ok([name, verdict, code, _version, _arguments]) = <[String; 5]>::try_from(cells) else {
            panic!("{TABLE}: {row:?} does not have the columns {COLUMNS:?}");
        };
        Finding { name, verdict, code }
    }

    fn history(&self) -> PathBuf {
        directory().join(format!("{}.jsonl", self.name))
    }

    fn exit_code(&self) -> i32 {
        match self.verdict.as_str() {
            "invalid" => 1,
            "unknown" => 2,
            other => panic!("{}: the verdict {other:?} is no finding", self.name),
        }
    }
}

fn directory() -> PathBuf {
    Path::new(ROOT).join("harness/tests/findings")
}

fn findings() -> Vec<Finding> {
    let table = fs::read_to_string(directory().join(TABLE)).unwrap();
    assert_eq!(table.lines().next(), Some(COLUMNS));
    table.lines().skip(1).map(Finding::parse).collect()
}

fn files(directory: &Path, extension: &str) -> BTreeSet<PathBuf> {
    let paths = fs::read_dir(directory)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    paths
        .filter(|path| path.extension().is_some_and(|found| found == extension))
        .collect()
}

#[test]
fn every_history_has_its_verdict_and_first_line() {
    let place = Place::new();
    let mut first_lines = String::new();
    for finding in findings() {
        let history = finding.history();
        let output = place.run(&["check", history.to_str().unwrap(), "--format", "json"]);
        let context = format!("{}: {}{}", finding.name, err(&output), out(&output));
        assert_eq!(output.status.code(), Some(finding.exit_code()), "{context}");
        let results: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!(results["reason"]["code"], finding.code, "{context}");
        let first_line = results["reason"]["sentence"].as_str().unwrap();
        first_lines += &format!("{}: {first_line}\n", finding.name);
    }
    insta::with_settings!({ snapshot_path => directory(), prepend_module_to_snapshot => false, omit_expression => true }, {
        insta::assert_snapshot!("first-lines", first_lines);
    });
}

#[test]
fn every_history_has_a_row_and_is_small() {
    let histories: BTreeSet<PathBuf> = findings().iter().map(Finding::history).collect();
    assert_eq!(files(&directory(), "jsonl"), histories);
    for history in histories {
        let bytes = fs::read(&history).unwrap().len();
        assert!(
            bytes <= HISTORY_BYTES_MAX,
            "{} has {bytes} bytes",
            history.display()
        );
    }
}

#[test]
fn every_planted_bug_has_a_history() {
    for bugs in [paxos_bugs(), minidb_bugs(), maelstrom_bugs()] {
        assert_has_rows(&bugs);
    }
}

#[test]
fn every_scenario_of_a_real_system_has_a_history() {
    let scenarios: Vec<String> = list("scenarios")
        .iter()
        .filter(|scenario| scenario["system"] != "paxos")
        .map(|scenario| scenario["name"].as_str().unwrap().to_owned())
        .filter(|name| !name.ends_with("-control"))
        .collect();
    assert_has_rows(&scenarios);
}

#[track_caller]
fn assert_has_rows(names: &[String]) {
    assert!(!names.is_empty(), "no names were found");
    let rows: BTreeSet<String> = findings().into_iter().map(|finding| finding.name).collect();
    let missing: Vec<&String> = names.iter().filter(|name| !rows.contains(*name)).collect();
    assert!(
        missing.is_empty(),
        "record {missing:?}: see harness/tests/findings/README.md"
    );
}

fn list(subject: &str) -> Vec<Value> {
    serde_json::from_slice(&Place::new().run(&["list", subject, "--format", "json"]).stdout).unwrap()
}

fn paxos_bugs() -> Vec<String> {
    let name = |bug: &Value| format!("paxos-{}", bug["name"].as_str().unwrap());
    list("bugs").iter().map(name).collect()
}

/// The names that the server accepts as its last argument.
fn minidb_bugs() -> Vec<String> {
    let source = fs::read_to_string(Path::new(ROOT).join("cluster/systems/minidb/server.py")).unwrap();
    let (_, rest) = source.split_once("EVENT_BUGS = (").unwrap();
    let (names, _) = rest.split_once("*EVENT_BUGS").unwrap();
    let quoted = names.split('"').skip(1).step_by(2);
    quoted
        .filter(|bug| *bug != "none")
        .map(|bug| format!("minidb-{bug}"))
        .collect()
}

/// Each example lists its bugs in its docstring, as `` `--bug NAME` ``.
fn maelstrom_bugs() -> Vec<String> {
    let mut names = Vec::new();
    for path in files(&Path::new(ROOT).join("cluster/systems/maelstrom"), "py") {
        let example = path.file_stem().unwrap().to_str().unwrap().replace('_', "-");
        for rest in fs::read_to_string(&path).unwrap().split("`--bug").skip(1) {
            let (bug, _) = rest.split_once('`').unwrap();
            names.push(format!("maelstrom-{example}-{}", bug.trim()));
        }
    }
    names
}

#[test]
fn no_recorded_failure_to_recover_passes_as_a_weak_test() {
    let place = Place::new();
    for finding in findings().iter().filter(|it| it.verdict == "unknown") {
        let text = place.expect(2, &format!("check {}", finding.history().display()));
        assert!(text.contains(" STALL ") || text.contains(" CRASH "), "{text}");
    }
}
