//! The note of a run that has continued with fewer abilities than it had planned.

use crate::notes;
use history::History;
use serde::{Deserialize, Serialize};

/// What a run has done without, after an attempt had failed.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Fallback {
    /// Completes "the run had", such as `no stepped rounds`.
    pub lacks: String,
    /// The first error, unless the run's coverage names it.
    pub cause: Option<String>,
}

impl Fallback {
    /// The kind of the note.
    pub const NOTE: &str = "fallback";

    /// See the fields.
    pub fn new(lacks: &str, cause: Option<String>) -> Fallback {
        Fallback {
            lacks: lacks.to_owned(),
            cause,
        }
    }

    /// The first fallback of a run.
    pub fn of(history: &History) -> Option<Fallback> {
        notes::FALLBACK.all(history).next()
    }
}
