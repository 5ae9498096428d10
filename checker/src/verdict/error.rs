//! The reasons why a check has no verdict.

use history::History;
use history::text::{listed, visible};

/// Reason why a check has no verdict.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CheckError {
    /// The history calls an operation that the model does not have.
    #[error("model `{model}` has no operation `{f}`; its operations are {known}")]
    UnknownFunction {
        /// Name of the model.
        model: &'static str,
        /// The unknown operation.
        f: String,
        /// Operations of the model.
        known: String,
    },
    /// An operation has an invalid input, or a response that contradicts its event.
    #[error("event {event}: {problem}")]
    Malformed {
        /// Index of the event in the file, from 0: the invocation of the operation, or its
        /// completion if only the response is wrong.
        event: u32,
        /// The problem, and how to record the operation correctly.
        problem: &'static str,
    },
    /// The history cannot be parsed as transactions for an isolation check.
    #[error(transparent)]
    Transactions(isolation::ReadError),
    /// A custom model failed.
    #[error("the model `{model}` failed: {problem}")]
    Model {
        /// Name of the model.
        model: &'static str,
        /// The first error of the model.
        problem: String,
    },
    /// The independent checker disagrees with the algorithm. This is a bug in this crate.
    #[error(
        "the verdict on key {key} failed verification: {problem}; this is a bug in the checker, please report it"
    )]
    Disagreement {
        /// Name of the key.
        key: String,
        /// The problem that the independent checker found.
        problem: String,
    },
}

impl CheckError {
    pub(crate) fn unknown_function(model: &'static str, f: &str, known: &[&str]) -> CheckError {
        let (f, known) = (visible(f, 40), listed(known, "and"));
        CheckError::UnknownFunction { model, f, known }
    }

    pub(crate) fn malformed(event: u32, problem: &'static str) -> CheckError {
        CheckError::Malformed { event, problem }
    }

    pub(crate) fn disagreement(history: &History, key: u32, problem: impl Into<String>) -> CheckError {
        let (key, problem) = (history.key_name(key), problem.into());
        CheckError::Disagreement { key, problem }
    }
}
