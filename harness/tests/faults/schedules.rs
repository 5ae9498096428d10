//! `--schedule`: runs exactly the faults of a file at their times, and a run's stored schedule repeats them.

use crate::place::{Place, Run};
use serde_json::{Value, json};
use test_support::{NAMESPACES, require};

/// The requested faults: the ID and definition of each.
fn requested(run: &Run) -> Vec<(u64, Value)> {
    let steps = run.steps().into_iter();
    let requested = steps.filter(|step| step["step"] == "requested");
    let mut faults: Vec<(u64, Value)> = requested
        .map(|mut step| (step["id"].as_u64().unwrap(), step["fault"].take()))
        .collect();
    faults.sort_by_key(|(id, _)| *id);
    faults
}

/// Asserts that a fault neither starts nor ends before its planned time, or more than `late_ms_max` after it.
fn assert_at(run: &Run, id: u64, start_ms: u64, end_ms: u64, late_ms_max: f64) {
    let fault = run.fault(id);
    let since = |key: &str| (fault[key].as_f64().unwrap() - run.main_phase_s()) * 1000.0;
    for (at_ms, planned_ms) in [(since("started_s"), start_ms), (since("ended_s"), end_ms)] {
        // Planned times count from the start of the main phase, a moment after the history line that
        // announces it.
        let late_ms = at_ms - planned_ms as f64;
        assert!(
            (0.0..late_ms_max).contains(&late_ms),
            "{fault}: {late_ms} ms late\n{}",
            run.text
        );
    }
}

#[test]
#[ignore = "needs namespaces"]
fn written_and_stored_schedules_are_executed_exactly() {
    // How late a fault is depends on the machine.
    execute_schedules(f64::INFINITY);
}

#[test]
#[ignore = "needs namespaces, luck"]
fn soak_the_faults_of_a_schedule_are_less_than_two_seconds_late() {
    execute_schedules(2_000.0);
}

fn execute_schedules(late_ms_max: f64) {
    require(&[NAMESPACES]);
    let place = Place::new();
    let pause = json!({"kind": "pause", "nodes": ["n2"]});
    let third_accept = json!({
        "kind": "packet", "links": [["n1", "n3"]], "effect": {"does": "hold"},
        "matching": {"payload": "accept", "from": 3, "count": 1},
    });
    let cut = json!({
        "kind": "partition", "shape": "one", "sides": [["n5"], ["n1", "n2", "n3", "n4"]],
        "cut": [["n5", "n1"], ["n5", "n2"], ["n5", "n3"], ["n5", "n4"]],
    });
    // The faults are long enough to take effect even if the machine stalls for a second.
    let faults = json!([
        {"start_ms": 500, "end_ms": 1500, "fault": pause},
        {"start_ms": 300, "end_ms": 2300, "fault": third_accept},
        {"start_ms": 1000, "end_ms": 1600, "fault": cut},
    ]);
    let run = place.run_schedule(&faults, &["--op-limit", "900", "--rate", "300", "--seed", "6"]);
    run.assert_no_violation();
    let expected = [(1, pause), (2, third_accept), (3, cut)];
    assert_eq!(requested(&run), expected);
    assert_eq!(run.faults().len(), 3, "these and no others");
    assert_at(&run, 1, 500, 1500, late_ms_max);
    assert_at(&run, 2, 300, 2300, late_ms_max);
    assert_at(&run, 3, 1000, 1600, late_ms_max);
    // Every matching packet was held. There is only one message, but TCP may retransmit it any number of
    // times.
    let evidence = Run::evidence(run.fault(2));
    let words: Vec<&str> = evidence
        .strip_prefix("on 1 link; ")
        .unwrap()
        .splitn(4, ' ')
        .collect();
    assert_eq!(
        (words[0], words[3]),
        (words[2], "packets held on 1 of 1 links"),
        "{evidence}"
    );
    assert!(words[0].parse::<u32>().unwrap() >= 1, "{evidence}");
    assert_eq!(
        run.results["run"]["nemesis"],
        json!(["partition", "pause", "packet"])
    );
    assert!(
        !run.results["coverage"]["not_exercised"]
            .as_array()
            .unwrap()
            .contains(&json!("pause"))
    );

    // The run's stored schedule gives the same faults in another store.
    let stored = run.directory.join("schedule.json").display().to_string();
    let elsewhere = Place::new();
    let again = elsewhere.run(&[
        "--schedule",
        &stored,
        "--op-limit",
        "900",
        "--rate",
        "300",
        "--seed",
        "6",
    ]);
    again.assert_no_violation();
    assert_eq!(requested(&again), expected);
    assert_at(&again, 1, 500, 1500, late_ms_max);
}

#[test]
#[ignore = "needs namespaces"]
fn the_documented_example_schedule_works() {
    require(&[NAMESPACES]);
    let docs = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/schedules.md");
    let docs = std::fs::read_to_string(docs).unwrap();
    let example = docs
        .split("```json\n")
        .nth(1)
        .unwrap()
        .split("```")
        .next()
        .unwrap();
    let place = Place::new();
    let file = place.write("example.json", example);
    let run = place.run(&[
        "--schedule",
        &file,
        "--op-limit",
        "1200",
        "--rate",
        "300",
        "--seed",
        "6",
    ]);
    run.assert_no_violation();
    for id in [1, 2, 3] {
        assert_eq!(run.fault(id)["confirmed"], true, "{}", run.fault(id));
    }
    let evidence = |id: u64| Run::evidence(run.fault(id));
    assert!(evidence(2).starts_with("after a packet from n4 to n2, held until now; n4: pid "));
    assert!(evidence(3).starts_with("after n4 printed \"listening on 10.0.0.4:7000\"; 4 of 4 links cut"));
}

#[test]
#[ignore = "needs namespaces"]
fn replaying_a_random_schedule_gives_the_same_schedule() {
    require(&[NAMESPACES]);
    let place = Place::new();
    let faults = ["--nemesis", "partition,pause", "--time-limit", "2", "--seed", "8"];
    let drawn = place.run(&[&faults[..], &["--rate", "50"]].concat());
    let stored = drawn.directory.join("schedule.json").display().to_string();
    let faults = ["--schedule", &stored, "--time-limit", "2", "--seed", "9"];
    let fed = place.run(&[&faults[..], &["--rate", "50"]].concat());
    assert_ne!(drawn.directory, fed.directory);
    let schedule = |run: &Run| -> Value { serde_json::from_str(&run.read("schedule.json")).unwrap() };
    assert_eq!(schedule(&drawn)["faults"], schedule(&fed)["faults"]);
    assert!(!drawn.faults().is_empty());
    assert_eq!(requested(&drawn), requested(&fed));
    let argv = fed.results["run"]["argv"].as_array().unwrap();
    assert!(
        argv.contains(&json!("--schedule")) && !argv.contains(&json!("--nemesis")),
        "{argv:?}"
    );
}

#[test]
#[ignore = "needs namespaces"]
fn a_slow_start_pauses_the_node_during_startup() {
    require(&[NAMESPACES]);
    let place = Place::new();
    let slow = |after_ms: u64| json!({"after_ms": after_ms, "stopped_ms": 400});
    let faults = json!([
        {"start_ms": 300, "end_ms": 350, "fault": {"kind": "kill", "nodes": ["n2"], "slow_start": {"stopped_ms": 400}}},
        {"start_ms": 400, "end_ms": 450, "fault": {"kind": "kill", "nodes": ["n3"], "slow_start": slow(20)}},
        {"start_ms": 500, "end_ms": 550, "fault": {"kind": "kill", "nodes": ["n4"]}},
    ]);
    let run = place.run_schedule(&faults, &["--op-limit", "900", "--rate", "300", "--seed", "6"]);
    run.assert_no_violation();
    for id in [1, 2] {
        let evidence = Run::evidence(run.fault(id));
        let output_text = evidence.split(" stopped for ").nth(1);
        let output_text = output_text.unwrap_or_else(|| panic!("{evidence}"));
        let stopped_ms: u64 = output_text.split(' ').next().unwrap().parse().unwrap();
        assert!(
            stopped_ms >= 400 && output_text.ends_with("during startup"),
            "{evidence}"
        );
        // The node was down for at least as long as it was stopped.
        let fault = run.fault(id);
        let away_s = fault["ended_s"].as_f64().unwrap() - fault["started_s"].as_f64().unwrap();
        assert!(away_s >= 0.4, "{fault}");
    }
    assert!(!Run::evidence(run.fault(3)).contains("during startup"));
    assert_eq!(run.fault(1)["ending"], "slowly start n2");
}
