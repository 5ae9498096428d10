//! Reasons why a check does not pass.

use crate::Violation;
use linearizable_core::Limit;
use std::fmt;

/// Why a check did not pass. The `Display` text is written for test output.
#[derive(Clone, PartialEq, Eq)]
pub enum Failure {
    /// The calls have no legal order.
    Violation(Violation),
    /// The search reached a limit before it had a verdict.
    Undecided {
        /// The limit that was reached.
        limit: Limit,
        /// Number of completed calls that the search had ordered.
        placed: usize,
        /// Number of completed calls.
        of: usize,
    },
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Violation(violation) => violation.fmt(f),
            Failure::Undecided { limit, placed, of } => {
                let limit = match limit {
                    Limit::Time => "time",
                    Limit::Memory => "memory",
                };
                write!(
                    f,
                    "undecided: the search reached its {limit} limit after {placed} of {of} calls\n\n\
                     Fewer concurrent calls and distinct values make the search cheaper. \
                     `assert_linearizable!(record, time)` sets another time limit."
                )
            }
        }
    }
}

/// The same as `Display`, because `record.check().unwrap()` prints this text.
impl fmt::Debug for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl std::error::Error for Failure {}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Dequeue, Queue, Recorder};

    #[test]
    #[should_panic(expected = "not linearizable: dequeue() returned Some(1), but had to return None\n")]
    fn unwrapping_a_result_shows_the_explanation() {
        let record = Recorder::new(Queue::<i32>::default());
        record.client().call(Dequeue, || Some(1));
        record.check().unwrap();
    }

    #[test]
    fn an_undecided_check_names_the_limit_and_gives_a_hint() {
        let failure = Failure::Undecided {
            limit: Limit::Time,
            placed: 12,
            of: 40,
        };
        let text = failure.to_string();
        assert!(
            text.starts_with(
                "undecided: the search reached its time limit after 12 of 40 calls\n\nFewer concurrent calls"
            ),
            "{text}"
        );
    }
}
