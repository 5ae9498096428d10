//! The wire protocols that clients and probes use to talk to a system under test.
//!
//! [`connector`] opens connections with TLS and sends HTTP and gRPC requests. [`sql`] implements PostgreSQL and MySQL,
//! [`resp`] implements Redis, and [`maelstrom`] implements messages on stdin and stdout. [`secret`] keeps
//! passwords out of the output. Servers are untrusted: every parser limits the size of its input.

mod completion;
pub mod connector;
pub mod json;
pub mod maelstrom;
pub mod resp;
pub mod secret;
pub mod sql;
pub mod status;
pub mod unsolicited;

pub use completion::{Completion, CompletionKind};

/// Why a URL, a name or a message is invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ParseError(String);

/// Builds a [`ParseError`] from `format!` arguments.
macro_rules! parse_error {
    ($($arguments:tt)+) => {
        $crate::ParseError(format!($($arguments)+))
    };
}
use parse_error;
