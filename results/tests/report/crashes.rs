//! How crashes appear in the documents, and how they affect the verdict.

use crate::ci::junit_message;
use crate::script::{Script, render, worked};
use results::{Outcome, Results};
use serde_json::json;

fn exit(script: &mut Script, at_ms: u64, node: &str, status: &str) {
    let value = json!({"node": node, "status": status});
    script.line(
        at_ms,
        json!({"process": "cluster", "type": "info", "f": "exit", "value": value}),
    );
}

/// A decree is decided twice: on n1 at 1 s, and on n4 at 2 s. `node` exits at `at_ms`.
fn two_decisions(at_ms: u64, node: &str, status: &str) -> (Results, String, String) {
    let mut script = Script::new(&[]);
    script.phase(0, "set-up").phase(10, "run");
    let mut exited = false;
    for (client, value, from_ms) in [(0, 17, 1_000), (3, 42, 2_000)] {
        if !exited && at_ms < from_ms {
            exit(&mut script, at_ms, node, status);
            exited = true;
        }
        script.op(
            client,
            "propose",
            &json!(value),
            &json!(value),
            from_ms,
            from_ms + 40,
        );
    }
    render(&script.history())
}

const TWICE: &str = "Decree 147 was decided twice: first as 17, then as 42.";

#[test]
fn a_violation_is_the_headline_and_a_crash_follows_it() {
    let segfault = "signal 11 (SIGSEGV)";
    for (at_ms, node, status) in [
        (1_500, "n1", segfault),
        (500, "n5", segfault),
        (500, "n1", segfault),
        (500, "n1", "exit status 0"),
        (500, "n1", "exit status 1"),
    ] {
        let (results, block, page) = two_decisions(at_ms, node, status);
        assert_eq!(results.reason.sentence, TWICE);
        let crash = &results.crashes[0].sentence;
        assert_eq!(&results.reason.detail[0], crash);
        let start = format!(" INVALID  {TWICE}\n\n   {crash}\n\n   A  client 0 ");
        assert!(block.contains(&start), "{block}");
        assert!(page.find("id=\"counterexample\"") < page.find("id=\"crashes\""));
    }
}

#[test]
fn a_crash_that_shows_a_bug_makes_a_legal_history_invalid() {
    let results = |status: &str| {
        let mut script = Script::new(&[]);
        worked(&mut script);
        exit(&mut script, 170, "n2", status);
        exit(&mut script, 180, "n3", status);
        render(&script.history())
    };
    let (invalid, block, page) = results("signal 11 (SIGSEGV)");
    let sentence =
        "n2 crashed 0.2 s after the start: killed by signal 11, segmentation fault; n3 crashed, too.";
    assert_eq!(
        (invalid.verdict, invalid.exit_code, &*invalid.reason.code),
        (Outcome::Invalid, 1, "crash")
    );
    assert_eq!(invalid.reason.sentence, sentence);
    assert_eq!(junit_message(&invalid), sentence);
    assert!(
        block.contains("No other problem was found in 4 operations."),
        "{block}"
    );
    assert_eq!(block.matches("n2 crashed").count(), 1, "{block}");
    assert!(page.contains("CRASHED") && page.contains("id=\"crashes\""));
    let (unknown, block, _) = results("exit status 1");
    assert_eq!(
        (unknown.verdict, &*unknown.reason.code),
        (Outcome::Unknown, "no-unexpected-exit")
    );
    assert!(!unknown.reason.sentence.contains("violation"), "{block}");
}

#[test]
fn crashes_neither_interrupt_nor_repeat_an_error() {
    let mut script = Script::new(&[]);
    script.phase(0, "set-up");
    exit(&mut script, 200, "n1", "exit status 1");
    exit(&mut script, 300, "n3", "exit status 2");
    let sentence = "n2 ended during the start: exit status 1 after 132 ms.".to_owned();
    let detail = ["its last lines:", "  | no licence"].map(str::to_owned);
    let mut results = Results::error(None, &script.history(), sentence, detail.into());
    results.crashes[0].log = vec!["no licence".to_owned()];
    results.crashes[1].log = vec!["no space".to_owned()];
    let block = results::final_block(&results, None, results::BlockOptions::PLAIN);
    let expected = " after 132 ms.\n\n   its last lines:\n     | no licence\n\n   \
                    n3 crashed 0.3 s after the start: exit status 2.\n   | no space\n─";
    assert!(block.contains(expected), "{block}");
    let summary = results::markdown(&results, None);
    let position = |words: &str| summary.find(words).unwrap_or_else(|| panic!("{summary}"));
    assert!(position("no licence") < position("n3 crashed"), "{summary}");
    assert!(!summary.contains("n1 crashed"), "{summary}");
}

#[test]
fn the_share_without_a_quorum_counts_only_the_main_phase() {
    let mut script = Script::new(&["kill"]);
    script.phase(0, "run");
    script.op(0, "propose", &json!(17), &json!(17), 10, 20);
    let fault = json!({"kind": "kill", "nodes": ["n1", "n2", "n3"]});
    for step in ["requested", "installed"] {
        let value = json!({"id": 1, "step": step, "fault": fault, "felt": true});
        script.line(
            5_000,
            json!({"process": "nemesis", "type": "info", "f": "kill", "value": value}),
        );
    }
    let page = render(&script.phase(10_000, "heal").phase(30_000, "tear-down").history()).2;
    assert!(crate::terms::unlinked(&page).contains("50 % of the main phase, and 20.0 s outside it"));
}
