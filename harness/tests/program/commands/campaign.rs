//! `harness campaign`: parallel runs with one list of violations, which are then resumed and merged.

use crate::place::{CERTAIN_BUG, LIGHT, Place, err, out};
use serde_json::Value;
use std::path::Path;

#[test]
fn a_violation_of_parallel_runs_is_listed_once_and_a_finished_campaign_can_be_read_again() {
    let place = Place::new();
    let xml = place.directory.path().join("campaign.xml");
    let output = place
        .command(&["campaign", "--nemesis", "none", "--runs", "2", "--jobs", "2"])
        .args(["--seed", "5", "--format", "json", "--junit"])
        .arg(&xml)
        .args([
            "--",
            "--time-limit",
            "30",
            "--bug",
            CERTAIN_BUG,
            "--rate",
            LIGHT,
            "--fail-fast",
        ])
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(1), "{}{}", out(&output), err(&output));
    let campaign: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert!(place.schema("campaign").is_valid(&campaign), "{campaign:#}");
    assert_eq!(campaign["complete"], true);
    let runs = campaign["runs"].as_array().unwrap();
    assert_eq!(runs.len(), 2);
    assert_ne!(runs[0]["seed"], runs[1]["seed"]);
    let finding = &campaign["findings"][0];
    assert_eq!(finding["runs"], 2, "{campaign:#}");
    // The smallest run is kept with its report.
    let directory = Path::new(finding["smallest"]["directory"].as_str().unwrap());
    assert!(directory.join("report.html").is_file(), "{}", directory.display());
    let summary = std::fs::read_to_string(directory.join("summary.md")).unwrap();
    assert!(summary.contains(directory.to_str().unwrap()), "{summary}");
    assert!(std::fs::read_to_string(xml).unwrap().contains("<failure"));
    let stored = place
        .store()
        .join("campaigns")
        .join(campaign["id"].as_str().unwrap());
    let page = std::fs::read_to_string(stored.join("report.html")).unwrap();
    let link = directory.strip_prefix(&stored).unwrap().join("report.html");
    assert!(page.contains(&format!("href=\"{}\"", link.display())), "{page}");

    // Nothing is left to do, so this only prints the summary.
    let again = place.run(&["campaign", "--resume", "latest"]);
    assert_eq!(again.status.code(), Some(1), "{}", err(&again));
    let code = finding["code"].as_str().unwrap();
    assert!(
        out(&again).contains(&format!(" 1  {code} · paxos · decree · ")),
        "{}",
        out(&again)
    );
    let merged = place.run(&["campaign", "--merge", stored.to_str().unwrap()]);
    assert_eq!(merged.status.code(), Some(1), "{}", err(&merged));
    assert_eq!(out(&merged), out(&again));
}

#[test]
fn a_campaign_checks_the_options_of_its_runs_first() {
    let place = Place::new();
    for (arguments, words) in [
        (["--nemesis-interval", "soon"], "`soon` is not a duration"),
        (["--test-count", "5"], "--test-count cannot follow `--`"),
        (["--workload", "sets"], "unknown workload `sets`"),
    ] {
        let output = place
            .command(&["campaign"])
            .arg("--")
            .args(arguments)
            .output()
            .unwrap();
        assert_eq!(output.status.code(), Some(254), "{}", err(&output));
        assert!(err(&output).contains(words), "{}", err(&output));
    }
    let missing = place.run(&["campaign", "--resume", "latest"]);
    assert!(
        err(&missing).contains("there are no campaigns in "),
        "{}",
        err(&missing)
    );
    assert!(!place.store().exists(), "nothing was started");
}

#[test]
fn a_combination_that_never_starts_is_left_out() {
    let place = Place::new();
    let broken = place.directory.path().join("broken.toml");
    let descriptor = r#"
name = "broken"
description = "Exits at once"
[node]
command = ["false"]
        ports = [8000]
[node.ready]
url = "http://{ip}:8000/ready"
[workload.register]
client = ["cat"]
"#;
    std::fs::write(&broken, descriptor).unwrap();
    let output = place
        .command(&["campaign", "paxos", broken.to_str().unwrap()])
        .args("--nemesis none --runs 8 --jobs 1 --format json -- --op-limit 20".split(' '))
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(255), "{}", err(&output));
    let campaign: Value = serde_json::from_slice(&output.stdout).unwrap();
    let runs = campaign["runs"].as_array().unwrap();
    let of_paxos = runs.iter().filter(|run| run["system"] == "paxos").count();
    assert_eq!((of_paxos, runs.len()), (4, 7), "{campaign:#}");
    let remark = campaign["remarks"][0].as_str().unwrap();
    assert!(
        remark.starts_with("Left out ") && remark.contains("broken"),
        "{remark}"
    );
}
