//! `harness shrink`: a failing run with fewer faults and less load, and runs that cannot be shrunk.

use crate::files::stored::{AGREED, TWICE};
use crate::place::{Place, err, out};
use serde_json::Value;
use std::fs;
use std::path::Path;
use test_support::{NAMESPACES, require};

fn json(path: &Path) -> Value {
    serde_json::from_slice(&fs::read(path).unwrap()).unwrap()
}

fn faults(schedule: &Path) -> usize {
    json(schedule)["faults"].as_array().unwrap().len()
}

#[test]
#[ignore = "needs namespaces, luck"]
fn soak_shrinking_removes_unnecessary_faults() {
    require(&[NAMESPACES]);
    let place = Place::new();
    let options = "test --schedule q9-minority-killed --bug forget-accepted-on-restart --time-limit 5 --fail-fast --seed 7";
    let original = place.run(&options.split(' ').collect::<Vec<_>>());
    assert_eq!(
        original.status.code(),
        Some(1),
        "{}{}",
        out(&original),
        err(&original)
    );
    let run = place.latest();
    let output = place.run(&["shrink", "latest", "--budget", "40s", "--format", "json"]);
    let progress = err(&output);
    assert_eq!(output.status.code(), Some(0), "{}{progress}", out(&output));
    assert!(progress.contains("  still fails   "), "{progress}");

    let document: Value = serde_json::from_slice(&output.stdout).unwrap();
    let schema = place.schema("shrink");
    let problems: Vec<String> = schema.iter_errors(&document).map(|it| it.to_string()).collect();
    assert_eq!(problems, Vec::<String>::new());
    let smallest = &document["smallest"];
    let text = |key: &str| {
        smallest[key]
            .as_str()
            .unwrap_or_else(|| panic!("no {key}: {document}"))
    };
    let schedule = Path::new(text("schedule"));
    let left = faults(schedule);

    assert!(
        0 < left && left < faults(&run.join("schedule.json")),
        "{left}: {document}"
    );
    assert_eq!(smallest["case"]["faults"], left);
    assert_eq!(json(&schedule.with_file_name("shrink.json")), document);
    assert!(
        schedule
            .parent()
            .unwrap()
            .ends_with(format!("{}-shrunk", run.file_name().unwrap().to_str().unwrap()))
    );

    // One failing run is now a regular run in the store, and the others are deleted.
    let remaining = Path::new(text("directory"));
    assert_eq!(json(&remaining.join("results.json"))["verdict"], "invalid");
    assert_eq!(faults(&remaining.join("schedule.json")), left);
    let list: Value = serde_json::from_slice(&place.run(&["list", "--format", "json"]).stdout).unwrap();
    let others = document["others"].as_array().unwrap().len();
    assert_eq!(list.as_array().unwrap().len(), 2 + others, "{list}");
    let names = fs::read_dir(place.store()).unwrap().flatten();
    let mut names = names.map(|entry| entry.file_name().to_string_lossy().into_owned());
    assert!(names.all(|name| !name.starts_with("shrink-")));

    // A bug report for the original run has the smallest faults.
    let report = out(&place.run(&["export", "issue", &run.display().to_string()]));
    let is_measured = smallest["rate"]["runs"].as_u64() > Some(0);
    assert_eq!(report.contains(" with these faults"), is_measured, "{report}");
    // The report omits the faults that began after the violation.
    let results = json(&remaining.join("results.json"));
    let end_s = results["violations"][0]["window_s"][1].as_f64().unwrap();
    let rows = results["faults"].as_array().unwrap().iter();
    let before = rows.filter(|row| row["started_s"].as_f64().is_some_and(|it| it < end_s));
    let reported = report.matches("\"start_ms\"").count();
    assert_eq!(reported, before.count(), "{report}");
    assert!((1..=left).contains(&reported), "{left}: {report}");

    let argv: Vec<&str> = smallest["argv"]
        .as_array()
        .unwrap()
        .iter()
        .flat_map(Value::as_str)
        .collect();
    let again = place.run(&argv);
    assert_eq!(
        faults(&place.latest().join("schedule.json")),
        left,
        "{argv:?}: {}",
        err(&again)
    );
}

#[test]
fn an_unreproducible_failure_exits_with_2() {
    let place = Place::new();
    let run = place.put_run("20261123T064512Z-11", "kill", TWICE);
    let options = fs::read_to_string(run.join("options.json")).unwrap();
    let argv = r#"["test","--time-limit","1","--node-count","1","--rate","50","--seed","11"]"#;
    let options = options.replace(r#"["test","--seed","11"]"#, argv);
    fs::write(run.join("options.json"), options).unwrap();
    fs::write(run.join("schedule.json"), r#"{"faults":[]}"#).unwrap();
    assert_eq!(place.run(&["check", "11"]).status.code(), Some(1));
    let output = place.run(&["shrink", "11", "--budget", "4s"]);
    assert_eq!(output.status.code(), Some(2), "{}{}", out(&output), err(&output));
    assert!(out(&output).contains(" did not recur in "), "{}", out(&output));
    assert!(!run.with_file_name("20261123T064512Z-11-shrunk").exists());
}

#[test]
fn runs_without_a_failure_and_existing_directories_are_refused() {
    let place = Place::new();
    let refused = |arguments: &[&str], code: i32, words: &str| {
        let output = place.run(&[&["shrink"], arguments].concat());
        assert_eq!(output.status.code(), Some(code), "{}", err(&output));
        assert!(err(&output).contains(words), "{}", err(&output));
    };
    refused(&[], 255, "there are no runs");
    refused(&["--budget", "0"], 254, "must be greater than zero");
    place.put_run("20261123T064612Z-12", "kill", AGREED);
    refused(&["12"], 255, "has no verdict yet; check it with: harness check");
    assert_eq!(place.run(&["check", "12"]).status.code(), Some(0));
    refused(&["12"], 254, "is VALID; choose a run with a violation");
    place.put_run("20261123T064512Z-11", "kill", TWICE);
    assert_eq!(place.run(&["check", "11"]).status.code(), Some(1));
    let existing = place.directory.path().to_str().unwrap();
    refused(
        &["11", "--output", existing],
        254,
        "exists already; choose a new directory",
    );
    refused(&["11"], 255, "it has no schedule.json");
}
