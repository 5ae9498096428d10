//! Signals to long-running commands. Each command ends soon with the exit code of the signal,
//! leaves no process, and restores the terminal.

use crate::place::{HARNESS, LIGHT, Place, err, out, processes_of, wait_until};
use crate::timed::terminal::Terminal;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use test_support::isolate;

use std::process::{Child, Output, Stdio};

fn assert_nothing_left(place: &Place) {
    wait_until("the end of all processes", || processes_of(place).is_empty());
}

/// Whether clients have recorded operations in some run below the store.
fn has_operations(place: &Place) -> bool {
    let found = std::process::Command::new("grep")
        .args(["-rlsq", "--include=history.jsonl", "\"type\":\"ok\""])
        .arg(place.store())
        .status();
    found.unwrap().success()
}

/// Starts a command in the foreground of a new terminal. Its process ID is written to a file.
fn on_a_terminal(place: &Place, arguments: &str) -> Terminal {
    let pid = place.directory.path().join("pid");
    let store = place.store();
    let line = format!(
        "sh -c 'echo $$ > {pid}; exec {HARNESS} {arguments} --store {store}'",
        pid = pid.display(),
        store = store.display()
    );
    Terminal::shell(&line)
}

fn signal_first_process(place: &Place, signal: Signal) {
    let pid = std::fs::read_to_string(place.directory.path().join("pid")).unwrap();
    kill(Pid::from_raw(pid.trim().parse().unwrap()), signal).unwrap();
}

/// Waits for the end of the command, and checks its exit code and that the terminal has its echo
/// and cursor.
fn assert_ended(terminal: &Terminal, code: u8) {
    let screen = terminal.wait_for(|screen| screen.contains("code ") && screen.contains("icanon"));
    assert!(screen.contains(&format!("code {code}")), "{screen}");
    assert!(
        !screen.contains("-icanon") && screen.contains(" echo ") && !screen.contains(" -echo "),
        "{screen}"
    );
    assert!(!terminal.hides_cursor(), "{screen}");
}

#[test]
fn a_run_on_a_terminal_ends_at_a_signal_in_every_display_mode() {
    for (display, signal) in [
        ("-q", Signal::SIGTERM),
        ("--progress lines", Signal::SIGHUP),
        ("--progress none", Signal::SIGTERM),
        ("--progress bar", Signal::SIGTERM),
        ("--progress lines --network proxy", Signal::SIGTERM),
    ] {
        let place = Place::new();
        let arguments = format!("test {display} --nemesis none --time-limit 100 --rate {LIGHT}");
        let terminal = on_a_terminal(&place, &arguments);
        wait_until("an operation", || has_operations(&place));
        signal_first_process(&place, signal);
        assert_ended(&terminal, 143);
        assert_nothing_left(&place);
    }
}

#[test]
fn a_second_ctrl_c_ends_a_run_without_a_display() {
    let place = Place::new();
    // After the first Ctrl-C, the run waits for a recovery that never comes.
    let descriptor = place.write("nowhere.toml", &crate::place::isolated_nodes("nowhere"));
    let arguments = format!(
        "test {descriptor} --node-count 1 -q --nemesis none --time-limit 100 --recovery-time 100 --rate {LIGHT}"
    );
    let mut terminal = on_a_terminal(&place, &arguments);
    let history = place.store().join("current/history.jsonl");
    let has = |words: &str| std::fs::read_to_string(&history).is_ok_and(|text| text.contains(words));
    wait_until("an operation", || has("\"propose\""));
    terminal.press("\u{3}");
    wait_until("the recovery", || has("\"recover\""));
    terminal.press("\u{3}");
    assert_ended(&terminal, 130);
    assert_nothing_left(&place);
}

/// Starts a command on a terminal, and checks that SIGTERM ends it once it is running.
fn assert_ends_at_sigterm(arguments: &str, wait: impl Fn(&Place, &Terminal)) {
    let place = Place::new();
    let terminal = on_a_terminal(&place, arguments);
    wait(&place, &terminal);
    signal_first_process(&place, Signal::SIGTERM);
    assert_ended(&terminal, 143);
    assert_nothing_left(&place);
}

#[test]
fn a_series_ends_at_sigterm_on_a_terminal() {
    assert_ends_at_sigterm("test --test-count 3 --time-limit 100 --rate 100", |place, _| {
        wait_until("an operation", || has_operations(place))
    });
}

#[test]
fn serve_ends_at_sigterm_on_a_terminal() {
    assert_ends_at_sigterm("serve --port 0", |_, terminal| {
        terminal.wait_for(|screen| screen.contains("Ctrl-C stops"));
    });
}

/// Starts a run with piped output under another program, and waits until clients have recorded operations.
fn start_under(place: &Place, program: &[&str]) -> Child {
    let arguments = [
        "test",
        "--nemesis",
        "none",
        "--time-limit",
        "100",
        "--rate",
        LIGHT,
    ];
    let run = place.command(&arguments);
    let mut command = std::process::Command::new(program[0]);
    let child = isolate(&mut command)
        .args(&program[1..])
        .arg(run.get_program())
        .args(run.get_args())
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    wait_until("an operation", || has_operations(place));
    child
}

fn ended(child: Child) -> (Option<i32>, String) {
    let output: Output = child.wait_with_output().unwrap();
    (output.status.code(), format!("{}{}", out(&output), err(&output)))
}

#[test]
fn a_hang_up_ends_a_run_except_under_nohup() {
    let hang_up = |child: &Child| kill(Pid::from_raw(child.id() as i32), Signal::SIGHUP).unwrap();
    let place = Place::new();
    let child = start_under(&place, &["env"]);
    hang_up(&child);
    let (code, text) = ended(child);
    assert_eq!(code, Some(143), "{text}");
    assert_nothing_left(&place);

    let place = Place::new();
    let mut child = start_under(&place, &["nohup"]);
    hang_up(&child);
    let history = place.store().join("current/history.jsonl");
    let bytes = || std::fs::metadata(&history).unwrap().len();
    let before = bytes();
    wait_until("more operations", || bytes() > before + 30_000);
    assert!(child.try_wait().unwrap().is_none(), "it goes on");
    kill(Pid::from_raw(child.id() as i32), Signal::SIGTERM).unwrap();
    let (code, text) = ended(child);
    assert_eq!(code, Some(143), "{text}");
    assert_nothing_left(&place);
}

#[test]
fn a_closed_pipe_does_not_end_a_run() {
    let place = Place::new();
    let code = place.directory.path().join("code");
    let line = format!(
        "({HARNESS} test --nemesis none --op-limit 100 --rate 100 --evidence off --store {}; echo $? > {}) 2>&1 | head -n 1",
        place.store().display(),
        code.display()
    );
    let output = std::process::Command::new("sh").args(["-c", &line]).output();
    assert_eq!(out(&output.unwrap()).lines().count(), 1);

    let code = std::fs::read_to_string(code).unwrap();
    assert_eq!(
        (code.trim(), place.results()["verdict"].as_str()),
        ("0", Some("valid"))
    );
}
