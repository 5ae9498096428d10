//! Debian's MariaDB through its built-in descriptor: with Galera, reads are stale without any fault, unless
//! all statements wait for the cluster. Transactions are checked at the level that MariaDB promises with its
//! settings.

use crate::place::{Place, assert_valid_history, hunt_violation};
use serde_json::Value;
use test_support::{MARIADB, NAMESPACES, require};

fn run_test(place: &Place, more: &str) -> (Option<i32>, Value) {
    let arguments = "test mariadb --rate 300 --nemesis none --seed 31 --progress none";
    let arguments: Vec<&str> = arguments.split(' ').chain(more.split(' ')).collect();
    place.run_test(&arguments)
}

#[test]
#[ignore = "needs namespaces, MariaDB, luck"]
fn soak_reads_of_mariadb_are_stale() {
    require(&[NAMESPACES, MARIADB]);
    let place = Place::new();
    let cluster = "--node-count 2 --concurrency 4n";
    // A read has to arrive during the short time that its node lags.
    let until_found = "--rate 1000 --time-limit 20 --fail-fast";
    let results = hunt_violation(6, &format!("{cluster} {until_found}"), |it| run_test(&place, it));
    let version = results["system"]["version"].as_str().unwrap_or_default();
    assert!(version.contains("MariaDB"), "{version}");
}

#[test]
#[ignore = "needs namespaces, MariaDB"]
fn soak_reads_of_mariadb_that_wait_for_the_cluster_are_not_stale() {
    require(&[NAMESPACES, MARIADB]);
    let (place, cluster) = (Place::new(), "--node-count 2 --concurrency 4n");
    let waiting = format!("{cluster} --set wsrep_sync_wait=7 --workload set --time-limit 3");
    let (_, results) = run_test(&place, &waiting);
    assert_valid_history(&results, &["read", "add", "remove"]);
}

#[test]
#[ignore = "needs namespaces, MariaDB"]
fn soak_lost_updates_of_mariadb_are_found_unless_its_settings_prevent_them() {
    require(&[NAMESPACES, MARIADB]);
    let place = Place::new();
    let alone = "--node-count 1 --concurrency 12 --set wsrep_on=OFF";
    let (code, results) = run_test(
        &place,
        &format!("{alone} --workload bank --time-limit 20 --fail-fast"),
    );
    assert_eq!(code, Some(1), "{results}");
    let snapshots = "--workload txn --set innodb_snapshot_isolation=ON --time-limit 3";
    let (_, results) = run_test(&place, &format!("{alone} {snapshots}"));
    assert_valid_history(&results, &["txn"]);
    assert_eq!(results["isolation"]["level"], "snapshot-isolation");
}
