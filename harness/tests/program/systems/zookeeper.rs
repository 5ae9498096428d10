//! Debian's ZooKeeper through its built-in descriptor and client program: reads after `sync` are
//! linearizable, and local reads are stale.

use crate::place::{Place, assert_valid_history, err, hunt_violation};
use serde_json::Value;
use test_support::{NAMESPACES, PYTHON, ZOOKEEPER, require};

fn run_test(place: &Place, more: &str) -> (Option<i32>, Value) {
    let arguments = "test zookeeper --node-count 3 --concurrency 2n --rate 300 --seed 31 --progress none";
    let arguments: Vec<&str> = arguments.split(' ').chain(more.split(' ')).collect();
    place.run_test(&arguments)
}

#[test]
#[ignore = "needs namespaces, ZooKeeper, Python"]
fn soak_zookeeper_is_linearizable_with_sync_before_reads() {
    require(&[NAMESPACES, ZOOKEEPER, PYTHON]);
    for (workload, functions, nemesis) in [
        ("cas-register", &["read", "write", "cas"][..], "partition"),
        ("unique-ids", &["generate"], "partition:primary"),
    ] {
        let place = Place::new();
        let (_, results) = run_test(
            &place,
            &format!(
                "--nemesis {nemesis} --nemesis-interval 2s --time-limit 6 --ops-per-key 60 --workload {workload}"
            ),
        );
        assert_valid_history(&results, functions);
        // The run keeps a copy of the client program.
        assert!(place.read("system/zookeeper/client.py").contains("SYNC"));
        let version = results["system"]["version"].as_str().unwrap_or_default();
        assert!(version.starts_with("Apache ZooKeeper, version 3."), "{version}");
        // The leader was found.
        let output_text = place.read("history.jsonl");
        assert_eq!(
            output_text.contains("claims to be the primary"),
            nemesis != "partition",
            "{results}"
        );
    }
}

#[test]
#[ignore = "needs namespaces, ZooKeeper, Python, luck"]
fn soak_local_reads_of_zookeeper_are_stale() {
    require(&[NAMESPACES, ZOOKEEPER, PYTHON]);
    let place = Place::new();
    // Followers receive writes late.
    let results = hunt_violation(
        4,
        "--workload register/local --nemesis packet:delay --time-limit 120 --fail-fast",
        |it| run_test(&place, it),
    );
    assert_eq!(results["violations"][0]["shrink"]["verified"], true);
}

#[test]
fn a_missing_file_is_reported_with_install_instructions() {
    let place = Place::new();
    let descriptor = place.write(
        "jar.toml",
        r#"
name = "jar"
description = "a system in a file that is not there"
install = "apt-get install zookeeper"
needs = ["/nowhere/zookeeper.jar"]
[node]
command = ["sh", "{data}"]
[node.ready]
port = 2181
send = "srvr"
contains = "Mode: "
[workload.register]
client = ["python3"]
"#,
    );
    let output = place.run(&["test", &descriptor]);
    assert_eq!(output.status.code(), Some(254));
    let said = err(&output);
    assert!(
        said.contains(
            "jar needs /nowhere/zookeeper.jar, which does not exist; install it: apt-get install zookeeper"
        ),
        "{said}"
    );
}

#[test]
#[ignore = "needs namespaces, ZooKeeper, Python"]
fn soak_the_search_changes_the_leader_of_zookeeper() {
    require(&[NAMESPACES, ZOOKEEPER, PYTHON]);
    let place = Place::new();
    let test =
        "test zookeeper --node-count 3 --workload register/writes --steps only --nemesis partition --jobs 1";
    place.expect(
        0,
        &format!("{test} --round-limit 4 --time-limit 20m --evidence off --seed 1"),
    );
    let search = &place.results()["search"]["log"];
    assert!(search["leader_changes"].as_u64() >= Some(5), "{search}");
}

#[test]
#[ignore = "needs namespaces, ZooKeeper, Python"]
fn soak_a_member_of_zookeeper_is_replaced() {
    require(&[NAMESPACES, ZOOKEEPER, PYTHON]);
    let place = Place::new();
    let faults =
        r#"{"faults": [{"start_ms": 1000, "end_ms": 2000, "fault": {"kind": "member", "nodes": ["n3"]}}]}"#;
    let file = place.write("faults.json", faults);
    let test = "test zookeeper-reconfig --node-count 3 --time-limit 20 --rate 5 --evidence off";
    place.expect(0, &format!("{test} --schedule {file}"));
    assert!(
        place
            .read("history.jsonl")
            .contains("lists 3 members, n3 with id 31")
    );
}
