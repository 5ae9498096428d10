//! What the story of a stepped round shows, and what the terminal says around it.

use crate::place::{GO_CACHE, Place, ROOT, err, out};
use test_support::{GO, NAMESPACES};

#[test]
#[ignore = "needs namespaces"]
fn soak_a_shrunk_story_has_no_needless_crash_and_one_mark() {
    test_support::require(&[NAMESPACES]);
    let place = Place::new();
    let steps = format!("{ROOT}/harness/tests/program/stepped/stories/needless-crash.json");
    let test = format!("test --bug accept-below-promise --schedule {steps} --shrink-budget 3m --seed 11");
    let output = place.run(&Vec::from_iter(test.split(' ')));
    let (text, progress) = (out(&output), err(&output));
    assert!(progress.contains("the finding has 2"), "{progress}");
    assert!(
        text.contains("(18 steps,") && !text.contains("is killed"),
        "{text}"
    );
    let marks: Vec<&str> = text.lines().filter(|line| line.contains("late:")).collect();
    assert!(
        matches!(marks[..], [mark] if mark.contains("late: after prepare ballot=(1,n5)")),
        "{text}"
    );
    assert!(
        text.contains(" again    harness test --bug accept-below-promise --schedule"),
        "{text}"
    );
    assert!(!text.contains("--node-count"), "{text}");
    let (_, ending) = text.rsplit_once(" INVALID  ").unwrap();
    assert!(
        ending.starts_with("The decree of stepped round 1 was decided twice") && ending.lines().count() < 10,
        "{text}"
    );
}

#[test]
fn a_step_file_of_the_wrong_form_is_not_taken_for_a_schedule_of_faults() {
    let place = Place::new();
    let steps = r#"[{"do": "read", "node": "n1"}]"#;
    for (file, problem) in [
        (steps.to_owned(), "a bare list"),
        (format!(r#"{{"step": {steps}}}"#), "unknown field `step`"),
        (
            format!(r#"{{"version": "1", "steps": {steps}}}"#),
            "has to be a number",
        ),
    ] {
        let text = err(&place.run(&["test", "--schedule", &place.write("steps.json", &file)]));
        let text = Vec::from_iter(text.split_whitespace()).join(" ");
        assert!(
            text.contains(problem) && text.contains("a file of steps looks like"),
            "{text}"
        );
    }
}

#[test]
fn a_decree_refuses_the_steps_of_a_key_value_store() {
    let place = Place::new();
    for step in [
        r#"{"do": "fill", "nodes": ["n1"], "count": 2}"#,
        r#"{"do": "operate", "node": "n1", "request": "join"}"#,
        r#"{"do": "call", "node": "n1", "f": "read"}"#,
    ] {
        let file = place.write("steps.json", &format!(r#"{{"steps": [{step}]}}"#));
        let text = err(&place.run(&["test", "--schedule", &file]));
        let text = Vec::from_iter(text.split_whitespace()).join(" ");
        assert!(text.contains("step 1: a decree has no"), "{text}");
    }
}

#[test]
#[ignore = "needs namespaces, Go"]
fn gob_is_decoded_on_connections_from_before_the_round_and_to_the_sender_itself() {
    test_support::require(&[NAMESPACES, GO]);
    let place = Place::new();
    let node = place.store().with_file_name("node");
    let (node, source) = (
        node.display(),
        format!("{ROOT}/harness/tests/program/stepped/stories/rpc.go"),
    );
    let build = place
        .shell(&format!("GOCACHE={GO_CACHE} go build -o {node} {source}"))
        .output()
        .unwrap();
    assert!(build.status.success(), "{}", err(&build));
    let descriptor = format!(
        r#"
        name = "rpc"
        description = "net/rpc"
        nodes = 3
        node = {{ command = ["{node}", "{{index}}"], localhost = true, ports = ["600{{index}}"] }}
        workload.decree = {{ propose.stdin = "{{value}}\n", read.log = 'decided (\d+)' }}
        "#
    );
    let system = place.write("system.toml", &descriptor);
    let text = place.expect(
        1,
        &format!("test {system} --steps only --time-limit 3m --no-shrink"),
    );
    for words in [
        "sends Acceptor.Accept Ballot=4242 Value=",
        "replies Acceptor.Accept reply Refused=false",
        "to itself: Acceptor.Accept Ballot=4242",
    ] {
        assert!(text.contains(words), "{words}: {text}");
    }
}
