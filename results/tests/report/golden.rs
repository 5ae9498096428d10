//! Backward compatibility: the current schema and parser accept documents from earlier versions.

use crate::sentences::failing;
use results::{
    BlockOptions, Outcome, ProgramFile, Results, RunInfo, final_block, junit_xml, markdown, schema,
};
use serde_json::{Value, json};

/// A `results.json` in the first version of the format, before faults had descriptions and the `power` field.
const FIRST: &str = include_str!("golden/results-first.json");

fn problems(document: &Value) -> Vec<String> {
    let validator = test_support::Validator::new(&schema());
    validator.iter_errors(document).collect()
}

#[test]
fn the_first_version_of_the_format_is_read_as_a_valid_current_document() {
    let results = Results::from_json(FIRST.as_bytes()).unwrap();
    assert_eq!(problems(&serde_json::json!(results)), Vec::<String>::new());
    assert_eq!(results.verdict, Outcome::Invalid);
    assert_eq!(
        results.findings().filter_map(|it| it.counterexample).count(),
        results.violations.len()
    );
    // That version did not record whether a rule was applicable.
    assert!(results.coverage.evidence.iter().all(|rule| rule.asked));
    let sentence = "Decree 9 was decided twice: first as 150, then as 143.";
    let block = final_block(&results, None, BlockOptions::PLAIN);
    for text in [
        block,
        markdown(&results, None),
        junit_xml(&results, None).unwrap(),
    ] {
        assert!(text.contains(sentence), "{text}");
    }
}

#[test]
fn version_1_gets_its_rule_from_its_sentences() {
    let old = FIRST.replace("A decree is decided once.", "Expected: a decree is decided once.");
    let results = Results::from_json(old.as_bytes()).unwrap();
    let rule = results.violations[0].expected.as_deref();
    assert_eq!(rule, Some("a decree is decided once."));
}

#[test]
fn unknown_fields_are_accepted() {
    let mut document = serde_json::json!(Results::from_json(FIRST.as_bytes()).unwrap());
    document["of_a_later_version"] = serde_json::json!({"a": [1]});
    document["reason"]["of_a_later_version"] = 1.into();
    assert_eq!(problems(&document), Vec::<String>::new());
    serde_json::from_value::<Results>(document).unwrap();
}

#[test]
fn schema_and_parser_reject_a_document_without_a_verdict() {
    let mut document = serde_json::json!(Results::from_json(FIRST.as_bytes()).unwrap());
    document.as_object_mut().unwrap().remove("verdict");
    assert!(!problems(&document).is_empty());
    assert!(serde_json::from_value::<Results>(document).is_err());
}

/// Paths of objects whose keys depend on the run.
const BY_NAME: [&str; 8] = [
    "/run/options",
    "/ops/by_f",
    "/ops/by_node",
    "/ops/by_phase",
    "/violations/answers_by_node",
    "/violations/core/input",
    "/violations/core/output",
    "/files",
];

/// The paths in `first` that are missing from `now`, or have a different type there.
fn removed_paths(first: &Value, now: &Value, path: &str) -> Vec<String> {
    match (first, now) {
        (Value::Null, _) | (_, Value::Null) => Vec::new(),
        _ if BY_NAME.contains(&path) => Vec::new(),
        (Value::Object(first), Value::Object(now)) => {
            let within = |(name, value): (&String, &Value)| {
                let path = format!("{path}/{name}");
                now.get(name)
                    .map_or(vec![path.clone()], |it| removed_paths(value, it, &path))
            };
            first.iter().flat_map(within).collect()
        }
        (Value::Array(first), Value::Array(now)) => {
            let both = first.first().zip(now.first());
            both.map_or(Vec::new(), |(first, now)| removed_paths(first, now, path))
        }
        _ if std::mem::discriminant(first) == std::mem::discriminant(now) => Vec::new(),
        _ => vec![format!("{path} is another type")],
    }
}

#[test]
fn every_field_of_the_first_version_still_exists() {
    let first: Value = serde_json::from_str(FIRST).unwrap();
    let (mut results, ..) = crate::script::render(&failing().history());
    results.run = Some(crate::ci::info());
    let mut now = serde_json::to_value(results).unwrap();
    assert_eq!(removed_paths(&first, &now, ""), Vec::<String>::new());
    // Negative control: the check detects a removed field and a changed type.
    now["violations"][0].as_object_mut().unwrap().remove("edges");
    now["reason"]["detail"] = json!("one sentence");
    assert_eq!(
        removed_paths(&first, &now, ""),
        ["/reason/detail is another type", "/violations/edges"]
    );
}

#[test]
fn an_illegal_order_stores_its_results_and_preserves_null() {
    let null = json!(null);
    let mut script = crate::script::Script::new(&[]);
    script.phase(0, "run");
    script.op(0, "propose", &json!(17), &json!(17), 1_000, 1_010);
    script.op(1, "read", &null, &null, 1_020, 1_030);
    let (results, ..) = crate::script::render(&script.history());
    let document = serde_json::to_value(&results).unwrap();
    let orders = &document["violations"][0]["orders"];
    let [by_answer, by_time] = [&orders[0], &orders[1]];
    assert_eq!((&by_answer["must"], &by_answer["was"]), (&json!(17), &null));
    assert!(by_answer.as_object().unwrap().contains_key("was"));
    assert!(!by_time.as_object().unwrap().contains_key("was"), "{by_time}");
    let again: Results = serde_json::from_value(document.clone()).unwrap();
    assert_eq!(
        serde_json::to_value(again).unwrap(),
        document,
        "as it was written"
    );
    assert_eq!(document["violations"][0]["shrink"]["steps"], json!([2]));
}

#[test]
fn system_limits_and_witness_are_present_where_they_apply() {
    let mut script = crate::script::Script::new(&["kill"]);
    crate::script::worked(&mut script).kill(1, "n3", 100, 200);
    let history = script.history();
    let hour = checker::Settings {
        limits: checker::Limits {
            time: Some(std::time::Duration::from_secs(3600)),
            memory_bytes: None,
        },
        ..checker::Settings::default()
    };
    let analysis = checker::Model::Decree.check(&history, &hour).unwrap();
    let coverage = evidence::coverage::Coverage::new(&history);
    let render = |info: Option<&RunInfo>| {
        let results = Results::new(info, &history, &analysis, &coverage);
        let document = serde_json::to_value(results).unwrap();
        assert_eq!(problems(&document), Vec::<String>::new());
        document
    };
    let mut info = crate::ci::info();
    let document = render(Some(&info));
    assert_eq!(document["verdict"], "valid", "{document}");
    assert_eq!(
        document["checks"][0]["limits"],
        json!({"time_s": 3600.0, "memory_bytes": null, "hit": null})
    );
    assert_eq!(
        document["checks"][1].get("limits"),
        None,
        "only the checker has any"
    );
    assert_eq!(document["witness"], json!({"file": document["files"]["witness"]}));
    assert_eq!(
        document["system"]["sha256"],
        json!(null),
        "as in runs of earlier versions"
    );
    info.program_file = Some(ProgramFile {
        path: "/usr/bin/mydb".to_owned(),
        bytes: 9,
        sha256: "9f41".to_owned(),
        files: Default::default(),
        version: Some("mydb 3".to_owned()),
    });
    let document = render(Some(&info));
    assert_eq!(
        document["system"],
        json!({"name": "paxos", "version": "mydb 3", "program": "/usr/bin/mydb", "bytes": 9, "sha256": "9f41", "command": []})
    );
    assert_eq!(
        document["run"].get("program_file"),
        None,
        "it appears only under `system`"
    );
    // A history file is not a run, so it has no system and no witness file.
    let of_file = render(None);
    assert_eq!((of_file.get("system"), of_file.get("witness")), (None, None));
}
