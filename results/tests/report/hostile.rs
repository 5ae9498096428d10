//! Hostile text, values and timestamps.

use crate::script::{Script, ordinary, render};
use history::History;
use results::Outcome;
use serde_json::json;

pub const HOSTILE: &str =
    "</script></style><script>alert(1)</script><img src=x onerror=alert(2)>\u{0}\u{1b}[31m\u{202e}&amp;\"'";

pub fn hostile() -> History {
    let mut script = Script::new(&["kill"]);
    script.phase(0, "set-up").phase(10, "run");
    script.op(0, "propose", &json!(HOSTILE), &json!(HOSTILE), 100, 140);
    script.op(
        3,
        "propose",
        &json!("x".repeat(1_000_000)),
        &json!("x".repeat(1_000_000)),
        200,
        240,
    );
    script.kill(1, "n3", 150, 190);
    script.history()
}

#[test]
fn hostile_values_are_text_in_every_document() {
    let (results, block, page) = render(&hostile());
    assert_eq!(results.verdict, Outcome::Invalid);
    assert!(!block.contains(['\u{1b}', '\u{0}', '\u{202e}']), "{block:?}");
    assert!(block.lines().all(|line| line.chars().count() < 400));
    assert!(!page.contains("<img src=x") && !page.contains("<script>alert"));
    assert!(!page.contains(['\u{1b}', '\u{0}', '\u{202e}']));
    assert_eq!(
        page.matches("</script>").count(),
        4,
        "only the page's own scripts end"
    );
    assert!(page.len() < ordinary() + 100_000, "{}", page.len());
}

#[test]
fn xml_stays_well_formed_with_forbidden_characters() {
    // Noncharacters and control characters, including the last code point.
    for c in [
        '\u{ffff}',
        '\u{fffe}',
        '\u{1}',
        '\u{b}',
        '\u{7f}',
        '\u{85}',
        '\u{fdd0}',
        '\u{10ffff}',
    ] {
        let said = json!(format!("a{c}"));
        let lines = [
            json!({"process": 0, "type": "invoke", "f": "write", "node": format!("n{c}"), "key": said, "value": said}),
            json!({"process": 0, "type": "ok", "f": "write", "node": format!("n{c}"), "key": said, "value": said}),
            json!({"process": 1, "type": "invoke", "f": "read", "key": said, "value": null}),
            json!({"process": 1, "type": "ok", "f": "read", "key": said, "value": null}),
            json!({"process": 2, "type": "invoke", "f": "write", "key": said, "value": 1}),
            json!({"process": 2, "type": "info", "f": "write", "key": said, "value": 1, "error": said}),
        ];
        let file: String = lines.iter().map(|line| format!("{line}\n")).collect();
        let history = history::read_bytes(file.as_bytes()).unwrap();
        let analysis = checker::check(&history, checker::Model::CasRegister).unwrap();
        let coverage = evidence::coverage::Coverage::new(&history);
        let mut results = results::Results::new(None, &history, &analysis, &coverage);
        assert_eq!(results.verdict, Outcome::Invalid);
        let mut run = crate::ci::info();
        run.argv.push(format!("--name={c}"));
        results.run = Some(run);
        results.remarks.push(format!("{c}"));
        let drawing = results::counterexample_svg(&results, &history, &analysis, &coverage).unwrap();
        let suites = results::junit_xml(&results, Some(&format!("store/{c}"))).unwrap();
        for document in [&drawing, &suites] {
            roxmltree::Document::parse(document).unwrap_or_else(|error| panic!("{c:?}: {error}"));
        }
        let page = results::report_html(&results, &history, Some(&analysis), &coverage, None).unwrap();
        assert!(!page.contains(results::text::is_forbidden), "{c:?}");
    }
    // Negative control: the parser rejects a noncharacter.
    assert!(roxmltree::Document::parse("<a>\u{ffff}</a>").is_err());
}

#[test]
fn a_huge_value_is_replaced_by_its_prefix_and_size() {
    let (results, ..) = render(&hostile());
    let json = serde_json::to_string(&results).unwrap();
    assert!(
        json.len() < 40_000 && json.contains("(1,000,002 bytes, full value in history.jsonl)"),
        "{}",
        json.len()
    );
}

#[test]
fn impossible_timestamps_still_render() {
    let mut script = Script::new(&["kill"]);
    script.phase(0, "run");
    for (process, (from, to)) in [
        (0, (u64::MAX - 1, 5)),
        (3, (7, u64::MAX - 2)),
        (4, (9, 8)),
        (5, (8, u64::MAX - 2)),
    ] {
        let value = json!(process);
        for (kind, time) in [("invoke", from), ("ok", to)] {
            let event = json!({
                "process": process, "type": kind, "f": "propose", "key": 1, "value": value, "node": "n1",
                "time": time, "index": script.index,
            });
            script.index += 1;
            script.lines.push(event.to_string());
        }
    }
    let file = script.lines.join("\n") + "\n";
    let (results, ..) = render(&history::read_bytes(file.as_bytes()).unwrap());
    assert_eq!(results.verdict, Outcome::Invalid);
}

#[test]
fn the_number_of_axis_ticks_is_bounded_for_huge_time_ranges() {
    let mut script = Script::new(&[]);
    script.phase(0, "run");
    // Two contradictory operations that span the whole range of times.
    let end_ms = u64::MAX / 1_000_000 - 1;
    script.op(0, "propose", &json!(17), &json!(17), 1, end_ms - 1).op(
        3,
        "propose",
        &json!(42),
        &json!(42),
        2,
        end_ms,
    );
    let (results, _, page) = render(&script.history());
    assert_eq!(results.verdict, Outcome::Invalid);
    let ticks = page.matches(r#"class="tick"#).count();
    assert!((4..100).contains(&ticks), "{ticks}");
    assert!(page.len() < ordinary() + 20_000, "{}", page.len());
}
