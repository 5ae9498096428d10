//! The rule that a datagram may arrive twice. It applies to every protocol that sends datagrams.

use serde::{Deserialize, Serialize};

use super::{Coverage, Gap, Need};
use crate::search::merge::{Merge, merge_fields};
use crate::stepper::Options;
use crate::trace::{Fate, Trace};

/// The benchmark has no mutant that needs duplicates, so this number is not calibrated.
const ENOUGH_ROUNDS: usize = 10;

#[derive(Debug, Default, Clone, Serialize, Deserialize)]
pub(crate) struct Copies {
    has_datagrams: bool,
    occurred: usize,
    /// The rounds in which a later call has also succeeded.
    exercised: usize,
}

impl Copies {
    pub(crate) fn count(&mut self, trace: &Trace) {
        self.has_datagrams |= trace
            .messages
            .iter()
            .any(|it| it.connection.is_none() && it.from != it.to);
        let second_arrivals =
            trace
                .messages
                .iter()
                .filter_map(|copy| match (trace.messages[copy.copy_of?].fate, copy.fate) {
                    (Fate::Delivered(first), Fate::Delivered(second)) => Some(first.max(second)),
                    _ => None,
                });
        if let Some(step) = second_arrivals.min() {
            self.occurred += 1;
            self.exercised += usize::from(trace.calls.iter().any(|call| call.started > step && call.is_ok()));
        }
    }

    pub(crate) fn row(&self, options: &Options) -> Option<Coverage> {
        let mut row = Coverage::counted(
            "duplicated datagrams",
            self.occurred,
            self.exercised,
            ENOUGH_ROUNDS,
        );
        let need = Need::Duplicates;
        if need.is_denied_by(options) {
            row.gap = Some(Gap {
                additions: Some(Vec::from_iter(need.addition())),
                ..need.gap()
            });
        }
        self.has_datagrams.then_some(row)
    }
}

impl Merge for Copies {
    fn merge(&mut self, before: &Copies, after: &Copies) {
        merge_fields!(self, before, after: has_datagrams, occurred, exercised);
    }
}
