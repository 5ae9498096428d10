//! A run without stepped rounds says so, and its failures are no weak tests either.

use crate::place::{Place, out};
use crate::stepped::resets::{shell, system};
use test_support::{STRACE, require};

#[test]
#[ignore = "needs namespaces"]
fn a_node_that_cannot_restart_is_a_crash_in_a_test_and_in_a_campaign() {
    let place = Place::new();
    let kill = r#"{"faults": [{"id": 1, "start_ms": 0, "end_ms": 100, "fault": {"kind": "kill", "nodes": ["n1"]}}]}"#;
    let options = format!(
        "--schedule {} --rate 50 --time-limit 3 --recovery-time 1",
        place.write("kill.json", kill)
    );
    let test = system(&place, "mkdir $DATA/started", "");
    let text = place.expect_words(2, &format!("{test} {options} --unknown pass-weak"));
    assert!(
        text.contains("CRASH Kill n1 could not be healed") && text.contains("it printed: mkdir"),
        "{text}"
    );
    let report = place.read("report.html");
    assert!(
        !report.contains("<p class=\"detail\">Kill n1") && !text.contains("its last lines"),
        "{text}"
    );
    let (_, exit) = evidence::exit_records(&place.history()).next().unwrap();
    assert!(
        exit.during_start && exit.fatal_lines[0].starts_with("mkdir"),
        "{exit:?}"
    );
    // This node says nothing about its failure.
    let campaign = system(&place, "mkdir $DATA/started 2>/dev/null", "").replacen("test", "campaign", 1);
    let text = place.expect_words(
        2,
        &format!("{campaign} --runs 1 --unknown pass-weak -- {options}"),
    );
    assert!(text.contains("1 group of similar crashes"), "{text}");
}

fn assert_all_outputs_say(place: &Place, terminal: String, reason: &str) {
    let links = regex::Regex::new("<a [^>]*>|</a>").unwrap();
    for text in ["summary.md", "report.html", "results.json"]
        .map(|it| place.read(it))
        .into_iter()
        .chain([terminal])
    {
        // The report links its terms to their explanations.
        let text = links.replace_all(&text, "");
        let (_, rest) = text
            .split_once("The run had no stepped rounds, because")
            .expect(&text);
        assert!(rest.lines().next().unwrap().contains(reason), "{text}");
    }
}

#[test]
#[ignore = "needs namespaces, strace"]
fn a_machine_without_ptrace_is_named_beside_the_verdict() {
    require(&[STRACE]);
    let place = Place::new();
    let output =
        place.run_without_ptrace(&(system(&place, "", "") + " --nemesis partition --rate 5 --time-limit 35"));
    assert_all_outputs_say(&place, out(&output), "trace");
    let headline = place.results()["reason"]["sentence"].to_string();
    assert!(headline.contains("no stepped rounds"), "{headline}");
}

#[test]
#[ignore = "needs namespaces"]
fn a_start_that_is_too_slow_under_the_tracer_is_named_beside_the_verdict() {
    let place = Place::new();
    let test = system(
        &place,
        "grep -q 'Seccomp_filters:.'$(cat filters) /proc/self/status || sleep 600",
        "",
    );
    shell(
        &place,
        "sed -i '/^ready/s/timeout_ms = [0-9]*/timeout_ms = 5000/' system.toml",
    );
    shell(
        &place,
        "grep Seccomp_filters /proc/self/status | cut -f 2 >filters",
    );
    let text = place.expect(
        0,
        &format!("{test} --steps on --nemesis partition --rate 20 --op-limit 100 --evidence off"),
    );
    assert_all_outputs_say(&place, text, "only without the tracer");
}
