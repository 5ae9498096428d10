//! The protocols in which clients and probes talk to a system under test. HTTP comes from libraries.
//!
//! [`sql`] has PostgreSQL and MySQL, [`resp`] has Redis, and [`maelstrom`] has messages on stdin and stdout.
//! Servers are not trusted: every parser limits the size of its input.

mod completion;
pub mod json;
pub mod maelstrom;
pub mod resp;
pub mod sql;
pub mod unsolicited;

pub use completion::{Completion, CompletionKind};

/// Why a URL, a name or a message is invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ParseError(String);

/// A [`ParseError`] from the arguments of `format!`.
macro_rules! parse_error {
    ($($arguments:tt)+) => {
        $crate::ParseError(format!($($arguments)+))
    };
}
use parse_error;
