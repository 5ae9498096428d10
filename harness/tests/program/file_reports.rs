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
fn a_check_explains_few_keys_and_a_report_explains_all() {
    const KEYS: usize = 12;
    let mut text = String::new();
    for key in 0..KEYS {
        for number in 0..300 {
            let (written, read) = (number % 5, (number - usize::from(number == 290)) % 5);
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

    place.expect(0, &format!("report {file}"));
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
