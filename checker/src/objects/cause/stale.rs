//! The evidence that a read was stale: the system still had the update that the read missed.

use crate::objects::recorded::operation;
use crate::objects::visibility::{Effect, Observations};
use history::History;

/// A read may lag by this multiple of a proven lag, because reads only sample the lag.
const LAG_FACTOR: u64 = 2;
/// Number of the latest updates before a read that are looked for in later responses.
const UPDATES_MAX: usize = 16;
/// The lag is measured on this many calls before and after the read.
pub(super) const NEARBY_MAX: usize = 256;

/// `named` are the updates of the counterexample that `read` missed. All numbers are indices of the object's calls.
pub(super) fn is_stale(history: &History, object: &Observations<'_>, read: usize, named: &[usize]) -> bool {
    let shows_up = |update: usize, miss: usize| object.witnesses(update, miss).next().is_some();
    let missed_by = |read: usize| {
        (0..read)
            .rev()
            .filter(move |it| object.misses(read, *it))
            .take(UPDATES_MAX)
    };
    let was_behind = |read: usize| missed_by(read).any(|update| shows_up(update, read));
    let was_late = |&update: &usize| {
        if shows_up(update, read) {
            return true;
        }
        if object
            .reads_after(update)
            .find_map(|it| object.effect(update, it))
            == Some(Effect::Missing)
        {
            return false;
        }
        // Another update has replaced this one before any response showed it.
        let last_miss = object
            .reads_after(update)
            .find(|it| object.misses(*it, update))
            .unwrap_or(read);
        let missing_for = distance(history, object, update, last_miss);
        was_behind(last_miss) || proven_lags(history, object, read).any(|lag| lag >= missing_for / LAG_FACTOR)
    };
    if named.is_empty() {
        was_behind(read)
    } else {
        named.iter().all(was_late)
    }
}

/// For the updates around a call that were first missed and then seen: how long each was missing.
fn proven_lags(history: &History, object: &Observations<'_>, around: usize) -> impl Iterator<Item = u64> {
    let end = object.calls.len().min(around + NEARBY_MAX);
    (around.saturating_sub(NEARBY_MAX)..end).filter_map(move |update| {
        let seen = (update..end).rfind(|it| object.effect(update, *it) == Some(Effect::Visible))?;
        let is_miss =
            |it: &usize| object.calls[*it].precedes(&object.calls[seen]) && object.misses(*it, update);
        Some(distance(history, object, update, (update..seen).rfind(is_miss)?))
    })
}

/// The nanoseconds between an update and a later call, or the events if they have no times.
fn distance(history: &History, object: &Observations<'_>, update: usize, later: usize) -> u64 {
    let [update, later] = [update, later].map(|index| operation(history, &object.calls[index]));
    if later.start_ns > 0 {
        later.start_ns.saturating_sub(update.end_ns)
    } else {
        u64::from(later.invoke - update.complete)
    }
}
