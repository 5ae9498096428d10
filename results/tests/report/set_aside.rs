//! Every output shows the evidence that was set aside, and only recurring doubts change the verdict.

use crate::script::{Script, render, worked};
use evidence::Failure;
use history::History;
use results::{Outcome, annotation, junit_xml, markdown};
use serde_json::json;

fn with_doubts(nodes: &[&str]) -> History {
    let mut script = Script::new(&[]);
    worked(&mut script);
    for node in nodes {
        let doubt = evidence::table::set_aside("example", format!("the line of {node} looks odd\x1b[2J<b>"))
            .at([*node]);
        let note = json!({"process": "harness", "type": "info", "f": "set-aside", "value": doubt});
        script.line(200, note);
    }
    script.history()
}

#[test]
fn isolated_doubts_keep_a_run_valid_and_are_in_every_output() {
    let (results, summary, page) = render(&with_doubts(&["n1", "n2", "n1"]));
    assert_eq!(results.verdict, Outcome::Valid, "{summary}");
    assert!(results.reason.sentence.ends_with("But 3 doubts remain."));
    let title = "   Set aside: these observations prove nothing, but a doubt (marked with ?) may be a bug.";
    assert_eq!(summary.lines().nth(3), Some(title), "{summary}");
    crate::terms::assert_linked(&page);
    assert!(summary.contains("(2 times)") && !page.contains("<b></dd>"));
    let junit = junit_xml(&results, None).unwrap();
    let case = junit.split_once("set aside: example").unwrap().1;
    assert!(case.split_once("</testcase>").unwrap().0.contains("<skipped"));
    let warning = annotation(&results).unwrap();
    assert!(warning.starts_with("::warning"), "{warning}");
    for output in [summary, page, junit, warning, markdown(&results, None)] {
        assert!(output.contains("the line of n1 looks odd"), "{output}");
        assert!(!output.contains('\x1b'), "{output}");
    }
}

#[test]
fn doubts_that_recur_at_one_node_make_a_run_unknown() {
    let (results, summary, _) = render(&with_doubts(&["n2", "n1", "n2", "n2"]));
    assert_eq!(results.reason.code, "no-recurring-doubt", "{summary}");
    assert_eq!(results.failure(), Some(Failure::Suspected));
    assert!(results.reason.sentence.starts_with("3 doubts at n2"), "{summary}");
    assert!(summary.contains("? the line of n1"), "{summary}");
}
