//! Small real scorecards, the scenarios of its bugs, and cleanup after an early exit.

use crate::{err, eventually, measure, processes_with};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;
use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use test_support::{NAMESPACES, require};

fn scorecard(store: &Path, arguments: &str) -> Command {
    measure("scorecard", store, &Vec::from_iter(arguments.split(' ')))
}

#[test]
#[ignore = "needs namespaces"]
fn soak_a_small_scorecard_finds_its_bugs_and_the_correct_system_is_clean() {
    require(&[NAMESPACES]);
    let place = tempfile::tempdir().unwrap();
    let store = place.path().join("store");
    let arguments = "--bugs refusals-counted,answer-own-value --seeds 2 --seed 5 --schedules none --time-limit 5 --jobs 2 \
                     --format json -- --rate 300";
    let output = scorecard(&store, arguments).output().unwrap();
    assert_eq!(output.status.code(), Some(0), "{}", err(&output));
    let found: Value = serde_json::from_slice(&output.stdout).unwrap();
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
    let arguments = "--bugs skip-phase-1,learn-from-one-accept --seeds 2 --seed 5 --schedules scenario --time-limit 5 \
                     --jobs 2 --format json -- --rate 100";
    let output = scorecard(&store, arguments).output().unwrap();
    assert_eq!(output.status.code(), Some(0), "{}", err(&output));
    let found: Value = serde_json::from_slice(&output.stdout).unwrap();
    // Whether so short a run finds the bug is a matter of luck.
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

#[test]
fn typos_are_refused_with_a_suggestion_and_254() {
    let place = tempfile::tempdir().unwrap();
    let store = place.path().join("store");
    let refused = |arguments: &str, words: &str| {
        let output = scorecard(&store, arguments).output().unwrap();
        assert_eq!(output.status.code(), Some(254), "{arguments}: {}", err(&output));
        assert!(err(&output).contains(words), "{arguments}: {}", err(&output));
    };
    refused("--bugs own-value", "unknown bug");
    refused("--schedules clasic", "'classic'");
    refused("--schedules own", "--schedules own needs --nemesis");
    refused("--seeds 0", "--seeds");
    assert!(!store.exists(), "nothing was started");
    refused("--nemesis partiton", "did you mean `partition`?");
    refused(
        "--nemesis partition:bridge -- --node-count 2",
        "needs at least 3 nodes",
    );
}

/// Starts a scorecard of long runs, and waits until its first run has ended and later runs are in progress.
fn start_long_scorecard(store: &Path) -> Child {
    let arguments = "--bugs own-value-always,forget-accepted-on-restart --seeds 1 --nemesis none --schedules none,own \
                     --time-limit 4 --jobs 2 -- --rate 50";
    let mut child = scorecard(store, arguments)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().contains("[1/6] ")));
    // Drain the rest, so that the pipe stays open.
    std::thread::spawn(move || lines.count());
    eventually("a run goes on", || !runs_in(store).is_empty());
    child
}

/// The processes that a scorecard started, and their forks.
fn runs_in(store: &Path) -> Vec<String> {
    processes_with("--fail-fast", store)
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
    assert_eq!(
        runs_in(place.path()),
        Vec::<String>::new(),
        "they were waited for"
    );
}

#[test]
#[ignore = "needs namespaces"]
fn no_run_outlives_a_scorecard_that_is_killed() {
    require(&[NAMESPACES]);
    let place = tempfile::tempdir().unwrap();
    let mut child = start_long_scorecard(place.path());
    child.kill().unwrap();
    child.wait().unwrap();
    eventually("no run is left", || runs_in(place.path()).is_empty());
}
