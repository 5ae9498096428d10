//! Stalls and crashes. Their verdict is *unknown* for programs, and STALL or CRASH for people.

use super::advice::STANDSTILL;
use super::{Outcome, Results};
pub use evidence::Failure;
use evidence::Rule;

impl Outcome {
    /// The verdict as people read it.
    pub fn label(self, failure: Option<Failure>) -> &'static str {
        match (self, failure) {
            (Outcome::Unknown, Some(Failure::Stall)) => "STALL",
            (Outcome::Unknown, Some(Failure::Crash)) => "CRASH",
            _ => self.word(),
        }
    }
}

impl Results {
    /// The worst failure that the failed rules report. Advice can make a stall a suspicion, but never a weak test.
    pub(super) fn failure_of(&self, failed: &[&Rule]) -> Option<Failure> {
        let worst = failed.iter().filter_map(|rule| rule.failure).max();
        match worst.filter(|_| self.verdict == Outcome::Unknown)? {
            // The headline is the stall of a stepped round.
            _ if self.is_finding() => Some(Failure::Stall),
            Failure::Stall
                if self.never_worked() || self.advice.first().is_some_and(|it| it.may_excuse_stall()) =>
            {
                Some(Failure::Suspected)
            }
            failure => Some(failure),
        }
    }

    /// Why the verdict is unknown, unless the test was only too weak.
    pub fn failure(&self) -> Option<Failure> {
        self.failure
            .or_else(|| self.failure_of_older_document())
            .filter(|_| self.verdict == Outcome::Unknown)
    }

    /// Stored documents may lack the field `failure`.
    fn failure_of_older_document(&self) -> Option<Failure> {
        if self.reason.code == evidence::crashes::RULE {
            return Some(Failure::Crash);
        }
        let has_stopped = self
            .advice
            .first()
            .is_some_and(|advice| advice.cause == STANDSTILL);
        (self.is_finding() || has_stopped).then_some(Failure::Stall)
    }

    /// The verdict as people read it: `VALID`, `INVALID`, `STALL`, `CRASH`, `UNKNOWN` or `ERROR`.
    pub fn label(&self) -> &'static str {
        self.verdict.label(self.failure())
    }
}
