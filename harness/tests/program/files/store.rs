//! Commands for stored runs: `list`, `show`, `report`, `gc`.

use crate::files::stored::TWICE;
use crate::place::{HARNESS, Place, err, out};
use serde_json::Value;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

#[test]
fn a_run_is_found_by_all_its_names_and_an_ambiguous_one_lists_its_runs() {
    let place = Place::new();
    place.put_three();
    let path = place
        .store()
        .join("paxos/20261123T064512Z-11")
        .display()
        .to_string();
    let eleven = [
        "11",
        "-3",
        "20261123T064512Z",
        "latest:invalid",
        &path,
        "paxos/20261123T064512Z-11",
    ];
    for name in eleven {
        let shown = place.run(&["show", name]);
        assert_eq!(shown.status.code(), Some(0), "{name}: {}", err(&shown));
        assert!(out(&shown).contains("INVALID"), "{name}: {}", out(&shown));
    }
    let refused = |name: &str, words: &[&str]| {
        let shown = place.run(&["show", name]);
        assert_eq!(shown.status.code(), Some(255), "{name}");
        words
            .iter()
            .for_each(|it| assert!(err(&shown).contains(it), "{name}: {}", err(&shown)));
    };
    refused(
        "20261123",
        &[
            "2 runs have this name",
            "20261123T064512Z-11  INVALID",
            "20261123T064612Z-12  VALID",
        ],
    );
    refused("nobody", &["no such run; the newest are", "20261124T064512Z-13"]);
    refused("latest:unknown", &["none of the 3 runs has this verdict"]);
    refused("latest", &["has no verdict yet; check it with: harness check"]);
    // `latest` is the newest run, finished or not. A check stores its verdict.
    assert_eq!(place.run(&["check"]).status.code(), Some(0));
    assert_eq!(place.run(&["show"]).status.code(), Some(0));
    assert!(place.latest().ends_with("20261124T064512Z-13"));
}

#[test]
fn a_run_is_found_by_the_bare_name_of_its_directory() {
    let place = Place::new();
    place.put_three();
    let directory = place.directory.path();
    fs::rename(
        place.store().join("paxos/20261123T064512Z-11"),
        directory.join("saved"),
    )
    .unwrap();
    let check = |name: &str| {
        let output = place.command(&["check", name]).current_dir(directory).output();
        output.unwrap().status.code()
    };
    assert_eq!(check("saved"), Some(1));
    // A name in the store takes precedence.
    fs::rename(directory.join("saved"), directory.join("12")).unwrap();
    assert_eq!(check("12"), Some(0));
    fs::remove_dir_all(place.store().join("paxos")).unwrap();
    assert_eq!(check("12/"), Some(1));
}

#[test]
fn a_list_can_be_filtered_and_printed_as_json() {
    let place = Place::new();
    place.put_three();
    let lines = |arguments: &[&str]| {
        let output = place.run(&[&["list", "runs"], arguments].concat());
        assert_eq!(output.status.code(), Some(0), "{}", err(&output));
        out(&output)
            .lines()
            .skip(1)
            .map(|line| line.split_whitespace().next().unwrap().to_owned())
            .collect::<Vec<_>>()
    };
    let [a, b, c] = [
        "20261123T064512Z-11",
        "20261123T064612Z-12",
        "20261124T064512Z-13",
    ];
    assert_eq!(lines(&[]), [c, b, a]);
    assert_eq!(lines(&["--nemesis", "kill"]), [c, a]);
    assert_eq!(lines(&["--verdict", "invalid", "--system", "paxos"]), [a]);
    assert_eq!(lines(&["--seed", "12"]), [b]);
    let none = place.run(&["list", "--seed", "99"]);
    assert!(err(&none).contains("No matching runs (3 in"), "{}", err(&none));
    let json: Value = serde_json::from_slice(&place.run(&["list", "--format", "json"]).stdout).unwrap();
    assert_eq!(
        (&json[2]["id"], &json[2]["verdict"], &json[2]["seed"]),
        (&a.into(), &"invalid".into(), &11.into())
    );
    assert_eq!(json[0]["verdict"], Value::Null);
    let bugs: Value =
        serde_json::from_slice(&place.run(&["list", "bugs", "--format", "json"]).stdout).unwrap();
    assert!(bugs.as_array().unwrap().len() > 10 && bugs[0]["name"].is_string());
    for (bad, words) in [
        (["--verdict", "invlid"], "did you mean `invalid`?"),
        (["--nemesis", "partiton"], "did you mean `partition`?"),
    ] {
        let output = place.run(&[&["list"], bad.as_slice()].concat());
        assert_eq!(output.status.code(), Some(254));
        assert!(err(&output).contains(words), "{}", err(&output));
    }
    assert_eq!(
        place.run(&["list", "bugs", "--seed", "1"]).status.code(),
        Some(254)
    );
}

#[test]
fn gc_asks_before_it_deletes_and_keeps_violations() {
    let place = Place::new();
    place.put_three();
    let gc = |arguments: &[&str]| place.run(&[&["gc"], arguments].concat());
    let refused = gc(&[]);
    assert_eq!(refused.status.code(), Some(254));
    assert!(
        err(&refused).contains("--keep N") && err(&refused).contains("--older-than"),
        "{}",
        err(&refused)
    );
    assert_eq!(gc(&["--older-than", "soon"]).status.code(), Some(254));
    let dry = gc(&["--keep", "1", "--dry-run"]);
    assert_eq!(dry.status.code(), Some(0), "{}", err(&dry));
    assert!(
        out(&dry).contains("20261123T064612Z-12  VALID") && !out(&dry).contains("Z-11"),
        "{}",
        out(&dry)
    );
    assert!(out(&dry).contains("Kept: 1 with a violation"), "{}", out(&dry));
    // Without a terminal, gc cannot ask, and deletes nothing.
    let unsolicited = gc(&["--keep", "1"]);
    assert_eq!(unsolicited.status.code(), Some(255));
    assert!(err(&unsolicited).contains("--yes"), "{}", err(&unsolicited));
    assert_eq!(out(&place.run(&["list"])).lines().count(), 4);
    // None of the runs is older than ten years.
    assert!(out(&gc(&["--older-than", "520w", "--yes"])).contains("Nothing to delete"));
    let done = gc(&["--keep", "0", "--yes"]);
    assert!(
        out(&done).contains("2 runs deleted"),
        "{}{}",
        out(&done),
        err(&done)
    );
    assert_eq!(out(&place.run(&["list"])).lines().count(), 2);
    assert!(
        place.latest().ends_with("20261123T064512Z-11"),
        "the link points to what is left"
    );
}

#[test]
fn gc_deletes_the_leftovers_of_a_killed_command() {
    let place = Place::new();
    place.put_three();
    let left = place.store().join("shrink-aB3dE6/1");
    fs::create_dir_all(&left).unwrap();
    fs::write(left.with_file_name(".harness-scratch"), "").unwrap();
    fs::write(left.join("stdout.json"), [0; 3000]).unwrap();
    let gc = |arguments: &[&str]| out(&place.run(&[&["gc", "--keep", "3"], arguments].concat()));
    let dry = gc(&["--dry-run"]);
    assert!(
        dry.contains("1 scratch directory of killed commands to delete, 3 kB."),
        "{dry}"
    );
    assert!(left.exists());
    gc(&[]);
    assert!(!left.parent().unwrap().exists());
    assert!(!gc(&[]).contains("scratch"));
}

#[test]
fn gc_deletes_only_the_disks_of_violations() {
    let place = Place::new();
    place.put_three();
    let run = fs::canonicalize(place.store().join("paxos/20261123T064512Z-11")).unwrap();
    fs::create_dir_all(run.join("nodes/n1/data")).unwrap();
    fs::write(run.join("nodes/n1/data/db"), [0; 3000]).unwrap();
    let gc = |arguments: &[&str]| place.run(&[&["gc", "--disks"], arguments].concat());
    let dry = out(&gc(&["--dry-run"]));
    assert!(
        dry.contains("20261123T064512Z-11  INVALID") && dry.contains("1 run, 3 kB."),
        "{dry}"
    );
    assert!(!dry.contains("Z-12"), "it has no disks: {dry}");
    let unsolicited = gc(&[]);
    assert_eq!(unsolicited.status.code(), Some(255));
    assert!(
        err(&unsolicited).contains("--yes to delete the disks"),
        "{}",
        err(&unsolicited)
    );
    assert!(run.join("nodes/n1/data/db").exists());
    assert!(out(&gc(&["--yes"])).contains("Disks of 1 run deleted."));
    assert!(!run.join("nodes/n1/data").exists() && run.join("history.jsonl").exists());
    assert!(out(&gc(&["--yes"])).contains("Nothing to delete"));
    assert_eq!(
        out(&place.run(&["list"])).lines().count(),
        4,
        "all runs are still there"
    );
}

#[test]
fn a_report_can_be_written_again_and_opened() {
    let place = Place::new();
    let run = place.put_run("20261123T064512Z-11", "kill", TWICE);
    let browser = place.write(
        "browser",
        "#!/bin/sh\nprintf %s \"$1\" > \"$(dirname \"$0\")/opened\"\n",
    );
    fs::set_permissions(&browser, fs::Permissions::from_mode(0o755)).unwrap();
    let output = place
        .command(&["report", "11", "--open"])
        .env("BROWSER", &browser)
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(0), "{}", err(&output));
    let report = run.join("report.html");
    assert_eq!(out(&output).trim(), report.display().to_string());
    assert!(report.is_file());
    let opened = place.directory.path().join("opened");
    while fs::read_to_string(&opened).unwrap_or_default().is_empty() {
        std::thread::sleep(std::time::Duration::from_millis(10));
    }
    assert_eq!(fs::read_to_string(&opened).unwrap(), report.display().to_string());
    let none = place
        .command(&["report", "11", "--open"])
        .env("BROWSER", "/no/such/browser")
        .output()
        .unwrap();
    assert_eq!(none.status.code(), Some(0));
    assert!(err(&none).contains("set BROWSER"), "{}", err(&none));
}

#[test]
fn the_parts_of_a_report_can_be_chosen() {
    let place = Place::new();
    let run = place.put_run("20261123T064512Z-11", "kill", TWICE);
    let page = |arguments: &[&str]| {
        let output = place.run(&[&["report", "11"], arguments].concat());
        assert_eq!(output.status.code(), Some(0), "{}", err(&output));
        fs::read_to_string(run.join("report.html")).unwrap()
    };
    const LEFT_OUT: &str = "Only 1 of 2 operations are shown";
    assert!(page(&["--report-max-ops", "1"]).contains(LEFT_OUT));
    assert!(!page(&[]).contains(LEFT_OUT));
    let refused = place.run(&["report", "11", "--redact", "("]);
    assert_eq!(refused.status.code(), Some(254));
    assert!(err(&refused).contains("unclosed group"), "{}", err(&refused));
}

#[test]
fn a_document_is_printed_by_its_name() {
    let place = Place::new();
    let listed = out(&place.run(&["docs"]));
    assert!(
        listed.lines().any(|line| line.starts_with("systems/etcd ")),
        "{listed}"
    );
    let printed = out(&place.run(&["docs", "docs/how-to/client-programs.md"]));
    assert!(
        printed.starts_with("# ") && !printed.contains(".md)"),
        "{printed}"
    );
    let unknown = place.run(&["docs", "client-program"]);
    assert_eq!(unknown.status.code(), Some(254));
    assert!(
        err(&unknown).contains("did you mean `client-programs`?"),
        "{}",
        err(&unknown)
    );
}

#[test]
fn completions_and_the_manual_have_every_command() {
    let harness = |arguments: &[&str]| Command::new(HARNESS).args(arguments).output().unwrap();
    for shell in ["bash", "zsh", "fish", "elvish", "powershell"] {
        let script = harness(&["completions", shell]);
        assert_eq!(script.status.code(), Some(0));
        for word in ["campaign", "nemesis-interval", "until-invalid"] {
            assert!(out(&script).contains(word), "{shell} does not know {word}");
        }
    }
    assert!(err(&harness(&["completions", "bahs"])).contains("bash"));
    assert!(out(&harness(&["man"])).contains(".TH"));
    let directory = tempfile::tempdir().unwrap();
    let pages = directory.path().join("man1");
    assert_eq!(
        harness(&["man", "--output", pages.to_str().unwrap()])
            .status
            .code(),
        Some(0)
    );
    let test = fs::read_to_string(pages.join("harness-test.1")).unwrap();
    assert!(
        test.contains("nemesis") && !test.contains("die\\-with"),
        "hidden flags stay hidden"
    );
    assert!(pages.join("harness.1").is_file() && !pages.join("harness-paxos-node.1").exists());
}
