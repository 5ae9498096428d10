//! Error codes of Maelstrom's protocol, in responses of type `error`.
//!
//! A *definite* error means that the operation had no effect and never will. Unknown codes are not definite.

/// The codes that the services and the network return, by their names in the protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ErrorCode {
    /// The receiver does not exist.
    NodeNotFound = 1,
    /// The receiver does not support this type of request.
    NotSupported = 10,
    /// The request lacks a required field.
    MalformedRequest = 12,
    /// There is no such key.
    KeyDoesNotExist = 20,
    /// The key does not have the value that the request expects.
    PreconditionFailed = 22,
}

/// Whether an error with this code is definite: all codes of the protocol except 0 (timeout) and 13
/// (crash).
pub fn is_definite(code: u64) -> bool {
    matches!(code, 1 | 10 | 11 | 12 | 14 | 20 | 21 | 22 | 30)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeouts_crashes_and_unknown_codes_are_not_definite() {
        assert!(is_definite(ErrorCode::PreconditionFailed as u64) && is_definite(11));
        for code in [0, 2, 13, 23, 1000, u64::MAX] {
            assert!(!is_definite(code), "{code}");
        }
    }
}
