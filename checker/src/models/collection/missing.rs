//! Handles missing elements, which were added and never returned, but may have been removed by calls with an
//! unknown outcome.
//!
//! Finding out which of those calls removed which element may require a search. Two quick tests often avoid
//! it:
//!
//! * Assume that each missing element has a separate removal, invoked together with the first such call. If
//!   the history is still illegal, it is certainly illegal ([`assume_removed`]).
//! * An order that is legal under that assumption is really legal if elements are removed only where they
//!   block another removal, and enough such calls have been invoked by then ([`insert_removals`]).

use super::elements::{Elements, NO_CALL};
use super::{Discipline, Op, element};
use history::Value;
use rustc_hash::FxHashSet;

/// Allows every missing element to be removed at any time after the invocation of the first removal with an
/// unknown outcome.
pub(super) fn assume_removed(elements: &mut Elements) {
    let Some(first) = elements.unknown.first() else {
        return;
    };
    let invoke = elements.calls[*first as usize].invoke;
    let missing = elements.all.iter_mut().filter(|it| it.remove == NO_CALL);
    missing.for_each(|element| element.assign_removal(NO_CALL, invoke));
}

/// Inserts removals with an unknown outcome into an order wherever a missing element must be removed. `None`
/// if the result is not a legal order.
pub(super) fn insert_removals<D: Discipline>(order: Vec<u32>, elements: &Elements) -> Option<Vec<u32>> {
    let calls = elements.calls;

    let missing = elements.all.iter().filter(|element| element.remove == NO_CALL);
    let missing: FxHashSet<Value> = missing
        .filter_map(|it| element(&calls[it.add as usize]))
        .collect();
    if elements.unknown.is_empty() || missing.is_empty() {
        return Some(order);
    }
    let mut unknown = elements.unknown.iter().copied();
    let mut state = D::State::default();
    let mut completed = Vec::with_capacity(order.len() + elements.unknown.len());
    for index in order {
        if let Op::Add(value) = calls[index as usize].input {
            D::add(&mut state, value);
            completed.push(index);
            continue;
        }
        let returned = element(&calls[index as usize]);
        while let Some(next) = D::next(&state).filter(|next| Some(*next) != returned) {
            match unknown.next() {
                Some(call) if missing.contains(&next) => completed.push(call),
                _ => return None,
            }
            D::remove(&mut state);
        }
        D::remove(&mut state);
        completed.push(index);
    }
    let mut latest = 0;
    let is_late = |index: &u32| {
        latest = latest.max(calls[*index as usize].invoke);
        calls[*index as usize].complete < latest
    };
    (!completed.iter().any(is_late)).then_some(completed)
}
