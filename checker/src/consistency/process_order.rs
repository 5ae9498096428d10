//! Searches for one legal order of the calls on several objects that keeps the order of each process.
//!
//! The search is depth first, and remembers the prefixes that lead nowhere. Four rules keep it small, and none
//! of them loses an order:
//!
//! * A read is placed as soon as it is legal, because it changes nothing.
//! * An optional update is placed only directly before a call on the same object that depends on it.
//! * An update does not replace a value that a later call needs and no other update writes.
//! * After an update, the calls of its object must still have a legal order by themselves. Without this rule,
//!   a wrong choice might show only in the final reads, after choices for all other objects.
//!
//! Read next: `prefix` for the state of the search, `supply` for the needed values.

mod entry;
mod prefix;
mod supply;

pub(crate) use entry::{Access, Entry, RealTime};

use crate::budget::Account;
use crate::{Budget, Limit, SequentialSpec};
use indexmap::IndexSet;
use prefix::{Fact, INITIAL, Prefix, fingerprint};
use rustc_hash::{FxBuildHasher, FxHashMap};

/// Steps for trying one update.
const STEPS_PER_UPDATE: usize = 8;
/// Number of tried updates between two checks of the limits.
const UPDATES_PER_CHECK: usize = 128;
/// Approximate bytes for each call, and for each visited prefix.
const BYTES_PER_CALL: usize = 200;
const BYTES_PER_PREFIX: usize = 64;
/// Maximum number of reads, and of updates, in [`Failure::blocked`].
const BLOCKED_MAX: usize = 16;

/// A specification whose inputs and outputs are numbers. Equal inputs have equal numbers.
pub(crate) trait Numbered: SequentialSpec<Input = u32, Output = u32> {}

impl<S: SequentialSpec<Input = u32, Output = u32> + ?Sized> Numbered for S {}

/// A search that found no order.
pub(crate) struct Failure {
    /// `None` if there is no legal order.
    pub limit: Option<Limit>,
    /// Calls that could not follow the longest prefix, the most urgent first.
    pub blocked: Vec<Entry>,
}

/// Returns a legal order of `entries`, which are in the order of their invocations.
pub(crate) fn search<'a, S: Numbered + ?Sized + 'a>(
    spec_of_key: &'a dyn Fn(u32) -> &'a S,
    entries: &[Entry],
    real_time: RealTime,
    budget: &'a Budget,
) -> Result<Vec<Entry>, Failure> {
    let mut states = States {
        spec_of_key,
        known: FxHashMap::default(),
        account: budget.account(),
        bytes: entries.len() * BYTES_PER_CALL,
        updates: 0,
    };
    states.account.add_steps(entries.len() * STEPS_PER_UPDATE);
    let mut search = Search::new(entries.to_vec(), real_time);
    search.split_by_key(real_time);
    match search.run(&mut states) {
        Ok(true) => {
            let trail = search.prefix.trail.iter();
            Ok(trail.map(|(index, _)| entries[*index as usize]).collect())
        }
        result => Err(Failure {
            limit: result.err(),
            blocked: search
                .blocked
                .iter()
                .map(|index| entries[*index as usize])
                .collect(),
        }),
    }
}

/// The numbered states of the objects, and the resources that all searches for one order use.
struct States<'a, S: Numbered + ?Sized> {
    spec_of_key: &'a dyn Fn(u32) -> &'a S,
    known: FxHashMap<u32, IndexSet<S::State, FxBuildHasher>>,
    account: Account<'a>,
    bytes: usize,
    updates: usize,
}

impl<S: Numbered + ?Sized> States<'_, S> {
    /// The state after a call; `None` if the call is illegal in `state`.
    fn after(&mut self, entry: &Entry, state: u32) -> Option<u32> {
        let spec = (self.spec_of_key)(entry.key);
        let known = self.known.entry(entry.key).or_default();
        if known.is_empty() {
            assert_eq!(known.insert_full(spec.initial()).0 as u32, INITIAL);
        }
        self.account.add_steps(2);
        let next = spec.step(
            &known[state as usize],
            &entry.call.input,
            entry.call.output.as_ref(),
        )?;
        if entry.is_read {
            return Some(state);
        }
        let bytes = spec.state_bytes(&next);
        self.account.add_steps(bytes / 256);
        let (number, is_new) = known.insert_full(next);
        self.bytes += usize::from(is_new) * (bytes + BYTES_PER_PREFIX);
        Some(number as u32)
    }

    fn count_update(&mut self) -> Result<(), Limit> {
        self.account.add_steps(STEPS_PER_UPDATE);
        self.updates += 1;
        match self.updates % UPDATES_PER_CHECK {
            1 => self.account.set_held_bytes(self.bytes),
            _ => Ok(()),
        }
    }
}

/// An optional update that no call has depended on yet.
#[derive(Clone, Copy)]
struct Unobserved {
    key: u32,
    /// The state before the update.
    before: u32,
}

/// A prefix on the path of the search, and the updates that have yet to be tried after it.
struct Choice {
    id: u128,
    length: usize,
    unobserved: Option<Unobserved>,
    /// The required updates, the last to try first.
    required: Vec<u32>,
    /// The first class of optional updates.
    class: (u32, u32),
}

struct Search {
    prefix: Prefix,
    /// Whether a prefix can be completed, by fingerprint.
    results: FxHashMap<u128, bool>,
    /// With several objects, a search for each of them that has placed the same calls.
    by_key: FxHashMap<u32, Search>,
    /// The index of each call in the search for its key.
    index_in_key: Vec<u32>,
    blocked: Vec<u32>,
    /// Number of calls that remained when `blocked` was recorded.
    remaining_min: usize,
}

impl Search {
    fn new(entries: Vec<Entry>, real_time: RealTime) -> Search {
        Search {
            prefix: Prefix::new(entries, real_time),
            results: FxHashMap::default(),
            by_key: FxHashMap::default(),
            index_in_key: Vec::new(),
            blocked: Vec::new(),
            remaining_min: usize::MAX,
        }
    }

    fn split_by_key(&mut self, real_time: RealTime) {
        let mut by_key: FxHashMap<u32, Vec<Entry>> = FxHashMap::default();
        for entry in &self.prefix.entries {
            let entries = by_key.entry(entry.key).or_default();
            self.index_in_key.push(entries.len() as u32);
            entries.push(*entry);
        }
        if by_key.len() > 1 {
            let search = |(key, entries)| (key, Search::new(entries, real_time));
            self.by_key = by_key.into_iter().map(search).collect();
        }
    }

    /// Whether the prefix can be completed. If so, the prefix is left complete, or at a point from which an
    /// earlier run completed it.
    fn run(&mut self, states: &mut States<'_, impl Numbered + ?Sized>) -> Result<bool, Limit> {
        let reads: Vec<u32> = self.prefix.next_reads.iter().map(|(_, read)| *read).collect();
        self.place_reads(reads, states);
        let mut path: Vec<Choice> = Vec::new();
        let mut unobserved: Option<Unobserved> = None;
        loop {
            let pending = unobserved.map_or(0, |last| fingerprint(Fact::Unobserved, last.key, last.before));
            let id = self.prefix.fingerprint ^ pending;
            match self.results.get(&id) {
                Some(false) => {}
                None if self.prefix.remaining > 0 => path.push(self.choice(id, unobserved, states)),
                _ => {
                    self.results.extend(path.iter().map(|choice| (choice.id, true)));
                    return Ok(true);
                }
            }
            loop {
                let Some(choice) = path.last_mut() else {
                    return Ok(false);
                };
                self.truncate(choice.length);
                states.count_update()?;
                let Some(update) = self.next_update(choice, states) else {
                    self.results.insert(choice.id, false);
                    self.record_blocked();
                    path.pop();
                    continue;
                };
                if let Some(next) = self.place_update(update, choice.unobserved, states)? {
                    unobserved = next;
                    break;
                }
            }
        }
    }

    fn choice(
        &self,
        id: u128,
        unobserved: Option<Unobserved>,
        states: &mut States<'_, impl Numbered + ?Sized>,
    ) -> Choice {
        let entry = |index: &u32| &self.prefix.entries[*index as usize];
        let updates = self.prefix.next_updates.iter().copied();
        let mut required: Vec<u32> = updates.take_while(|index| self.prefix.is_due(*index)).collect();
        states.account.add_steps(required.len() / 4);
        states.account.add_states(1);
        states.bytes += BYTES_PER_PREFIX + size_of_val(required.as_slice());
        required.retain(|index| unobserved.is_none_or(|last| last.key == entry(index).key));
        required.sort_unstable_by_key(|index| std::cmp::Reverse(entry(index).call.complete));
        Choice {
            id,
            length: self.prefix.trail.len(),
            unobserved,
            required,
            class: (unobserved.map_or(0, |last| last.key), 0),
        }
    }

    fn next_update(
        &self,
        choice: &mut Choice,
        states: &mut States<'_, impl Numbered + ?Sized>,
    ) -> Option<u32> {
        choice.required.pop().or_else(|| {
            let last_class = (choice.unobserved.map_or(u32::MAX, |last| last.key), u32::MAX);
            let mut steps = 0;
            let found = self.prefix.optional_update(choice.class, last_class, &mut steps);
            states.account.add_steps(steps);
            let ((key, input), update) = found?;
            choice.class = (key, input + 1);
            Some(update)
        })
    }

    /// Places an update and the reads that it allows. Returns `None` if that leads nowhere, and otherwise the
    /// update if it is unobserved.
    fn place_update(
        &mut self,
        update: u32,
        previous: Option<Unobserved>,
        states: &mut States<'_, impl Numbered + ?Sized>,
    ) -> Result<Option<Option<Unobserved>>, Limit> {
        let entry = self.prefix.entries[update as usize];
        let (key, is_optional) = (entry.key, !entry.call.is_required());
        let before = self.prefix.state(key);
        let Some(after) = states.after(&entry, before) else {
            return Ok(None);
        };
        let is_previous_needless =
            previous.is_some_and(|last| states.after(&entry, last.before) == Some(after));
        if is_previous_needless || is_optional && after == before {
            return Ok(None);
        }
        self.place(update, after);
        if after != before && self.prefix.supply.is_lost_by(&entry) {
            return Ok(None);
        }
        let length = self.prefix.trail.len();
        let reads = self.prefix.next_reads.range((key, 0)..=(key, u32::MAX));
        let mut reads: Vec<u32> = reads.map(|(_, read)| *read).collect();
        let successor = self.prefix.successor(update);
        reads.extend(successor.filter(|next| self.prefix.entries[*next as usize].key != key));
        self.place_reads(reads, states);
        if is_optional && self.prefix.trail.len() == length {
            return Ok(Some(Some(Unobserved { key, before })));
        }
        if let Some(object) = self.by_key.get_mut(&key) {
            let length = object.prefix.trail.len();
            let is_possible = object.run(states)?;
            object.truncate(length);
            return Ok(is_possible.then_some(None));
        }
        Ok(Some(None))
    }

    /// Places the legal reads with which processes continue. `firsts` are the next calls of these processes.
    fn place_reads(&mut self, mut firsts: Vec<u32>, states: &mut States<'_, impl Numbered + ?Sized>) {
        let are_reads_timed = self.prefix.real_time == RealTime::Whole;
        loop {
            if are_reads_timed {
                // Each placed call may have been the last obstacle for a read of any object.
                firsts = self.prefix.next_reads.iter().map(|(_, read)| *read).collect();
                states.account.add_steps(firsts.len() / 4);
            }
            let length = self.prefix.trail.len();
            for first in firsts.drain(..) {
                let mut next = Some(first);
                while let Some(index) = next
                    && let entry = self.prefix.entries[index as usize]
                    && entry.is_read
                    && (!are_reads_timed || self.prefix.is_due(index))
                    && let Some(state) = states.after(&entry, self.prefix.state(entry.key))
                {
                    self.place(index, state);
                    next = self.prefix.successor(index);
                }
            }
            if !are_reads_timed || self.prefix.trail.len() == length {
                return;
            }
        }
    }

    fn place(&mut self, index: u32, state: u32) {
        self.prefix.place(index, state);
        if let Some(object) = self.by_key.get_mut(&self.prefix.entries[index as usize].key) {
            object.prefix.place(self.index_in_key[index as usize], state);
        }
    }

    fn truncate(&mut self, length: usize) {
        while self.prefix.trail.len() > length {
            if let Some(object) = self.by_key.get_mut(&self.prefix.undo()) {
                object.prefix.undo();
            }
        }
    }

    fn record_blocked(&mut self) {
        let prefix = &self.prefix;
        if prefix.remaining < self.remaining_min {
            let urgent = prefix.deadlines.first().map(|(_, index)| *index);
            let mut reads: Vec<u32> = prefix.next_reads.iter().map(|(_, read)| *read).collect();
            reads.sort_unstable();
            reads.truncate(BLOCKED_MAX);
            let updates = prefix.next_updates.iter().copied().take(BLOCKED_MAX);
            self.blocked = urgent.into_iter().chain(reads).chain(updates).collect();
            self.remaining_min = prefix.remaining;
        }
    }
}
