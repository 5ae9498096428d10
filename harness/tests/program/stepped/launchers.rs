//! Shims run once, start scripts run every time, and a busy machine gives a start more time.

use super::resets::shell;
use crate::place::{HARNESS, Place, err, out, wait_until};
use std::process::Stdio;
use test_support::{NAMESPACES, require};

const PAXOS: &str = include_str!("../../../../cluster/systems/paxos.toml");
const ROUNDS: &str =
    "--node-count 3 --steps only --round-limit 3 --jobs 1 --time-limit 5m --nemesis partition --evidence off";

/// A version manager whose shim `node` counts its runs, draws random bytes, and reads `.version`. Version 1 runs the built-in
/// Paxos after it has printed its environment and its random bytes.
fn with_manager() -> Place {
    require(&[NAMESPACES]);
    let place = Place::new();
    let dir = place.directory.path().display();
    shell(&place, "mkdir -p shims versions/1 versions/2");
    place.write(
        "shims/node",
        &format!("#!/bin/sh\necho >>{dir}/runs; head -c 9 /dev/urandom >/dev/null\nexec {dir}/manager exec node \"$@\""),
    );
    place.write(
        "manager",
        &format!(
            "#!/bin/sh\nexport VERSION=$(cat .version || echo 1) FROM=$PWD; name=$2; shift 2\nexec {dir}/versions/$VERSION/$name \"$@\""
        ),
    );
    let program = format!(
        "#!/bin/sh\necho \"$0 $VERSION $FROM\"; od -An -N8 -tx8 /dev/urandom\n[ \"$1\" = paxos-node ] || shift; exec {HARNESS} \"$@\""
    );
    for version in ["1", "2"] {
        place.write(&format!("versions/{version}/node"), &program);
    }
    place.write("script", "#!/usr/bin/env node");
    shell(&place, "chmod +x shims/* manager versions/*/* script");
    place
}

/// Writes a descriptor whose command begins with these words, and whose `PATH` begins with this directory.
fn describe(place: &Place, words: &str, path: &str, further: &str) -> String {
    let node = format!(
        "[node]\nworking_dir = '{{data}}'\nenv = {{ PATH = '{{dir}}/{path}:/usr/bin:/bin', H = '{HARNESS}' }}"
    );
    let text = PAXOS
        .replacen("version_args", "# ", 1)
        .replacen("\"{harness}\"", words, 1)
        .replacen("[node]\n", &format!("{node}\n"), 1)
        + further;
    place.write("system.toml", &text)
}

fn take_runs(place: &Place) -> usize {
    shell(place, "touch runs; cat runs; rm runs").lines().count()
}

#[test]
#[ignore = "needs namespaces"]
fn a_shim_runs_once_and_its_program_gets_the_same_environment() {
    let place = with_manager();
    let version_file = "\n[[node.file]]\npath = '{data}/.version'\ntext = '2'\n";
    for (words, network, further, version) in [
        ("'node'", "switch", "", 1),
        ("'env', 'node'", "proxy", version_file, 2),
        ("'{dir}/script'", "switch", "", 1),
    ] {
        let system = describe(&place, words, "shims", further);
        place.expect(0, &format!("test {system} {ROUNDS} --network {network}"));
        assert_eq!(take_runs(&place), 1, "{words}");
        let log = place.read("nodes/n2/stdout.log");
        let expected = format!("versions/{version}/node {version} /");
        assert!(
            log.contains(&expected) && log.contains("/nodes/n2/data\n"),
            "{words}: {log}"
        );
    }
}

#[test]
#[ignore = "needs namespaces"]
fn a_step_file_has_the_same_random_bytes_behind_a_shim_and_an_older_file_also_gets_those_of_the_shim() {
    let place = with_manager();
    let random_bytes = |path: &str, conditions: &str| {
        let steps = format!(
            r#"{{"seed": 1, "conditions": {{{conditions}}}, "steps": [{{"do": "wait", "node": "n1"}}]}}"#
        );
        let steps = place.write("steps.json", &steps);
        let system = describe(&place, "'node'", path, "");
        place.expect(
            0,
            &format!("test {system} --node-count 3 --schedule {steps} --evidence off"),
        );
        let log = place.read("nodes/n1/stdout.log");
        let words = log
            .split_whitespace()
            .filter(|word| word.len() == 16 && u64::from_str_radix(word, 16).is_ok());
        std::collections::BTreeSet::from_iter(words.map(str::to_owned))
    };
    // The first start of each run has the true random bytes.
    let new = r#""skips_shims": true"#;
    let direct = &random_bytes("versions/1", new) & &random_bytes("versions/1", new);
    assert!(!direct.is_empty());
    assert_eq!(&random_bytes("shims", new) & &random_bytes("shims", new), direct);
    let older = &random_bytes("shims", "") & &random_bytes("shims", "");
    assert!(
        older.is_superset(&direct) && older.len() > direct.len(),
        "{older:?} {direct:?}"
    );
}

#[test]
#[ignore = "needs namespaces"]
fn doctor_names_a_slow_start_script_and_its_final_command() {
    let place = with_manager();
    let slow = describe(&place, "'sh', '-c', 'sleep 3; exec $H \"$@\"', 'sh'", "shims", "");
    let text = place.expect_words(0, &format!("doctor {slow}"));
    assert!(
        text.contains("the launcher of n1 takes") && text.contains("harness paxos-node"),
        "{text}"
    );
    assert!(!place.expect_words(0, "doctor paxos").contains("the launcher"));
}

/// Runs a round on one processor. From its second start on, n1 first runs `script`, while six other programs spin.
fn start_again_on_a_busy_machine(script: &str) -> (Option<i32>, String) {
    let place = with_manager();
    let wrapper = format!(
        "'sh', '-c', '[ $0 = n1 -a -e /dev/shm/.harness-clock ] && echo slow && {script}; exec $H \"$@\"', '{{node}}'"
    );
    let system = describe(&place, &wrapper, "shims", "");
    shell(
        &place,
        "sed -i 's/timeout_ms = 10000/timeout_ms = 3000/' system.toml",
    );
    let on_one_processor = "exec taskset -c $(taskset -cp $$ | sed 's/.*[ ,-]//')";
    let test = format!("{on_one_processor} {HARNESS} test {system} {ROUNDS} --round-limit 1 --store store");
    let mut command = place.shell(&test);
    let run = command
        .current_dir(&place.directory)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    wait_until("n1 starts again", || {
        shell(&place, "cat store/current/nodes/n1/stdout.log || :").contains("slow")
    });
    let spin = format!("{on_one_processor} setsid timeout 20 sh -c 'while [ -e system.toml ]; do :; done'");
    let load = [(); 6].map(|()| place.shell(&spin).current_dir(&place.directory).spawn().unwrap());
    let output = run.wait_with_output().unwrap();
    shell(&place, "rm system.toml");
    for mut program in load {
        program.wait().unwrap();
    }
    (output.status.code(), out(&output) + &err(&output))
}

#[test]
#[ignore = "needs namespaces"]
fn soak_only_a_start_that_waits_for_a_processor_gets_more_time() {
    let (code, text) = start_again_on_a_busy_machine("(ulimit -t 1; while :; do :; done)");
    assert_eq!(code, Some(0), "{text}");
    let (code, text) = start_again_on_a_busy_machine("mkfifo pipe && read line <pipe");
    assert!(code == Some(255) && text.contains("n1 was not ready"), "{text}");
}
