//! Links: reasons why one transaction must come before another, with their supporting evidence.

use crate::EdgeKind;
use crate::transactions::NONE;

/// Costs of links. A cheaper cycle is easier for a reader to follow.
const LINK_COST: u32 = 100;
const WITNESS_COST: u32 = 50;
const MISSED_READ_COST: u32 = 60;

/// A reason why one transaction must come before another.
#[derive(Clone, Debug)]
pub(crate) struct Link<'h> {
    pub from: u32,
    pub to: u32,
    pub kind: EdgeKind,
    /// The written key and value, as JSON texts. Empty for process and real-time links.
    pub key: &'h str,
    pub value: &'h str,
    /// The value that was written before `value`, if the order of the two matters.
    pub replaced: &'h str,
    /// The reader that shows the order of the two values, or [`NONE`].
    pub witness: u32,
    /// Whether the witness returned only `replaced`. Lists grow at their end, so `value` cannot have come earlier.
    pub is_value_missing: bool,
    /// Without a witness, the links that force the order of both values.
    pub because: Vec<Link<'h>>,
    /// Whether the opposite order would have made a transaction miss a write.
    pub is_missed_read: bool,
}

impl<'h> Link<'h> {
    pub fn new(from: u32, to: u32, kind: EdgeKind) -> Link<'h> {
        Link {
            from,
            to,
            kind,
            key: "",
            value: "",
            replaced: "",
            witness: NONE,
            is_value_missing: false,
            because: Vec::new(),
            is_missed_read: false,
        }
    }

    /// A reader's effort to follow the link and all its supporting links.
    pub fn cost(&self) -> u32 {
        let because: u32 = self.because.iter().map(Link::cost).sum();
        LINK_COST
            + self.kind as u32
            + because
            + u32::from(self.witness != NONE) * WITNESS_COST
            + u32::from(self.is_missed_read) * MISSED_READ_COST
    }

    pub fn all(&self) -> Vec<&Link<'h>> {
        let because = self.because.iter().flat_map(Link::all);
        std::iter::once(self).chain(because).collect()
    }

    /// The direct observations that support the link; empty if the link is itself an observation.
    pub fn observations(&self) -> Vec<&Link<'h>> {
        let observations = self.because.iter().flat_map(|reason| {
            if reason.because.is_empty() {
                vec![reason]
            } else {
                reason.observations()
            }
        });
        observations.collect()
    }
}
