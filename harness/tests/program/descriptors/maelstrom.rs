//! Nodes that speak Maelstrom's protocol: the examples in `cluster/systems/maelstrom`, with and without a
//! bug.

use crate::place::{Place, ROOT, err, hunt_violation, out, two_at_a_time};
use serde_json::Value;
use std::os::unix::fs::PermissionsExt;
use std::process::Output;
use test_support::{PYTHON, require};

/// Runs an example with these options. `node` is the file name, followed by the node's arguments.
fn run(place: &Place, node: &str, options: &str) -> Output {
    let (file, arguments) = node.split_once(' ').unwrap_or((node, ""));
    let program = format!("{ROOT}/cluster/systems/maelstrom/{file}");
    let load = [
        "test",
        "--maelstrom",
        &program,
        "--rate",
        "150",
        "--nemesis-interval",
        "500ms",
        "--client-timeout",
        "1s",
        "--progress",
        "none",
    ]
    .into_iter();
    let options: Vec<&str> = load.chain(options.split(' ')).collect();
    let mut command = place.command(&options);
    if !arguments.is_empty() {
        command.arg("--").args(arguments.split(' '));
    }
    command.output().unwrap()
}

/// Checks that a run has no violation. Its evidence may not suffice, since that depends on the
/// machine.
fn assert_no_violation(node: &str, options: &str) -> Value {
    let place = Place::new();
    let output = run(&place, node, options);
    let text = format!("{}{}", out(&output), err(&output));
    let results = place.results();
    assert_eq!(results["checks"][0]["verdict"], "valid", "{text}");
    assert_eq!(results["violations"].as_array().map(Vec::len), Some(0), "{text}");
    for f in results["ops"]["by_f"].as_object().unwrap().values() {
        assert!(f["ok"].as_u64().unwrap() > 0, "{text}");
    }
    let faults = results["faults"].as_array().unwrap();
    for kind in results["run"]["nemesis"].as_array().unwrap() {
        let mut of_kind = faults.iter().filter(|fault| fault["kind"] == *kind);
        assert!(
            of_kind.any(|fault| fault["confirmed"] == true),
            "no {kind} was felt: {text}"
        );
    }
    results
}

/// Asserts the rate of a violation that needs a race.
fn hunt_bug(node: &str, options: &str) -> Value {
    let place = Place::new();
    hunt_violation(5, options, |it| {
        (run(&place, node, it).status.code(), place.results())
    })
}

/// Checks that a run has a violation.
fn assert_violation(node: &str, options: &str) -> Value {
    let place = Place::new();
    let output = run(&place, node, options);
    assert_eq!(output.status.code(), Some(1), "{}{}", out(&output), err(&output));
    place.results()
}

/// Checks that a run has a violation that the independent checker has verified.
fn assert_verified_violation(node: &str, options: &str) -> Value {
    let results = assert_violation(node, options);
    assert_eq!(results["violations"][0]["shrink"]["verified"], true, "{results}");
    results
}

#[test]
#[ignore = "needs Python"]
fn soak_a_majority_of_acceptors_is_linearizable_while_nodes_are_cut_off_killed_and_paused() {
    require(&[PYTHON]);
    let faults = "--nemesis partition,kill,pause --time-limit 6 --workload lin-kv";
    let results = assert_no_violation("lin_kv.py", &format!("{faults} --seed 1"));
    assert_eq!(results["run"]["environment"]["network"], "messages");
}

#[test]
#[ignore = "needs Python"]
fn late_and_lost_messages_do_not_break_a_majority() {
    require(&[PYTHON]);
    let faults = "--nemesis packet:delay+loss+reorder+rate+stutter+hold --op-limit 500";
    assert_no_violation("lin_kv.py", &format!("{faults} --workload lin-kv --seed 3"));
}

#[test]
#[ignore = "needs Python, luck"]
fn soak_reads_of_local_state_are_a_violation() {
    require(&[PYTHON]);
    let options = "--nemesis partition --time-limit 30 --fail-fast --workload lin-kv";
    let results = hunt_bug("lin_kv.py --bug local-reads", options);
    assert_eq!(results["violations"][0]["shrink"]["verified"], true);
}

#[test]
#[ignore = "needs Python"]
fn the_services_keep_their_consistency_models() {
    require(&[PYTHON]);
    // Partitions have no effect on nodes that only use a service.
    let load = "--workload lin-kv --nemesis kill,pause --time-limit";
    assert_no_violation("lin_kv_proxy.py", &format!("{load} 5 --seed 5"));
    for service in ["seq-kv", "lww-kv"] {
        let node = format!("lin_kv_proxy.py {service}");
        assert_verified_violation(&node, &format!("{load} 30 --fail-fast --seed 6"));
    }
}

#[test]
#[ignore = "needs Python"]
fn ids_repeat_if_a_killed_node_restarts_its_counter() {
    require(&[PYTHON]);
    let load = "--workload unique-ids --nemesis kill --time-limit";
    assert_no_violation("unique_ids.py", &format!("{load} 5 --seed 7"));
    assert_verified_violation(
        "unique_ids.py --bug no-life",
        &format!("{load} 30 --fail-fast --seed 7"),
    );
}

/// Time for the nodes to exchange everything at the end, which they do several times a second.
const SOON: &str = "--recovery-time 3";

#[test]
#[ignore = "needs Python"]
fn soak_repeated_messages_survive_kills_and_partitions() {
    require(&[PYTHON]);
    two_at_a_time(["broadcast", "g-set"], |workload| {
        let load = format!("--workload {workload} --time-limit 6 {SOON} --seed 8 --nemesis");
        let results = assert_no_violation("broadcast.py", &format!("{load} kill,partition"));
        let remarks = results["remarks"].to_string();
        assert!(
            remarks.contains("acknowledged elements") && !remarks.contains("lost"),
            "{remarks}"
        );
    });
}

#[test]
#[ignore = "needs Python, luck"]
fn soak_messages_that_are_not_repeated_are_lost_in_a_partition() {
    require(&[PYTHON]);
    two_at_a_time(["broadcast", "g-set"], |workload| {
        let load = format!("--workload {workload} --time-limit 6 {SOON} --nemesis");
        let results = hunt_bug("broadcast.py --bug tell-once", &format!("{load} partition"));
        assert_eq!(results["violations"][0]["shrink"]["verified"], true);
        let remarks = results["remarks"].to_string();
        assert!(remarks.contains("in only some final reads"), "{remarks}");
        let sentence = results["violations"][0]["sentence"].as_str().unwrap();
        assert!(sentence.starts_with("The final reads disagree: n"), "{sentence}");
    });
}

#[test]
#[ignore = "needs Python"]
fn soak_stored_additions_survive_kills_and_partitions() {
    require(&[PYTHON]);
    two_at_a_time(["g-counter", "pn-counter"], |workload| {
        let load = format!("--workload {workload} --nemesis kill,partition --time-limit 6 {SOON} --seed 9");
        assert_no_violation("counter.py", &load);
    });
}

#[test]
#[ignore = "needs Python, luck"]
fn soak_additions_that_a_killed_node_loses_are_missing_in_the_end() {
    require(&[PYTHON]);
    // With negative numbers, additions of unknown outcome could explain the missing ones.
    hunt_bug(
        "counter.py --bug forget",
        &format!("--workload g-counter --nemesis kill,partition --time-limit 6 {SOON}"),
    );
}

/// Shortened commands of the Gossip Glomers challenges and of Maelstrom's list transactions: the options, the
/// node, its bug, and the violation that the bug causes.
const CHALLENGES: [(&str, &str, &str, &str); 9] = [
    (
        "-w echo --node-count 1 --time-limit 2",
        "echo.py",
        "shout",
        "echo.changed",
    ),
    (
        "-w unique-ids --rate 1000 --node-count 3 --availability total --nemesis partition --time-limit 3",
        "unique_ids.py",
        "no-node",
        "unique-ids.duplicate",
    ),
    (
        "-w broadcast --node-count 5 --rate 25 --nemesis partition --nemesis-interval fixed:1s --recovery-time 2 --time-limit 5",
        "broadcast.py",
        "tell-once",
        "eventual-set.missing",
    ),
    (
        "-w g-counter --node-count 3 --rate 100 --nemesis partition --recovery-time 1 --time-limit 4",
        "counter_service.py",
        "plain-read",
        "eventual-counter.impossible-sum",
    ),
    (
        "-w kafka --node-count 1 --concurrency 2n --rate 500 --recovery-time 1 --time-limit 4",
        "kafka.py",
        "late",
        "kafka.poll-skip",
    ),
    (
        "-w kafka --node-count 2 --concurrency 2n --rate 500 --recovery-time 1 --time-limit 4",
        "kafka.py",
        "lossy",
        "kafka.lost-write",
    ),
    (
        "-w txn-rw-register --node-count 1 --concurrency 2n --rate 500 --consistency-models read-committed --time-limit 3",
        "transactions.py",
        "aborted",
        "transactions.G1a",
    ),
    (
        "-w txn-rw-register --node-count 2 --concurrency 2n --rate 1000 --consistency-models read-committed --availability total \
         --nemesis partition --time-limit 6",
        "transactions.py",
        "dirty",
        "transactions.G1b",
    ),
    (
        "-w txn-list-append --node-count 2 --concurrency 4n --rate 500 --max-writes-per-key 64 --time-limit 3",
        "lists.py",
        "interleaved",
        "transactions.G1b",
    ),
];

/// Runs a challenge as Maelstrom's users type it.
fn challenge(node: &str, options: &str) -> (Option<i32>, Value) {
    let typed = format!("test --bin {ROOT}/cluster/systems/maelstrom/{node} --progress none {options}");
    Place::new().run_test(&Vec::from_iter(typed.split_whitespace()))
}

#[test]
#[ignore = "needs Python"]
fn soak_each_challenge_accepts_a_correct_node() {
    require(&[PYTHON]);
    two_at_a_time(CHALLENGES, |(options, node, ..)| {
        let (code, results) = challenge(node, &format!("{options} --unknown pass-weak"));
        assert_eq!(code, Some(0), "{options}: {results}");
    });
}

#[test]
#[ignore = "needs Python, luck"]
fn soak_each_challenge_refuses_a_wrong_node() {
    require(&[PYTHON]);
    two_at_a_time(CHALLENGES, |(options, node, bug, code)| {
        let results = hunt_violation(6, options, |it| challenge(node, &format!("{it} -- --bug {bug}")));
        let mut found = results["violations"].as_array().unwrap().iter();
        assert!(found.any(|it| it["code"] == code), "{code}: {results}");
    });
}

/// A broadcast node that ignores the given topology: the first node sends each message to all others.
const THROUGH_A_HUB: &str = r#"#!/usr/bin/env python3
import json, sys
known, me, nodes = [], "", []
def send(dest, body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)
for line in sys.stdin:
    message = json.loads(line)
    body, answer = message["body"], None
    if body["type"] == "init":
        me, nodes, answer = body["node_id"], body["node_ids"], {}
    elif body["type"] in ("broadcast", "told"):
        if body["message"] not in known:
            known.append(body["message"])
            others = [node for node in nodes if node != me] if me == "n0" else ["n0"]
            for other in others if me == "n0" or body["type"] == "broadcast" else []:
                send(other, {"type": "told", "message": body["message"], "padding": "x" * PADDING})
        answer = {} if body["type"] == "broadcast" else None
    elif body["type"] == "read":
        answer = {"messages": known}
    elif body["type"] == "topology":
        answer = {}
    if answer is not None:
        send(message["src"], {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **answer})
"#;

#[test]
#[ignore = "needs Python"]
fn nodes_have_maelstroms_names_and_no_faults_by_default() {
    require(&[PYTHON]);
    let place = Place::new();
    let node = executable(&place, &THROUGH_A_HUB.replace("PADDING", "400_000"));
    let options = "--node-count 3 -w broadcast --rate 10 --op-limit 20 --seed 1 --recovery-time 1 --capture --progress none";
    let typed: Vec<&str> = ["test", "--maelstrom", &node]
        .into_iter()
        .chain(options.split(' '))
        .collect();
    let output = place.run(&typed);
    assert_eq!(output.status.code(), Some(0), "{}{}", out(&output), err(&output));
    let results = place.results();
    assert_eq!(results["run"]["nodes"], serde_json::json!(["n0", "n1", "n2"]));
    assert_eq!(results["run"]["nemesis"].as_array().map(Vec::len), Some(0));
    let remarks = results["remarks"].to_string();
    assert!(
        remarks.contains("per operation; elements reached every node after"),
        "{remarks}"
    );
    // No captured packet exceeds the length that pcap readers support.
    let capture = std::fs::read(place.latest().join("capture.pcapng")).unwrap();
    let (mut at, mut cut) = (0, 0);
    let word = |at: usize| u32::from_ne_bytes(capture[at..at + 4].try_into().unwrap()) as usize;
    while at < capture.len() {
        if word(at) == 6 {
            assert!(word(at + 20) <= 262_144);
            cut += usize::from(word(at + 20) < word(at + 24));
        }
        at += word(at + 4);
    }
    assert!(cut > 0, "messages of 400,000 bytes were sent");
}

/// An echo node that works only if it gets the caller's environment variables, but not the harness's.
const WITH_GREETING: &str = r#"#!/usr/bin/env python3
import json, os, sys
if os.environ.get("GREETING") != "hello" or "HARNESS_RATE" in os.environ:
    sys.exit("the environment is wrong")
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    answer = dict(body, type=body["type"] + "_ok", in_reply_to=body["msg_id"])
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": answer}), flush=True)
"#;

#[test]
#[ignore = "needs Python"]
fn a_command_for_maelstrom_runs_as_it_was_typed_or_copied() {
    require(&[PYTHON]);
    let place = Place::new();
    let node = executable(&place, WITH_GREETING);
    // A program name without a directory, and typographic dashes instead of hyphens.
    let options = "test -w echo --bin node.sh --node-count 2 --latency 5 –-latency-dist exponential —-nemesis partition \
                   --nemesis-interval fixed:500ms --op-limit 150 --progress none";
    let mut command = place.command(&options.split_whitespace().collect::<Vec<_>>());
    command.current_dir(place.directory.path());
    command.env("GREETING", "hello").env("HARNESS_RATE", "50");
    let output = command.output().unwrap();
    assert_eq!(output.status.code(), Some(0), "{}{}", out(&output), err(&output));
    let results = place.results();
    assert_eq!(results["run"]["nemesis"], serde_json::json!(["partition"]));
    assert_eq!(results["run"]["options"]["latency_dist"], "exponential");
    let typed = place.read("nodes/n1/command.txt");
    assert!(typed.contains(&node) && !typed.contains("hello"), "{typed}");
}

/// Writes a node as a shell script.
fn script(place: &Place, text: &str) -> String {
    executable(place, &format!("#!/bin/sh\n{text}\n"))
}

fn executable(place: &Place, text: &str) -> String {
    let path = place.write("node.sh", text);
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
    path
}

/// Checks that the arguments are refused with this exit code and these texts. Returns the error.
fn refused(place: &Place, code: i32, arguments: &[&str], words: &[&str]) -> String {
    let output = place.run(&[&["test", "--progress", "none", "--maelstrom"], arguments].concat());
    let text = format!("{}{}", out(&output), err(&output));
    assert_eq!(output.status.code(), Some(code), "{arguments:?}: {text}");
    for word in words {
        assert!(
            text.contains(word),
            "{arguments:?}: {word:?} is missing in {text}"
        );
    }
    text
}

#[test]
fn impossible_options_are_refused_with_an_alternative() {
    let place = Place::new();
    let node = script(&place, "exit 3");
    let plain = place.write("node.py", "print('hello')");
    let lin_kv = ["--workload", "lin-kv"];
    let with = |words: &[&'static str]| -> Vec<String> {
        let all = [node.as_str()]
            .into_iter()
            .chain(lin_kv)
            .chain(words.iter().copied());
        all.map(str::to_owned).collect()
    };
    let refused_with = |more: &[&'static str], words: &[&str]| {
        let arguments = with(more);
        refused(
            &place,
            254,
            &arguments.iter().map(String::as_str).collect::<Vec<_>>(),
            words,
        );
    };
    refused(
        &place,
        254,
        &[&node],
        &["needs --workload, one of echo, lin-kv, unique-ids"],
    );
    let transactions = [&node, "--workload", "txn-rw-register"];
    let unknown = ["--consistency-models", "read-committed,read-atomc"];
    let words = ["--consistency-models: unknown isolation level `read-atomc`"];
    refused(&place, 254, &[&transactions[..], &unknown].concat(), &words);
    refused_with(
        &["--consistency-models", "read-committed"],
        &["is for --workload txn-rw-register"],
    );
    refused_with(
        &["--log-net-send"],
        &["--log-net-send is not supported", "--capture"],
    );
    refused(
        &place,
        254,
        &[&node, "--workload", "decree"],
        &["unknown Maelstrom workload `decree`"],
    );
    refused(
        &place,
        254,
        &["./nowhere", "--workload", "lin-kv"],
        &["--maelstrom ./nowhere", "No such file"],
    );
    refused(
        &place,
        254,
        &[&plain, "--workload", "lin-kv"],
        &["not executable", "chmod +x"],
    );
    refused(
        &place,
        254,
        &["no-such-program", "--workload", "lin-kv"],
        &["not on the PATH"],
    );
    refused_with(&["--network", "switch"], &["cannot be used with"]);
    refused_with(
        &["--nemesis", "packet:delay+duplicate"],
        &["packet:duplicate is not supported", "--nemesis packet:delay"],
    );
    refused_with(
        &["--nemesis", "disk"],
        &["disk is not supported", "choose other faults"],
    );
    refused_with(&["--nodes", "n1,c2"], &["c2", "clients (c1) and services"]);
}

#[test]
fn a_node_that_breaks_the_protocol_is_reported_with_its_output() {
    let place = Place::new();
    let faults = ["--workload", "lin-kv", "--node-count", "1", "--nemesis", "none"];
    let node = script(&place, "echo no good >&2; exit 3");
    refused(
        &place,
        255,
        &[&[node.as_str()], &faults[..]].concat(),
        &["exit status 3", "no good"],
    );
    let node = script(
        &place,
        r#"read line; echo '{"src":"n0","dest":"c0","body":{"type":"hi\u001b[2J","in_reply_to":1}}'; read line"#,
    );
    let words = [
        "expected `init_ok` in response to `init`, but got",
        r"hi\u001b[2J",
    ];
    refused(&place, 255, &[&[node.as_str()], &faults[..]].concat(), &words);
    let node = script(
        &place,
        r#"read line; printf '{"src":"n0","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}'; read line"#,
    );
    let words = ["n0 wrote to stdout without a line end", "init_ok"];
    refused(&place, 255, &[&[node.as_str()], &faults[..]].concat(), &words);
    let node = script(&place, "echo Starting up; read line; exit 4");
    let arguments = [&[node.as_str()], &faults[..]].concat();
    let text = refused(&place, 255, &arguments, &["exit status 4"]);
    let files = text
        .lines()
        .find_map(|line| line.trim().strip_prefix("files"))
        .unwrap();
    let log = std::fs::read_to_string(format!("{}/harness.log", files.trim())).unwrap();
    assert!(
        log.contains("n0 wrote a line to stdout that is not a valid message") && log.contains("Starting up"),
        "{log}"
    );
}

#[test]
#[ignore = "needs Python"]
fn a_run_prints_the_command_that_repeats_it() {
    require(&[PYTHON]);
    let place = Place::new();
    let output = run(
        &place,
        "lin_kv_proxy.py seq-kv",
        "--workload lin-kv --nemesis none --time-limit 1 --seed 1",
    );
    let (text, results) = (out(&output), place.results());
    assert!(
        text.contains("--maelstrom ") && text.contains(" -- seq-kv"),
        "{text}"
    );
    assert!(!text.contains("--network"), "{text}");
    assert!(place.read("nodes/n1/stdout.log").contains(r#""type": "init_ok""#));
    // The replay passes the same arguments to the nodes.
    let replayed = place.run(&["replay", "latest", "--times", "1", "--progress", "none"]);
    assert!(
        out(&replayed).contains(" of 1 replay had a violation"),
        "{}{}",
        out(&replayed),
        err(&replayed)
    );
    assert_eq!(place.results()["run"]["options"]["node_args"][0], "seq-kv");
    assert!(place.results()["run"]["id"] != results["run"]["id"]);
}
