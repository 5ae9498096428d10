//! SeaweedFS by its descriptor and its client program: of the clients that create an object with `If-None-Match`,
//! one succeeds.

use crate::place::{Place, nothing_is_wrong};
use test_support::{ETCD, NAMESPACES, PYTHON, SEAWEEDFS, require};

/// Objects with content need volumes, for which a new cluster takes 15 seconds more. Several filers disagree
/// about their locks while they join, so there is one.
#[test]
#[ignore = "needs namespaces, etcd, SeaweedFS, Python"]
fn one_gateway_of_seaweedfs_creates_an_object_once() {
    require(&[NAMESPACES, ETCD, SEAWEEDFS, PYTHON]);
    let place = Place::new();
    let load = "--rate 100 --op-limit 60 --concurrency 3 --client-timeout 10s --seed 31";
    let what = format!(
        "test seaweedfs --node-count 1 --workload decree/empty --nemesis none {load} --progress none"
    );
    let (_, results) = place.tested(&what.split(' ').collect::<Vec<_>>());
    nothing_is_wrong(&results, &["propose", "read"]);
    let log = place.read("nodes/n1/stderr.log");
    assert!(log.contains("configured filer store to etcd"), "{log}");
}
