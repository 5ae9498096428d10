//! Missing elements: added, never returned, and perhaps removed by calls of unknown outcome.
//!
//! Which of those calls removed which element is unknown, and finding out may take a search. Two
//! tests are quick:
//!
//! * If the history is illegal even though each missing element gets a removal of its own that
//!   began with the first such call, it is illegal ([`assume_removed`]).
//! * An order that is legal under that assumption is legal in fact if elements are only removed
//!   where they are in the way, and enough such calls have begun by then ([`insert_removals`]).

use super::elements::{Elements, NO_CALL};
use super::{Discipline, Op, Response};
use history::Value;
use rustc_hash::FxHashSet;

/// Lets every missing element be removed at any time after the first removal of unknown outcome
/// began.
pub(super) fn assume_removed(elements: &mut Elements) {
    let Some(first) = elements.unknown.first() else {
        return;
    };
    let invoke = elements.calls[*first as usize].invoke;
    for element in elements
        .all
        .iter_mut()
        .filter(|element| element.remove == NO_CALL)
    {
        element.assign_removal(NO_CALL, invoke);
    }
}

/// Inserts removals of unknown outcome into an order, where missing elements have to be removed.
/// `None` if that gives no legal order.
pub(super) fn insert_removals<D: Discipline>(order: Vec<u32>, elements: &Elements) -> Option<Vec<u32>> {
    let calls = elements.calls;
    let added = |index: u32| match calls[index as usize].input {
        Op::Add(value) => Some(value),
        Op::Remove => None,
    };
    let missing = elements.all.iter().filter(|element| element.remove == NO_CALL);
    let missing: FxHashSet<Value> = missing.filter_map(|element| added(element.add)).collect();
    if elements.unknown.is_empty() || missing.is_empty() {
        return Some(order);
    }
    let mut unknown = elements.unknown.iter().copied();
    let mut state = D::State::default();
    let mut completed = Vec::with_capacity(order.len() + elements.unknown.len());
    for index in order {
        let returned = match (calls[index as usize].input, calls[index as usize].output) {
            (Op::Add(value), _) => {
                D::add(&mut state, value);
                completed.push(index);
                continue;
            }
            (Op::Remove, Some(Response::Element(value))) => Some(value),
            (Op::Remove, _) => None,
        };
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
