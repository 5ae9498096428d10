//! Whether a program waits for the response of every peer.

use serde::{Deserialize, Serialize};

use crate::search::merge::{Merge, merge_fields};

/// What the resets of the surveys have shown.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct Blocking {
    /// Whether a node calls its peers one after another.
    pub(crate) calls_in_turn: bool,
    /// Whether a node calls its peers at once, but goes on only when all these calls have ended.
    pub(crate) awaits_all: bool,
    pub(crate) futile_resets: usize,
}

impl Merge for Blocking {
    fn merge(&mut self, before: &Blocking, after: &Blocking) {
        merge_fields!(self, before, after: calls_in_turn, awaits_all, futile_resets);
    }
}
