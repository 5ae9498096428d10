//! Decides calls that move one permit each, by letting every call take effect as late as possible.
//!
//! A call takes effect when it completes, unless another call needs it earlier. An acquire that finds no free
//! permit needs a release, and a release needs an acquire if no permit is taken. The pending call of that
//! kind that completes first then takes effect; calls with an unknown outcome are used last.
//!
//! The algorithm is exact. All acquires are equivalent, and so are all releases, so only the number of each
//! that has taken effect by a point matters. Completed calls and free permits impose only lower bounds on
//! these numbers, so there is a least solution. Waiting yields that solution, and a call that has not taken
//! effect yet can still do so while it is pending.
//!
//! With one permit, a failed call shows that the lock was taken (or free) at some point during the call.
//! Waiting does not miss such a point: either it occurs while the call is pending, or one more step at the
//! call's completion creates it, if any step can. That does not hold with more permits.

use super::{Response, SemaphoreCall};
use crate::budget::Account;
use crate::objects::indices::indices;
use crate::search::calls::select;
use crate::search::{Inconclusive, SearchResult};
use crate::{Budget, Limit};
use linearizable_core::call::by_completion;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// The number of calls between two budget checks.
const STEPS_PER_BUDGET_CHECK: usize = 4096;

/// Decides whether calls that move one permit each have a legal order.
pub(super) fn decide(calls: &[SemaphoreCall], budget: &Budget) -> SearchResult {
    let mut account = budget.account();
    let mut sweep = Sweep::new(calls);
    match sweep.run(&mut account) {
        Ok(None) => SearchResult::Legal { order: sweep.order },
        Ok(Some(failed)) => SearchResult::Illegal {
            suspects: recent_suspects(calls, failed, budget),
        },
        Err((limit, event)) => SearchResult::Unknown(Inconclusive {
            placed: sweep.order.len(),
            event,
            width: 1,
            course: account.take_profile(),
            ..Inconclusive::at_start(limit, calls)
        }),
    }
}

/// The most recent calls that suffice to show that the call `failed` cannot be placed.
fn recent_suspects(calls: &[SemaphoreCall], failed: u32, budget: &Budget) -> Vec<u32> {
    let end = calls[failed as usize].complete;
    let mut ends = indices(calls, |call| call.complete <= end);
    ends.sort_by_key(|index| calls[*index as usize].complete);
    // The number of taken permits after each completed call.
    let mut taken = 0i64;
    let mut after = vec![0i64];
    for index in &ends {
        let call = &calls[*index as usize];
        if call.output != Some(Response::Failed) {
            taken += if call.input.acquire { 1 } else { -1 };
        }
        after.push(taken);
    }
    let permits = i64::from(calls[failed as usize].input.permits);
    let mut back = 8;
    loop {
        // The latest point, `back` completions ago or more, with a known number of taken permits.
        let Some(cut) = (0..=ends.len().saturating_sub(back))
            .rev()
            .find(|cut| (0..=permits).contains(&after[*cut]))
            .filter(|cut| *cut > 0)
        else {
            return indices(calls, |call| call.invoke < end);
        };
        let point = calls[ends[cut - 1] as usize].complete;
        let mut kept = indices(calls, |call| call.invoke < end && call.complete > point);
        let acquires = ends[..cut].iter().rev().filter(|index| {
            let call = &calls[**index as usize];
            call.input.acquire && call.output == Some(Response::Done)
        });
        kept.extend(acquires.take(after[cut] as usize));
        kept.sort_unstable();
        if let Ok(Some(_)) = Sweep::new(&select(calls, &kept)).run(&mut budget.account()) {
            return kept;
        }
        back *= 2;
    }
}

struct Sweep<'a> {
    calls: &'a [SemaphoreCall],
    taken: u32,
    is_done: Vec<bool>,
    /// Pending releases and acquires. The call that completes first is on top.
    pending: [BinaryHeap<Reverse<(u32, u32)>>; 2],
    /// Pending calls that failed: releases and acquires.
    failed: [Vec<u32>; 2],
    order: Vec<u32>,
}

impl<'a> Sweep<'a> {
    fn new(calls: &'a [SemaphoreCall]) -> Self {
        Sweep {
            calls,
            taken: 0,
            is_done: vec![false; calls.len()],
            pending: Default::default(),
            failed: Default::default(),
            order: Vec::with_capacity(calls.len()),
        }
    }

    /// Processes all events. Returns the call that cannot be placed, if there is one.
    fn run(&mut self, account: &mut Account<'_>) -> Result<Option<u32>, (Limit, u32)> {
        let mut next = 0;
        for (step, ending) in by_completion(self.calls).into_iter().enumerate() {
            let complete = self.calls[ending as usize].complete;
            if step.is_multiple_of(STEPS_PER_BUDGET_CHECK) {
                account.set_placed(self.order.len());
                account
                    .set_held_bytes(self.calls.len() * 32)
                    .map_err(|limit| (limit, complete))?;
            }
            while let Some(call) = self.calls.get(next)
                && call.invoke < complete
            {
                self.begin(next as u32);
                next += 1;
            }
            if !self.is_done[ending as usize] && !self.finish(ending) {
                return Ok(Some(ending));
            }
        }
        Ok(None)
    }

    fn begin(&mut self, index: u32) {
        let call = &self.calls[index as usize];
        let side = usize::from(call.input.acquire);
        if call.output == Some(Response::Failed) {
            self.failed[side].push(index);
            self.place_failed();
        } else {
            self.pending[side].push(Reverse((call.complete, index)));
        }
    }

    /// Handles the completion of a call that has not taken effect yet. Returns whether it can take effect.
    fn finish(&mut self, ending: u32) -> bool {
        let call = &self.calls[ending as usize];
        let acquire = call.input.acquire;
        if call.output == Some(Response::Failed) {
            // The lock was never in the state that makes the call fail. One more step creates that state.
            return self.take_one(acquire);
        }
        if !self.is_possible(acquire) && !self.take_one(!acquire) {
            return false;
        }
        self.take_one(acquire)
    }

    fn is_possible(&self, acquire: bool) -> bool {
        if acquire {
            self.taken < self.calls.first().map_or(1, |call| call.input.permits)
        } else {
            self.taken > 0
        }
    }

    /// Lets the pending acquire (or release) that completes first take effect, if there is one.
    fn take_one(&mut self, acquire: bool) -> bool {
        if !self.is_possible(acquire) {
            return false;
        }
        let Some(Reverse((_, index))) = self.pending[usize::from(acquire)].pop() else {
            return false;
        };
        self.is_done[index as usize] = true;
        self.order.push(index);
        if acquire {
            self.taken += 1;
        } else {
            self.taken -= 1;
        }
        self.place_failed();
        true
    }

    /// Places the pending failed calls that would fail in the current state.
    fn place_failed(&mut self) {
        for acquire in [false, true] {
            if !self.is_possible(acquire) {
                for index in self.failed[usize::from(acquire)].drain(..) {
                    self.is_done[index as usize] = true;
                    self.order.push(index);
                }
            }
        }
    }
}
