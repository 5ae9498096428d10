//! The outcome of an operation, before `workload::recorded` converts it for the history.

use super::Failure;
use history::{Cause, EventType};
use protocols::{Completion, CompletionKind};
use serde_json::Value;

/// Outcome of an operation, as far as its client knows.
pub(super) struct Outcome {
    pub kind: EventType,
    /// The result, if the operation succeeded and returned one.
    pub value: Option<Value>,
    /// The result before it was parsed, if a regular expression captured it.
    pub captured: Option<String>,
    /// Why the operation failed, or why its outcome is unknown.
    pub error: Option<String>,
    pub failure: Failure,
    /// Whether a release failed because the lock was no longer held.
    pub is_expired: bool,
    /// Whether the broker marked this message as redelivered.
    pub is_redelivery: bool,
    /// The revision that the operation created or saw.
    pub revision: Option<u64>,
}

impl Outcome {
    pub(super) fn done(value: Option<Value>) -> Outcome {
        Outcome {
            kind: EventType::Ok,
            value,
            captured: None,
            error: None,
            failure: Failure::Other,
            is_expired: false,
            is_redelivery: false,
            revision: None,
        }
    }

    pub(super) fn caused_by(self, failure: Failure) -> Outcome {
        Outcome { failure, ..self }
    }

    /// The operation has certainly had no effect.
    pub(super) fn failed(reason: impl ToString) -> Outcome {
        Outcome {
            kind: EventType::Fail,
            error: Some(reason.to_string()),
            ..Outcome::done(None)
        }
    }

    pub(super) fn timed_out() -> Outcome {
        Outcome::unknown("timed out").caused_by(Failure::TimedOut)
    }

    /// The operation may have had an effect, or may still have one.
    pub(super) fn unknown(reason: impl ToString) -> Outcome {
        Outcome {
            kind: EventType::Info,
            ..Outcome::failed(reason)
        }
    }
}

impl From<Completion> for Outcome {
    fn from(completion: Completion) -> Outcome {
        let kind = match completion.kind {
            CompletionKind::Ok => EventType::Ok,
            CompletionKind::Fail | CompletionKind::Expired | CompletionKind::Mismatch => EventType::Fail,
            CompletionKind::Info => EventType::Info,
        };
        let is_expired = completion.kind == CompletionKind::Expired;
        let error = match (is_expired, completion.error) {
            (true, Some(error)) => Some(format!("expired: {error}")),
            (true, None) => Some("expired".to_owned()),
            (false, error) => error,
        };
        let failure = match completion.cause {
            _ if kind == EventType::Ok => Failure::Other,
            _ if completion.kind == CompletionKind::Mismatch => Failure::Mismatch,
            Cause::Unmatched => Failure::Unmatched,
            Cause::Unreadable => Failure::Unreadable,
            _ => Failure::Reported,
        };
        Outcome {
            kind,
            value: completion.value,
            captured: completion.captured,
            error,
            failure,
            is_expired,
            is_redelivery: completion.redelivered,
            revision: completion.revision,
        }
    }
}
