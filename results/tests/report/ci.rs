//! Output for CI servers: JUnit XML, the Markdown summary and annotations.

use crate::hostile::hostile;
use crate::script::{Script, render, worked};
use crate::sentences::failing;
use pulldown_cmark::{Event, Options, Parser, Tag};
use results::{
    Environment, Outcome, Results, RunInfo, annotation, junit_xml, junit_xml_of, markdown, markdown_of,
};
use roxmltree::{Document, Node};

pub fn info() -> RunInfo {
    RunInfo {
        id: "20261123T064512Z-7".into(),
        system: "paxos".into(),
        workload: "decree".into(),
        nemesis: vec!["partition".into(), "kill".into()],
        scenario: None,
        seed: 7,
        replay_of: None,
        argv: vec!["test".into(), "--nemesis".into(), "partition,kill".into()],
        options: serde_json::Map::new(),
        started_at: "2026-11-23T06:45:12Z".into(),
        nodes: vec!["n1".into()],
        clients: 1,
        descriptor: None,
        descriptor_text: String::new(),
        command: vec![],
        node_args: vec![],
        program: None,
        program_file: None,
        server_messages: None,
        crash_points: None,
        observations: Default::default(),
        environment: Environment {
            harness: "0.1.0".into(),
            commit: None,
            os: "Linux".into(),
            cpus: 2,
            memory_bytes: 1,
            network: "switch".into(),
            load_max: None,
            clock_error_ms: None,
        },
    }
}

fn attribute<'a>(node: Node<'a, 'a>, name: &str) -> &'a str {
    node.attribute(name).unwrap_or_default()
}

/// The message of the only failure.
pub fn junit_message(results: &Results) -> String {
    let xml = junit_xml(results, None).unwrap();
    let document = Document::parse(&xml).unwrap();
    let failures: Vec<Node> = document
        .descendants()
        .filter(|it| it.has_tag_name("failure"))
        .collect();
    assert_eq!(failures.len(), 1, "{xml}");
    attribute(failures[0], "message").to_owned()
}

#[test]
fn a_violation_is_a_failure_of_one_case_and_the_others_pass() {
    let (mut results, ..) = render(&failing().history());
    results.run = Some(info());
    let xml = junit_xml(&results, Some("store/paxos/1")).unwrap();
    let document = Document::parse(&xml).unwrap();
    let cases: Vec<Node> = document
        .descendants()
        .filter(|it| it.has_tag_name("testcase"))
        .collect();
    assert_eq!(cases.len(), results.checks.len());
    assert!(
        cases
            .iter()
            .all(|it| attribute(*it, "classname") == "paxos.decree.partition+kill")
    );
    let failure = document
        .descendants()
        .find(|it| it.has_tag_name("failure"))
        .unwrap();
    assert_eq!(attribute(failure.parent().unwrap(), "name"), "linearizable");
    assert_eq!(attribute(failure, "type"), results.violations[0].code);
    assert!(
        failure
            .text()
            .unwrap()
            .contains("A comes before B: A completed 386 ms before B began.")
    );
    let property = |name: &str| {
        let mut all = document.descendants().filter(|it| it.has_tag_name("property"));
        all.find(|it| attribute(*it, "name") == name)
            .map(|it| attribute(it, "value").to_owned())
    };
    assert_eq!(property("seed").as_deref(), Some("7"));
    assert_eq!(property("run").as_deref(), Some("20261123T064512Z-7"));
    assert_eq!(property("report").as_deref(), Some("store/paxos/1/report.html"));
    let suite = document
        .descendants()
        .find(|it| it.has_tag_name("testsuite"))
        .unwrap();
    assert_eq!(
        (attribute(suite, "failures"), attribute(suite, "errors")),
        ("1", "0")
    );
}

#[test]
fn too_little_evidence_and_no_verdict_are_errors_and_not_passes() {
    let mut script = Script::new(&["kill"]);
    worked(&mut script);
    let (results, ..) = render(&script.history());
    assert_eq!(results.verdict, Outcome::Unknown);
    let types = |results: &Results| {
        let xml = junit_xml(results, None).unwrap();
        let document = Document::parse(&xml).unwrap();
        let errors = document.descendants().filter(|it| it.has_tag_name("error"));
        errors
            .map(|it| {
                (
                    attribute(it, "type").to_owned(),
                    attribute(it, "message").to_owned(),
                )
            })
            .collect::<Vec<_>>()
    };
    let missing = types(&results);
    assert!(!missing.is_empty() && missing.iter().all(|(kind, _)| kind == "unknown"));
    assert!(
        missing
            .iter()
            .any(|(_, words)| words.contains("no kill took effect")),
        "{missing:?}"
    );
    assert_eq!(annotation(&results), None);
    let broken = Results::error(None, &script.history(), "Failed to start n1.".into(), vec![]);
    assert_eq!(
        types(&broken),
        [("error".to_owned(), "Failed to start n1.".to_owned())]
    );
    worked(&mut script).kill(1, "n3", 100, 200);
    let mut whole = Script::new(&["kill"]);
    worked(&mut whole).kill(1, "n3", 100, 200);
    let (valid, ..) = render(&whole.history());
    assert_eq!(valid.verdict, Outcome::Valid);
    assert_eq!(types(&valid), []);
    assert!(!junit_xml(&valid, None).unwrap().contains("<failure"));
}

#[test]
fn the_summary_has_the_proof_and_the_command() {
    let (mut results, ..) = render(&failing().history());
    results.run = Some(info());
    insta::assert_snapshot!(markdown(&results, Some("store/paxos/1")));
    assert_eq!(
        annotation(&results).unwrap(),
        format!("::error title=INVALID paxos decree::{}", results.reason.sentence)
    );
}

/// The suite, class and name of each case, by which GitLab and Jenkins identify a test. Older GitLab versions
/// used only class and name, with everything except letters and digits replaced.
fn identities(xml: &str) -> Vec<[String; 3]> {
    let document = Document::parse(xml).unwrap();
    let cases = document.descendants().filter(|it| it.has_tag_name("testcase"));
    cases
        .map(|case| {
            let suite = case.parent().unwrap();
            [
                attribute(suite, "name"),
                attribute(case, "classname"),
                attribute(case, "name"),
            ]
            .map(str::to_owned)
        })
        .collect()
}

/// The results of a run that was started with these arguments.
fn typed(argv: &[&str], seed: u64) -> Results {
    let mut whole = Script::new(&["kill"]);
    worked(&mut whole).kill(1, "n3", 100, 200);
    let (mut results, ..) = render(&whole.history());
    results.run = Some(RunInfo {
        id: format!("20261123T064512Z-{seed}"),
        seed,
        argv: argv
            .iter()
            .map(|it| (*it).to_owned())
            .chain(["--seed".into(), seed.to_string()])
            .collect(),
        ..info()
    });
    results
}

#[test]
fn test_names_do_not_depend_on_the_seed() {
    let argv = [
        "test",
        "--nemesis",
        "partition,kill",
        "--time-limit",
        "20s",
        "--redact",
        "secret",
    ];
    let names = |seed| identities(&junit_xml(&typed(&argv, seed), None).unwrap());
    assert_eq!(names(7), names(8));
    assert_eq!(
        names(7)[0],
        [
            "paxos.decree.partition+kill[time-limit=20s]",
            "paxos.decree.partition+kill",
            "linearizable[time-limit=20s]"
        ]
    );
}

#[test]
fn options_that_change_the_test_change_its_name() {
    let here = std::env::current_dir().unwrap();
    let below = here.join("faults/a.json").display().to_string();
    let tests: [(&[&str], &str); 9] = [
        (&["test", "--evidence", "off", "--fail-fast"], "linearizable"),
        (
            &["test", "--nemesis", "partition:one-way"],
            "linearizable[nemesis=partition:one-way]",
        ),
        (
            &["test", "--node-count", "3", "--rate", "50"],
            "linearizable[node-count=3, rate=50]",
        ),
        (
            &["test", "--schedule", &below],
            "linearizable[schedule=faults/a.json]",
        ),
        (&["test", "./paxos.toml"], "linearizable"),
        (&["test", "old/paxos.toml"], "linearizable[old/paxos.toml]"),
        (&["test", "--name", "nightly"], "linearizable[name=nightly]"),
        (
            &["test", "--maelstrom", "python3", "--", "v1/paxos.py"],
            "linearizable[v1/paxos.py]",
        ),
        // The proxy was chosen automatically because the machine has no namespaces, so the name is unchanged.
        (&["test", "--network", "proxy"], "linearizable"),
    ];
    for (argv, expected) in tests {
        let mut results = typed(&[], 7);
        if let Some(run) = &mut results.run {
            run.argv = argv.iter().map(|it| (*it).to_owned()).collect();
        }
        assert_eq!(identities(&junit_xml(&results, None).unwrap())[0][2], expected);
    }
}

#[test]
fn case_names_in_a_series_are_unique_and_the_first_run_is_unnumbered() {
    let argv = ["test", "--time-limit", "20s"];
    let runs = [7, 8, 9].map(|seed| typed(&argv, seed));
    let lost = Results::error(
        None,
        &Default::default(),
        "The run of seed 9 left no results.".into(),
        vec![],
    );
    let series = [
        (&runs[0], None),
        (&lost, None),
        (&runs[1], None),
        (&runs[2], None),
    ];
    let all = identities(&junit_xml_of(&series).unwrap());
    let keys: std::collections::HashSet<String> = all
        .iter()
        .map(|[_, class, name]| format!("{class}_{name}").replace(|c: char| !c.is_ascii_alphanumeric(), "-"))
        .collect();
    assert_eq!(keys.len(), all.len(), "{all:#?}");
    assert_eq!(keys.len(), 3 * runs[0].checks.len() + 1);
    let single = identities(&junit_xml(&runs[0], None).unwrap());
    assert_eq!(all[..single.len()], single);
    assert_eq!(all[single.len()][2], "run[time-limit=20s] #2");
    assert_eq!(
        all[single.len()][1],
        single[0][1],
        "a lost run belongs to its series"
    );
}

#[test]
fn a_failed_case_attaches_the_drawing_and_names_the_descriptor() {
    let (mut results, ..) = render(&failing().history());
    let mut run = info();
    let file = |run: &RunInfo, results: &mut Results| {
        results.run = Some(run.clone());
        let xml = junit_xml(results, Some("store/mydb/1")).unwrap();
        assert!(
            xml.contains("[[ATTACHMENT|store/mydb/1/counterexample.svg]]"),
            "{xml}"
        );
        let document = Document::parse(&xml).unwrap();
        let case = document
            .descendants()
            .find(|it| it.has_tag_name("testcase"))
            .unwrap();
        case.attribute("file").map(str::to_owned)
    };
    for (typed, expected) in [
        ("./db/mydb.toml", Some("db/mydb.toml")),
        ("/tmp/mydb.toml", None),
        ("paxos", None),
    ] {
        run.options.insert("system".into(), typed.into());
        assert_eq!(file(&run, &mut results).as_deref(), expected);
    }
}

#[test]
fn each_run_is_a_suite_and_the_summary_details_the_first_invalid_run() {
    let (mut invalid, ..) = render(&failing().history());
    let mut whole = Script::new(&["kill"]);
    worked(&mut whole).kill(1, "n3", 100, 200);
    let (mut valid, ..) = render(&whole.history());
    let error = Results::error(
        None,
        &whole.history(),
        "The run of seed 9 left no results.".into(),
        vec![],
    );
    for (results, seed) in [(&mut valid, 7), (&mut invalid, 8)] {
        results.run = Some(RunInfo {
            id: format!("20261123T064512Z-{seed}"),
            seed,
            ..info()
        });
    }
    let runs = [
        (&valid, Some("store/a|b")),
        (&error, None),
        (&invalid, Some("store/8")),
    ];
    let xml = junit_xml_of(&runs).unwrap();
    let document = Document::parse(&xml).unwrap();
    let suites = document.descendants().filter(|it| it.has_tag_name("testsuite"));
    let summaries: Vec<(&str, &str, &str)> = suites
        .map(|it| {
            (
                attribute(it, "name"),
                attribute(it, "failures"),
                attribute(it, "errors"),
            )
        })
        .collect();
    assert_eq!(
        summaries,
        [
            ("paxos.decree.partition+kill", "0", "0"),
            ("paxos.decree.partition+kill #2", "0", "1"),
            ("paxos.decree.partition+kill #3", "1", "0")
        ]
    );
    let summary = markdown_of(&runs);
    assert!(
        summary.starts_with("### 3 runs: 1 invalid, 1 error, 1 valid\n"),
        "{summary}"
    );
    assert!(summary.contains("| 7 | VALID | "), "{summary}");
    assert!(
        summary.contains(r"`store/a\|b`"),
        "a `|` in a path does not start a column: {summary}"
    );
    assert!(
        summary.ends_with(&markdown(&invalid, Some("store/8"))),
        "{summary}"
    );
    assert_eq!(active(&summary), Vec::<String>::new(), "{summary}");
    // A series of one run gets the single-run summary.
    assert_eq!(markdown_of(&runs[..1]), markdown(&valid, Some("store/a|b")));
    // Runs beyond the row limit are only counted.
    let many = vec![(&valid, None); 100];
    assert!(markdown_of(&many).contains("60 more runs are in the store."));
}

/// The active content in a summary: HTML, maths, footnotes, links and images.
fn active(summary: &str) -> Vec<String> {
    let parser = Parser::new_ext(summary, Options::all());
    let is_active = |event: &Event<'_>| {
        matches!(
            event,
            Event::Html(_)
                | Event::InlineHtml(_)
                | Event::InlineMath(_)
                | Event::DisplayMath(_)
                | Event::FootnoteReference(_)
                | Event::Start(Tag::Link { .. } | Tag::Image { .. } | Tag::HtmlBlock)
        )
    };
    parser
        .filter(is_active)
        .map(|event| format!("{event:?}"))
        .collect()
}

#[test]
fn hostile_values_are_escaped_in_xml_markdown_and_annotations() {
    let (mut results, ..) = render(&hostile());
    let mut run = info();
    run.system = "pa|x`o<b>s".into();
    run.argv = vec!["test".into(), "```\n<script>".into()];
    results.run = Some(run);
    results.remarks = vec!["[a](http://b) @you ![c](d) <!-- `".into()];
    assert_eq!(junit_message(&results), results.reason.sentence);
    for text in [
        junit_xml(&results, Some("a\u{1b}b")).unwrap(),
        markdown(&results, Some("a\u{1b}b`")),
        annotation(&results).unwrap(),
    ] {
        assert!(!text.contains(['\u{1b}', '\u{0}', '\u{202e}']), "{text}");
    }
    let summary = markdown(&results, Some("a`b"));
    assert!(summary.chars().count() < results::markdown::CHARS_MAX);
    assert_eq!(active(&summary), Vec::<String>::new(), "{summary}");
    assert_eq!(annotation(&results).unwrap().lines().count(), 1);
    // Negative control: the check detects HTML and links.
    assert_eq!(active("<b>x</b> [a](b)").len(), 3);
}
