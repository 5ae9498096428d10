//! The sandbox as seen from outside: cleanup, exit codes, signals and prerequisites.

use crate::suite::{eventually, tests};
use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, geteuid};
use std::io::{BufRead, BufReader};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};

tests![
    the_exit_code_of_the_inside_process_is_passed_on,
    the_inside_process_has_pid_1_and_uid_0,
    a_handled_signal_is_forwarded_and_the_exit_awaited,
    an_unhandled_signal_ends_both_processes,
    a_killed_inside_process_gives_exit_code_137,
    after_kill_9_of_the_harness_nothing_is_left,
    nodes_blocked_on_their_disks_die_with_the_harness: [FUSE],
    a_process_with_threads_cannot_enter,
    the_probe_finds_all_sandbox_capabilities: [FUSE],
    clock_faults_are_probed_separately,
    an_inaccessible_tun_device_is_reported_with_a_remedy: [ROOT_USER],
    an_inaccessible_fuse_device_disables_only_disks: [FUSE, ROOT_USER],
    the_tests_also_pass_for_an_unprivileged_user: [FUSE, ROOT_USER],
];

fn sandbox_helper(arguments: &[&str]) -> Command {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command
        .arg("sandbox_helper")
        .args(arguments)
        .stdout(Stdio::piped());
    command
}

fn text(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr)
}

/// Starts the sandboxed helper program and waits until it reports that it is inside.
fn spawn_and_wait_until_inside(arguments: &[&str]) -> Child {
    let mut child = sandbox_helper(arguments).spawn().unwrap();
    let mut line = String::new();
    BufReader::new(child.stdout.take().unwrap())
        .read_line(&mut line)
        .unwrap();
    assert_eq!(line, "here\n");
    child
}

fn send(child: &Child, signal: Signal) {
    kill(Pid::from_raw(child.id().try_into().unwrap()), signal).unwrap();
}

/// The processes whose command line contains this word.
fn processes_with(word: &str) -> Vec<u32> {
    let numbers = std::fs::read_dir("/proc").unwrap().flatten();
    let numbers = numbers.filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok());
    let has_word = |pid: &u32| {
        let line = std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
        String::from_utf8_lossy(&line).contains(word)
    };
    numbers
        .filter(|pid| *pid != std::process::id())
        .filter(has_word)
        .collect()
}

fn the_exit_code_of_the_inside_process_is_passed_on() {
    for code in [0, 1, 2, 254, 255] {
        let status = sandbox_helper(&["exit", &code.to_string()]).status().unwrap();
        assert_eq!(status.code(), Some(code));
    }
}

fn the_inside_process_has_pid_1_and_uid_0() {
    let reported = text(&sandbox_helper(&["whoami"]).output().unwrap());
    assert!(reported.starts_with("pid 1 uid 0 map "), "{reported}");
    if geteuid().is_root() {
        let ours = std::fs::read_to_string("/proc/self/uid_map").unwrap();
        let count = ours.split_ascii_whitespace().nth(2).unwrap();
        assert!(
            reported.trim().ends_with(count),
            "root keeps all its ids: {reported}"
        );
    }
}

fn a_handled_signal_is_forwarded_and_the_exit_awaited() {
    let mut child = spawn_and_wait_until_inside(&["wait-for-terminate"]);
    send(&child, Signal::SIGTERM);
    assert_eq!(child.wait().unwrap().code(), Some(7));
}

fn an_unhandled_signal_ends_both_processes() {
    for signal in [Signal::SIGTERM, Signal::SIGINT, Signal::SIGHUP, Signal::SIGQUIT] {
        let mut child = spawn_and_wait_until_inside(&["wait"]);
        send(&child, signal);
        assert_eq!(
            child.wait().unwrap().code(),
            Some(128 + signal as i32),
            "{signal}"
        );
    }
}

fn a_killed_inside_process_gives_exit_code_137() {
    let mut child = spawn_and_wait_until_inside(&["wait"]);
    let children = format!("/proc/{0}/task/{0}/children", child.id());
    let inside: i32 = std::fs::read_to_string(children).unwrap().trim().parse().unwrap();
    kill(Pid::from_raw(inside), Signal::SIGKILL).unwrap();
    assert_eq!(child.wait().unwrap().code(), Some(137));
}

fn after_kill_9_of_the_harness_nothing_is_left() {
    nothing_is_left_of("cluster", Signal::SIGKILL);
}

/// The harness serves the nodes' disks. When it dies, nodes that wait for a disk must die too, instead of
/// hanging.
fn nodes_blocked_on_their_disks_die_with_the_harness() {
    for signal in [Signal::SIGKILL, Signal::SIGTERM] {
        nothing_is_left_of("disks", signal);
    }
}

fn nothing_is_left_of(mode: &str, signal: Signal) {
    let dir = tempfile::tempdir().unwrap();
    let word = dir.path().to_str().unwrap();
    let mut child = spawn_and_wait_until_inside(&[mode, word]);
    // The outside process, the inside process and three nodes.
    assert_eq!(processes_with(word).len(), 5);
    let litter = format!("{word}/litter");
    let litter: Vec<String> = std::fs::read_to_string(litter)
        .unwrap()
        .lines()
        .map(str::to_owned)
        .collect();
    assert!(litter.len() >= 9, "{litter:?}");
    send(&child, signal);
    eventually("no process is left", || processes_with(word).is_empty());
    let status = child.wait().unwrap();
    assert_eq!(
        status.signal().or(status.code()),
        Some(if signal == Signal::SIGKILL { 9 } else { 128 + 15 })
    );
    let mounts = std::fs::read_to_string("/proc/self/mounts").unwrap();
    assert!(!mounts.contains(word), "{mounts}");
    for left in litter {
        assert!(!exists_on_machine(&left), "{left}");
    }
}

/// Whether this machine has a file, or a shared memory segment with this key.
fn exists_on_machine(what: &str) -> bool {
    let segments = std::fs::read_to_string("/proc/sysvipc/shm").unwrap();
    let mut keys = segments.lines().filter_map(|line| line.split_whitespace().next());
    Path::new(what).exists() || keys.any(|key| key == what)
}

fn a_process_with_threads_cannot_enter() {
    let reported = text(&sandbox_helper(&["threads"]).output().unwrap());
    assert_eq!(
        reported,
        "cannot enter the sandbox with 2 threads running; enter it first thing in main\n"
    );
}

fn the_probe_finds_all_sandbox_capabilities() {
    let reported = text(&sandbox_helper(&["probe"]).output().unwrap());
    assert_eq!(
        reported.lines().filter(|line| line.starts_with("yes ")).count(),
        6,
        "{reported}"
    );
    assert_eq!(reported.lines().count(), 6, "{reported}");
}

fn clock_faults_are_probed_separately() {
    let there = text(&sandbox_helper(&["clocks"]).output().unwrap());
    assert!(there.starts_with("yes clock faults: through the vDSO"), "{there}");
    let mut elsewhere = sandbox_helper(&["clocks"]);
    // The trial of the tracer runs `date`.
    elsewhere.env("PATH", "/nowhere");
    let reported = text(&elsewhere.output().unwrap());
    assert!(
        reported.starts_with("no clock faults: cannot trace a program: date"),
        "{reported}"
    );
}

/// Runs this program as user 65534, in a private mount namespace where /dev/net/tun and /dev/fuse have the
/// given modes.
fn as_nobody(tun_mode: &str, fuse_mode: &str, arguments: &[&str], dir: &Path) -> Output {
    let script = format!(
        "set -e; mount -t tmpfs none {0}; mknod -m {tun_mode} {0}/tun c 10 200; mount --bind {0}/tun /dev/net/tun; \
         mknod -m {fuse_mode} {0}/fuse c 10 229; mount --bind {0}/fuse /dev/fuse; \
         mount -t tmpfs -o mode=1777 none {0}; \
         exec setpriv --reuid 65534 --regid 65534 --clear-groups --inh-caps=-all \"$@\"",
        dir.display()
    );
    // Copy the program, because the project may be in a private directory. Avoid /tmp, because nodes have a
    // private /tmp.
    let public = tempfile::tempdir_in("/var/tmp").unwrap();
    std::fs::set_permissions(public.path(), std::fs::Permissions::from_mode(0o755)).unwrap();
    let program = public.path().join("world");
    std::fs::copy(std::env::current_exe().unwrap(), &program).unwrap();
    Command::new("unshare")
        .args(["--mount", "sh", "-c", &script, "sh"])
        .arg(program)
        .args(arguments)
        .env("TMPDIR", dir)
        // Root's PATH may contain directories that other users cannot read.
        .env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin")
        .output()
        .unwrap()
}

fn the_tests_also_pass_for_an_unprivileged_user() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::set_permissions(dir.path(), std::fs::Permissions::from_mode(0o755)).unwrap();
    let whoami = as_nobody("0666", "0666", &["sandbox_helper", "whoami"], dir.path());
    assert!(
        text(&whoami).starts_with("pid 1 uid 0 map 0      65534          1"),
        "{}",
        text(&whoami)
    );
    // Repeat the gate's tests. Skip a test if it needs root, or if its result does not depend on the user.
    let skipped = [", root]", "faults::", "captures::", "::sqlite_", "::soak_"].map(|part| ["--skip", part]);
    let arguments = [&["--ignored"], skipped.as_flattened()].concat();
    let output = as_nobody("0666", "0666", &arguments, dir.path());
    let reported = text(&output);
    assert!(
        output.status.success() && reported.contains("::power_can_fail_during_concurrent_random_calls"),
        "{reported}"
    );
}

fn an_inaccessible_tun_device_is_reported_with_a_remedy() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::set_permissions(dir.path(), std::fs::Permissions::from_mode(0o755)).unwrap();
    let output = as_nobody("0600", "0666", &["sandbox_helper", "exit", "0"], dir.path());
    assert_eq!(output.status.code(), Some(255), "{}", text(&output));
    let reported = text(&output);
    assert!(
        reported.starts_with("cannot enter the sandbox: this user may not open /dev/net/tun"),
        "{reported}"
    );
    assert!(reported.contains("`sudo chmod 0666 /dev/net/tun`"), "{reported}");
}

fn an_inaccessible_fuse_device_disables_only_disks() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::set_permissions(dir.path(), std::fs::Permissions::from_mode(0o755)).unwrap();
    let reported = text(&as_nobody(
        "0666",
        "0600",
        &["sandbox_helper", "probe"],
        dir.path(),
    ));
    assert_eq!(reported.matches("yes ").count(), 5, "{reported}");
    assert!(
        reported.contains("no private disks: this user may not open /dev/fuse"),
        "{reported}"
    );
    assert!(reported.contains("`sudo chmod 0666 /dev/fuse`"), "{reported}");
    let entered = as_nobody("0666", "0600", &["sandbox_helper", "exit", "7"], dir.path());
    assert_eq!(entered.status.code(), Some(7), "{}", text(&entered));
}
