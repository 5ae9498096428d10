//! Already running services (`attach`) get only faults that the harness can undo. No test here contacts a
//! host.

use crate::place::{Place, err};

const HOSTS: &str = r#"
transport = "false {host}"
[[host]]
name = "n1"
attach = { port = 7000, start = "true" }
[[host]]
name = "n2"
[[host]]
name = "n3"
"#;

/// Runs a command with `--hosts` at its end, expects a refusal, and returns stderr.
fn refusal(place: &Place, command: &str) -> String {
    let hosts = place.write("hosts.toml", HOSTS);
    let (name, options) = command.split_once(' ').unwrap();
    let mut test = place.command(&[name]);
    let output = test
        .args(options.split(' '))
        .args(["--hosts", &hosts])
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(254), "{command}: {}", err(&output));
    err(&output)
}

#[test]
fn an_irreversible_fault_is_refused_however_it_is_requested() {
    let place = Place::new();
    let member = r#"{"kind": "member", "nodes": ["n1"]}"#;
    let schedule =
        format!(r#"{{"schema": "harness.schedule/v1", "faults": [{{"end_ms": 9, "fault": {member}}}]}}"#);
    let schedule = format!(
        "test etcd --yes --schedule {}",
        place.write("schedule.json", &schedule)
    );
    for (command, fault) in [
        ("test etcd --yes --nemesis kill,member", "member"),
        ("test etcd --yes --nemesis member --test-count 2", "member"),
        ("test --yes --upgrade-to 2", "upgrade"),
        ("test --yes --nemesis all --upgrade-to 2", "upgrade"),
        ("campaign --runs 1 -- etcd --nemesis member", "member"),
        (schedule.as_str(), "fault 1 of the schedule (member)"),
    ] {
        let error = refusal(&place, command);
        assert!(
            error.contains(&format!("{fault} is not supported with `attach`")),
            "{command}: {error}"
        );
    }
    assert!(!place.store().exists());
}

#[test]
fn all_means_the_reversible_faults() {
    let question = refusal(&Place::new(), "test etcd --nemesis all");
    let faults = "Faults: partition, kill, pause, packet, terminate, client-pause, client-kill.";
    assert!(question.contains(faults), "{question}");
}
