//! Debian's PostgreSQL with Patroni: a leader that is partitioned for longer than a failover loses the writes
//! that it acknowledged meanwhile, and no server process is left behind.

use crate::place::{Place, processes_of};
use test_support::{ETCD, NAMESPACES, PATRONI, POSTGRES, require};

/// The leader is isolated from the first second until after another leader has been elected.
const CUT: &str = r#"{"faults": [{"start_ms": 1000, "end_ms": 31000, "fault": {"kind": "partition", "shape": "primary",
  "sides": [["primary"], ["others"]], "cut": [["primary", "others"], ["others", "primary"]]}}]}"#;

#[test]
#[ignore = "needs namespaces, etcd, PostgreSQL, Patroni, luck"]
fn soak_a_leader_that_is_cut_off_loses_acknowledged_writes_and_leaves_nothing_behind() {
    require(&[NAMESPACES, ETCD, POSTGRES, PATRONI]);
    let place = Place::new();
    let schedule = place.write("cut.json", CUT);
    let arguments = "test patroni --node-count 3 --workload set --rate 50 --concurrency 3n --time-limit 32 \
                     --progress none --schedule";
    let results = place.hunt(4, &format!("{arguments} {schedule}"));
    // The former leader may still serve some of the final reads.
    let count = |fate: &str| results["elements"][fate]["count"].as_u64().unwrap_or(0);
    assert!(count("lost") + count("diverged") > 0, "{results}");
    assert!(results["primary"]["changes"].as_u64() > Some(0), "{results}");
    assert_eq!(processes_of(&place), Vec::<String>::new());
}
