//! Runs that end early: kill -9, Ctrl-C, SIGTERM, a full disk.

use crate::place::{
    HARNESS, LIGHT, Place, err, out, processes_of, wait_for_a_node, wait_for_operations, wait_until,
};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::fs;
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, Command, Output, Stdio};
use test_support::{NAMESPACES, require};

/// Starts a long run, and waits until clients have recorded operations.
fn start_run(place: &Place, more: &[&str]) -> Child {
    let mut command = place.command(&[
        "test",
        "--time-limit",
        "60",
        "--nemesis",
        "partition,kill",
        "--steps",
        "off",
        "--rate",
        LIGHT,
    ]);
    let child = command
        .args(more)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn();
    wait_for_operations(place);
    child.unwrap()
}

fn signal(child: &Child, signal: Signal) {
    kill(Pid::from_raw(child.id() as i32), signal).unwrap();
}

#[test]
fn kill_9_of_the_harness_leaves_no_process_and_a_history_that_can_be_checked() {
    let place = Place::new();
    let mut child = start_run(&place, &[]);
    wait_for_a_node(&place);
    child.kill().unwrap();
    assert_eq!(child.wait().unwrap().signal(), Some(9));
    wait_until("the end of all processes", || processes_of(&place).is_empty());
    // Without final reads, a run is not valid.
    let checked = place.run(&["check", "latest"]);
    let text = out(&checked);
    assert_eq!(checked.status.code(), Some(2), "{text}{}", err(&checked));
    assert!(
        text.contains("The run was cut off after ")
            && text.contains(" of 60 s, before healing and final reads."),
        "{text}"
    );
    assert!(place.read("report.html").contains("The run was cut off after "));
    let streamed = place.run(&["check", "latest", "--stream"]);
    assert_eq!(streamed.status.code(), Some(2), "{}", out(&streamed));
    for again in [&["show", "latest"][..], &["list", "runs"]] {
        let text = out(&place.run(again));
        assert!(
            text.contains("UNKNOWN") && text.contains("The run was cut off after "),
            "{text}"
        );
    }
}

#[test]
fn a_check_of_a_run_in_progress_is_unknown_and_writes_no_files() {
    let place = Place::new();
    let mut child = start_run(&place, &[]);
    let checked = place.run(&["check", "current"]);
    let text = out(&checked);
    assert_eq!(checked.status.code(), Some(2), "{text}{}", err(&checked));
    assert!(text.contains("The run was still in progress after "), "{text}");
    assert!(!place.store().join("current/results.json").exists());
    child.kill().unwrap();
    child.wait().unwrap();
}

#[test]
fn ctrl_c_ends_a_run_with_a_verdict_and_a_report() {
    let place = Place::new();
    let child = start_run(&place, &["--evidence=off"]);
    signal(&child, Signal::SIGINT);
    let output = child.wait_with_output().unwrap();
    let text = out(&output);
    assert_eq!(output.status.code(), Some(0), "{text}{}", err(&output));
    assert!(
        text.contains(" VALID ") && text.contains(": stopped by Ctrl-C."),
        "{text}"
    );
    assert!(place.read("report.html").contains("stopped by Ctrl-C"));
    assert_eq!(processes_of(&place), Vec::<String>::new());
}

#[test]
fn sigterm_ends_a_run_with_143() {
    let place = Place::new();
    let child = start_run(&place, &[]);
    signal(&child, Signal::SIGTERM);
    let output = child.wait_with_output().unwrap();
    assert_eq!(
        output.status.code(),
        Some(143),
        "{}{}",
        out(&output),
        err(&output)
    );
}

/// Runs a shell script. `$1` is a directory on a separate file system of this size, and `$2` is the harness.
fn on_a_small_disk(place: &Place, size: &str, script: &str) -> Output {
    let small = place.directory.path().join("small");
    fs::create_dir(&small).unwrap();
    // The shell has its own mount namespace.
    let script = format!("mount -t tmpfs -o size={size} none \"$1\" && {{ {script}\n}}");
    Command::new("unshare")
        .args(["--user", "--map-root-user", "--mount", "sh", "-c", &script, "sh"])
        .args([small.as_os_str(), HARNESS.as_ref()])
        .output()
        .unwrap()
}

#[test]
#[ignore = "needs namespaces"]
fn a_full_disk_ends_a_run_with_a_verdict_on_the_recorded_prefix() {
    require(&[NAMESPACES]);
    let place = Place::new();
    let script = r#""$2" test -q --time-limit 3m --nemesis none --store "$1/store"; code=$?
        "$2" check latest --store "$1/store"; echo "checked $?"; exit $code"#;
    let output = on_a_small_disk(&place, "600k", script);
    let (text, errors) = (out(&output), err(&output));
    assert_eq!(output.status.code(), Some(2), "{text}{errors}");
    assert!(
        errors.contains("history.jsonl is incomplete: No space left on device"),
        "{errors}"
    );
    let sentences = text.matches("UNKNOWN  The run was cut off after ").count();
    assert_eq!(sentences, 2, "the run's own and that of the check: {text}");
    assert!(text.contains("checked 2"), "{text}{errors}");
}

#[test]
#[ignore = "needs namespaces"]
fn a_run_in_a_read_only_or_full_store_can_be_checked() {
    require(&[NAMESPACES]);
    let place = Place::new();
    // The checks cannot replace the files of the run.
    let script = r#""$2" test -q --op-limit 50 --rate 50 --evidence off --nemesis none --store "$1/store"
        run=$(readlink -f "$1/store/latest"); sum=$(cat "$run"/*.json* "$run"/report.html | sha256sum)
        mount -o remount,ro "$1"
        "$2" check latest --store "$1/store"; echo "read-only $?"
        mount -o remount,rw "$1"; head -c 30m /dev/zero > "$1/full" 2>/dev/null
        "$2" check latest --store "$1/store"; echo "full $?"
        [ "$sum" = "$(cat "$run"/*.json* "$run"/report.html | sha256sum)" ] && echo unchanged"#;
    let output = on_a_small_disk(&place, "20m", script);
    let (text, errors) = (out(&output), err(&output));
    assert_eq!(text.matches(" VALID  All ").count(), 3, "{text}{errors}");
    for words in ["read-only 0", "full 0", "unchanged"] {
        assert!(text.contains(words), "{words}: {text}{errors}");
    }
    assert_eq!(
        errors.matches("note: the verdict could not be saved: ").count(),
        2,
        "{errors}"
    );
    assert!(
        errors.contains("Read-only file system") && errors.contains("No space left on device"),
        "{errors}"
    );
    assert_eq!(
        text.matches("report.html").count(),
        1,
        "only the run's own names a page: {text}"
    );
}
