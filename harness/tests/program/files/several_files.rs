//! `harness check FILE...`: several histories in one command.

use crate::files::stored::{AGREED, TWICE};
use crate::place::{Place, err, out};
use serde_json::Value;

/// A valid, an invalid and an unreadable history.
fn files(place: &Place) -> [String; 3] {
    // If all results repeated their arguments, a remark would say that they may be acknowledgements.
    let loser = r#"{"index":4,"time":20000000,"process":2,"type":"invoke","f":"propose","key":1,"value":19}
{"index":5,"time":21000000,"process":2,"type":"ok","f":"propose","key":1,"value":18}
"#;
    [
        ("valid.jsonl", AGREED),
        ("invalid.jsonl", &format!("{TWICE}{loser}")),
        ("broken.jsonl", "{nonsense\n{}\n"),
    ]
    .map(|(name, text)| place.write(name, text))
}

#[test]
fn each_file_gets_one_line_in_the_order_of_the_arguments() {
    let place = Place::new();
    let files = files(&place);
    let mut arguments = vec!["check"];
    arguments.extend(files.iter().map(String::as_str).cycle().take(30));
    let output = place.run(&arguments);
    let text = out(&output);
    assert_eq!(text.lines().count(), 30, "{text}");
    let verdicts = ["VALID", "INVALID", "ERROR"].into_iter().zip(&files).cycle();
    for (line, (verdict, file)) in text.lines().zip(verdicts) {
        assert!(line.starts_with(&format!("{verdict:7}  {file} ")), "{text}");
    }
    assert!(
        text.contains("was decided twice") && text.contains("line 1"),
        "{text}"
    );
    let summary = err(&output);
    assert!(
        summary.contains("30 files: 10 invalid, 10 error, 10 valid"),
        "{summary}"
    );
}

#[test]
fn the_exit_code_is_the_most_serious_one() {
    let place = Place::new();
    let [valid, invalid, broken] = files(&place);
    place.expect(0, &format!("check {valid} {valid}"));
    let invocation = r#"{"process":0,"type":"invoke","f":"propose","key":1,"value":1}"#;
    let unknown = place.write("unknown.jsonl", &format!("{invocation}\n"));
    place.expect(2, &format!("check {valid} --evidence strict {unknown}"));
    place.expect(255, &format!("check {unknown} no-such-file --evidence strict"));
    place.expect(1, &format!("check {broken} {invalid} {valid}"));
}

#[test]
fn json_is_an_array_with_the_results_of_each_file() {
    let place = Place::new();
    let [valid, invalid, broken] = files(&place);
    let text = place.expect(1, &format!("check {valid} {invalid} {broken} --format json"));
    let all: Vec<Value> = serde_json::from_str(&text).unwrap();
    let expected = [
        (valid, "valid", 0),
        (invalid, "invalid", 1),
        (broken, "error", 255),
    ];
    assert_eq!(all.len(), expected.len());
    for (found, (file, verdict, code)) in all.iter().zip(expected) {
        assert!(
            found["file"] == file && found["verdict"] == verdict && found["exit_code"] == code,
            "{found}"
        );
        assert_eq!(found["results"].is_null(), verdict == "error");
    }
    assert!(place.schema("results").is_valid(&all[1]["results"]));
}

#[test]
fn options_for_a_single_file_and_a_repeated_pipe_are_refused() {
    let place = Place::new();
    let [valid, ..] = files(&place);
    for (arguments, words) in [
        (["--stream", &valid], "--stream supports only one file"),
        (["--format=ndjson", &valid], "use --format json"),
        (["-", "-"], "can be read only once"),
    ] {
        let output = place.run(&[&["check", &valid], &arguments[..]].concat());
        assert_eq!(output.status.code(), Some(254), "{}", err(&output));
        assert!(err(&output).contains(words), "{}", err(&output));
    }
}
