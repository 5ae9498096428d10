//! The example services on openraft and OmniPaxos: valid with quorum reads, and stale with local reads.

use crate::place::{Place, nothing_is_wrong, out};
use test_support::{NAMESPACES, OMNIPAXOS, OPENRAFT, require};

fn is_right_unless_it_reads_locally(system: &str) {
    let place = Place::new();
    let tested = |more: &str| {
        let what = format!("test {system} --rate 100 --concurrency 2n --progress none {more}");
        place.tested(&what.split(' ').collect::<Vec<_>>())
    };
    let (_, results) = tested("--workload cas-register --nemesis none --op-limit 400");
    nothing_is_wrong(&results, &["read", "write", "cas"]);
    let (code, results) = tested("--workload register/local --nemesis partition --time-limit 60 --fail-fast");
    assert_eq!(code, Some(1), "{results}");
}

#[test]
#[ignore = "needs namespaces, the openraft example"]
fn the_service_on_openraft_is_right_unless_it_reads_locally() {
    require(&[NAMESPACES, OPENRAFT]);
    is_right_unless_it_reads_locally("openraft");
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
fn the_service_on_omnipaxos_is_right_unless_it_reads_locally() {
    require(&[NAMESPACES, OMNIPAXOS]);
    is_right_unless_it_reads_locally("omnipaxos");
}
