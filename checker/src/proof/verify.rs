//! A small, independent checker that verifies proofs without knowing how they were found.
//!
//! The proof of *valid* is an order, which [`linearization`] checks step by step. The proof of *invalid* is a
//! core of a few calls: [`no_order_works`] tries every order of them, while every other update may take
//! effect at any time or never. The real history allows at most that much freedom, so if no order works even
//! then, the history has no legal order.

use super::free_updates::{FreeUpdates, Visited};
use crate::{CallOf, SequentialSpec};
use std::cell::Cell;

/// Maximum number of states that the updates around a core may lead to at one point.
const STATES_MAX: usize = 20_000;
/// Maximum number of configurations that are tried. Each takes about a hundred bytes.
pub(crate) const CONFIGURATIONS_MAX: usize = 500_000;
/// Maximum number of distinct updates around a core that are counted exactly.
const GROUPS_MAX: usize = 256;
/// Maximum core size for the exhaustive search over all orders, whose number grows with the factorial of the size.
pub const CORE_MAX: usize = 12;
/// Number of configurations between two checks of the time limit.
const CONFIGURATIONS_PER_CHECK: usize = 64;

/// Verifies that `order`, which holds indices of `calls`, is a legal order.
///
/// Every call that took effect must occur exactly once, every response must be correct, and no call may
/// follow a call that was invoked after its completion.
///
/// # Errors
/// Returns the first problem with the order.
pub fn linearization<S: SequentialSpec + ?Sized>(
    spec: &S,
    calls: &[CallOf<S>],
    order: &[u32],
) -> Result<(), String> {
    let mut placed = vec![false; calls.len()];
    let mut latest_invoke = None;
    let mut state = spec.initial();
    let mut required = 0;
    for index in order {
        let Some(call) = calls.get(*index as usize) else {
            return Err("the order contains an operation of another object".to_owned());
        };
        if std::mem::replace(&mut placed[*index as usize], true) {
            return Err("the order contains an operation twice".to_owned());
        }
        required += usize::from(call.is_required());
        if latest_invoke.is_some_and(|invoke| call.complete < invoke) {
            return Err(format!(
                "operation {} comes after one that was invoked when it had completed",
                call.number
            ));
        }
        latest_invoke = latest_invoke.max(Some(call.invoke));
        state = spec
            .advance(state, &call.input, call.output.as_ref())
            .ok_or_else(|| {
                format!(
                    "operation {} cannot return its response at this point",
                    call.number
                )
            })?;
    }
    let expected = calls.iter().filter(|call| call.is_required()).count();
    if expected == required {
        Ok(())
    } else {
        Err(format!(
            "the order contains {required} of the {expected} operations that took effect"
        ))
    }
}

/// Whether no order of `core` is legal, even if each update in `free` may take effect at any time or never.
///
/// # Errors
/// Fails if there are too many orders or states to try.
pub fn no_order_works<S: SequentialSpec + ?Sized>(
    spec: &S,
    core: &[CallOf<S>],
    free: &[CallOf<S>],
) -> Result<bool, String> {
    let before = |first: usize, second: usize| core[first].precedes(&core[second]);
    Ok(some_order(spec, core, free, &before)?.is_none())
}

/// Searches for a legal order of `core`, and returns it as indices. `before(a, b)` means that call `a`
/// completed before call `b` was invoked.
///
/// # Errors
/// Fails if there are too many orders or states to try.
pub fn some_order<S: SequentialSpec + ?Sized>(
    spec: &S,
    core: &[CallOf<S>],
    free: &[CallOf<S>],
    before: &dyn Fn(usize, usize) -> bool,
) -> Result<Option<Vec<usize>>, String> {
    some_order_within(spec, core, free, before, &Cell::new(CONFIGURATIONS_MAX), &|| {
        false
    })
}

/// Like [`some_order`], but subtracts each tried configuration from `remaining`. A long search also ends when
/// `is_late` returns true.
pub(crate) fn some_order_within<S: SequentialSpec + ?Sized>(
    spec: &S,
    core: &[CallOf<S>],
    free: &[CallOf<S>],
    before: &dyn Fn(usize, usize) -> bool,
    remaining: &Cell<usize>,
    is_late: &dyn Fn() -> bool,
) -> Result<Option<Vec<usize>>, String> {
    if core.len() > CORE_MAX {
        return Err(format!(
            "a core of {} operations has too many orders to try",
            core.len()
        ));
    }
    // Allowing each update to take effect any number of times gives fewer configurations. If no order works
    // then, none works at all. If an order works, it may use an update too often, so a second attempt counts
    // the updates. With few updates, the counting attempt alone is fast.
    let updates = FreeUpdates::<S>::new(free);
    let attempts: &[bool] = if updates.are_tracked() {
        &[true]
    } else {
        &[false, true]
    };
    for is_counted in attempts.iter().copied() {
        if is_counted && updates.all.len() > GROUPS_MAX {
            return Err("there are too many different updates around the core".to_owned());
        }
        let mut search = Search {
            spec,
            core,
            free: &updates.all,
            before,
            visited: Visited::new(),
            tried: 0,
            remaining,
            is_late,
            order: Vec::new(),
        };
        let used = vec![0; if is_counted { updates.all.len() } else { 0 }];
        match search.extend(0, used, spec.initial()) {
            Ok(false) => return Ok(None),
            Ok(true) if is_counted || free.is_empty() => return Ok(Some(search.order)),
            Err(problem) if is_counted => return Err(problem),
            Ok(true) | Err(_) => {}
        }
    }
    unreachable!("the last attempt counts the updates, and returns")
}

/// An exhaustive search over all orders of the core.
struct Search<'a, S: SequentialSpec + ?Sized> {
    spec: &'a S,
    core: &'a [CallOf<S>],
    /// Distinct inputs of the updates around the core, with the number of each.
    free: &'a [(&'a S::Input, u32)],
    before: &'a dyn Fn(usize, usize) -> bool,
    /// The placed calls and the state.
    visited: Visited<(u32, S::State)>,
    tried: usize,
    /// Number of configurations that may still be tried.
    remaining: &'a Cell<usize>,
    is_late: &'a dyn Fn() -> bool,
    order: Vec<usize>,
}

impl<S: SequentialSpec + ?Sized> Search<'_, S> {
    /// Whether the calls that are not in `placed` can follow. `placed` is a bit set, and `used`
    /// holds the number of updates of each group that have taken effect.
    fn extend(&mut self, placed: u32, used: Vec<u32>, state: S::State) -> Result<bool, String> {
        let is_placed = |index: usize| placed >> index & 1 == 1;
        let is_pending = |index: usize| self.core[index].is_required() && !is_placed(index);
        if !(0..self.core.len()).any(is_pending) {
            return Ok(true);
        }
        if !self.visited.insert(&(placed, state.clone()), &used) {
            return Ok(false);
        }
        let is_blocked = |index: usize| {
            (0..self.core.len())
                .any(|other| is_pending(other) && other != index && (self.before)(other, index))
        };
        let candidates = (0..self.core.len()).filter(|index| !is_placed(*index) && !is_blocked(*index));
        let candidates: Vec<usize> = candidates.collect();
        // All new states that the updates can lead to from here, with the updates that they use.
        let mut reachable = vec![(used, state)];
        let mut next_state = 0;
        while next_state < reachable.len() {
            let (used, state) = reachable[next_state].clone();
            next_state += 1;
            self.tried += 1;
            let Some(remaining) = self.remaining.get().checked_sub(1) else {
                return Err("there are too many orders of the core to try".to_owned());
            };
            self.remaining.set(remaining);
            if self.tried.is_multiple_of(CONFIGURATIONS_PER_CHECK) && (self.is_late)() {
                return Err("the time limit was reached".to_owned());
            }
            for (group, (input, times)) in self.free.iter().enumerate() {
                if used.get(group).is_some_and(|used| used == times) {
                    continue;
                }
                let Some(next) = self.spec.step(&state, input, None).filter(|next| *next != state) else {
                    continue;
                };
                let mut used = used.clone();
                if let Some(used) = used.get_mut(group) {
                    *used += 1;
                }
                let point = (placed, next);
                if self.visited.insert(&point, &used) {
                    reachable.push((used, point.1));
                }
            }
            if reachable.len() > STATES_MAX {
                return Err("the updates around the core lead to too many states".to_owned());
            }
            for index in candidates.iter().copied() {
                let call = &self.core[index];
                if let Some(next) = self.spec.step(&state, &call.input, call.output.as_ref()) {
                    self.order.push(index);
                    // The recursion is at most as deep as the core is long: `CORE_MAX`.
                    if self.extend(placed | 1 << index, used.clone(), next)? {
                        return Ok(true);
                    }
                    self.order.pop();
                }
            }
        }
        Ok(false)
    }
}

#[cfg(test)]
mod tests;
