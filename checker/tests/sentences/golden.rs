//! Snapshot tests of the exact sentences of violations. In the files in `violations`, each case is a model
//! name, a history in the notation of [`script`](crate::script), `---`, and the checker's output.
//!
//! To add a case, write its history followed by `---`, and run `INSTA_UPDATE=always cargo test -p checker
//! --test sentences golden` to add the sentences. Then review them.

use crate::script::{analysis, proven};
use checker::{Model, Verdict, expectation};

use std::path::Path;

/// The sentences for one case. Its first line names the model; `strict` after the name makes failed
/// operations count.
fn sentences(case: &str) -> String {
    let lines = case.lines().filter(|line| !line.starts_with('#'));
    let lines: Vec<&str> = lines.collect();
    let (model, strict) = match lines[0].strip_suffix(" strict") {
        Some(model) => (model, true),
        None => (lines[0], false),
    };
    let model = Model::from_name(model).unwrap_or_else(|| panic!("no model `{model}`"));
    let analysis = analysis(model, &lines[1..].join("\n"), strict);
    if analysis.verdict == Verdict::Valid {
        return "valid\n".to_owned();
    }
    let violation = proven(analysis);
    assert!(violation.sentence.len() <= 110, "{}", violation.sentence);
    let mut sentences = vec![format!("{}: {}", violation.code, violation.sentence)];
    sentences.extend(violation.reasons.into_iter().map(|reason| reason.sentence));
    sentences.extend(violation.rule.as_deref().map(expectation));
    sentences.join("\n") + "\n"
}

#[test]
fn every_violation_is_explained_as_in_its_file() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/sentences/violations");
    for (name, text) in test_support::snapshot_cases(&directory) {
        let found = text.split_inclusive("---\n").filter_map(|part| {
            // Skip the sentences of the previous case.
            let case = match part.split_once("\n\n") {
                Some((_, case)) => case.trim_start(),
                None => part,
            };
            let history = case.strip_suffix("---\n")?;
            Some(format!("{case}{}", sentences(history)))
        });
        let found = found.collect::<Vec<String>>().join("\n");
        insta::with_settings!({ snapshot_path => &directory, prepend_module_to_snapshot => false, omit_expression => true }, {
            insta::assert_snapshot!(name, found);
        });
    }
}
