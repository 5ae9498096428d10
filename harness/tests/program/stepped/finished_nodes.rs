//! Nodes of a Paxos that exit with status 0: after their decision, or before it.

use crate::place::{Place, ROOT};
use crate::stepped::reads::test;
use test_support::{NAMESPACES, PYTHON, require};

const STEPS: &str =
    "--nemesis partition,kill --steps only --jobs 1 --time-limit 10m --round-limit 8 --no-shrink";
const TIMED: &str = "--nemesis none --steps off --op-limit 250";

/// The same program with reads from its output, which has a decision only just before an exit.
fn printing(place: &Place) -> String {
    require(&[NAMESPACES, PYTHON]);
    let directory = format!("{ROOT}/harness/tests/subjects/readers");
    let descriptor = std::fs::read_to_string(format!("{directory}/paxos.toml")).unwrap();
    let (start, _) = descriptor.split_once("[workload.decree.read]").unwrap();
    let text =
        format!("{start}[workload.decree.read]\nlog = 'decided (\\d+)'\n").replace("{dir}", &directory);
    format!("test {}", place.write("printing.toml", &text))
}

#[test]
#[ignore = "needs namespaces, Python"]
fn an_exit_after_the_decision_is_no_crash_but_is_mentioned() {
    let place = Place::new();
    for (test, mode) in [(test(), STEPS), (test(), TIMED), (printing(&place), STEPS)] {
        let summary = place.expect_words(0, &format!("{test} {mode} --evidence off --set ending=exits"));
        assert!(
            summary.contains("exited with status 0 after its decision"),
            "{summary}"
        );
        assert_eq!(place.results()["crashes"].as_array().map_or(0, Vec::len), 0);
    }
}

#[test]
#[ignore = "needs namespaces, Python"]
fn an_exit_before_the_decision_is_a_crash() {
    let place = Place::new();

    for (test, mode) in [
        (test(), STEPS),
        (printing(&place), STEPS),
        (printing(&place), TIMED),
    ] {
        let summary = place.expect_words(2, &format!("{test} {mode} --set ending=quits --fail-fast"));
        assert!(
            summary.contains("CRASH") && summary.contains("exit status 0"),
            "{summary}"
        );
    }
}

#[test]
#[ignore = "needs namespaces, Python"]
fn doctor_accepts_an_exit_after_the_decision() {
    let place = Place::new();
    let doctor = test().replacen("test", "doctor", 1);
    let report = place.expect_words(0, &format!("{doctor} --set ending=exits"));
    assert!(report.contains("the nodes exit after their decision"), "{report}");
}
