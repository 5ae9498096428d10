//! An interrupted run is not valid, and its verdict says how far it got.

use crate::script::{Script, checked, render, worked};
use checker::Model;
use evidence::coverage::Coverage;
use evidence::{Strictness, Writer};
use results::{Checked, Environment, Outcome, Results, RunInfo};
use serde_json::json;

/// The `RunInfo` of a 30 s run with these additional options.
fn info(options: serde_json::Value, load_max: Option<f64>) -> RunInfo {
    let mut all = json!({"time_limit_s": 30.0});
    let all = all.as_object_mut().unwrap();
    all.extend(options.as_object().unwrap().clone());
    RunInfo {
        id: "20261123T064512Z-7".to_owned(),
        system: "paxos".to_owned(),
        workload: "decree".to_owned(),
        nemesis: vec!["kill".to_owned()],
        scenario: None,
        seed: 7,
        replay_of: None,
        argv: Vec::new(),
        options: all.clone(),
        started_at: "2026-11-23T06:45:12Z".to_owned(),
        nodes: Vec::new(),
        clients: 10,
        descriptor: None,
        descriptor_text: String::new(),
        command: Vec::new(),
        node_args: Vec::new(),
        program: None,
        program_file: None,
        server_messages: None,
        crash_points: None,
        observations: Default::default(),
        environment: Environment {
            harness: "0.1.0".to_owned(),
            commit: None,
            os: "Linux".to_owned(),
            cpus: 2,
            memory_bytes: 1 << 30,
            network: "switch".to_owned(),
            load_max,
            clock_error_ms: None,
        },
    }
}

/// Operations and a kill, followed by the `later` phases of one second each.
fn run(later: &[&str]) -> Script {
    let mut script = Script::new(&["kill"]);
    worked(&mut script).kill(1, "n3", 100, 200);
    for (number, phase) in (4..).zip(later) {
        let at_ms = number * 1_000 + 10;
        script.phase(at_ms, phase);
        // Every node responds in each phase.
        for client in 0..5 {
            script.op(client, "read", &json!(null), &json!(17), at_ms + 10, at_ms + 20);
        }
    }
    script
}

fn check_script(script: &Script, info: Option<&RunInfo>, strictness: Strictness, writer: Writer) -> Results {
    let mut history = script.cut_off();
    results::document::migration::complete_history(&mut history, info);
    let analysis = checker::check(&history, Model::Decree).unwrap();
    let coverage = Coverage::new(&history);
    Results::of(Checked {
        info,
        strictness,
        writer,
        ..checked(&history, &analysis, &coverage)
    })
}

#[test]
fn an_interrupted_run_reports_how_far_it_got() {
    let info = info(json!({}), None);
    let render = |later: &[&str], writer| {
        let results = check_script(&run(later), Some(&info), Strictness::Strict, writer);
        assert_eq!(results.verdict, Outcome::Unknown, "{later:?}");
        assert_eq!(results.reason.code, "run-finished");
        results.reason.sentence
    };
    let mut cut_off = run(&[]);
    cut_off.op(1, "read", &json!(null), &json!(17), 4_000, 4_110);
    let results = check_script(&cut_off, Some(&info), Strictness::Strict, Writer::Gone);
    assert_eq!(
        (results.exit_code, results.reason.sentence.as_str()),
        (
            2,
            "The run was cut off after 4.1 of 30 s, before healing and final reads."
        )
    );
    assert_eq!(
        render(&["heal"], Writer::Gone),
        "The run was cut off during healing, before its final reads."
    );
    assert_eq!(
        render(&["heal", "recover"], Writer::Gone),
        "The run was cut off during recovery, before its final reads."
    );
    assert_eq!(
        render(&["heal", "recover", "final"], Writer::Gone),
        "The run was cut off during its final reads."
    );
    assert_eq!(
        render(&["heal", "recover", "final"], Writer::Writing),
        "The run was still in progress during its final reads."
    );
}

#[test]
fn a_finished_run_is_valid() {
    let info = info(json!({}), None);
    let whole = run(&["heal", "recover", "final", "tear-down"]);
    let results = check_script(&whole, Some(&info), Strictness::Strict, Writer::Writing);
    assert_eq!(results.verdict, Outcome::Valid, "{:?}", results.reason);
    // In version 1, `leave_db_running` has no tear-down phase, so only `options.json` shows whether the final
    // reads finished.
    let left = run(&["heal", "recover", "final"]);
    let verdict =
        |info: Option<&RunInfo>| check_script(&left, info, Strictness::Strict, Writer::Gone).verdict;
    let leaves = json!({"leave_db_running": true});
    assert_eq!(
        verdict(Some(&self::info(leaves.clone(), Some(1.5)))),
        Outcome::Valid
    );
    assert_eq!(verdict(Some(&self::info(leaves, None))), Outcome::Unknown);
    assert_eq!(verdict(None), Outcome::Valid, "no read is open");
}

#[test]
fn an_interrupted_run_with_a_violation_is_invalid() {
    let mut script = run(&[]);
    script.op(1, "read", &json!(null), &json!(18), 300, 310);
    let results = check_script(&script, None, Strictness::Strict, Writer::Gone);
    assert_eq!(results.verdict, Outcome::Invalid);
}

#[test]
fn with_evidence_off_an_interrupted_run_is_valid_with_a_remark() {
    let verdict = |strictness| check_script(&run(&[]), None, strictness, Writer::Gone);
    assert_eq!(verdict(Strictness::Relaxed).verdict, Outcome::Unknown);
    let off = verdict(Strictness::Off);
    assert_eq!(off.verdict, Outcome::Valid);
    assert!(
        off.remarks[0].contains("the run was cut off"),
        "{:?}",
        off.remarks
    );
}

#[test]
fn the_run_finished_rule_skips_histories_without_phases() {
    let mut script = Script::new(&[]);
    script.op(0, "propose", &json!(17), &json!(17), 20, 60);
    let (results, ..) = render(&script.history());
    let mut rules = results.coverage.evidence.iter();
    assert!(rules.all(|rule| rule.rule != "run-finished"));
}
