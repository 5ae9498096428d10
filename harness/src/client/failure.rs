//! Why a client got no usable response, for the history, and for the hints and retries of `harness doctor`.

use history::Cause;
use nix::libc::{EADDRNOTAVAIL, EAGAIN, EMFILE, ENFILE, ENOBUFS, ENOMEM};
use std::error::Error;
use std::io;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Failure {
    /// The connection was refused or reset. With the proxy network, both mean that nothing listens.
    NotListening,
    /// The connection failed in another way, or ended before the response.
    Disconnected,
    /// No connection was established in time.
    Unreachable,
    /// The harness lacked a local resource for the request.
    NotSent,
    /// The request was sent, and no response came in time.
    TimedOut,
    ProgramNotFound,
    /// The first line of the client program is not its greeting.
    InvalidGreeting,
    /// The client program exited during the operation.
    ProgramExited,
    /// The client program responded with something that is not an outcome.
    InvalidResponse,
    /// The response may have been cut short.
    Incomplete,
    /// A read has returned null, but it may lag, or the response may belong to an earlier request.
    NotLearned,
    /// The response to an HTTP request is not HTTP.
    NotHttp,
    /// No rule in `answers` matches the response.
    Unmatched,
    /// The result is missing, or does not fit the workload.
    Unreadable,
    /// The system or the client program reported an error.
    Reported,
    /// A compare-and-set found another value.
    Mismatch,
    /// Any other reason, or none.
    #[default]
    Other,
}

impl Failure {
    /// The cause that the history records.
    pub(super) fn cause(self) -> Cause {
        match self {
            Failure::NotListening | Failure::Disconnected => Cause::NoConnection,
            Failure::Unreachable | Failure::TimedOut => Cause::TimedOut,
            Failure::Mismatch => Cause::Mismatch,
            Failure::NotSent => Cause::NotSent,
            Failure::Unmatched => Cause::Unmatched,
            Failure::InvalidResponse | Failure::NotHttp | Failure::Incomplete | Failure::Unreadable => {
                Cause::Unreadable
            }
            Failure::NotLearned | Failure::Reported => Cause::Reported,
            Failure::ProgramNotFound | Failure::InvalidGreeting | Failure::ProgramExited | Failure::Other => {
                Cause::Other
            }
        }
    }

    /// Classifies an error of a connection by the I/O error among its sources.
    pub(super) fn of_connection(error: &(dyn Error + 'static)) -> Failure {
        match io_source(error).map(io::Error::kind) {
            Some(io::ErrorKind::ConnectionRefused | io::ErrorKind::ConnectionReset) => Failure::NotListening,
            _ => Failure::Disconnected,
        }
    }

    /// [`Failure::NotSent`] if an error from before the request is a limit of this machine, and otherwise `self`.
    pub(super) fn unless_local(self, error: &(dyn Error + 'static)) -> Failure {
        match io_source(error).and_then(io::Error::raw_os_error) {
            Some(EADDRNOTAVAIL | EAGAIN | EMFILE | ENFILE | ENOBUFS | ENOMEM) => Failure::NotSent,
            _ => self,
        }
    }

    /// Classifies an error that has a [`ProgramError`] among its sources.
    pub fn of_program(error: &anyhow::Error) -> Failure {
        error
            .downcast_ref::<ProgramError>()
            .map_or(Failure::Other, |error| error.failure)
    }

    pub(super) fn with_message(self, message: impl Into<String>) -> ProgramError {
        ProgramError {
            failure: self,
            message: message.into(),
        }
    }
}

fn io_source<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a io::Error> {
    let mut sources = std::iter::successors(Some(error), |&error| error.source());
    sources.find_map(|error| error.downcast_ref())
}

/// A client program did not start, or broke the protocol.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(super) struct ProgramError {
    pub failure: Failure,
    message: String,
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocols::sql::SqlError;

    #[test]
    fn errors_are_classified_by_kind_not_by_text() {
        let refused = SqlError::Connect(io::ErrorKind::ConnectionRefused.into());
        assert_eq!(Failure::of_connection(&refused), Failure::NotListening);
        let quoted = SqlError::Lost("connection refused".to_owned());
        assert_eq!(Failure::of_connection(&quoted), Failure::Disconnected);
    }

    #[test]
    fn only_a_limit_of_this_machine_means_that_a_request_was_not_sent() {
        let failure =
            |code| Failure::Other.unless_local(&SqlError::Connect(io::Error::from_raw_os_error(code)));
        assert_eq!([EMFILE, EADDRNOTAVAIL].map(failure), [Failure::NotSent; 2]);
        assert_eq!(failure(nix::libc::ECONNREFUSED), Failure::Other);
    }
}
