//! The example services on openraft and OmniPaxos: valid with quorum reads, and stale with local reads.

use crate::place::{Place, assert_valid_history, out};
use test_support::{NAMESPACES, OMNIPAXOS, OPENRAFT, require};

fn assert_valid_unless_reads_are_local(system: &str) {
    let place = Place::new();
    let run_test = |more: &str| {
        let what = format!("test {system} --rate 100 --concurrency 2n --progress none {more}");
        place.run_test(&what.split(' ').collect::<Vec<_>>())
    };
    let (_, results) = run_test("--workload cas-register --nemesis none --op-limit 400");
    assert_valid_history(&results, &["read", "write", "cas"]);
    let (code, results) =
        run_test("--workload register/local --nemesis partition --time-limit 60 --fail-fast");
    assert_eq!(code, Some(1), "{results}");
}

#[test]
#[ignore = "needs namespaces, the openraft example"]
fn the_service_on_openraft_is_valid_unless_it_reads_locally() {
    require(&[NAMESPACES, OPENRAFT]);
    assert_valid_unless_reads_are_local("openraft");
}

#[test]
#[ignore = "needs namespaces, the OmniPaxos example"]
fn doctor_accepts_a_system_that_refuses_a_cluster_of_one_node() {
    require(&[NAMESPACES, OMNIPAXOS]);
    let output = Place::new().run(&["doctor", "omnipaxos", "--workload", "register"]);
    assert!(out(&output).contains("✓ n3 is ready"), "{}", out(&output));
}

#[test]
#[ignore = "needs namespaces, the OmniPaxos example"]
fn the_service_on_omnipaxos_is_valid_unless_it_reads_locally() {
    require(&[NAMESPACES, OMNIPAXOS]);
    assert_valid_unless_reads_are_local("omnipaxos");
}
