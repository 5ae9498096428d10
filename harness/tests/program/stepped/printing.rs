//! What the nodes print, with the runtimes of real languages: noise changes no verdict, and exceptions are named.

use crate::place::{Place, ROOT, err, out};
use crate::stepped::logs::{changed, example, fixed_program, tutorial};
use serde_json::Value;
use test_support::{CPP, GO, JAVA, NAMESPACES, NODE, PYTHON, STRACE, require};

const TIMED: &str = "--steps off --nemesis none --op-limit 180 --rate 60 --evidence off";
const STEPS: &str = "--steps only --jobs 1 --time-limit 5m --seed 1 --no-shrink";
const APPLY: &str = "def apply(self, command: str) -> str:";
const PATTERN: &str = "\n[[node.agreement]]\nlog = 'applied (?<at>\\d+): (?<value>.*)'\n";

/// The arguments that test the subject `printing`. `build` runs in its directory, and `printer` starts the printer.
fn subject(place: &Place, build: &str, printer: &str) -> String {
    require(&[PYTHON]);
    let descriptor = place.write("store.toml", "");
    let script = format!(
        "cd \"$(dirname {descriptor})\"; cp {ROOT}/harness/tests/subjects/printing/* .; {build}; \
         sed -i 's|python3 printer.py|{printer}|' store.toml"
    );
    let output = place.shell(&script).output().unwrap();
    assert!(output.status.success(), "{}", err(&output));
    format!("test {descriptor}")
}

/// The texts of the entries that the last run has set aside with an excuse.
fn set_aside(place: &Place, excuse: &str) -> Vec<Value> {
    let entries = place.results()["set_aside"]
        .as_array()
        .cloned()
        .unwrap_or_default();
    entries.into_iter().filter(|it| it["excuse"] == excuse).collect()
}

/// Whole lines are never in doubt, and lines in pieces accuse no correct node and hide no divergence.
fn check_language(build: &str, printer: &str, exception: &str) {
    let place = Place::new();
    let test = format!("{} {TIMED}", subject(&place, build, printer));
    let text = place.expect_words(0, &format!("{test} --set style=raises"));
    let exceptions = set_aside(&place, "exception");
    assert!(
        exceptions.len() == 1 && exceptions[0]["count"] == 3 && text.contains(exception),
        "{text}"
    );
    assert!(!text.contains("mixed"), "{text}");
    place.expect(1, &format!("{test} --set bug=once"));
    place.expect(1, &format!("{test} --set style=pieces --set bug=skips"));
    let pieces = format!("{test} --set style=pieces");
    let output = place.run(&Vec::from_iter(pieces.split(' ')));
    // On a busy machine, threads can mix so many lines that the run is unknown.
    let is_in_doubt = output.status.code() == Some(2) && !set_aside(&place, "uncertain-line").is_empty();
    assert!(output.status.success() || is_in_doubt, "{}", out(&output));
}

#[test]
#[ignore = "needs Python"]
fn python_prints() {
    check_language("true", "python3 printer.py", "ValueError: invalid literal");
}

#[test]
#[ignore = "needs Python"]
fn c_prints() {
    check_language("cc -pthread -o printer printer.c", "./printer", "no such entry");
}

#[test]
#[ignore = "needs Python, C++"]
fn cpp_prints() {
    require(&[CPP]);
    check_language(
        "c++ -pthread -o printer printer.cpp",
        "./printer",
        "no such entry",
    );
}

#[test]
#[ignore = "needs Python, Go"]
fn go_prints() {
    require(&[GO]);
    check_language(
        "go build -o printer printer.go",
        "./printer",
        "panic: no such entry at printer.go:",
    );
}

#[test]
#[ignore = "needs Python, Java"]
fn java_prints() {
    require(&[JAVA]);
    check_language(
        "javac Printer.java",
        "java -XX:TieredStopAtLevel=1 Printer",
        "IllegalStateException",
    );
}

#[test]
#[ignore = "needs Python, Node"]
fn node_prints() {
    require(&[NODE]);
    check_language("true", "node printer.js", "RangeError: no such entry");
}

#[test]
#[ignore = "needs Python"]
fn rust_prints() {
    check_language(
        "rustc --edition 2021 printer.rs",
        "./printer",
        "panic: no such entry at printer.rs:",
    );
}

#[test]
#[ignore = "needs Python, strace"]
fn python_writes_whole_lines_on_the_proxy_with_and_without_a_tracer() {
    require(&[STRACE]);
    let place = Place::new();
    let test = subject(&place, "true", "python3 printer.py");
    let test = format!("{test} {TIMED} --network proxy --set style=pieces");
    place.expect(0, &test);
    assert_eq!(set_aside(&place, "mixed-line"), [Value::Null; 0]);
    let output = place.run_without_ptrace(&format!("{test} --set bug=once"));
    assert_eq!(output.status.code(), Some(1), "{}{}", out(&output), err(&output));
}

#[test]
#[ignore = "needs Python"]
fn a_follower_that_stops_applying_after_an_exception_is_a_stall() {
    let place = Place::new();
    let test = subject(&place, "true", "python3 printer.py");
    let text = place.expect_words(
        2,
        &format!("{test} --steps off --nemesis none --op-limit 800 --rate 100 --set bug=dies"),
    );
    assert!(
        text.contains("n3 printed no compared line after its exception") && text.contains("KeyError"),
        "{text}"
    );
}

/// The command that tests the tutorial's Raft, which executes `statement` for each entry that it applies.
fn raft(place: &Place, statement: &str) -> String {
    require(&[NAMESPACES, PYTHON]);
    let program = changed(
        fixed_program(),
        &[(APPLY, &format!("{APPLY}\n        {statement}"))],
    );
    tutorial(place, &program, &(example("raft.toml") + PATTERN))
}

#[test]
#[ignore = "needs namespaces, Python"]
fn the_step_file_of_an_exception_repeats_it() {
    let place = Place::new();
    let statement = "try: {}[command] if self.commit_index == 2 else 0\n        except KeyError: sys.excepthook(*sys.exc_info())";
    let test = raft(&place, statement);
    let text = place.expect_words(0, &format!("{test} {STEPS} --round-limit 3 --evidence off"));
    let file = text
        .split(['(', ' '])
        .find(|it| it.starts_with("exception-"))
        .expect(&text);
    let steps = place.write("steps.json", &place.read(file));
    let text = place.expect_words(0, &format!("{test} --schedule {steps} --evidence off"));
    assert!(
        text.contains("survived an exception") && text.contains("KeyError"),
        "{text}"
    );
}

#[test]
#[ignore = "needs namespaces, Python"]
fn stepped_rounds_that_compare_nothing_are_named_although_the_timed_part_compares_lines() {
    let place = Place::new();
    let statement = "self.out = getattr(self, 'out', None) or open(1, 'w', 4096, closefd=False); \
                     self.out.write(f'applied {self.commit_index}: {command}\\n'); \
                     self.out.flush() if self.commit_index > 150 else 0";
    let options =
        "--steps on --round-limit 1 --jobs 1 --seed 1 --nemesis none --op-limit 1000 --evidence off";
    let text = place.expect_words(0, &format!("{} {options}", raft(&place, statement)));
    assert!(text.contains("compared nothing in the stepped rounds"), "{text}");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn lines_that_disagree_in_the_step_of_a_wrong_response_are_no_agreement() {
    let place = Place::new();
    let statement = "if command[0] == 'R' and self.role == 'leader': print('applied 0: a\\napplied 0: b'); return 'VALUE 98765'";
    let text = place.expect_words(1, &format!("{} {STEPS} --round-limit 3", raft(&place, statement)));
    assert!(
        text.contains("printed two different values for position 0"),
        "{text}"
    );
    assert!(place.results()["violations"][0].is_object(), "{text}");
    assert!(!place.read("results.json").contains("the nodes agreed"));
}
