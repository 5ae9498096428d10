//! The services on consensus libraries. Those on openraft and OmniPaxos are valid with quorum reads, and stale with local
//! reads. The others replay their findings with the libraries of Debian 12.

use crate::place::{Place, ROOT, assert_valid_history, out};
use crate::stepped::logs::subject;
use test_support::{
    CANONICAL_RAFT, DQLITE, ETCD_RAFT, GO, HASHICORP_RAFT, NAMESPACES, OMNIPAXOS, OPENRAFT, require,
};

fn assert_valid_unless_reads_are_local(system: &str) {
    let place = Place::new();
    let run_test = |more: &str| {
        let what = format!("test {system} --rate 100 --concurrency 2n --progress none {more}");
        place.run_test(&what.split(' ').collect::<Vec<_>>())
    };
    let (_, results) = run_test("--workload cas-register --nemesis none --op-limit 400");
    assert_valid_history(&results, &["read", "write", "cas"]);
    let (code, results) = run_test(
        "--workload register/local --nemesis partition --time-limit 60 --fail-fast --no-shrink --jobs 1",
    );
    assert_eq!(code, Some(1), "{results}");
}

#[test]
#[ignore = "needs namespaces, the openraft example"]
fn soak_the_service_on_openraft_is_valid_unless_it_reads_locally() {
    require(&[NAMESPACES, OPENRAFT]);
    assert_valid_unless_reads_are_local("openraft");
}

#[test]
#[ignore = "needs namespaces, the OmniPaxos example"]
fn soak_doctor_accepts_a_system_that_refuses_a_cluster_of_one_node() {
    require(&[NAMESPACES, OMNIPAXOS]);
    let output = Place::new().run(&["doctor", "omnipaxos", "--workload", "register"]);
    assert!(out(&output).contains("✓ n3 is ready"), "{}", out(&output));
}

#[test]
#[ignore = "needs namespaces, the OmniPaxos example"]
fn soak_the_service_on_omnipaxos_is_valid_unless_it_reads_locally() {
    require(&[NAMESPACES, OMNIPAXOS]);
    assert_valid_unless_reads_are_local("omnipaxos");
}

#[test]
#[ignore = "needs namespaces, the OmniPaxos example"]
fn soak_a_delta_snapshot_in_omnipaxos_makes_the_replicas_disagree() {
    require(&[NAMESPACES, OMNIPAXOS]);
    let file = format!("{ROOT}/cluster/systems/omnipaxos/steps/delta-snapshot-state.json");
    let test = format!("test omnipaxos --set snapshots=true --no-shrink --schedule {file}");
    let text = Place::new().expect_words(1, &test);
    assert!(text.contains("printed different values"), "{text}");
}

fn assert_first_screen(issue: &str, problem: &str) {
    let screen = Vec::from_iter(issue.lines().take(35)).join("\n");
    let (system, rest) = screen.split_once(": ").unwrap();
    let has_version = system.ends_with(|last: char| last.is_ascii_digit());
    assert!(has_version && rest.starts_with(problem), "{screen}");
    for part in ["**Scenario:**", "\nstep ", "\nharness test "] {
        assert!(screen.contains(part), "{part}: {screen}");
    }
}

/// Each case is a step file of a subject with its options, the exit code, and the problem in the title of its bug report.
/// The order of a library's threads can make a replay differ, so a finding gets three tries.
fn assert_replays(name: &str, cases: &[(&str, i32, &str)]) {
    let place = Place::new();
    let test = subject(&place, name).replace("hashicorp.toml", "operated.toml");
    for &(file, code, problem) in cases {
        let command = format!("{test} --no-shrink --schedule {ROOT}/cluster/systems/{name}/steps/{file}");
        let recurs = |_| place.run(&Vec::from_iter(command.split(' '))).status.code() == Some(code);
        if code == 0 || !(0..2).any(recurs) {
            place.expect(code, &command);
        }
        let steps = &place.results()["steps"];
        assert_eq!(
            steps["is_violation"] == true || steps["progress_check"]["is_stall"] == true,
            code != 0,
            "{file}"
        );
        if code != 0 {
            assert_first_screen(&place.expect(0, "export issue latest"), problem);
        }
    }
}

#[test]
#[ignore = "needs namespaces, Go, hashicorp/raft"]
fn soak_the_findings_in_hashicorp_raft_replay() {
    require(&[NAMESPACES, GO, HASHICORP_RAFT]);
    let lost_write = "lost-write.json --node-count 5 --set append_entries=1 --set trailing_entries=3";
    assert_replays(
        "hashicorp",
        &[
            ("verify-leader.json --set reads=verify", 1, "stale read"),
            ("verify-leader.json", 0, ""),
            (lost_write, 1, "acknowledged writes are lost"),
        ],
    );
}

#[test]
#[ignore = "needs namespaces, Go, etcd's raft"]
fn soak_a_transfer_in_the_raft_of_etcd_breaks_only_reads_under_a_lease() {
    require(&[NAMESPACES, GO, ETCD_RAFT]);
    assert_replays(
        "etcd-raft",
        &[
            ("lease-transfer.json --set reads=lease", 1, "stale read"),
            ("lease-transfer.json", 0, ""),
        ],
    );
}

#[test]
#[ignore = "needs namespaces, Canonical's raft"]
fn soak_the_findings_in_canonical_raft_replay() {
    require(&[NAMESPACES, CANONICAL_RAFT]);
    assert_replays(
        "canonical-raft",
        &[
            (
                "rival-removals-0.15.json --node-count 4",
                1,
                "acknowledged writes are lost",
            ),
            ("heartbeat-commit-0.15.json", 1, "acknowledged writes are lost"),
            (
                "pre-vote-stall-0.15.json --set pre_vote=true",
                2,
                "a connected quorum makes no progress",
            ),
            (
                "heartbeat-commit-pre-vote-0.15.json --set pre_vote=true",
                1,
                "acknowledged writes are lost",
            ),
            ("stale-configuration-0.15.json", 1, "acknowledged writes are lost"),
            ("self-removal.json", 2, "a connected quorum makes no progress"),
            ("old-term-0.13.json --set pre_vote=true", 0, ""),
        ],
    );
}

#[test]
#[ignore = "needs namespaces, Go, dqlite"]
fn soak_the_service_on_dqlite_builds_and_serves() {
    require(&[NAMESPACES, GO, DQLITE]);
    let place = Place::new();
    let test = subject(&place, "dqlite") + " --workload register --nemesis none --op-limit 400 --rate 100";
    let (_, results) = place.run_test(&Vec::from_iter(test.split(' ')));
    assert_valid_history(&results, &["read", "write"]);
}
