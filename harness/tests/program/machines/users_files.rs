//! The user's files are safe on every machine.

use super::containers::{expect, prepared};
use super::same_network::{STEPPED, TIMED};
use crate::place::Place;
use crate::stepped::resets::{shell, system};
use tempfile::TempDir;
use test_support::{GO, require};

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
    let paxos = include_str!("../../../../cluster/systems/paxos.toml");
    let wrapper = r#"command = ["sh", "-ec", 'cd {dir}; . ./script; exec "$@"', "sh", "#;
    place.write("system.toml", &paxos.replacen("command = [", wrapper, 1));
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

#[test]
#[ignore = "needs root, namespaces, Python"]
fn doctor_leaves_no_state_beside_the_program_or_names_it() {
    let place = prepared();
    system(&place, "echo value >>values.json", "");
    expect(&place, "open", 0, "./harness doctor system.toml");
    shell(&place, "test ! -e values.json");
    let text = expect(&place, "docker", 0, "./harness doctor system.toml");
    assert!(
        text.contains("have changed 1 file outside {data}") && text.contains("/values.json"),
        "{text}"
    );
}

/// Checks that the nodes get no steps in Docker until `fix` has followed the advice.
fn follow_remedy(place: &Place, script: &str, advice: &str, fix: &str) {
    let test = format!("./harness {} {STEPPED}", system(place, script, ""));
    let text = expect(place, "docker", 255, &test);
    assert!(text.contains(advice), "{text}");
    shell(place, fix);
    expect(place, "docker", 0, &test);
}

#[test]
#[ignore = "needs root, namespaces, Python"]
fn the_remedy_for_a_log_beside_the_program_works() {
    follow_remedy(
        &prepared(),
        "echo started >>node.log",
        "a symbolic link into /tmp",
        "ln -s /tmp/node.log",
    );
}

#[test]
#[ignore = "needs root, namespaces, Python, Go, npm"]
fn soak_the_remedies_for_go_run_and_npm_start_work() {
    require(&[GO]);
    let place = prepared();
    shell(
        &place,
        r#"rm *.c *.go; echo 'module server' >go.mod; echo 'package main; func main() {}' >main.go"#,
    );
    expect(&place, "docker", 0, "go run .");
    let build = r#"build = "go build -o server .""#;
    follow_remedy(
        &place,
        "go run .",
        build,
        &format!("sed -i '1i {build}' system.toml; sed -i 's|go run .|./server|' node.sh"),
    );
    place.write("package.json", r#"{"scripts": {"start": "env"}}"#);
    let variable = r#"env = { npm_config_cache = "/tmp/npm" }"#;
    let fix = format!(r"sed -i '/^\[node]/a {variable}' system.toml");
    follow_remedy(
        &place,
        r#"exec npm --no-update-notifier start -- "$@""#,
        variable,
        &fix,
    );
}
