//! Stalls and crashes. Their verdict is *unknown* for programs, and STALL or CRASH for people.

use super::advice::STANDSTILL;
use super::{Outcome, Results};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A failure of the system in which no client got a wrong answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "SystemFailure")]
pub enum Failure {
    /// The system stopped serving.
    Stall,
    /// A node exited.
    Crash,
}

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
    /// Why the verdict is unknown, unless the test was only too weak.
    pub fn failure(&self) -> Option<Failure> {
        if self.verdict != Outcome::Unknown {
            None
        } else if self.reason.code == evidence::crashes::RULE {
            Some(Failure::Crash)
        } else {
            let has_stopped = self
                .advice
                .first()
                .is_some_and(|advice| advice.cause == STANDSTILL);
            (self.is_finding() || has_stopped).then_some(Failure::Stall)
        }
    }

    /// The verdict as people read it: `VALID`, `INVALID`, `STALL`, `CRASH`, `UNKNOWN` or `ERROR`.
    pub fn label(&self) -> &'static str {
        self.verdict.label(self.failure())
    }
}
