//! `junit.xml` for CI servers: a run is a test suite, and a check is a test case.
//!
//! | result | test case |
//! | --- | --- |
//! | violation, crash that shows a bug, stall or exit in a stepped round | *failure*, with the reason as message and the terminal summary as text |
//! | group of similar findings, if the search had several findings | *failure*, or *skipped* if it is not confirmed |
//! | undecided check, failed evidence rule, run without a verdict | *error*, because none of these is a pass |
//! | rule that does not apply, failed evidence rule in an invalid run, evidence that was set aside | *skipped* |
//!
//! Read next: `names` for how test cases are identified.

mod names;

use crate::document::{Certainty, Check, Ground, GroupRow, Outcome, Results};
use crate::render::terminal::{BlockOptions, final_block};
use crate::text::{line, permitted, visible};
use evidence::SetAside;
use names::Names;
use quick_junit::{NonSuccessKind, Property, Report, TestCase, TestCaseStatus, TestSuite};
use std::collections::BTreeSet;
use std::time::Duration;

/// An error from the XML writer, which indicates a bug.
pub type JunitError = quick_junit::SerializeError;

/// Formats the test suite of a run. `directory` is the run's directory, if it has one.
pub fn junit_xml(results: &Results, directory: Option<&str>) -> Result<String, JunitError> {
    junit_xml_of(&[(results, directory)])
}

/// Formats a test suite for each of several runs.
pub fn junit_xml_of(runs: &[(&Results, Option<&str>)]) -> Result<String, JunitError> {
    let mut report = Report::new("harness");
    for (index, (results, directory)) in runs.iter().enumerate() {
        let names = Names::new(results, runs, index + 1);
        report.add_test_suite(suite(results, *directory, &names));
    }
    report.to_string().map(permitted)
}

fn suite(results: &Results, directory: Option<&str>, names: &Names) -> TestSuite {
    // The block quotes nodes, whose text must not attach files.
    let block =
        final_block(results, directory, BlockOptions::PLAIN).replace("[[ATTACHMENT|", "[[ATTACHMENT |");
    let mut suite = TestSuite::new(names.suite());
    suite.set_time(Duration::try_from_secs_f64(results.tested_s()).unwrap_or_default());
    add_properties(&mut suite, results, directory);
    let new_case = |check: &str, status: TestCaseStatus| {
        let mut case = TestCase::new(names.case(check), status);
        case.set_classname(names.class.as_str());
        if let Some(file) = descriptor(results) {
            case.extra.insert("file".into(), file.into());
        }
        case
    };
    for check in &results.checks {
        let mut case = new_case(&check.name, status(results, check, &block));
        case.set_time(Duration::try_from_secs_f64(check.took_s).unwrap_or_default());
        if check.verdict == "invalid"
            && check.keys.is_some()
            && let Some(directory) = directory
        {
            // GitLab and Jenkins attach a file to a test case that names it in this form.
            case.set_system_out(format!("[[ATTACHMENT|{}/counterexample.svg]]", line(directory)));
        }
        suite.add_test_case(case);
    }
    for (number, row) in (1..).zip(results.listed_groups()) {
        let name = format!("similar findings {number}: {}", row.code);
        suite.add_test_case(new_case(&name, group_status(results, row)));
    }
    for excuse in BTreeSet::from_iter(results.conclusion.set_aside.iter().map(|it| &it.excuse)) {
        let entries = results
            .conclusion
            .set_aside
            .iter()
            .filter(|it| it.excuse == *excuse);
        let mut skipped = TestCaseStatus::skipped();
        skipped.set_message(line(&Vec::from_iter(entries.map(SetAside::clause)).join("; ")));
        suite.add_test_case(new_case(&format!("set aside: {excuse}"), skipped));
    }
    if results.verdict == Outcome::Error {
        let sentence = &results.reason.sentence;
        let status = problem(NonSuccessKind::Error, "error", sentence, Some(block));
        suite.add_test_case(new_case("run", status));
    } else {
        suite.set_system_out(block);
    }
    suite
}

fn add_properties(suite: &mut TestSuite, results: &Results, directory: Option<&str>) {
    if let Some(run) = &results.run {
        suite.timestamp = run.started_at.parse().ok();
        suite.add_property(Property::new("run", visible(&run.id, 80)));
        suite.add_property(Property::new("seed", run.seed.to_string()));
        suite.add_property(Property::new("again", crate::commands::typed(&run.argv)));
    }
    if let Some(directory) = directory {
        let report = format!("{}/report.html", line(directory));
        suite.add_property(Property::new("report", report));
    }
    suite.add_property(Property::new("verdict", results.verdict.word()));
    suite.add_property(Property::new("sentence", line(&results.reason.sentence)));
}

fn status(results: &Results, check: &Check, block: &str) -> TestCaseStatus {
    // The check against the model has no rule.
    let name = check.keys.is_none().then(|| check.name.replace(' ', "-"));
    let mut findings = results.conclusion.findings.iter();
    let proven = findings.find(|it| it.certainty == Certainty::Proven && it.rule() == name.as_deref());
    let failure =
        |code: &str, message: &str| problem(NonSuccessKind::Failure, code, message, Some(block.to_owned()));
    match (results.ground(), proven, check.verdict.as_str()) {
        (.., "valid") => TestCaseStatus::success(),
        (Ground::Finding(first), ..) if first.rule() == name.as_deref() => {
            failure(&first.code, &results.reason.sentence)
        }
        (_, Some(finding), _) => failure(&finding.code, &finding.sentence),
        // Missing evidence does not matter beside a finding.
        (Ground::Finding(_), ..) | (.., "not-asked") => {
            let mut skipped = TestCaseStatus::skipped();
            skipped.set_message(line(&check.result));
            skipped
        }
        // A limit of the machine has made the finding a suspicion.
        (.., "invalid") => {
            let reason = &results.reason;
            problem(
                NonSuccessKind::Error,
                &reason.code,
                &reason.sentence,
                Some(block.to_owned()),
            )
        }
        (Ground::MissingEvidence | Ground::Evidence | Ground::Error, ..) => {
            problem(NonSuccessKind::Error, "unknown", &check.result, None)
        }
    }
}

fn group_status(results: &Results, row: &GroupRow) -> TestCaseStatus {
    // A limit of the machine can make every finding a suspicion.
    if row.is_confirmed() && matches!(results.ground(), Ground::Finding(_)) {
        return problem(NonSuccessKind::Failure, &row.code, &row.description(), None);
    }
    let mut skipped = TestCaseStatus::skipped();
    skipped.set_message(row.description());
    skipped
}

/// The status of a test case that did not succeed. The strings may come from the system under test.
pub fn problem(
    kind: NonSuccessKind,
    code: &str,
    message: &str,
    description: Option<String>,
) -> TestCaseStatus {
    let mut status = TestCaseStatus::non_success(kind);
    status.set_type(visible(code, 80));
    status.set_message(line(message));
    if let Some(description) = description {
        status.set_description(description);
    }
    status
}

/// The path of the system's descriptor, if it is inside the checkout. CI servers link the results to that
/// file.
fn descriptor(results: &Results) -> Option<String> {
    let options = &results.run.as_ref()?.options;
    let system = options.get("system")?.as_str()?;
    let file = system.strip_prefix("./").unwrap_or(system);
    let is_inside = !file.starts_with('/') && !file.split('/').any(|part| part == "..");
    (file.ends_with(".toml") && is_inside).then(|| line(file))
}
