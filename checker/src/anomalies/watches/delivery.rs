//! Compares what each subscription received with the changes that it covers.
//!
//! One pass over its events, beside one over the changes. Both are in the order of revisions, unless a
//! promise is broken.

mod sentences;

use super::changes::{Change, Changes, DIFFERENT};
use super::writes::{Writer, Writes};
use super::{Found, Promised, about_change, operation_near};
use crate::Budget;
use crate::anomalies::Anomaly;
use crate::groups::Groups;
use history::{EventPromise, History, Note, Outcome, Phase, Subscription, Value, WatchEvent, WatchEventKind};
use rustc_hash::{FxHashMap, FxHashSet};
use sentences::Sentences;
use std::collections::BTreeSet;
use std::ops::Range;

pub const MISSING: &str = "watch.missing-event";
pub const RESUME_GAP: &str = "watch.resume-gap";
pub const UNDELIVERED: &str = "watch.undelivered";
pub const EARLY_PROGRESS: &str = "watch.early-progress";
pub const PROGRESS_BACK: &str = "watch.progress-went-back";
pub const OUT_OF_ORDER: &str = "watch.event-order";
pub const REPEATED: &str = "watch.repeated-event";
pub const SPLIT: &str = "watch.split-transaction";
pub const OTHER_PREVIOUS: &str = "watch.other-previous";
pub const BEFORE_START: &str = "watch.before-start";
pub const OTHER_KEY: &str = "watch.other-key";

/// Time within which an acknowledged change has to arrive once all faults have ended, in addition to the
/// length of the longest fault: a connection that was cut off may wait as long again before it resends.
const DELIVERED_WITHIN_NS: u64 = 5_000_000_000;

/// Checks each subscription, given the indices of its events. Returns false if the time limit was reached
/// before the last one.
pub fn check(
    history: &History,
    events: &Groups,
    writes: &Writes,
    changes: &Changes,
    promised: &Promised,
    budget: &Budget,
    found: &mut Found,
) -> bool {
    let due_ns = due_ns(history).filter(|_| promised.has(EventPromise::Delivered));
    for (number, subscription) in (0u32..).zip(&history.subscriptions) {
        if budget.is_late() {
            return false;
        }
        let events = events.get(number);
        let mut check = |key: Option<Value>, from: Option<u64>, events: &[u32]| {
            let numbers = changes.of(key);
            let pass = Pass {
                history,
                writes,
                changes,
                promised,
                found: &mut *found,
                number,
                subscription,
                key,
                from,
                numbers,
                next: from.map(|from| changes.since(numbers, from)),
                last: 0,
                first: None,
                together: FxHashSet::default(),
                progress: 0,
                seen: None,
                gaps: Vec::new(),
                late: BTreeSet::new(),
                values: FxHashMap::default(),
            };
            pass.run(events, due_ns);
        };
        if !promised.counts_by_key() {
            check(subscription.key, subscription.from, events);
            continue;
        }
        // The revisions of different keys cannot be compared, nor can a common first one.
        let mut by_key: FxHashMap<Value, Vec<u32>> = FxHashMap::default();
        for index in events {
            let event = &history.watch_events[*index as usize];
            if event.kind.is_change() || subscription.key.is_some() {
                let key = subscription.key.unwrap_or(event.key);
                by_key.entry(key).or_default().push(*index);
            }
        }
        for (key, events) in by_key {
            let from = subscription.from.filter(|_| subscription.key.is_some());
            check(Some(key), from, &events);
        }
    }
    true
}

/// When every change that had been acknowledged by the end of the faults must have arrived. `None` if it
/// is unknown when the faults ended.
fn due_ns(history: &History) -> Option<Due> {
    let mut notes = history.notes.iter();
    let calm_ns = notes.find_map(|(time_ns, note)| {
        let is_calm = matches!(note, Note::Phase(Phase::Recover | Phase::Final));
        is_calm.then_some(*time_ns)
    })?;
    let faults = history::timeline::faults(history);
    let lengths = faults.iter().map(|fault| {
        let end_ns = fault.healed_ns.unwrap_or(calm_ns);
        end_ns.saturating_sub(fault.installed_ns.unwrap_or(end_ns))
    });
    let within_ns = DELIVERED_WITHIN_NS + lengths.max().unwrap_or(0);
    Some(Due { calm_ns, within_ns })
}

#[derive(Clone, Copy)]
struct Due {
    /// The end of all faults.
    calm_ns: u64,
    within_ns: u64,
}

/// Consecutive changes that did not come before an event that should have followed them.
struct Gap {
    /// Indices in [`Pass::numbers`]; never empty.
    changes: Range<usize>,
    /// The event, as an index in `History::watch_events`.
    event: u32,
    /// The change that came in its place: another operation's, with the same revision.
    instead: Option<u32>,
}

/// The pass over the events of one subscription.
struct Pass<'a> {
    history: &'a History,
    writes: &'a Writes,
    changes: &'a Changes,
    promised: &'a Promised,
    found: &'a mut Found,
    number: u32,
    subscription: &'a Subscription,
    /// The key whose changes are compared; `None` for all.
    key: Option<Value>,
    /// The first revision that it covers, if that is known.
    from: Option<u64>,
    /// The changes of the key.
    numbers: &'a [u32],
    /// Index in `numbers` of the first change that no event has reached yet. `None` before the first event
    /// of a subscription whose first revision is unknown.
    next: Option<usize>,
    /// The highest revision that came.
    last: u64,
    /// The first revision that came.
    first: Option<u64>,
    /// The keys that came with the highest revision.
    together: FxHashSet<Value>,
    /// The highest revision of a progress note.
    progress: u64,
    /// All events so far, once one of them went back.
    seen: Option<FxHashSet<(u64, Value)>>,
    gaps: Vec<Gap>,
    /// Changes that came after an event that should have followed them.
    late: BTreeSet<(u64, Value)>,
    /// The last value of each key, if events name the value before.
    values: FxHashMap<Value, Value>,
}

impl Pass<'_> {
    fn run(mut self, events: &[u32], due: Option<Due>) {
        let mut before: Option<&WatchEvent> = None;
        for (position, index) in events.iter().enumerate() {
            let event = &self.history.watch_events[*index as usize];
            match event.kind {
                WatchEventKind::Subscribed if self.from.is_none() && event.revision > 0 => {
                    let from = event.revision.saturating_add(1);
                    self.from = Some(from);
                    self.next = Some(self.changes.since(self.numbers, from));
                }
                WatchEventKind::Subscribed => {}
                WatchEventKind::Progress => {
                    self.check_progress(event);
                    self.reach(event.revision.saturating_add(1), *index);
                    self.progress = self.progress.max(event.revision);
                }
                WatchEventKind::Write | WatchEventKind::Delete => {
                    if let Some(before) = before {
                        self.check_transaction(before, event);
                    }
                    self.change(&events[..position], event, *index);
                    before = Some(event);
                }
            }
        }
        self.report_gaps();
        if let Some(due) = due {
            self.check_end(due);
        }
    }

    fn change(&mut self, earlier: &[u32], event: &WatchEvent, index: u32) {
        if self.key.is_some_and(|key| key != event.key) {
            return self.add(OTHER_KEY, None, event);
        }
        if self.from.is_some_and(|from| event.revision < from) {
            return self.add(BEFORE_START, Some(EventPromise::Resumable), event);
        }
        let key = (event.revision, event.key);
        let goes_back =
            event.revision < self.last || event.revision == self.last && self.together.contains(&event.key);
        if goes_back || self.seen.is_some() {
            let watch_events = &self.history.watch_events;
            let seen = self.seen.get_or_insert_with(|| {
                let earlier = earlier.iter().map(|index| &watch_events[*index as usize]);
                let changes = earlier.filter(|event| event.kind.is_change());
                changes.map(|event| (event.revision, event.key)).collect()
            });
            if !seen.insert(key) {
                return self.add(REPEATED, Some(EventPromise::Unique), event);
            }
        }
        if event.revision <= self.progress {
            self.late.insert(key);
            self.add(EARLY_PROGRESS, Some(EventPromise::Bookmarkable), event);
        }
        if goes_back {
            self.late.insert(key);
            let order = match self.promised.counts_by_key() {
                true => EventPromise::OrderedByKey,
                false => EventPromise::Ordered,
            };
            return self.add(OUT_OF_ORDER, Some(order), event);
        }
        self.reach(event.revision, index);
        self.check_previous(event);
        if event.revision > self.last {
            // Clearing a set takes as long as its largest content.
            match self.together.capacity() > 64 {
                true => self.together = FxHashSet::default(),
                false => self.together.clear(),
            }
            self.last = event.revision;
            self.first.get_or_insert(event.revision);
        }
        self.together.insert(event.key);
    }

    /// All changes before this revision should have come by now. `event` shows that.
    fn reach(&mut self, revision: u64, event: u32) {
        let (changes, numbers) = (self.changes, self.numbers);
        let Some(mut next) = self.next else {
            self.next = Some(changes.since(numbers, revision));
            return;
        };
        let is_due = |index: usize| {
            numbers
                .get(index)
                .is_some_and(|it| changes.get(*it).revision < revision)
        };
        // Only changes of the last revision can have come. They are the first ones that are due.
        let mut received = None;
        while is_due(next) && changes.get(numbers[next]).revision == self.last {
            let change = changes.get(numbers[next]);
            if !self.together.contains(&change.key) {
                let received = received.get_or_insert_with(|| self.received_by_writer());
                let mut others = received
                    .iter()
                    .filter(|it| changes.get(**it).writer != change.writer);
                self.gaps.push(Gap {
                    changes: next..next + 1,
                    event,
                    instead: others.next().copied().filter(|_| change.writer.is_some()),
                });
            }
            next += 1;
        }
        if is_due(next) {
            let end = changes.since(numbers, revision);
            self.gaps.push(Gap {
                changes: next..end,
                event,
                instead: None,
            });
            next = end;
        }
        self.next = Some(next);
    }

    /// The changes that came with the last revision and have a known writer, without further ones of the
    /// same writer in a row.
    fn received_by_writer(&self) -> Vec<u32> {
        let change = |number: &u32| self.changes.get(*number);
        let since_last = self.numbers[self.changes.since(self.numbers, self.last)..].iter();
        let mut received: Vec<u32> = since_last
            .take_while(|it| change(it).revision == self.last)
            .filter(|it| change(it).writer.is_some() && self.together.contains(&change(it).key))
            .copied()
            .collect();
        received.dedup_by_key(|it| change(it).writer);
        received
    }

    /// Checks that a progress note does not go back. A client that resumed from it would get events twice.
    fn check_progress(&mut self, note: &WatchEvent) {
        let has = |promise| self.promised.has(promise);
        // Where events may repeat or overtake each other, a note is only a lower bound and may lag behind them.
        let follows_events =
            has(EventPromise::Unique) && (has(EventPromise::Ordered) || has(EventPromise::OrderedByKey));
        let (earlier, revision) = match note.revision {
            _ if !has(EventPromise::Bookmarkable) => return,
            revision if follows_events && revision < self.last => ("an event", self.last),
            revision if revision < self.progress => ("a note", self.progress),
            _ => return,
        };
        let (history, subscription) = (self.history, self.subscription);
        self.found.add(PROGRESS_BACK, || {
            let sentences = Sentences {
                history,
                subscription,
            };
            let anomaly = Anomaly {
                code: PROGRESS_BACK,
                sentence: sentences.progress_back(note, earlier, revision),
                rule: sentences::PROGRESS_GROWS,
                operations: vec![operation_near(history, note.event)],
            };
            (anomaly, None)
        });
    }

    /// Two changes of one revision are those of a transaction.
    fn check_transaction(&mut self, before: &WatchEvent, event: &WatchEvent) {
        let is_split = before.revision == event.revision && before.key != event.key && !before.has_more;
        if is_split {
            self.add(SPLIT, Some(EventPromise::Atomic), event);
        }
    }

    /// Compares the value before the change, if the event names it, with the last one that came. For the first
    /// event of a key, it compares the value with the writes.
    fn check_previous(&mut self, event: &WatchEvent) {
        let known = self.values.insert(event.key, event.value);
        if event.previous.is_null() || known == Some(event.previous) {
            return;
        }
        // If the change to that value is known, its event is missing or precedes the subscription.
        let of_key = self.changes.of(Some(event.key));
        let index = self.changes.since(of_key, event.revision);
        let before = index.checked_sub(1).map(|index| self.changes.get(of_key[index]));
        if before.is_some_and(|before| before.value == event.previous) {
            return;
        }
        if let Some(known) = known {
            self.add_with(OTHER_PREVIOUS, Some(EventPromise::Reliable), event, |sentences| {
                sentences.other_previous(event, known)
            });
        } else if self.is_impossible_previous(event, before) {
            self.add_with(
                OTHER_PREVIOUS,
                Some(EventPromise::Linearizable),
                event,
                |sentences| sentences.impossible_previous(event),
            );
        }
    }

    /// Whether the previous value of an event cannot have been written between the latest known change
    /// `before` it and the event.
    fn is_impossible_previous(&self, event: &WatchEvent, before: Option<&Change>) -> bool {
        match self.writes.of(event.key, event.previous) {
            // The key may have had a value before the history began.
            None => before.is_some(),
            Some(Writer::Several) => false,
            Some(Writer::Only(writer)) => {
                let possible = before.map_or(0, |before| before.revision)..=event.revision;
                let created = self.changes.created[writer as usize];
                self.history.operations[writer as usize].outcome == Outcome::Fail
                    || created > 0 && !self.promised.counts_by_key() && !possible.contains(&created)
                    || event.previous == event.value
            }
        }
    }

    fn report_gaps(&mut self) {
        let is_ordered =
            self.promised.has(EventPromise::Ordered) || self.promised.has(EventPromise::OrderedByKey);
        for gap in std::mem::take(&mut self.gaps) {
            let revision = self.changes.get(self.numbers[gap.changes.start]).revision;
            let event = &self.history.watch_events[gap.event as usize];
            let (code, promise) = match event.kind {
                WatchEventKind::Progress => (EARLY_PROGRESS, EventPromise::Bookmarkable),
                // Without an order, it might still have come.
                _ if !is_ordered => continue,
                _ if self.from.is_some() && self.first.is_some_and(|first| revision < first) => {
                    (RESUME_GAP, EventPromise::Resumable)
                }
                _ => (MISSING, EventPromise::Reliable),
            };
            if self.promised.has(promise) {
                let code = if gap.instead.is_some() { DIFFERENT } else { code };
                self.report_gap(&gap, code, promise);
            }
        }
    }

    /// Adds an anomaly for each change of a gap that did not come later either.
    fn report_gap(&mut self, gap: &Gap, code: &'static str, promise: EventPromise) {
        let (changes, numbers) = (self.changes, self.numbers);
        let event = &self.history.watch_events[gap.event as usize];
        let instead = gap.instead.map(|instead| changes.get(instead));
        let name = |index: usize| {
            let change = changes.get(numbers[index]);
            (change.revision, change.key)
        };
        for index in gap.changes.clone() {
            if self.found.is_full(code) {
                // Every subscription may miss almost every change, so visiting them would take quadratic time.
                let late = self.late.range(name(index)..=name(gap.changes.end - 1)).count();
                return self.found.count(code, gap.changes.end - index - late);
            }
            if self.late.contains(&name(index)) {
                continue;
            }
            let change = changes.get(numbers[index]);
            self.add_change(
                code,
                Some(promise),
                change,
                event.event,
                |sentences| match instead {
                    Some(instead) => sentences.other_change(change, instead),
                    None => sentences.gap(code, change, event),
                },
            );
        }
    }

    /// Changes that should have come in the end.
    fn check_end(&mut self, due: Due) {
        let Subscription {
            start_ns,
            end_ns,
            outcome,
            ..
        } = *self.subscription;
        if outcome != Outcome::Ok || end_ns < due.calm_ns.saturating_add(due.within_ns) {
            return;
        }
        let (changes, numbers) = (self.changes, self.numbers);
        let next = match (self.next, self.from) {
            (Some(next), _) => next,
            (None, Some(from)) => changes.since(numbers, from),
            // Nothing shows which changes it covers.
            (None, None) => return,
        };
        for number in &numbers[next..] {
            let change = changes.get(*number);
            let since_ns = change.known_ns.max(due.calm_ns).max(start_ns);
            let has_come = change.revision == self.last && self.together.contains(&change.key);
            if has_come || since_ns.saturating_add(due.within_ns) > end_ns {
                continue;
            }
            let (promise, last) = (Some(EventPromise::Delivered), self.subscription.complete);
            self.add_change(UNDELIVERED, promise, change, last, |sentences| {
                sentences.undelivered(change)
            });
        }
    }

    /// Adds an anomaly of an event that came.
    fn add(&mut self, code: &'static str, promise: Option<EventPromise>, event: &WatchEvent) {
        let last = self.last;
        self.add_with(code, promise, event, |sentences| {
            sentences.event(code, event, last)
        });
    }

    fn add_with(
        &mut self,
        code: &'static str,
        promise: Option<EventPromise>,
        event: &WatchEvent,
        sentence: impl FnOnce(Sentences<'_>) -> String,
    ) {
        let of_key = self.changes.of(Some(event.key));
        let index = self.changes.since(of_key, event.revision);
        if let Some(change) = of_key.get(index).map(|number| self.changes.get(*number)) {
            self.add_change(code, promise, change, event.event, sentence);
        }
    }

    /// Adds an anomaly about a change, unless it breaks only a promise that was not given.
    fn add_change(
        &mut self,
        code: &'static str,
        promise: Option<EventPromise>,
        change: &Change,
        event: u32,
        sentence: impl FnOnce(Sentences<'_>) -> String,
    ) {
        if promise.is_some_and(|promise| !self.promised.has(promise)) {
            return;
        }
        let rule = promise.map_or(sentences::OWN_KEYS, EventPromise::rule);
        let (history, subscription, place) = (self.history, self.subscription, (self.number, event));
        self.found.add(code, || {
            let sentence = sentence(Sentences {
                history,
                subscription,
            });
            about_change(history, (code, rule), change, place, sentence)
        });
    }
}
