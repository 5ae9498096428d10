//! A hint works: once its setting is copied from the output, all checks pass, and the search still runs.

mod init;
mod soak;

use super::{assert_passes, doctor, forwarding};
use crate::place::{Place, out, two_at_a_time};
use regex::Regex;
use test_support::{NAMESPACES, PYTHON, require};

const STEPPED: &str = "✓ the nodes become idle with held messages";
const NO_MESSAGES: &str = "no message between the nodes was seen";
const USUAL: &str = "--recovery-time 2s";
const EMPTY_RULE: &str = ", { match = 'NONE', outcome = 'ok', empty = true }";

/// Writes the descriptor with its program.
fn write(place: &Place, descriptor: &str) -> String {
    place.write("forwarding.py", include_str!("forwarding.py"));
    place.write("forwarding.proto", include_str!("forwarding.proto"));
    place.write("system.toml", descriptor)
}

fn failed_checks(place: &Place, descriptor: &str) -> String {
    let output = doctor(
        place,
        &write(place, descriptor),
        &["--recovery-time=2s", "--client-timeout=20s"],
    );
    assert_eq!(output.status.code(), Some(255), "{}", out(&output));
    out(&output)
}

/// Advice in an output, and the replacements that follow it.
#[derive(Clone, Copy)]
struct Advice<'a> {
    /// A regular expression.
    pattern: &'a str,
    /// In the new text, `$1` is the first group of the pattern.
    changes: &'a [(&'a str, &'a str)],
}

const fn advice<'a>(pattern: &'a str, changes: &'a [(&'a str, &'a str)]) -> Advice<'a> {
    Advice { pattern, changes }
}

impl Advice<'_> {
    /// Changes a descriptor or a command line. After a failed check, only its first hint counts.
    fn follow(self, text: &str, output: &str) -> String {
        let searched = output.split_once('✕').map_or(output, |(_, rest)| {
            let mut hints = rest.lines().filter(|line| line.starts_with("    hint "));
            // Every missed update begins with this reminder.
            hints
                .find(|it| !it.contains("first check the rules"))
                .expect(output)
        });
        let found = Regex::new(self.pattern).unwrap().captures(searched);
        let found = found.unwrap_or_else(|| panic!("{} is not the advice in\n{output}", self.pattern));
        let group = found.get(1).map_or("", |it| it.as_str());
        self.changes.iter().fold(text.to_owned(), |text, (from, to)| {
            text.replace(from, &to.replace("$1", group))
        })
    }

    /// Checks that `doctor` gives this advice, and that all checks pass without it once it is followed. Returns that
    /// output.
    fn assert_cures(self, descriptor: &str, options: &str) -> String {
        let place = Place::new();
        let path = write(&place, descriptor);
        let before = out(&doctor(&place, &path, &Vec::from_iter(options.split(' '))));
        write(&place, &self.follow(descriptor, &before));
        let options = self.follow(options, &before);
        let after = assert_passes(&place, &path, &Vec::from_iter(options.split(' ')));
        let is_repeated = Regex::new(self.pattern).unwrap().is_match(&after);
        assert!(!is_repeated, "{}: {after}", self.pattern);
        after
    }

    /// Also checks that the stepped rounds run, and see messages.
    fn assert_keeps_search(self, descriptor: &str, options: &str) {
        let text = self.assert_cures(descriptor, options);
        let is_searched = text.contains(STEPPED) && !text.contains(NO_MESSAGES);
        assert!(is_searched, "{}: {text}", self.pattern);
    }
}

const TO_WORKLOAD: &[(&str, &str)] = &[("[workload.register]", "[workload.register]\n$1")];
const TO_FUNCTIONS: Advice<'_> = advice(
    r"add (\w+ = \S+) to each function with `send`",
    &[("\nsend =", "\n$1\nsend =")],
);
const TO_ANSWERS: Advice<'_> = advice(
    r"add (\{ .* \}) to `answers`",
    &[("answers = [", "answers = [$1, ")],
);

#[test]
#[ignore = "needs namespaces, Python"]
fn the_first_hint_removes_the_problem_and_keeps_the_search() {
    require(&[NAMESPACES, PYTHON]);
    let lag = advice(
        r"add (\w+ = \S+) to \[workload.register\].* reports no stale read",
        TO_WORKLOAD,
    );
    let refusal = advice(
        r#"add (\{ .* \}) to `answers`, and served_by = "primary" .* need not serve reads"#,
        &[
            ("answers = [", "answers = [$1, "),
            (
                "[workload.register]",
                "[workload.register]\nserved_by = 'primary'",
            ),
        ],
    );
    let cases = [
        (forwarding("{first}", "lags"), lag),
        (forwarding("{first}", "refuses"), refusal),
        (forwarding("{first}", "reads-to-end"), TO_FUNCTIONS),
        (forwarding("{first}", "udp-clients"), TO_FUNCTIONS),
        (forwarding("{first}", "").replace(EMPTY_RULE, ""), TO_ANSWERS),
    ];
    two_at_a_time(cases, |(descriptor, advice)| {
        let text = advice.assert_cures(&descriptor, USUAL);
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
            let pattern = r"add (\w+ = \S+) to \[workload.register\].* and has no stepped rounds";
            descriptor = advice(pattern, TO_WORKLOAD).follow(&descriptor, &text);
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
        let text = out(&doctor(
            &place,
            &path,
            &["--recovery-time=200ms", "--client-timeout=20s"],
        ));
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
    let corrected = TO_ANSWERS.follow(descriptor, &failed_checks(&place, descriptor));
    for (error, result) in [("unset", "null\n"), ("down", "expected null, was info")] {
        let changed = corrected.replace("echo unset", &format!("echo {error}"));
        let path = write(&place, &changed.replace("key-{key}", &format!("{error}-{{key}}")));
        let text = out(&doctor(
            &place,
            &path,
            &["--recovery-time=200ms", "--client-timeout=20s"],
        ));
        assert!(
            text.contains(&format!("before the first write: {result}")),
            "{text}"
        );
    }
}
