//! Compares what each subscription received with the changes that it covers.
//!
//! One pass over its events, beside one over the changes. Both are in the order of revisions, unless a
//! promise is broken.

mod sentences;

use super::changes::{Change, Changes, DIFFERENT};
use super::{Found, Promised, about_change};
use crate::groups::Groups;
use history::{EventPromise, History, Note, Outcome, Phase, Subscription, Value, WatchEvent, WatchEventKind};
use rustc_hash::{FxHashMap, FxHashSet};
use sentences::Sentences;

pub const MISSING: &str = "watch.missing-event";
pub const RESUME_GAP: &str = "watch.resume-gap";
pub const UNDELIVERED: &str = "watch.undelivered";
pub const EARLY_PROGRESS: &str = "watch.early-progress";
pub const OUT_OF_ORDER: &str = "watch.event-order";
pub const REPEATED: &str = "watch.repeated-event";
pub const SPLIT: &str = "watch.split-transaction";
pub const OTHER_PREVIOUS: &str = "watch.other-previous";
pub const BEFORE_START: &str = "watch.before-start";
pub const OTHER_KEY: &str = "watch.other-key";

/// Time within which an acknowledged change has to arrive once all faults have ended, in addition to the
/// length of the longest fault: a connection that was cut off may wait as long again before it resends.
const DELIVERED_WITHIN_NS: u64 = 5_000_000_000;

pub fn check(history: &History, changes: &Changes, promised: &Promised, found: &mut Found) {
    let events = Groups::by_subscription(history);
    let due_ns = due_ns(history);
    for (number, subscription) in (0u32..).zip(&history.subscriptions) {
        let events = events.get(number);
        let mut check = |key: Option<Value>, from: Option<u64>, events: &[u32]| {
            let numbers = changes.of(key);
            let pass = Pass {
                history,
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
                late: FxHashSet::default(),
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

/// A change that did not come before an event that should have followed it.
struct Gap {
    change: u32,
    /// The event, as an index in `History::watch_events`.
    event: u32,
    /// The change that came in its place: another operation's, with the same revision.
    instead: Option<u32>,
}

/// The pass over the events of one subscription.
struct Pass<'a> {
    history: &'a History,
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
    late: FxHashSet<(u64, Value)>,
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
        let Some(next) = &mut self.next else {
            self.next = Some(changes.since(numbers, revision));
            return;
        };
        let (last, together) = (self.last, &self.together);
        while let Some(number) = numbers.get(*next)
            && changes.get(*number).revision < revision
        {
            let change = changes.get(*number);
            let has_come = change.revision == last && together.contains(&change.key);
            if !has_come {
                if self.found.is_full(MISSING) {
                    *next += changes.since(&numbers[*next..], revision);
                    return;
                }
                let is_other = |other: &&u32| {
                    let other = changes.get(**other);
                    together.contains(&other.key) && other.writer.is_some() && other.writer != change.writer
                };
                let same = changes.since(numbers, last)..;
                let same = numbers[same]
                    .iter()
                    .take_while(|it| changes.get(**it).revision == last);
                let instead = || same.clone().find(is_other).copied();
                self.gaps.push(Gap {
                    change: *number,
                    event,
                    instead: (change.revision == last && change.writer.is_some())
                        .then(instead)
                        .flatten(),
                });
            }
            *next += 1;
        }
    }

    /// Two changes of one revision are those of a transaction.
    fn check_transaction(&mut self, before: &WatchEvent, event: &WatchEvent) {
        let is_split = before.revision == event.revision && before.key != event.key && !before.has_more;
        if is_split {
            self.add(SPLIT, Some(EventPromise::Atomic), event);
        }
    }

    /// Compares the value before the change, if the event names it, with the last one that came.
    fn check_previous(&mut self, event: &WatchEvent) {
        let known = self.values.insert(event.key, event.value);
        let Some(known) = known.filter(|known| !event.previous.is_null() && *known != event.previous) else {
            return;
        };
        // If the change to that value is known, its event is missing.
        let of_key = self.changes.of(Some(event.key));
        let index = self.changes.since(of_key, event.revision);
        let before = index.checked_sub(1).map(|index| self.changes.get(of_key[index]));
        if before.is_some_and(|before| before.value == event.previous) {
            return;
        }
        self.add_with(OTHER_PREVIOUS, Some(EventPromise::Reliable), event, |sentences| {
            sentences.other_previous(event, known)
        });
    }

    fn report_gaps(&mut self) {
        let is_ordered =
            self.promised.has(EventPromise::Ordered) || self.promised.has(EventPromise::OrderedByKey);
        for gap in std::mem::take(&mut self.gaps) {
            let change = self.changes.get(gap.change);
            if self.late.contains(&(change.revision, change.key)) {
                continue;
            }
            let event = &self.history.watch_events[gap.event as usize];
            let (code, promise) = match event.kind {
                WatchEventKind::Progress => (EARLY_PROGRESS, EventPromise::Bookmarkable),
                // Without an order, it might still have come.
                _ if !is_ordered => continue,
                _ if self.from.is_some() && self.first.is_some_and(|first| change.revision < first) => {
                    (RESUME_GAP, EventPromise::Resumable)
                }
                _ => (MISSING, EventPromise::Reliable),
            };
            let instead = gap.instead.map(|instead| self.changes.get(instead));
            let code = if instead.is_some() { DIFFERENT } else { code };
            let sentence = |sentences: Sentences<'_>| match instead {
                Some(instead) => sentences.other_change(change, instead),
                None => sentences.gap(code, change, event),
            };
            self.add_change(code, Some(promise), change, event.event, sentence);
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
