//! Reads every file of a corpus, and compares the number of operations with a plain text search.
//!
//! `HARNESS_HISTORIES` names the directory of the corpus, which needs a `verdicts.tsv` with file, model and
//! verdict. The default is the small corpus next to this file. The checker's tests compare the verdicts.

use history::{Outcome, read_file};
use std::path::{Path, PathBuf};

fn corpus() -> PathBuf {
    match std::env::var_os("HARNESS_HISTORIES") {
        Some(directory) => directory.into(),
        None => Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/histories"),
    }
}

/// Counts the events of this type in a text of any notation.
fn count(text: &str, kind: &str) -> usize {
    let is_code = |line: &&str| !line.trim_start().starts_with(';') && !line.trim_start().starts_with("#_");
    let code: String = text
        .lines()
        .filter(is_code)
        .flat_map(|line| [line, "\n"])
        .collect();
    let notations = [
        format!(":type :{kind}"),
        format!("\t:{kind}\t"),
        format!("\"type\":\"{kind}\""),
        format!("\"type\": \"{kind}\""),
    ];
    let counts = notations.iter().map(|notation| code.matches(notation).count());
    // Some logs have spaces in place of tabs.
    let word = format!(":{kind}");
    let has_spaces = |line: &&str| {
        let message = line
            .split_once("jepsen.util - ")
            .filter(|(_, message)| !message.contains('\t'));
        message.is_some_and(|(_, message)| message.split_whitespace().nth(1) == Some(&word))
    };
    counts.sum::<usize>() + code.lines().filter(has_spaces).count()
}

#[test]
fn every_file_of_the_corpus_is_read_completely() {
    let directory = corpus();
    let table = std::fs::read_to_string(directory.join("verdicts.tsv")).unwrap();
    let (mut files, mut operations) = (0, 0);
    for row in table.lines().skip(1) {
        let file = row.split('\t').next().unwrap();
        let path = directory.join(file);
        let text = std::fs::read_to_string(&path).unwrap();
        let history = read_file(&path).unwrap_or_else(|error| panic!("{file}: {error}"));
        let with_outcome = |outcome| {
            history
                .operations
                .iter()
                .filter(|operation| operation.outcome == outcome)
                .count()
        };
        let (invoked, ok, failed) = (count(&text, "invoke"), count(&text, "ok"), count(&text, "fail"));
        assert_eq!(history.operations.len(), invoked, "{file}");
        assert_eq!(
            (with_outcome(Outcome::Ok), with_outcome(Outcome::Fail)),
            (ok, failed),
            "{file}"
        );
        assert_eq!(with_outcome(Outcome::Info), invoked - ok - failed, "{file}");
        files += 1;
        operations += invoked;
    }
    println!(
        "{files} files with {operations} operations in {}",
        directory.display()
    );
    assert!(files >= 12 && operations > 0);
}
