//! Public histories from the tests of Elle and elle-cli get their known verdicts.
//!
//! Some are in `tests/histories`. `TRANSACTION_HISTORIES=DIRECTORY` reads another directory that has a
//! `verdicts.tsv` with the same columns.

use isolation::{DataType, Level, Verdict, check};
use std::collections::BTreeMap;
use std::path::PathBuf;

/// Levels that Elle reports as broken but this crate does not, because Elle's argument relies on a version
/// order that the history contradicts.
const DIFFERENCES: [(&str, &str); 1] = [(
    "list-append-anomaly-incompatible-order.json",
    "strong-read-uncommitted",
)];

fn directory() -> PathBuf {
    let given = std::env::var_os("TRANSACTION_HISTORIES");
    given.map_or_else(
        || concat!(env!("CARGO_MANIFEST_DIR"), "/tests/histories").into(),
        PathBuf::from,
    )
}

#[test]
fn public_histories_get_their_known_verdicts() {
    let directory = directory();
    let table = std::fs::read_to_string(directory.join("verdicts.tsv")).unwrap();
    let mut lines = table.lines().filter(|line| !line.is_empty());
    let columns: Vec<&str> = lines.next().unwrap().split('\t').collect();
    let mut checked = 0;
    for line in lines {
        let row: BTreeMap<&str, &str> = columns.iter().copied().zip(line.split('\t')).collect();
        let (file, valid) = (row["file"], row["valid"]);
        let is_doubtful = row.get("note").is_some_and(|note| note.starts_with("DOUBTFUL"));
        if is_doubtful || valid == "unknown" {
            println!("without a verdict: {file}");
            continue;
        }
        let data = match row["workload"] {
            "list-append" => DataType::Lists,
            _ => DataType::Registers,
        };
        let history =
            history::read_file(&directory.join(file)).unwrap_or_else(|error| panic!("{file}: {error}"));
        let levels = row["level asked for"]
            .split(',')
            .map(|name| Level::from_name(name).unwrap());
        let verdicts: Vec<Verdict> = levels
            .map(|level| {
                check(&history, data, level)
                    .unwrap_or_else(|error| panic!("{file}: {error}"))
                    .verdict
            })
            .collect();
        let expected = if valid == "true" {
            Verdict::Holds
        } else {
            Verdict::Broken
        };
        assert!(
            verdicts.contains(&expected),
            "{file}: {verdicts:?}, not {expected:?}"
        );
        // Elle also knows levels that this crate has no name for.
        let report = check(&history, data, Level::StrictSerializable).unwrap();
        for name in row["not"].split(',') {
            let is_different = DIFFERENCES
                .iter()
                .any(|(known, level)| file.ends_with(known) && *level == name);
            if let Some(level) = Level::from_name(name).filter(|_| !is_different) {
                assert!(report.broken.contains(&level), "{file}: {level} holds");
            }
        }
        checked += 1;
    }
    assert!(checked >= 10, "{checked} histories were checked");
}
