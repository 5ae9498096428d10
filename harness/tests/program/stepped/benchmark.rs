//! The benchmark of the search, in `nemesis/steps/benchmark`.

use crate::place::{Place, ROOT, err, out};
use test_support::{NAMESPACES, PYTHON, require};

/// Runs a script, and returns its output with single spaces.
fn run(command: &str) -> String {
    require(&[NAMESPACES, PYTHON]);
    let (place, harness) = (Place::new(), env!("CARGO_BIN_EXE_harness"));
    let script = format!("HARNESS={harness} python3 -B {ROOT}/nemesis/steps/benchmark/{command}");
    let output = place.shell(&script).output().unwrap();
    assert!(output.status.success(), "{}", err(&output));
    Vec::from_iter(out(&output).split_whitespace()).join(" ")
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_the_benchmark_counts_a_find_and_a_miss() {
    let mutant = "measure.py tuning 'raft/connections/on_request_vote: drop save.*always'";
    let short = run(&format!("{mutant} --seed 1 --rounds 1"));
    assert!(
        short.contains("all 1 0 0.0%") && short.contains("0 of 1 misses"),
        "{short}"
    );
    let long = run(&format!("{mutant} --seed 1 --rounds 100"));
    assert!(long.ends_with("1 100.0% 1 found by a wrong answer"), "{long}");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_each_mutant_is_harmful_and_the_unchanged_programs_are_not() {
    assert!(run("prove.py").ends_with("mutants are harmful"));
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_a_late_heartbeat_that_truncates_the_log_is_found() {
    let text = run("measure.py surplus 'known < m->count => true .HEARTBEAT' --runs 2");
    assert!(text.ends_with("2 100.0% 2 found by a wrong answer"), "{text}");
}
