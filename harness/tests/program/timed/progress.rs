//! Timed faults judge the progress of a system that declares a failover time.

use crate::place::{Place, two_at_a_time};

/// Each node holds a lock while it runs. A request succeeds if `quorum` locks are held.
const SYSTEM: &str = r#"name = "quorum"
description = "serves while enough nodes run"
nodes = 3
failover_ms = 1000
settings = { quorum = "2" }
[node]
command = ["flock", "{dir}/{node}.lock", "sh", "-c", "echo ready; exec sleep 600"]
ports = [7000]
ready.log = "ready"
[workload.unique-ids.generate]
command = ["sh", "-c", """for lock in *.lock; do flock -sn $lock true || up=$((up + 1)); done
    [ $((up)) -ge {settings.quorum} ] && echo {request} {key}"""]
answers = [{ match = '^(\d+)', outcome = "ok" }, { exit = 1, outcome = "fail" }]"#;

#[test]
#[ignore = "needs a run that outlasts a failover"]
fn soak_a_system_that_needs_every_node_fails_the_rule_of_progress() {
    two_at_a_time([(2, "valid"), (3, "unknown")], |(quorum, verdict)| {
        let place = Place::new();
        let path = place.write("system.toml", SYSTEM);
        let test =
            format!("test {path} --set quorum={quorum} --nemesis kill --rate 30 --time-limit 15 --seed 1");
        let (_, results) = place.run_test(&Vec::from_iter(test.split(' ')));
        let mut checks = results["checks"].as_array().unwrap().iter();
        let progress = checks.find(|check| check["name"] == "progress").unwrap();
        assert_eq!(progress["verdict"], verdict, "{progress}");
    });
}
