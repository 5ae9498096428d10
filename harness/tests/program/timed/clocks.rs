//! Clock faults against the lease service of the manual, a Go program, and the limits of the fallback.

use crate::place::{GO_CACHE, Place, ROOT, assert_valid_history, err, out};
use serde_json::json;
use std::process::Command;
use test_support::{ETCD, FAKETIME, GO, NAMESPACES, STRACE, require};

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
#[ignore = "needs namespaces, faketime, strace, etcd"]
fn without_ptrace_the_faults_that_libfaketime_cannot_inject_are_refused_with_the_reason() {
    require(&[NAMESPACES, FAKETIME, STRACE, ETCD]);
    for (arguments, reason) in [
        ("test etcd --nemesis clock", "etcd is a Go program"),
        (
            "test --nemesis clock:monotonic-rate",
            "libfaketime cannot change the monotonic clock",
        ),
    ] {
        let output = Place::new().run_without_ptrace(arguments);
        let text = out(&output) + &err(&output);
        assert_eq!(output.status.code(), Some(255), "{text}");
        assert!(
            text.contains(reason) && text.contains("cannot trace a program"),
            "{text}"
        );
    }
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
