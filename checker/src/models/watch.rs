//! Subscriptions, which notify clients of every change: etcd's watches, NATS consumers, Kubernetes caches.
//!
//! The writes and the received events yield a list of all [`changes`], ordered by revision. [`delivery`]
//! compares each subscription with its part of that list, and [`order`] compares the list with the reads and
//! with real time. Both take one pass, so the running time is linear in the number of events. Missing events
//! are counted without visiting each one.
//!
//! [`EventPromise`] lists the guarantees that a system may give. Two rules always apply: an event must report
//! a change that a client made, and all clients must receive the same change for a revision.

mod changes;
pub(crate) mod definition;
mod delivery;
mod excerpt;
mod order;
mod ranges;
mod steps;
#[cfg(test)]
mod tests;
mod writes;

use crate::model::anomalies::{Anomaly, marked};
use crate::model::{Task, anomalies};
use crate::proof::format::plain;
use crate::search::groups::Groups;
use crate::{Budget, CheckError, Kind, Settings};
use changes::{Change, Changes};
use definition::kinds;
use history::{EventPromise, History, Subscription, Value};
use ranges::Ranges;
use std::collections::BTreeMap;
use writes::Writes;

/// Maximum number of stored anomalies per kind. Further anomalies are only counted.
const KEPT_PER_KIND: usize = 1_000;

/// The event guarantees that are checked for a history.
struct Promised(Vec<EventPromise>);

impl Promised {
    fn new(history: &History, settings: &Settings) -> Promised {
        if let Some(given) = settings
            .promises
            .events
            .as_ref()
            .or(history.promises.events.as_ref())
        {
            return Promised(given.clone());
        }
        // If the recorder does not mark which events arrived in one message, atomicity would appear violated.
        let knows_messages = history.watch_events.iter().any(|event| event.has_more);
        let is_checked = |promise: &EventPromise| *promise != EventPromise::Atomic || knows_messages;
        Promised(EventPromise::USUAL.into_iter().filter(is_checked).collect())
    }

    fn has(&self, promise: EventPromise) -> bool {
        self.0.contains(&promise)
    }

    /// Whether a write takes effect at most once. Otherwise a retry may give it a second revision.
    fn applies_writes_once(&self) -> bool {
        self.has(EventPromise::Unique) || self.has(EventPromise::Linearizable)
    }

    /// Whether the events of each key are in order.
    fn is_ordered(&self) -> bool {
        self.has(EventPromise::Ordered) || self.has(EventPromise::OrderedByKey)
    }

    /// Whether each key has a separate revision counter.
    fn counts_by_key(&self) -> bool {
        self.has(EventPromise::OrderedByKey) && !self.has(EventPromise::Ordered)
    }
}

/// The location of an anomaly: subscription, revision and key.
#[derive(Clone, Copy, Debug)]
struct Place {
    subscription: u32,
    revision: u64,
    key: Value,
}

#[derive(Default)]
struct Found {
    by_code: BTreeMap<&'static str, Vec<(Anomaly, Option<Place>)>>,
    /// Number of anomalies that were counted but not stored, by code.
    others: BTreeMap<&'static str, usize>,
}

impl Found {
    /// Whether `KEPT_PER_KIND` anomalies of this kind are already stored.
    fn is_full(&self, kind: Kind) -> bool {
        self.by_code
            .get(kind.code)
            .is_some_and(|known| known.len() >= KEPT_PER_KIND)
    }

    /// Adds an anomaly. The closure that formats it is called only if the anomaly is stored.
    fn add(&mut self, kind: Kind, anomaly: impl FnOnce() -> (Anomaly, Option<Place>)) {
        if self.is_full(kind) {
            self.count(kind, 1);
        } else {
            self.by_code.entry(kind.code).or_default().push(anomaly());
        }
    }

    /// Counts anomalies without storing them.
    fn count(&mut self, kind: Kind, anomalies: usize) {
        *self.others.entry(kind.code).or_default() += anomalies;
    }
}

/// Finds all violations of the event guarantees in a history.
fn check(task: Task<'_>) -> Result<anomalies::Found, CheckError> {
    let budget = Budget::new(&task.settings.limits);
    let history = &*steps::prepared(task.history)?;
    if history.operations.is_empty() {
        return Err(CheckError::Malformed {
            event: 0,
            problem: "there are no operations; record the writes as well, because events are compared with them",
        });
    }
    let promised = Promised::new(history, task.settings);
    let mut found = Found::default();
    let writes = Writes::new(history);
    let changes = Changes::new(history, &writes, promised.counts_by_key(), &mut found);
    writes::check(history, &writes, &changes, &promised, &mut found);
    let events = Groups::by_subscription(history);
    let mut ranges = Ranges::new(history, &changes)?;
    let is_complete = delivery::check(
        history,
        &events,
        &writes,
        &mut ranges,
        &promised,
        &budget,
        &mut found,
    );
    if promised.has(EventPromise::Linearizable) && !promised.counts_by_key() {
        order::check(history, &writes, &changes, &mut found);
    }
    let mut all = anomalies::Found {
        unlisted: found.others,
        is_partial: !is_complete,
        ..Default::default()
    };
    for kind in kinds::ALL {
        let kept = found.by_code.remove(kind.code).unwrap_or_default();
        for (index, (anomaly, place)) in kept.into_iter().enumerate() {
            let place = place.filter(|_| index < anomalies::EXPLAINED_PER_KIND_MAX);
            all.streams
                .push(place.map(|place| excerpt::around(history, &events, &mut ranges, place)));
            all.anomalies.push(anomaly);
        }
    }
    Ok(all)
}

/// Builds an anomaly about `change`, which `subscription` revealed at the history event `event`.
fn about_change(
    history: &History,
    (kind, rule): (Kind, &'static str),
    change: &Change,
    (subscription, event): (u32, u32),
    sentence: String,
) -> (Anomaly, Option<Place>) {
    let operation = change.writer.unwrap_or_else(|| operation_near(history, event));
    let place = Place {
        subscription,
        revision: change.revision,
        key: change.key,
    };
    (kind.anomaly(sentence, rule, &[operation]), Some(place))
}

/// The last operation invoked up to `event`. Used for anomalies that involve no known operation.
fn operation_near(history: &History, event: u32) -> u32 {
    let after = history
        .operations
        .partition_point(|operation| operation.invoke <= event);
    after.saturating_sub(1) as u32
}

/// `client 7 watched x through n2 from revision 41`.
fn about(history: &History, subscription: &Subscription) -> String {
    let keys = match (ranges::range_of(history, subscription), subscription.key) {
        (Some(range), _) => ranges::range_name(&range),
        (None, Some(key)) => key_name(history, key),
        (None, None) => "all keys".to_owned(),
    };
    let from = subscription
        .from
        .map_or_else(String::new, |from| format!(" from revision {from}"));
    let node = history.nodes.get(subscription.node as usize);
    let node = node.map_or_else(String::new, |node| format!(" through {}", plain(node)));
    let client = history.process_name(subscription.process);
    format!("client {client} watched {keys}{node}{from}")
}

/// `x`, or `key 60`: a bare number would read like a value.
fn key_name(history: &History, key: Value) -> String {
    let name = plain(&history.values.json(key));
    match key.as_integer() {
        Some(_) => format!("key {name}"),
        None => name.trim_matches('"').to_owned(),
    }
}

/// `the change of x to 9 in revision 57`, or `the deletion of x in revision 57`.
fn described(history: &History, change: &Change) -> String {
    described_to(history, None, change.parts())
}

/// Like `described`, given the key, the new value and the revision. Omits the key if the sentence has already
/// `named` it.
fn described_to(
    history: &History,
    named: Option<Value>,
    (key, new, revision): (Value, Value, u64),
) -> String {
    let key = if named == Some(key) {
        String::new()
    } else {
        format!(" of {}", key_name(history, key))
    };
    if new.is_null() {
        format!("the deletion{key} in revision {revision}")
    } else {
        format!(
            "the change{key} to {} in revision {revision}",
            value(history, new)
        )
    }
}

/// A marked value, or `a deletion` for null.
fn value(history: &History, value: Value) -> String {
    if value.is_null() {
        "a deletion".to_owned()
    } else {
        marked(&history.values.json(value))
    }
}

/// The client that received an event, given its index in `History::watch_events`.
fn receiver(history: &History, event: u32) -> String {
    let subscription = history.watch_events[event as usize].subscription;
    history.process_name(history.subscriptions[subscription as usize].process)
}
