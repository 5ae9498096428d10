//! `eprint!` and `eprintln!` that redact secrets and never panic, for the whole program.
//!
//! The standard macros panic once stderr is closed, for example after `2>&1 | head` or when the terminal
//! closes during a run. These macros ignore such errors.

macro_rules! eprint {
    ($($arguments:tt)*) => {{
        use std::io::Write as _;
        let _ = write!(std::io::stderr(), "{}", $crate::process::redaction::apply(&format!($($arguments)*)));
    }};
}

macro_rules! eprintln {
    ($($arguments:tt)*) => {{
        use std::io::Write as _;
        let _ = writeln!(std::io::stderr(), "{}", $crate::process::redaction::apply(&format!($($arguments)*)));
    }};
}
