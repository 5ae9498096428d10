//! Systems that serve requests only on the primary.

use crate::place::Place;
use test_support::{NAMESPACES, PYTHON};

const DESCRIPTOR: &str = r#"
name = "election"
description = "a store that elects a leader when the final reads begin"
[node]
command = ["sleep", "600"]
ready = { command = ["true"] }
[workload.register]
served_by = "primary"
client = ["python3", "-S", "{dir}/client.py"]
"#;

#[test]
#[ignore = "needs namespaces, Python"]
fn final_reads_outlast_an_election() {
    test_support::require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    place.write("client.py", include_str!("leaders.py"));
    let path = place.write("system.toml", DESCRIPTOR);
    // A single client has no overlapping operations, which relaxed evidence does not require.
    let options = "--node-count 1 --concurrency 1 --nemesis none --op-limit 40 --rate 200 --client-timeout 10s \
                   --evidence relaxed --seed 1";
    let arguments = ["test", &path].into_iter().chain(options.split(' '));
    let (code, results) = place.run_test(&arguments.collect::<Vec<_>>());
    assert_eq!(code, Some(0), "{results}");
    assert_eq!(results["errors"][0]["error"], "no leader", "{results}");
}
