//! Redis with Sentinel through its built-in descriptor: two processes on each node, commands over RESP, and
//! acknowledged writes that are lost in a partition.

use crate::place::{Place, nothing_is_wrong};
use serde_json::Value;
use test_support::{FAKETIME, NAMESPACES, REDIS, require};

fn tested(place: &Place, more: &str) -> (Option<i32>, Value) {
    let arguments = "test redis --node-count 3 --rate 300 --seed 31 --progress none";
    let arguments: Vec<&str> = arguments.split(' ').chain(more.split(' ')).collect();
    place.tested(&arguments)
}

#[test]
#[ignore = "needs namespaces, Redis"]
fn nothing_is_wrong_with_a_redis_that_is_left_alone() {
    require(&[NAMESPACES, REDIS]);
    let place = Place::new();
    let (_, results) = tested(&place, "--nemesis none --time-limit 3");
    nothing_is_wrong(&results, &[]);
    for f in ["read", "write"] {
        let ok = results["ops"]["by_f"][f]["ok"].as_u64().unwrap();
        assert!(ok > 10, "{f}: {ok} of them ok");
    }
    // The sentinels are running.
    let log = place.read("nodes/n2/sentinel.stdout.log");
    assert!(
        log.contains("+monitor master main 10.0.0.1 6379 quorum 2"),
        "{log}"
    );
}

/// Debian's Redis links jemalloc, which would call libfaketime before it is initialised.
#[test]
#[ignore = "needs namespaces, faketime, Redis"]
fn the_clocks_of_redis_can_be_wrong() {
    require(&[NAMESPACES, FAKETIME, REDIS]);
    let place = Place::new();
    let (_, results) = tested(&place, "--nemesis clock --time-limit 5");
    let faults = results["faults"].as_array().unwrap();
    assert!(faults.iter().any(|fault| fault["confirmed"] == true), "{results}");
}

#[test]
#[ignore = "needs namespaces, Redis, luck"]
fn writes_that_redis_acknowledged_are_lost_behind_a_partition() {
    require(&[NAMESPACES, REDIS]);
    let place = Place::new();
    // On a busy machine the sentinels may need longer than the partition lasts.
    let is_found = (0..3).any(|_| {
        let (code, results) = tested(&place, "--nemesis partition --time-limit 40 --fail-fast");
        code == Some(1) && results["violations"][0]["shrink"]["verified"] == true
    });
    assert!(is_found, "no acknowledged write was lost in three runs");
}

#[test]
#[ignore = "needs namespaces, Redis"]
fn replicas_answer_with_what_was_overwritten() {
    require(&[NAMESPACES, REDIS]);
    let place = Place::new();
    let (code, results) = tested(
        &place,
        "--workload register/replica --nemesis partition --time-limit 30 --fail-fast",
    );
    assert_eq!(code, Some(1), "{results}");
}
