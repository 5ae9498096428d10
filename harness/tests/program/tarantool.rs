//! Tarantool with synchronous replication, through its Lua client program: valid without faults, but plain
//! reads return values that the master rolls back.

use crate::place::{Place, nothing_is_wrong};
use serde_json::Value;
use test_support::{NAMESPACES, TARANTOOL, require};

fn tested(more: &str) -> (Option<i32>, Value) {
    let arguments = format!("test tarantool --rate 100 --seed 31 --progress none {more}");
    Place::new().tested(&arguments.split(' ').collect::<Vec<_>>())
}

#[test]
#[ignore = "needs namespaces, Tarantool"]
fn nothing_is_wrong_with_a_tarantool_that_is_left_alone() {
    require(&[NAMESPACES, TARANTOOL]);
    for (workload, functions) in [("cas-register", &["read", "write"][..]), ("txn", &["txn"])] {
        // The master has a single client, because 2.6.0 fails concurrent commits when its disk is slow.
        let more = format!("--workload {workload} --nemesis none --time-limit 2 --concurrency 1n");
        let (_, results) = tested(&more);
        nothing_is_wrong(&results, functions);
    }
}

#[test]
#[ignore = "needs namespaces, Tarantool"]
fn a_tarantool_without_a_quorum_returns_what_it_rolls_back() {
    require(&[NAMESPACES, TARANTOOL]);
    let (code, results) =
        tested("--workload register/plain --schedule tarantool-5229 --time-limit 120 --fail-fast");
    assert_eq!(code, Some(1), "{results}");
    assert_eq!(results["violations"][0]["shrink"]["verified"], true, "{results}");
}
