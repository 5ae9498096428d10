//! Short real benchmarks of nodes and of the checker, invalid arguments, and cleanup after
//! an early exit.

use crate::{err, eventually, measure, processes_with};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;
use std::fs;
use std::path::Path;
use test_support::{ETCD, require};

fn processes_of(place: &Path) -> Vec<String> {
    processes_with("--data", place)
}

#[test]
fn a_short_bench_measures_and_leaves_nothing_behind() {
    let place = tempfile::tempdir().unwrap();
    let store = place.path().join("store");
    let arguments = "--node-count 3 --clients 8 --time-limit 1 --warm-up 200ms --format json";
    let output = measure("nodes", &store, &arguments.split(' ').collect::<Vec<_>>())
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(0), "{}", err(&output));
    let found: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert!(!found["file_system"]["kind"].as_str().unwrap().is_empty());
    assert_eq!(found["clients"], 8);
    let measured = found["measurements"].as_array().unwrap();
    assert_eq!(measured.len(), 1, "one number of nodes, one turn: {found:#}");
    let measured = &measured[0];
    let number = |path: &str| {
        let found = measured.pointer(path).and_then(Value::as_f64);
        found.unwrap_or_else(|| panic!("{path}: {measured:#}"))
    };
    assert_eq!(measured["system"], "paxos");
    // Requests time out if the machine stalls.
    assert!(number("/errors") < number("/decrees"), "{measured:#}");
    assert!((number("/decrees") / number("/time_s") / number("/decrees_per_s") - 1.0).abs() < 1e-6);
    let latencies = ["p50", "p90", "p99", "max"].map(|part| number(&format!("/latency_ms/{part}")));
    assert!(latencies[0] > 0.0 && latencies.is_sorted(), "{latencies:?}");
    for path in [
        "/log/syncs_per_decree",
        "/log/bytes_per_sync",
        "/log/sync_ms",
        "/disk/alone_per_s",
        "/disk/side_by_side_per_s",
        "/processor/nodes_us_per_decree",
        "/limits/sync_decrees_per_s",
        "/limits/sync_ratio",
        "/limits/processor_ratio",
    ] {
        assert!(number(path) > 0.0, "{path}: {measured:#}");
    }
    assert_eq!(fs::read_dir(&store).unwrap().count(), 0, "the data is gone");
    assert_eq!(processes_of(place.path()), Vec::<String>::new());
}

#[test]
fn invalid_arguments_exit_with_254() {
    let place = tempfile::tempdir().unwrap();
    let store = place.path().join("store");
    let refused = |arguments: &[&str], words: &str| {
        let output = measure("nodes", &store, arguments).output().unwrap();
        assert_eq!(output.status.code(), Some(254), "{arguments:?}: {}", err(&output));
        assert!(err(&output).contains(words), "{arguments:?}: {}", err(&output));
    };
    refused(&["--clients", "0"], "0 is not in 1..=1000");
    refused(&["paxo"], "a similar value exists: 'paxos'");
    refused(&["--node-count", "0"], "0 is not in 1..=15");
    refused(&["--time-limit", "0"], "must be greater than zero");
    refused(&["--against", "paxos"], "paxos cannot be compared with itself");
    assert!(!store.exists(), "nothing was started");
}

#[test]
fn a_missing_program_is_reported_with_install_instructions() {
    let place = tempfile::tempdir().unwrap();
    let output = measure("nodes", place.path(), &["--against", "etcd"])
        .env("PATH", place.path())
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(255), "{}", err(&output));
    assert!(
        err(&output).contains("apt-get install etcd-server"),
        "{}",
        err(&output)
    );
}

#[test]
fn no_node_outlives_a_bench_that_is_stopped_or_killed() {
    for (signal, code) in [
        (Signal::SIGINT, Some(130)),
        (Signal::SIGTERM, Some(143)),
        (Signal::SIGKILL, None),
    ] {
        let place = tempfile::tempdir().unwrap();
        let mut child = measure(
            "nodes",
            place.path(),
            &["--node-count", "3", "--time-limit", "60"],
        )
        .stdout(std::process::Stdio::null())
        .stderr(std::process::Stdio::null())
        .spawn()
        .unwrap();
        eventually("three nodes run", || processes_of(place.path()).len() == 3);
        kill(Pid::from_raw(i32::try_from(child.id()).unwrap()), signal).unwrap();
        assert_eq!(child.wait().unwrap().code(), code, "{signal}");
        eventually("no node is left", || processes_of(place.path()).is_empty());
        if code.is_some() {
            assert_eq!(
                fs::read_dir(place.path()).unwrap().count(),
                0,
                "{signal}: the data is gone"
            );
        }
    }
}

#[test]
#[ignore = "needs etcd"]
fn soak_etcd_and_paxos_are_measured_in_turn() {
    require(&[ETCD]);
    let place = tempfile::tempdir().unwrap();
    let arguments = "--node-count 3 --clients 8 --time-limit 500ms --warm-up 200ms --rounds 1 --against etcd --format json";
    let output = measure("nodes", place.path(), &arguments.split(' ').collect::<Vec<_>>())
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(0), "{}", err(&output));
    let found: Value = serde_json::from_slice(&output.stdout).unwrap();
    let compared = &found["comparisons"][0];
    assert_eq!(
        (&compared["system"], &compared["against"]),
        (&"paxos".into(), &"etcd".into())
    );
    assert_eq!(compared["ratios"].as_array().map(Vec::len), Some(1));
    assert!(compared["median"].as_f64() > Some(0.0), "{found:#}");
}

/// The JSON output of `measure checker` with these arguments. Asserts that no histories are left
/// behind.
fn bench_checker(arguments: &str) -> Value {
    let place = tempfile::tempdir().unwrap();
    let arguments = format!("{arguments} --format json");
    let output = measure("checker", place.path(), &arguments.split(' ').collect::<Vec<_>>())
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(0), "{}", err(&output));
    let left = fs::read_dir(place.path()).unwrap().count();
    assert_eq!(left, 0, "the histories are gone");
    serde_json::from_slice(&output.stdout).unwrap()
}

#[test]
fn a_quick_bench_has_short_histories() {
    let found = bench_checker("--quick --only decree-5p-0u-wrong");
    let cases = found["cases"].as_array().unwrap();
    assert_eq!(cases.len(), 2, "{found:#}");
    assert_eq!(cases[0]["events"], 20_000, "{found:#}");
}

#[test]
#[ignore = "needs a long run"]
fn soak_the_checker_finds_the_known_verdict_of_every_case() {
    // A benchmark uses one processor, so the cases are split by their number of clients.
    std::thread::scope(|scope| {
        for clients in ["-5p-", "-20p-", "-50p-"] {
            scope.spawn(|| assert_known_verdicts(clients));
        }
    });
}

fn assert_known_verdicts(only: &str) {
    // Half of --quick, because generating the events takes most of the time. In histories of less than 4,000 operations, the
    // search for weaker consistency models takes 2 s for each violation.
    const EVENTS: u64 = 10_000;
    let found = bench_checker(&format!("--events {EVENTS} --only={only}"));
    let cases = found["cases"].as_array().unwrap();
    assert_eq!(found["failures"], serde_json::json!([]));
    let mut expected = Vec::new();
    for case in cases {
        assert_eq!(case["verdict"], case["expected"], "{case:#}");
        expected.push(case["expected"].as_str().unwrap());
        assert_eq!(
            case["sentence"].is_string(),
            case["verdict"] == "invalid",
            "{case:#}"
        );
        // A streamed check stops reading at the first violation.
        let is_streamed = case["name"].as_str().unwrap().ends_with("-streamed");
        if !is_streamed || case["verdict"] == "valid" {
            assert_eq!(case["events"], EVENTS, "{case:#}");
        }
        assert_eq!(case["read_s"] == 0.0, is_streamed, "{case:#}");
        for figure in ["newlines_s", "decode_s", "check_s", "ratio", "peak_bytes"] {
            assert!(case[figure].as_f64() > Some(0.0), "{figure}: {case:#}");
        }
    }
    assert!(
        expected.contains(&"valid") && expected.contains(&"invalid"),
        "{expected:?}"
    );
}

#[test]
fn a_check_that_reaches_its_limit_is_unknown_and_no_defect() {
    let place = tempfile::tempdir().unwrap();
    let arguments = "--events 20000 --only register-five-50p-0u --checker-memory 1 --format markdown";
    let output = measure("checker", place.path(), &arguments.split(' ').collect::<Vec<_>>())
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(0), "{}", err(&output));
    let row = text
        .lines()
        .find(|line| line.starts_with("| register-five-50p-0u "));
    assert!(row.is_some_and(|row| row.contains("| unknown |")), "{text}");
}

#[test]
fn invalid_checker_arguments_exit_with_254() {
    let place = tempfile::tempdir().unwrap();
    let store = place.path().join("store");
    for (arguments, words) in [
        ("--events 10", "10 is not in 1000..=20000000"),
        ("--only heap", "no matching case; names such as decree-5p-0u"),
        ("--checker-memory lots", "invalid value 'lots'"),
        ("--node-count 3", "unexpected argument '--node-count'"),
    ] {
        let output = measure("checker", &store, &arguments.split(' ').collect::<Vec<_>>())
            .output()
            .unwrap();
        assert_eq!(output.status.code(), Some(254), "{arguments}: {}", err(&output));
        assert!(err(&output).contains(words), "{arguments}: {}", err(&output));
    }
    assert!(!store.exists(), "nothing was started");
}
