//! Recorded histories of other projects, checked with a model and no further options.

use crate::place::{Place, err, out};
use std::path::PathBuf;

/// The directory of this repository's histories, or the directory in `HARNESS_HISTORIES`, which needs a
/// `verdicts.tsv`.
fn directory() -> PathBuf {
    std::env::var_os("HARNESS_HISTORIES").map_or_else(
        || {
            PathBuf::from(concat!(
                env!("CARGO_MANIFEST_DIR"),
                "/../checker/history/tests/histories"
            ))
        },
        PathBuf::from,
    )
}

#[test]
fn every_recorded_history_has_its_known_verdict() {
    let place = Place::new();
    let table = std::fs::read_to_string(directory().join("verdicts.tsv")).unwrap();
    let mut checked = 0;
    for line in table.lines().skip(1) {
        let [file, model, verdict] = line.split('\t').collect::<Vec<_>>()[..] else {
            panic!("verdicts.tsv: {line:?} is not file, model, verdict");
        };
        let code = match verdict {
            "valid" => 0,
            "invalid" => 1,
            other => panic!("{file}: {other:?} is no verdict"),
        };
        let path = directory().join(file).display().to_string();
        let output = place.run(&["check", &path, "--model", model, "--no-shrink"]);
        assert_eq!(
            output.status.code(),
            Some(code),
            "{file}: {}{}",
            out(&output),
            err(&output)
        );
        checked += 1;
    }
    assert!(checked > 10, "{checked} histories");
}

#[test]
fn evidence_is_not_required_of_recorded_histories_by_default() {
    let place = Place::new();
    let one_after_another = r#"{"type":"invoke","process":0,"f":"write","value":1}
{"type":"ok","process":0,"f":"write","value":1}
{"type":"invoke","process":0,"f":"read","value":null}
{"type":"ok","process":0,"f":"read","value":1}
"#;
    let file = place.write("alone.jsonl", one_after_another);
    let checked = |more: &[&str]| {
        let output = place.run(&[&["check", file.as_str(), "--model", "register"], more].concat());
        (output.status.code(), out(&output))
    };
    let (code, text) = checked(&[]);
    assert_eq!(code, Some(0), "{text}");
    let (code, text) = checked(&["--evidence", "strict"]);
    assert_eq!(code, Some(2), "{text}");
    assert!(
        text.contains("✕ 0 % of operations overlapped another on the same object"),
        "{text}"
    );
}
