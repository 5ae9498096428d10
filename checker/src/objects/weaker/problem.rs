//! The calls on all objects of a history, and parts of them, as the input of a search in process order.
//!
//! A part *keeps* some operations. The other operations are *relaxed*: reads are dropped, and updates may take
//! effect at any time or never. If a part has no legal order, the whole history has none.

use crate::consistency::process_order::{self, Entry, Failure, RealTime};
use crate::objects::check::ObjectCheck;
use crate::objects::object::Access;
use crate::proof::counterexample::{Context, events};
use crate::search::erased::{ErasedCall, ErasedCalls, ErasedSpec};
use crate::search::groups::Groups;
use crate::spec::is_pure;
use crate::{Budget, Violation};
use history::{Event, History};
use rustc_hash::FxHashSet;
use std::collections::BTreeMap;

pub(crate) struct Objects<'a> {
    pub history: &'a History,
    /// The calls of each key.
    pub calls: Vec<ErasedCalls<'a>>,
    /// By operation number.
    accesses: Vec<Access>,
}

impl<'a> Objects<'a> {
    /// `check` must have validated the operations.
    pub fn new(history: &'a History, check: &'a dyn ObjectCheck, by_key: &Groups) -> Self {
        let keys = 0..history.keys.len() as u32;
        Objects {
            history,
            calls: keys.map(|key| check.erased(by_key.get(key))).collect(),
            accesses: history.operations.iter().map(|it| check.access(it)).collect(),
        }
    }

    pub fn spec(&self, key: u32) -> &ErasedSpec<'_> {
        self.calls[key as usize].spec()
    }

    /// Returns a legal order of `entries` that keeps the order of each process.
    pub fn search(
        &self,
        entries: &[Entry],
        real_time: RealTime,
        budget: &Budget,
    ) -> Result<Vec<Entry>, Failure> {
        process_order::search(&|key| self.spec(key), entries, real_time, budget)
    }

    /// The calls that can matter, in the order of their invocations: all but the reads without a response.
    pub fn entries(&self) -> Vec<Entry> {
        let keys = 0..self.calls.len() as u32;
        let mut entries: Vec<Entry> = keys.flat_map(|key| self.entries_of(key)).collect();
        entries.sort_by_key(|entry| entry.call.number);
        entries
    }

    pub fn entries_of(&self, key: u32) -> impl Iterator<Item = Entry> {
        let entries = self.calls[key as usize].calls().iter().map(move |call| Entry {
            call: *call,
            key,
            process: Some(self.history.operations[call.number as usize].process),
            is_read: is_pure(self.spec(key), call),
            access: self.accesses[call.number as usize],
        });
        entries.filter(|entry| entry.call.is_required() || !entry.is_read)
    }

    /// The calls of a key, without the updates of unknown outcome that no response needs.
    pub fn needed_entries_of(&self, key: u32) -> Vec<Entry> {
        let mut entries: Vec<Entry> = self.entries_of(key).collect();
        let calls = entries.iter().map(|entry| &entry.call);
        let (required, optional): (Vec<&ErasedCall>, Vec<&ErasedCall>) =
            calls.partition(|call| call.is_required());
        let relevant = self.spec(key).relevant(&required, &optional).into_iter();
        // Updates with equal inputs differ in their processes, so none of them can replace another.
        let inputs: FxHashSet<u32> = relevant.map(|index| optional[index].input).collect();
        entries.retain(|entry| entry.call.is_required() || inputs.contains(&entry.call.input));
        entries
    }

    /// The relaxed updates of a key, for kept calls that are sorted by number.
    pub fn relaxed_updates(&self, key: u32, kept: &[Entry]) -> Vec<ErasedCall> {
        let is_kept = |entry: &Entry| {
            let index = kept.binary_search_by_key(&entry.call.number, |kept| kept.call.number);
            index.is_ok()
        };
        let updates = self
            .entries_of(key)
            .filter(|entry| !entry.is_read && !is_kept(entry));
        updates.map(|entry| entry.call.relaxed()).collect()
    }

    /// The relaxed updates that can matter to the kept calls.
    pub fn relevant_updates(&self, kept: &[Entry]) -> Vec<ErasedCall> {
        let mut relevant = Vec::new();
        for (key, core) in by_key(kept) {
            let free = self.relaxed_updates(key, kept);
            let indices = self.spec(key).relevant(&core, &Vec::from_iter(&free));
            relevant.extend(indices.into_iter().map(|index| free[index]));
        }
        relevant
    }

    /// The part that keeps some calls: the relaxed updates, possibly merged, followed by the kept calls.
    pub fn part(&self, kept: &[Entry]) -> Vec<Entry> {
        let mut entries = Vec::new();
        for (key, core) in by_key(kept) {
            let free = self.spec(key).around(&core, self.relaxed_updates(key, kept));
            entries.extend(free.into_iter().map(|call| Entry {
                call,
                key,
                process: None,
                is_read: false,
                access: Access::default(),
            }));
        }
        entries.extend(kept);
        entries
    }

    /// A violation as a history: its operations, and the relevant other updates with an unknown outcome.
    pub fn counterexample(&self, violation: &Violation) -> Vec<Event> {
        let members: FxHashSet<u32> = violation.core.iter().map(|member| member.operation).collect();
        let mut core = self.entries();
        core.retain(|entry| members.contains(&entry.call.number));
        let context = Context {
            free: self.relevant_updates(&core).iter().map(|it| it.number).collect(),
            keeps_processes: true,
            ..Context::default()
        };
        events(self.history, violation, &context, &|_| None)
    }
}

/// The calls of each key that has any.
pub(super) fn by_key(entries: &[Entry]) -> BTreeMap<u32, Vec<&ErasedCall>> {
    let mut keys = BTreeMap::<u32, Vec<&ErasedCall>>::new();
    for entry in entries {
        keys.entry(entry.key).or_default().push(&entry.call);
    }
    keys
}
