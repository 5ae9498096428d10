//! Nodes that spin, and nodes that only look as if they did.

use crate::place::Place;
use crate::stepped::logs::{changed, example, fixed_program, tutorial};
use test_support::{NAMESPACES, PYTHON, require};

const MAIN: &str = "    node = Node()\n";
/// Polls a variable. On virtual time, the other threads then never get the interpreter's lock by themselves.
const SPIN: &str = r#"    import threading
    def poll():
        while True:
            pass
    threading.Thread(target=poll, daemon=True).start()
    time.sleep(0.1)
"#;
/// Computes for longer than a step may, and exits if virtual time passes meanwhile.
const COMPUTATION: &str = r#"    import threading
    has_woken = threading.Event()
    threading.Thread(target=lambda: (time.sleep(0.5), has_woken.set()), daemon=True).start()
    while NUMBER == 1 and time.process_time() < 2.5:
        sum(range(100_000))
    assert not (has_woken.is_set() and os.path.exists("/dev/shm/.harness-clock"))
"#;
const ROUNDS: &str = "--steps only --round-limit 1 --time-limit 5m --jobs 1 --seed 1 --evidence off";

/// The command that tests the tutorial's Raft, which first runs this code.
fn raft(place: &Place, code: &str) -> String {
    require(&[NAMESPACES, PYTHON]);
    let program = changed(fixed_program(), &[(MAIN, &format!("{code}{MAIN}"))]);
    let descriptor = changed(
        example("raft.toml"),
        &[("[node]\n", "[node]\nready = { timeout_ms = 60000 }\n")],
    );
    tutorial(place, &program, &descriptor)
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_python_nodes_change_leaders_beside_a_thread_that_spins() {
    let place = Place::new();
    let test = raft(&place, SPIN);
    let text = place.expect_words(0, &format!("{test} {ROUNDS}"));
    assert!(
        text.contains("slowed by a spin in n1, n2, n3: add a sleep"),
        "{text}"
    );
    let search = &place.results()["search"];
    assert!(search["log"]["leader_changes"].as_u64() > Some(0), "{search}");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_no_time_passes_for_a_node_that_computes_at_its_start() {
    let place = Place::new();
    let text = place.expect_words(0, &format!("{} {ROUNDS}", raft(&place, COMPUTATION)));
    assert!(!text.contains("spin"), "{text}");
}

/// The output of a command for one node that runs a script.
fn run_script(command: &str, script: &str, keys: &str) -> String {
    require(&[NAMESPACES]);
    let place = Place::new();
    let descriptor = format!(
        "name = 'a'\ndescription = 'a'\nnodes = 1\n[node]\ncommand = ['sh', '-c', '{script}']\nports = [7000]\n{keys}\n\
         [workload.register]\nwrite = {{ command = ['true', '{{key}}', '{{value}}'], answers = [{{ exit = 0, outcome = 'ok' }}] }}\n\
         read = {{ command = ['true', '{{key}}'], answers = [{{ exit = 0, outcome = 'ok', empty = true }}] }}"
    );
    place.expect_words(255, &format!("{command} {}", place.write("a.toml", &descriptor)))
}

#[test]
#[ignore = "needs namespaces"]
fn a_failed_start_names_a_spin_or_a_prompt() {
    let advice = ["add a sleep", "waits for input on stdin"];
    for (script, expected) in [
        ("while :; do :; done", [true, false]),
        ("printf Number?; read number", [false, true]),
        ("sleep 600", [false, false]),
    ] {
        for command in ["doctor", "test --steps off --nemesis none"] {
            let text = run_script(command, script, "terminal = true\nready = { timeout_ms = 500 }");
            assert_eq!(advice.map(|it| text.contains(it)), expected, "{text}");
            assert!(!expected[1] || !text.contains("timeout_ms"), "{text}");
        }
    }
}

#[test]
#[ignore = "needs namespaces"]
fn doctor_names_a_node_that_spins_and_suspects_the_rule_of_a_missing_write() {
    for (work, spins) in [
        ("while :; do :; done", true),
        ("while sleep 0.01; do :; done", false),
    ] {
        let script = format!("echo ready; {work}");
        let text = run_script("doctor --recovery-time 1s", &script, "ready = { log = 'ready' }");
        assert_eq!(text.contains("a thread of n1 spins"), spins, "{text}");
        assert_eq!(text.contains("add a sleep"), spins, "{text}");
        let first_hint = text.split_once(" hint ").unwrap().1;
        assert!(first_hint.starts_with("first check the rules"), "{text}");
        assert!(text.contains("its rule answers[0]"), "{text}");
    }
}
