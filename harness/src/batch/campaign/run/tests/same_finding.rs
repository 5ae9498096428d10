//! Every output shows the same finding. This test is here because only this module can also build a campaign's row.

use super::{Job, campaign};
use crate::analysis::check_again;
use regex::Regex;
use results::export::Repetition;
use results::{BlockOptions, FindingKind, Results, RunDir, annotation, final_block, junit_xml, markdown};
use std::fs;
use std::time::Duration;

/// What the outputs of a stored run have to say.
struct Expected<'a> {
    kind: FindingKind,
    label: &'a str,
    code: &'a str,
    /// The heading of the report, and a part of the title of the bug report.
    titles: [&'a str; 2],
    /// The headline, which every output has.
    sentence: &'a str,
    /// Nodes, keys and values that every output with an explanation has.
    details: &'a [&'a str],
}

/// Checks a copy of a stored run again, after a replacement in its files. Returns the report and the counterexample files.
fn assert_outputs(run: &str, (old, new): (&str, &str), expected: &Expected<'_>) -> [String; 3] {
    let copy = tempfile::tempdir().unwrap();
    let directory = RunDir::at(&test_support::unpack_run(run, copy.path()));
    for file in fs::read_dir(directory.path()).unwrap().map(Result::unwrap) {
        let text = fs::read_to_string(file.path()).unwrap().replace(old, new);
        fs::write(file.path(), text).unwrap();
    }
    let mut analysis = check_again(&directory).unwrap();
    // Without its options, the run is not added to a store.
    let info = analysis.info.take();
    analysis
        .save(&results::Store::at(copy.path()), &directory)
        .unwrap();
    analysis.info = info;
    let read = |name: &str| fs::read_to_string(directory.file(name)).unwrap_or_default();
    // Campaigns and `harness show` have only the document.
    let results: Results = directory.results().unwrap();
    assert_eq!(results.conclusion, analysis.results.conclusion);
    let first = &results.conclusion.findings[0];
    assert_eq!((first.kind, &*first.code), (expected.kind, expected.code));

    let terminal = final_block(&results, None, BlockOptions::PLAIN);
    let junit = junit_xml(&results, None).unwrap();
    let issue = analysis.issue(None, &Repetition::default()).unwrap();
    let tags = Regex::new("(?s)<script.*?</script>|<style.*?</style>|<[^>]*>").unwrap();
    let page = tags.replace_all(&read("report.html"), "").into_owned();
    let job = Job {
        index: 0,
        seed: 7,
        combination: campaign().combinations.remove(0),
    };
    let row = job.row(&Ok(results.clone()), Duration::ZERO);
    let (summary, annotation) = (markdown(&results, None), annotation(&results).unwrap());

    let Expected { label, sentence, .. } = expected;
    for (text, part) in [
        (&terminal, format!(" {label}  {sentence}\n")),
        (&summary, format!("### {label} {sentence}\n")),
        (&annotation, format!("::error title={label} ")),
        (&annotation, format!("::{}", sentence.replace('%', "%25"))),
        (
            &junit,
            format!("<failure message=\"{sentence}\" type=\"{}\"", expected.code),
        ),
        (&page, format!("{}\n", expected.titles[0])),
        (&page, format!("{sentence}\n")),
        (&issue, format!("**Happened:** {sentence}\n")),
    ] {
        assert!(text.contains(&part), "{part} is not in {text}");
    }
    assert!(
        issue.lines().next().unwrap().contains(expected.titles[1]),
        "{issue}"
    );
    for text in [&terminal, &summary, &junit, &page, &issue] {
        for detail in expected.details {
            assert!(text.contains(detail), "{detail} is not in {text}");
        }
    }
    // Only the note about short names has a large key.
    for text in [&terminal, &summary, &issue] {
        assert!(text.matches("100002").count() <= 1, "{text}");
    }
    assert_eq!(
        (row.verdict.label(row.failure()), &*row.sentence),
        (*label, *sentence)
    );
    let kinds = [row.violations.len(), row.crashes.len(), row.stall.iter().len()];
    match expected.kind {
        FindingKind::Violation | FindingKind::Disagreement | FindingKind::UnmetRequirement => {
            assert_eq!(kinds, [1, 0, 0]);
            assert_eq!(
                (&*row.violations[0].code, &*row.violations[0].sentence),
                (expected.code, *sentence)
            );
        }
        FindingKind::Crash => assert_eq!((kinds, &*row.crashes[0].sentence), ([0, 1, 0], *sentence)),
        FindingKind::Stall => assert_eq!((kinds, &*row.stall.unwrap().sentence), ([0, 0, 1], *sentence)),
    }
    [page, read("counterexample.jsonl"), read("counterexample.svg")]
}

const UNCHANGED: (&str, &str) = ("\0", "");

#[test]
fn a_violation_has_the_key_and_the_times_of_its_steps_and_the_cause_of_the_final_reads() {
    let expected = Expected {
        kind: FindingKind::Violation,
        label: "INVALID",
        code: "register.lost-write",
        titles: ["NOT LINEARIZABLE", "acknowledged writes are lost"],
        // The history has the key 10000205, and 409 ms between the calls.
        sentence: "Client 1 read null from k5, 475 ms after the write of 116 had completed. Final reads showed that an \
                   acknowledged update was lost.",
        details: &["write(k5, 116) succeeds on n1", "read(k5) returns no value on n2"],
    };
    let [page, events, drawing] = assert_outputs("stepped-lost-write", UNCHANGED, &expected);
    assert!(page.contains("A completed 475 ms before B began") && page.contains("Outputs of register k5"));
    assert!(!page.contains("409 ms") && !page.contains("register 10000205"));
    assert_eq!(events.matches(r#""key":"k5""#).count(), 4, "{events}");
    assert!(drawing.contains("475 ms"), "{drawing}");
}

#[test]
fn a_disagreement_has_the_lines_of_its_steps() {
    let expected = Expected {
        kind: FindingKind::Disagreement,
        label: "INVALID",
        code: "nodes.disagreement",
        titles: ["NODES DISAGREE", "the nodes disagree"],
        sentence: "n1 and n2 printed different values for position 1.",
        details: &["n1: applied 1: WRITE k5 116", "n2: applied 1: WRITE k2 107"],
    };
    assert_outputs("stepped-disagreement", UNCHANGED, &expected);
}

#[test]
fn a_crash_has_its_step_whether_or_not_it_proves_a_bug() {
    let exit = Expected {
        kind: FindingKind::Crash,
        label: "CRASH",
        code: "no-unexpected-exit",
        titles: ["CRASH", "crash"],
        sentence: "n3 crashed in step 3 (exit status 7).",
        details: &["The crash, step by step"],
    };
    assert_outputs("stepped-crash", UNCHANGED, &exit);
    let bug = Expected {
        label: "INVALID",
        code: "crash",
        titles: ["CRASHED", "crash"],
        sentence: "n3 crashed in step 3 (killed by signal 11, segmentation fault).",
        ..exit
    };
    assert_outputs("stepped-crash", ("exit status 7", "signal 11 (SIGSEGV)"), &bug);
}

#[test]
fn a_stall_has_its_nodes() {
    let expected = Expected {
        kind: FindingKind::Stall,
        label: "STALL",
        code: "progress",
        titles: ["STALL", "makes no progress"],
        sentence: "No propose succeeded on n2 and n3 for 63 s, although they were connected and only n1 was silent.",
        details: &["The stall, step by step"],
    };
    assert_outputs("stepped-stall", UNCHANGED, &expected);
}

#[test]
fn an_unmet_requirement_has_its_shares() {
    let expected = Expected {
        kind: FindingKind::UnmetRequirement,
        label: "INVALID",
        code: "availability",
        titles: ["REQUIREMENT NOT MET", "unavailable"],
        sentence: "92.3 % of operations succeeded; --availability requires 100 %.",
        details: &[],
    };
    let requirement = (r#""options": {"#, r#""options": {"availability": 1.0,"#);
    assert_outputs("timed-valid", requirement, &expected);
}
