//! The evidence rules that a run must pass to be *valid*.

use crate::script::{Script, render, render_within, worked};
use checker::{Limits, Model};
use evidence::Rule;
use results::{Outcome, Results};
use serde_json::json;

/// Looks up an evidence rule by name.
fn rule_of(results: Results, name: &str) -> Rule {
    let mut rules = results.coverage.evidence.into_iter();
    rules.find(|rule| rule.rule == name).unwrap()
}

#[test]
fn every_evidence_rule_can_fail() {
    let failed = |script: &Script| {
        let (results, block, page) = render(&script.history());
        assert_eq!(results.verdict, Outcome::Unknown, "{block}");
        assert_eq!(results.exit_code, 2);
        assert!(page.contains("no violation found") && !page.contains("all linearizable"));
        let failed = results.coverage.evidence.into_iter().filter(|rule| !rule.ok);
        failed.map(|rule| (rule.rule, rule.value)).collect::<Vec<_>>()
    };
    let has = |failed: &[(String, String)], rule: &str, words: &str| {
        assert!(
            failed
                .iter()
                .any(|(name, value)| name == rule && value.contains(words)),
            "{rule}: {failed:?}"
        );
    };
    let mut none_done = Script::new(&["kill"]);
    worked(&mut none_done);
    has(
        &failed(&none_done),
        "faults-took-effect",
        "no kill took effect, because none was due in time",
    );
    let mut skipped = Script::new(&["kill"]);
    let kill = json!({"id": 1, "step": "skipped", "fault": {"kind": "kill", "nodes": ["n3"]}, "evidence": "n3 is\n down"});
    worked(&mut skipped).line(
        150,
        json!({"process": "nemesis", "type": "info", "f": "kill", "value": kill}),
    );
    has(
        &failed(&skipped),
        "faults-took-effect",
        "no kill took effect, because it was skipped (n3 is down)",
    );
    let mut unfelt = Script::new(&["kill", "partition"]);
    worked(&mut unfelt)
        .kill(1, "n3", 100, 200)
        .cut(2, false, 100, 2_000);
    has(&failed(&unfelt), "faults-confirmed", "had none");
    let mut idle_under_fault = Script::new(&["kill"]);
    worked(&mut idle_under_fault).kill(1, "n3", 300, 2_400);
    has(
        &failed(&idle_under_fault),
        "worked-under-faults",
        "was tried during a kill that left a quorum",
    );
    let mut alone = Script::new(&[]);
    alone
        .phase(0, "run")
        .op(0, "propose", &json!(1), &json!(1), 10, 20)
        .op(1, "read", &json!(null), &json!(1), 30, 40);
    has(
        &failed(&alone),
        "operations-overlap",
        "0 % of operations overlapped",
    );
    let mut only_reads = Script::new(&[]);
    only_reads
        .phase(0, "run")
        .op(1, "read", &json!(null), &json!(null), 10, 40)
        .op(2, "read", &json!(null), &json!(null), 20, 30);
    only_reads.line(
        50,
        json!({"process": 3, "type": "invoke", "f": "propose", "key": 147, "value": 1}),
    );
    has(
        &failed(&only_reads),
        "every-operation-worked",
        "no propose succeeded in the main phase",
    );
    has(
        &failed(&only_reads),
        "outcomes-known",
        "33.3 % of operations have an unknown outcome",
    );
    let (results, ..) = render(&only_reads.history());
    assert_eq!(
        results.reason.sentence,
        "No propose succeeded in the main phase; no violation was found."
    );
    let mut exited = Script::new(&["kill"]);
    worked(&mut exited).kill(1, "n3", 100, 200);
    exited.line(
        170,
        json!({
            "process": "cluster", "type": "info", "f": "exit",
            "value": {"node": "n2", "status": "exit status 101"},
        }),
    );
    has(
        &failed(&exited),
        "no-unexpected-exit",
        "n2 crashed 0.2 s after the start: exit status 101",
    );
    let (results, ..) = render(&exited.history());
    assert_eq!(
        results.reason.sentence,
        "n2 crashed 0.2 s after the start: exit status 101."
    );
    has(
        &failed(&Script::new(&[])),
        "every-operation-worked",
        "there were no operations",
    );
}

#[test]
fn only_a_limited_share_of_short_faults_may_be_unconfirmed() {
    let rule = |unfelt: u32| {
        let mut script = Script::new(&["partition"]);
        worked(&mut script);
        for id in 1..=5 {
            let from_ms = 100 + 20 * u64::from(id);
            script.cut(id, id > unfelt, from_ms, from_ms + 10);
        }
        let (results, ..) = render(&script.history());
        let rule = rule_of(results, "faults-confirmed");
        (rule.ok, rule.value)
    };
    assert_eq!(
        rule(2),
        (true, "3 of 5 faults had an observable effect".to_owned())
    );
    let (ok, words) = rule(3);
    assert!(
        !ok && words.starts_with("2 of 5 faults had an observable effect; "),
        "{words}"
    );
}

#[test]
fn a_partition_of_nodes_that_are_down_needs_no_confirmation() {
    let rule = |down: &[&str]| {
        let mut script = Script::new(&["partition", "kill"]);
        worked(&mut script);
        for id in 1..=5 {
            script.cut(id, id > 1, 400, 1_900);
        }
        for (id, node) in (10..).zip(down) {
            script.kill(id, node, 300, 1_900);
        }
        let (results, ..) = render(&script.history());
        rule_of(results, "faults-confirmed").ok
    };
    assert!(!rule(&[]), "a partition this long must have an effect");
    assert!(!rule(&["n1", "n4"]), "n2 was up, so an effect was expected");
    assert!(rule(&["n1", "n2"]), "one side was down");
}

#[test]
fn a_partition_of_idle_links_is_not_missing_evidence() {
    let rules = |others: Option<bool>, felt: Option<bool>| {
        let mut script = Script::new(&["partition"]);
        worked(&mut script);
        for id in 1..=4 {
            script.cut(id, others, 100 + 20 * u64::from(id), 110 + 20 * u64::from(id));
        }
        script.cut(5, felt, 400, 1_900);
        let (results, ..) = render(&script.history());
        ["faults-took-effect", "faults-confirmed"].map(|name| {
            let rule = rule_of(results.clone(), name);
            (rule.asked, rule.ok)
        })
    };
    assert_eq!(rules(Some(true), Some(false)), [(true, true), (true, false)]);
    assert_eq!(rules(Some(true), None), [(true, true), (true, true)]);
    assert_eq!(
        rules(None, None),
        [(false, true), (false, true)],
        "no link carried packets"
    );
}

#[test]
fn operations_outside_the_main_phase_do_not_count() {
    let mut script = Script::new(&[]);
    script.phase(0, "run").phase(5, "final");
    let null = json!(null);
    script
        .op(0, "propose", &json!(17), &json!(17), 20, 60)
        .op(1, "read", &null, &json!(17), 30, 70);
    let (results, ..) = render(&script.history());
    assert_eq!(results.verdict, Outcome::Unknown);
}

#[test]
fn no_success_is_required_under_a_fault_without_a_quorum() {
    let mut script = Script::new(&["kill"]);
    worked(&mut script);
    for (id, node) in [(1, "n1"), (2, "n2"), (3, "n3")] {
        script.kill(id, node, 300, 400);
    }
    let (results, block, _) = render(&script.history());
    assert_eq!(results.verdict, Outcome::Valid, "{block}");
    let rule = |rule: &&evidence::Rule| rule.rule == "worked-under-faults";
    let found = results.coverage.evidence.iter().find(rule).unwrap();
    assert_eq!(found.value, "there was never a quorum during a kill");
    assert!(!found.asked, "the rule does not apply");
    assert_eq!(results.coverage.no_quorum.count, 1);
}

#[test]
fn an_inapplicable_rule_is_never_shown_as_passed() {
    let mut script = Script::new(&["kill"]);
    worked(&mut script).kill(1, "n3", 100, 200);
    let check = |results: &results::Results, name: &str| {
        let found = results.checks.iter().find(|check| check.name == name);
        found.unwrap().verdict.clone()
    };
    let (results, block, page) = render(&script.history());
    assert_eq!(results.verdict, Outcome::Valid, "{block}");
    assert_eq!(check(&results, "progress"), "not-asked");
    assert_eq!(check(&results, "worked under faults"), "valid");
    let why = "no majority stayed connected long enough under faults";
    assert!(
        block.contains(&format!("Checks that did not apply: progress ({why})")),
        "{block}"
    );
    let listed = |sign: &str| format!("{sign}</span> <b>progress</b> not applicable: {why}");
    assert!(page.contains(&listed("–")) && !page.contains(&listed("✓")));
    assert!(page.contains(&format!(
        "<td class=\"sign-none\">–</td><td>progress</td><td>not applicable: {why}"
    )));
    assert!(results::markdown(&results, None).contains("Checks that did not apply: progress"));
    let junit = results::junit_xml(&results, None).unwrap();
    assert!(
        junit.contains("skipped=\"1\"") && junit.contains(&format!("<skipped message=\"{why}\"/>")),
        "{junit}"
    );
    // In an invalid run, the rule does not count as passed either.
    script.op(3, "propose", &json!(42), &json!(42), 210, 220);
    let (results, block, _) = render(&script.history());
    assert_eq!(results.verdict, Outcome::Invalid);
    assert!(!block.contains("progress"), "{block}");
    // If the rule applies to a run, it is listed with its result.
    let (results, block, page) = render(&stuck().history());
    assert_eq!(check(&results, "progress"), "unknown");
    assert!(
        !block.contains("Checks that did not apply") && page.contains("✕</span> <b>progress</b> no propose"),
        "{block}"
    );
}

/// Two nodes are down for three seconds, during which every proposal fails. Operations before and after that
/// succeed.
fn stuck() -> Script {
    let null = json!(null);
    let mut script = Script::new(&["kill"]);
    worked(&mut script).kill(1, "n1", 1_000, 4_000);
    script.kill(2, "n5", 1_000, 4_000);
    for number in 0..100 {
        let at_ms = 1_000 + 30 * number;
        script.op(2, "read", &null, &json!(17), at_ms, at_ms + 9);
        for (process, node) in [(3, "n4"), (4, "n3")] {
            let event = |kind: &str| {
                json!({
                    "process": process, "type": kind, "f": "propose", "key": 148, "value": 5, "node": node,
                })
            };
            script.line(at_ms, event("invoke")).line(at_ms + 9, event("fail"));
        }
    }
    script.op(0, "propose", &json!(18), &json!(17), 4_100, 4_150).op(
        1,
        "read",
        &null,
        &json!(17),
        4_100,
        4_150,
    );
    script.phase(5_000, "final");
    script
}

#[test]
fn a_stalled_majority_makes_a_run_unknown_and_is_the_headline() {
    let mut script = stuck();
    let (results, block, page) = render(&script.history());
    let value = "no propose succeeded through the majority from 1.0 to 4.0 s, although n2 n3 n4 were up and connected (0 of 192)";
    let sentence = format!("N{}; no violation was found.", &value[1..]);
    assert_eq!((results.verdict, results.exit_code), (Outcome::Unknown, 2));
    assert_eq!(results.reason.code, "progress");
    assert_eq!(results.reason.sentence, sentence);
    assert!(block.contains(&sentence) && page.contains(&sentence));
    let found = |results: &results::Results| {
        let mut rules = results.coverage.evidence.clone().into_iter();
        let rule = rules.find(|rule| rule.rule == "progress").unwrap();
        (rule.ok, rule.value)
    };
    assert_eq!(found(&results), (false, value.to_owned()));
    let event = |kind: &str| json!({"process": 3, "type": kind, "f": "propose", "key": 148, "value": 5, "node": "n4"});
    script.line(2_515, event("invoke")).line(2_520, event("ok"));
    let (results, block, _) = render(&script.history());
    assert_eq!(results.verdict, Outcome::Valid, "{block}");
    let value =
        "every kind of operation succeeded while a majority was up and connected under faults (checked once)";
    assert_eq!(found(&results), (true, value.to_owned()));
}

#[test]
fn a_checker_limit_is_reported_as_the_reason() {
    let mut script = Script::new(&["kill"]);
    worked(&mut script).kill(1, "n3", 100, 200);
    let history = script.history();
    let mut analysis = checker::check(&history, checker::Model::Decree).unwrap();
    analysis.verdict = checker::Verdict::Unknown;
    (analysis.keys.valid, analysis.keys.unknown) = (0, 1);
    let coverage = evidence::coverage::Coverage::new(&history);
    let results = results::Results::new(None, &history, &analysis, &coverage);
    assert_eq!(results.verdict, Outcome::Unknown);
    assert_eq!(results.reason.kind, "checker-limit");
    assert_eq!(
        results.reason.sentence,
        "The checker could not decide the only decree; no violation was found."
    );
}

#[test]
fn a_node_that_never_comes_back_makes_a_run_unknown() {
    let mut script = Script::new(&["kill"]);
    worked(&mut script).kill(1, "n3", 100, 200);
    script.phase(1_000, "heal").phase(1_010, "recover");
    let null = json!(null);
    for client in [0, 1, 3, 4] {
        let at_ms = 1_020 + client;
        script.op(client, "read", &null, &json!(17), at_ms, at_ms + 5);
    }
    script.phase(2_000, "final");
    let (results, block, _) = render(&script.history());
    assert_eq!(results.verdict, Outcome::Unknown, "{block}");
    assert_eq!(
        results.reason.sentence,
        "No operation through n3 succeeded after the last fault; no violation was found."
    );
    script.op(2, "read", &null, &json!(17), 2_100, 2_110);
    let (results, block, _) = render(&script.history());
    assert_eq!(results.verdict, Outcome::Valid, "{block}");
    let rule = results
        .coverage
        .evidence
        .into_iter()
        .find(|it| it.rule == "recovered");
    assert_eq!(
        rule.unwrap().value,
        "every node answered again after the last fault; n3 was the last, after 1.10 s"
    );
}

#[test]
fn if_only_the_primary_serves_one_recovered_node_is_enough() {
    let recovered = |answers: bool| {
        let mut script = Script::new(&["kill"]);
        script.header("served_by_primary", json!(true));
        worked(&mut script).kill(1, "n3", 100, 200);
        script.phase(1_000, "heal").phase(1_010, "recover");
        if answers {
            script.op(1, "read", &json!(null), &json!(17), 1_020, 1_110);
        }
        script.phase(2_000, "final");
        let (results, ..) = render(&script.history());
        let rule = rule_of(results, "recovered");
        (rule.ok, rule.value)
    };
    let words = "n2, the primary, served again 0.10 s after the last fault";
    assert_eq!(recovered(true), (true, words.to_owned()));
    let words = "no operation succeeded after the last fault";
    assert_eq!(recovered(false), (false, words.to_owned()));
}

#[test]
fn the_progress_rule_excludes_and_reports_the_failover_time() {
    // During an 8 s kill, n4 gets a read every 100 ms. Reads fail for the first `stands_still_ms` of the
    // kill.
    let render = |failover_ms: Option<u64>, stands_still_ms: u64| {
        let mut script = Script::new(&["kill"]);
        script
            .header("system", json!("mydb\u{1b}[31m"))
            .header("model", json!("cas-register"));
        if let Some(ms) = failover_ms {
            script.header("failover_ns", json!(ms * 1_000_000));
        }
        script.phase(0, "run").kill(1, "n3", 1_000, 9_000);
        for ms in (1_100..8_900).step_by(100) {
            let event = |kind: &str| json!({"process": 3, "type": kind, "f": "read", "key": 1, "value": null, "node": "n4"});
            let ended = if ms < 1_000 + stands_still_ms {
                "fail"
            } else {
                "ok"
            };
            script.line(ms, event("invoke")).line(ms + 20, event(ended));
        }
        script.phase(9_500, "final");
        let (results, ..) = render_within(&script.history(), Model::CasRegister, &Limits::default());
        let rule = rule_of(results, "progress");
        (rule.asked, rule.ok, rule.value)
    };
    let (asked, ok, value) = render(Some(10_000), 8_000);
    assert!(!asked && ok);
    assert_eq!(
        value,
        "no majority stayed connected long enough under faults, beyond the 10 s that mydb\\u{1b}[31m may take to \
         fail over"
    );
    let (asked, ok, value) = render(Some(4_500), 4_000);
    assert!(asked && ok);
    assert!(
        value.ends_with("(checked once, excluding the 4.5 s that mydb\\u{1b}[31m may take to fail over)"),
        "{value}"
    );
    let (_, ok, value) = render(Some(4_500), 8_000);
    assert!(!ok);
    assert!(
        value.starts_with(
            "no read succeeded through the majority from 5.5 to 9.0 s, although n1 n2 n4 n5 were up and \
             connected, after the 4.5 s that mydb\\u{1b}[31m may take to fail over (0 of "
        ),
        "{value}"
    );
    let (_, ok, value) = render(None, 8_000);
    assert!(
        !ok && value.starts_with("no read succeeded through the majority from 1.0 to 9.0 s, although "),
        "{value}"
    );
}

#[test]
fn no_success_is_required_under_faults_shorter_than_a_failover() {
    // During a kill, reads succeed but writes fail. During the optional partition before it, both succeed.
    let render = |kinds: &[&str], failover_ms: Option<u64>, kill_ms: u64| {
        let mut script = Script::new(kinds);
        script
            .header("system", json!("mydb"))
            .header("model", json!("cas-register"));
        if let Some(ms) = failover_ms {
            script.header("failover_ns", json!(ms * 1_000_000));
        }
        script.phase(0, "run");
        if kinds.contains(&"partition") {
            script.cut(2, true, 100, 1_000);
        }
        script.kill(1, "n3", 1_000, 1_000 + kill_ms);
        for ms in (110..900 + kill_ms).step_by(100) {
            for (process, f, ended) in [
                (3, "read", "ok"),
                (4, "write", if ms < 1_000 { "ok" } else { "fail" }),
            ] {
                let value = if f == "write" { json!(ms) } else { json!(null) };
                let key = if f == "write" { 1 } else { 2 };
                let event = |kind: &str| {
                    json!({
                        "process": process, "type": kind, "f": f, "key": key, "value": value, "node": "n4",
                    })
                };
                script.line(ms, event("invoke")).line(ms + 20, event(ended));
            }
        }
        script.phase(9_500, "final");
        let (results, ..) = render_within(&script.history(), Model::CasRegister, &Limits::default());
        let rule = rule_of(results, "worked-under-faults");
        (rule.asked, rule.ok, rule.value)
    };
    let short = "no kill lasted long enough";
    assert_eq!(
        render(&["kill"], Some(5_000), 4_000),
        (false, true, short.to_owned())
    );
    // If everything worked under another fault kind, the short kill neither fails nor passes the rule.
    assert_eq!(
        render(&["partition", "kill"], Some(5_000), 5_400),
        (
            false,
            true,
            format!("every kind of operation succeeded during a partition; {short}")
        )
    );
    let (asked, ok, value) = render(&["kill"], Some(5_000), 8_000);
    assert!(asked && !ok, "{value}");
    assert!(
        value.starts_with("no write succeeded while a kill was active (0 of "),
        "{value}"
    );
    // Without a declared failover time, a usual one is assumed.
    for (kill_ms, is_excused) in [(4_000, true), (6_000, false)] {
        let (_, ok, value) = render(&["kill"], None, kill_ms);
        assert_eq!(ok, is_excused, "{value}");
    }
}

#[test]
fn a_node_may_exit_during_a_disk_fault() {
    let verdict = |exit_ms| {
        let mut script = Script::new(&["disk"]);
        worked(&mut script);
        let fault = json!({"kind": "disk", "nodes": ["n2"], "effect": {"does": "full"}});
        for (at_ms, step, felt) in [
            (100, "requested", None),
            (101, "installed", None),
            (180, "healing", None),
            (190, "healed", Some(true)),
        ] {
            script.line(
                at_ms,
                json!({
                    "process": "nemesis", "type": "info", "f": "disk",
                    "value": {"id": 1, "step": step, "fault": fault, "felt": felt},
                }),
            );
        }
        script.line(
            exit_ms,
            json!({
                "process": "cluster", "type": "info", "f": "exit",
                "value": {"node": "n2", "status": "exit status 1"},
            }),
        );
        render(&script.history()).0.verdict
    };
    assert_eq!(verdict(150), Outcome::Valid);
    assert_eq!(verdict(195), Outcome::Unknown, "its disk fault had ended");
}

#[test]
fn without_times_overlap_is_derived_from_the_event_order() {
    let share = |lines: &[&str]| {
        let log: String = lines
            .iter()
            .map(|line| format!("INFO  jepsen.util - {}\n", line.replace(' ', "\t")))
            .collect();
        let history = history::read_bytes(log.as_bytes()).unwrap();
        assert_eq!(
            (history.operations.len(), history.end_ns()),
            (2, 0),
            "there are no times"
        );
        render_within(&history, Model::CasRegister, &Limits::default())
            .0
            .coverage
            .evidence
            .into_iter()
            .find(|rule| rule.rule == "operations-overlap")
            .map(|rule| rule.value)
            .unwrap()
    };
    let write = ["0 :invoke :write 1", "0 :ok :write 1"];
    let read = ["1 :invoke :read nil", "1 :ok :read 1"];
    let unknown = ["2 :invoke :write 2", "2 :info :write :timed-out"];
    let after_another = [write[0], write[1], read[0], read[1]];
    assert!(share(&after_another).starts_with("0 % "));
    let at_one_time = [write[0], read[0], write[1], read[1]];
    assert_eq!(
        share(&at_one_time),
        "100 % of operations overlapped another on the same object"
    );
    // An operation with an unknown outcome has no completion event, so it counts as overlapping only if it
    // began during another operation.
    let before = [unknown[0], unknown[1], write[0], write[1]];
    assert!(share(&before).starts_with("0 % "));
    let within = [write[0], unknown[0], unknown[1], write[1]];
    assert!(share(&within).starts_with("100 % "));
}

#[test]
fn an_operation_under_two_faults_counts_once() {
    let figure = |script: &Script| {
        let (_, _, page) = render(&script.history());
        let (_, rest) = page.split_once("succeeded under faults").unwrap();
        rest.split_once("</tr>").unwrap().0.to_owned()
    };
    let mut script = Script::new(&["kill", "partition"]);
    worked(&mut script).kill(1, "n3", 100, 2_000);
    let under_one = figure(&script);
    script.cut(2, true, 100, 2_000);
    assert_eq!(figure(&script), under_one);
}
