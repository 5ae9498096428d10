//! Keeps the user's shell settings from affecting the programs that tests start.

use nix::sys::signal::{SigHandler, SigSet, Signal, signal};
use std::os::unix::process::CommandExt;
use std::process::Command;

/// Prefixes of the environment variables that change the behaviour or the output of the harness.
const VARIABLE_PREFIXES: [&str; 5] = ["HARNESS_", "GITHUB_", "CLICOLOR", "NO_COLOR", "RUST_LOG"];

/// `nohup` ignores SIGHUP, and shells ignore SIGINT and SIGQUIT in background jobs. Child processes inherit that.
const SIGNALS: [Signal; 4] = [Signal::SIGHUP, Signal::SIGINT, Signal::SIGQUIT, Signal::SIGTERM];

/// Makes a command start with default signal handling, and without inherited options of the harness.
///
/// The terminal is so wide that no sentence of the output is broken. Call it before setting variables on the command.
/// Twenty minutes after this call, the command and its descendants are killed.
pub fn isolate(command: &mut Command) -> &mut Command {
    for (name, _) in std::env::vars_os() {
        let text = name.to_string_lossy();
        if VARIABLE_PREFIXES.iter().any(|prefix| text.starts_with(prefix)) {
            command.env_remove(&name);
        }
    }
    command.env("COLUMNS", "10000");
    // Tests look for sentences that the brief summary only counts. The tests of that summary remove the variable.
    command.env("HARNESS_FULL_SUMMARY", "true");
    crate::watchdog::limit_time(command);
    // SAFETY: Between fork and exec, the closure calls only `signal` and `pthread_sigmask`, which are
    // async-signal-safe, and it installs no handler function.
    unsafe {
        command.pre_exec(|| {
            for inherited in SIGNALS {
                signal(inherited, SigHandler::SigDfl)?;
            }
            Ok(SigSet::empty().thread_set_mask()?)
        })
    }
}

/// Gives `--steps off` to a run of less than 27 s with random faults, because such a test is about timed faults. Call it after
/// adding the arguments. A test of the search in a short run passes `--steps auto`.
pub fn omit_search(command: &mut Command) -> &mut Command {
    let line = Vec::from_iter(command.get_args().map(|it| it.to_string_lossy())).join(" ");
    let words = Vec::from_iter(line.split([' ', '=']));
    let value = |flag| words.windows(2).rfind(|pair| pair[0] == flag).map(|pair| pair[1]);
    let is_short = value("--time-limit").is_some_and(|limit| {
        limit.ends_with("ms") || limit.trim_end_matches('s').parse().is_ok_and(|it: f64| it < 27.0)
    });
    let has_random_faults = value("--nemesis") != Some("none") && value("--schedule").is_none();
    command.envs((is_short && has_random_faults).then_some(("HARNESS_STEPS", "off")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::process::ExitStatusExt;

    #[test]
    fn an_inherited_ignored_signal_gets_its_default_action() {
        let hang_up = |is_isolated: bool| {
            let mut shell = Command::new("sh");
            shell.args(["-c", "kill -HUP $$"]);
            // SAFETY: As in `isolate`.
            unsafe { shell.pre_exec(|| Ok(signal(Signal::SIGHUP, SigHandler::SigIgn).map(drop)?)) };
            if is_isolated {
                isolate(&mut shell);
            }
            shell.status().unwrap().signal()
        };
        assert_eq!(hang_up(false), None);
        assert_eq!(hang_up(true), Some(Signal::SIGHUP as i32));
    }
}
