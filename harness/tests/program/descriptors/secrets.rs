//! Secrets in options and descriptors: `--redact`, and the passwords of URLs. The only node exits at once, so
//! that the runs are short. Read next: `redaction` for secrets in the output of nodes.

use crate::place::{Place, err, out};
use std::fs;

const SECRET: &str = "opensesame1";

const DESCRIPTOR: &str = r#"
name = "mydb"
description = "A server that does not start"
nodes = ["n1"]
[settings]
password = "none"
backup = ""
[node]
command = ["sh", "-c", "exit 1", "--password", "{settings.password}", "{settings.backup}"]
ports = [7654]
ready = { url = "http://{ip}:7654/health" }
[node.database]
url = "postgres://app:{settings.password}@{ip}:7654/db"
[workload.register.write]
sql = "UPDATE registers SET content = {value} WHERE id = {key}"
[workload.register.read]
sql = "SELECT content FROM registers WHERE id = {key}"
answers = [{ rows = "*", outcome = "ok", value = "/0/content" }]
"#;

const STALE_READ: &str = r#"{"index":0,"time":1,"process":0,"type":"invoke","f":"write","key":1,"value":1,"node":"n1"}
{"index":1,"time":2,"process":0,"type":"ok","f":"write","key":1,"value":1,"node":"n1"}
{"index":2,"time":3,"process":0,"type":"invoke","f":"read","key":1,"value":null,"node":"n1"}
{"index":3,"time":4,"process":0,"type":"ok","f":"read","key":1,"value":null,"node":"n1"}
"#;

/// Runs a command that ends with the options of a test. Returns all its output.
fn output_of(place: &Place, command: &[&str], options: &[&str]) -> String {
    let descriptor = place.write("mydb.toml", DESCRIPTOR);
    let mut harness = place.command(&command[..1]);
    harness.args(&command[1..]).arg(descriptor);
    harness
        .args(["--network", "proxy", "--nemesis", "none", "--time-limit", "1"])
        .args(options);
    let output = harness.output().unwrap();
    assert_eq!(output.status.code(), Some(255), "{}", err(&output));
    out(&output) + &err(&output)
}

fn assert_hidden(what: &str, text: &str) {
    assert!(!text.contains(SECRET) && text.contains("███"), "{what}: {text}");
}

#[test]
fn secrets_in_options_are_in_no_output_or_report() {
    let password = format!("password={SECRET}");
    let url = format!("backup=https://app:{SECRET}@backup/db");
    // The regular expression is the secret itself.
    for options in [&["--set", &password, "--redact", SECRET][..], &["--set", &url]] {
        let place = Place::new();
        for format in ["json", "ndjson"] {
            assert_hidden(
                format,
                &output_of(&place, &["test", "--format", format, "--seed", "1"], options),
            );
            fs::remove_dir_all(place.store()).unwrap();
        }
        assert_hidden("test", &output_of(&place, &["test"], options));
        let run = fs::canonicalize(place.store().join("current")).unwrap();
        let path = run.to_str().unwrap();
        assert!(place.run(&["report", path]).status.success());
        for file in ["report.html", "summary.md", "junit.xml", "results.json"] {
            assert_hidden(file, &fs::read_to_string(run.join(file)).unwrap());
        }
        assert_hidden("show", &out(&place.run(&["show", path])));
        assert_hidden("replay", &out(&place.run(&["replay", path, "--times", "1"])));
        let campaign = ["campaign", "--runs", "1", "--format", "json", "--"];
        assert_hidden("campaign", &output_of(&place, &campaign, options));
        let stored = fs::read_to_string(run.join("options.json")).unwrap();
        assert!(stored.contains(SECRET), "a replay needs the secret");
    }
}

#[test]
fn an_issue_lacks_the_password_of_the_database_without_redact() {
    let place = Place::new();
    output_of(&place, &["test"], &["--set", &format!("password={SECRET}")]);
    let run = fs::canonicalize(place.store().join("current")).unwrap();
    let history = fs::read_to_string(run.join("history.jsonl")).unwrap();
    let header = history.lines().next().unwrap();
    fs::write(run.join("history.jsonl"), format!("{header}\n{STALE_READ}")).unwrap();
    let exported = place.run(&["export", "issue", run.to_str().unwrap()]);
    let issue = out(&exported) + &err(&exported);
    assert_hidden("issue", &issue);
    assert!(issue.contains("postgres://app:{settings.password}@"), "{issue}");
}
