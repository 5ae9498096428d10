//! etcd through its built-in descriptor: valid where it promises linearizability, and invalid elsewhere.

use crate::place::{Place, assert_valid_history, err, out, two_at_a_time};
use serde_json::Value;
use test_support::{ETCD, NAMESPACES, hunt, require};

const LOAD: [&str; 8] = [
    "--node-count",
    "3",
    "--rate",
    "300",
    "--seed",
    "31",
    "--progress",
    "none",
];

#[test]
#[ignore = "needs namespaces, etcd"]
fn soak_etcd_is_linearizable_under_partitions_and_kills() {
    require(&[NAMESPACES, ETCD]);
    let place = Place::new();
    // Elections take longer than the default fault duration.
    let what =
        "test etcd --workload cas-register --nemesis partition,kill --nemesis-interval 1s --time-limit 8";
    let arguments: Vec<&str> = what.split(' ').chain(LOAD).collect();
    place.run_test(&arguments);
    assert_valid_history(&place.results(), &["read", "write", "cas"]);
}

#[test]
#[ignore = "needs namespaces, etcd"]
fn soak_etcd_is_linearizable_under_membership_changes() {
    change_members("switch");
}

#[test]
#[ignore = "needs namespaces, etcd"]
fn soak_the_proxy_has_membership_changes_too() {
    change_members("proxy");
}

fn change_members(network: &str) {
    require(&[NAMESPACES, ETCD]);
    let place = Place::new();
    let what = format!(
        "test etcd --network {network} --nemesis member --time-limit 15 --rate 100 --seed 5 --progress none --evidence relaxed"
    );
    let output = place.run(&what.split(' ').collect::<Vec<_>>());
    let output_text = format!("{}{}", out(&output), err(&output));
    assert_eq!(output.status.code(), Some(0), "{output_text}");
    let results = place.results();
    assert_valid_history(&results, &["read", "write"]);
    let faults = results["faults"].as_array().unwrap();
    let done: Vec<_> = faults
        .iter()
        .filter(|fault| fault["started_s"].is_f64())
        .collect();
    assert!(
        !done.is_empty() && done.iter().all(|fault| fault["confirmed"] == true),
        "{faults:?}"
    );
    // The evidence shows the removal, the new member, and that the node responds again.
    let history = place.read("history.jsonl");
    for words in ["members, without id ", " with id ", "answering after"] {
        assert!(history.contains(words), "{words}");
    }
    let exits = history.lines().filter(|line| line.contains(r#""exit""#)).count();
    assert_eq!(exits, 0, "who is no member any more may leave");
}

#[test]
#[ignore = "needs namespaces, etcd, luck"]
fn soak_reads_that_etcd_calls_serializable_are_found_stale() {
    require(&[NAMESPACES, ETCD]);
    let place = Place::new();
    let what = "test etcd --workload register/serializable --nemesis partition --time-limit 30 --fail-fast";
    place.hunt(4, &format!("{what} {}", LOAD.join(" ")));
    let violation = &place.results()["violations"][0];
    assert_eq!(violation["shrink"]["verified"], true, "{violation}");
}

#[test]
#[ignore = "needs namespaces, etcd, luck"]
fn soak_etcd_20418_causes_a_stale_read() {
    require(&[NAMESPACES, ETCD]);
    let found = Place::new().hunt(8, "test etcd --schedule etcd-20418 --time-limit 16 --fail-fast");
    assert_eq!(found["run"]["scenario"]["name"], "etcd-20418");
}

#[test]
#[ignore = "needs namespaces, etcd"]
fn soak_the_control_of_etcd_20418_has_no_stale_read() {
    require(&[NAMESPACES, ETCD]);
    let place = Place::new();
    let (_, control) = place.run_test(&[
        "test",
        "etcd",
        "--schedule",
        "etcd-20418-control",
        "--time-limit",
        "6",
    ]);
    assert_valid_history(&control, &["read", "write"]);
    let faults = control["faults"].as_array().unwrap();
    let has_late_answers = |fault: &Value| fault["id"] == 1 && fault["confirmed"] == true;
    assert!(faults.iter().any(has_late_answers), "{faults:?}");
}

/// etcd's workloads besides registers, each with its functions.
const OBJECTS: [(&str, &[&str]); 10] = [
    ("multi-key", &["txn"]),
    ("txn", &["txn"]),
    ("long-fork", &["txn"]),
    ("guarded", &["write", "read"]),
    ("set", &["add", "remove", "read"]),
    ("append", &["append", "read"]),
    ("counter", &["add", "read"]),
    ("lock", &["acquire", "release"]),
    ("fenced-lock", &["acquire", "release"]),
    ("unique-ids", &["generate"]),
];

#[test]
#[ignore = "needs namespaces, etcd"]
fn soak_etcd_is_valid_for_all_its_workloads() {
    require(&[NAMESPACES, ETCD]);
    two_at_a_time(OBJECTS, |(workload, functions)| {
        let place = Place::new();
        // The other tests have several members.
        let what = "test etcd --nemesis kill --time-limit 5 --evidence relaxed --node-count 1 --rate 200 --seed 31 \
                    --progress none --workload";
        let arguments: Vec<&str> = what.split(' ').chain([workload]).collect();
        place.run_test(&arguments);
        assert_valid_history(&place.results(), functions);
    });
}

#[test]
#[ignore = "needs namespaces, etcd, luck"]
fn soak_faults_hit_the_leader_of_etcd() {
    require(&[NAMESPACES, ETCD]);
    let place = Place::new();
    // The faults are far enough apart for an election in between.
    let whom = r#"{"faults": [
        {"id": 1, "start_ms": 1000, "end_ms": 2500, "fault": {"kind": "partition", "shape": "primary",
         "sides": [["primary"], ["others"]], "cut": [["primary", "others"], ["others", "primary"]]}},
        {"id": 2, "start_ms": 6500, "end_ms": 7000, "fault": {"kind": "kill", "nodes": ["primary"]}}]}"#;
    let whom = place.write("primary.json", whom);
    let what = "test etcd --workload register --time-limit 10 --schedule";
    let arguments: Vec<&str> = what.split(' ').chain([whom.as_str()]).chain(LOAD).collect();
    // On a busy machine an election may take too long.
    hunt("faults of the leader", 5, |_| {
        let (_, results) = place.run_test(&arguments);
        assert_valid_history(&results, &["read", "write"]);
        let mut faults = results["faults"].as_array().unwrap().iter();
        faults.all(|fault| fault["confirmed"] == true)
    });
    let results = place.results();
    let faults = results["faults"].as_array().unwrap();
    let kinds: Vec<&Value> = faults.iter().map(|fault| &fault["kind"]).collect();
    assert_eq!(kinds, ["partition", "kill"]);
    for fault in faults {
        let evidence = fault["evidence"][0].as_str().unwrap();
        assert!(evidence.contains("claims to be the primary"), "{evidence}");
    }
    let claims = results["primary"]["claims"].as_array().unwrap();
    assert!(!claims.is_empty(), "the harness knows who leads");
}

#[test]
fn a_missing_program_is_reported_with_its_option() {
    let place = Place::new();
    let output = place.run(&["test", "etcd", "--program", "./nowhere/etcd"]);
    assert_eq!(output.status.code(), Some(254));
    assert!(
        err(&output).contains("--program ./nowhere/etcd"),
        "{}",
        err(&output)
    );
    let output = place.run(&["test", "etcd", "--program", "/"]);
    assert!(
        err(&output).contains("--program /: not a file"),
        "{}",
        err(&output)
    );
}
