//! The cause of each violation, with its evidence. Outputs render a diagnosis, and draw no conclusions themselves.
//!
//! A counterexample proves that an object is invalid, and its code names what those few operations show. A diagnosis
//! also uses the rest of the object's history. Read next: `objects::cause` for the rules.

use super::analysis::Violation;
use super::elements::Named;
use super::kind::Family;
use history::{History, NEVER};
use std::collections::BTreeMap;

/// The diagnoses of one check; see [`Model::diagnose`](crate::Model::diagnose).
#[derive(Clone, Debug, Default)]
pub struct Diagnoses {
    /// By key.
    pub(crate) objects: BTreeMap<u32, Diagnosis>,
    pub(crate) final_reads: BTreeMap<u32, FinalReads>,
    pub(crate) failed_updates: BTreeMap<u32, FailedUpdates>,
    /// The elements that the last reads of sets, lists and counters lack. `None` for other models.
    pub missing: Option<MissingElements>,
    /// For a valid history, the violation that it would have without its faults.
    pub excused: Option<Violation>,
    /// Whether `excused` is more than a late update at some clients: no last read shows the update, or a client had
    /// returned it before. The history does not name the nodes, which could prove or refute a loss.
    pub may_be_lost: bool,
    /// For an invalid history of registers, an initial value, as JSON, that makes it valid and that no operation has
    /// tried to write to any key.
    pub unwritten_initial: Option<String>,
}

/// What went wrong with an object.
#[derive(Clone, Debug)]
pub struct Diagnosis {
    /// The family under which the findings count the object.
    pub family: &'static Family,
    /// `None` if the counterexample is all the evidence.
    pub evidence: Option<Evidence>,
}

/// Updates that were recorded as failed. The object is legal if they took effect.
#[derive(Clone, Debug)]
pub struct FailedUpdates {
    /// Indices of `History::operations`, ascending. Empty if the check reached its limit before it could tell whether
    /// failed updates explain the object.
    pub updates: Vec<u32>,
    /// Whether no further failed update is needed.
    pub is_complete: bool,
    /// Whether the system had refused the update, and an acknowledgement in place of that refusal would not explain the
    /// object. Such an update does not replace another cause.
    pub is_unlikely: bool,
}

impl FailedUpdates {
    /// The update to show with a counterexample: the last one that began before the counterexample ended.
    pub fn example(&self, history: &History, violation: &Violation) -> Option<u32> {
        let operation = |number: u32| &history.operations[number as usize];
        let ends = violation.core.iter().map(|it| operation(it.operation).complete);
        let end = ends.filter(|end| *end != NEVER).max();
        let earlier = self.updates.iter().rfind(|it| Some(operation(**it).invoke) < end);
        earlier.or(self.updates.first()).copied()
    }
}

/// The number of nodes that were asked for their final state, or of clients if the nodes are unknown.
#[derive(Clone, Copy, Debug)]
pub struct FinalReads {
    /// Nodes with a successful final read.
    pub answered: usize,
    /// Nodes that responded to no final read.
    pub unanswered: usize,
}

/// What became of an acknowledged update that a response missed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// All last reads miss the update, although the system had time to catch up.
    Lost,
    /// The last reads disagree.
    Diverged,
    /// The system still had the update.
    Stale,
    /// The history fits several causes.
    Undecided,
}

/// The operations that show the fate of an update. All numbers are indices of `History::operations`.
#[derive(Clone, Debug)]
pub struct Evidence {
    /// The conclusion.
    pub fate: Fate,
    /// The missed update; `None` if only a sum is wrong.
    pub update: Option<u32>,
    /// A read that misses the update.
    pub read: u32,
    /// For a stale read, a later response that shows the update. For a divergence, a last read that disagrees. If the
    /// fate is undecided, one of the [`FailedUpdates`].
    pub witness: Option<u32>,
    /// For a loss or a divergence, the last read of each node, or of each client if the nodes are unknown.
    pub last_reads: Vec<u32>,
    /// Younger updates may not have reached `last_reads` yet. 0 for final reads.
    pub(crate) lag_ns: u64,
}

/// Known elements that some last read lacks, by their [`Fate`].
#[derive(Clone, Debug, Default)]
pub struct MissingElements {
    /// Elements that all last reads lack.
    pub lost: Named,
    /// Elements that only some last reads lack.
    pub diverged: Named,
    /// Elements that may be late or lost.
    pub undecided: Named,
    /// For each of the [`Evidence::last_reads`], the number of lost and diverged elements that it lacks.
    pub by_read: BTreeMap<u32, usize>,
}

impl Diagnoses {
    /// The evidence about an object, also if its violation was not explained.
    pub fn evidence(&self, key: u32) -> Option<&Evidence> {
        self.objects.get(&key)?.evidence.as_ref()
    }

    /// `None` if the object is illegal whatever its failed updates did.
    pub fn failed_updates(&self, key: u32) -> Option<&FailedUpdates> {
        self.failed_updates.get(&key)
    }

    /// The final reads of an object with an explained violation, if some got no response.
    pub fn final_reads(&self, key: u32) -> Option<FinalReads> {
        self.final_reads.get(&key).copied()
    }

    /// The evidence of a loss or a divergence.
    pub(crate) fn permanent(&self, key: u32) -> Option<&Evidence> {
        self.evidence(key).filter(|it| it.is_permanent())
    }
}

impl Evidence {
    pub(crate) fn is_permanent(&self) -> bool {
        matches!(self.fate, Fate::Lost | Fate::Diverged)
    }
}
