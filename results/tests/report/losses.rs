//! What lost writes have in common, and the data files around the restarts.

use crate::script::{SCHEMA, Script};
use checker::Model;
use results::{BlockOptions, Results, final_block, report_html};
use serde_json::{Value, json};

fn script(model: &str) -> Script {
    let mut script = Script::new(&["kill"]);
    script.header("model", json!(model)).phase(0, "run");
    script
}

/// Adds an operation of 10 ms on a key.
fn op(script: &mut Script, key: u64, f: &str, value: Value, at_ms: u64) {
    let input = if f == "read" { Value::Null } else { value.clone() };
    let first = script.lines.len();
    script.op(key, f, &input, &value, at_ms, at_ms + 10);
    for line in &mut script.lines[first..] {
        *line = line.replace("\"key\":147", &format!("\"key\":{key}"));
    }
}

/// Each register is written, read for the last time, and then found empty at these times.
fn registers(times_ms: &[(u64, u64)]) -> Script {
    let mut script = script("cas-register");
    for (key, (seen_ms, missed_ms)) in (0..).zip(times_ms) {
        op(&mut script, key, "write", json!(10 + key), seen_ms - 100);
        op(&mut script, key, "read", json!(10 + key), *seen_ms);
        op(&mut script, key, "read", Value::Null, *missed_ms);
        op(&mut script, key, "read", Value::Null, 9_100);
    }
    script.phase(9_000, "final");
    script
}

/// The results, the terminal summary and the report, with these lines in the file of listings.
fn documents(script: &Script, listings: &[String]) -> (Results, String, String) {
    let history = script.history();
    let model = Model::from_name(&history.header.as_ref().unwrap().model).unwrap();
    let (mut results, analysis, coverage) =
        crate::script::diagnosed(&history, model, &checker::Settings::default());
    let directory = tempfile::tempdir().unwrap();
    if !listings.is_empty() {
        std::fs::write(directory.path().join("data-files.jsonl"), listings.join("\n")).unwrap();
    }
    results.add_data_files(directory.path());
    assert!(SCHEMA.is_valid(&serde_json::to_value(&results).unwrap()));
    let summary = final_block(&results, None, BlockOptions::PLAIN);
    let summary = summary.split_whitespace().collect::<Vec<_>>().join(" ");
    let page = report_html(&results, &history, Some(&analysis), &coverage, None).unwrap();
    (results, summary, page)
}

fn listing(moment: &str, at_ms: u64, sizes: [u64; 2]) -> String {
    let node = |(node, bytes): (&str, u64)| {
        json!({
            "node": node, "count": 1, "bytes": bytes, "is_partial": false,
            "files": [{"name": "<b>state\u{1b}", "bytes": bytes}],
        })
    };
    let nodes: Vec<Value> = ["n1", "n2"].into_iter().zip(sizes).map(node).collect();
    json!({"fault": 2, "moment": moment, "at_ns": at_ms * 1_000_000, "nodes": nodes}).to_string()
}

/// Three registers lose their values in the second of three restarts.
pub fn one_restart() -> (Results, String, String) {
    let mut script = registers(&[(500, 8_000), (3_000, 5_000), (2_500, 6_000)]);
    script
        .kill(1, "n1", 1_000, 2_000)
        .kill(2, "n2", 3_500, 4_000)
        .kill(3, "n3", 7_000, 7_500);
    let listings = [
        listing("before", 3_501, [24_000, 24_000]),
        "damaged".to_owned(),
        // This listing was made too late to show the stopped node.
        listing("during", 4_001, [1, 1]),
        listing("after", 4_002, [24_100, 3_500]),
    ];
    documents(&script, &listings)
}

#[test]
fn the_only_fault_in_the_common_interval_is_named_with_the_sizes_of_the_files() {
    let (results, summary, page) = one_restart();
    let losses = results.losses.unwrap();
    assert_eq!(
        (losses.count, losses.common, losses.window_s),
        (3, 3, [3.0, 5.01])
    );
    assert_eq!(losses.faults, [2]);
    assert!(
        losses
            .sentence
            .contains("the only fault active in between was kill n2")
    );
    assert!(
        losses
            .sentence
            .contains("the data files of n2 had less than half")
    );
    assert!(
        summary.contains(&losses.sentence) && page.contains(&losses.sentence),
        "{summary}"
    );
    let moments: Vec<_> = results.restarts[0]
        .listings
        .iter()
        .map(|it| serde_json::to_value(it.moment).unwrap())
        .collect();
    assert_eq!(
        (results.restarts.len(), moments),
        (1, vec!["before".into(), "after".into()])
    );
    assert!(page.contains("The data shrank from 24,000 to 3,500 bytes on n2."));
    assert!(page.contains("&#60;b&#62;state\\u{1b}") && !page.contains("<b>state"));
}

#[test]
fn no_fault_is_singled_out_if_the_interval_has_several() {
    let mut script = registers(&[(500, 8_000), (600, 8_100)]);
    script.kill(1, "n1", 1_000, 2_000).kill(2, "n2", 3_500, 4_000);
    let (results, ..) = documents(&script, &[]);
    let losses = results.losses.unwrap();
    assert_eq!(losses.faults, [1, 2]);
    assert!(
        losses.sentence.contains("do not single out"),
        "{}",
        losses.sentence
    );
    assert_eq!(results.restarts, []);
}

#[test]
fn losses_at_different_times_are_not_blamed_on_one_event() {
    let mut script = registers(&[(500, 2_500), (3_000, 5_000), (3_100, 6_000)]);
    script.kill(1, "n1", 1_000, 2_000).kill(2, "n2", 3_500, 4_000);
    let losses = documents(&script, &[]).0.losses.unwrap();
    assert_eq!((losses.count, losses.common), (3, 2));
    assert!(
        losses.sentence.starts_with("No single event"),
        "{}",
        losses.sentence
    );
}

#[test]
fn an_earlier_fault_is_named_if_none_was_active() {
    let mut script = registers(&[(3_000, 5_000)]);
    script.kill(1, "n1", 1_000, 2_000);
    let (results, summary, page) = documents(&script, &[]);
    assert!(
        results
            .losses
            .unwrap()
            .sentence
            .contains("an earlier fault may matter")
    );
    let earlier = "An earlier fault may have left damage: kill n1 (1.000 to 2.000 s).";
    assert!(page.contains(earlier) && summary.contains(earlier), "{summary}");
}

#[test]
fn a_stale_read_is_no_loss() {
    let mut script = script("cas-register");
    op(&mut script, 1, "write", json!(5), 100);
    op(&mut script, 1, "read", Value::Null, 200);
    script.phase(1_000, "final");
    op(&mut script, 1, "read", json!(5), 1_100);
    let (results, ..) = documents(&script, &[]);
    assert_eq!((results.violations.len(), results.losses), (1, None));
}

#[test]
fn a_value_that_one_node_still_has_is_no_loss() {
    let mut script = registers(&[(500, 5_000)]);
    let (five, null) = (json!(5), Value::Null);
    script.op(0, "write", &five, &five, 100, 110);
    script
        .op(0, "read", &null, &five, 9_200, 9_210)
        .op(1, "read", &null, &null, 9_300, 9_310);
    let (results, ..) = documents(&script, &[]);
    assert_eq!((results.violations.len(), results.losses.unwrap().count), (2, 1));
}

#[test]
fn a_lost_element_has_an_interval_too() {
    let mut script = script("set");
    op(&mut script, 1, "add", json!(5), 100);
    op(&mut script, 1, "read", json!([5]), 200);
    op(&mut script, 1, "add", json!(6), 700);
    op(&mut script, 1, "read", json!([6]), 800);
    script.phase(1_000, "final");
    op(&mut script, 1, "read", json!([6]), 1_100);
    let losses = documents(&script, &[]).0.losses.unwrap();
    assert_eq!(
        (losses.window_s, &losses.objects[0].value),
        ([0.2, 0.81], &json!(5))
    );
}

#[test]
fn a_versioned_compare_and_set_does_not_count_as_a_write_of_null() {
    let mut script = script("versioned-register");
    let swap = json!({"version": 1, "value": "b"});
    script.op(0, "write", &json!("a"), &json!({"version": 1}), 100, 110);
    script.op(0, "cas", &swap, &json!({"version": 2}), 200, 400);
    script.op(1, "write", &json!("c"), &json!({"version": 3}), 300, 410);
    script.op(
        0,
        "read",
        &Value::Null,
        &json!({"value": "c", "version": 3}),
        500,
        510,
    );
    script.phase(9_000, "final");
    for at_ms in [9_100, 9_200, 9_300] {
        script.op(0, "read", &Value::Null, &Value::Null, at_ms, at_ms + 10);
    }
    let (results, ..) = documents(&script, &[]);
    assert_eq!(results.losses.map(|losses| losses.count), Some(1));
}
