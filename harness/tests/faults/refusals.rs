//! Impossible faults are rejected before anything starts, with the location of the error and a fix.

use crate::place::{HARNESS, Place};
use std::process::{Command, Output, Stdio};
use test_support::{FUSE, NAMESPACES, require};

/// Asserts exit code 254, an error that contains `words`, and that nothing was started.
fn refused(place: &Place, arguments: &[&str], words: &[&str]) {
    let output = place.output(arguments);
    let output_text = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(254), "{arguments:?}: {output_text}");
    for words in words {
        assert!(
            output_text.contains(words),
            "{arguments:?}: no {words:?} in: {output_text}"
        );
    }
    assert!(!place.store().exists(), "{arguments:?}: nothing was started");
}

#[test]
fn an_invalid_schedule_is_refused_with_the_error_location() {
    let place = Place::new();
    let of = |name: &str, text: &str, words: &[&str]| {
        let file = place.write(name, text);
        let words = [&[name], words].concat();
        refused(&place, &["--schedule", &file], &words);
    };
    of("prose.json", "kill n1", &["line 1, column 1"]);
    of("torn.json", "{\"faults\": [\n", &["line 2"]);
    of(
        "field.json",
        "{\n  \"fault\": []\n}",
        &["line 2", "unknown field `fault`", "`faults`"],
    );
    of(
        "node.json",
        "{\"faults\": [\n{\"end_ms\": 9, \"fault\": {\"kind\": \"kill\", \"nodes\": [\"n9\"]}}]}",
        &["line 2: fault 1", "unknown node \"n9\"", "n1, n2, n3, n4, n5"],
    );
    of(
        "percent.json",
        "{\"faults\": [\n\n{\"end_ms\": 9, \"fault\": {\"kind\": \"packet\", \"links\": [[\"n1\", \"n2\"]], \
         \"effect\": {\"does\": \"loss\", \"percent\": 200, \"burst\": 1}}}]}",
        &["line 3: fault 1", "percent is 200; it must be from 1 to 100"],
    );
    of(
        "trigger.json",
        "{\"faults\": [{\"end_ms\": 9, \"when\": {\"log\": {\"node\": \"n1\", \"line\": \"(\"}}, \"fault\": \
         {\"kind\": \"pause\", \"nodes\": [\"n1\"]}}]}",
        &["line 1: fault 1", "invalid regular expression"],
    );
    let nowhere = place.store().join("nowhere.json").display().to_string();
    refused(
        &place,
        &["--schedule", &nowhere],
        &["--schedule", "nowhere.json", "No such file"],
    );
}

#[test]
fn schedule_conflicts_with_nemesis() {
    let place = Place::new();
    let file = place.write("none.json", "{\"faults\": []}");
    refused(
        &place,
        &["--schedule", &file, "--nemesis", "kill"],
        &[
            "--schedule <PATH|SCENARIO>",
            "--nemesis <LIST>",
            "cannot be used with",
        ],
    );
}

#[test]
fn an_unknown_form_or_node_is_refused() {
    let place = Place::new();
    refused(
        &place,
        &["--nemesis", "kill:n9"],
        &["kill `n9`: no such node", "n1, n2, n3, n4, n5"],
    );
    refused(
        &place,
        &["--nemesis", "pause:n3", "--node-count", "2"],
        &["pause `n3`: no such node", "n1, n2"],
    );
    refused(
        &place,
        &["--nemesis", "packet:dely"],
        &["unknown packet fault `dely`", "did you mean `delay`?"],
    );
    refused(
        &place,
        &["--nemesis", "disk:ful"],
        &["unknown disk fault `ful`", "did you mean `full`?"],
    );
    refused(
        &place,
        &["--nemesis", "clock:jmp"],
        &["unknown clock fault `jmp`", "did you mean `jump`?"],
    );
}

#[test]
fn primary_faults_are_refused_without_a_primary_query() {
    let place = Place::new();
    let file = place.write(
        "primary.json",
        "{\"faults\": [{\"end_ms\": 9, \"fault\": {\"kind\": \"kill\", \"nodes\": [\"primary\"]}}]}",
    );
    let no_primary = ["has no [node.primary]", "harness list nemeses"];
    for (arguments, words) in [
        (
            vec!["--nemesis", "kill:one,pause:primary"],
            "pause:primary hits the primary",
        ),
        (
            vec!["--nemesis", "partition:primary"],
            "partition:primary hits the primary",
        ),
        (vec!["--nemesis", "packet:late"], "packet:late hits the primary"),
        (
            vec!["--schedule", &file],
            "fault 1 of the schedule hits the primary",
        ),
    ] {
        refused(&place, &arguments, &[&[words], &no_primary[..]].concat());
    }
    refused(
        &place,
        &["--nemesis", "kill:primaries"],
        &["unknown kill target `primaries`: did you mean `primary`?"],
    );
    let with_primary = crate::primary::descriptor(&place, &crate::primary::only("n2"));
    refused(
        &place,
        &[
            &with_primary,
            "--nemesis",
            "kill:primary",
            "--nodes",
            "primary,n2,n3",
        ],
        &["node name `primary` has a special meaning", "rename the node"],
    );
}

#[test]
fn an_unknown_distribution_is_refused() {
    let place = Place::new();
    refused(
        &place,
        &["--nemesis-interval", "exponentil:2s"],
        &[
            "unknown distribution `exponentil`",
            "did you mean `exponential`?",
            "uniform:100ms..2s",
        ],
    );
}

/// Runs `harness` in a mount namespace after the shell command `what`, which takes away clock faults
/// or /dev/fuse.
fn without(what: &str, arguments: &[&str]) -> Output {
    let mut command = Command::new("unshare");
    command.args(["--user", "--map-root-user", "--mount", "sh", "-c"]);
    command.args([&format!("{what} && exec \"$@\""), "sh", HARNESS]);
    command.args(arguments).stdin(Stdio::null()).output().unwrap()
}

#[test]
#[ignore = "needs namespaces, FUSE"]
fn faults_that_doctor_reports_as_unsupported_are_refused_before_the_start() {
    require(&[NAMESPACES, FUSE]);
    // The trial of the tracer runs `date`.
    const NO_CLOCKS: &str = "mount --bind /bin/false /bin/date";
    const NO_DISKS: &str = "mount --bind /dev/null /dev/fuse";
    let place = Place::new();
    let store = place.store().display().to_string();
    for (what, kind, nemesis, words) in [
        (NO_CLOCKS, "clock", "kill,clock", "cannot trace a program"),
        (NO_DISKS, "disk", "kill,disk:slow", "FUSE"),
    ] {
        let doctor = without(what, &["doctor"]);
        let output_text = String::from_utf8_lossy(&doctor.stdout).into_owned();
        assert!(
            output_text.contains(&format!("– {kind}: ")) && output_text.contains("✓ kill: "),
            "{output_text}"
        );
        assert_eq!(
            doctor.status.code(),
            Some(0),
            "other tests can run: {output_text}"
        );
        let test = [
            "test",
            "--nemesis",
            nemesis,
            "--time-limit",
            "1",
            "--store",
            &store,
        ];
        let output = without(what, &test);
        let output_text = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(255), "{output_text}");
        assert!(
            output_text.contains(&format!("{kind} is not supported here: ")) && output_text.contains(words),
            "{output_text}"
        );
        assert!(!place.store().exists(), "{kind}: nothing was started");
        let json = without(what, &[&test[..], &["--format", "json"]].concat());
        let document: serde_json::Value = serde_json::from_slice(&json.stdout).unwrap();
        assert_eq!(
            (json.status.code(), document["exit_code"].as_i64()),
            (Some(255), Some(255))
        );
    }
}
