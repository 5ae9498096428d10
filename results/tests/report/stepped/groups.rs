//! The groups of similar findings, in every document.

use super::round::{Round, Wire};
use crate::hostile::HOSTILE;
use crate::script::{SCHEMA, Script, checked};
use evidence::coverage::Coverage;
use results::store::{STEPS_FILE, TRACE_FILE};
use results::{BlockOptions, Checked, Results, RunDir, final_block, junit_xml, markdown, report_html};
use serde_json::{Value, json};
use steps::LogLine;

/// `files` are the numbers of the step files, of which 0 is the headline's. The first round is 7 times the first number plus 3.
fn group(signature: Value, count: usize, files: &[u64]) -> Value {
    let name = |stem: &str, number: u64| match number {
        0 => format!("{stem}.json"),
        _ => format!("other-{stem}-{number}.json"),
    };
    let example =
        |&it: &u64| json!({"round": 7 * it + 3, "file": name("steps", it), "is_unconfirmed": false});
    let examples = Vec::from_iter(files.iter().map(example));
    json!({"signature": signature, "count": count, "examples": examples, "trace_file": name("trace", files[0]), "nodes": ["n2"]})
}

fn violation(circumstances: &[&str], count: usize, files: &[u64]) -> Value {
    let signature =
        json!({"kind": "violation", "code": "decree.disagreement", "circumstances": circumstances});
    group(signature, count, files)
}

fn crash(text: &str) -> Value {
    group(
        json!({"kind": "crash", "text": text, "last_step": "deliver"}),
        5,
        &[2],
    )
}

/// The results of a run with these groups, and its summary, Markdown, JUnit file and report. Only the first three groups
/// have a trace, in which a node prints `printed`.
fn documents(groups: &[Value], printed: &str, redact: Option<&str>) -> (Results, [String; 4]) {
    let directory = tempfile::tempdir().unwrap();
    let run = RunDir::at(directory.path());
    let mut trace = Round::decided_twice(Wire::Text);
    run.write_json(TRACE_FILE, &trace).unwrap();
    run.write(STEPS_FILE, b"{}").unwrap();
    trace.steps[0].log.push(LogLine {
        node: 0,
        text: printed.to_owned(),
        time_us: None,
        claims_lead: false,
    });
    for file in ["other-trace-1.json", "other-trace-2.json"] {
        run.write_json(file, &trace).unwrap();
    }
    let mut script = Script::decided_twice();
    for group in groups {
        let note = json!({"type": "info", "process": "harness", "f": "finding-group", "value": group});
        script.line(2_000, note);
    }
    let history = script.history();
    let analysis = checker::check(&history, checker::Model::Decree).unwrap();
    let coverage = Coverage::new(&history);
    let mut info = crate::ci::info();
    info.options.insert("redact".to_owned(), redact.into());
    let results = Results::of(Checked {
        info: Some(&info),
        directory: Some(run.path()),
        ..checked(&history, &analysis, &coverage)
    });
    let json = serde_json::to_value(&results).unwrap();
    assert!(SCHEMA.is_valid(&json));
    let stored = Results::from_json(json.to_string().as_bytes()).unwrap();
    assert_eq!(stored.finding_groups, results.finding_groups);
    let texts = [
        final_block(&results, Some("store/1"), BlockOptions::PLAIN),
        markdown(&results, Some("store/1")).replace('\\', ""),
        junit_xml(&results, Some("store/1")).unwrap(),
        report_html(&results, &history, Some(&analysis), &coverage, Some(run.path())).unwrap(),
    ];
    (results, texts)
}

#[test]
fn a_confirmed_stall_of_a_group_is_among_the_findings() {
    for is_unconfirmed in [false, true] {
        let mut stall = group(json!({"kind": "stall", "symptoms": ["0"]}), 1, &[3]);
        stall["examples"][0]["is_unconfirmed"] = is_unconfirmed.into();
        let (results, _) = documents(&[violation(&[], 1, &[0]), stall], "", None);
        let finding = results.conclusion.finding(results::FindingKind::Stall);
        let expected = (!is_unconfirmed).then_some(&results.finding_groups[1].sentence);
        assert_eq!(finding.map(|it| &it.sentence), expected);
        assert_eq!(results.label(), "INVALID");
    }
}

#[test]
fn every_document_lists_each_group_with_its_count_first_round_and_files() {
    let mut stall = group(json!({"kind": "stall", "symptoms": ["0"]}), 1, &[3]);
    stall["symptom"] = json!({"kind": "silence"});
    stall["examples"][0]["is_unconfirmed"] = true.into();
    let groups = [
        violation(&[], 4, &[0, 4, 5]),
        violation(&["removal", "held-save"], 1, &[1]),
        crash("exit status 1 · KeyError"),
        stall,
    ];
    let (results, texts) = documents(&groups, "only in further traces", None);
    for text in &texts {
        for part in [
            "4 groups of similar findings",
            "4 rounds, first in round 3. Steps: ",
            "other-steps-5.json",
            "1 round with a removal and a held save, first in round 10",
            "n2 crashed: exit status 1 · KeyError.",
            "5 rounds with an exit at the arrival of a message, first in round 17",
            "A stall of n2, in which no message repeats.",
            "Not confirmed",
            "harness shrink ",
            "harness export issue ",
        ] {
            // The page has an element for each word of a command.
            let words = text.replace("</span> <span class=\"word\">", " ");
            assert!(words.contains(part), "{part}: {text}");
        }
        assert!(
            !text.contains("Also found") && !text.contains("same bug"),
            "{text}"
        );
    }
    let [summary, _, junit, page] = texts;
    assert!(
        summary.contains("harness shrink store/1/other-steps-1.json\n"),
        "{summary}"
    );
    let rows = &results.finding_groups;
    assert_eq!(rows[0].sentence, results.reason.sentence);
    assert!(
        rows[1].sentence.contains("17") && rows[1].sentence.contains("42"),
        "{rows:?}"
    );
    let cases = Vec::from_iter(junit.split("<testcase name=\"similar findings").skip(1));
    let fails = |case: &&str| case.split("</testcase>").next().unwrap().contains("<failure");
    assert_eq!(Vec::from_iter(cases.iter().map(fails)), [true, true, true, false]);
    assert_eq!(page.matches("Its trace, not shrunk").count(), 2);
    assert!(page.contains("<a href=\"#steps\">Its trace") && page.contains("only in further traces"));
    assert!(page.contains("other-trace-3.json is missing or damaged"));
}

#[test]
fn the_steps_of_another_finding_follow_the_counterexample_of_the_headline() {
    let (mut results, [text, ..]) = documents(&[], "", None);
    assert!(!text.contains("another finding"), "{text}");
    results.conclusion.findings[0].is_stepped = false;
    let text = final_block(&results, Some("store/1"), BlockOptions::PLAIN);
    let (own, other) = text.split_once("A stepped round had another finding:").unwrap();
    assert!(
        own.contains("Expected:") && other.contains("step by step"),
        "{text}"
    );
}

#[test]
fn a_single_finding_is_only_the_headline() {
    let (results, texts) = documents(&[violation(&[], 1, &[0])], "", None);
    assert_eq!(results.finding_groups.len(), 1);
    assert!(texts.iter().all(|text| !text.contains("of similar findings")));
}

#[test]
fn the_texts_of_a_group_are_escaped_and_redacted_and_its_files_stay_in_the_run() {
    let mut outside = crash("outside");
    outside["trace_file"] = "../trace.json".into();
    let groups = [
        violation(&["removal"], 1, &[0]),
        crash(&format!("hunter2 {HOSTILE}")),
        outside,
    ];
    // The pattern also matches words of the format.
    let pattern = Some("hunter2|deliver|removal|trace");
    let (results, texts) = documents(&groups, "<script>hunter2\x1b[31m", pattern);
    assert_eq!(results.finding_groups.len(), 2);
    assert!(!serde_json::to_string(&results).unwrap().contains("hunter2"));
    for text in &texts {
        assert!(!text.contains("hunter2") && !text.contains('\x1b'), "{text}");
    }
    let [.., page] = texts;
    let section = page.split("id=\"groups\"").nth(1).unwrap();
    let section = section.split("</section>").next().unwrap();
    assert!(
        section.contains("not shrunk") && !section.contains("<script"),
        "{section}"
    );
}
