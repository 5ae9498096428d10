//! The parts of the Kubernetes support that need no cluster. `.ci/kubernetes` tests the rest.

use crate::place::{CERTAIN_BUG, HARNESS, Place, err, out};
use saphyr::{LoadableYamlNode, Yaml};
use serde_json::Value;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Output;

/// The script of a Job with two pods, with directories of the test in place of the volumes.
fn script(place: &Place, run: &str) -> String {
    let output = place.run(&[
        "init",
        "--ci",
        "kubernetes",
        "--print",
        "--pods",
        "2",
        "--run",
        run,
    ]);
    assert!(err(&output).contains("Replace IMAGE"), "{}", err(&output));
    let text = out(&output);
    let documents = Yaml::load_from_str(&text).unwrap();
    let job = &documents[1]["spec"];
    assert_eq!(job["completions"].as_integer(), Some(2));
    let script = job["template"]["spec"]["containers"][0]["command"][2]
        .as_str()
        .unwrap();
    let root = place.directory.path().display();
    script
        .replace("/results", &format!("{root}/results"))
        .replace("/scratch", &format!("{root}/scratch"))
}

fn run_pod(place: &Place, script: &str, index: u8) -> Output {
    let directory = Path::new(HARNESS).parent().unwrap().display();
    let mut shell = place.shell(&format!("set +e; PATH='{directory}':$PATH\n{script}"));
    shell
        .env("JOB_UID", "0000002a-1111")
        .env("JOB_COMPLETION_INDEX", index.to_string());
    shell.output().unwrap()
}

/// The directory and the document of the only merged campaign.
fn merged(place: &Place) -> (PathBuf, Value) {
    let entries = fs::read_dir(place.directory.path().join("results/campaigns")).unwrap();
    let directories: Vec<PathBuf> = entries.map(|entry| entry.unwrap().path()).collect();
    assert_eq!(directories.len(), 1, "{directories:?}");
    let document = fs::read(directories[0].join("campaign.json")).unwrap();
    (directories[0].clone(), serde_json::from_slice(&document).unwrap())
}

#[test]
fn the_last_pod_merges_and_a_restarted_pod_repeats_no_run() {
    let place = Place::new();
    let test = format!("--bug {CERTAIN_BUG} --node-count 3 --time-limit 30 --fail-fast");
    let script = script(&place, &format!("campaign --runs 2 --nemesis none -- {test}"));
    let first = run_pod(&place, &script, 1);
    assert_eq!(first.status.code(), Some(0), "{}", err(&first));
    assert!(!place.directory.path().join("results/campaigns").exists());
    let last = run_pod(&place, &script, 0);
    assert_eq!(last.status.code(), Some(1), "{}", err(&last));
    assert!(out(&last).contains("in 2 runs: 2 invalid"), "{}", out(&last));
    let (_, before) = merged(&place);
    assert_eq!((&before["seed"], &before["complete"]), (&42.into(), &true.into()));

    // As after evictions just before the pods exit.
    assert_eq!(run_pod(&place, &script, 1).status.code(), Some(0));
    assert_eq!(run_pod(&place, &script, 0).status.code(), Some(1));
    let (directory, after) = merged(&place);
    assert_eq!(after["runs"], before["runs"]);

    // The same seed does not make another campaign continue these runs.
    let other = run_pod(&place, &script.replace("--nemesis none", "--nemesis kill"), 1);
    assert!(err(&other).contains("it has other systems"), "{}", err(&other));
    let path = directory.to_str().unwrap();
    let again = place.run(&["campaign", "--merge", path, "--merge-into", path]);
    assert!(err(&again).contains("is not empty"), "{}", err(&again));

    // The report needs neither the shards nor the pods' disks.
    fs::remove_dir_all(place.directory.path().join("results/shards")).unwrap();
    fs::remove_dir(place.directory.path().join("scratch")).unwrap();
    let link = format!(
        "{}/report.html",
        after["findings"][0]["smallest"]["directory"].as_str().unwrap()
    );
    let page = fs::read_to_string(directory.join("report.html")).unwrap();
    assert!(page.contains(&format!("href=\"{link}\"")), "{page}");
    assert!(directory.join(link).is_file());
}

#[test]
fn a_pod_with_an_invalid_campaign_fails_the_job_at_once() {
    let place = Place::new();
    let output = run_pod(&place, &script(&place, "test ./missing.toml"), 0);
    assert_eq!(output.status.code(), Some(254), "{}", err(&output));
}

#[test]
fn a_job_that_could_not_work_is_refused() {
    let place = Place::new();
    for (option, value, expected) in [
        ("--run", "campaign etcd", "would never end"),
        ("--run", "campaign --runs 8 --shard 1/2", "remove --shard"),
        ("--run", "campaign --runs 8 --continue", "remove --continue"),
        ("--run", "campaign --runs many", "invalid arguments"),
        ("--run", "campaign --runs 8\necho", "must be one line"),
        ("--run", "test --hosts a,b,c", "remove --hosts"),
        ("--run", "test --expect-invalid", "a Job needs a campaign"),
        ("--install", "make", "--install does not apply"),
    ] {
        let output = place.run(&["init", "--ci", "kubernetes", "--print", option, value]);
        assert_eq!(output.status.code(), Some(254), "{value}");
        assert!(err(&output).contains(expected), "{}", err(&output));
    }
    let output = place.run(&["init", "--ci", "github", "--print", "--pods", "2"]);
    assert!(err(&output).contains("need --ci kubernetes"), "{}", err(&output));
}

#[test]
fn pods_need_kubectl() {
    let place = Place::new();
    let mut doctor = place.command(&["doctor", "--hosts", "pods:app=mydb"]);
    let output = doctor.env("PATH", place.directory.path()).output().unwrap();
    let expected = "--hosts pods:app=mydb: kubectl is not on the PATH";
    assert!(err(&output).contains(expected), "{}", err(&output));
}
