//! The user's files are safe on every machine.

use super::containers::{expect, prepared};
use super::same_network::{STEPPED, TIMED};
use crate::place::Place;
use crate::stepped::resets::{assert_no_obstacle, hook, shell, system};
use tempfile::TempDir;
use test_support::{FUSE, GO, require};

/// Directories with the same name and the file `state`, in `/tmp`, `/dev/shm` and `/var/tmp`. The file `name` has that name.
struct UsersFiles([TempDir; 3]);

impl UsersFiles {
    fn new(place: &Place) -> UsersFiles {
        let name = format!("mine{}", place.directory.path().file_name().unwrap().display());
        place.write("name", &name);
        UsersFiles(["/tmp", "/dev/shm", "/var/tmp"].map(|top| {
            let dir = tempfile::Builder::new()
                .prefix(&name)
                .rand_bytes(0)
                .tempdir_in(top)
                .unwrap();
            shell(
                place,
                &format!("cd {top}/{name} && echo mine >state && chown -R 65534:65534 ."),
            );
            dir
        }))
    }

    #[track_caller]
    fn assert_unchanged(&self) {
        for dir in self.0.iter().map(TempDir::path) {
            assert_eq!(std::fs::read_to_string(dir.join("state")).unwrap(), "mine\n");
            assert_eq!(dir.read_dir().unwrap().count(), 1);
        }
    }
}

#[test]
#[ignore = "needs root, namespaces, Python"]
fn temporary_directories_are_private_in_every_phase() {
    let place = prepared();
    let files = UsersFiles::new(&place);
    shell(&place, "ln -s /tmp/$(cat name) shortcut");
    let test = system(
        &place,
        "[ -e /tmp/$(cat name)/link ] || python3 -S temporary.py",
        "",
    );
    for (machine, command) in [
        ("open", format!("{test} {STEPPED}")),
        ("podman", format!("{test} {STEPPED}")),
        (
            "no-tun,no-namespaces,no-openat2,no-pidfd",
            format!("{test} {STEPPED}"),
        ),
        ("ubuntu", format!("{test} {TIMED}")),
        ("docker", "doctor system.toml".to_owned()),
    ] {
        let text = expect(&place, machine, 0, &format!("./harness {command}"));
        assert!(!text.contains("without the tracer"), "{text}");
        files.assert_unchanged();
    }
}

#[test]
#[ignore = "needs root, namespaces, Python"]
fn without_a_tracer_a_node_is_stopped_before_it_changes_an_older_file_in_tmp() {
    let place = prepared();
    let files = UsersFiles::new(&place);
    place.write("system.toml", &paxos_with_script(". ./script"));
    let test = "test system.toml --node-count 3";
    let machine = "no-tun,no-namespaces,no-ptrace";
    place.write("script", "file=$(mktemp -p /tmp); echo new >$file; rm $file");
    expect(&place, machine, 0, &format!("./harness {test} {TIMED}"));
    place.write("script", "echo new >/tmp/$(cat name).new");
    expect(&place, machine, 0, "./harness doctor system.toml");
    shell(&place, "test ! -e /tmp/$(cat name).new");
    place.write("script", "echo new >/tmp/$(cat name)/state || true");
    for command in [format!("{test} {TIMED}"), "doctor system.toml".to_owned()] {
        let text = expect(&place, machine, 255, &format!("./harness {command}"));
        assert!(text.contains("/state, and was stopped"), "{text}");
        files.assert_unchanged();
    }
}

#[test]
#[ignore = "needs root, namespaces, Python"]
fn the_view_follows_the_right_process_in_a_container_or_holds_its_call() {
    let place = prepared();
    let files = UsersFiles::new(&place);
    let test = system(
        &place,
        "cd /var/tmp/$(cat name); echo new >state; cd $DATA; echo new >own",
        "",
    );
    let test = format!("./harness {test} {STEPPED}");
    for machine in ["docker-manual", "podman-manual", "podman"] {
        expect(&place, machine, 0, &test);
        files.assert_unchanged();
    }
    let text = expect(&place, "own-pids,no-sysctl,no-pidfd", 255, &test);
    assert!(text.contains("cannot tell which file"), "{text}");
    files.assert_unchanged();
}

/// The names, times and contents of the files in `mine`.
const LISTING: &str = "ls -lRi --full-time mine; grep -r . mine | sort";

const CREATE: &str = "mkdir -p mine/tree/a/b/c/d/e/f mine/tree/a/g/h/i/j/k; touch mine/lock
    for file in journal log removed tree/a/b/c/d/e/f/deep; do echo old >mine/$file; done";

/// Fails if it finds a trace of an earlier cluster, or does not see its own changes.
const CHANGE: &str = r#"if [ $NODE = n1 ] && mkdir $DATA/started; then
        [ $(cat mine/journal) = old ]; echo new >>mine/journal; grep -q new mine/journal
        cp mine/lock $DATA; python3 -S -c 'import shutil; shutil.rmtree("mine/tree/a/g")'
        echo new >mine/log; rm -r mine/removed mine/tree; mkdir mine/fresh; echo new >mine/fresh/state
        [ "$(echo mine/*)" = "mine/fresh mine/journal mine/lock mine/log" ]
        echo new >/var/tmp/$(cat name)/state
    fi"#;

/// No text of the descriptor names the files that this changes.
const HOOK: &str = r#"grep -q new mine/fresh/state; rm /tmp/`cat name`/state; P=/dev/shm/; rm $P$(cat name)/stat[[:alpha:]]"#;

#[test]
#[ignore = "needs root, namespaces, Python"]
fn no_phase_on_any_machine_changes_a_file_and_the_run_keeps_what_was_written() {
    let place = prepared();
    let files = UsersFiles::new(&place);
    shell(&place, CREATE);
    place.write("hook.sh", HOOK);
    let test = system(&place, CHANGE, &hook("ready", "command", "sh -e hook.sh"));
    expect(&place, "open", 0, "true");
    let before = shell(&place, LISTING);
    let both_phases =
        "--nemesis partition --steps on --time-limit 5m --round-limit 2 --op-limit 5 --evidence off";
    for (machine, command) in [
        ("open", "doctor system.toml".to_owned()),
        ("docker", "doctor system.toml".to_owned()),
        ("open", format!("{test} {both_phases}")),
        ("docker", format!("{test} {both_phases}")),
        ("docker-manual", format!("{test} {TIMED}")),
        ("podman", format!("{test} {TIMED}")),
    ] {
        let text = expect(&place, machine, 0, &format!("./harness {command}"));
        assert_eq!(shell(&place, LISTING), before, "{machine} {command}");
        files.assert_unchanged();
        assert_no_obstacle(&text);
        if command.starts_with("test") {
            assert!(text.contains("mine/fresh/state and 3 other files"), "{text}");
            let kept = |name| place.read(&format!("files{}/mine/{name}", place.directory.path().display()));
            assert_eq!(["journal.appended", "log", "fresh/state"].map(kept), ["new\n"; 3]);
        }
    }
}

#[test]
#[ignore = "needs root, namespaces, FUSE, Python"]
fn clock_and_disk_faults_work_in_the_private_view() {
    require(&[FUSE]);
    let place = prepared();
    let files = UsersFiles::new(&place);
    shell(&place, CREATE);
    let (test, before) = (system(&place, CHANGE, ""), shell(&place, LISTING));
    // With all forms of `kill`, the run would begin with seconds of crash points and no other fault.
    let faults = "--nemesis clock,disk,kill:one+all --nemesis-interval 0.3 --steps off --seed 1";
    place.expect(
        0,
        &format!("{test} {faults} --rate 20 --op-limit 80 --evidence off"),
    );
    let results = place.results();
    for kind in ["clock", "disk"] {
        let mut faults = results["faults"].as_array().unwrap().iter();
        let has_begun = faults.any(|fault| fault["kind"] == kind && fault["started_s"].is_number());
        assert!(has_begun, "{kind}: {}", results["faults"]);
    }
    let doctor = test.replacen("test", "doctor", 1);
    place.expect(0, &format!("{doctor} --with clock,disk"));
    assert_eq!(shell(&place, LISTING), before);
    files.assert_unchanged();
}

#[test]
#[ignore = "needs root, namespaces, Python"]
fn the_programs_of_a_cluster_share_their_locks() {
    let place = prepared();
    shell(&place, CREATE);
    let script =
        "[ $NODE != n1 ] || { exec 7<mine/tree 8<mine/lock 9>>mine/journal; flock 7; flock 8; flock 9; }";
    let is_locked = "touch mine/tree/new; for it in tree lock journal; do if flock -n mine/$it true; then exit 1; fi; done";
    let test = system(&place, script, &hook("ready", "command", is_locked));
    for machine in ["open", "docker"] {
        expect(&place, machine, 0, &format!("./harness {test} {TIMED}"));
    }
}

#[test]
#[ignore = "needs root, namespaces, Python"]
fn a_copy_gives_a_program_no_further_rights() {
    let place = prepared();
    let script = "for file in /etc/passwd /etc/new; do if echo >>$file || rm $file || mkdir $file; then exit 1; fi; done 2>/dev/null";
    let test = system(&place, script, "");
    for machine in ["open", "docker"] {
        let text = expect(&place, machine, 0, &format!("./harness {test} {STEPPED}"));
        assert!(!text.contains("only with namespaces"), "{text}");
    }
}

#[test]
#[ignore = "needs root, namespaces, Python"]
fn without_a_view_a_change_is_stopped_and_the_named_key_allows_it() {
    let place = prepared();
    place.write(
        "system.toml",
        &paxos_with_script("echo started >>node.log || true"),
    );
    let machine = "no-tun,no-namespaces,no-ptrace";
    let test = format!("./harness test system.toml --node-count 3 {TIMED}");
    let text = expect(&place, machine, 255, &test);
    assert!(
        text.contains("/node.log, and was stopped") && text.contains("`real_files = true`"),
        "{text}"
    );
    shell(
        &place,
        "test ! -e node.log; sed -i '1i real_files = true' system.toml",
    );
    for machine in [machine, "docker", "open"] {
        expect(&place, machine, 0, &test);
        shell(&place, "rm node.log");
    }
}

/// The built-in Paxos, each of whose nodes first runs a script in the descriptor's directory.
pub fn paxos_with_script(script: &str) -> String {
    let paxos = include_str!("../../../../cluster/systems/paxos.toml");
    let wrapper = format!(r#"command = ["sh", "-ec", 'cd {{dir}}; {script}; exec "$@"', "sh", "#);
    paxos.replacen("command = [", &wrapper, 1)
}

#[test]
fn timed_faults_leave_a_log_beside_the_descriptor_as_it_was() {
    let place = Place::new();
    let log = place.write("node.log", "old\n");
    place.write(".env", "PASSWORD=made-up\n");
    let script = "echo {node} >>node.log; [ {node} != n1 ] || sed -i.bak s/PASSWORD/TOKEN/ .env; true";
    let descriptor = place.write("system.toml", &paxos_with_script(script));
    let text = place.expect_words(0, &format!("test {descriptor} --node-count 3 {TIMED}"));
    assert!(text.contains("node.log. Your files are unchanged"), "{text}");
    assert_eq!(std::fs::read_to_string(&log).unwrap(), "old\n");
    assert_eq!(place.read(&format!("files{log}.appended")).lines().count(), 3);
    assert_eq!(
        shell(&place, "cat .env; ! grep -rl made-up store"),
        "PASSWORD=made-up\n"
    );
}

#[test]
#[ignore = "needs root, namespaces, Python, Go, npm"]
fn soak_go_run_and_npm_start_are_stepped_without_namespaces() {
    require(&[GO]);
    let place = prepared();
    shell(
        &place,
        r#"rm *.c *.go; echo 'module server' >go.mod; echo 'package main; func main() {}' >main.go"#,
    );
    expect(&place, "docker", 0, "go run .");
    place.write("package.json", r#"{"scripts": {"start": "env"}}"#);
    for script in ["go run .", r#"exec npm --no-update-notifier start -- "$@""#] {
        let test = format!("./harness {} {STEPPED}", system(&place, script, ""));
        expect(&place, "docker", 0, &test);
    }
}
