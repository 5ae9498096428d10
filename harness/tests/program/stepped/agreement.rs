//! The lines of `[[node.agreement]]`: in steps, under timed faults, in `doctor`, and without a read.

use crate::place::{Place, ROOT, err};
use crate::stepped::logs::{changed, example, fixed_program, saved_steps, tutorial};
use test_support::{NAMESPACES, PYTHON, require};

const APPLIED: &str = r"applied (?<at>\d+): (?<value>.*)";
const LEADER: &str = r"leader in term (?<at>\d+)";
const PRINT: &str = "print(f'applied {self.commit_index}: {command}')";
/// No client can see this difference.
const PRINT_WRONG: &str = "print(f'applied {self.commit_index}: <b>{command}', sys.argv[1])";
const STEPS: &str = "--steps only --jobs 1 --time-limit 5m --round-limit 8 --seed 1";
const TIMED: &str = "--steps off --rate 30 --concurrency 3 --evidence off";

fn descriptor(patterns: &[&str], has_read: bool) -> String {
    let mut text = example("raft.toml");
    if !has_read {
        text.truncate(text.find("[workload.register.read]").unwrap());
        text = changed(text, &[("{key}", "log")]);
    }
    for pattern in patterns {
        text += &format!("\n[[node.agreement]]\nlog = '{pattern}'\n");
    }
    text
}

/// The command that tests the tutorial's Raft, which executes `statement` for each entry that it applies.
fn printing(place: &Place, program: String, statement: &str, descriptor: &str) -> String {
    require(&[NAMESPACES, PYTHON]);
    let apply = "def apply(self, command: str) -> str:";
    let program = changed(program, &[(apply, &format!("{apply}\n        {statement}"))]);
    tutorial(place, &program, descriptor)
}

fn assert_disagreement(place: &Place, command: &str) -> String {
    let text = place.expect_words(1, command);
    let results = place.results();
    assert_eq!(results["reason"]["code"], "nodes.disagreement", "{text}");
    assert!(text.contains("not in a response to a client"), "{text}");
    assert!(place.schema("results").is_valid(&results));
    text
}

#[test]
fn a_pattern_with_wrong_groups_is_rejected() {
    let place = Place::new();
    for (pattern, has_read, problem) in [
        (r"applied \d+", true, "needs a group `at`"),
        (r"(?<at>\d+) (?<val>.*)", true, "unknown group `val`"),
        (r"(?<at>\d+) (.*)", true, "a group without a name"),
        (r"(?<at>\d+", true, "invalid regular expression"),
        (LEADER, false, "with a group `value` in [[node.agreement]]"),
    ] {
        let text = descriptor(&[pattern], has_read).replace("python3", "true");
        let error = err(&place.run(&["test", &place.write("raft.toml", &text)]));
        assert!(error.contains(problem), "{error}");
    }
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_disagreement_in_steps_is_shrunk_stored_and_replayed() {
    let place = Place::new();
    let descriptor = descriptor(&[APPLIED, LEADER], true);
    let test = printing(&place, fixed_program(), PRINT_WRONG, &descriptor);
    let text = assert_disagreement(&place, &format!("{test} {STEPS} --shrink-budget 3s"));
    assert_eq!(text.matches("prints: applied").count(), 2, "{text}");
    let report = place.read("report.html");
    assert!(report.contains("not in a response to a client") && !report.contains("1: <b>"));
    assert!(
        place
            .expect(0, "export issue latest")
            .contains("the nodes disagree")
    );
    let copy = place.write("copy.jsonl", &place.read("history.jsonl"));
    let text = place.expect_words(1, &format!("check {copy}"));
    assert_eq!(text.matches(": applied 1: <b>").count(), 2, "{text}");
    let replay = format!("{test} {}", saved_steps(&place));
    assert_disagreement(&place, &replay);
    printing(&place, fixed_program(), PRINT, &descriptor);
    place.expect(0, &replay);
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_step_file_still_shows_its_wrong_response_after_a_disagreement() {
    let place = Place::new();
    let test = printing(
        &place,
        example("raft.py"),
        "print('applied 0:', sys.argv[1])\n        print('applied 0: x')",
        &descriptor(&[APPLIED], true),
    );
    let text = place.expect_words(
        1,
        &format!("{test} --no-shrink --schedule {ROOT}/docs/examples/longest-log.json"),
    );
    assert!(place.results()["violations"][0].is_object(), "{text}");
    assert!(
        text.contains("printed two different values for position 0"),
        "{text}"
    );
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_position_that_two_nodes_claim_stops_a_timed_run() {
    let place = Place::new();
    let test = printing(
        &place,
        fixed_program(),
        "print('leader in term 0')",
        &descriptor(&[LEADER], true),
    );
    let text = assert_disagreement(
        &place,
        &format!("{test} {TIMED} --nemesis none --time-limit 2m --fail-fast"),
    );
    assert!(text.contains("both printed \"leader in term 0\""), "{text}");
    assert_eq!(place.results()["stopped"], "violation");
    assert_disagreement(&place, "check latest");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn cut_lines_and_new_rounds_accuse_no_node_and_an_unused_pattern_is_named() {
    let place = Place::new();
    // Each kill leaves half a line on stderr, and the long line has another length on each node.
    let statement = format!(
        "{PRINT}; sys.stderr.write(('b\\n' if self.commit_index > 1 else '') + 'applied 0: a'); \
         print(' ' * int(sys.argv[1]), 'applied 9999:', 'x' * 17000) if self.commit_index == 1 else 0"
    );
    let test = printing(
        &place,
        fixed_program(),
        &statement,
        &descriptor(&[APPLIED, LEADER, "unused (?<at>.)"], true),
    );
    let text = place.expect_words(
        0,
        &format!("{test} {STEPS} --nemesis partition,kill --evidence relaxed"),
    );
    assert!(
        text.contains("'unused (?<at>.)' of [[node.agreement]] compared nothing"),
        "{text}"
    );
    assert!(!text.contains(APPLIED) && !text.contains(LEADER), "{text}");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_log_without_a_read_is_judged_by_its_lines() {
    let place = Place::new();
    let test = |statement| printing(&place, fixed_program(), statement, &descriptor(&[APPLIED], false));
    let timed = format!("{TIMED} --nemesis none --op-limit 90");
    for options in [STEPS, &timed] {
        let text = place.expect_words(0, &format!("{} {options}", test(PRINT)));
        assert!(text.contains("The nodes agreed in"), "{text}");
        assert_disagreement(&place, &format!("{} {options} --no-shrink", test(PRINT_WRONG)));
    }
    let text = place.expect_words(2, &format!("{} {timed}", test("pass")));
    assert!(text.contains("it matched no line"), "{text}");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_the_advised_terminal_reveals_the_lines_that_a_program_buffers() {
    let place = Place::new();
    // Like C's stdio, `open` buffers lines only for a terminal.
    let statement = "self.out = getattr(self, 'out', None) or open(1, 'w', 1 if os.isatty(1) else 1 << 20); \
                     print(f'applied {self.commit_index}: {command}', file=self.out)";
    let test = |keys: &str| {
        let descriptor = descriptor(&[APPLIED], false).replace("[node]\n", &format!("[node]\n{keys}\n"));
        format!(
            "{} {STEPS}",
            printing(&place, fixed_program(), statement, &descriptor)
        )
    };
    let text = place.expect_words(2, &test(""));
    assert!(text.contains("set terminal = true in [node]"), "{text}");
    let text = place.expect_words(0, &test("terminal = true"));
    assert!(text.contains("The nodes agreed in"), "{text}");
    assert_eq!(place.results()["stepped_rounds"], 8);
}

#[test]
#[ignore = "needs namespaces, Python"]
fn doctor_reports_each_pattern() {
    let place = Place::new();
    let test = printing(
        &place,
        fixed_program(),
        PRINT_WRONG,
        &descriptor(&[APPLIED, LEADER, "unused (?<at>.)"], false),
    );
    let text = place.expect_words(255, &test.replacen("test", "doctor", 1));
    for part in [
        "printed different values for position 1",
        &format!("✓ '{LEADER}' compared"),
        "it matched no line",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_member_that_stops_applying_entries_is_a_stall_unless_it_has_printed_nothing_since_its_start() {
    let place = Place::new();
    let all = r#""nodes": ["n1", "n2", "n3"]"#;
    let steps = format!(
        r#"{{"starts_cold": true, "seed": 1, "steps": [{{"do": "wait", "node": "n1"}},
        {{"do": "deliver", "from": "n1", "to": "n2"}}, {{"do": "deliver", "from": "n2", "to": "n1"}},
        {{"do": "fill", {all}, "key": 5, "count": 6}}, {{"do": "converge", {all}, "limit_ms": 2000}}]}}"#
    );
    let schedule = format!(
        "--shrink-budget 1s --schedule {}",
        place.write("converge.json", &steps)
    );
    let descriptor = descriptor(&[LEADER, APPLIED], true);
    let test = |program| printing(&place, program, PRINT, &descriptor);
    let stops_at = |last: u32| {
        let condition = format!("while self.commit_index < (min(index, {last}) if NUMBER == 3 else index):");
        changed(
            fixed_program(),
            &[("while self.commit_index < index:", &condition)],
        )
    };

    let text = place.expect_words(2, &format!("{} {schedule}", test(stops_at(2))));
    assert!(
        text.contains("STALL") && text.contains("stayed at position 2"),
        "{text}"
    );
    assert!(text.contains("add may_lag = true"), "{text}");
    assert_eq!(place.results()["steps"]["progress_check"]["lag"]["node"], "n3");
    assert!(place.schema("results").is_valid(&place.results()));
    assert!(place.read("report.html").contains("stays at position 2"));
    assert!(place.read("steps.json").contains(r#""do":"converge""#));
    let saved = saved_steps(&place);
    place.expect(0, &format!("{} {saved}", test(fixed_program())));
    place.expect(0, &format!("{} {schedule}", test(stops_at(0))));

    let may_lag = descriptor.replace("log = ", "may_lag = true\nlog = ");
    let lagging = printing(&place, stops_at(2), PRINT, &may_lag);
    place.expect(0, &format!("{lagging} {schedule}"));
    assert!(place.read("results.json").contains("the nodes agreed in"));
}

#[test]
#[ignore = "needs namespaces, Python"]
fn the_second_round_finds_a_follower_that_lags_after_its_restart() {
    let place = Place::new();
    let descriptor = descriptor(&[LEADER, APPLIED], true);
    let search = "--steps only --nemesis partition,kill --jobs 1 --round-limit 2 --no-shrink --seed 1";
    let test = |program: String| format!("{} {search}", printing(&place, program, PRINT, &descriptor));
    let lagging = changed(
        fixed_program(),
        &[(
            "while self.commit_index < index:",
            "while self.commit_index < (min(index, 1) if RESTARTED else index):",
        )],
    );
    let prelude = "import os\nRESTARTED = os.path.exists('started')\nopen('started', 'w').close()\n";

    let text = place.expect_words(2, &test(format!("{prelude}{lagging}")));
    assert!(text.contains("stayed at position 1"), "{text}");
    assert!(text.contains("reliability was not measured"), "{text}");
}
