//! Upgrades: nodes change to other versions during a run.

use crate::place::{LIGHT, Place, assert_valid_history, err, out, two_at_a_time};
use serde_json::Value;
use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;
use test_support::{NAMESPACES, require};

/// The sequence of versions of each node.
pub fn changes(results: &Value) -> BTreeMap<String, Vec<String>> {
    let mut changes: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for change in results["versions"]["changes"].as_array().unwrap() {
        let text = |field: &str| change[field].as_str().unwrap().to_owned();
        changes.entry(text("node")).or_default().push(text("to"));
    }
    changes
}

#[test]
#[ignore = "needs namespaces"]
fn soak_every_node_is_upgraded_and_rolled_back_during_other_faults() {
    require(&[NAMESPACES]);
    let place = Place::new();
    let arguments = [
        "test",
        "--upgrade-to",
        "2",
        "--and-back",
        "--nemesis",
        "partition",
        "--node-count",
        "3",
        "--time-limit=12",
    ];
    let output = place
        .command(&arguments)
        // With this seed, the last upgrade is due three seconds before the end.
        .args(["--rate", "100", "--seed", "4"])
        .output()
        .unwrap();
    let (output_text, results) = (out(&output), place.results());
    assert_valid_history(&results, &["propose", "read"]);
    assert_eq!(results["versions"]["first"], "1", "{output_text}");
    let changes = changes(&results);
    assert_eq!(changes.len(), 3, "{output_text}");
    assert!(
        changes.values().all(|versions| versions == &["2", "1"]),
        "{changes:?}"
    );
    assert!(
        output_text.contains("The nodes ran 1, then 2, and 1 again."),
        "{output_text}"
    );
    let mixes = results["versions"]["mixes"].as_array().unwrap();
    assert!(
        mixes
            .iter()
            .any(|mix| mix["nodes"] == serde_json::json!({"1": 1, "2": 2}))
    );
    let report = place.read("report.html");
    assert!(report.contains("version-1") && report.contains("n1 ran 2"));
    // The schedule names the versions, and the command line provides them.
    let replay = place.run(&["replay", "latest", "--times", "1"]);
    let output_text = format!("{}{}", out(&replay), err(&replay));
    assert_valid_history(&place.results(), &["propose", "read"]);
    assert_eq!(self::changes(&place.results()).len(), 3, "{output_text}");
}

const MIXED_BUG: &str = "test --bug renamed-field --nemesis partition --fail-fast --rate 1500";

#[test]
#[ignore = "needs namespaces, luck"]
fn soak_a_bug_of_mixed_versions_is_found_during_an_upgrade() {
    require(&[NAMESPACES]);
    let place = Place::new();
    place.hunt(12, &format!("{MIXED_BUG} --upgrade-to 2 --time-limit 15"));
    let summary = place.read("summary.md");
    assert!(summary.contains("At the violation, "), "{summary}");
}

#[test]
#[ignore = "needs namespaces"]
fn a_bug_of_mixed_versions_is_harmless_in_each_version() {
    require(&[NAMESPACES]);
    let place = Place::new();
    for version in ["1", "2"] {
        place.expect(
            0,
            &format!("{MIXED_BUG} --from-version {version} --op-limit 1000 --evidence off"),
        );
    }
}

#[test]
#[ignore = "needs namespaces"]
fn a_version_that_fails_to_start_is_reported_and_stops_the_rollout() {
    require(&[NAMESPACES]);
    let place = Place::new();
    let program = place.write(
        "mydb-3",
        "#!/bin/sh\necho 'fatal: unknown format 1' >&2\nexit 3\n",
    );
    std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755)).unwrap();
    let arguments = [
        "test",
        "--upgrade-to",
        &program,
        "--nemesis",
        "none",
        "--time-limit",
        "5",
    ];
    let output = place
        .command(&arguments)
        .args(["--rate", LIGHT])
        .output()
        .unwrap();
    let (output_text, results) = (out(&output), place.results());
    assert_eq!(output.status.code(), Some(2), "{output_text}");
    let sentence = results["reason"]["sentence"].as_str().unwrap();
    assert!(
        sentence.contains("did not start with mydb-3: exit status 3")
            && sentence.contains("fatal: unknown format 1"),
        "{sentence}"
    );
    let upgrades = results["faults"].as_array().unwrap().iter();
    let begun = upgrades.filter(|fault| !fault["started_s"].is_null());
    assert_eq!(begun.count(), 1, "the other nodes keep their version");
    assert_valid_history(&results, &["propose", "read"]);
}

/// Version 3 can only follow version 2, which has pre- and post-upgrade hooks.
const VERSIONS: &str = r#"
[[node.version]]
name = "1"

[[node.version]]
name = "2"
args = ["--release", "2"]
env = { LIMIT = "7" }
before = ["sh", "-c", "echo before {node} >>{dir}/steps"]
after = ["sh", "-c", "echo after >>{dir}/steps"]
[[node.version.file]]
path = "{data}/node.conf"
text = "release 2 of {node}"

[[node.version]]
name = "3"
from = ["2"]
"#;

/// Writes the descriptor of Paxos with [`VERSIONS`].
fn descriptor_with_versions(place: &Place) -> String {
    let built_in = include_str!("../../../../cluster/systems/paxos.toml");
    let (begin, end) = (
        built_in.find("[[node.version]]").unwrap(),
        built_in.find("[node.peers]").unwrap(),
    );
    let text = format!("{}{VERSIONS}{}", &built_in[..begin], &built_in[end..]);
    place.write("mydb.toml", &text)
}

#[test]
fn a_step_between_versions_that_the_descriptor_does_not_allow_is_refused() {
    let place = Place::new();
    let descriptor = descriptor_with_versions(&place);
    let refused = place.run(&["test", &descriptor, "--upgrade-to", "3"]);
    assert_eq!(refused.status.code(), Some(254));
    assert!(
        err(&refused)
            .contains("paxos cannot change from 1 to 3: its descriptor allows this version only after 2"),
        "{}",
        err(&refused)
    );
    let unknown = place.run(&["test", &descriptor, "--upgrade-to", "4"]);
    assert!(err(&unknown).contains("unknown version `4`"), "{}", err(&unknown));
}

#[test]
#[ignore = "needs namespaces"]
fn an_upgrade_runs_the_hooks_and_writes_the_files_of_its_version() {
    require(&[NAMESPACES]);
    let place = Place::new();
    let descriptor = descriptor_with_versions(&place);
    let arguments = [
        "test",
        &descriptor,
        "--upgrade-to",
        "2",
        "--nemesis",
        "upgrade:at-once",
        "--keep-data",
    ];
    let output = place
        .command(&arguments)
        .args(["--time-limit", "5", "--rate", LIGHT, "--node-count", "3"])
        .output()
        .unwrap();
    let output_text = format!("{}{}", out(&output), err(&output));
    assert_valid_history(&place.results(), &["propose", "read"]);
    let steps = place.read(&format!("files{}/steps", place.directory.path().display()));
    assert_eq!(steps, "before n1\nafter\n", "{output_text}");
    assert_eq!(place.read("nodes/n2/data/node.conf"), "release 2 of n2");
}

#[test]
#[ignore = "needs namespaces"]
fn soak_each_way_to_upgrade_leaves_every_node_with_the_new_version() {
    require(&[NAMESPACES]);
    two_at_a_time(["retreat", "killed", "at-once"], |rollout| {
        let place = Place::new();
        let nemesis = format!("upgrade:{rollout}");
        let arguments = [
            "test",
            "--upgrade-to",
            "2",
            "--nemesis",
            &nemesis,
            "--node-count",
            "3",
        ];
        let output = place
            .command(&arguments)
            // With this seed, the last upgrade is due in the first half of the run.
            .args(["--time-limit", "10", "--rate", "50", "--seed", "3"])
            .output()
            .unwrap();
        let results = place.results();
        assert_valid_history(&results, &["propose", "read"]);
        let changes = changes(&results);
        assert_eq!(changes.len(), 3, "{rollout}: {}", out(&output));
        assert!(
            changes.values().all(|versions| versions.last().unwrap() == "2"),
            "{changes:?}"
        );
        let goes_back = changes.values().flatten().any(|version| version == "1");
        assert_eq!(goes_back, rollout == "retreat", "{changes:?}");
    });
}

#[test]
fn invalid_upgrade_options_are_refused() {
    let place = Place::new();
    let refused = |arguments: &[&str], expected: &str| {
        let output = place.run(&[&["test"], arguments].concat());
        assert_eq!(output.status.code(), Some(254), "{}", out(&output));
        assert!(err(&output).contains(expected), "{}", err(&output));
    };
    refused(&["--and-back"], "--and-back needs an upgrade to roll back");
    refused(&["--upgrade-to", "a b=/bin/true"], "invalid version name \"a b\"");
    refused(
        &["--upgrade-to", "./no-such-program"],
        "--upgrade-to ./no-such-program",
    );
    refused(&["--from-version", "12"], "--from-version: unknown version `12`");
    let loner = place.write("loner.toml", &crate::place::isolated_nodes("registers"));
    refused(
        &[&loner, "--nemesis", "upgrade"],
        "--nemesis upgrade needs another version",
    );
}
