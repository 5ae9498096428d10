//! Clock faults against the lease service of the manual, a Go program, and machines without a tracer.

use crate::place::{GO_CACHE, Place, ROOT, assert_valid_history, err, out};
use serde_json::json;
use std::process::Command;
use test_support::{GO, NAMESPACES, STRACE, require};

#[test]
#[ignore = "needs namespaces, Go"]
fn soak_a_lease_is_broken_only_by_faults_of_the_clock_that_it_trusts() {
    require(&[NAMESPACES, GO]);
    let place = Place::new();
    let descriptor = place.write("lease.toml", include_str!("../../../../docs/examples/lease.toml"));
    let built = Command::new("go")
        .args(["build", &format!("{ROOT}/docs/examples/lease.go")])
        .current_dir(std::path::Path::new(&descriptor).parent().unwrap())
        .envs([("GOCACHE", GO_CACHE), ("CGO_ENABLED", "0")])
        .output()
        .unwrap();
    assert!(built.status.success(), "{}", err(&built));
    let schedule = |name: &str, effect, monotonic: bool| {
        let fault = json!({"kind": "clock", "nodes": ["n2", "n3"], "effect": effect});
        let faults = json!([{"end_ms": 60_000, "monotonic": monotonic, "fault": fault}]);
        let schedule = json!({"schema": "harness.schedule/v1", "faults": faults});
        format!("--schedule={}", place.write(name, &schedule.to_string()))
    };
    let behind = schedule("behind.json", json!({"does": "offset", "ms": -60_000}), false);
    let slow = schedule("slow.json", json!({"does": "rate", "per_mille": 250}), true);
    for (clock, faults, is_broken) in [
        ("clock=wall", "--nemesis=none", false),
        ("clock=wall", &behind, true),
        ("clock=monotonic", &behind, false),
        ("clock=monotonic", &slow, true),
    ] {
        let limit = if is_broken { "60" } else { "2" };
        let options = ["--set", clock, faults, "--time-limit", limit];
        let load = ["--rate=100", "--key-count=1", "--fail-fast", "--evidence=off"];
        let (code, results) = place.run_test(&[&["test", &descriptor], &options[..], &load].concat());
        assert_eq!(results.to_string().contains("(monotonic too)"), faults == slow);
        if is_broken {
            assert_eq!(code, Some(1), "{options:?}: {results}");
        } else {
            assert_valid_history(&results, &["read", "write"]);
        }
    }
}

#[test]
#[ignore = "needs namespaces, strace"]
fn without_ptrace_clock_faults_are_refused_with_the_reason() {
    require(&[NAMESPACES, STRACE]);
    let output = Place::new().run_without_ptrace("test --nemesis clock");
    let text = out(&output) + &err(&output);
    assert_eq!(output.status.code(), Some(255), "{text}");
    assert!(
        text.contains("cannot trace a program") && text.contains("allows ptrace"),
        "{text}"
    );
}

#[test]
#[ignore = "needs namespaces"]
fn clock_faults_are_not_applicable_to_a_node_that_never_reads_its_clock() {
    require(&[NAMESPACES]);
    let place = Place::new();
    let workload = r#"[workload.decree.propose]
        command = ["sh", "-c", "ln -s {value} decree{key}; readlink decree{key}"]
        answers = [{ exit = 0, match = '^(\d+)', outcome = "ok" }]"#;
    let path = crate::descriptors::own_responses::system_of_commands(&place, workload);
    let options = "--nemesis=clock --nemesis-interval=fixed:200ms --time-limit=1 --rate=50 --client-timeout=20s --seed=1";
    let (_, results) = place.run_test(&[&["test", &path][..], &Vec::from_iter(options.split(' '))].concat());
    let rules = results["coverage"]["evidence"].as_array().unwrap();
    for name in ["faults-took-effect", "faults-confirmed"] {
        let rule = rules.iter().find(|rule| rule["rule"] == name).unwrap();
        assert_eq!(rule["ok"], true, "{rule}");
        assert!(rule.to_string().contains("no node read the wall clock"), "{rule}");
    }
}
