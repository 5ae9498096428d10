//! Exit codes.
//!
//! 1 always means that a violation was found, and nothing else exits with 1. clap's code for invalid
//! arguments (2) is remapped, because 2 means *unknown* here. Rust's code for a panic (101) is remapped too.

use std::process::ExitCode;

/// A violation was found.
pub const INVALID: u8 = 1;
/// The check reached a limit, or there was too little evidence.
pub const UNKNOWN: u8 = 2;
pub const BAD_ARGUMENTS: u8 = 254;
/// No verdict, because the run or the harness failed.
pub const ERROR: u8 = 255;
/// Stopped by a second Ctrl-C.
pub const INTERRUPTED: u8 = 130;
/// Stopped by SIGTERM.
pub const TERMINATED: u8 = 143;

/// Adds a hint to the message of every panic. [`catch_panics`] determines the exit code.
pub fn install_panic_hook() {
    let default = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |info| {
        default(info);
        eprintln!("This is a bug in the harness, not in the system under test. The run has no verdict.");
    }));
}

/// The exit code of several runs that the user may have stopped. A violation takes precedence over the stop
/// signal.
pub fn or_stopped(code: u8, stop_code: Option<u8>) -> u8 {
    match code {
        INVALID => INVALID,
        code => stop_code.unwrap_or(code),
    }
}

/// The exit code of the process inside the sandbox. If a signal killed it, prints the message that `error`
/// returns for that signal.
pub fn of_sandbox(exit_code: i32, error: impl FnOnce(u8) -> String) -> u8 {
    match u8::try_from(exit_code).unwrap_or(ERROR) {
        code @ (..=128 | INTERRUPTED | TERMINATED | BAD_ARGUMENTS | ERROR) => code,
        killed => {
            eprintln!("error: {}", error(killed - 128));
            ERROR
        }
    }
}

/// The exit code of a process that a run has started, such as a node. An error is written to its log without
/// a prefix.
pub fn of_service(ended: Result<(), impl std::fmt::Display>) -> ExitCode {
    let Err(error) = ended else {
        return ExitCode::SUCCESS;
    };
    eprintln!("{error}");
    ExitCode::from(ERROR)
}

/// Applies `--expect-invalid` and `--unknown pass` to the exit code of a verdict.
pub fn with_expectations(code: u8, expect_invalid: bool, unknown_passes: bool) -> u8 {
    match code {
        INVALID if expect_invalid => 0,
        0 if expect_invalid => UNKNOWN,
        UNKNOWN if unknown_passes && !expect_invalid => 0,
        code => code,
    }
}

/// Runs a command and turns a panic into [`ERROR`]. The stack unwinds as usual, which stops nodes and heals
/// faults. A panic on another thread is caught when that thread is joined.
pub fn catch_panics(body: impl FnOnce() -> ExitCode + std::panic::UnwindSafe) -> ExitCode {
    std::panic::catch_unwind(body).unwrap_or_else(|_| {
        crate::process::terminal::restore();
        ExitCode::from(ERROR)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unexpected_violation_is_1() {
        let codes = [0, INVALID, UNKNOWN, BAD_ARGUMENTS, ERROR, INTERRUPTED];
        assert_eq!(codes.map(|code| with_expectations(code, false, false)), codes);
        assert_eq!(
            codes.map(|code| with_expectations(code, true, false)),
            [2, 0, 2, 254, 255, 130]
        );
        assert_eq!(
            codes.map(|code| with_expectations(code, false, true)),
            [0, 1, 0, 254, 255, 130]
        );
        assert_eq!(
            with_expectations(UNKNOWN, true, true),
            UNKNOWN,
            "there is no violation"
        );
    }

    #[test]
    fn a_panic_exits_with_255() {
        let code = |code: ExitCode| format!("{code:?}");
        let panicked = catch_panics(|| panic!("on purpose"));
        assert_eq!(code(panicked), code(ExitCode::from(ERROR)));
        assert_eq!(
            code(catch_panics(|| ExitCode::from(INVALID))),
            code(ExitCode::from(INVALID))
        );
    }
}
