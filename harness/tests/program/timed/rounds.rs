//! Runs of rounds, for systems that decide one value in their lifetime.

use crate::place::{CERTAIN_BUG, Place, ROOT, assert_valid_history, isolated_nodes, out};
use history::{History, Outcome};
use std::collections::{BTreeMap, BTreeSet};
use test_support::{NAMESPACES, PYTHON};

/// Three nodes of the built-in Paxos, used for a single decree. Each prints a line on stdout when it starts.
fn one_decree(place: &Place, node_keys: &str) -> String {
    let text = isolated_nodes("decrees")
        .replace("{key}", "1")
        .replace("[node]", &format!("nodes = 3\n[node]\n{node_keys}"))
        .replace(
            "\"{node}={ip}:7001\"]",
            "\"{peers}\"]\npeers.each = '{node}={ip}:7001'",
        )
        .replace(
            "command = [",
            r#"command = ["sh", "-c", 'echo "hello from stdout"; exec "$@"', "sh", "#,
        );
    place.write("system.toml", &text)
}

/// The decided values of each round.
fn decisions(history: &History) -> BTreeMap<u32, BTreeSet<String>> {
    let mut decisions: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for operation in &history.operations {
        if operation.outcome == Outcome::Ok && !operation.output.is_null() {
            decisions
                .entry(operation.key)
                .or_default()
                .insert(format!("{:?}", operation.output));
        }
    }
    decisions
}

#[test]
fn each_round_decides_a_new_value_on_an_empty_cluster() {
    let place = Place::new();
    let path = one_decree(&place, "");
    let options = "--nemesis partition,kill --op-limit 90 --time-limit 3m --client-timeout 20s --seed 1";
    let (_, results) = place.run_test(&[&["test", &path][..], &Vec::from_iter(options.split(' '))].concat());
    assert_valid_history(&results, &["propose", "read"]);
    let history = place.history();
    let decisions = decisions(&history);
    assert!(history.setup.rounds && decisions.len() >= 3, "{decisions:?}");
    assert_eq!(
        decisions.values().flatten().collect::<BTreeSet<_>>().len(),
        decisions.len(),
        "{decisions:?}"
    );
    assert!(place.read("history.jsonl").contains(r#""process":"nemesis""#));
}

#[test]
fn a_violation_in_a_round_is_reported_with_stdout_and_replayed() {
    let place = Place::new();
    let path = one_decree(&place, &format!("args = ['--bug', '{CERTAIN_BUG}']"));
    place.expect(
        1,
        &format!("test {path} --nemesis none --op-limit 200 --fail-fast --client-timeout 20s --seed 1"),
    );
    assert!(place.read("nodes/n1/stdout.log").contains("hello from stdout"));
    // The report shows only the lines of a few milliseconds, so a line is put there afterwards.
    let violation = &place.results()["violations"][0];
    let [from_s, to_s] = [0, 1].map(|end| violation["window_s"][end].as_f64().unwrap());
    let key = violation["key"].to_string().replace('"', "");
    let line = format!("{:.6} decree={key} is on stdout\n", from_s.midpoint(to_s));
    std::fs::write(place.latest().join("nodes/n1/stdout.log"), line).unwrap();
    place.expect(0, "report latest");
    assert!(place.read("report.html").contains(" is on stdout"));
    place.expect(1, "replay latest");
    assert!(place.history().setup.rounds);
}

#[test]
fn a_wave_does_not_wait_for_a_fault_whose_nodes_are_down() {
    let place = Place::new();
    let path = one_decree(&place, "");
    let fault =
        |kind| serde_json::json!({"start_ms": 0, "end_ms": 50, "fault": {"kind": kind, "nodes": ["n1"]}});
    let schedule = serde_json::json!({"faults": [fault("terminate"), fault("kill")]});
    let schedule = place.write("faults.json", &schedule.to_string());
    // The wait would end the run after its first round.
    let limits = ["--time-limit=50", "--op-limit=30", "--client-timeout=20s"];
    place.run_test(&[&["test", &path, "--schedule", &schedule][..], &limits].concat());
    assert!(decisions(&place.history()).len() > 1);
}

#[test]
fn without_rounds_the_run_has_one_decree() {
    let place = Place::new();
    let path = one_decree(&place, "");
    let (_, results) = place.run_test(&[
        "test",
        &path,
        "--no-rounds",
        "--nemesis",
        "none",
        "--op-limit",
        "60",
    ]);
    assert_eq!(results["checks"][0]["verdict"], "valid");
    let history = place.history();
    assert!(!history.setup.rounds && history.keys.len() == 1);
}

#[test]
fn state_that_survives_the_reset_is_an_error_and_not_a_violation() {
    let place = Place::new();
    let path = place.write(
        "system.toml",
        r#"name = "leak"
        description = "keeps its decision beside the descriptor"
        real_files = true
        nodes = 1
        [node]
        command = ["sh", "-c", "echo ready; exec sleep 600"]
        ports = [7000]
        ready.log = "ready"
        [workload.decree.propose]
        command = ["sh", "-c", "ln -s {value} decision; readlink decision"]
        answers = [{ exit = 0, match = '(\d+)', outcome = "ok" }]"#,
    );
    let text = place.expect(255, &format!("test {path} --nemesis none --client-timeout 20s"));
    assert!(text.contains("keeps state outside {data}"), "{text}");
    assert!(text.contains("--no-rounds"), "{text}");
    std::fs::remove_file(place.directory.path().join("decision")).unwrap();
    let options = "--nemesis none --client-timeout 20s --op-limit 20 --evidence off --no-rounds";
    let text = place.expect_words(0, &format!("test {path} {options}"));
    assert!(text.contains("The run had no stepped rounds, because"), "{text}");
}

#[test]
#[ignore = "needs several rounds that wait for an election"]
fn soak_the_advised_failover_time_lets_each_round_wait_for_its_election() {
    let place = Place::new();
    // Only the first election is quick. Its mark is a real file, because each round gets a new private view.
    let descriptor = r#"name = "elects"
        real_files = true
        description = "refuses proposals until its election"
        nodes = 1
        [node]
        command = ["sh", "-c", "ln -sfn {data} {dir}/data; echo ready; mkdir {dir}/first || sleep 3; touch {data}/elected; exec sleep 600"]
        ports = [7000]
        ready.log = "ready"
        [workload.decree.propose]
        command = ["sh", "-c", "cd data; test -e elected || exit 3; ln -s {value} decision; readlink decision"]
        answers = [{ exit = 0, match = '(\d+)', outcome = "ok" }, { exit = 3, outcome = "fail" }]
        [workload.decree.read]
        command = ["sh", "-c", "readlink data/decision"]
        answers = [{ exit = 0, match = '(\d+)', outcome = "ok" }, { exit = 1, outcome = "ok", empty = true }]"#;
    let path = place.write("system.toml", descriptor);
    let test = format!("test {path} --steps off --nemesis none --time-limit 12 --concurrency 4 --seed 1");
    let text = place.expect_words(2, &test);
    assert!(
        text.contains("a higher `failover_ms` in the descriptor"),
        "{text}"
    );
    place.write("system.toml", &format!("failover_ms = 10000\n{descriptor}"));
    place.expect(0, &test);
    assert!(decisions(&place.history()).len() > 1);
}

#[test]
fn rounds_without_decisions_are_not_valid() {
    let place = Place::new();
    let header = serde_json::json!({
        "schema": "harness.history/v1", "run": "r", "system": "s", "workload": "decree", "model": "decree",
        "seed": 1, "nodes": ["n1"], "clients": 1, "nemesis": [], "client_timeout_ns": 1,
        "started_at": "2026-01-01T00:00:00Z", "setup": {"rounds": true}
    });
    let proposal = |key: u32, outcome: &str| {
        let event = |kind: &str| {
            format!(r#"{{"process":1{key},"type":"{kind}","f":"propose","key":{key},"value":1}}"#)
        };
        format!("{}\n{}\n", event("invoke"), event(outcome))
    };
    for (undecided, passes) in [(1, true), (2, false)] {
        let mut text = format!("{header}\n{}{}", proposal(0, "ok"), proposal(0, "ok"));
        text.extend((1..=undecided).map(|key| proposal(key, "info")));
        let output = place.run(&["check", &place.write("history.jsonl", &text), "--format", "json"]);
        let results: serde_json::Value = serde_json::from_str(&out(&output)).unwrap();
        let rules = results["checks"].as_array().unwrap();
        let rule = |name: &str| rules.iter().find(|rule| rule["name"] == name).unwrap();
        assert_eq!(rule("rounds decided")["verdict"] == "valid", passes, "{rules:?}");
        // Proposals that lose their race do not count against decided rounds.
        let mut outcomes = results["coverage"]["evidence"].as_array().unwrap().iter();
        let outcomes = outcomes.find(|rule| rule["rule"] == "outcomes-known");
        assert_eq!(outcomes.unwrap()["ok"], passes, "{results}");
    }
}

#[test]
fn a_run_of_only_stepped_rounds_needs_one_decided_round() {
    let place = Place::new();
    let header = serde_json::json!({
        "schema": "harness.history/v1", "run": "r", "system": "s", "workload": "decree", "model": "decree",
        "seed": 1, "nodes": ["n1"], "clients": 1, "nemesis": [], "client_timeout_ns": 1,
        "started_at": "2026-01-01T00:00:00Z", "setup": {"rounds": true, "first_stepped_key": 11}
    });
    let event = |kind: &str| format!(r#"{{"process":1,"type":"{kind}","f":"propose","key":11,"value":1}}"#);
    for (second, code) in [("ok", 0), ("info", 2)] {
        let text = format!(
            "{header}\n{}\n",
            ["invoke", "ok", "invoke", second].map(event).join("\n")
        );
        let output = place.expect(code, &format!("check {}", place.write("history.jsonl", &text)));
        assert_eq!(output.contains("0 of 1 stepped round"), code == 2, "{output}");
    }
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_the_example_of_the_tutorial_is_correct_unless_a_bug_is_planted() {
    test_support::require(&[NAMESPACES, PYTHON]);
    let (place, path) = (Place::new(), format!("{ROOT}/docs/examples/paxos.toml"));
    let (_, results) = place.run_test(&["test", &path, "--op-limit", "150", "--seed", "1"]);
    assert_valid_history(&results, &["propose", "read"]);
    let text = place.expect(
        1,
        &format!("test {path} --set bug=minority --no-shrink --time-limit 3m"),
    );
    assert!(text.contains("was decided twice"), "{text}");
}
