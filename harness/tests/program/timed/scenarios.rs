//! The scenarios of the built-in Paxos: the correct system passes each of them, and they find their
//! bugs. The scenarios of other systems are tested in those systems' modules.

use crate::place::{DENSE, Place, err, isolated_nodes, out, two_at_a_time};
use serde_json::Value;
use test_support::{FUSE, NAMESPACES, hunt, require};

/// The scenarios that are step files, each with its bug.
const STEP_FILES: [(&str, &str); 3] = [
    ("q1-two-ballots", "count-across-ballots"),
    ("q3-proposal-of-the-dead", "round-forgotten-on-restart"),
    ("q8-older-proposal", "accept-keeps-promise"),
];

fn names(place: &Place) -> Vec<String> {
    let listing = out(&place.run(&["list", "scenarios", "--format", "json"]));
    let mut rows: Vec<Value> = serde_json::from_str(&listing).unwrap();
    rows.retain(|row| row["system"] == "paxos");
    rows.iter()
        .map(|row| row["name"].as_str().unwrap().to_owned())
        .collect()
}

/// Checks that the correct system passes a scenario. Returns whether a third of the faults had an effect.
fn passes_with_confirmed_faults(name: &str) -> bool {
    let place = Place::new();
    // One scenario needs five seconds for a single round.
    let seconds = if name.starts_with("q10") { 6 } else { 2 };
    let typed = format!("test --schedule {name} --time-limit {seconds} --rate {DENSE} --evidence relaxed");
    let output = place.run(&typed.split(' ').collect::<Vec<_>>());
    let output_text = format!("{name}: {}{}", out(&output), err(&output));
    assert_eq!(output.status.code(), Some(0), "{output_text}");
    if STEP_FILES.iter().any(|(scenario, _)| *scenario == name) {
        return true;
    }
    let results = place.results();
    assert_eq!(results["run"]["scenario"]["name"], name, "{output_text}");
    assert!(
        output_text.contains(&format!("The faults follow scenario {name}: ")),
        "{output_text}"
    );
    // On a busy machine, not all faults start in so short a run.
    let mut faults = results["faults"].as_array().unwrap().clone();
    faults.retain(|fault| !fault["started_s"].is_null());

    let confirmed = faults.iter().filter(|fault| fault["confirmed"] == true).count();
    faults.is_empty() == (name == "q2-contended") && confirmed * 3 >= faults.len()
}

#[test]
#[ignore = "needs namespaces, FUSE, luck"]
fn soak_the_correct_system_passes_every_scenario_with_confirmed_faults() {
    require(&[NAMESPACES, FUSE]);
    let names = names(&Place::new());
    two_at_a_time(names, |name| {
        hunt(&name, 6, |_| passes_with_confirmed_faults(&name));
    });
}

#[test]
#[ignore = "needs namespaces"]
fn a_scenario_of_steps_shows_its_bug_in_the_first_run() {
    require(&[NAMESPACES]);
    for (name, bug) in STEP_FILES {
        let output = Place::new().run(&["test", "--schedule", name, "--bug", bug]);
        assert_eq!(
            output.status.code(),
            Some(1),
            "{name}: {}{}",
            out(&output),
            err(&output)
        );
    }
}

#[test]
fn a_scenario_belongs_to_a_system_and_has_to_exist() {
    let place = Place::new();
    let isolated_nodes = place.write("loners.toml", &isolated_nodes("decrees"));
    for (arguments, complaint) in [
        (
            &["test", "--schedule", "q6-pausd-proposer"][..],
            "--schedule q6-pausd-proposer: no such file; unknown scenario `q6-pausd-proposer`: did you mean \
             `q6-paused-proposer`?",
        ),
        (
            &["test", "--schedule", "etcd-20418"],
            "this is a scenario of etcd, not of paxos; use harness test etcd --schedule etcd-20418",
        ),
        (
            &["test", &isolated_nodes, "--schedule", "alone"],
            "no such file, and loners has no scenarios",
        ),
        (
            &["test", "--schedule", "q7-newer-ballots", "--node-count", "3"],
            "unknown node \"n4\"; known: n1, n2, n3",
        ),
    ] {
        let output = place.run(arguments);
        assert!(!output.status.success());
        assert!(err(&output).contains(complaint), "{}", err(&output));
    }
}

/// Some scenarios depend on milliseconds. This test looks
/// for the first bug of each scenario, or for all bugs with `SCENARIO_BUGS=9`.
#[test]
#[ignore = "needs namespaces, FUSE, luck"]
fn soak_every_scenario_finds_its_bug() {
    require(&[NAMESPACES, FUSE]);
    let bugs_max = std::env::var("SCENARIO_BUGS").map_or(1, |count| count.parse().unwrap());
    let harness = |arguments: &str| Place::new().run(&Vec::from_iter(arguments.split(' ')));
    let scenarios: Vec<Value> =
        serde_json::from_slice(&harness("list scenarios --format json").stdout).unwrap();
    for scenario in scenarios.iter().filter(|scenario| scenario["system"] == "paxos") {
        let name = scenario["name"].as_str().unwrap();
        for bug in scenario["bugs"].as_str().unwrap().split(' ').take(bugs_max) {
            // This bug is safe but makes no progress, which the evidence rules report as unknown.
            let expected = if bug == "need-all-acceptors" { 2 } else { 1 };
            let test = format!("test --schedule {name} --bug {bug} --fail-fast --time-limit 30 --rate 1500");
            hunt(&test, 12, |seed| {
                let output = harness(&format!("{test} --seed {seed}"));
                output.status.code() == Some(expected)
                    && (expected == 1 || String::from_utf8_lossy(&output.stdout).contains("up and connected"))
            });
        }
    }
}
