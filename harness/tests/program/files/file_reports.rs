//! `harness report` on history files.

use crate::place::{Place, err, out};
use serde_json::Value;
use std::fs;

const STALE: &str = r#"{"client":"<b>ann","op":"set","value":70202,"start":10,"end":20}
{"client":"bob","op":"read","value":null,"start":30,"end":40}
"#;

#[test]
fn an_invalid_check_names_the_command_that_writes_the_report() {
    let place = Place::new();
    let file = place.write("stale.jsonl", STALE);
    let summary = place.expect(1, &format!("check {file} --format human --map set=write"));
    let command = summary.replace("\\\n", "");
    let command = command
        .lines()
        .find_map(|line| line.strip_prefix(" report   harness "))
        .unwrap();
    let path = out(&place.run(&Vec::from_iter(command.split_whitespace())));
    assert_eq!(path.trim(), format!("{file}.html"));
    let page = fs::read_to_string(path.trim()).unwrap();
    assert!(page.contains("70202") && page.contains("line 2 · client bob"));
    for absent in [
        "<b>ann",
        "href=\"results.json",
        "No fault was active",
        "no node exited",
    ] {
        assert!(!page.contains(absent), "{absent}");
    }
}

#[test]
fn a_report_follows_the_configuration_of_check_and_spares_the_history() {
    let place = Place::new();
    let file = place.write("stale.jsonl", STALE);
    let config = place.write("options.toml", "[check]\nmap = [\"set=write\"]\n");
    place.expect(0, &format!("report {file} --config {config} -o {file}.page"));
    assert!(fs::exists(format!("{file}.page")).unwrap());
    let output = place.run(&["report", &file, "--config", &config, "-o", &file]);
    assert!(err(&output).contains("overwrite"));
    assert_eq!(fs::read_to_string(file).unwrap(), STALE);
}

#[test]
fn a_check_and_a_report_explain_few_keys_unless_they_get_time_for_more() {
    const KEYS: usize = 12;
    let mut text = String::new();
    for key in 0..KEYS {
        for number in 0..100 {
            let (written, read) = (number % 5, (number - usize::from(number == 90)) % 5);
            text += &format!("0\t:invoke\t:write\t[{key} {written}]\n0\t:ok\t:write\t[{key} {written}]\n");
            text += &format!("1\t:invoke\t:read\t[{key} nil]\n1\t:ok\t:read\t[{key} {read}]\n");
        }
    }
    let place = Place::new();
    let file = place.write("history.txt", &text);
    let results: Value =
        serde_json::from_slice(&place.run(&["check", &file, "--format=json"]).stdout).unwrap();
    assert_eq!(results["checks"][0]["keys"]["invalid"], KEYS);
    let violations = results["violations"].as_array().unwrap();
    assert!(violations.len() < KEYS / 2, "{}", violations.len());
    assert_eq!(violations[0]["core"].as_array().unwrap().len(), 1);

    // The read of 4 follows the writes of 4 and 0.
    let sources = violations[0]["sources"].as_array().unwrap();
    assert_eq!(Vec::from_iter(sources.iter().map(|it| &it["input"])), [4, 0]);

    let page = place.expect(0, &format!("report {file} -o -"));
    assert!(page.contains("found but not explained") && page.contains("client 0 · write(0)"));
    place.expect(0, &format!("report {file} --shrink-budget 10m"));
    let page = fs::read_to_string(format!("{file}.html")).unwrap();
    assert!(!page.contains("found but not explained") && page.contains(">line 4000<"));
    // No further explanation starts after the time for shrinking.
    place.expect(0, &format!("report {file} --shrink-budget 0.001ms"));
    assert!(
        fs::read_to_string(format!("{file}.html"))
            .unwrap()
            .contains("found but not explained")
    );
}

#[test]
fn a_report_calls_only_verified_counterexamples_verified() {
    let mut text = String::new();
    for _ in 0..20 {
        text += "0\t:invoke\t:add\t1\n0\t:ok\t:add\t1\n";
    }
    let place = Place::new();
    // A read of 19 contradicts only all additions together, which are too many to try every order.
    for (read, is_verified) in [(0, true), (19, false)] {
        let file = place.write(
            "history.txt",
            &format!("{text}0\t:invoke\t:read\tnil\n0\t:ok\t:read\t{read}\n"),
        );
        let options = if is_verified { "" } else { " --no-shrink" };
        place.expect(0, &format!("report {file} --model counter{options}"));
        let page = fs::read_to_string(format!("{file}.html")).unwrap();
        assert_eq!(page.contains("verified independently"), is_verified);
    }
}

#[test]
fn a_report_prints_its_verdict_and_can_go_to_stdout_without_the_names_of_clients() {
    let place = Place::new();
    let file = place.write("stale.jsonl", &STALE.replace("bob", "bob@example.org"));
    let output = place.run(&[
        "report",
        &file,
        "--map=set=write",
        "--redact=bob@[a-z.]+",
        "--output=-",
    ]);
    assert!(
        err(&output).starts_with("INVALID  Client ███ read null"),
        "{}",
        err(&output)
    );
    let page = out(&output);
    assert!(page.starts_with("<!doctype html>") && page.trim_end().ends_with("</html>"));
    assert!(!page.contains("bob@"));
}

#[test]
fn faults_actions_and_nodes_of_every_format_reach_every_output() {
    // The read happens while the partition is being set up. Only completions have a node.
    let events = [
        ("nemesis", "info", "unplug", r#""<i>disk""#),
        ("nemesis", "info", "start", "null"),
        ("0", "invoke", "write", "1"),
        ("0", "ok", "write", "1"),
        ("1", "invoke", "read", "null"),
        ("1", "ok", "read", "null"),
        ("nemesis", "info", "start", r#"["isolated",{"north":["west"]}]"#),
    ];
    let place = Place::new();
    for format in ["edn", "txt", "log", "jsonl", "csv"] {
        let mut text = String::from(if format == "csv" {
            "time,process,type,f,value,node\n"
        } else {
            ""
        });
        for (second, (process, kind, f, json)) in (1..).zip(events) {
            let (time, edn) = (
                format!("{second}000000000"),
                json.replace("null", "nil").replace(':', " "),
            );
            let (keyword, node) = (
                process.replace("nemesis", ":nemesis"),
                if kind == "ok" { "\"east\"" } else { "null" },
            );
            let plain = format!("{keyword}\t:{kind}\t:{f}\t{edn}");
            text += &match format {
                "edn" => format!(
                    "{{:time {time} :process {keyword} :type :{kind} :f :{f} :value {edn} :node {}}}",
                    node.replace("null", "nil")
                ),
                "txt" => plain,
                "log" => format!("INFO [2026-01-02 03:04:0{second},000] jepsen.util {plain}"),
                "jsonl" => format!(
                    r#"{{"time":{time},"process":"{process}","type":"{kind}","f":"{f}","value":{json},"node":{node}}}"#
                ),
                _ => format!(
                    "{time},{process},{kind},{f},\"{}\",{node}",
                    json.replace('"', "\"\"")
                ),
            };
            text.push('\n');
        }
        let file = place.write(&format!("history.{format}"), &text);
        let summary = place.expect(1, &format!("check {file}"));
        assert!(
            summary.contains("Faults active when A began"),
            "{format}: {summary}"
        );
        let page = place.expect(0, &format!("report {file} -o -"));
        assert!(
            page.contains("<td class=\"at\">throughout") && !page.contains("<i>disk"),
            "{format}"
        );
        for output in [summary, page, place.expect(0, &format!("export issue {file}"))] {
            assert!(
                output.contains("north") && output.contains("unplug"),
                "{format}: {output}"
            );
            assert_eq!(output.contains(" east"), text.contains("east"), "{format}");
        }
    }
}

#[test]
fn a_record_of_the_nemesis_is_an_action_and_no_operation() {
    let action = r#"{"client":"nemesis","op":"unplug","value":"n2","start":22,"end":25}"#;
    let place = Place::new();
    for text in [format!("{action}\n{STALE}"), format!("{STALE}{action}\n")] {
        let file = place.write("records.jsonl", &text);
        let summary = place.expect(1, &format!("check {file} --map set=write"));
        assert!(summary.contains(r#"+12 ns unplug "n2""#), "{summary}");
    }
}
