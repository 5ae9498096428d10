//! Timed faults judge the progress of a system, with or without a declared failover time.

use crate::place::{Place, two_at_a_time};
use serde_json::json;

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

/// The same nodes without `failover_ms`. After the loss of a node, requests fail for `failover` seconds.
fn slow_system(place: &Place, failover_s: u32) -> String {
    let condition = format!(
        "[ $((up)) = 3 ] && touch whole || [ $((up)) = 2 -a -z \\\"$(find whole -newermt '-{failover_s} seconds')\\\" ]"
    );
    let text = SYSTEM.replace("failover_ms = 1000\n", "");
    let path = place.write(
        "system.toml",
        &text.replace("[ $((up)) -ge {settings.quorum} ]", &condition),
    );
    place.write("whole", "");
    format!("test {path} --rate 15 --concurrency 6 --client-timeout 3s --seed 1")
}

/// Kills n1 for 4 s, and later n2 for a moment.
fn kills(place: &Place, waits: bool) -> String {
    let kill = |start_ms, end_ms, node| json!({"start_ms": start_ms, "end_ms": end_ms, "fault": {"kind": "kill", "nodes": [node]}});
    let schedule =
        json!({"waits_for_failovers": waits, "faults": [kill(2000, 6000, "n1"), kill(6500, 7000, "n2")]});
    format!(
        " --time-limit 8 --schedule {}",
        place.write("kills.json", &schedule.to_string())
    )
}

#[test]
#[ignore = "needs a run that outlasts a failover"]
fn a_fault_stays_until_a_slow_failover_is_over_unless_its_times_were_chosen() {
    two_at_a_time([true, false], |waits| {
        let place = Place::new();
        let test = slow_system(&place, 8) + &kills(&place, waits);
        let text = place.expect_words(0, &format!("{test} --evidence off"));
        let history = place.history();
        let faults = history::timeline::faults(&history);
        let was_kept = faults[0].evidence.iter().any(|it| it.contains("for a failover"));
        assert_eq!(
            (was_kept, text.contains("the slowest took")),
            (waits, waits),
            "{text}"
        );
        // The later fault has moved, and the end of the run with it.
        assert!(faults[1].installed_ns > faults[0].healing_ns, "{faults:?}");
        assert!(
            !waits || !text.contains("doubt") && !text.contains("Ignored"),
            "{text}"
        );
    });
}

#[test]
#[ignore = "needs a run that outlasts a failover"]
fn soak_a_system_that_never_fails_over_is_a_stall_after_one_short_fault() {
    let place = Place::new();
    let text = place.expect_words(2, &(slow_system(&place, 999) + &kills(&place, true)));
    assert!(text.contains("STALL No generate succeeded"), "{text}");
}

#[test]
#[ignore = "needs flock"]
fn only_random_faults_at_default_times_wait_for_a_failover() {
    for (options, waits) in [("", true), ("--nemesis-interval 500ms", false)] {
        let place = Place::new();
        let test = slow_system(&place, 0) + " --nemesis pause --op-limit 3 --evidence off";
        place.run_test(&Vec::from_iter(format!("{test} {options}").split_whitespace()));
        assert_eq!(place.read("schedule.json").contains("waits_for_failovers"), waits);
    }
}
