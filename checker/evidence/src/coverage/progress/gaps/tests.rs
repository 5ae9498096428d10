use crate::tests::Run;
use crate::{Coverage, final_stall, stall};
use serde_json::json;

/// The description of the run's longest stall, if any.
fn stall_message(run: &Run, outcome: impl Fn(u64, u64, &str) -> &'static str) -> Option<String> {
    stall(&Coverage::new(&run.history(outcome)).progress)
}

/// Writes fail during this interval, and everything else succeeds.
fn no_writes(from_ms: u64, to_ms: u64) -> impl Fn(u64, u64, &str) -> &'static str {
    move |ms, _, f| match f {
        "write" if (from_ms..to_ms).contains(&ms) => "fail",
        _ => "ok",
    }
}

#[test]
fn a_long_time_without_writes_is_a_stall_also_without_faults() {
    let run = Run::new(3);
    assert_eq!(
        stall_message(&run, no_writes(8_000, 18_000)).unwrap(),
        "no write succeeded from 8.0 to 18.0 s, although all nodes were up and connected (0 of 600)"
    );
    assert_eq!(
        stall_message(&Run::new(1), no_writes(8_000, 18_000)).unwrap(),
        "no write succeeded from 8.0 to 18.0 s, although n1 was up (0 of 200)"
    );
    assert_eq!(
        stall_message(&run, no_writes(8_000, 13_900)),
        None,
        "as long as an election"
    );
    let once = |ms, node, f: &str| match (ms, node) {
        (13_002, 2) => "ok",
        _ => no_writes(8_000, 18_000)(ms, node, f),
    };
    assert_eq!(stall_message(&run, once), None);
}

#[test]
fn a_total_outage_is_one_stall_of_all_operations() {
    let outcome = |ms, _, _: &str| {
        if (8_000..18_000).contains(&ms) {
            "info"
        } else {
            "ok"
        }
    };
    let sentence = stall_message(&Run::new(3), outcome).unwrap();
    assert!(
        sentence.starts_with("no operation succeeded from 8.0 to 18.0 s, "),
        "{sentence}"
    );
}

#[test]
fn the_declared_failover_time_is_not_a_stall() {
    let run = |failover_ms| Run::new(3).with_failover(failover_ms);
    assert_eq!(stall_message(&run(9_000), no_writes(8_000, 18_000)), None);
    assert_eq!(
        stall_message(&run(7_000), no_writes(8_000, 18_000)).unwrap(),
        "no write succeeded from 8.0 to 18.0 s, although all nodes were up and connected, longer than the 7 s that mydb \
         may take to fail over (0 of 600)"
    );
    assert_eq!(
        stall_message(&run(100), no_writes(8_000, 13_000)),
        None,
        "no time without faults is that short"
    );
}

#[test]
fn every_fault_restarts_the_failover_time() {
    let kill = json!({"kind": "kill", "nodes": ["n1"]});
    let run = Run::new(3).with_failover(1_000).fault(&kill, 1_000, 8_000);
    let sentence = stall_message(&run, no_writes(8_000, 15_000)).unwrap();
    assert!(
        sentence.starts_with("no write succeeded from 8.0 to 15.0 s, "),
        "{sentence}"
    );
    let again = run.fault(&kill, 12_000, 12_100);
    assert_eq!(stall_message(&again, no_writes(8_000, 15_000)), None);
}

#[test]
fn idle_or_paused_clients_do_not_cause_a_stall() {
    let run = Run::new(3);
    // Clients write for two seconds, pause, and write for another two seconds.
    let pause = |ms, node, f: &str| match ms {
        10_000..16_000 => "",
        _ => no_writes(8_000, 18_000)(ms, node, f),
    };
    assert_eq!(stall_message(&run, pause), None);
    let never = |ms: u64, _, f: &str| if f == "write" && ms >= 8_000 { "" } else { "ok" };
    assert_eq!(stall_message(&run, never), None, "no attempts");
    let pause = json!({"kind": "client-pause", "clients": "half"});
    let run = Run::new(3).fault(&pause, 9_000, 17_000);
    assert_eq!(stall_message(&run, no_writes(8_000, 18_000)), None);
}

#[test]
fn a_stall_needs_enough_attempts_through_every_node() {
    let is_stall = |every_ms| stall_message(&Run::new(1).every(every_ms), no_writes(8_000, 16_000)).is_some();
    assert!(is_stall(700) && !is_stall(1_000));
    // Only n2 serves clients, and it receives no requests for a while.
    let only_n2 = |ms: u64, node, _: &str| match node {
        2 if (8_000..18_000).contains(&ms) => "",
        2 => "ok",
        _ => "fail",
    };
    assert_eq!(stall_message(&Run::new(3), only_n2), None);
    let reports_progress = |outcome: fn(u64, u64, &str) -> &'static str| {
        let coverage = Coverage::new(&Run::new(1).every(2_500).history(outcome));
        crate::progress::without_faults(&coverage.progress).is_some()
    };
    assert!(reports_progress(|_, _, _| "ok"));
    assert!(
        !reports_progress(|ms, _, _| if ms < 14_000 { "ok" } else { "fail" }),
        "nor the opposite"
    );
}

#[test]
fn only_a_long_ongoing_stall_is_final() {
    let stops = |from_ms, to_ms| {
        let history = Run::new(3).history(no_writes(from_ms, to_ms));
        final_stall(&Coverage::new(&history).progress).is_some()
    };
    assert!(stops(8_000, 30_000));
    assert!(!stops(1_000, 19_000), "writes succeed again");
    assert!(!stops(16_000, 30_000), "they may still succeed again");
}
