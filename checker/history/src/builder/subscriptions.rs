//! Collects the lines about subscriptions, and matches events to their subscriptions.
//!
//! An event names only its process. Because the file may be read in sections, the matching happens after the
//! whole file has been read.

use super::Builder;
use super::append::Indices;
use crate::error::{Problem, ReadError};
use crate::subscription::{Subscription, WatchEvent};
use crate::{EventType, NEVER, Outcome, Value};
use rustc_hash::FxHashMap;

/// A line about a subscription.
pub enum Line {
    /// The client subscribes.
    Begin {
        key: Option<Value>,
        from: Option<u64>,
        node: Option<String>,
    },
    /// The client received an event. Its subscription and its event number are filled in later.
    Event(WatchEvent),
    /// The subscription ends.
    End {
        kind: EventType,
        error: Option<Box<str>>,
    },
}

struct End {
    process: u32,
    time_ns: u64,
    event: u32,
    outcome: Outcome,
    error: Option<Box<str>>,
}

/// A line that has not been matched yet. Until it is matched, the `subscription` field of an event holds the
/// process number.
enum Pending {
    // Boxed, since nearly all lines are events, which are smaller.
    Begin(Box<Subscription>),
    Event(WatchEvent),
    End(End),
}

/// The pending lines of a file or a section, in file order and with their line numbers.
#[derive(Default)]
pub struct Unmatched(Vec<(usize, Pending)>);

impl Builder {
    /// Forgets the lines about subscriptions.
    pub fn release_subscriptions(&mut self) {
        self.unmatched.0.clear();
    }

    /// Adds a line about the subscription of a process.
    pub fn subscription_line(&mut self, process: u64, time_ns: u64, line: Line) -> Result<(), Problem> {
        let event = self.next_event()?;
        self.times.event(time_ns, event, self.line);
        let process = super::process_number(process)?;
        let pending = match line {
            Line::Begin { key, from, node } => Pending::Begin(Box::new(Subscription {
                process,
                key,
                from,
                node: self.node(node.as_deref().map(str::as_bytes))?,
                start_ns: time_ns,
                end_ns: u64::MAX,
                invoke: event,
                complete: NEVER,
                outcome: Outcome::Info,
                error: None,
            })),
            Line::Event(found) => Pending::Event(WatchEvent {
                subscription: process,
                event,
                time_ns,
                ..found
            }),
            Line::End { kind, error } => Pending::End(End {
                process,
                time_ns,
                event,
                outcome: match kind {
                    EventType::Ok => Outcome::Ok,
                    EventType::Fail => Outcome::Fail,
                    EventType::Info | EventType::Invoke => Outcome::Info,
                },
                error,
            }),
        };
        self.unmatched.0.push((self.line, pending));
        Ok(())
    }

    /// Finds the subscription of each event.
    ///
    /// # Errors
    /// When a process receives an event or ends a subscription without having subscribed, or subscribes while
    /// its previous subscription is open.
    pub(super) fn match_subscriptions(&mut self) -> Result<(), ReadError> {
        let Unmatched(lines) = std::mem::take(&mut self.unmatched);
        let (subscriptions, events) = (&mut self.history.subscriptions, &mut self.history.watch_events);
        events.reserve(lines.len());
        // The number of each process's open subscription.
        let mut open: FxHashMap<u32, u32> = FxHashMap::default();
        for (line, pending) in lines {
            let refuse = |process: u32, what: &str| ReadError::at(line, format!("process {process} {what}"));
            match pending {
                Pending::Begin(begin) => {
                    if open.insert(begin.process, subscriptions.len() as u32).is_some() {
                        let what = "subscribes again before its previous subscription has ended";
                        return Err(refuse(begin.process, what));
                    }
                    subscriptions.push(*begin);
                }
                Pending::Event(mut event) => {
                    let process = event.subscription;
                    let Some(number) = open.get(&process) else {
                        return Err(refuse(process, "receives an event, but has not subscribed"));
                    };
                    event.subscription = *number;
                    events.push(event);
                }
                Pending::End(end) => {
                    let Some(number) = open.remove(&end.process) else {
                        return Err(refuse(end.process, "ends a subscription that it has not begun"));
                    };
                    let subscription = &mut subscriptions[number as usize];
                    (subscription.end_ns, subscription.complete) = (end.time_ns, end.event);
                    (subscription.outcome, subscription.error) = (end.outcome, end.error);
                }
            }
        }
        Ok(())
    }
}

impl Unmatched {
    /// Appends the lines of the next section, which begins after this many events and lines.
    pub fn append(&mut self, next: Unmatched, events: u32, lines: usize, indices: &Indices) {
        self.0.reserve(next.0.len());
        for (line, mut pending) in next.0 {
            match &mut pending {
                Pending::Begin(begin) => {
                    begin.key = begin.key.map(|key| indices.value(key));
                    begin.node = indices.node(begin.node);
                    begin.invoke += events;
                }
                Pending::Event(event) => {
                    event.event += events;
                    for value in [&mut event.key, &mut event.value, &mut event.previous] {
                        *value = indices.value(*value);
                    }
                }
                Pending::End(end) => end.event += events,
            }
            self.0.push((line + lines, pending));
        }
    }

    /// All times, to convert them when their unit becomes known.
    pub fn times(&mut self) -> impl Iterator<Item = &mut u64> {
        self.0.iter_mut().map(|(_, pending)| match pending {
            Pending::Begin(begin) => &mut begin.start_ns,
            Pending::Event(event) => &mut event.time_ns,
            Pending::End(end) => &mut end.time_ns,
        })
    }
}
