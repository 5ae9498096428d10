//! SeaweedFS through its built-in descriptor and client program: of the clients that create an object with
//! `If-None-Match`, exactly one succeeds.

use crate::place::{Place, assert_valid_history};
use test_support::{ETCD, NAMESPACES, PYTHON, SEAWEEDFS, require};

/// The objects are empty, because content needs volumes, which take a new cluster 15 seconds more. There is
/// one filer, because several disagree about their locks while they join.
#[test]
#[ignore = "needs namespaces, etcd, SeaweedFS, Python"]
fn soak_one_gateway_of_seaweedfs_creates_an_object_once() {
    require(&[NAMESPACES, ETCD, SEAWEEDFS, PYTHON]);
    let place = Place::new();
    let load = "--rate 100 --op-limit 60 --concurrency 3 --client-timeout 10s --seed 31";
    let what = format!(
        "test seaweedfs --node-count 1 --workload decree/empty --nemesis none {load} --progress none"
    );
    let (_, results) = place.run_test(&what.split(' ').collect::<Vec<_>>());
    assert_valid_history(&results, &["propose", "read"]);
    let log = place.read("nodes/n1/stderr.log");
    assert!(log.contains("configured filer store to etcd"), "{log}");
}
