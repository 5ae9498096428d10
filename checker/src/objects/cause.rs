//! Decides why a response missed an acknowledged update. A counterexample looks the same for each cause, so the
//! evidence has to come from the rest of the history.
//!
//! | cause | evidence |
//! |---|---|
//! | stale read | A later response shows the update, or the object's reads are proven to lag that long. |
//! | lost update | The last reads miss the update, although the system had time to catch up. |
//! | diverged nodes | The same, but only on some nodes. |
//!
//! Without such evidence, a violation keeps the family [`Family::MISSED_UPDATE`].
//!
//! Read next: `stale` for stale reads, `settled` for the time to catch up.

mod settled;
mod stale;

use super::job::Job;
use super::recorded::operation;
use super::visibility::{Effect, Observations};
use crate::verdict::sentence;
use crate::{Family, Violation};
use history::Operation;
use rustc_hash::FxHashSet;
use settled::Settled;
use stale::is_stale;

/// Maximum number of updates or reads that are tried as evidence. Each takes a pass over the calls of the object.
const CANDIDATES_MAX: usize = 16;

/// Evidence that an update is missing permanently. The numbers are indices of the object's calls.
pub(super) struct Loss {
    pub update: usize,
    /// The last reads that miss the update, the latest first.
    pub misses: Vec<usize>,
    /// The last read of another node, which does not miss the update.
    pub dissent: Option<usize>,
}

/// The view of an object that a call has: its node's if the history names the node, otherwise its client's.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum View {
    Node(u16),
    Client(u64),
}

pub(super) struct Causes<'j, 'a> {
    job: &'j Job<'a>,
    settled: Settled<'j, 'a>,
}

impl<'j, 'a> Causes<'j, 'a> {
    pub fn new(job: &'j Job<'a>, invalid_keys: Vec<u32>) -> Self {
        let settled = Settled::new(job, invalid_keys);
        Causes { job, settled }
    }

    /// Looks for any update that an object has lost.
    pub fn any_loss(&self, key: u32) -> Option<Loss> {
        let object = self.job.check.observations(self.job.by_key.get(key))?;
        let mut views = FxHashSet::default();
        let last_reads = object
            .reads_after(0)
            .filter(|read| views.insert(self.view(&object, *read)));
        let losses = last_reads
            .take(CANDIDATES_MAX)
            .filter_map(|read| self.loss(&object, (0..read).find(|update| object.misses(read, *update))?));
        losses.min_by_key(|loss| loss.dissent.is_some())
    }

    /// Gives a violation that shows a missed update the kind of its cause, if the history has evidence for one.
    pub fn name(&self, violation: &mut Violation) {
        let Job { model, check, .. } = self.job;
        let symptom = *model.kind(violation).family;
        // The elements of a queue seem to overtake a lost element.
        let is_overtaken = symptom == Family::WRONG_ORDER && model.removal_nouns().is_some();
        if symptom != Family::MISSED_UPDATE && !is_overtaken {
            return;
        }
        let Some(object) = check.observations(self.job.by_key.get(violation.key)) else {
            return;
        };
        let index = |number: u32| {
            object
                .calls
                .binary_search_by_key(&number, |call| call.number)
                .ok()
        };
        let core = Vec::from_iter(violation.core.iter().filter_map(|it| index(it.operation)));
        let read = core.iter().copied().rfind(|member| object.is_read(*member));
        let is_missed = |update: &usize| read.is_none_or(|read| object.misses(read, *update));
        let missed = Vec::from_iter(core.into_iter().filter(is_missed).take(CANDIDATES_MAX));
        let family = if let Some(loss) = missed.iter().find_map(|update| self.loss(&object, *update)) {
            let calls = [loss.update, loss.misses[0]].into_iter().chain(loss.dissent);
            let numbers = Vec::from_iter(calls.map(|index| object.calls[index].number));
            if let Some(text) = check.describe_loss(violation.key, &numbers) {
                (violation.sentence, violation.spans) = sentence::split(&text);
            }
            loss.dissent.map_or(model.0.loss, |_| &Family::DIVERGED)
        } else if read.is_some_and(|read| is_stale(self.job.history, &object, read, &missed)) {
            &Family::STALE_READ
        } else {
            return;
        };
        if let Some(kind) = model.kinds().find(|kind| kind.family == family) {
            violation.code = kind.code;
        }
    }

    fn loss(&self, object: &Observations<'_>, update: usize) -> Option<Loss> {
        let operation = |index: usize| self.operation(object, index);
        let final_ns = self.settled.final_reads_ns(operation(update).key);
        let (mut views, mut misses, mut others) = (FxHashSet::default(), Vec::new(), Vec::new());
        let is_final = |read: &usize| final_ns.is_none_or(|from_ns| operation(*read).start_ns >= from_ns);
        for read in object.reads_after(update).take_while(is_final) {
            if let Some(effect) = object.effect(update, read)
                && views.insert(self.view(object, read))
            {
                if effect == Effect::Missing {
                    &mut misses
                } else {
                    &mut others
                }
                .push(read);
            }
        }
        if final_ns.is_none() {
            misses.retain(|read| {
                let is_same_view = self.view(object, update) == self.view(object, *read);
                self.settled
                    .is_overdue(operation(update), operation(*read), is_same_view)
            });
        }
        let first_miss = *misses.last()?;
        if object.witnesses(update, first_miss).any(|it| !object.is_read(it)) {
            return None;
        }
        let has_node = |read: &usize| matches!(self.view(object, *read), View::Node(_));
        if !misses.iter().chain(&others).all(has_node) {
            // A client may have ended before the loss. Clients that disagree at the end may share a node that has
            // caught up between their reads.
            let is_outdated = |read: &usize| {
                self.settled
                    .is_long_before(operation(*read), operation(first_miss))
            };
            if !others.iter().all(is_outdated) {
                return None;
            }
            others.clear();
        }
        Some(Loss {
            update,
            misses,
            dissent: others.first().copied(),
        })
    }

    fn operation(&self, object: &Observations<'_>, index: usize) -> &'a Operation {
        operation(self.job.history, &object.calls[index])
    }

    fn view(&self, object: &Observations<'_>, index: usize) -> View {
        let (history, operation) = (self.job.history, self.operation(object, index));
        match history.node_name(operation) {
            Some(_) => View::Node(operation.node),
            None => View::Client(history.client(operation)),
        }
    }
}
