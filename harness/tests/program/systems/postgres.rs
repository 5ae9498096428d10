//! Debian's PostgreSQL through its built-in SQL descriptor: the primary is linearizable, and a hot standby is
//! stale.

use crate::place::{Place, assert_valid_history, err, hunt_violation};
use serde_json::Value;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use test_support::{NAMESPACES, POSTGRES, require};

fn run_test(place: &Place, more: &str) -> (Option<i32>, Value) {
    let arguments =
        "test postgres --node-count 2 --rate 300 --concurrency 4n --nemesis none --seed 31 --progress none";
    let arguments: Vec<&str> = arguments.split(' ').chain(more.split(' ')).collect();
    place.run_test(&arguments)
}

#[test]
#[ignore = "needs namespaces, PostgreSQL"]
fn the_primary_of_postgres_is_linearizable() {
    require(&[NAMESPACES, POSTGRES]);
    let place = Place::new();
    let (_, results) = run_test(&place, "--workload cas-register --op-limit 600");
    assert_valid_history(&results, &["read", "write", "cas"]);
    let version = results["system"]["version"].as_str().unwrap_or_default();
    assert!(version.starts_with("postgres (PostgreSQL) "), "{version}");
    // The standby refuses writes, with an error code.
    let history = place.read("history.jsonl");
    assert!(history.contains("25006: cannot execute"), "{results}");
}

#[test]
#[ignore = "needs namespaces, PostgreSQL, luck"]
fn soak_the_standby_of_postgres_is_behind() {
    require(&[NAMESPACES, POSTGRES]);
    let place = Place::new();
    hunt_violation(
        6,
        "--workload register/standby --rate 1000 --time-limit 20 --fail-fast",
        |it| run_test(&place, it),
    );
}

#[test]
#[ignore = "needs namespaces, PostgreSQL"]
fn soak_write_skew_is_found_in_postgres_unless_transactions_are_serializable() {
    require(&[NAMESPACES, POSTGRES]);
    let place = Place::new();
    let options = "test postgres --node-count 1 --concurrency 12 --rate 1000 --nemesis none --seed 31 --progress none \
                   --workload txn";
    let run_test = |more: &str| {
        let arguments: Vec<&str> = options.split_whitespace().chain(more.split(' ')).collect();
        place.run_test(&arguments)
    };
    let (_, results) = run_test("--time-limit 3");
    assert_valid_history(&results, &["txn"]);
    assert_eq!(results["isolation"]["level"], "serializable");
    let weaker = "--set isolation=repeatable-read --isolation serializable --time-limit 20 --fail-fast";
    let (code, results) = run_test(weaker);
    assert_eq!(code, Some(1), "{results}");
    let broken = &results["isolation"]["weakest_broken"];
    assert_eq!(*broken, serde_json::json!(["repeatable-read"]), "{results}");
}

#[test]
fn an_unknown_setting_is_refused_with_the_known_settings() {
    let place = Place::new();
    let output = place.run(&["test", "postgres", "--set", "isolaton=read-committed"]);
    assert_eq!(output.status.code(), Some(254), "{}", err(&output));
    let words = "expected one of damaged_lock_file isolation synchronous_commit synchronous_standby_names";
    assert!(err(&output).contains(words), "{}", err(&output));
}

#[test]
#[ignore = "needs namespaces, PostgreSQL"]
fn soak_the_first_postgres_on_the_path_is_tested() {
    require(&[NAMESPACES, POSTGRES]);
    let place = Place::new();
    for program in ["postgres", "initdb"] {
        let path = place.write(program, &format!("#!/bin/sh\necho another {program} >&2\n"));
        std::fs::set_permissions(path, Permissions::from_mode(0o755)).unwrap();
    }
    let mut command = place.command(&["test", "postgres", "--node-count", "1"]);
    let path = format!("{}:/usr/bin:/bin", place.directory.path().display());
    let output = command.env("PATH", path).output().unwrap();
    assert_eq!(output.status.code(), Some(255), "{}", err(&output));
    assert!(place.read("nodes/n1/stderr.log").contains("another postgres"));
}
