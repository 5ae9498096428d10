//! What a verdict says about its finding, about correct designs that look like one, and about what was not tested.

use crate::place::Place;
use crate::stepped::logs::{changed, example, fixed_program, tutorial};
use test_support::{NAMESPACES, PYTHON, require};

const ELECTION: &str = r#"{"do": "wait", "node": "n1"}, {"do": "deliver", "from": "n1", "to": "n2"}, {"do": "deliver", "from": "n2", "to": "n1"}"#;
const CHECK: &str = r#"{"do": "serve", "nodes": ["n1", "n2"], "limit_ms": 3000}"#;
const KILL: &str = r#"{"do": "crash", "node": "n2", "kind": "kill"}"#;
const REFUSAL: &str = "if self.role != \"leader\":\n            respond";

/// The command that tests the tutorial's Raft with these changes.
fn raft(place: &Place, changes: &[(&str, &str)]) -> String {
    require(&[NAMESPACES, PYTHON]);
    tutorial(place, &changed(fixed_program(), changes), &example("raft.toml"))
}

/// The options that play these steps.
fn play(place: &Place, steps: &[&str]) -> String {
    let file = format!(r#"{{"starts_cold": true, "steps": [{}]}}"#, steps.join(", "));
    format!(" --no-shrink --schedule {}", place.write("steps.json", &file))
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_valid_run_says_what_it_has_not_tested_in_the_summary_the_report_and_the_results() {
    let place = Place::new();
    let text = place.expect_words(
        0,
        &(raft(&place, &[])
            + " --steps only --round-limit 6 --time-limit 10m --nemesis partition --evidence off --seed 1"),
    );
    let (results, report) = (place.results(), place.read("report.html"));
    for line in [
        "Risky situations: ",
        "Not tested: power failures, retries, admin requests, membership changes, restarts",
    ] {
        assert!(text.contains(line), "{text}");
    }
    assert!(report.contains("<td>not tested: it needs five nodes; use --node-count 5"));
    assert_eq!(
        results["protocol_rules"][11]["gap"]["reason"],
        "it needs five nodes"
    );
    assert!(place.schema("results").is_valid(&results));
}

#[test]
#[ignore = "needs namespaces, Python"]
fn the_proposed_command_runs_and_adds_only_faults_that_the_network_has() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    place.write("paxos.py", &example("paxos.py"));
    let descriptor = place.write("paxos.toml", &example("paxos.toml"));
    let options =
        "--network proxy --nemesis partition --steps only --round-limit 4 --time-limit 5m --jobs 1 --seed 1";
    let text = place.expect_words(0, &format!("test {descriptor} {options}"));
    assert!(
        text.contains("--round-limit ended this search") && !text.contains("plan"),
        "{text}"
    );
    let summary = place.read("summary.md");
    let command = summary
        .lines()
        .find_map(|line| line.strip_prefix("harness "))
        .unwrap();
    assert!(
        command.contains("--nemesis partition,kill --steps only") && !command.contains("--seed"),
        "{command}"
    );
    let (command, _) = command.split_once(" --round-limit").unwrap();
    place.expect(0, &format!("{command} --round-limit 4 --jobs 1 --seed 1"));
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_stuck_leader_that_a_jump_of_the_clocks_would_depose_is_a_stall_but_a_long_lease_is_not() {
    let place = Place::new();
    let checks_quorum = (
        "if node.role == \"leader\":",
        "if node.role == \"leader\" and time.monotonic() < node.deadline + 10:",
    );
    let notes_time = (
        "self.role = \"leader\"",
        "self.role, self.since = \"leader\", time.monotonic()",
    );
    let steps = play(&place, &[ELECTION, CHECK]);
    let refuses_while = |condition: &str| {
        let refusal = REFUSAL.replace(':', &format!(" or {condition}:"));
        raft(&place, &[checks_quorum, notes_time, (REFUSAL, &refusal)]) + &steps
    };
    let text = place.expect(2, &(refuses_while("self.term == 1") + " --unknown pass-weak"));
    assert!(
        text.contains(" STALL  No write succeeded") && !text.contains("UNKNOWN  "),
        "{text}"
    );
    assert_eq!(place.results()["verdict"], "unknown");
    assert!(
        place.expect(0, "list runs").contains("STALL") && place.read("report.html").contains("<title>STALL")
    );
    place.expect(0, &refuses_while("time.monotonic() < self.since + 25"));
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_leader_that_is_elected_late_in_a_check_is_not_deposed_by_a_jump() {
    let place = Place::new();
    let refuses_while = |condition: &str| {
        let refusal = REFUSAL.replace(':', &format!(" or {condition}:"));
        let changes = [
            ("(0.3, 0.6)", "(0.4 + 0.5 * NUMBER,) * 2"),
            (
                "if node.role == \"leader\":",
                "if node.role == \"leader\" and time.monotonic() < node.deadline + 10:",
            ),
            (
                "self.role = \"leader\"",
                "self.role, self.since = \"leader\", time.monotonic()",
            ),
            (REFUSAL, &refusal),
        ];
        raft(&place, &changes) + &play(&place, &[&CHECK.replace("3000", "1000")])
    };
    let text = place.expect_words(2, &refuses_while("self.term == 1"));
    assert!(text.contains("STALL No write succeeded"), "{text}");
    let text = place.expect_words(0, &refuses_while("time.monotonic() < self.since + 25"));
    assert!(
        !text.contains("jump") && text.contains("reliability was never measured"),
        "{text}"
    );
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_check_that_needs_a_jump_passes_and_keeps_its_steps() {
    let place = Place::new();
    // A node that has followed a leader backs off for a minute before it campaigns.
    let backs_off = (
        "self.become_follower()\n            self.reset_election_timer()",
        "self.become_follower()\n            self.deadline = time.monotonic() + 60",
    );
    let test = raft(&place, &[backs_off]);
    let steps = [
        ELECTION,
        r#"{"do": "fill", "nodes": ["n1", "n2", "n3"], "key": 1, "count": 1}"#,
        &CHECK.replace("n1", "n3"),
    ];
    let remark = "passed a liveness check only after a jump";
    let text = place.expect_words(0, &format!("{test}{}", play(&place, &steps)));
    assert!(text.contains(remark), "{text}");
    let pauses = (
        "self.role, self.term, self.voted_for, self.votes =",
        "if self.term and not hasattr(self, 'slept'):\n            self.slept, self.deadline = True, time.monotonic() + 45\n            return\n        self.role, self.term, self.voted_for, self.votes =",
    );
    let test = raft(&place, &[pauses]);
    let search = "--steps only --nemesis partition --round-limit 4 --time-limit 10m --jobs 1 --seed 1";
    let text = place.expect_words(0, &format!("{test} {search} --unknown pass-weak"));
    let file = text
        .split(' ')
        .find(|it| it.starts_with("after-jump-"))
        .expect(&text);
    let steps = place.write("kept.json", &place.read(file));
    let text = place.expect_words(0, &format!("{test} --schedule {steps}"));
    assert!(text.contains(remark), "{text}");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn an_exit_because_of_a_held_save_is_set_aside_unless_it_shows_a_bug() {
    let place = Place::new();
    let with_watchdog = |start: &str, end: &str| {
        let (start, end) = (
            format!("{start}\n        with open(\"state.new\""),
            format!("os.close(directory)\n        {end}"),
        );
        raft(
            &place,
            &[
                ("import json", "import json, signal"),
                ("with open(\"state.new\"", &start),
                ("os.close(directory)", &end),
            ],
        )
    };
    let timer = |action: &str| {
        let start = format!("import threading; t = threading.Timer(1, lambda: {action}); t.start()");
        with_watchdog(&start, "t.cancel(); t.join()")
    };
    let hold = r#"{"do": "hold", "node": "n3", "call": "sync", "file": "state.new"}, {"do": "deliver", "from": "n1", "to": "n3"}"#;
    let wait = r#"{"do": "wait", "node": "n3", "limit_ms": 1500}"#;
    let complete = r#"{"do": "complete", "node": "n3"}"#;
    let steps = |more: &[&str]| play(&place, &[&[ELECTION, hold], more].concat());
    let remark = "n3 exited while a stepped round delayed it in syncing state.new: exit status 1";

    let check = CHECK.replace("n2", "n3");
    let text = place.expect_words(
        0,
        &(timer("os._exit(1)") + &steps(&[wait, CHECK, &check]) + " --unknown pass-weak"),
    );
    assert!(text.contains(remark), "{text}");
    let measures = with_watchdog("start = time.monotonic()", "assert time.monotonic() < start + 1");
    let text = place.expect_words(0, &(measures + &steps(&[wait, complete, CHECK])));
    assert!(text.contains(remark), "{text}");

    let text = place.expect_words(
        1,
        &(timer("os.kill(os.getpid(), signal.SIGSEGV)") + &steps(&[wait])),
    );
    assert!(text.contains("segmentation fault"), "{text}");
    let always = with_watchdog("pass", "assert NUMBER != 3 or not self.term");
    assert!(
        place
            .expect_words(2, &(always + &steps(&[complete])))
            .contains("CRASH")
    );
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_stall_after_a_restart_has_advice_for_replicas_that_recover_from_their_peers() {
    let place = Place::new();
    let test = raft(
        &place,
        &[("= json.load(file)", "= json.load(file); self.on_message = len")],
    );
    let text = place.expect_words(2, &(test + &play(&place, &[ELECTION, KILL, CHECK])));
    assert!(text.contains("recovers from its peers"), "{text}");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn an_exit_is_a_crash_whatever_its_words_and_only_a_complaint_is_quoted() {
    let place = Place::new();
    let steps = play(&place, &[ELECTION, KILL]);
    let locked = raft(
        &place,
        &[(
            "= json.load(file)",
            "= sys.exit('the directory is already in use')",
        )],
    ) + &steps;
    let text = place.expect_words(2, &format!("{locked} --unknown pass-weak --test-count 2"));
    assert!(
        text.contains("CRASH n2 could not restart in step 4 (exit status 1): the directory is"),
        "{text}"
    );
    place.expect(0, &format!("{locked} --unknown pass"));
    let text = place.expect_words(
        2,
        &(raft(&place, &[("self.role = \"leader\"", "sys.exit(3)")]) + &steps),
    );
    assert!(
        text.contains("CRASH n1 crashed in step 3 (exit status 3). ") && text.contains("exits on purpose"),
        "{text}"
    );
}

#[test]
#[ignore = "needs namespaces, Python"]
fn nodes_whose_health_check_waits_for_a_timer_are_stepped() {
    let place = Place::new();
    // The response takes longer than the pause between two probes.
    let health = "if command == 'HEALTH':\n            sum(range(400000))\n            \
                  return respond(client, 'READY' if self.term else 'STARTING')\n        "
        .to_owned()
        + REFUSAL;
    let test = raft(&place, &[(REFUSAL, &health)]);
    place.write(
        "raft.toml",
        &(example("raft.toml")
            + "[node.ready]\nport = \"500{index}\"\nsend = \"HEALTH\\n\"\ncontains = \"READY\"\n"),
    );
    place.expect(0, &(test + &play(&place, &[CHECK])));
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_a_follower_that_acknowledges_a_request_inside_its_snapshot_loses_a_write() {
    let place = Place::new();
    // The snapshot is only imitated: the entries up to `base` stay in the log.
    let changes = [
        ("self.commit_index = 0", "self.commit_index = self.base = 0"),
        (
            "        if term < self.term or prev > self.last_index",
            "        if term == self.term and prev < self.base:
            return self.send(sender, 'Appended', success=True, index=prev + len(entries))
        if term < self.term or prev > self.last_index",
        ),
        (
            "        if time.monotonic() >= node.deadline:",
            "        if node.commit_index >= node.base + 5:
            node.base = node.commit_index
            print('took snapshot')
        if time.monotonic() >= node.deadline:",
        ),
    ];
    let search = " --steps only --round-limit 60 --time-limit 10m --jobs 1 --seed 2 --no-shrink";
    let text = place.expect(1, &(raft(&place, &changes) + search));
    assert_eq!(place.results()["reason"]["code"], "register.lost-write", "{text}");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_leader_that_rejects_every_read_is_blamed_and_exercises_no_rule() {
    let place = Place::new();
    let rejects = (
        r#"return f"VALUE {self.values[key]}" if key in self.values else "NOTHING""#,
        "return 'UNKNOWN'",
    );
    let search = " --steps only --round-limit 4 --time-limit 5m --jobs 1 --seed 1";
    let text = place.expect_words(2, &(raft(&place, &[rejects]) + search));
    assert!(
        text.contains("like this: the response `UNKNOWN`") && !text.contains("--steps off"),
        "{text}"
    );
    assert_eq!(place.results()["search"]["rules"]["exercised"], 0);
}
