//! Faults that `history::Fault` cannot express, and that a `FaultName` describes.

use crate::script::{Script, render, worked};
use evidence::coverage::Coverage;
use serde_json::{Value, json};

/// Adds fault 1, of the kind `cpu`. Its steps have the built-in fault `effect`.
fn throttle(script: &mut Script, action: &str, effect: &Value, (from_ms, to_ms): (u64, u64)) {
    let name = json!({"id": 1, "kind": "cpu", "action": action});
    script.line(
        from_ms,
        json!({"process": "harness", "type": "info", "f": "fault-name", "value": name}),
    );
    for (at_ms, step) in [(from_ms, "requested"), (from_ms, "installed"), (to_ms, "healed")] {
        let step = json!({"id": 1, "step": step, "fault": effect, "felt": true});
        script.line(
            at_ms,
            json!({"process": "nemesis", "type": "info", "f": effect["kind"], "value": step}),
        );
    }
}

fn slow_node() -> Value {
    json!({"kind": "disk", "nodes": ["n2"], "effect": {"does": "slow", "mean_ms": 77}})
}

#[test]
fn the_evidence_rules_count_a_named_fault_under_its_kind() {
    for (requested, took_effect) in [("cpu", true), ("disk", false)] {
        let mut script = Script::new(&[requested]);
        throttle(worked(&mut script), "CPU at 10 %", &slow_node(), (100, 200));
        let (results, ..) = render(&script.history());
        let mut rules = results.coverage.evidence.iter();
        let rule = rules.find(|rule| rule.rule == "faults-took-effect").unwrap();
        assert_eq!(rule.ok, took_effect, "{}", rule.value);
        let coverage = Coverage::new(&script.history());
        let cpu = coverage.kinds.iter().find(|it| it.kind == "cpu").unwrap();
        assert_eq!((cpu.confirmed, cpu.begun.total()), (1, 2));
        assert!(coverage.not_exercised.contains(&"disk"));
    }
}

#[test]
fn a_named_fault_has_the_effect_of_its_built_in_fault() {
    let mut script = Script::new(&["cpu"]);
    let majority = json!({"kind": "pause", "nodes": ["n1", "n2", "n3"]});
    throttle(worked(&mut script), "CPU at 0 %", &majority, (100, 200));
    assert_eq!(
        Coverage::new(&script.history()).no_quorum,
        [(100_000_000, 200_000_000)]
    );
}

#[test]
fn documents_show_the_name_in_place_of_the_built_in_fault() {
    let paused = json!({"kind": "pause", "nodes": ["n2"]});
    for (effect, built_in, label) in [
        (slow_node(), "disk slow", ">CPU at 10 %<"),
        (paused, "n2 paused", "<title>n2 CPU at 10 % · "),
    ] {
        let mut script = Script::decided_twice();
        throttle(&mut script, "CPU at 10 %", &effect, (1_005, 1_025));
        let (results, block, page) = render(&script.history());
        let json = serde_json::to_string(&results).unwrap();
        assert!(page.contains(label), "the timeline lacks {label}");
        for document in [json, block, page] {
            assert!(document.contains("CPU at 10 % n2"), "{document}");
            assert!(!document.contains(built_in), "{document}");
        }
    }
}

#[test]
fn a_name_is_untrusted_text() {
    let mut script = Script::decided_twice();
    throttle(&mut script, "<b id=x>\u{1b}[31m", &slow_node(), (1_005, 1_025));
    let (_, block, page) = render(&script.history());
    assert!(block.contains("<b id=x>") && !block.contains('\u{1b}'), "{block}");
    assert!(!page.contains("<b id=x>"));
}
