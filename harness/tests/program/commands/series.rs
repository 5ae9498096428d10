//! Series of runs, and options unrelated to faults.

use crate::place::{CERTAIN_BUG, LIGHT, Place, err, out};
use serde_json::Value;

/// A short run.
const SHORT: [&str; 6] = ["test", "--nemesis", "none", "--time-limit", "1", "--node-count"];

#[test]
fn a_series_has_a_summary_and_each_run_its_own_directory() {
    let place = Place::new();
    let file = |name: &str| place.directory.path().join(name);
    let series = [
        "3",
        "--rate",
        LIGHT,
        "--test-count",
        "2",
        "--name",
        "nightly",
        "--evidence=off",
    ];
    let mut command = place.command(&[SHORT.as_slice(), &series].concat());
    command.arg("--junit").arg(file("all.xml"));
    command.arg("--markdown").arg(file("all.md"));
    let output = command.output().unwrap();
    let text = out(&output);
    assert_eq!(output.status.code(), Some(0), "{text}{}", err(&output));
    assert!(text.contains(" 2 runs: valid 2  invalid 0  unknown 0"), "{text}");
    assert!(
        err(&output).contains("run 2/2   valid 1  invalid 0  unknown 0"),
        "{}",
        err(&output)
    );
    let list: Value = serde_json::from_slice(&place.run(&["list", "--format", "json"]).stdout).unwrap();
    assert_eq!(list.as_array().unwrap().len(), 2);
    assert_eq!(
        (&list[0]["name"], &list[0]["system"]),
        (&"nightly".into(), &"paxos".into())
    );
    assert_ne!(
        list[0]["seed"], list[1]["seed"],
        "other tests, not the same again"
    );
    // The last run has not overwritten the others.
    let [xml, summary] = ["all.xml", "all.md"].map(|name| std::fs::read_to_string(file(name)).unwrap());
    for run in list.as_array().unwrap() {
        let property = format!("<property name=\"run\" value={}", run["id"]);
        assert!(xml.contains(&property), "{property}: {xml}");
        let row = format!("| {} | VALID |", run["seed"]);
        assert!(summary.contains(&row), "{row}: {summary}");
    }
    assert!(summary.starts_with("### 2 runs: 2 valid\n"), "{summary}");
}

#[test]
fn a_series_can_end_with_the_first_violation_and_expect_it() {
    let place = Place::new();
    let bug = [
        "3",
        "--bug",
        CERTAIN_BUG,
        "--rate",
        LIGHT,
        "--fail-fast",
        "--time-limit",
        "60",
    ];
    let mut until = place.command(&[SHORT.as_slice(), &bug, &["--until-invalid"]].concat());
    let until = until.env("GITHUB_ACTIONS", "true").output().unwrap();
    let annotations = err(&until).matches("::error title=INVALID").count();
    assert_eq!(annotations, 1, "{}", err(&until));
    assert_eq!(until.status.code(), Some(1), "{}{}", out(&until), err(&until));
    assert!(out(&until).contains("invalid 1"), "{}", out(&until));
    let known = place.run(&[SHORT.as_slice(), &bug, &["--expect-invalid", "--test-count", "9"]].concat());
    assert_eq!(known.status.code(), Some(0), "{}{}", out(&known), err(&known));
    assert!(
        out(&known).contains("INVALID"),
        "what was found is said all the same"
    );
}

#[test]
fn a_missing_expected_violation_is_code_2_and_unknown_may_pass() {
    let place = Place::new();
    let output = place.run(&[SHORT.as_slice(), &["3", "--rate", LIGHT, "--expect-invalid"]].concat());
    assert_eq!(output.status.code(), Some(2), "{}{}", out(&output), err(&output));
    // The operations of a single client do not overlap.
    let alone = [
        "3",
        "--concurrency",
        "1",
        "--rate",
        "50",
        "--op-limit",
        "30",
        "--time-limit",
        "600",
    ];
    let unknown = place.run(&[SHORT.as_slice(), &alone].concat());
    assert_eq!(
        unknown.status.code(),
        Some(2),
        "{}{}",
        out(&unknown),
        err(&unknown)
    );
    let results = place.results();
    let main = results["coverage"]["calm"]["ops_begun"].as_u64().unwrap();
    assert!(main >= 30, "{main}");
    let passed = place.run(&[SHORT.as_slice(), &alone, &["--unknown", "pass-weak"]].concat());
    assert_eq!(passed.status.code(), Some(0));
    assert!(out(&passed).contains(" UNKNOWN "), "{}", out(&passed));
    let relaxed = place.run(&[SHORT.as_slice(), &alone, &["--evidence", "relaxed"]].concat());
    assert_eq!(
        relaxed.status.code(),
        Some(0),
        "{}{}",
        out(&relaxed),
        err(&relaxed)
    );
    assert!(
        out(&relaxed).contains("Ignored by --evidence relaxed: "),
        "{}",
        out(&relaxed)
    );
    // A check uses the options of the run by default.
    assert_eq!(place.run(&["check", "latest"]).status.code(), Some(0));
    assert_eq!(
        place
            .run(&["check", "latest", "--evidence", "strict"])
            .status
            .code(),
        Some(2)
    );
}

#[test]
fn nodes_have_the_given_names_and_options_their_origins() {
    let place = Place::new();
    let file = place.write("nodes", "# more\ncarol\n");
    let mut command = place.command(&["test", "--nemesis", "none", "--time-limit", "1", "-n", "alice"]);
    command
        .args([
            "--nodes",
            "bob",
            "--nodes-file",
            &file,
            "--logging-json",
            "--evidence=off",
        ])
        .env("HARNESS_RATE", LIGHT);
    let output = command.output().unwrap();
    assert_eq!(output.status.code(), Some(0), "{}{}", out(&output), err(&output));
    let options: Value = serde_json::from_str(&place.read("options.json")).unwrap();
    assert_eq!(options["nodes"], serde_json::json!(["alice", "bob", "carol"]));
    let origins = &options["options"]["origins"];
    assert_eq!(
        (&origins["rate"], &origins["nodes"]),
        (&"HARNESS_RATE".into(), &"command line".into())
    );
    assert_eq!(origins["key_count"], Value::Null, "nobody said anything");
    // The stored command line does not depend on the variable.
    let argv = options["argv"].as_array().unwrap();
    for word in ["--rate", LIGHT, "--nodes", "alice,bob,carol"] {
        assert!(argv.contains(&word.into()), "{argv:?}");
    }
    assert!(place.latest().join("nodes/carol/stderr.log").is_file());
    for entry in place.read("harness.log").lines() {
        serde_json::from_str::<Value>(entry).unwrap();
    }
    let twice = place.run(&["test", "--nodes", "a,a"]);
    assert_eq!(twice.status.code(), Some(254));
    assert!(err(&twice).contains("duplicate node name a"), "{}", err(&twice));
}
