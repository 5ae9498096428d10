//! A real container engine: rootless Podman, which `containers/podman.sh` starts.

use super::containers::{ENGINE, ENGINE_WITH_DEVICES, command, expect, prepared, with_subjects};
use super::same_network::{STEPPED, TIMED};
use crate::place::{err, out};
use crate::stepped::resets::{shell, system};
use test_support::{ETCD, NODE, PODMAN, REDIS, require};

/// Runs a command, and exits with 99 if that has changed a file in `/tmp`, in `/var/tmp` or beside the program.
const KEEP_FILES: &str = r#"MINE=$(basename $PWD).mine; echo $MINE >name
for dir in /tmp /var/tmp; do echo mine >$dir/$MINE; done
sums() { find /tmp/$MINE /var/tmp/$MINE . -name store -prune -o -name __pycache__ -prune -o -type f -exec cksum {} + | sort; }
before=$(sums); "$@"; code=$?
[ "$(sums)" = "$before" ] || code=99
rm /tmp/$MINE /var/tmp/$MINE; exit $code"#;

const SUBJECTS: [&str; 12] = [
    "paxos",
    "paxos.toml",
    "raft.toml",
    "c/paxos.toml",
    "c/localhost.toml",
    "go/paxos.toml",
    "grpc/paxos.toml",
    "java/paxos.toml",
    "lease/paxos.toml",
    "multipaxos/multipaxos.toml",
    "raft/raft.toml",
    "raft/operated.toml",
];

#[test]
#[ignore = "needs root, namespaces, Python, Podman"]
fn soak_podman_finds_bugs_and_protects_files_with_and_without_devices() {
    require(&[PODMAN]);
    let place = prepared();
    place.write("keep-files.sh", KEEP_FILES);
    for (machine, network) in [(ENGINE, "proxy"), (ENGINE_WITH_DEVICES, "switch")] {
        expect(
            &place,
            machine,
            1,
            "./harness test raft.toml --schedule longest-log.json",
        );
        for (mode, directories) in [(STEPPED, "/tmp /var/tmp ."), (TIMED, "/tmp")] {
            let script = format!(
                "test $(uname -n) = $NODE; for dir in {directories}; do echo new >$dir/$(cat name); done"
            );
            let test = system(&place, &script, "");
            expect(
                &place,
                machine,
                0,
                &format!("sh keep-files.sh ./harness {test} {mode}"),
            );
            assert_eq!(place.results()["run"]["environment"]["network"], network);
        }
    }
}

#[test]
#[ignore = "needs root, namespaces, Python, Podman, etcd, Redis"]
fn soak_the_built_in_etcd_and_redis_run_in_podman() {
    require(&[PODMAN, ETCD, REDIS]);
    let place = prepared();
    // Redis may lose writes in a partition.
    for test in [
        "etcd --nemesis partition,kill,packet --time-limit 30",
        "redis --nemesis none --time-limit 5",
    ] {
        expect(
            &place,
            ENGINE,
            0,
            &format!("./harness test {test} --rate 100 --evidence relaxed"),
        );
    }
}

/// Prints a table of the verdicts.
#[test]
#[ignore = "needs root, namespaces, Python, Podman, Go, Java, grpcio, Node"]
fn soak_correct_subjects_are_valid_on_every_machine() {
    require(&[PODMAN, NODE]);
    let place = with_subjects();
    place.write("keep-files.sh", KEEP_FILES);
    let repair = "(last_term, last_index) >= (self.term_at(-1), self.last_index)";
    shell(
        &place,
        &format!("sed -i 's/up_to_date = .*/up_to_date = {repair}/' raft.py"),
    );
    let mut failures = String::new();
    println!("| subject | switch | Ubuntu's rules | Podman |");
    for subject in SUBJECTS {
        let verdicts = ["open", "ubuntu", ENGINE].map(|machine| {
            let options =
                "--nemesis partition --steps on --round-limit 5 --jobs 1 --time-limit 30 --rate 100";
            let test = format!("sh keep-files.sh ./harness test {subject} {options}");
            let output = command(&place, machine, &test).output().unwrap();
            let results = place.results();
            if !output.status.success() || results["stepped_rounds"].is_null() {
                failures += &format!(
                    "{subject} on {machine}: {}\n{}{}",
                    output.status,
                    out(&output),
                    err(&output)
                );
            }
            results["verdict"].as_str().unwrap().to_uppercase()
        });
        println!("| {subject} | {} |", verdicts.join(" | "));
    }
    assert!(failures.is_empty(), "{failures}");
}
