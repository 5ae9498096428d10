//! A builder for synthetic runs, and tests of the rules' messages about them.

mod excuses;
mod liveness;

use crate::{Coverage, Failure, Rule, Writer};
use checker::Model;
use history::{History, Note, Phase, StopReason};
use serde_json::{Value, json};
use std::collections::BTreeMap;

const KEYS: u64 = 8;
/// The phases, with their start times in milliseconds.
const PHASES: [(u64, &str); 6] = [
    (0, "set-up"),
    (0, "run"),
    (20_000, "heal"),
    (20_000, "recover"),
    (24_000, "final"),
    (30_000, "tear-down"),
];

/// A run with a main phase of 20 s, recovery until 24 s, and then final reads. One client per node writes and
/// reads registers. The test chooses the outcomes.
pub struct Run {
    nodes: u64,
    header: Value,
    /// Time between two operations of a client.
    every_ms: u64,
    /// Lines about faults, with their times.
    faults: Vec<(u64, Value)>,
}

impl Run {
    pub fn new(nodes: u64) -> Run {
        let names: Vec<String> = (1..=nodes).map(|node| format!("n{node}")).collect();
        let header = json!({
            "schema": "harness.history/v1", "run": "r", "system": "mydb", "workload": "register", "model": "cas-register",
            "seed": 1, "nodes": names, "clients": nodes, "nemesis": [], "client_timeout_ns": 1_000_000_000,
            "started_at": "2026-11-23T06:45:12Z",
        });
        Run {
            nodes,
            header,
            every_ms: 50,
            faults: Vec::new(),
        }
    }

    pub fn every(self, every_ms: u64) -> Run {
        Run { every_ms, ..self }
    }

    pub fn with_failover(mut self, failover_ms: u64) -> Run {
        self.header["failover_ns"] = json!(failover_ms * 1_000_000);
        self
    }

    pub fn served_by_primary(mut self) -> Run {
        self.header["served_by_primary"] = json!(true);
        self
    }

    /// Adds a fault, such as `{"kind": "kill", "nodes": ["n1"]}`.
    pub fn fault(mut self, fault: &Value, from_ms: u64, to_ms: u64) -> Run {
        let id = self.faults.len();
        self.header["nemesis"] = json!([fault["kind"]]);
        let steps = [
            (from_ms, "requested"),
            (from_ms, "installed"),
            (to_ms, "healing"),
            (to_ms, "healed"),
        ];
        self.faults.extend(steps.map(|(ms, step)| {
            let value = json!({"id": id, "step": step, "fault": fault, "felt": true});
            let line = json!({"process": "nemesis", "type": "info", "f": fault["kind"], "value": value});
            (ms, line)
        }));
        self
    }

    /// Adds a note of the harness.
    pub fn note(mut self, ms: u64, kind: &str, value: &Value) -> Run {
        let line = json!({"process": "harness", "type": "info", "f": kind, "value": value});
        self.faults.push((ms, line));
        self
    }

    /// Builds the history. `outcome` takes the time in milliseconds, the node and the function of an
    /// operation. It returns the type of the completion, a cause such as `not-sent` for a failure, `slow` for a success after a second, or an empty string to skip the operation.
    pub fn history(&self, outcome: impl Fn(u64, u64, &str) -> &'static str) -> History {
        let phase = |(ms, phase): (u64, &str)| {
            let line = json!({"process": "harness", "type": "info", "f": "phase", "value": phase});
            (ms, line)
        };
        let mut lines: Vec<(u64, Value)> = PHASES.map(phase).to_vec();
        lines.extend(self.faults.clone());
        let mut registers: BTreeMap<u64, Value> = BTreeMap::new();
        let mut process = 0;
        let mut operation = |ms: u64, node: u64, f: &str, key: u64| {
            let is_slow = outcome(ms, node, f) == "slow";
            let kind = if is_slow { "ok" } else { outcome(ms, node, f) };
            if kind.is_empty() {
                return;
            }
            process += 1;
            let event = |kind: &str, value: &Value| {
                json!({
                    "process": process, "type": kind, "f": f, "key": key, "value": value,
                    "node": format!("n{node}"),
                })
            };
            let argument = if f == "read" { Value::Null } else { json!(process) };
            lines.push((ms, event("invoke", &argument)));
            if kind == "ok" && f == "write" {
                registers.insert(key, argument.clone());
            }
            let result = match f {
                "read" if kind == "ok" => registers.get(&key).cloned().unwrap_or_default(),
                _ => argument,
            };
            // Without a response, a client times out after a second.
            let took_ms = if kind == "info" || is_slow { 1_000 } else { 20 };
            let mut completion = event(kind, &result);
            if !["ok", "fail", "info"].contains(&kind) {
                (completion["type"], completion["error_cause"]) = (json!("fail"), json!(kind));
            }
            lines.push((ms + took_ms, completion));
        };
        for (turn, ms) in (0..).zip((0..24_000).step_by(self.every_ms as usize)) {
            for node in 1..=self.nodes {
                operation(ms + node, node, "write", turn % KEYS);
                operation(ms + self.nodes + node, node, "read", (turn + node - 1) % KEYS);
            }
        }
        for key in 0..KEYS {
            for node in 1..=self.nodes {
                operation(24_001 + 200 * key + node, node, "read", key);
            }
        }
        lines.sort_by_key(|(ms, _)| *ms);
        let lines = (0u64..).zip(lines).map(|(index, (ms, mut line))| {
            (line["index"], line["time"]) = (json!(index), json!(ms * 1_000_000));
            line.to_string()
        });
        let lines: Vec<String> = std::iter::once(self.header.to_string()).chain(lines).collect();
        history::read_bytes((lines.join("\n") + "\n").as_bytes()).unwrap()
    }

    /// The rules that this run fails: `name: value`.
    pub fn failed(&self, outcome: impl Fn(u64, u64, &str) -> &'static str) -> Vec<String> {
        let failed = self.failed_rules(outcome).into_iter();
        failed
            .map(|Rule { rule, value, .. }| format!("{rule}: {value}"))
            .collect()
    }

    fn failed_rules(&self, outcome: impl Fn(u64, u64, &str) -> &'static str) -> Vec<Rule> {
        let history = self.history(outcome);
        let analysis = checker::check(&history, Model::CasRegister).unwrap();
        assert!(analysis.violations.is_empty(), "{:?}", analysis.violations);
        let coverage = Coverage::new(&history);
        let rules = crate::rules(&history, &analysis, &coverage, None, Writer::Gone);
        rules.into_iter().filter(|rule| !rule.ok).collect()
    }
}

/// Whether one of the messages starts with `beginning`.
fn begins(failed: &[String], beginning: &str) -> bool {
    failed.iter().any(|sentence| sentence.starts_with(beginning))
}

#[test]
fn a_system_that_works_passes_all_rules() {
    assert_eq!(Run::new(3).failed(|_, _, _| "ok"), [""; 0]);
    assert_eq!(Run::new(1).failed(|_, _, _| "ok"), [""; 0]);
    // Half of the writes fail, but some succeed all the time.
    let half = Run::new(3).failed(|ms, node, f| match f {
        "write" if (ms / 50 + node) % 2 == 0 => "fail",
        _ => "ok",
    });
    assert_eq!(half, [""; 0]);
}

#[test]
fn a_permanent_outage_is_reported_with_its_start_time() {
    for (outcome, nodes) in [("fail", 3), ("info", 3), ("info", 1)] {
        let failed = Run::new(nodes).failed(|ms, _, _| if ms < 13_000 { "ok" } else { outcome });
        let none = format!(
            "run-finished: none of the {} final reads succeeded; the last result came at 13.0 s",
            8 * nodes
        );
        assert!(begins(&failed, &none), "{failed:?}");
        assert!(
            begins(&failed, "progress: no operation succeeded from 13.0 to "),
            "{failed:?}"
        );
        assert!(
            begins(&failed, "objects-answered: none of the last "),
            "{failed:?}"
        );
    }
}

#[test]
fn a_system_that_only_reads_at_the_end_fails() {
    // The main phase ends after 4 s without writes, but clients also write while the nodes recover.
    let failed = Run::new(3).failed(|ms, _, f| match f {
        "write" if ms >= 16_000 => "fail",
        _ => "ok",
    });
    assert_eq!(failed.len(), 1, "{failed:?}");
    let beginning =
        "progress: no write succeeded from 16.0 to 24.0 s, although all nodes were up and connected (0 of ";
    assert!(begins(&failed, beginning), "{failed:?}");
}

#[test]
fn a_single_final_timeout_passes_all_rules() {
    let failed = Run::new(1).failed(|ms, _, _| if ms == 24_202 { "info" } else { "ok" });
    assert_eq!(failed, [""; 0]);
}

#[test]
fn an_object_whose_last_operations_and_final_reads_time_out_is_named() {
    // The times select the last operation on register 7 before the final phase, and its final reads.
    let failed = |nodes: u64, times: &[u64]| {
        Run::new(nodes).failed(|ms, _, _| if times.contains(&ms) { "info" } else { "ok" })
    };
    let still =
        "objects-answered: none of the last 2 operations on register 7 through n1 succeeded (from 24.0 s on)";
    assert_eq!(failed(1, &[23_952, 25_402]), [still]);
    let sentences = failed(3, &[25_402, 25_403, 25_404]);
    let unread = "run-finished: no final read of register 7 was answered";
    assert_eq!(sentences[0], unread, "{sentences:?}");
    assert_eq!(failed(3, &[25_402, 25_403]), [""; 0], "one node answers");
}

#[test]
fn a_run_that_was_stopped_early_needs_a_reason() {
    let verdict = |writes_from_ms| {
        let outcome = |ms, _, f: &str| {
            if f == "write" && ms >= writes_from_ms {
                "fail"
            } else {
                "ok"
            }
        };
        let mut history = Run::new(3).history(outcome);
        let is_final = |note: &Note| matches!(note, Note::Phase(Phase::Final));
        history.notes.retain(|(_, note)| !is_final(note));
        history
            .notes
            .push((19_000_000_000, Note::Stop(StopReason::Stall)));
        let analysis = checker::check(&history, Model::CasRegister).unwrap();
        let rules = crate::rules(&history, &analysis, &Coverage::new(&history), None, Writer::Gone);
        let rule = rules
            .into_iter()
            .find(|rule| rule.rule == "run-finished")
            .unwrap();
        (rule.asked, rule.ok)
    };
    assert_eq!(verdict(8_000), (false, true), "no write succeeds");
    assert_eq!(verdict(u64::MAX), (true, false));
}

#[test]
fn a_dead_node_is_named_in_the_summary_of_final_reads() {
    let outcome = |ms, node, _: &str| if node == 3 && ms >= 5_000 { "info" } else { "ok" };
    let history = Run::new(3).history(outcome);
    let summary = crate::final_responses::FinalResponses::new(&history)
        .unwrap()
        .summary();
    assert_eq!(summary, "16 of 24 final reads were answered, none through n3");
    let failed = Run::new(3).failed(outcome);
    assert!(
        begins(
            &failed,
            "recovered: no operation through n3 succeeded after 5.0 s"
        ),
        "{failed:?}"
    );
}

#[test]
fn a_primary_that_reaches_a_majority_makes_progress_for_all_overlapping_majorities() {
    let stalls = |nodes: u64, cut: Value| {
        let partition = json!({"kind": "partition", "shape": "random-links", "sides": [], "cut": cut});
        let run = Run::new(nodes).every(200).served_by_primary();
        let history = run
            .fault(&partition, 2_000, 7_000)
            .history(|_, node, _| if node == 1 { "ok" } else { "fail" });
        crate::stall(&Coverage::new(&history).progress)
    };
    assert_eq!(stalls(3, json!([["n1", "n2"]])), None);
    // n1 is in no fully connected majority, but reaches n2 and n3.
    assert_eq!(stalls(5, json!([["n1", "n4"], ["n1", "n5"], ["n2", "n3"]])), None);
    let isolated = stalls(3, json!([["n1", "n2"], ["n1", "n3"]])).unwrap();
    let sentence = "succeeded through the majority from 2.0 to 7.0 s, although n2 n3 were up and connected";
    assert!(isolated.contains(sentence), "{isolated}");
}

#[test]
fn idle_time_is_not_reported_as_a_standstill() {
    let failed = Run::new(3).every(200).failed(|ms, _, _| match ms {
        0..2_000 => "ok",
        2_000..4_000 | 24_000.. => "fail",
        _ => "",
    });
    let sentence = failed
        .iter()
        .find(|sentence| sentence.starts_with("objects-answered"))
        .unwrap();
    assert!(
        sentence.ends_with("through n1 n2 n3 succeeded; 7 other objects also failed at the end"),
        "{sentence}"
    );
}

#[test]
fn too_few_operations_are_not_blamed_on_the_majority() {
    let reason = |to_ms: u64| {
        let kill = json!({"kind": "kill", "nodes": ["n1"]});
        let history = Run::new(3)
            .every(2_000)
            .fault(&kill, 2_000, to_ms)
            .history(|_, _, _| "ok");
        crate::progress::under_faults(&Coverage::new(&history).progress).value
    };
    assert!(reason(6_000).starts_with("too few operations"));
    assert!(reason(3_000).starts_with("no majority stayed connected"));
}

#[test]
fn refusals_by_followers_are_not_a_standstill() {
    let remark = |run: Run| {
        let history = run.every(200).history(|ms, node, _| match (ms, node) {
            (5_000..15_000, 1) => "",
            (_, 1) => "ok",
            _ => "fail",
        });
        crate::standstill::objects_answered(&history, Model::CasRegister).map(|rule| rule.value)
    };
    assert!(remark(Run::new(2)).is_some());
    assert_eq!(remark(Run::new(2).served_by_primary()), None);
}

#[test]
fn requests_that_were_not_sent_count_against_no_rule_of_progress() {
    let run = Run::new(3).fault(&json!({"kind": "kill", "nodes": ["n1"]}), 1_000, 19_000);
    for (outcome, is_blamed) in [("fail", true), ("not-sent", false)] {
        let failed = run.failed(|ms, _, _| if ms < 5_000 { "ok" } else { outcome });
        for rule in ["progress", "recovered", "objects-answered"] {
            assert_eq!(begins(&failed, rule), is_blamed, "{rule}: {failed:?}");
        }
        assert!(!failed.is_empty(), "the final reads are missing");
    }
}

#[test]
fn each_failed_rule_says_whether_the_system_or_the_test_has_failed() {
    use Failure::{Stall, Suspected};
    let kill = json!({"kind": "kill", "nodes": ["n1"]});
    let outage = Run::new(3)
        .fault(&kill, 1000, 2000)
        .failed_rules(|ms, _, _| if ms < 9000 { "ok" } else { "info" });
    let dead = Run::new(3).failed_rules(|_, _, _| "fail");
    let idle = Run::new(3)
        .fault(&kill, 1000, 2000)
        .failed_rules(|ms, _, f| if ms < 21_000 && f == "write" { "" } else { "ok" });
    for (rules, name, failure) in [
        (&outage, "progress", Some(Stall)),
        (&outage, "recovered", Some(Stall)),
        (&outage, "run-finished", Some(Stall)),
        (&outage, "objects-answered", Some(Stall)),
        (&outage, "outcomes-known", Some(Suspected)),
        (&dead, "something-judged", Some(Suspected)),
        (&dead, "every-operation-worked", Some(Suspected)),
        (&idle, "operations-overlap", None),
    ] {
        assert_eq!(
            rules.iter().find(|it| it.rule == name).map(|it| it.failure),
            Some(failure),
            "{name}: {rules:?}"
        );
    }
    assert!(idle.iter().all(|rule| rule.failure.is_none()), "{idle:?}");
}

#[test]
fn a_long_fault_without_an_effect_counts_against_the_other_long_faults_of_its_kind() {
    let is_confirmed = |faults: u64, flap: Value| {
        let cut =
            json!({"kind": "partition", "shape": "one", "sides": [], "cut": [["n1", "n2"]], "flap": flap});
        let add = |run: Run, number| run.fault(&cut, 1_500 * number, 1_500 * number + 1_200);
        let mut run = (0..faults).fold(Run::new(3).every(1_000), add);
        for (_, line) in &mut run.faults[..4] {
            line["value"]["felt"] = json!(false);
        }
        let history = run.history(|_, _, _| "ok");
        crate::faults::confirmed(&history, &Coverage::new(&history)).ok
    };
    assert!(!is_confirmed(9, Value::Null) && is_confirmed(10, Value::Null));
    assert!(is_confirmed(4, json!({"cut_ms": 20, "whole_ms": 200})));
}
