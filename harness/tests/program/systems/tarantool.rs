//! Tarantool with synchronous replication, through its Lua client program: valid without faults, but plain
//! reads return values that the master rolls back.

use crate::place::{Place, assert_valid_history, hunt_violation};
use serde_json::Value;
use test_support::{NAMESPACES, TARANTOOL, require};

fn run_test(more: &str) -> (Option<i32>, Value) {
    let arguments = format!("test tarantool --rate 100 --seed 31 --progress none {more}");
    Place::new().run_test(&arguments.split(' ').collect::<Vec<_>>())
}

#[test]
#[ignore = "needs namespaces, Tarantool"]
fn soak_tarantool_is_valid_without_faults() {
    require(&[NAMESPACES, TARANTOOL]);
    for (workload, functions) in [("cas-register", &["read", "write"][..]), ("txn", &["txn"])] {
        // The master has a single client, because 2.6.0 fails concurrent commits when its disk is slow.
        let more = format!("--workload {workload} --nemesis none --time-limit 2 --concurrency 1n");
        let (_, results) = run_test(&more);
        assert_valid_history(&results, functions);
    }
}

#[test]
#[ignore = "needs namespaces, Tarantool, luck"]
fn soak_tarantool_without_a_quorum_returns_rolled_back_writes() {
    require(&[NAMESPACES, TARANTOOL]);
    let results = hunt_violation(
        4,
        "--workload register/plain --schedule tarantool-5229 --time-limit 120 --fail-fast",
        run_test,
    );
    assert_eq!(results["violations"][0]["shrink"]["verified"], true, "{results}");
}
