//! The example services on openraft and OmniPaxos: right when they ask a quorum, and stale when they read their
//! own state.

use crate::place::{Place, has, has_sandbox, nothing_is_wrong, out};

fn is_right_unless_it_reads_locally(system: &str) {
    if !has_sandbox() || !has(&format!("{system}-kv"), "--version") {
        return;
    }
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
fn the_service_on_openraft_is_right_unless_it_reads_locally() {
    is_right_unless_it_reads_locally("openraft");
}

#[test]
fn doctor_accepts_a_system_that_refuses_a_cluster_of_one_node() {
    if !has_sandbox() || !has("omnipaxos-kv", "--version") {
        return;
    }
    let output = Place::new().run(&["doctor", "omnipaxos", "--workload", "register"]);
    assert!(out(&output).contains("✓ n3 is ready"), "{}", out(&output));
}

#[test]
fn the_service_on_omnipaxos_is_right_unless_it_reads_locally() {
    is_right_unless_it_reads_locally("omnipaxos");
}
