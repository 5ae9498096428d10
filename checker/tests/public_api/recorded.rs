//! Recorded histories with known verdicts, and their counterexamples.
//!
//! The project's histories are in `checker/history/tests/histories`. `HARNESS_HISTORIES=DIRECTORY cargo test
//! -p checker --test public_api recorded` checks another directory. It needs a `verdicts.tsv` with a heading and one
//! line per history: file, model, verdict.

use checker::{Model, Verdict, check};
use history::read_file;
use std::path::PathBuf;

fn directory() -> PathBuf {
    std::env::var_os("HARNESS_HISTORIES").map_or_else(
        || PathBuf::from(concat!(env!("CARGO_MANIFEST_DIR"), "/history/tests/histories")),
        PathBuf::from,
    )
}

#[test]
fn every_recorded_history_gets_its_known_verdict() {
    let directory = directory();
    let table = std::fs::read_to_string(directory.join("verdicts.tsv")).unwrap();
    let mut checked = 0;
    let mut wrong = Vec::new();
    for line in table.lines().skip(1).filter(|line| !line.is_empty()) {
        let [file, model, verdict] = line.split('\t').collect::<Vec<_>>()[..] else {
            panic!("verdicts.tsv: {line:?} is not file, model, verdict");
        };
        let model = Model::from_name(model).unwrap_or_else(|| panic!("{file}: unknown model `{model}`"));
        let history = read_file(&directory.join(file)).unwrap_or_else(|error| panic!("{file}: {error}"));
        let analysis = check(&history, model).unwrap_or_else(|error| panic!("{file}: {error}"));
        let expected = match verdict {
            "valid" => Verdict::Valid,
            "invalid" => Verdict::Invalid,
            other => panic!("{file}: {other:?} is no verdict"),
        };
        if analysis.verdict != expected {
            wrong.push(format!("{file}: {:?}, not {expected:?}", analysis.verdict));
        }
        for violation in &analysis.violations {
            assert!(violation.shrink.verified, "{file}: {violation:#?}");
        }
        checked += 1;
    }
    assert_eq!(wrong, Vec::<String>::new());
    assert!(checked >= 5, "{checked} histories were checked");
}

#[test]
fn the_model_is_inferred_from_the_operations() {
    let read = |lines: &str| history::read_bytes(lines.as_bytes()).unwrap();
    let event = |f: &str, value: &str| {
        format!(r#"{{"process":0,"type":"invoke","f":"{f}","value":{value},"time":0}}"#)
    };
    assert_eq!(Model::fitting(&read(&event("propose", "1"))), [Model::Decree]);
    assert_eq!(
        Model::fitting(&read(&event("cas", "[1,2]"))),
        [Model::CasRegister]
    );
    // A compare-and-set with a single value fits no model.
    assert_eq!(Model::fitting(&read(&event("cas", "1"))), []);
    assert!(Model::fitting(&read(&event("read", "null"))).len() > 2);
}
