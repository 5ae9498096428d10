//! The advice of runs with stepped rounds. Each test takes its remedy from the real output, and applies it.
//!
//! Read next: `timed/advice/followed.rs` for the advice about load and responses.

use crate::place::{Place, ROOT, err, out};
use crate::stepped::logs::{changed, example, fixed_program, tutorial};
use regex::Regex;
use std::fs;
use test_support::{NAMESPACES, PYTHON, require};

const ROUNDS: &str =
    "--steps only --round-limit 3 --time-limit 5m --jobs 1 --seed 1 --nemesis kill --evidence off";
const TIMED: &str = "--steps off --nemesis none --op-limit 20 --rate 50 --evidence off";
const COMMAND: &str = r#"["python3", "-S", "-u", "{dir}/raft.py","#;
const PATTERN: &str = "\n[[node.agreement]]\nlog = 'applied (?<at>\\d+): (?<value>.*)'\n";

/// The first group of a pattern.
#[track_caller]
fn find<'a>(pattern: &str, text: &'a str) -> &'a str {
    let found = Regex::new(pattern).unwrap().captures(text);
    found.expect(text).get(1).unwrap().as_str()
}

/// The command that tests the tutorial's Raft with replacements in its program and in its descriptor.
fn raft(place: &Place, program: &[(&str, &str)], descriptor: &[(&str, &str)]) -> String {
    require(&[NAMESPACES, PYTHON]);
    let descriptor = changed(example("raft.toml"), descriptor);
    tutorial(place, &changed(fixed_program(), program), &descriptor)
}

fn run_in(place: &Place, script: &str) {
    let mut shell = place.shell(script);
    let output = shell.current_dir(place.directory.path()).output().unwrap();
    assert!(output.status.success(), "{}{}", out(&output), err(&output));
}

#[test]
#[ignore = "needs namespaces, Python"]
fn the_advised_compileall_ends_the_compilation_in_each_round() {
    let place = Place::new();
    run_in(
        &place,
        "mkdir site-packages; touch own.py site-packages/library.py",
    );
    let imports = "import sys\nsys.path.append(sys.path[0] + '/site-packages')\nimport library, own\n";
    let test = format!("{} {ROUNDS}", raft(&place, &[("import sys\n", imports)], &[]));
    let text = place.expect_words(0, &test);
    run_in(
        &place,
        find(r"(python3 -m compileall -q \S+/site-packages) [^/]", &text),
    );
    let text = place.expect_words(0, &test);
    assert!(!text.contains("compileall"), "{text}");
    assert_eq!(place.results()["stepped_rounds"], 3);
}

#[test]
#[ignore = "needs namespaces, Python"]
fn comparing_lines_keeps_the_default_search_path_of_a_script_or_names_the_remedy() {
    let place = Place::new();
    let command = r#"["sh", "{dir}/start.sh","#;
    let test = raft(&place, &[], &[(COMMAND, command)]);
    let (path, test) = (test.strip_prefix("test ").unwrap(), format!("{test} {TIMED}"));
    let descriptor = fs::read_to_string(path).unwrap() + PATTERN;
    fs::write(path, &descriptor).unwrap();
    place.write(
        "start.sh",
        "here=$(dirname \"$0\"); . \"$here/env.sh\"; exec python3 -m raft \"$@\"",
    );
    let has_module = || place.read("nodes/n1/command.txt").contains("/.python");

    place.write("env.sh", "export PYTHONPATH=\"${PYTHONPATH:-$here}\"");
    place.expect(0, &test);
    assert!(!has_module() && place.read("nodes/n1/command.txt").contains("env.sh, so"));

    place.write("env.sh", "export PYTHONPATH=\"$PYTHONPATH:$here\"");
    place.expect(0, &test);
    assert!(has_module());

    // No pattern knows this form of a default.
    place.write("env.sh", "case $PYTHONPATH in '') export PYTHONPATH=$here; esac");
    let text = place.expect_words(255, &test);
    let line = find(r"(env = \{ .*? \})", &text).replace("DIRECTORY", "{dir}");
    fs::write(path, descriptor.replace("[node]\n", &format!("[node]\n{line}\n"))).unwrap();
    place.expect(0, &test);
    assert!(has_module());
}

#[test]
#[ignore = "needs namespaces, Python"]
fn old_state_is_gone_once_the_named_directory_is_moved_away() {
    let place = Place::new();
    run_in(&place, "mkdir db; echo 7 >db/value");
    let program = [(
        r#"else "NOTHING""#,
        r#"else "VALUE 7" if int(key) < 1000 and os.path.exists(sys.argv[3] + "/value") else "NOTHING""#,
    )];
    let descriptor = [(r#""{count}"]"#, r#""{count}", "{dir}/db"]"#)];
    let test = format!("{} {TIMED}", raft(&place, &program, &descriptor));
    let text = place.expect_words(255, &test);
    let directory = find(r"perhaps in (\S+/db);", &text);
    fs::rename(directory, format!("{directory}.old")).unwrap();
    place.expect(0, &test);
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_spin_is_named_with_its_thread_and_its_system_call() {
    let place = Place::new();
    let spin = "    import threading\n    zeros = os.open('/dev/zero', os.O_RDONLY)\n    \
                threading.Thread(target=lambda: all(iter(lambda: os.read(zeros, 1 << 20), b''))).start()\n    \
                node = Node()\n";
    let descriptor = [
        ("[node]\n", "[node]\nready = { timeout_ms = 60000 }\n"),
        ("nodes = 3", "nodes = 2"),
    ];
    let spin = spin.replace("threading.Thread", "NUMBER == 1 and threading.Thread");
    let test = raft(&place, &[("    node = Node()\n", &spin)], &descriptor);
    let steps = place.write("steps.json", r#"{"steps": [{"do": "wait", "node": "n1"}]}"#);
    let output = place.run(&Vec::from_iter(format!("{test} --schedule {steps}").split(' ')));
    let text = Vec::from_iter((err(&output) + &out(&output)).split_whitespace()).join(" ");
    let call = find(
        r"n1 spins \(a background thread of `python[^`]*` keeps calling (\w+)\)",
        &text,
    );
    assert_eq!(call, "read");
}

/// Options that rule each other out, or rule out the search. Each error names the options with which the search runs.
#[test]
#[ignore = "needs namespaces, Python"]
fn the_option_that_an_error_or_a_summary_names_brings_the_search_back() {
    let place = Place::new();
    let test = raft(&place, &[], &[]);
    let usual = "--round-limit 1 --jobs 1 --seed 1 --rate 20 --evidence off";
    for (options, mistake, code, pattern) in [
        (
            "--steps only --time-limit 5m",
            "--nodes 3",
            254,
            r"use (--node-count \d)",
        ),
        (
            "--steps only --time-limit 5m",
            "--consistency sequential",
            254,
            r"need (--consistency \w+)",
        ),
        (
            "--nemesis kill --time-limit 4 --steps auto",
            "",
            0,
            r"; (--steps on) adds them",
        ),
    ] {
        let text = place.expect_words(code, &format!("{test} {usual} {options} {mistake}"));
        place.expect(0, &format!("{test} {usual} {options} {}", find(pattern, &text)));
        assert_eq!(place.results()["stepped_rounds"], 1, "{options}");
    }
}

#[test]
#[ignore = "needs namespaces, Python"]
fn the_command_that_covers_more_runs_a_search() {
    let place = Place::new();
    let text = place.expect_words(0, &format!("{} {ROUNDS}", raft(&place, &[], &[])));
    let command = find(r"harness (test .*? --round-limit) \d+", &text).replace('\\', "");
    let nemesis = find(r"--nemesis (\S+)", &command);
    assert!(nemesis.starts_with("kill,"), "{text}");
    assert!(text.contains("Not tested: power failures"), "{text}");
    let has_disks = place.expect_words(0, "doctor").contains("✓ disk:");
    assert_eq!(nemesis.contains("disk"), has_disks, "{text}");
    place.expect(0, &format!("{command} 1"));
    assert_eq!(place.results()["stepped_rounds"], 1);
}

#[test]
#[ignore = "needs namespaces, Python"]
fn shrink_plays_only_the_first_replay_once_its_budget_is_used_up() {
    let place = Place::new();
    let test = raft(&place, &[("VALUE {self.values[key]}", "VALUE 98765")], &[]);
    place.expect(1, &format!("{test} {ROUNDS} --no-shrink"));
    let steps = |place: &Place| place.results()["steps"]["steps"].as_array().unwrap().len();
    let before = steps(&place);
    let text = place.expect(0, "shrink latest --budget 10ms --format json");
    let document: serde_json::Value = serde_json::from_str(&text).unwrap();
    assert_eq!(document["runs"], 1, "{text}");
    assert_eq!(document["ended_early"], "budget", "{text}");
    let needs = document["smallest"]["needs"].as_str().unwrap();
    assert!(needs.ends_with(&format!(" {before} steps")), "{text}");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_nodes_that_recover_from_their_peers_pass_both_advised_runs() {
    let place = Place::new();
    // A restarted node campaigns only after it has heard from a leader.
    let program = [
        (
            "        self.term = 0\n",
            "        self.term = 0\n        self.recovers = os.path.exists('state.json')\n",
        ),
        (
            "        if term == self.term:\n",
            "        if term == self.term:\n            self.recovers = False\n",
        ),
        (
            "node.become_candidate()",
            "node.reset_election_timer() if node.recovers else node.become_candidate()",
        ),
    ];
    let test = raft(&place, &program, &[]);
    let search = "--time-limit 5m --round-limit 8 --jobs 1 --seed 1 --fail-fast --no-shrink";
    let text = place.expect_words(2, &format!("{test} --steps only {search}"));
    let cause = "Before the stall, the harness restarted n";
    assert!(
        text.contains(cause) && place.read("report.html").contains(cause),
        "{text}"
    );
    let without_restarts = find(r"with (--nemesis \S+), which searches without restarts", &text);
    let one_at_a_time = find(r"with (--steps [^,]+), which .*? has no stepped rounds", &text);
    let text = place.expect_words(0, &format!("{test} --steps only {search} {without_restarts}"));
    let proposal = find(r"To cover more, (.*?): harness", &text);
    assert!(
        proposal.contains("`kill`") && proposal.contains("a restart of all nodes at once"),
        "{text}"
    );
    assert_eq!(place.results()["stepped_rounds"], 8);
    place.expect(
        0,
        &format!("{test} --time-limit 15 --rate 30 --seed 1 {one_at_a_time}"),
    );
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_the_key_that_a_failed_start_names_lets_the_search_run() {
    let main = "    node = Node()\n";
    let short = "ready = { timeout_ms = 1000 }\n";
    for (code, wrong, advice, right) in [
        (
            "import _thread; _thread.start_new_thread(lambda: sys.stdin.read() or os._exit(0), ()); time.sleep(0.2)",
            "",
            "`terminal = true` in [node]",
            "terminal = true\n",
        ),
        (
            "while time.process_time() < 1.2: sum(range(100_000))",
            short,
            "raise `timeout_ms` in [node.ready]",
            "ready = { timeout_ms = 120000 }\n",
        ),
    ] {
        let place = Place::new();
        let test = |keys: &str| {
            let (start, node) = (format!("    {code}\n{main}"), format!("[node]\n{keys}"));
            let test = raft(&place, &[(main, &start)], &[("[node]\n", &node)]);
            format!(
                "{test} --steps only --nemesis partition --round-limit 1 --time-limit 5m --seed 1 --evidence off"
            )
        };
        let text = place.expect_words(255, &test(wrong));
        assert!(text.contains(advice), "{text}");
        place.expect(0, &test(right));
        assert_eq!(place.results()["stepped_rounds"], 1, "{advice}");
    }
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_a_proposer_without_a_vote_need_not_start_before_its_proposal() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let directory = format!("{ROOT}/harness/tests/program/descriptors/interfaces");
    let right = fs::read_to_string(format!("{directory}/proposer-arguments.toml")).unwrap();
    let right = right.replace("{dir}", &directory);
    let test = |descriptor: &str| format!("test {} {ROUNDS}", place.write("system.toml", descriptor));
    let wrong = changed(right.clone(), &[("votes = false\n", "")]);
    let text = place.expect_words(255, &test(&wrong));
    assert!(text.contains("give it a role with `votes = false`"), "{text}");
    place.expect(0, &test(&right));
    assert_eq!(place.results()["stepped_rounds"], 3);
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_a_learner_without_a_vote_is_no_part_of_a_majority() {
    let place = Place::new();
    place.write(
        "learner.py",
        "from socketserver import *\n\
        class Refusal(StreamRequestHandler):\n    \
            def handle(self): self.rfile.readline() and self.wfile.write(b'NOT_LEADER\\n')\n\
        TCPServer.allow_reuse_address = True\n\
        ThreadingTCPServer(('127.0.0.1', 5003), Refusal).serve_forever(None)\n",
    );
    let test = |tables: &str| {
        let learner = "command = ['python3', '-S', '{dir}/learner.py']\nports = [5003]";
        let tables = format!("{tables}\n{learner}\n[workload.register]\n");
        let nodes = if tables.contains("[role.") {
            ""
        } else {
            "nodes = 3\n"
        };
        let descriptor = [
            ("nodes = 3\n", nodes),
            ("\"{count}\"", "\"2\""),
            ("[workload.register]\n", &tables),
        ];
        let search = "--steps only --nemesis partition --round-limit 4 --time-limit 5m --seed 1 --fail-fast --no-shrink";
        let test = format!("{} {search}", raft(&place, &[], &descriptor));
        place.run_test(&Vec::from_iter(test.split(' '))).1
    };
    let is_stall = |results: &serde_json::Value| results["steps"]["progress_check"]["is_stall"] == true;
    let results = test("[override.n3]");
    assert!(is_stall(&results), "{}", results["reason"]);
    let reason = results["reason"].to_string();
    let key = find(r"need a role with (votes = false)", &reason);
    // Two voters seldom change their leader, so the run may lack evidence.
    let results = test(&format!(
        "[role.voter]\nnodes = 2\n[role.learner]\nnodes = 1\n{key}"
    ));
    assert!(!is_stall(&results), "{}", results["reason"]);
    assert_eq!(results["stepped_rounds"], 4);
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_a_higher_time_limit_allows_the_replays_that_a_step_file_needs() {
    let place = Place::new();
    let steps = r#"{"reliability": {"failed": 10, "replays": 20}, "steps": [{"do": "wait", "node": "n1"}]}"#;
    let steps = place.write("steps.json", steps);
    let test = format!("{} --schedule {steps}", raft(&place, &[], &[]));
    let text = place.expect_words(2, &format!("{test} --time-limit 10ms"));
    assert!(text.contains("What helps: a higher --time-limit"), "{text}");
    let needed = find(r"10 replays passed, but (\d+) are needed", &text);
    let text = place.expect_words(0, &format!("{test} --time-limit 5m"));
    assert!(text.contains(&format!("{needed} replays passed")), "{text}");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn unmatched_results_are_named_before_the_missing_evidence_and_get_all_their_rules() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let test = raft(&place, &[], &[("'VALUE (", "'VAL ("), ("\"NOTHING\"", "\"NIL\"")]);
    let options = "--steps off --nemesis none --rate 100 --op-limit 400 --recovery-time 1s";
    let text = place.expect_words(2, &format!("{test} {options}"));
    for output in [text, place.read("report.html")] {
        let (cause, _) = output.split_once("Missing").unwrap();
        assert!(cause.contains("(the TOML file), and not the system"), "{output}");
        assert!(
            output.contains("^VALUE") && output.contains("^NOTHING"),
            "{output}"
        );
    }
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_a_leader_that_cannot_be_replaced_is_named_as_a_possible_liveness_bug() {
    let place = Place::new();
    let test = raft(
        &place,
        &[("len(self.votes) >= MAJORITY", "len(self.votes) == COUNT")],
        &[],
    );
    let text = place.expect_words(
        2,
        &format!("{test} --steps only --nemesis kill --round-limit 3 --time-limit 5m --seed 1"),
    );
    assert!(text.contains("may be a liveness bug of the program"), "{text}");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_a_client_that_retries_by_itself_is_named_if_it_slows_down_the_search() {
    let place = Place::new();
    let test = raft_with_retries(&place);
    let text = place.expect_words(2, &format!("{test} --steps only --time-limit 1 --seed 1"));
    assert!(
        text.contains("What helps: if the client retries by itself"),
        "{text}"
    );
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_a_step_ends_although_its_client_retries_forever() {
    let place = Place::new();
    let test = raft_with_retries(&place);
    let call = r#"{"do": "call", "node": "n1", "f": "write", "key": 1, "argument": 7}"#;
    let steps = format!(r#"{{"version": 3, "starts_cold": true, "steps": [{call}]}}"#);
    let file = place.write("steps.json", &steps);
    let text = place.expect_words(255, &format!("{test} --schedule {file}"));
    assert!(text.contains("a client kept sending requests"), "{text}");
}

/// The test of a Raft whose client tries all nodes until it finds a leader.
fn raft_with_retries(place: &Place) -> String {
    // A client that sleeps is idle. This one is busy in real time, so it is slow on every machine.
    let script = "while :; do for port in 5001 5002 5003; do exec 3<>/dev/tcp/127.0.0.1/$port && echo $* >&3 && \
                  grep -v NOT_LEADER <&3 && exit; done; SECONDS=0; until ((SECONDS > 15)); do :; done; done";
    place.write("client.sh", script);
    let command = |words: &str| {
        format!("command = ['env', '-u', 'LD_PRELOAD', 'bash', '{{dir}}/client.sh', '{words}']")
    };
    let (write, read) = (command("WRITE {key} {value}"), command("READ {key}"));
    let requests = [
        (r#"send = "WRITE {key} {value}\n""#, &*write),
        (r#"send = "READ {key}\n""#, &*read),
    ];
    raft(place, &[], &requests) + " --workload register"
}
