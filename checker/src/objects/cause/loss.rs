//! The evidence that an update is missing permanently, on all nodes or on some.

use super::{CANDIDATES_MAX, Causes};
use crate::objects::recorded::operation;
use crate::objects::visibility::{Effect, Observations};
use crate::{Evidence, Fate};
use history::Operation;
use rustc_hash::FxHashSet;

pub(crate) struct Loss {
    pub evidence: Evidence,
    /// The last reads that miss the update, as indices of the object's calls.
    pub misses: Vec<usize>,
}

/// The view of an object that a call has: its node's if the history names the node, otherwise its client's.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum View {
    Node(u16),
    Client(u64),
}

impl<'a> Causes<'_, 'a> {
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
        losses.min_by_key(|loss| loss.evidence.fate != Fate::Lost)
    }

    pub(super) fn loss(&self, object: &Observations<'_>, update: usize) -> Option<Loss> {
        let (settled, operation) = (&self.settled, |index: usize| self.operation(object, index));
        let final_ns = settled.final_reads_ns(operation(update).key);
        let (mut misses, mut others) = self.last_reads(object, update, final_ns.unwrap_or(0));
        if final_ns.is_none() {
            misses.retain(|read| {
                let is_same_view = self.view(object, update) == self.view(object, *read);
                settled.is_overdue(operation(update), operation(*read), is_same_view)
            });
        }
        let (last_miss, first_miss) = (*misses.first()?, *misses.last()?);
        if object.witnesses(update, first_miss).any(|it| !object.is_read(it))
            || self.hiding_failure(object, update, last_miss).is_some()
        {
            return None;
        }
        let last_update = object
            .calls
            .iter()
            .rposition(|it| !it.input && it.is_required())?;
        let has_node = |read: &usize| matches!(self.view(object, *read), View::Node(_));
        let is_queue = self.job.model.removal_nouns().is_some();
        if (final_ns.is_none() || is_queue) && !misses.iter().chain(&others).all(has_node) {
            // A client may have ended before the loss, or before its node caught up.
            let is_outdated = |read: usize, by: usize| settled.is_long_before(operation(read), operation(by));
            others.retain(|read| !is_outdated(*read, first_miss));
            if let Some(other) = others.first() {
                // Clients that disagree at the end may share a node that has caught up between their reads.
                let is_earlier = |read: &usize| !object.calls[last_miss].precedes(&object.calls[*read]);
                let mut earlier = object.reads_after(update).filter(is_earlier);
                let was_shown = earlier.any(|read| {
                    object
                        .effect(update, read)
                        .is_some_and(|it| it != Effect::Missing)
                });
                if is_queue
                    || !was_shown
                    || !is_outdated(last_update, last_miss)
                    || is_outdated(last_miss, *other)
                {
                    return None;
                }
            }
            misses.retain(|read| !is_outdated(*read, last_miss));
            others.retain(|read| !is_outdated(*read, last_miss));
        }
        // Each of two different sums may have the additions that the other lacks.
        let has_other_sum = |read: &&usize| {
            object.has_anonymous_updates
                && (final_ns.is_some() || settled.is_long_before(operation(last_update), operation(**read)))
                && object.calls[last_update].precedes(&object.calls[**read])
                && operation(**read).output != operation(last_miss).output
        };
        let dissent = others.first().or_else(|| misses.iter().find(has_other_sum));
        if dissent.is_none()
            && (settled.is_premature(operation(update), operation(last_miss))
                || self.is_origin_unread(object, update, &misses))
        {
            return None;
        }
        let number = |index: &usize| object.calls[*index].number;
        let mut last_reads = Vec::from_iter(misses.iter().chain(&others).map(number));
        last_reads.sort_unstable();
        let evidence = Evidence {
            fate: dissent.map_or(Fate::Lost, |_| Fate::Diverged),
            update: Some(number(&update)),
            read: number(&last_miss),
            witness: dissent.map(number),
            last_reads,
            lag_ns: final_ns.map_or_else(|| settled.catch_up_ns(), |_| 0),
        };
        Some(Loss { evidence, misses })
    }

    /// Whether the node that acknowledged an update to an eventually consistent object may have no final read. That node
    /// may still have the update.
    fn is_origin_unread(&self, object: &Observations<'_>, update: usize, reads: &[usize]) -> bool {
        let origin = self.view(object, update);
        if self.settled.final_reads.is_none() || reads.iter().any(|read| self.view(object, *read) == origin) {
            return false;
        }
        // In a file without nodes, the last reads are unanswered on the nodes that are down.
        let mut last_calls = object.calls.iter().rev().take(reads.len() + 1);
        matches!(origin, View::Node(_)) || last_calls.any(|call| call.input && !call.is_required())
    }

    /// The last read of each view since `from_ns`, the latest first: the reads that miss an update, and the others.
    fn last_reads(&self, object: &Observations<'_>, update: usize, from_ns: u64) -> (Vec<usize>, Vec<usize>) {
        let (mut views, listed) = (FxHashSet::default(), self.settled.final_reads.as_ref());
        object
            .reads_after(update)
            .take_while(|read| self.operation(object, *read).start_ns >= from_ns)
            .filter(|read| listed.is_none_or(|it| it.binary_search(&object.calls[*read].number).is_ok()))
            .filter(|read| {
                let view = self.view(object, *read);
                !views.contains(&view) && object.effect(update, *read).is_some() && views.insert(view)
            })
            .partition(|read| object.misses(*read, update))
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
