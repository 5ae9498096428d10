//! The services on consensus libraries. Those on openraft and OmniPaxos are valid with quorum reads, and stale with local
//! reads. `step_files` replays the findings.

use crate::place::{Place, assert_valid_history, out};
use crate::stepped::logs::subject;
use test_support::{DQLITE, GO, NAMESPACES, OMNIPAXOS, OPENRAFT, require};

fn assert_valid_unless_reads_are_local(system: &str) {
    let place = Place::new();
    let run_test = |more: &str| {
        let what = format!("test {system} --rate 100 --concurrency 2n --progress none {more}");
        place.run_test(&what.split(' ').collect::<Vec<_>>())
    };
    let (_, results) = run_test("--workload cas-register --nemesis none --op-limit 400");
    assert_valid_history(&results, &["read", "write", "cas"]);
    let (code, results) = run_test(
        "--workload register/local --nemesis partition --time-limit 60 --fail-fast --no-shrink --jobs 1",
    );
    assert_eq!(code, Some(1), "{results}");
}

#[test]
#[ignore = "needs namespaces, the openraft example"]
fn soak_the_service_on_openraft_is_valid_unless_it_reads_locally() {
    require(&[NAMESPACES, OPENRAFT]);
    assert_valid_unless_reads_are_local("openraft");
}

#[test]
#[ignore = "needs namespaces, the OmniPaxos example"]
fn soak_doctor_accepts_a_system_that_refuses_a_cluster_of_one_node() {
    require(&[NAMESPACES, OMNIPAXOS]);
    let output = Place::new().run(&["doctor", "omnipaxos", "--workload", "register"]);
    assert!(out(&output).contains("✓ n3 is ready"), "{}", out(&output));
}

#[test]
#[ignore = "needs namespaces, the OmniPaxos example"]
fn soak_the_service_on_omnipaxos_is_valid_unless_it_reads_locally() {
    require(&[NAMESPACES, OMNIPAXOS]);
    assert_valid_unless_reads_are_local("omnipaxos");
}

#[test]
#[ignore = "needs namespaces, Go, dqlite"]
fn soak_the_service_on_dqlite_builds_and_serves() {
    require(&[NAMESPACES, GO, DQLITE]);
    let place = Place::new();
    let test = subject(&place, "dqlite") + " --workload register --nemesis none --op-limit 400 --rate 100";
    let (_, results) = place.run_test(&Vec::from_iter(test.split(' ')));
    assert_valid_history(&results, &["read", "write"]);
}
