//! Every step file in the repository is played, here or by another test, or `ELSEWHERE` says why it cannot be.
//!
//! Never delete a file that stops failing: users have such files too.

use crate::place::{Place, ROOT};
use crate::stepped::logs::subject;
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use test_support::{
    CANONICAL_RAFT, ETCD_RAFT, GO, HASHICORP_RAFT, NAMESPACES, OMNIPAXOS, PYSYNCOBJ, PYTHON, python_packages,
    require,
};

/// The result of a replay.
#[derive(Clone, Copy)]
enum Expected {
    Passes,
    /// The beginning of the problem in the title of the bug report.
    Invalid(&'static str),
    Stall,
    Crash,
}
use Expected::{Crash, Invalid, Passes, Stall};

const LOST: Expected = Invalid("acknowledged writes are lost");
const STALE: Expected = Invalid("stale read");

/// For each system, the files in its directory `steps` with their options. `.ci/install` provides the libraries.
const FINDINGS: [(&str, &[(&str, Expected)]); 5] = [
    (
        "canonical-raft",
        &[
            ("heartbeat-commit-0.15.json", LOST),
            ("heartbeat-commit-pre-vote-0.15.json --set pre_vote=true", LOST),
            ("pre-vote-stall-0.15.json --set pre_vote=true", Stall),
            ("rival-removals-0.15.json --node-count 4", LOST),
            (
                "rollback-0.15.json --set snapshot_entries=4 --set trailing_entries=2",
                Invalid(""),
            ),
            ("self-removal.json", Stall),
            ("stale-configuration-0.15.json", LOST),
            ("truncation-0.15.json", Crash),
            // These bugs were fixed before 0.15.0.
            ("old-term-0.13.json --set pre_vote=true", Passes),
            ("removed-leader-0.11.2.json", Passes),
        ],
    ),
    (
        "etcd-raft",
        &[
            ("lease-transfer.json --set reads=lease", STALE),
            ("lease-transfer.json", Passes),
            ("leave-joint-twice.json --node-count 4 --set joint=true", Crash),
            ("removed-leader.json --set step_down=false", Stall),
        ],
    ),
    (
        "hashicorp",
        &[
            ("compacted-predecessor.json", Stall),
            (
                "lost-write.json --node-count 5 --set append_entries=1 --set trailing_entries=3",
                LOST,
            ),
            ("snapshot-loop.json", Stall),
            ("verify-leader.json --set reads=verify", STALE),
            ("verify-leader.json", Passes),
        ],
    ),
    (
        "omnipaxos",
        &[
            ("delta-snapshot.json --set snapshots=true", Invalid("")),
            ("delta-snapshot-state.json --set snapshots=true", Invalid("")),
        ],
    ),
    (
        "pysyncobj",
        &[
            ("commit-without-check.json --set snapshot_entries=5000", LOST),
            ("forgotten-member.json", Stall),
            ("restart-after-dump.json --set snapshot_entries=5000", Invalid("")),
            (
                "two-rejections.json --set snapshot_entries=5000 --set batch_bytes=100",
                Stall,
            ),
            ("two-removals.json", Invalid("")),
        ],
    ),
];

enum Use {
    /// A file in `harness/tests` that plays the step file, and a text with which it names that file.
    PlayedBy(&'static str, &'static str),
    Exempt(&'static str),
}
use Use::{Exempt, PlayedBy};

const OTHER_VERSION: Use = Exempt("needs version 0.22.1 of the library, and Debian 12 has 0.15.0");

/// All other step files. A path may be the beginning of several paths.
const ELSEWHERE: &[(&str, Use)] = &[
    (
        "cluster/systems/etcd/steps/defragment-3.5.1.json",
        Exempt("needs etcd 3.5.1, and Debian 12 has 3.4.23"),
    ),
    (
        "cluster/systems/nats/steps/catch-up-2.15.1.json",
        Exempt("needs NATS 2.15.1, and Debian 12 has 2.9.10"),
    ),
    (
        "cluster/systems/nats/steps/conditional-put-2.9.10.json",
        PlayedBy("systems/nats.rs", "conditional-put-2.9.10.json"),
    ),
    (
        "cluster/systems/nats/steps/refused-votes-2.9.10.json",
        PlayedBy("systems/nats.rs", "refused-votes-2.9.10.json"),
    ),
    (
        "cluster/systems/nats/steps/uncommitted-write-2.9.10.json",
        PlayedBy("systems/nats.rs", "uncommitted-write-2.9.10.json"),
    ),
    (
        "cluster/systems/canonical-raft/steps/own-snapshot-0.22.json",
        OTHER_VERSION,
    ),
    (
        "cluster/systems/canonical-raft/steps/truncation-0.22.json",
        OTHER_VERSION,
    ),
    (
        "cluster/systems/canonical-raft/steps/last-voter-0.22.json",
        OTHER_VERSION,
    ),
    (
        "cluster/systems/canonical-raft/steps/pre-vote-stall-0.22.json",
        OTHER_VERSION,
    ),
    (
        "cluster/systems/canonical-raft/steps/rival-removals-0.22.json",
        OTHER_VERSION,
    ),
    (
        "cluster/systems/paxos/scenarios/q1-two-ballots.json",
        PlayedBy("timed/scenarios.rs", "q1-two-ballots"),
    ),
    (
        "cluster/systems/paxos/scenarios/q3-proposal-of-the-dead.json",
        PlayedBy("timed/scenarios.rs", "q3-proposal-of-the-dead"),
    ),
    (
        "cluster/systems/paxos/scenarios/q8-older-proposal.json",
        PlayedBy("timed/scenarios.rs", "q8-older-proposal"),
    ),
    (
        "docs/examples/accept-below-promise.json",
        PlayedBy("descriptors/chosen.rs", "accept-below-promise.json"),
    ),
    (
        "docs/examples/longest-log.json",
        PlayedBy("stepped/logs.rs", "longest-log.json"),
    ),
    (
        "harness/tests/program/descriptors/grpc/refusal.json",
        PlayedBy("descriptors/grpc.rs", "refusal.json"),
    ),
    (
        "harness/tests/program/stepped/replays/steps.json",
        PlayedBy("stepped/replays.rs", "replays/steps.json"),
    ),
    (
        "harness/tests/program/stepped/replays/without-reliability.json",
        PlayedBy("stepped/replays.rs", "without-reliability.json"),
    ),
    (
        "harness/tests/program/stepped/replays/minority-commit.json",
        PlayedBy("stepped/replays.rs", "minority-commit.json"),
    ),
    (
        "harness/tests/program/stepped/stories/needless-crash.json",
        PlayedBy("stepped/stories.rs", "needless-crash.json"),
    ),
    (
        "harness/tests/subjects/raft/steps/",
        PlayedBy("stepped/step_files.rs", "subjects/raft/steps"),
    ),
    (
        "nemesis/steps/benchmark/cost/",
        Exempt("has no finding, and only measures the cost of a round"),
    ),
];

/// Adds the paths of the step files below a directory, relative to the repository.
fn collect(directory: &Path, files: &mut BTreeSet<String>) {
    for entry in fs::read_dir(directory).unwrap().map(Result::unwrap) {
        let (path, name) = (entry.path(), entry.file_name().into_string().unwrap());
        let is_generated =
            name.starts_with('.') || ["target", "store", "node_modules"].contains(&name.as_str());
        if entry.file_type().unwrap().is_dir() && !is_generated {
            collect(&path, files);
        } else if name.ends_with(".json") && name != "trace.json" {
            let json: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap_or_default();
            if json["steps"][0]["do"].is_string() {
                files.insert(path.strip_prefix(ROOT).unwrap().display().to_string());
            }
        }
    }
}

#[test]
fn every_step_file_is_readable_and_has_an_expected_result_or_a_reason() {
    let mut files = BTreeSet::new();
    for directory in ["checker", "cluster", "docs", "harness", "nemesis", "results"] {
        collect(&Path::new(ROOT).join(directory), &mut files);
    }
    let read = |path: &str| fs::read_to_string(format!("{ROOT}/{path}")).unwrap();
    for file in &files {
        steps::StepFile::from_json(&read(file)).expect(file);
    }
    let mut known = Vec::new();
    for (system, cases) in FINDINGS {
        let names = cases.iter().map(|(case, _)| case.split(' ').next().unwrap());
        known.extend(names.map(|name| format!("cluster/systems/{system}/steps/{name}")));
    }
    for &(path, ref usage) in ELSEWHERE {
        match usage {
            PlayedBy(test, name) => {
                let source = read(&format!("harness/tests/program/{test}"));
                assert!(source.contains(name), "{test} no longer plays {path}");
            }
            Exempt(reason) => println!("{path} {reason}"),
        }
        known.push(path.to_owned());
    }
    for path in &known {
        assert!(files.iter().any(|it| it.starts_with(path)), "restore {path}");
    }
    files.retain(|file| !known.iter().any(|path| file.starts_with(path)));
    assert!(
        files.is_empty(),
        "add these files to FINDINGS or ELSEWHERE: {files:#?}"
    );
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

/// The files of a system with their options, as they follow `--schedule`.
pub fn schedules(system: &str) -> impl Iterator<Item = String> {
    cases(system).map(|(schedule, _)| schedule)
}

fn cases(system: &str) -> impl Iterator<Item = (String, Expected)> {
    let (system, cases) = FINDINGS.into_iter().find(|it| it.0 == system).unwrap();
    let with_path =
        move |&(case, expected)| (format!("{ROOT}/cluster/systems/{system}/steps/{case}"), expected);
    cases.iter().map(with_path)
}

/// The order of a library's threads can make a replay differ, so a finding gets three tries.
fn assert_replays(place: &Place, system: &str, test: &str) {
    for (schedule, expected) in cases(system) {
        let (code, failure, problem) = match expected {
            Passes => (0, None, ""),
            Invalid(problem) => (1, None, problem),
            Stall => (2, Some("stall"), "a connected quorum makes no progress"),
            Crash => (2, Some("crash"), ""),
        };
        let command = format!("{test} --no-shrink --schedule {schedule}");
        let recurs = |_| place.run(&Vec::from_iter(command.split(' '))).status.code() == Some(code);
        if code == 0 || !(0..2).any(recurs) {
            place.expect(code, &command);
        }
        let results = place.results();
        assert_eq!(results["failure"].as_str(), failure, "{schedule}");
        let steps = &results["steps"];
        let has_finding = steps["is_violation"] == true
            || steps["progress_check"]["is_stall"] == true
            || steps["disagreement"].is_object()
            || steps["exit"].is_object();
        assert_eq!(has_finding, code != 0, "{schedule}");
        if code != 0 {
            assert_first_screen(&place.expect(0, "export issue latest"), problem);
        }
    }
}

#[test]
#[ignore = "needs namespaces, Canonical's raft"]
fn soak_the_findings_in_canonical_raft_replay() {
    require(&[NAMESPACES, CANONICAL_RAFT]);
    let place = Place::new();
    assert_replays(&place, "canonical-raft", &subject(&place, "canonical-raft"));
}

#[test]
#[ignore = "needs namespaces, Go, etcd's raft"]
fn soak_the_findings_in_the_raft_of_etcd_replay() {
    require(&[NAMESPACES, GO, ETCD_RAFT]);
    let place = Place::new();
    assert_replays(&place, "etcd-raft", &subject(&place, "etcd-raft"));
}

#[test]
#[ignore = "needs namespaces, Go, hashicorp/raft"]
fn soak_the_findings_in_hashicorp_raft_replay() {
    require(&[NAMESPACES, GO, HASHICORP_RAFT]);
    let place = Place::new();
    let test = subject(&place, "hashicorp").replace("hashicorp.toml", "operated.toml");
    assert_replays(&place, "hashicorp", &test);
}

#[test]
#[ignore = "needs namespaces, the OmniPaxos example"]
fn soak_the_findings_in_omnipaxos_replay() {
    require(&[NAMESPACES, OMNIPAXOS]);
    assert_replays(&Place::new(), "omnipaxos", "test omnipaxos");
}

#[test]
#[ignore = "needs namespaces, Python, PySyncObj"]
fn soak_the_findings_in_pysyncobj_replay() {
    require(&[NAMESPACES, PYTHON, PYSYNCOBJ]);
    let test = format!("test pysyncobj --set lib={}", python_packages().display());
    assert_replays(&Place::new(), "pysyncobj", &test);
}

#[test]
#[ignore = "needs namespaces, Go"]
fn soak_each_proof_of_a_planted_bug_fails_only_with_that_bug() {
    require(&[NAMESPACES, GO]);
    let place = Place::new();
    let test = subject(&place, "raft").replace("raft.toml", "operated.toml");
    for file in fs::read_dir(format!("{ROOT}/harness/tests/subjects/raft/steps")).unwrap() {
        let file = file.unwrap().path();
        let correct = format!("{test} --no-shrink --schedule {}", file.display());
        let faulty = format!("{correct} --set bug={}", file.file_stem().unwrap().display());
        let (code, results) = place.run_test(&Vec::from_iter(faulty.split(' ')));
        assert!(code == Some(1) || results["failure"].is_string(), "{faulty}");
        place.expect(0, &correct);
    }
}

/// Stored step files depend on these numbers. If they have to change, add a [`steps::Timing`].
#[test]
#[ignore = "needs namespaces, Python"]
fn a_real_node_gets_a_fixed_number_of_ticks_in_a_long_wait() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    place.write("ticks.py", include_str!("replays/ticks.py"));
    let system = place.write("ticks.toml", include_str!("replays/ticks.toml"));
    let read = serde_json::json!({"do": "call", "node": "n1", "f": "read", "key": 1});
    let wait = serde_json::json!({"do": "wait", "node": "n1", "limit_ms": 10_000});
    let counts = ["punctual", "slack"].map(|timing| {
        let file = serde_json::json!({"starts_cold": true, "conditions": {"timing": timing}, "steps": [read, wait, read]});
        let file = place.write("ticks.json", &file.to_string());
        place.expect(0, &format!("test {system} --schedule {file}"));
        place.results()["steps"]["steps"][2]["log"][0]["text"].clone()
    });
    assert_eq!(counts, ["68 ticks", "67 ticks"]);
}
