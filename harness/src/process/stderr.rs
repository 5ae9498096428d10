//! `eprint!` and `eprintln!` that redact secrets, escape CI commands and never panic, for the whole program.
//!
//! The standard macros panic once stderr is closed, for example after `2>&1 | head` or when the terminal
//! closes during a run. These macros ignore such errors.

macro_rules! eprint {
    ($($arguments:tt)*) => {{
        use std::io::Write as _;
        let text = $crate::process::ci_commands::escape(&$crate::process::redaction::apply(&format!($($arguments)*)));
        let _ = std::io::stderr().write_all(text.as_bytes());
    }};
}

macro_rules! eprintln {
    ($($arguments:tt)*) => {
        eprint!("{}\n", format_args!($($arguments)*))
    };
}
