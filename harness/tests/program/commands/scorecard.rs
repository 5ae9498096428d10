//! `harness scorecard`: small real scorecards, the scenarios of its bugs, and cleanup after an early exit.

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;
use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};
use test_support::{FUSE, NAMESPACES, hunt, require};

const HARNESS: &str = env!("CARGO_BIN_EXE_harness");

fn scorecard(store: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new(HARNESS);
    command.arg("scorecard").args(arguments).arg("--store").arg(store);
    test_support::isolate(&mut command).stdin(Stdio::null());
    command
}

fn err(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

#[test]
#[ignore = "needs namespaces"]
fn soak_a_small_scorecard_finds_its_bugs_and_the_correct_system_is_clean() {
    require(&[NAMESPACES]);
    let place = tempfile::tempdir().unwrap();
    let store = place.path().join("store");
    let file = place.path().join("scorecard.json");
    let output = scorecard(
        &store,
        &[
            "--bugs",
            "refusals-counted,answer-own-value",
            "--seeds",
            "2",
            "--seed",
            "5",
        ],
    )
    .args([
        "--schedules",
        "none",
        "--time-limit",
        "5",
        "--rate",
        "300",
        "--jobs",
        "2",
        "--format",
        "json",
        "--output",
    ])
    .arg(&file)
    .output()
    .unwrap();
    assert_eq!(output.status.code(), Some(0), "{}", err(&output));
    assert!(output.stdout.is_empty(), "--output takes it");
    let found: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    let schema = Command::new(HARNESS)
        .args(["schema", "scorecard"])
        .output()
        .unwrap();
    let schema: Value = serde_json::from_slice(&schema.stdout).unwrap();
    let validator = test_support::Validator::new(&schema);
    let problems: Vec<String> = validator.iter_errors(&found).collect();
    assert!(problems.is_empty(), "{problems:?}");

    assert_eq!(
        (&found["complete"], &found["exit_code"]),
        (&true.into(), &0.into())
    );
    let scores = found["scores"].as_array().unwrap();
    let numbers = |score: &Value| ["runs", "found", "valid"].map(|field| score[field].as_u64().unwrap());
    assert_eq!(scores[0]["bug"], Value::Null);
    assert_eq!(
        numbers(&scores[0]),
        [2, 0, 2],
        "the correct system is clean: {found:#}"
    );
    for score in &scores[1..] {
        assert_eq!(numbers(score), [2, 2, 0], "{score:#}");
        assert_eq!(score["faults"]["none"], 2);
        let (median, worst) = (
            score["time_s"]["median"].as_f64(),
            score["time_s"]["worst"].as_f64(),
        );
        assert!(median <= worst && worst < Some(10.0), "{score:#}");
        assert!(score["operations"]["median"].as_f64() > Some(1.0), "{score:#}");
    }
    let runs = found["runs"].as_array().unwrap();
    assert_eq!(runs.len(), 6);
    assert!(
        runs.iter().any(|run| run["kind"] == "decree.two-decisions"),
        "{found:#}"
    );
    // Only the quickest run of each bug is kept.
    let kept: Vec<&str> = runs.iter().filter_map(|run| run["directory"].as_str()).collect();
    assert_eq!(kept.len(), 2, "{kept:?}");
    for directory in kept {
        assert!(Path::new(directory).join("report.html").is_file(), "{directory}");
    }
    let directory = store.join("scorecards").join(found["id"].as_str().unwrap());
    let stored: Value = serde_json::from_slice(&fs::read(directory.join("scorecard.json")).unwrap()).unwrap();
    assert_eq!(stored, found);
    assert!(
        fs::read_to_string(directory.join("scorecard.md"))
            .unwrap()
            .contains("| `refusals-counted` | 2/2")
    );
    assert_eq!(
        fs::read_dir(&directory).unwrap().count(),
        4,
        "two bugs and two documents"
    );
    assert!(
        err(&output).contains("[6/6] "),
        "a line for each run: {}",
        err(&output)
    );
}

#[test]
#[ignore = "needs namespaces"]
fn soak_each_bug_gets_its_scenario_and_the_correct_system_gets_all_in_turn() {
    require(&[NAMESPACES]);
    let place = tempfile::tempdir().unwrap();
    let store = place.path().join("store");
    let bugs = "skip-phase-1,learn-from-one-accept";
    let output = scorecard(&store, &["--bugs", bugs, "--seeds", "2", "--seed", "5"])
        .args([
            "--schedules",
            "scenario",
            "--time-limit",
            "5",
            "--rate",
            "100",
            "--jobs",
            "2",
        ])
        .args(["--format", "json"])
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(0), "{}", err(&output));
    let found: Value = serde_json::from_slice(&output.stdout).unwrap();
    // Whether so short a run finds the bug is a matter of luck; the next test retries until it does.
    let of = |bug: Option<&str>| {
        let runs = found["runs"].as_array().unwrap().iter();
        let mut scenarios: Vec<(u64, &str)> = runs
            .filter(|run| run["bug"].as_str() == bug)
            .map(|run| {
                let words = run["command"].as_array().unwrap();
                let place = words.iter().position(|word| word == "--schedule").unwrap();
                let scenario = words[place + 1].as_str().unwrap();
                assert!(bug.is_some() || run["found"] == false, "{run:#}");
                (run["seed"].as_u64().unwrap(), scenario)
            })
            .collect();
        scenarios.sort_unstable();
        scenarios
    };
    let (contended, learned) = ("q2-contended", "l-first-accept");
    assert_eq!(of(None), [(5, contended), (6, learned)]);
    assert_eq!(of(Some("skip-phase-1")), [(5, contended), (6, contended)]);
    assert_eq!(of(Some("learn-from-one-accept")), [(5, learned), (6, learned)]);
}

/// Some scenarios depend on milliseconds, so this test is in a binary where it soon has the machine to
/// itself. It looks for the first bug of each scenario, or for all bugs with `SCENARIO_BUGS=9`.
#[test]
#[ignore = "needs namespaces, FUSE, luck"]
fn soak_every_scenario_finds_its_bug() {
    require(&[NAMESPACES, FUSE]);
    let bugs_max = std::env::var("SCENARIO_BUGS").map_or(1, |count| count.parse().unwrap());
    let harness = |arguments: &str| {
        let (mut command, place) = (Command::new(HARNESS), tempfile::tempdir().unwrap());
        command.args(arguments.split(' ')).current_dir(place.path());
        command.stdin(Stdio::null()).output().unwrap()
    };
    let scenarios: Vec<Value> =
        serde_json::from_slice(&harness("list scenarios --format json").stdout).unwrap();
    for scenario in scenarios.iter().filter(|scenario| scenario["system"] == "paxos") {
        let name = scenario["name"].as_str().unwrap();
        for bug in scenario["bugs"].as_str().unwrap().split(' ').take(bugs_max) {
            // This bug is safe but makes no progress, which the evidence rules report as unknown.
            let expected = if bug == "need-all-acceptors" { 2 } else { 1 };
            let test = format!("test --schedule {name} --bug {bug} --fail-fast --time-limit 30 --rate 1500");
            hunt(&test, 12, |seed| {
                let output = harness(&format!("{test} --seed {seed}"));
                output.status.code() == Some(expected)
                    && (expected == 1 || String::from_utf8_lossy(&output.stdout).contains("up and connected"))
            });
        }
    }
}

#[test]
fn typos_are_refused_with_a_suggestion_and_254() {
    let place = tempfile::tempdir().unwrap();
    let store = place.path().join("store");
    let refused = |arguments: &[&str], words: &str| {
        let output = scorecard(&store, arguments).output().unwrap();
        assert_eq!(output.status.code(), Some(254), "{arguments:?}: {}", err(&output));
        assert!(err(&output).contains(words), "{arguments:?}: {}", err(&output));
    };
    refused(
        &["--bugs", "own-value"],
        "unknown bug `own-value`: did you mean `own-value-always`?",
    );
    refused(&["--schedules", "clasic"], "'classic'");
    refused(&["--schedules", "own"], "--schedules own needs --nemesis");
    refused(&["--nemesis", "partiton"], "did you mean `partition`?");
    refused(&["--seeds", "0"], "--seeds");
    refused(
        &["--nemesis", "partition:bridge", "--node-count", "2"],
        "needs at least 3 nodes",
    );
    refused(&["--output", "/nowhere/at/all"], "--output /nowhere/at/all");
    assert!(!store.exists(), "nothing was started");
}

/// Starts a scorecard of long runs, and waits until its first run has ended and later runs are in progress.
fn start_long_scorecard(store: &Path) -> Child {
    let mut child = scorecard(
        store,
        &[
            "--bugs",
            "own-value-always,forget-accepted-on-restart",
            "--seeds",
            "1",
        ],
    )
    .args([
        "--nemesis",
        "none",
        "--schedules",
        "none,own",
        "--time-limit",
        "4",
        "--progress",
        "lines",
    ])
    .args(["--jobs", "2", "--rate", "50"])
    .stdout(Stdio::piped())
    .stderr(Stdio::piped())
    .spawn()
    .unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().contains("[1/6] ")));
    // Drain the rest, so that the pipe stays open.
    std::thread::spawn(move || lines.count());
    let deadline = Instant::now() + Duration::from_secs(60);
    while runs_of(child.id()).is_empty() {
        assert!(Instant::now() < deadline, "no run goes on");
        std::thread::sleep(Duration::from_millis(20));
    }
    child
}

/// The processes that a scorecard started, and their forks, which have its process ID after `--die-with`.
fn runs_of(scorecard: u32) -> Vec<String> {
    let named = format!("--die-with\0{scorecard}\0");
    let processes = fs::read_dir("/proc").unwrap().flatten();
    let lines = processes.filter_map(|process| fs::read_to_string(process.path().join("cmdline")).ok());
    lines.filter(|line| line.contains(&named)).collect()
}

fn all_gone(scorecard: u32) {
    let deadline = Instant::now() + Duration::from_secs(60);
    while !runs_of(scorecard).is_empty() {
        assert!(Instant::now() < deadline, "left behind: {:?}", runs_of(scorecard));
        std::thread::sleep(Duration::from_millis(20));
    }
}

#[test]
#[ignore = "needs namespaces"]
fn ctrl_c_stops_the_runs_and_shows_partial_results() {
    require(&[NAMESPACES]);
    let place = tempfile::tempdir().unwrap();
    let child = start_long_scorecard(place.path());
    let id = child.id();
    kill(Pid::from_raw(id as i32), Signal::SIGINT).unwrap();
    let output = child.wait_with_output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(130), "{text}");
    assert!(
        text.contains("stopped after ") && text.contains("(correct system)"),
        "{text}"
    );
    assert_eq!(runs_of(id), Vec::<String>::new(), "they were waited for");
}

#[test]
#[ignore = "needs namespaces"]
fn no_run_outlives_a_scorecard_that_is_killed() {
    require(&[NAMESPACES]);
    let place = tempfile::tempdir().unwrap();
    let mut child = start_long_scorecard(place.path());
    let id = child.id();
    child.kill().unwrap();
    child.wait().unwrap();
    all_gone(id);
}
