//! How operations and subscriptions end.

/// Event number that stands for a missing completion.
pub const NEVER: u32 = u32::MAX;

/// How an operation ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[repr(u8)]
pub enum Outcome {
    /// The operation took effect exactly once, between its invocation and its completion.
    Ok,
    /// The operation had no effect and never will.
    Fail,
    /// Unknown. An invocation without a completion counts as this too.
    Info,
}

impl Outcome {
    /// The name in files: `ok`, `fail` or `info`.
    pub fn name(self) -> &'static str {
        match self {
            Outcome::Ok => "ok",
            Outcome::Fail => "fail",
            Outcome::Info => "info",
        }
    }
}
