//! Kills the commands of tests that hang, so that one test fails instead of the whole suite blocking.
//!
//! Each command gets a unique environment variable, which its descendants inherit. Killing only the first process
//! would not be enough: the children of a shell keep its pipes open.

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::io::Write;
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, LazyLock, Mutex};
use std::thread::{self, Thread, ThreadId};
use std::time::{Duration, Instant};

/// The longest runs of tests have `--time-limit 15m`, and a busy machine adds minutes to start, shrink and check.
const TIME_LIMIT: Duration = Duration::from_secs(1200);
const VARIABLE: &str = "TEST_COMMAND_ID";

static WATCHDOG: LazyLock<Watchdog> = LazyLock::new(|| Watchdog::start(TIME_LIMIT));

/// Kills the command and its descendants if they still run twenty minutes from now.
pub(crate) fn limit_time(command: &mut Command) {
    WATCHDOG.watch(WATCHDOG.mark(command));
}

/// Fails the calling test if one of its [isolated](crate::isolate) commands was killed at the time limit.
#[track_caller]
pub fn assert_no_command_hung() {
    WATCHDOG.assert_no_command_hung();
}

struct Watchdog {
    time_limit: Duration,
    commands: Sender<WatchedCommand>,
    /// The thread and the failure message of each command that was killed.
    killed: Arc<Mutex<Vec<(ThreadId, String)>>>,
}

struct WatchedCommand {
    id: String,
    deadline: Instant,
    /// The test runner gives each thread the name of its test.
    thread: Thread,
    program: String,
}

impl Watchdog {
    fn start(time_limit: Duration) -> Watchdog {
        let (commands, receiver) = channel::<WatchedCommand>();
        let killed = Arc::new(Mutex::new(Vec::new()));
        let record = Arc::clone(&killed);
        thread::spawn(move || {
            // All commands have the same limit, so they arrive in the order of their deadlines.
            for command in receiver {
                thread::sleep(command.deadline.saturating_duration_since(Instant::now()));
                if processes(&command.id).is_empty() {
                    continue;
                }
                let (test, program) = (command.thread.name().unwrap_or("a test"), &command.program);
                let message = format!("{test}: killed `{program}`, which still ran after {time_limit:?}");
                // The test runner would capture `eprintln!`, as the output of another test.
                let _ = writeln!(std::io::stderr(), "{message}");
                let entry = (command.thread.id(), message);
                record.lock().expect("no holder panics").push(entry);
                kill_all(&command.id);
            }
        });
        Watchdog {
            time_limit,
            commands,
            killed,
        }
    }

    fn mark(&self, command: &mut Command) -> WatchedCommand {
        static COUNT: AtomicU64 = AtomicU64::new(0);
        let id = format!("{}-{}", std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
        command.env(VARIABLE, &id);
        WatchedCommand {
            id,
            deadline: Instant::now() + self.time_limit,
            thread: thread::current(),
            program: command.get_program().display().to_string(),
        }
    }

    fn watch(&self, command: WatchedCommand) {
        self.commands.send(command).expect("the watchdog is running");
    }

    #[track_caller]
    fn assert_no_command_hung(&self) {
        let killed = self.killed.lock().expect("no holder panics").clone();
        if let Some((_, message)) = killed.iter().find(|(id, _)| *id == thread::current().id()) {
            panic!("{message}");
        }
    }
}

/// The running processes of a command.
fn processes(id: &str) -> Vec<Pid> {
    let variable = format!("{VARIABLE}={id}");
    let if_marked = |entry: std::fs::DirEntry| {
        let pid = Pid::from_raw(entry.file_name().to_str()?.parse().ok()?);
        let environment = std::fs::read(entry.path().join("environ")).ok()?;
        let mut variables = environment.split(|byte| *byte == 0);
        variables.any(|it| it == variable.as_bytes()).then_some(pid)
    };
    let entries = std::fs::read_dir("/proc").expect("/proc is mounted");
    entries.flatten().filter_map(if_marked).collect()
}

fn kill_all(id: &str) {
    // A process may start another one between the search and the signal.
    for _ in 0..3 {
        for pid in processes(id) {
            // Fails only if the process has exited.
            let _ = kill(pid, Signal::SIGKILL);
        }
        thread::sleep(Duration::from_millis(100));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[should_panic(expected = "and_fail_the_test: killed `sh`, which still ran after 1s")]
    fn a_hung_command_and_its_children_are_killed_and_fail_the_test() {
        let watchdog = Watchdog::start(Duration::from_secs(1));
        let mut shell = Command::new("sh");
        shell.args(["-c", "(sleep 60; echo survived) & wait"]);
        let watched = watchdog.mark(&mut shell);
        let child = shell.stdout(std::process::Stdio::piped()).spawn().unwrap();
        // On a busy machine, the deadline can pass before the shell starts.
        while processes(&watched.id).is_empty() {
            thread::yield_now();
        }
        watchdog.watch(watched);
        assert_eq!(child.wait_with_output().unwrap().stdout, b"");
        watchdog.assert_no_command_hung();
    }
}
