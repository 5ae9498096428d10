//! The rule for a loss, which all models share: an update that the last reads miss is lost only if neither a lagging
//! replica nor an unanswered final read explains them.
//!
//! Read next: [`history::replicas`] for the reads that are late enough to count.

use crate::FinalReads;
use history::replicas::Replica;
use history::timeline::{CATCH_UP_NS, final_reads_ns};
use history::{Cause, History, Operation, Outcome, functions, transaction};
use rustc_hash::FxHashSet;

pub(crate) type Replicas = FxHashSet<Replica>;

/// An update that all last reads miss.
pub(crate) struct Absence {
    /// The replicas that acknowledged the update.
    pub origins: Replicas,
    /// The replicas that had returned the update.
    pub shown_by: Replicas,
    /// The replicas of the last reads.
    pub missed_by: Replicas,
    /// Whether a last read shows a later update, in a model whose replicas apply updates in order.
    pub is_skipped: bool,
}

/// The final reads of one object.
pub(crate) struct Ending {
    answered: Replicas,
    /// The replicas that responded to none of their final reads.
    silent: Replicas,
    /// Whether the test states that the replicas had time to catch up.
    is_marked: bool,
    covers_all: bool,
}

impl Ending {
    /// `numbers` are the operations on the object, ascending.
    pub fn new(history: &History, numbers: &[u32]) -> Ending {
        let operations = || {
            numbers
                .iter()
                .rev()
                .map(|it| (*it, &history.operations[*it as usize]))
        };
        let marked_ns = operations()
            .next()
            .and_then(|(_, it)| final_reads_ns(history, it.key));
        let last_update =
            operations().find(|(_, it)| it.outcome != Outcome::Fail && !is_read_only(history, it));
        let is_final = |read: &Operation| match (marked_ns, last_update) {
            (Some(from_ns), _) => read.start_ns >= from_ns,
            (None, Some((_, update))) if read.start_ns == 0 => read.invoke > update.invoke,
            (None, Some((_, update))) => read.start_ns >= update.known_end_ns().saturating_add(CATCH_UP_NS),
            (None, None) => true,
        };
        let mut answered = Replicas::default();
        let mut silent = Replicas::default();
        let last = operations().take_while(|(_, it)| is_final(it));
        for (number, read) in last.filter(|(_, it)| is_read_only(history, it)) {
            if read.outcome == Outcome::Ok {
                answered.insert(Replica::of(history, read));
            } else if history.cause(number) != Some(Cause::Reported) {
                // A node that refuses reads, as a follower may, is up and leaves the response to another node.
                silent.insert(Replica::of(history, read));
            }
        }
        silent.retain(|it| !answered.contains(it));
        // A run reads from every node that serves. Without nodes, a test with several final reads is taken to do so.
        let covers_all = history.header.is_some() || answered.len() >= history.nodes.len().max(2);
        Ending {
            is_marked: marked_ns.is_some(),
            covers_all,
            answered,
            silent,
        }
    }

    pub fn proves_loss(&self, absence: &Absence) -> bool {
        let mut holders = absence.origins.union(&absence.shown_by);
        let are_few_silent = self.silent.len() < self.answered.len().max(1);
        if !are_few_silent || holders.any(|it| self.silent.contains(it)) {
            return false;
        }
        // A replica may acknowledge an update before it applies the update, so a read is the better witness.
        let had_it = if absence.shown_by.is_empty() {
            &absence.origins
        } else {
            &absence.shown_by
        };
        let is_final = self.is_marked && (self.covers_all || absence.shown_by.is_empty());
        is_final || absence.is_skipped || !had_it.is_disjoint(&absence.missed_by)
    }

    /// `None` if all replicas responded.
    pub fn incomplete_reads(&self) -> Option<FinalReads> {
        (!self.silent.is_empty()).then_some(FinalReads {
            answered: self.answered.len(),
            unanswered: self.silent.len(),
        })
    }
}

/// The numbers of the operations on an object.
pub(crate) fn operations_on(history: &History, key: u32) -> Vec<u32> {
    let numbered = (0u32..).zip(&history.operations);
    numbered
        .filter(|(_, it)| it.key == key)
        .map(|(number, _)| number)
        .collect()
}

pub(crate) fn is_read_only(history: &History, operation: &Operation) -> bool {
    match history.function_name(operation) {
        _ if history.has_own_model => false,
        name if functions::effect(name) == Some(functions::Effect::Steps) => {
            transaction::steps(&history.values, operation.input).all(|step| step.is_ok_and(|it| it.is_read()))
        }
        name => functions::is_read_only(name),
    }
}
