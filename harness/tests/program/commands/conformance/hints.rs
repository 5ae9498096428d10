//! The first hint for a mistake names the change that corrects it, and no hint appears twice.

use super::{SERVER, assert_passes, descriptor, doctor};
use crate::place::{Place, assert_functions_succeeded, err, out, two_at_a_time};
use std::collections::BTreeSet;
use test_support::{NAMESPACES, PYTHON, require};

#[track_caller]
fn assert_first_hint(place: &Place, descriptor: &str, nodes: &str, words: &str) {
    let options = ["--node-count", nodes, "--recovery-time", "200ms"];
    let output = doctor(place, descriptor, &options);
    let text = out(&output) + &err(&output);
    assert_eq!(output.status.code(), Some(255), "{text}");
    let hints = Vec::from_iter(text.lines().filter(|line| line.trim_start().starts_with("hint ")));
    assert!(
        hints.first().is_some_and(|it| it.contains(words)),
        "{words}: {text}"
    );
    assert_eq!(BTreeSet::from_iter(&hints).len(), hints.len(), "{text}");
}

fn system(place: &Place, command: &str, tables: &str) -> String {
    let node = format!("[node]\ncommand = {command}\nports = [7000]\nready.log = 'ready'");
    place.write(
        "system.toml",
        &format!("name = 'a'\ndescription = 'b'\n{node}\n{tables}"),
    )
}

/// Requests for `lines.py` that end with `end`. Each function also has the keys in `more`.
fn text_requests(end: &str, more: &str) -> String {
    format!(
        r#"[workload.register.write]
        send = "SET {{key}} {{value}}{end}"
        answers = [{{ match = "OK", outcome = "ok" }}]
        {more}
        [workload.register.read]
        send = "GET {{key}}{end}"
        answers = [{{ match = 'VALUE (\d+)', outcome = "ok" }}, {{ match = "NONE", outcome = "ok", empty = true }}]
        {more}"#
    )
}

/// Checks that the corrected descriptor passes this check, and no longer gets the hint.
#[track_caller]
fn assert_corrected(place: &Place, descriptor: &str, nodes: &str, hint: &str, check: &str) {
    let text = out(&doctor(
        place,
        descriptor,
        &["--node-count", nodes, "--recovery-time", "200ms"],
    ));
    assert!(
        text.contains(&format!("✓ {check}")) && !text.contains(hint),
        "{hint}: {text}"
    );
}

#[test]
#[ignore = "needs Python"]
fn an_experiment_finds_how_a_server_expects_its_requests() {
    require(&[PYTHON]);
    let cases = [
        ("newline", "", r"add \n to the end", (r"\n", "")),
        ("newline", r"\\n", "only in double quotes", (r"\n", "")),
        ("crlf", r"\n", r"end each `send` with \r\n", (r"\r\n", "")),
        ("close", r"\n", "add half_close = true", ("", "half_close = true")),
        ("udp", "", "add transport = \"udp\"", ("", "transport = 'udp'")),
    ];
    two_at_a_time(cases, |(ending, end, hint, (right_end, key))| {
        let place = Place::new();
        place.write("lines.py", include_str!("lines.py"));
        let command = format!("['python3', '{{dir}}/lines.py', '{{ip}}', '{ending}']");
        let wrong = system(&place, &command, &text_requests(end, ""));
        assert_first_hint(&place, &wrong, "1", hint);
        let right = system(&place, &command, &text_requests(right_end, key));
        let options = "--node-count 1 --nemesis none --op-limit 20 --client-timeout 20s --evidence off";
        let text = place.expect(0, &format!("test {right} {options}"));
        assert_functions_succeeded(&place.results(), &["write", "read"]);
        assert!(!text.contains("hint"), "{text}");
    });
}

#[test]
#[ignore = "needs namespaces, Python"]
fn an_experiment_finds_a_missing_content_type() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let descriptor = descriptor(&place, "");
    let line = "        if bug == \"dies\"";
    let check = "        if self.headers['Content-Type'] != 'application/json': return self.answer(400)\n";
    place.write("server.py", &SERVER.replace(line, &format!("{check}{line}")));
    let hint = "headers = { content-type = \"application/json\" }";
    assert_first_hint(&place, &descriptor, "1", hint);
    let text = std::fs::read_to_string(&descriptor).unwrap();
    place.write("system.toml", &text.replace("body =", &format!("{hint}\nbody =")));
    assert_corrected(&place, &descriptor, "1", hint, "cas-register read: 1");
}

#[test]
fn a_command_that_cannot_start_gets_its_correction() {
    let cases = [
        ("['sh', 'node.sh']", "write \"{dir}/node.sh\""),
        ("['sh', 'node{index}.sh']", "write \"{dir}/node{index}.sh\""),
        ("['{dir}/node.sh']", "chmod +x"),
        ("['sh {dir}/node.sh']", "make each word an element"),
    ];
    two_at_a_time(cases, |(command, hint)| {
        let place = Place::new();
        place.write("node.sh", "#!/bin/sh\necho ready\nexec sleep 1000\n");
        place.write("node1.sh", "");
        let descriptor = system(&place, command, &text_requests("", ""));
        assert_first_hint(&place, &descriptor, "1", hint);
    });
    // The hints lead to this command.
    let place = Place::new();
    place.write("node.sh", "echo ready\nexec sleep 1000\n");
    let descriptor = system(&place, "['sh', '{dir}/node.sh']", &text_requests("", ""));
    assert_corrected(&place, &descriptor, "1", "`command` of [node]", "n1 is ready");
}

#[test]
fn the_default_number_of_nodes_is_named_unless_the_nodes_learn_it() {
    let cases = [("", "", true), ("{count}", "", false), ("", "nodes = 3\n", false)];
    two_at_a_time(cases, |(argument, key, is_named)| {
        let place = Place::new();
        let command = format!("['sh', '-c', 'echo ready {argument}; exec sleep 1000']");
        let descriptor = system(&place, &command, &text_requests("", ""));
        let text = std::fs::read_to_string(&descriptor).unwrap();
        place.write("system.toml", &format!("{key}{text}"));
        let text = out(&doctor(&place, &descriptor, &["--recovery-time", "200ms"]));
        assert!(text.contains("n3 is ready"), "{text}");
        assert_eq!(text.contains("has no `nodes`, so 5 nodes"), is_named, "{text}");
    });
}

#[test]
fn a_long_transport_error_of_a_client_gets_no_rule_for_a_result() {
    let place = Place::new();
    let error = format!("{}: connection refused", ["request"; 60].join(" "));
    let requests = format!(
        r#"[workload.register]
        write.command = ["echo", "{error}", "{{key}}", "{{value}}"]
        write.answers = [{{ match = "OK", outcome = "ok" }}]
        read.command = ["echo", "{error}", "{{key}}"]
        read.answers = [{{ match = 'VALUE (\d+)', outcome = "ok" }}]"#
    );
    let descriptor = system(&place, "['sh', '-c', 'echo ready; exec sleep 1000']", &requests);
    let text = out(&doctor(
        &place,
        &descriptor,
        &["--node-count=1", "--recovery-time=200ms", "--client-timeout=20s"],
    ));
    assert!(
        text.contains("reports a failed call") && !text.contains("'^request"),
        "{text}"
    );
}

#[test]
fn a_decree_gets_the_key_that_it_lacks() {
    // Only a node that has proposed knows the decision.
    let lagging = r#"[workload.decree]
        propose.command = ["sh", "-c", "[ -e chosen ] || echo {value} > chosen; tee {node} < chosen"]
        propose.answers = [{ match = '(\d+)', outcome = "ok" }]
        read.command = ["sh", "-c", "cat {node} 2>/dev/null || echo nothing"]
        read.answers = [{ match = '(\d+)', outcome = "ok" }, { match = "nothing", outcome = "ok", empty = true }]"#;
    let printed = "[workload.decree]\npropose.stdin = \"{value}\\n\"\nread.log = 'decided (\\d+)'";
    let cases = [
        ("exec sleep 1000", lagging, "2", "reads_may_lag = true"),
        (
            "while read v; do echo decided 77777; done",
            printed,
            "1",
            "own_values = true",
        ),
        (
            "test -t 0 || exec sleep 1000; read v; echo decided $v; exec sleep 1000",
            printed,
            "1",
            "terminal = true",
        ),
    ];
    two_at_a_time(cases, |(script, requests, nodes, hint)| {
        let place = Place::new();
        let command = format!("['sh', '-c', 'echo ready; {script}']");
        assert_first_hint(&place, &system(&place, &command, requests), nodes, hint);
        let (corrected, check) = match hint {
            "terminal = true" => (format!("{hint}\n{requests}"), "decree propose 1"),
            "own_values = true" => (format!("{requests}\n{hint}"), "decree propose 1"),
            _ => (format!("{requests}\n{hint}"), "decree propose 4 through n2"),
        };
        // The first run has left its decision in the working directory.
        let place = Place::new();
        assert_corrected(&place, &system(&place, &command, &corrected), nodes, hint, check);
    });
}

#[test]
fn a_model_that_needs_every_result_is_reported() {
    let place = Place::new();
    // A switch: `flip` returns the state before it.
    let model = r#"while read -r line; do case $line in
        *init*) echo '{"state":0}';;
        *'"output":0,"state":0'*) echo '{"states":[1]}';;
        *'"output":1,"state":1'*) echo '{"states":[0]}';;
        *) echo '{"states":[]}';;
        esac; done"#;
    place.write("model.sh", model);
    let workload = r#"[workload.switch]
        model = ["sh", "{dir}/model.sh"]
        calls = [{ f = "flip" }]
        flip = { stdin = "flip\n", answers = [{ match = 'was (\d)', outcome = "ok" }] }"#;
    let command = "['sh', '-c', 'echo ready; s=0; while read line; do echo was $s; s=$((1-s)); done']";
    assert_first_hint(&place, &system(&place, command, workload), "1", "has no `output`");
}

#[test]
fn a_learner_on_stdin_may_forget_the_decision_in_a_restart() {
    let place = Place::new();
    let script = r#"echo ready; while read f v; do case $f in
        propose) [ -e "$1/v" ] || echo $v > "$1/v"; known=$(cat "$1/v"); echo "chosen $known";;
        read) echo "knows $known";;
        esac; done"#;
    let requests = r#"[workload.decree]
        propose.stdin = "propose {value}\n"
        propose.answers = [{ match = 'chosen (\d+)', outcome = "ok" }]
        read.stdin = "read\n"
        read.answers = [{ match = 'knows (\d+)', outcome = "ok" }, { match = "knows", outcome = "ok", empty = true }]"#;
    place.write("node.sh", script);
    let descriptor = system(&place, "['sh', '{dir}/node.sh', '{data}']", requests);
    assert_passes(&place, &descriptor, &["--node-count", "1"]);
}

#[test]
#[ignore = "needs Python"]
fn a_run_in_which_nothing_succeeds_ends_early_with_the_hint() {
    require(&[PYTHON]);
    let place = Place::new();
    place.write("lines.py", include_str!("lines.py"));
    let command = "['python3', '{dir}/lines.py', '{ip}', 'newline']";
    let descriptor = system(&place, command, &text_requests("", ""));
    let options = "--node-count 1 --nemesis none --time-limit 10m --rate 10 --recovery-time 100ms";
    let output = place.run(&Vec::from_iter(format!("test {descriptor} {options}").split(' ')));
    let text = (out(&output) + &err(&output))
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    assert_eq!(output.status.code(), Some(2), "{text}");
    assert_eq!(text.matches(r"add \n to the end").count(), 1, "{text}");
    assert!(place.read("history.jsonl").contains("stall"), "{text}");
}
