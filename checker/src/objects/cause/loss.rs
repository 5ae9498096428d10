//! The evidence that an update is missing permanently, on all nodes or on some.

use super::{CANDIDATES_MAX, Causes};
use crate::model::loss::{Absence, Ending, Replicas};
use crate::objects::recorded::operation;
use crate::objects::visibility::{Effect, Observations};
use crate::{Capability, Evidence, Fate};
use history::Operation;
use history::replicas::Replica;
use rustc_hash::FxHashSet;

pub(crate) struct Loss {
    pub evidence: Evidence,
    /// The last reads that miss the update, as indices of the object's calls.
    pub misses: Vec<usize>,
}

impl<'a> Causes<'_, 'a> {
    /// Looks for any update that an object has lost.
    pub fn any_loss(&self, key: u32) -> Option<Loss> {
        let object = self.job.check.observations(self.job.by_key.get(key))?;
        let mut replicas = FxHashSet::default();
        let last_reads = object
            .reads_after(0)
            .filter(|read| replicas.insert(self.replica(&object, *read)));
        let losses = last_reads.take(CANDIDATES_MAX).filter_map(|read| {
            let mut missed = (0..read).filter(|update| object.misses(read, *update));
            let is_own = |update: &usize| self.replica(&object, *update) == self.replica(&object, read);
            self.loss(&object, missed.next()?)
                .or_else(|| self.loss(&object, missed.find(is_own)?))
        });
        losses.min_by_key(|loss| loss.evidence.fate != Fate::Lost)
    }

    pub(super) fn loss(&self, object: &Observations<'_>, update: usize) -> Option<Loss> {
        let (settled, operation) = (&self.settled, |index: usize| self.operation(object, index));
        let final_ns = settled.final_reads_ns(operation(update).key);
        let (mut misses, mut others) = self.last_reads(object, update, final_ns.unwrap_or(0));
        if final_ns.is_none() {
            misses.retain(|read| {
                let is_same_replica = self.replica(object, update) == self.replica(object, *read);
                settled.is_overdue(operation(update), operation(*read), is_same_replica)
            });
        }
        let (last_miss, first_miss) = (*misses.first()?, *misses.last()?);
        if object.witnesses(update, first_miss).any(|it| !object.is_read(it)) {
            return None;
        }
        let last_update = object
            .calls
            .iter()
            .rposition(|it| !it.input && it.is_required())?;
        let has_node = |read: &usize| matches!(self.replica(object, *read), Replica::Node(_));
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
                || !self.is_lost(object, update, &misses))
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

    /// Applies the [rule for a loss](crate::model::loss) to an update that all last reads miss.
    fn is_lost(&self, object: &Observations<'_>, update: usize, misses: &[usize]) -> bool {
        let replica = |index: usize| self.replica(object, index);
        let shows = |read: &usize| {
            object
                .effect(update, *read)
                .is_some_and(|it| it != Effect::Missing)
        };
        let mut later = (update..misses[0]).filter(|it| object.calls[update].precedes(&object.calls[*it]));
        // A removal changes a queue, so a replica cannot serve it alone.
        let is_queue = self.job.model.removal_nouns().is_some();
        let is_ordered = !self.job.model.has(Capability::Eventual);
        // An eventually consistent node may be the only one to have an update that it acknowledged.
        let origin = replica(update);
        if !is_ordered
            && matches!(origin, Replica::Node(_))
            && misses.iter().all(|read| replica(*read) != origin)
        {
            return false;
        }
        let numbers = self.job.by_key.get(self.operation(object, update).key);
        Ending::new(self.job.history, numbers).proves_loss(&Absence {
            origins: Replicas::from_iter([origin]),
            shown_by: object.reads_after(update).filter(shows).map(replica).collect(),
            missed_by: misses.iter().copied().map(replica).collect(),
            is_skipped: is_queue
                || is_ordered && later.any(|it| object.effect(it, misses[0]) == Some(Effect::Visible)),
        })
    }

    /// The last read of each replica since `from_ns`, the latest first: the reads that miss an update, and the others.
    fn last_reads(&self, object: &Observations<'_>, update: usize, from_ns: u64) -> (Vec<usize>, Vec<usize>) {
        let (mut replicas, listed) = (FxHashSet::default(), self.settled.final_reads.as_ref());
        object
            .reads_after(update)
            .take_while(|read| self.operation(object, *read).start_ns >= from_ns)
            .filter(|read| listed.is_none_or(|it| it.binary_search(&object.calls[*read].number).is_ok()))
            .filter(|read| {
                let replica = self.replica(object, *read);
                !replicas.contains(&replica)
                    && object.effect(update, *read).is_some()
                    && replicas.insert(replica)
            })
            .partition(|read| object.misses(*read, update))
    }

    fn operation(&self, object: &Observations<'_>, index: usize) -> &'a Operation {
        operation(self.job.history, &object.calls[index])
    }

    fn replica(&self, object: &Observations<'_>, index: usize) -> Replica {
        Replica::of(self.job.history, self.operation(object, index))
    }
}
