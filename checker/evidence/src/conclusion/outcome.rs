//! The four verdicts of a run, with their names and exit codes.

use crate::Failure;
use history::text::count;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Verdict of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Outcome {
    /// No violation was found, and the run exercised enough.
    Valid,
    /// A violation was found.
    Invalid,
    /// The checker reached a limit, or the run exercised too little.
    Unknown,
    /// The run failed before a verdict, for example during set-up.
    #[default]
    Error,
}

impl Outcome {
    /// The verdict as people read it. A stall or a crash is *unknown* only for programs.
    pub fn label(self, failure: Option<Failure>) -> &'static str {
        match (self, failure) {
            (Outcome::Unknown, Some(Failure::Stall)) => "STALL",
            (Outcome::Unknown, Some(Failure::Crash)) => "CRASH",
            _ => self.word(),
        }
    }

    /// Name in capitals, for headings.
    pub fn word(self) -> &'static str {
        match self {
            Outcome::Valid => "VALID",
            Outcome::Invalid => "INVALID",
            Outcome::Unknown => "UNKNOWN",
            Outcome::Error => "ERROR",
        }
    }

    /// Name in lower case, as in `results.json`. It is also the CSS class for the verdict's colour.
    pub fn name(self) -> &'static str {
        match self {
            Outcome::Valid => "valid",
            Outcome::Invalid => "invalid",
            Outcome::Unknown => "unknown",
            Outcome::Error => "error",
        }
    }

    /// The process exit code. The code is 1 if and only if there is a violation.
    pub fn exit_code(self) -> u8 {
        match self {
            Outcome::Valid => 0,
            Outcome::Invalid => 1,
            Outcome::Unknown => 2,
            Outcome::Error => 255,
        }
    }
}

/// All verdicts, the worst first.
pub const WORST_FIRST: [Outcome; 4] = [Outcome::Invalid, Outcome::Error, Outcome::Unknown, Outcome::Valid];

/// Counts the verdicts of several runs, the worst first: `1 invalid, 2 valid`.
pub fn verdicts(runs: impl Iterator<Item = Outcome>) -> String {
    let runs: Vec<Outcome> = runs.collect();
    let counts = WORST_FIRST.map(|verdict| (runs.iter().filter(|run| **run == verdict).count(), verdict));
    let counts = counts.into_iter().filter(|(count, _)| *count > 0);
    let counts = counts.map(|(number, verdict)| format!("{} {}", count(number), verdict.name()));
    counts.collect::<Vec<String>>().join(", ")
}
