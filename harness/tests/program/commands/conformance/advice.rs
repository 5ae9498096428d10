//! A hint works: once its setting is copied from the output, all checks pass, and the search still runs.

use super::{assert_passes, doctor, forwarding};
use crate::place::{Place, out, two_at_a_time};
use regex::Regex;
use test_support::{NAMESPACES, PYTHON, require};

const STEPPED: &str = "✓ the nodes become idle with held messages";
const EMPTY_RULE: &str = ", { match = 'NONE', outcome = 'ok', empty = true }";

/// Writes the descriptor with its program.
fn write(place: &Place, descriptor: &str) -> String {
    place.write("forwarding.py", include_str!("forwarding.py"));
    place.write("system.toml", descriptor)
}

fn failed_checks(place: &Place, descriptor: &str) -> String {
    let output = doctor(place, &write(place, descriptor), &["--recovery-time", "2s"]);
    assert_eq!(output.status.code(), Some(255), "{}", out(&output));
    out(&output)
}

/// Makes the changes that the first hint names.
fn follow(descriptor: &str, output: &str) -> String {
    let hint = output
        .lines()
        .find(|line| line.starts_with("    hint "))
        .expect(output);
    let mut changed = descriptor.to_owned();
    for (advice, place, replacement) in [
        (
            r"add (\w+ = \S+) to each function with `send`",
            "\nsend =",
            "\n$1\nsend =",
        ),
        (
            r#"(\w+ = \S+) to (?:\[workload.register\]|the workload)"#,
            "[workload.register]",
            "[workload.register]\n$1",
        ),
        (r"add (\{ .* \}) to `answers`", "answers = [", "answers = [$1, "),
    ] {
        if let Some(found) = Regex::new(advice).unwrap().captures(hint) {
            changed = changed.replace(place, &replacement.replace("$1", &found[1]));
        }
    }
    assert_ne!(changed, descriptor, "{output}");
    changed
}

#[test]
#[ignore = "needs namespaces, Python"]
fn the_first_hint_removes_the_problem_and_keeps_the_search() {
    require(&[NAMESPACES, PYTHON]);
    let cases = [
        (forwarding("{first}", "lags"), "reports no stale read"),
        (forwarding("{first}", "refuses"), "need not serve reads"),
        (forwarding("{first}", "reads-to-end"), ""),
        (forwarding("{first}", "udp-clients"), ""),
        (forwarding("{first}", "").replace(EMPTY_RULE, ""), ""),
    ];
    two_at_a_time(cases, |(descriptor, loss)| {
        let place = Place::new();
        let text = failed_checks(&place, &descriptor);
        assert!(text.contains(loss), "{text}");
        let path = write(&place, &follow(&descriptor, &text));
        let text = assert_passes(&place, &path, &["--recovery-time", "2s"]);
        assert!(text.contains(STEPPED), "{text}");
    });
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_setting_that_ends_the_search_is_named() {
    require(&[NAMESPACES, PYTHON]);
    let keyless = forwarding("{first}", "lags").replace("{key}", "1");
    let unstepped = format!("steps = false\n{}", forwarding("{first}", ""));
    let weaker = forwarding("{first}", "lags").replace(
        "[workload.register]",
        "[workload.register]\nconsistency = 'sequential'",
    );
    let cases = [
        (
            keyless,
            true,
            "because stepped rounds need --consistency linearizable",
        ),
        (
            weaker,
            false,
            "because the descriptor has consistency = \"sequential\"",
        ),
        (unstepped, false, "because the descriptor has `steps = false`"),
    ];
    two_at_a_time(cases, |(mut descriptor, needs_hint, reason)| {
        let place = Place::new();
        if needs_hint {
            let text = failed_checks(&place, &descriptor);
            assert!(text.contains("and has no stepped rounds"), "{text}");
            descriptor = follow(&descriptor, &text);
        }
        let text = assert_passes(&place, &write(&place, &descriptor), &["--recovery-time", "2s"]);
        assert!(text.contains(reason) && !text.contains(STEPPED), "{text}");
    });
}

#[test]
fn a_client_that_reaches_no_node_gets_no_rule_for_a_result() {
    let scripts = [
        "echo Connection refused",
        "exit 7",
        "true",
        "no-such-client",
        "echo Traceback '(most recent call last):'; echo KeyError: not found; exit 1",
    ];
    two_at_a_time(scripts, |script| {
        let place = Place::new();
        let request = format!(
            "command = ['sh', '-c', \"{script} # {{key}}\"]\nanswers = [{{ match = 'is (\\d+)', outcome = 'ok' }}]"
        );
        let descriptor = format!(
            "name = 'a'\ndescription = 'b'\nnodes = 1\n[node]\ncommand = ['sh', '-c', 'echo ready; exec sleep 1000']\n\
             ports = [7000]\nready.log = 'ready'\n[workload.register.read]\n{request}\n[workload.register.write]\n{request}"
        );
        let path = place.write("system.toml", &descriptor);
        let text = out(&doctor(&place, &path, &["--recovery-time", "200ms"]));
        assert!(
            text.contains("expected null, was info") && !text.contains("empty = true"),
            "{text}"
        );
    });
}

#[test]
fn the_rule_for_an_empty_register_does_not_match_other_errors_of_the_client() {
    let place = Place::new();
    let descriptor = r#"name = 'a'
description = 'b'
nodes = 1
[node]
command = ['sh', '-c', 'echo ready; exec sleep 1000']
ports = [7000]
ready.log = 'ready'
[workload.register.write]
command = ['sh', '-c', 'echo is {value} > key-{key}']
answers = [{ exit = 0, outcome = 'ok' }]
[workload.register.read]
command = ['sh', '-c', 'cat key-{key} 2>/dev/null || { echo unset; exit 1; }']
answers = [{ match = 'is (\d+)', outcome = 'ok' }]"#;
    let corrected = follow(descriptor, &failed_checks(&place, descriptor));
    for (error, result) in [("unset", "null\n"), ("down", "expected null, was info")] {
        let changed = corrected.replace("echo unset", &format!("echo {error}"));
        let path = write(&place, &changed.replace("key-{key}", &format!("{error}-{{key}}")));
        let text = out(&doctor(&place, &path, &["--recovery-time", "200ms"]));
        assert!(
            text.contains(&format!("before the first write: {result}")),
            "{text}"
        );
    }
}
