//! All documents describe a verdict in the same words.

use crate::ci::junit_message;
use crate::script::{Script, render, worked};
use results::Outcome;
use serde_json::json;

/// Decree 147 is decided as 17 and as 42, while n3 is killed and the network is cut.
pub fn failing() -> Script {
    let null = json!(null);
    let mut script = Script::new(&["partition", "kill"]);
    script.phase(0, "set-up").phase(10, "run");
    script.op(0, "propose", &json!(17), &json!(17), 31_362, 31_406);
    script.op(3, "propose", &json!(42), &json!(42), 31_792, 31_871);
    script.op(4, "read", &null, &json!(42), 31_880, 31_890);
    script
        .kill(17, "n3", 31_418, 31_655)
        .cut(18, true, 31_560, 36_020);
    script
}

#[test]
fn a_failing_run_has_the_same_headline_in_every_format() {
    let script = failing();
    let (results, block, page) = render(&script.history());
    assert_eq!(results.verdict, Outcome::Invalid);
    assert_eq!(
        results.reason.sentence,
        "Decree 147 was decided twice: first as 17, then as 42."
    );
    insta::assert_snapshot!(crate::script::in_80_columns(&results));
    assert!(block.contains(&format!(" INVALID  {}\n", results.reason.sentence)));
    assert_eq!(junit_message(&results), results.reason.sentence);
    let annotated = results::annotation(&results).unwrap();
    assert_eq!(
        annotated,
        format!("::error title=INVALID::{}", results.reason.sentence)
    );
    let summary = results::markdown(&results, None);
    assert!(summary.starts_with(&format!("### INVALID {}\n", results.reason.sentence)));
    let plain: String = page
        .split("<h1>")
        .nth(1)
        .unwrap()
        .split("</h1>")
        .next()
        .unwrap()
        .split('<')
        .map(|part| part.split_once('>').map_or(part, |(_, text)| text))
        .collect();
    assert_eq!(plain, results.reason.sentence);
    for words in [
        "n3 killed",
        "✂ halves",
        "A comes before B",
        "<i class=\"swatch kill\"></i>kill n3",
        "<span class=\"letter-chip value-0\">A</span> completed",
        "An active fault is not necessarily the cause.",
        "No order of A and B is legal, whatever the other operations did. Each is needed",
        "A completed 386 ms",
        "client 3",
        r##"NOT <a class="term" href="#term-linearizable">"##,
    ] {
        assert!(page.contains(words), "{words}");
    }
}

#[test]
fn results_have_the_context_of_a_violation_and_counts_by_node_and_phase() {
    let (results, ..) = render(&failing().history());
    let violation = &results.violations[0];
    let between: Vec<(u32, &str, f64)> = violation
        .between
        .iter()
        .map(|it| (it.fault, it.event.as_str(), it.after_ms.round()))
        .collect();
    assert_eq!(
        between,
        [(17, "begin", 56.0), (18, "begin", 198.0), (17, "end", 293.0)]
    );
    let answers: Vec<(&str, String)> = violation
        .answers_by_node
        .iter()
        .flat_map(|(node, rows)| {
            rows.iter()
                .map(|it| (node.as_str(), format!("{} x {}", it.value, it.count)))
        })
        .collect();
    let owned = |text: &str| text.to_owned();
    assert_eq!(
        answers,
        [
            ("n1", owned("17 x 1")),
            ("n4", owned("42 x 1")),
            ("n5", owned("42 x 1"))
        ]
    );
    // n2 and n3 received no requests; no operation began before the main phase.
    let by_node: Vec<(&str, usize)> = results
        .ops
        .by_node
        .iter()
        .map(|(node, row)| (node.as_str(), row.ok))
        .collect();
    assert_eq!(by_node, [("n1", 1), ("n4", 1), ("n5", 1)]);
    let phases: Vec<&str> = results.ops.by_phase.keys().map(String::as_str).collect();
    assert_eq!((phases, results.ops.by_phase["run"].ok), (vec!["run"], 3));
    let keys = results.checks[0].keys.as_ref().unwrap();
    assert_eq!((keys.total, keys.valid, keys.invalid, keys.unknown), (1, 0, 1, 0));
    assert_eq!(results.checks[0].stats.as_ref().unwrap().largest_key_ops, 3);
}

#[test]
fn a_fault_that_spans_the_violation_is_listed_in_every_format() {
    let mut script = Script::decided_twice();
    script.cut(4, true, 500, 5_000).kill(5, "n3", 800, 1_015);
    let (results, block, page) = render(&script.history());
    let between = results.violations[0].between.iter();
    let between: Vec<(u32, &str, f64)> = between
        .map(|row| (row.fault, row.event.as_str(), row.after_ms.round()))
        .collect();
    assert_eq!(
        between,
        [(4, "begin", -500.0), (5, "begin", -200.0), (5, "end", 15.0)]
    );
    let lines = "   Faults active when A began:
   −500 ms cut between n1 n2 and n3 n4 n5 (halves)
   −200 ms kill n3

   After A began:
   +15 ms start n3
";
    assert!(block.contains(lines), "{block}");
    let summary = results::markdown(&results, None);
    let section = "Faults active when A began:\n\n- −500 ms cut between n1 n2 and n3 n4 n5 (halves)\n- −200 ms kill n3\n\n\
                   After A began:\n\n- +15 ms start n3\n";
    assert!(summary.contains(section), "{summary}");
    for words in [
        "throughout",
        "cut between n1 n2 and n3 n4 n5 (halves)",
        "−200 ms",
        "start n3",
    ] {
        assert!(page.contains(words), "{words}");
    }
}

#[test]
fn a_run_with_enough_evidence_is_valid_and_lists_it() {
    let mut script = Script::new(&["kill"]);
    worked(&mut script).kill(1, "n3", 100, 200);
    let (results, block, page) = render(&script.history());
    assert_eq!(results.verdict, Outcome::Valid, "{block}");
    insta::assert_snapshot!(crate::script::in_80_columns(&results));
    assert!(page.contains("<h2>Evidence</h2>"));
}

#[test]
fn frequent_errors_and_late_effects_are_reported() {
    let mut script = Script::new(&[]);
    script.phase(0, "run");
    let mut ended = |client: u64, value: u64, kind: &str, error: &str| {
        let event =
            |kind: &str| json!({"process": client, "type": kind, "f": "propose", "key": 147, "value": value});
        let mut end = event(kind);
        end["error"] = error.into();
        script
            .line(10 * client + 1, event("invoke"))
            .line(10 * client + 5, end);
    };
    ended(1, 5, "info", "timed out");
    ended(2, 6, "fail", "n1 is not the leader, ask n2");
    ended(3, 7, "fail", "n2 is not the leader, ask n3");
    ended(4, 8, "info", "timed out");
    // The first proposal was chosen after its client had given up.
    script.op(5, "read", &json!(null), &json!(5), 900, 910);
    let (results, block, page) = render(&script.history());
    let errors = results
        .errors
        .iter()
        .map(|row| (row.count, row.kind.as_str(), row.error.as_str()));
    assert_eq!(
        errors.collect::<Vec<_>>(),
        [
            (2, "info", "timed out"),
            (2, "fail", "n* is not the leader, ask n*")
        ]
    );
    let lines = " errors   2 × timed out\n          2 × n* is not the leader, ask n*\n";
    assert!(block.contains(lines), "{block}");
    let sentence = "At least 1 of 2 updates with an unknown outcome took effect.";
    assert!(!block.contains(sentence) && page.contains(sentence), "{block}");
    assert!(page.contains(">timed out</td><td>unknown</td><td>2</td>"));
}

#[test]
fn only_unusual_circumstances_are_reported() {
    use history::{Note, StopReason};
    let circumstances = |why: Option<StopReason>, limit_s: f64, args: &[&str], program: Option<&str>| {
        let mut history = failing().history();
        history
            .notes
            .extend(why.map(|why| (32_000_000_000, Note::Stop(why))));
        let (mut results, ..) = render(&history);
        let mut run = crate::ci::info();
        run.options.insert("time_limit_s".to_owned(), limit_s.into());
        run.node_args = args.iter().map(ToString::to_string).collect();
        run.program = program.map(str::to_owned);
        results.run = Some(run);
        let block = results::final_block(&results, None, results::BlockOptions::PLAIN);
        let coverage = evidence::coverage::Coverage::new(&history);
        let page = results::report_html(&results, &history, None, &coverage, None).unwrap();
        let said = results.circumstances();
        for sentence in &said {
            assert!(block.contains(sentence), "{block}");
            assert!(results::markdown(&results, None).contains(sentence));
            let escaped = results::render::html::svg::escaped(sentence);
            // Remove the spans that keep flags from wrapping.
            let page = page.replace("<span class=\"word\">", "");
            let is_said = page
                .split("<p class=\"detail\">")
                .filter_map(|it| it.split_once("</p>"))
                .any(|(line, _)| line.replace("</span>", "") == escaped);
            assert!(is_said, "{escaped}");
        }
        said
    };
    let none: [&str; 0] = [];
    // The main phase began at 10 ms and the last line is at 36.02 s.
    assert_eq!(circumstances(None, 36.0, &[], None), none);
    assert_eq!(circumstances(None, 60.0, &[], None), ["Ran 36.0 s of 60 s."]);
    assert_eq!(
        circumstances(Some(StopReason::Violation), 60.0, &["--bug", "x y"], None),
        [
            "Ran 36.0 s of 60 s: stopped at the first violation (--fail-fast).",
            "The nodes were started with --bug 'x y'."
        ]
    );
    assert_eq!(
        circumstances(Some(StopReason::Interrupt), 60.0, &["-v"], Some("/tmp/n")),
        [
            "Ran 36.0 s of 60 s: stopped by Ctrl-C.",
            "The nodes were started from /tmp/n with -v."
        ]
    );
}

#[test]
fn a_scenario_is_reported_with_its_description() {
    let (mut results, ..) = render(&failing().history());
    let mut run = crate::ci::info();
    run.scenario = Some(results::Scenario {
        name: "q6-paused-proposer".to_owned(),
        about: "A proposer is stopped between its two phases.".to_owned(),
    });
    results.run = Some(run);
    let sentence =
        "The faults follow scenario q6-paused-proposer: A proposer is stopped between its two phases.";
    assert_eq!(results.circumstances(), [sentence]);
    let history = failing().history();
    let coverage = evidence::coverage::Coverage::new(&history);
    let page = results::report_html(&results, &history, None, &coverage, None).unwrap();
    let block = results::final_block(&results, None, results::BlockOptions::PLAIN);
    for document in [page, block, results::markdown(&results, None)] {
        assert!(document.contains(sentence), "{document}");
    }
    // Runs stored without a scenario still parse.
    let stored = serde_json::to_value(crate::ci::info()).unwrap();
    assert!(stored.get("scenario").is_none());
    let read: results::RunInfo = serde_json::from_value(stored).unwrap();
    assert_eq!(read.scenario, None);
}

#[test]
fn an_unknown_run_reports_that_it_was_stopped_early() {
    use history::{Note, StopReason};
    let mut script = Script::new(&["kill"]);
    let mut history = worked(&mut script).history();
    history
        .notes
        .push((100_000_000, Note::Stop(StopReason::Interrupt)));
    let (mut results, ..) = render(&history);
    let mut run = crate::ci::info();
    run.options.insert("time_limit_s".to_owned(), 60.0.into());
    results.run = Some(run);
    assert_eq!(results.verdict, Outcome::Unknown);
    let block = results::final_block(&results, None, results::BlockOptions::PLAIN);
    assert!(
        block.contains("\n   Ran 0.1 s of 60 s: stopped by Ctrl-C.\n"),
        "{block}"
    );
}

#[test]
fn times_have_enough_digits_to_show_the_order_of_operations() {
    let mut script = Script::new(&[]);
    script.phase(0, "run");
    let at = |script: &mut Script, client: u64, value: u64, from_us: u64, to_us: u64| {
        script.op(client, "propose", &json!(value), &json!(value), 0, 0);
        for (line, us) in [(2, from_us), (1, to_us)] {
            let place = script.lines.len() - line;
            let mut event: serde_json::Value = serde_json::from_str(&script.lines[place]).unwrap();
            event["time"] = (us * 1000).into();
            script.lines[place] = event.to_string();
        }
    };
    at(&mut script, 0, 17, 2_098_100, 2_100_210);
    at(&mut script, 3, 42, 2_100_220, 2_102_000);
    let (results, block, page) = render(&script.history());
    assert_eq!(results.violations[0].digits(), 5);
    assert!(
        block.contains("2.09810 – 2.10021 s") && block.contains("2.10022 – 2.10200 s"),
        "{block}"
    );
    assert!(page.contains("2.09810 – 2.10200 s"));
}

#[test]
fn latency_covers_only_successful_operations_in_the_main_phase() {
    let mut script = Script::new(&[]);
    script.phase(0, "set-up");
    script.op(0, "propose", &json!(17), &json!(17), 100, 900);
    script.phase(1_000, "run");
    for (client, took_ms) in [(1, 10), (2, 40), (3, 20)] {
        let from_ms = 1_000 + client * 100;
        let to_ms = from_ms + took_ms;
        script.op(client, "read", &json!(null), &json!(17), from_ms, to_ms);
    }
    let (results, _, page) = render(&script.history());
    let latency = results.ops.latency_ms.unwrap();
    assert_eq!((latency.p50, latency.p99), (20.0, 40.0));
    let figure = "<b>20 ms</b>median latency of successful operations; 99 % of them took at most 40 ms";
    assert!(page.contains(figure));
}

#[test]
fn the_report_of_a_file_gives_its_date_and_demands_no_state_that_an_update_has_replaced() {
    let lines = r#"{"client":1,"op":"write","value":68,"start":"2026-01-02T03:04:05.100Z","end":"2026-01-02T03:04:05.200Z"}
{"client":2,"op":"read","value":99,"start":"2026-01-02T03:04:05.500Z","end":"2026-01-02T03:04:05.600Z"}"#;
    let history = history::read_bytes(lines.as_bytes()).unwrap();
    let analysis = checker::check(&history, checker::Model::from_name("cas-register").unwrap()).unwrap();
    let coverage = evidence::coverage::Coverage::new(&history);
    let results = results::Results::new(None, &history, &analysis, &coverage);
    let page = results::report_html(&results, &history, Some(&analysis), &coverage, None).unwrap();
    assert!(page.contains("from 2026-01-02 03:04:05.100 UTC, or 1767323045.100 s"));
    assert!(page.contains("03:04:05.500 – 03:04:05.600"));
    assert_eq!(page.matches("1767323045.").count(), 1);
    assert!(page.contains("cannot return") && !page.contains("must return"));
}
