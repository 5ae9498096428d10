//! The keys of a round: which to write, which to read, and how many writes were read again.
//!
//! Most writes get a new key. With one key, a later write would hide the loss of an earlier write. Appends share one list.

use std::collections::BTreeSet;

use serde_json::json;

use crate::reigns::Reign;
use crate::search::LogReport;
use crate::stepper::{Options, Store};
use crate::trace::{Call, Operation, Outcome, Trace};

pub(crate) struct Ledger<'a> {
    store: &'a Store,
    audits_with_writes: bool,
}

/// The keys that calls have used, in ascending order.
pub(crate) fn keys(trace: &Trace) -> Vec<u64> {
    let mut keys = Vec::from_iter(trace.calls.iter().map(|call| call.key));
    keys.sort_unstable();
    keys.dedup();
    keys
}

impl<'a> Ledger<'a> {
    pub(crate) fn new(options: &'a Options) -> Ledger<'a> {
        Ledger {
            store: options.store.as_ref().expect("a log has a store"),
            audits_with_writes: options.audits_with_writes(),
        }
    }

    pub(crate) fn read(&self, key: u64) -> Operation {
        self.store.read(key)
    }

    pub(crate) fn is_read(&self, call: &Call) -> bool {
        self.store.is_read(call)
    }

    pub(crate) fn new_key(&self, trace: &Trace) -> u64 {
        self.store.new_key(trace)
    }

    pub(crate) fn new_write(&self, trace: &Trace) -> Operation {
        self.write(trace, self.new_key(trace))
    }

    pub(crate) fn write(&self, trace: &Trace, key: u64) -> Operation {
        self.store.write(trace, key)
    }

    /// A compare-and-set from the last value that a client has sent for a key, or else a write.
    pub(crate) fn replace(&self, trace: &Trace, key: u64) -> Operation {
        let write = self.write(trace, key);
        let mut calls = trace.calls.iter().rev().filter(|call| call.key == key);
        match (self.store, calls.find_map(Call::value)) {
            (Store::Registers { has_cas: true }, Some(old)) => Operation {
                function: "cas".to_owned(),
                argument: json!([old, write.argument]),
                ..write
            },
            _ => write,
        }
    }

    /// The keys that have had a value in a response since a step, the latest first.
    pub(crate) fn promised_since(&self, trace: &Trace, step: usize) -> Vec<u64> {
        let has_value = |call: &&Call| match &call.outcome {
            Outcome::Ok(value) => !self.is_read(call) || !value.is_null(),
            _ => false,
        };
        let mut promises: Vec<&Call> = trace.calls.iter().filter(has_value).collect();
        promises.sort_by_key(|call| (call.ended, call.started));
        let mut keys = Vec::new();
        for (position, call) in promises.iter().enumerate().rev() {
            let is_new =
                !self.is_read(call) || promises[..position].iter().all(|other| other.key != call.key);
            if is_new && call.ended >= Some(step) && !keys.contains(&call.key) {
                keys.push(call.key);
            }
        }
        keys
    }

    /// The keys that a node has not read since their last write began, the latest first. Writes that were refused at
    /// once do not count.
    pub(crate) fn unread_at(&self, trace: &Trace, node: usize) -> Vec<u64> {
        let (mut seen, mut keys) = (Vec::new(), Vec::new());
        for call in trace.calls.iter().rev() {
            let is_refused = call
                .ended
                .is_some_and(|end| trace.input_step(end) == call.started)
                && !call.is_ok();
            let counts = if self.is_read(call) {
                call.node == node && call.is_ok()
            } else {
                !is_refused
            };
            if counts && !seen.contains(&call.key) {
                seen.push(call.key);
                keys.extend((!self.is_read(call)).then_some(call.key));
            }
        }
        keys
    }

    /// The keys of the refused and open writes that no read has followed. A refusal that took time comes first, because
    /// its write was probably in a log. Then the oldest comes first.
    pub(crate) fn unsettled(&self, trace: &Trace) -> Vec<u64> {
        let is_settled = |write: &Call| {
            trace.calls.iter().any(|it| {
                it.key == write.key && it.is_ok() && it.started >= write.ended.unwrap_or(write.started)
            })
        };
        let mut writes = Vec::from_iter(
            trace
                .calls
                .iter()
                .filter(|it| !it.is_ok() && !self.is_read(it) && !is_settled(it)),
        );
        writes.sort_by_key(|it| {
            (
                it.ended.is_some_and(|end| trace.input_step(end) == it.started),
                it.outcome != Outcome::Fail,
            )
        });
        let mut keys = Vec::from_iter(writes.iter().map(|it| it.key));
        keys.dedup();
        keys
    }

    pub(crate) fn count(&self, trace: &Trace, reigns: &[Reign], is_leaderless: bool, report: &mut LogReport) {
        let successes = || trace.calls.iter().filter(|call| call.is_ok());
        let changes = if is_leaderless {
            Vec::new()
        } else {
            changes(trace, reigns)
        };
        report.plans_begun += usize::from(!reigns.is_empty());
        report.leader_changes += changes.len();
        for write in successes().filter(|call| !self.is_read(call)) {
            let change = changes.iter().find(|&&step| Some(step) > write.ended);
            let is_check = |read: &Call| {
                let since = if is_leaderless && read.node != write.node {
                    write.ended
                } else {
                    change.copied()
                };
                (self.is_read(read) || self.audits_with_writes)
                    && read.key == write.key
                    && since.is_some_and(|at| read.started >= at)
            };
            report.acknowledged_writes += 1;
            report.writes_read_again += usize::from(successes().any(is_check));
        }
    }
}

/// The first steps of the reigns in which another node than before completed a call.
fn changes(trace: &Trace, reigns: &[Reign]) -> Vec<usize> {
    let successes = trace.calls.iter().filter(|call| call.is_ok());
    let reign_at = |step| reigns.iter().rposition(|reign| Some(reign.step) <= step);
    let served = BTreeSet::from_iter(successes.filter_map(|call| reign_at(call.ended)));
    let served = Vec::from_iter(served.into_iter().map(|index| &reigns[index]));
    let changes = served.windows(2).filter(|pair| pair[0].leader != pair[1].leader);
    changes.map(|pair| pair[1].step).collect()
}
