//! Runs without a sandbox: `--network proxy`, and `auto` on machines without namespaces.

use crate::place::{
    CERTAIN_BUG, DENSE, HARNESS, LIGHT, Place, err, out, processes_of, wait_for_a_node, wait_for_operations,
    wait_until,
};
use serde_json::Value;
use test_support::{NAMESPACES, require};

use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::{Command, Output, Stdio};

const THREE_NODES: [&str; 7] = [
    "test",
    "--network",
    "proxy",
    "--node-count",
    "3",
    "--op-limit",
    "1500",
];

#[test]
fn a_run_of_the_correct_system_is_valid_and_names_the_network() {
    let place = Place::new();
    let faults = [
        "--nemesis",
        "partition,kill",
        "--rate",
        DENSE,
        "--seed",
        "2",
        "--evidence=relaxed",
    ];
    let output = place.run(&[&THREE_NODES[..], &faults].concat());
    let text = out(&output);
    assert_eq!(output.status.code(), Some(0), "{text}{}", err(&output));
    assert!(
        err(&output).contains("network: proxy (no disk"),
        "{}",
        err(&output)
    );
    assert!(text.contains("--network proxy"), "it can be typed again: {text}");
    let results: Value = place.results();
    assert_eq!(results["verdict"], "valid");
    assert_eq!(results["run"]["environment"]["network"], "proxy");
    for kind in ["partition", "kill"] {
        let faults = results["faults"].as_array().unwrap().iter();
        let mut of_kind = faults.filter(|fault| fault["kind"] == kind);
        assert!(of_kind.any(|fault| fault["confirmed"] == true), "{kind}: {text}");
    }
    assert!(place.read("options.json").contains(r#""network": "proxy""#));
    assert!(
        place
            .read("report.html")
            .contains("a proxy for each directed link")
    );
    assert!(place.read("nodes/n1/stderr.log").contains("listening on "));
}

#[test]
fn pauses_and_packet_faults_of_streams_take_effect() {
    let place = Place::new();
    let nemesis = "pause,packet:delay+rate+stutter+hold+reset";
    let faults = [
        "--nemesis",
        nemesis,
        "--rate",
        DENSE,
        "--seed",
        "5",
        "--evidence=off",
    ];
    let output = place.run(&[&THREE_NODES[..], &faults].concat());
    assert_eq!(output.status.code(), Some(0), "{}{}", out(&output), err(&output));
    let results: Value = place.results();
    for kind in ["pause", "packet"] {
        let faults = results["faults"].as_array().unwrap().iter();
        let mut of_kind = faults.filter(|fault| fault["kind"] == kind);
        assert!(of_kind.any(|fault| fault["confirmed"] == true), "{kind}");
    }
}

#[test]
fn a_planted_bug_is_found() {
    let place = Place::new();
    let bug = [
        "--bug",
        CERTAIN_BUG,
        "--rate",
        LIGHT,
        "--steps=off",
        "--fail-fast",
        "--time-limit",
        "60",
    ];
    let output = place.run(&[&THREE_NODES[..], &["--nemesis", "partition,kill"], &bug].concat());
    assert_eq!(output.status.code(), Some(1), "{}{}", out(&output), err(&output));
    assert!(out(&output).contains("was decided twice"), "{}", out(&output));
}

/// Checks that the arguments are refused with these texts before a run begins.
fn refused(place: &Place, arguments: &[&str], words: &[&str]) {
    let output = place.run(&[&["test", "--network", "proxy"], arguments].concat());
    let text = err(&output);
    assert_eq!(output.status.code(), Some(254), "{arguments:?}: {text}");
    for word in words {
        assert!(text.contains(word), "{arguments:?}: {text}");
    }
    assert!(!place.store().exists(), "nothing was started");
}

#[test]
fn default_faults_are_limited_to_proxy_capabilities() {
    let place = Place::new();
    let output = place.run(&[
        "test",
        "--network",
        "proxy",
        "--time-limit",
        "1",
        "--rate",
        LIGHT,
        "--evidence=off",
        "--node-count",
        "3",
    ]);
    assert_eq!(output.status.code(), Some(0), "{}{}", out(&output), err(&output));
    let options: Value = serde_json::from_str(&place.read("options.json")).unwrap();
    let nemesis = "partition,kill,pause,packet";
    assert_eq!(options["options"]["nemesis"], nemesis);
    assert!(
        place
            .expect(0, "show latest")
            .contains(&format!("--nemesis {nemesis}"))
    );
    refused(
        &Place::new(),
        &["--nemesis", "partition,kill,pause,packet:loss", "--steps", "off"],
        &["packet:loss"],
    );
}

#[test]
fn nemesis_all_is_limited_to_proxy_capabilities() {
    let place = Place::new();
    let arguments = "test --network proxy --node-count 3 --time-limit 1 --nemesis all --evidence off --rate";
    let output = place.run(&arguments.split(' ').chain([LIGHT]).collect::<Vec<_>>());
    let text = format!("{}{}", out(&output), err(&output));
    assert_eq!(output.status.code(), Some(0), "{text}");
    let options: Value = serde_json::from_str(&place.read("options.json")).unwrap();
    assert_eq!(
        options["options"]["nemesis"],
        "partition,kill,pause,packet,terminate,client-pause,client-kill"
    );
}

#[test]
#[ignore = "needs namespaces"]
fn a_fault_that_only_stepped_rounds_have_is_not_refused() {
    test_support::require(&[test_support::NAMESPACES]);
    let place = Place::new();
    let test =
        "test --network proxy --node-count 3 --nemesis partition,packet:loss --steps only --round-limit 1";
    let text = place.expect_words(0, &format!("{test} --time-limit 5m --evidence off"));
    assert!(
        text.contains("only the stepped rounds inject packet:loss"),
        "{text}"
    );
    assert!(text.contains("the harness's built-in Paxos"), "{text}");
    assert!(place.read("options.json").contains("partition,packet:loss"));
}

#[test]
fn unsupported_faults_are_refused_with_the_supported_ones() {
    let place = Place::new();
    let rest = "--nemesis kill,packet:delay+rate+stutter+hold+reset, or use --network switch";
    refused(
        &place,
        &["--nemesis", "kill,packet,disk"],
        &["disk is not supported", rest],
    );
    refused(
        &place,
        &["--nemesis", "packet:duplicate", "--steps", "off"],
        &["packet:duplicate", "nothing arrives twice", "--steps on"],
    );
    refused(
        &place,
        &["--nemesis", "disk"],
        &["disk is not supported", "--network switch"],
    );
    refused(
        &place,
        &["--nemesis", "kill,clock"],
        &["clock is not supported", "use --nemesis kill,"],
    );
    let schedule = r#"{"schema": "harness.schedule/v1", "seed": 1, "faults": [{"end_ms": 9, "fault":
        {"kind": "kill", "nodes": ["n1"], "power": true}}]}"#;
    let schedule = place.write("power.json", schedule);
    refused(
        &place,
        &["--schedule", &schedule],
        &["fault 1 of the schedule", "remove it"],
    );
}

#[test]
fn kill_9_of_the_harness_leaves_no_node() {
    let place = Place::new();
    let mut command = place.command(&[
        "test",
        "--network",
        "proxy",
        "--steps=off",
        "--time-limit",
        "60",
        "--rate",
        LIGHT,
    ]);
    let mut child = command
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    wait_for_operations(&place);
    wait_for_a_node(&place);
    child.kill().unwrap();
    assert_eq!(child.wait().unwrap().signal(), Some(9));
    wait_until("the end of all processes", || processes_of(&place).is_empty());
    assert!(
        place
            .expect(2, "check latest")
            .contains("The run was cut off after ")
    );
}

/// Runs the harness in new namespaces, after a shell command has removed something from the
/// machine.
fn without(place: &Place, removal: &str, arguments: &[&str]) -> Output {
    let script = format!(r#"{removal} && exec "$@""#);
    let output = test_support::isolate(&mut Command::new("unshare"))
        .args([
            "--user",
            "--map-root-user",
            "--mount",
            "sh",
            "-c",
            &script,
            "sh",
            HARNESS,
        ])
        .args(arguments)
        .arg("--store")
        .arg(place.store())
        .output();
    output.unwrap()
}

const NO_TUN: &str = "mount -t tmpfs none /dev/net";
const NO_NAMESPACES: &str = "echo 0 > /proc/sys/user/max_user_namespaces";

#[test]
#[ignore = "needs namespaces"]
fn without_namespaces_the_proxy_is_used_with_a_reason() {
    require(&[NAMESPACES]);
    for (removal, errors) in [
        (NO_TUN, "/dev/net/tun is missing"),
        (NO_NAMESPACES, "max_user_namespaces = 0"),
    ] {
        let place = Place::new();
        let arguments = [
            "test",
            "--nemesis",
            "none",
            "--op-limit",
            "100",
            "--rate",
            LIGHT,
            "--evidence=off",
            "--node-count",
            "3",
        ];
        let output = without(&place, removal, &arguments);
        let text = err(&output);
        assert_eq!(output.status.code(), Some(0), "{}{text}", out(&output));
        assert!(
            text.starts_with("network: proxy (") && !text.contains(errors),
            "{text}"
        );
        let refusal = err(&without(&place, removal, &["test", "--nemesis", "disk"]));
        assert!(
            refusal.contains(errors) && !refusal.contains("--network switch"),
            "{refusal}"
        );
        let results: Value = place.results();
        assert_eq!(results["run"]["environment"]["network"], "proxy");
    }
}

#[test]
#[ignore = "needs namespaces"]
fn without_namespaces_a_requested_switch_is_not_replaced() {
    require(&[NAMESPACES]);
    let place = Place::new();
    let switch = ["test", "--network", "switch", "--time-limit", "2"];
    let output = without(&place, NO_TUN, &switch);
    assert_eq!(output.status.code(), Some(255));
    let text = err(&output);
    assert!(
        text.contains("/dev/net/tun is missing") && text.contains("or use --network proxy"),
        "{text}"
    );
    let advised = "test --network proxy --node-count 3 --nemesis none --op-limit 20 --evidence off";
    let output = without(&Place::new(), NO_TUN, &Vec::from_iter(advised.split(' ')));
    let text = err(&output) + &out(&output);
    assert!(
        output.status.success() && text.contains("network: proxy (no disk"),
        "{text}"
    );
    let clock = ["test", "--nemesis", "kill,clock", "--time-limit", "2"];
    let output = without(&place, NO_TUN, &clock);
    assert_eq!(output.status.code(), Some(254));
    let text = err(&output);
    assert!(
        text.contains("clock is not supported") && text.contains("network: proxy, because /dev/net/tun"),
        "{text}"
    );
    assert!(!Path::new(&place.store()).exists());
}
