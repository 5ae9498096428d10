//! `--redact`: a secret appears in no human-readable output, but stays in the run's raw records.

use crate::place::{LIGHT, Place, err, isolated_nodes, out};
use std::fs;
use std::path::Path;

const SECRET: &str = "s3cret";

/// Writes a descriptor whose nodes print the secret and then run `then`. The descriptor itself does not
/// contain the secret.
fn descriptor_with_secret(place: &Place, then: &str) -> String {
    let secret_file = place.write("secret", &format!("login token={SECRET} decree=1\n"));
    let shell =
        format!(r#"command = ["/bin/sh", "-c", "cat {secret_file} >&2; {then}", "sh", "{{harness}}", "#);
    let text = isolated_nodes("decrees").replace(r#"command = ["{harness}", "#, &shell);
    place.write("secret.toml", &text)
}

/// All files below a directory that contain the secret.
fn files_with_secret(directory: &Path) -> Vec<String> {
    let mut found = Vec::new();
    let mut directories = vec![directory.to_owned()];
    while let Some(inside) = directories.pop() {
        for entry in fs::read_dir(&inside).unwrap().map(Result::unwrap) {
            let path = entry.path();
            if entry.file_type().unwrap().is_dir() {
                directories.push(path);
            } else if String::from_utf8_lossy(&fs::read(&path).unwrap_or_default()).contains(SECRET) {
                found.push(path.strip_prefix(directory).unwrap().display().to_string());
            }
        }
    }
    found.sort();
    found
}

#[test]
fn the_errors_of_nodes_that_do_not_start_are_redacted() {
    let place = Place::new();
    let descriptor = descriptor_with_secret(&place, "exit 1");
    let test = |redact: &[&str]| {
        let junit = place.directory.path().join("copy.xml");
        let summary = place.directory.path().join("copy.md");
        let files = [
            "--junit",
            junit.to_str().unwrap(),
            "--markdown",
            summary.to_str().unwrap(),
        ];
        let output = place
            .command(
                &[
                    &["test", &descriptor, "--nemesis", "none", "--time-limit", "2"],
                    redact,
                    &files,
                ]
                .concat(),
            )
            .env("GITHUB_ACTIONS", "true")
            .env("GITHUB_STEP_SUMMARY", place.directory.path().join("step.md"))
            .output()
            .unwrap();
        assert_eq!(
            output.status.code(),
            Some(255),
            "{}{}",
            out(&output),
            err(&output)
        );
        let copies = [junit, summary].map(|file| fs::read_to_string(file).unwrap());
        format!("{}{}{}", out(&output), err(&output), copies.concat())
    };
    // Without --redact, the secret is visible.
    assert!(test(&[]).contains(SECRET));
    fs::remove_dir_all(place.store()).unwrap();
    fs::remove_file(place.directory.path().join("step.md")).unwrap();
    let printed = test(&["--redact", r"token=\S+"]);
    assert!(
        !printed.contains(SECRET) && printed.contains("login ███"),
        "{printed}"
    );
    for other in ["show", "list", "report"] {
        let output = place.run(&[other]);
        assert!(
            !out(&output).contains(SECRET) && !err(&output).contains(SECRET),
            "{other}"
        );
    }
    assert!(
        !fs::read_to_string(place.directory.path().join("step.md"))
            .unwrap()
            .contains(SECRET)
    );
    let run = fs::canonicalize(place.store().join("current")).unwrap();
    assert!(
        fs::read_to_string(run.join("report.html"))
            .unwrap()
            .contains("login ███")
    );
    let kept = files_with_secret(&run);
    // The first node that exits ends the others, perhaps before they print.
    assert!(kept.iter().any(|file| file.ends_with("/stderr.log")), "{kept:?}");
    // Only the nodes' logs contain the secret.
    let text: Vec<&String> = kept.iter().filter(|file| !file.starts_with("nodes/")).collect();
    assert!(text.is_empty(), "{text:?}");
}

#[test]
fn reports_of_a_violation_are_redacted() {
    let place = Place::new();
    // Every node decides alone. The word "decree" is redacted too.
    let descriptor = descriptor_with_secret(&place, r#"exec \"$@\""#);
    let run = |redact: &[&str]| {
        let load = ["--nemesis", "none", "--op-limit", "100", "--rate", LIGHT];
        let output = place.run(&[&["test", descriptor.as_str()][..], &load, redact].concat());
        assert_eq!(output.status.code(), Some(1), "{}{}", out(&output), err(&output));
        out(&output)
    };
    let printed = run(&["--redact", r"(?i)token=\S+|decree"]);
    assert!(printed.contains("███"), "{printed}");
    let run = place.latest();
    for file in [
        "report.html",
        "results.json",
        "summary.md",
        "junit.xml",
        "counterexample.svg",
        "harness.log",
    ] {
        let text = fs::read_to_string(run.join(file)).unwrap();
        assert!(!text.contains(SECRET), "{file}");
    }
    let results = place.results();
    let sentence = results["reason"]["sentence"].as_str().unwrap();
    assert!(
        sentence.contains("███") && !sentence.contains("ecree"),
        "{sentence}"
    );
    assert!(printed.contains(sentence), "it is the same everywhere");
    let problems: Vec<String> = place
        .schema("results")
        .iter_errors(&results)
        .map(|it| it.to_string())
        .collect();
    assert!(problems.is_empty(), "{problems:?}");
    // The node's log keeps the secret, and the counterexample still gives the same verdict.
    assert!(
        fs::read_to_string(run.join("nodes/n1/stderr.log"))
            .unwrap()
            .contains(SECRET)
    );
    let counterexample = run.join("counterexample.jsonl");
    assert_eq!(
        place
            .run(&["check", counterexample.to_str().unwrap()])
            .status
            .code(),
        Some(1)
    );
}
