//! Why a round ends before its steps do. `setbacks` decides what follows.

use crate::process::error_text;
use cluster::ViewError;
use serde::{Deserialize, Serialize};
use std::fmt;

pub type Stepped<T = ()> = Result<T, Interruption>;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Interruption {
    /// The time is up, or the user or the coordinator has stopped the round.
    Stopped,
    /// The time was up before the nodes were ready. Has the cause and its remedy, if they are known.
    SlowStart(Option<String>),
    /// The nodes do not get ready, or exit before the first step.
    FailedStart(String),
    /// A node has exited before any message could reach it. It may have given up joining its cluster.
    EarlyExit,
    /// A node stays busy, or does not restart. Other rounds may be possible.
    Stuck(String),
    /// The private view of the files lacked a path, which the next round will have.
    IncompleteView,
    /// The private view may have caused the end of the round. `doubts` decides about its finding.
    DoubtfulView(String),
    /// The nodes cannot be stepped.
    Failed(String),
}

impl fmt::Display for Interruption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use Interruption::*;
        f.write_str(match self {
            Stopped => "the time is up",
            SlowStart(cause) => {
                let builds = "If the start builds the program, use the descriptor's key `build`";
                return write!(
                    f,
                    "their start on virtual time takes too long. The search gets more time with a higher --time-limit, \
                     or with --steps only, which has no timed faults. {}",
                    cause.as_deref().unwrap_or(builds)
                );
            }
            EarlyExit => "a node exited before it had got a message",
            IncompleteView => "they keep leaving the private view of the files",
            FailedStart(reason) | Stuck(reason) | DoubtfulView(reason) | Failed(reason) => reason,
        })
    }
}

impl From<anyhow::Error> for Interruption {
    fn from(error: anyhow::Error) -> Interruption {
        Interruption::Failed(error_text(&error))
    }
}

impl From<cluster::Error> for Interruption {
    fn from(error: cluster::Error) -> Interruption {
        Interruption::Failed(error.to_string())
    }
}

impl From<ViewError> for Interruption {
    fn from(error: ViewError) -> Interruption {
        match error {
            ViewError::Incomplete(_) => Interruption::IncompleteView,
            ViewError::Unobservable(_) | ViewError::Unserved(_) => Interruption::Failed(error.to_string()),
        }
    }
}
