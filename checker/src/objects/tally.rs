//! Computes the summary in one pass over the operations and one backwards pass over the reads.

use crate::verdict::elements::{Element, ElementSummary, Latencies};
use crate::{Diagnoses, Fate, MissingElements};
use history::{History, Outcome};
use rustc_hash::FxHashMap;

/// The information that an operation gives about an element. The caller numbers the elements.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Observation {
    Add(u32),
    /// The operation removed this element by name. From then on, the element's absence proves nothing.
    Remove(u32),
    Contains(u32, bool),
    /// The operation returned all elements. The caller numbers the responses.
    Read(u32),
    /// The operation removed and returned this element, as a dequeue does.
    Take(u32),
    /// A removal with an unknown outcome may have taken this element. The second field is whether the element
    /// is certainly gone.
    PerhapsTake(u32, bool),
}

/// An event index, and its time in nanoseconds.
type EventTime = (u32, u64);

#[derive(Clone, Debug, Default)]
struct ElementState {
    /// Additions that did not fail.
    additions: u32,
    acknowledged: u32,
    unknown: u32,
    failed: u32,
    first: Option<u32>,
    removed: bool,
    /// Whether a removal is known to have taken effect.
    certainly_removed: bool,
    /// Whether a dequeue or pop with an unknown outcome may have taken the element.
    perhaps_taken: bool,
    /// Whether the element is certainly gone, although no response returned it.
    gone: bool,
    taken: u32,
    known: Option<EventTime>,
    /// Invocations of the last read that returned the element, and of the last read that did not.
    present: Option<EventTime>,
    absent: Option<EventTime>,
    copies: u32,
}

pub(crate) struct Tally<'h> {
    history: &'h History,
    states: FxHashMap<(u32, u32), ElementState>,
    /// By key and response: the first completion and the last invocation of a read that returned
    /// it.
    reads: FxHashMap<(u32, u32), [EventTime; 2]>,
    /// The number and the response of each read, in ascending order.
    responses: Vec<(u32, u32)>,
    summary: ElementSummary,
}

/// One of the [`Evidence::last_reads`](crate::Evidence::last_reads).
struct LastRead {
    number: u32,
    /// The read has to return the elements that were known by this event and by this time.
    due: EventTime,
    /// Sorted.
    elements: Vec<u32>,
}

fn state_of(states: &mut FxHashMap<(u32, u32), ElementState>, key: u32, element: u32) -> &mut ElementState {
    states.entry((key, element)).or_default()
}

fn later(one: &mut Option<EventTime>, other: EventTime) {
    *one = (*one).max(Some(other));
}

fn earlier(one: &mut Option<EventTime>, other: EventTime) {
    *one = Some(one.map_or(other, |one| one.min(other)));
}

impl<'h> Tally<'h> {
    pub fn new(history: &'h History) -> Self {
        Tally {
            history,
            states: FxHashMap::default(),
            reads: FxHashMap::default(),
            responses: Vec::new(),
            summary: ElementSummary::default(),
        }
    }

    pub fn add(&mut self, number: u32, observation: Observation) {
        let operation = &self.history.operations[number as usize];
        let start = (operation.invoke, operation.start_ns);
        let end = (operation.complete, operation.end_ns);
        let is_ok = operation.outcome == Outcome::Ok;
        let key = operation.key;
        match observation {
            Observation::Add(element) => {
                let state = state_of(&mut self.states, key, element);
                self.summary.attempts += 1;
                state.first.get_or_insert(number);
                state.additions += u32::from(operation.outcome != Outcome::Fail);
                match operation.outcome {
                    Outcome::Ok => {
                        self.summary.acknowledged += 1;
                        state.acknowledged += 1;
                        earlier(&mut state.known, end);
                    }
                    Outcome::Info => {
                        self.summary.unknown += 1;
                        state.unknown += 1;
                    }
                    Outcome::Fail => {
                        self.summary.failed += 1;
                        state.failed += 1;
                    }
                }
            }
            Observation::Remove(element) if operation.outcome != Outcome::Fail => {
                let state = state_of(&mut self.states, key, element);
                state.removed = true;
                state.certainly_removed |= is_ok;
            }
            Observation::PerhapsTake(element, is_gone) => {
                let state = state_of(&mut self.states, key, element);
                (state.perhaps_taken, state.gone) = (true, is_gone);
            }
            Observation::Contains(element, true) if is_ok => {
                let state = state_of(&mut self.states, key, element);
                earlier(&mut state.known, end);
                later(&mut state.present, start);
                state.copies = state.copies.max(1);
            }
            Observation::Contains(element, false) if is_ok => {
                later(&mut state_of(&mut self.states, key, element).absent, start)
            }
            Observation::Take(element) if is_ok => {
                let state = state_of(&mut self.states, key, element);
                state.taken += 1;
                earlier(&mut state.known, end);
                later(&mut state.present, start);
            }
            Observation::Read(response) if is_ok => {
                self.responses.push((number, response));
                let times = self
                    .reads
                    .entry((operation.key, response))
                    .or_insert([end, start]);
                times[0] = times[0].min(end);
                times[1] = times[1].max(start);
            }
            Observation::Remove(_)
            | Observation::Contains(..)
            | Observation::Take(_)
            | Observation::Read(_) => {}
        }
    }

    /// Statistics of the stable elements: the time from when each became known to the last read that missed
    /// it.
    pub fn stable_latencies(mut self, elements: impl Fn(u32) -> Vec<u32>) -> Option<Latencies> {
        self.apply_reads(elements);
        let states = self.states.into_values();
        let stable = states.filter(|state| state.additions > 0 && state.present > state.absent);
        let latencies = stable.map(|state| match (state.known, state.absent) {
            (Some((_, known)), Some((_, missing))) => missing.saturating_sub(known),
            _ => 0,
        });
        Latencies::new(latencies.collect())
    }

    /// Computes the summary. `name` returns the text of an element, and `elements` the elements of
    /// a response.
    pub fn finish(
        mut self,
        name: impl Fn(u32) -> String,
        elements: impl Fn(u32) -> Vec<u32>,
        diagnoses: &mut Diagnoses,
    ) -> ElementSummary {
        self.apply_reads(&elements);
        let (last_reads, mut missing) = (self.last_reads(diagnoses, elements), MissingElements::default());
        missing
            .by_read
            .extend(last_reads.values().flatten().map(|read| (read.number, 0)));
        let mut states: Vec<((u32, u32), ElementState)> = self.states.into_iter().collect();
        states.sort_unstable_by_key(|((key, element), _)| (*key, *element));
        let mut summary = self.summary;
        let (mut stale_for, mut lost_after) = (Vec::new(), Vec::new());
        for ((key, element), state) in states {
            let named = || Element {
                key,
                element: name(element),
                operation: state.first,
            };
            let is_returned = state.present.is_some();
            if state.additions == 0 {
                if is_returned {
                    summary.unexpected.add(named);
                }
                continue;
            }
            if is_returned && state.acknowledged == 0 && state.unknown > 0 {
                summary.recovered.add(named);
            }
            if state.taken.max(state.copies) > state.additions + state.failed {
                summary.duplicated.add(named);
            } else if state.taken.max(state.copies) > state.additions {
                summary.unexpected.add(named);
            }
            // When the element became known, and the invocation of the last later read that missed it.
            let missed = state
                .known
                .zip(state.absent)
                .filter(|(known, absent)| absent.0 > known.0);
            // The latest reads miss the element, although it was known before.
            let was_missed = missed.is_some() && state.absent > state.present;
            let reads = last_reads.get(&key).map_or(&[][..], Vec::as_slice);
            let returns = |read: &LastRead| read.elements.binary_search(&element).is_ok();
            let is_due = |read: &LastRead| {
                state
                    .known
                    .is_some_and(|it| it.0 < read.due.0 && it.1 <= read.due.1)
            };
            let mut is_overdue = false;
            for read in reads
                .iter()
                .filter(|read| !state.removed && is_due(read) && !returns(read))
            {
                *missing.by_read.entry(read.number).or_default() += 1;
                is_overdue = true;
            }
            if state.removed || state.perhaps_taken && (state.gone || was_missed) {
                summary.removed += 1;
                if state.acknowledged > 0 && !state.certainly_removed && (state.gone || was_missed) {
                    summary.unaccounted.add(named);
                }
            } else if is_overdue && reads.iter().any(returns) {
                missing.diverged.add(named);
            } else if !is_overdue && state.present > state.absent || state.taken > 0 {
                summary.stable += 1;
                if let Some(((_, known), (_, at))) = missed
                    // A dequeued element is expected to be missing.
                    && state.taken == 0
                {
                    summary.stale.add(named);
                    stale_for.push(at.saturating_sub(known));
                }
            } else if let Some(((_, known), _)) = missed {
                summary.lost.add(named);
                // The last reads of a set may ask for single elements.
                let is_lost = is_overdue
                    || reads.is_empty() && diagnoses.evidence(key).is_some_and(|it| it.fate == Fate::Lost);
                if is_lost {
                    missing.lost.add(named);
                } else {
                    missing.undecided.add(named);
                }
                lost_after.push(state.present.map_or(0, |(_, at)| at.saturating_sub(known)));
            } else if state.acknowledged > 0 {
                summary.never_read.add(named);
            }
        }
        summary.stale_for = Latencies::new(stale_for);
        summary.lost_after = Latencies::new(lost_after);
        diagnoses.missing = Some(missing);
        summary
    }

    /// The last reads of the objects with a loss or a divergence, by key.
    fn last_reads(
        &self,
        diagnoses: &Diagnoses,
        elements: impl Fn(u32) -> Vec<u32>,
    ) -> FxHashMap<u32, Vec<LastRead>> {
        let of_key = |key: &u32| {
            let evidence = diagnoses.permanent(*key)?;
            let reads = evidence.last_reads.iter().filter_map(|&number| {
                let index = self.responses.binary_search_by_key(&number, |it| it.0).ok()?;
                let (read, mut elements) = (
                    &self.history.operations[number as usize],
                    elements(self.responses[index].1),
                );
                elements.sort_unstable();
                let due = (read.invoke, read.start_ns.saturating_sub(evidence.lag_ns));
                Some(LastRead {
                    number,
                    due,
                    elements,
                })
            });
            Some((*key, reads.collect()))
        };
        diagnoses.objects.keys().filter_map(of_key).collect()
    }

    /// Finds the last read that returned each element, and the last read that did not.
    ///
    /// Visits the responses from last to first, tracking the elements that all later responses contain. Each
    /// element is therefore looked up only until its last absence is found.
    fn apply_reads(&mut self, elements: impl Fn(u32) -> Vec<u32>) {
        let mut in_all_later: FxHashMap<u32, Vec<u32>> = FxHashMap::default();
        for (key, element) in self.states.keys() {
            in_all_later.entry(*key).or_default().push(*element);
        }
        let mut responses: Vec<_> = self.reads.drain().collect();
        responses.sort_by_key(|(_, [_, start])| std::cmp::Reverse(*start));
        for ((key, response), [end, start]) in responses {
            let mut returned = elements(response);
            returned.sort_unstable();
            for copies in returned.chunk_by(|a, b| a == b) {
                let state = self.states.entry((key, copies[0])).or_default();
                state.copies = state.copies.max(copies.len() as u32);
                earlier(&mut state.known, end);
                later(&mut state.present, start);
            }
            let Some(remaining) = in_all_later.get_mut(&key) else {
                continue;
            };
            remaining.retain(|element| {
                let is_returned = returned.binary_search(element).is_ok();
                if !is_returned && let Some(state) = self.states.get_mut(&(key, *element)) {
                    later(&mut state.absent, start);
                }
                is_returned
            });
        }
    }
}
