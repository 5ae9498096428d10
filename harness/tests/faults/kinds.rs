//! Each kind of fault alone, and all kinds together: they take effect on a correct system, which recovers.

use crate::page::assert_report_loads_cleanly;
use crate::place::{HARNESS, Place, Run};
use serde_json::{Value, json};
use std::process::Command;
use test_support::{CHROMIUM, FUSE, NAMESPACES, require};

/// A rate high enough for every fault to have an effect, and low enough for concurrent runs.
const LOAD: [&str; 2] = ["--rate", "300"];

/// Runs the correct system under one kind of fault. Asserts that the run is valid, that the fault took effect
/// with numeric evidence, and that it was healed and every node responded again.
fn assert_takes_effect_and_heals(kind: &str, seed: &str, evidence: &[&str]) {
    let place = match kind {
        "clock" => Place::in_shared_memory(),
        _ => Place::new(),
    };
    // On a busy machine, a short fault may get no successful operation, which strict evidence requires.
    let faults = [
        "--nemesis",
        kind,
        "--op-limit",
        "1500",
        "--seed",
        seed,
        "--evidence=relaxed",
    ];
    let run = place.run(&[&faults[..], &LOAD[..]].concat());
    assert_eq!(
        (run.code, &run.results["verdict"]),
        (Some(0), &json!("valid")),
        "{}",
        run.text
    );
    run.assert_no_violation();
    let (ok, words) = run.rule("faults-took-effect");
    assert!(ok, "{words}");
    let is_of_kind = run.faults().iter().all(|fault| fault["kind"] == kind);
    assert!(is_of_kind, "{:?}", run.faults());
    let felt: Vec<String> = run
        .faults()
        .iter()
        .filter(|fault| fault["confirmed"] == true)
        .map(Run::evidence)
        .collect();
    for words in evidence {
        let has = |output_text: &&String| {
            output_text.contains(words) && output_text.contains(|c: char| c.is_ascii_digit())
        };
        assert!(
            felt.iter().any(|output_text| has(&output_text)),
            "no {words:?} in {felt:?}"
        );
    }
    assert_healed(&run);
}

/// Asserts that every started fault was healed, and that every node responded again.
fn assert_healed(run: &Run) {
    let steps = run.steps();
    let has = |id: &Value, step: &str| {
        let of_fault = |it: &&Value| it["id"] == *id && it["step"] == step;
        steps.iter().any(|it| of_fault(&it))
    };
    for fault in run.faults() {
        let was_done = fault["started_s"].is_f64();
        assert!(!was_done || has(&fault["id"], "healed"), "not undone: {fault}");
    }
    let (ok, words) = run.rule("recovered");
    assert!(ok && words.starts_with("every node answered again"), "{words}");
}

#[test]
fn every_form_is_in_the_documentation() {
    let docs = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/faults.md");
    let docs = std::fs::read_to_string(docs).unwrap();
    let [listed, by_alias] =
        ["nemeses", "faults"].map(|name| Command::new(HARNESS).args(["list", name]).output().unwrap());
    assert_eq!(by_alias, listed);
    let listed = String::from_utf8(listed.stdout).unwrap();
    let forms: Vec<(&str, &str)> = listed
        .lines()
        .filter_map(|line| line.split_whitespace().next()?.split_once(':'))
        .collect();
    assert!(forms.len() > 30, "{forms:?}");
    for (kind, form) in forms {
        let section = docs.split(&format!("### {kind}\n")).nth(1).unwrap();
        let section = section.split("\n#").next().unwrap();
        let row = format!("| `{form}`");
        // Pauses and terminations have the same forms as kills, which are documented once. The same holds for
        // client faults.
        assert!(
            section.contains(&row) || ["pause", "terminate", "client-kill"].contains(&kind),
            "{kind}:{form} is not told"
        );
    }
}

#[test]
#[ignore = "needs namespaces"]
fn partitions_take_effect_and_heal() {
    require(&[NAMESPACES]);
    assert_takes_effect_and_heals("partition", "3", &["packets dropped on", "links cut"]);
}

#[test]
#[ignore = "needs namespaces"]
fn kills_take_effect_and_nodes_restart() {
    require(&[NAMESPACES]);
    assert_takes_effect_and_heals("kill", "3", &["gone after", "answering after"]);
}

#[test]
#[ignore = "needs namespaces"]
fn pauses_take_effect_and_nodes_resume() {
    require(&[NAMESPACES]);
    assert_takes_effect_and_heals("pause", "3", &["stopped after", "resumed after"]);
}

#[test]
#[ignore = "needs namespaces"]
fn terminations_take_effect_and_nodes_restart() {
    require(&[NAMESPACES]);
    assert_takes_effect_and_heals("terminate", "3", &["exit status 0", "answering after"]);
}

#[test]
#[ignore = "needs namespaces"]
fn packet_faults_take_effect_and_heal() {
    require(&[NAMESPACES]);
    assert_takes_effect_and_heals("packet", "3", &["packets"]);
}

#[test]
#[ignore = "needs namespaces, FUSE"]
fn disk_faults_are_injected_and_healed() {
    require(&[NAMESPACES, FUSE]);
    assert_takes_effect_and_heals("disk", "3", &["requests"]);
}

#[test]
#[ignore = "needs namespaces"]
fn clock_faults_take_effect_and_heal() {
    require(&[NAMESPACES]);
    assert_takes_effect_and_heals("clock", "3", &["ms off"]);
}

#[test]
#[ignore = "needs namespaces, FUSE, Chromium"]
fn soak_all_faults_together_give_a_valid_run_and_a_working_report() {
    require(&[NAMESPACES, FUSE, CHROMIUM]);
    let place = Place::new();
    // Among so many faults, a short pause may get no operation while a quorum is up, which strict evidence requires.
    let all = [
        "--nemesis=all",
        "--time-limit=10",
        "--seed=3",
        "--evidence=relaxed",
    ];
    let run = place.run(&[&all[..], &LOAD[..]].concat());
    assert_eq!(
        (run.code, &run.results["verdict"]),
        (Some(0), &json!("valid")),
        "{}",
        run.text
    );
    let (ok, words) = run.rule("faults-took-effect");
    assert!(ok, "{words}");
    assert_healed(&run);
    let words = |of: &str| {
        run.faults()
            .iter()
            .any(|fault| fault["beginning"].as_str().unwrap().starts_with(of))
    };
    assert!(
        words("power failure ") && !words("kill n"),
        "with disks, every kill is a power failure"
    );
    assert_report_loads_cleanly(&run);
}
