//! Decides which reads show the final state of an object, so that a missing update is lost and not just late.
//!
//! A run marks its final reads. Most files of other tools simply end, perhaps during a fault or a moment after the
//! last update. Their reads count only if the update is overdue.

use crate::Capability;
use crate::objects::job::Job;
use crate::objects::recorded::operation;
use crate::objects::visibility::{Effect, Observations};
use history::replicas::{self, Outages};
use history::timeline::{self, CATCH_UP_NS};
use history::{History, Operation};
use rustc_hash::{FxHashMap, FxHashSet};
use std::sync::OnceLock;

/// The lag is measured on this many objects, with about this many pairs of an update and a read in total.
const OBJECTS_MAX: usize = 100;
const PAIRS_MAX: usize = 1_000_000;

pub(super) struct Settled<'j, 'a> {
    job: &'j Job<'a>,
    invalid_keys: Vec<u32>,
    outages: Outages,
    catch_up_ns: OnceLock<u64>,
    /// The numbers of the final reads, ascending, if the model selects them.
    pub final_reads: Option<Vec<u32>>,
}

impl<'j, 'a> Settled<'j, 'a> {
    pub fn new(job: &'j Job<'a>, invalid_keys: Vec<u32>) -> Self {
        Settled {
            job,
            invalid_keys,
            outages: Outages::new(job.history),
            final_reads: None,
            catch_up_ns: OnceLock::new(),
        }
    }

    /// See [`timeline::final_reads_ns`].
    pub fn final_reads_ns(&self, key: u32) -> Option<u64> {
        let history = self.job.history;
        // Such a model checks only final reads.
        if self.job.model.has(Capability::Eventual) {
            return Some(0);
        }
        timeline::final_reads_ns(history, key).or(history.has_drains.then_some(0))
    }

    /// Whether an update should have reached a read long ago. A fault may delay the update, except on the way to the
    /// node that has acknowledged it.
    pub fn is_overdue(&self, update: &Operation, read: &Operation, is_same_node: bool) -> bool {
        self.is_long_before(update, read)
            && (is_same_node || !self.outages.around(read, self.catch_up_ns()).may_withhold(update))
    }

    /// Whether the system had time to catch up between two operations.
    pub fn is_long_before(&self, first: &Operation, second: &Operation) -> bool {
        let gap_ns = second.start_ns.saturating_sub(first.end_ns);
        // The first test usually saves the measurement.
        gap_ns >= CATCH_UP_NS && gap_ns >= self.catch_up_ns()
    }

    /// Whether the model takes a read as final only because the file ends there, too soon after an update.
    pub fn is_premature(&self, update: &Operation, read: &Operation) -> bool {
        let history = self.job.history;
        self.final_reads.is_some()
            && timeline::final_reads_ns(history, read.key).is_none()
            && history.has_times()
            && !self.is_long_before(update, read)
    }

    /// The time after which an update is overdue.
    pub fn catch_up_ns(&self) -> u64 {
        *self.catch_up_ns.get_or_init(|| {
            let (job, keys) = (self.job, &self.invalid_keys);
            let sample = keys.iter().step_by(keys.len().div_ceil(OBJECTS_MAX));
            let pairs_max = PAIRS_MAX / sample.len();
            let objects = sample.filter_map(|key| job.check.observations(job.by_key.get(*key)));
            let lags_ns = objects.filter_map(|object| longest_lag_ns(job.history, &object, pairs_max));
            replicas::catch_up_ns(lags_ns.max().unwrap_or(0))
        })
    }
}

/// The longest time for which a node missed an update before it caught up.
fn longest_lag_ns(history: &History, object: &Observations<'_>, pairs_max: usize) -> Option<u64> {
    const UPDATES_MIN: usize = 16;
    let operation = |index: usize| operation(history, &object.calls[index]);
    let last_update = object
        .calls
        .iter()
        .rposition(|it| !it.input && it.is_required())?;
    let last_ns = operation(object.calls.len() - 1).start_ns;
    let quiet_ns = operation(last_update)
        .end_ns
        .saturating_add(CATCH_UP_NS)
        .max(last_ns.saturating_sub(CATCH_UP_NS));
    let has_quiet_end = quiet_ns <= last_ns;
    let lag_ns = |update: usize| {
        let mut caught_up = FxHashSet::default();
        // Without nodes, all clients count as one node, except the clients that still miss the update after the workload.
        let mut is_stuck = FxHashMap::default();
        let mut effect = |call: usize| {
            let (effect, read) = (object.effect(update, call)?, operation(call));
            let misses_at_end = effect == Effect::Missing && read.start_ns >= quiet_ns;
            let counts = !has_quiet_end
                || history.node_name(read).is_some()
                || !*is_stuck.entry(history.client(read)).or_insert(misses_at_end);
            counts.then_some(effect)
        };
        let last_miss = (update..object.calls.len()).rfind(|call| match effect(*call) {
            Some(Effect::Missing) => caught_up.contains(&operation(*call).node),
            effect => {
                caught_up.extend(effect.map(|_| operation(*call).node));
                false
            }
        })?;
        Some(
            operation(last_miss)
                .start_ns
                .saturating_sub(operation(update).end_ns),
        )
    };
    let updates = Vec::from_iter((0..object.calls.len()).filter(|it| !object.is_read(*it)));
    let stride = updates.len() / (pairs_max / object.calls.len().max(1)).max(UPDATES_MIN);
    updates
        .into_iter()
        .step_by(stride.max(1))
        .filter_map(lag_ns)
        .max()
}
