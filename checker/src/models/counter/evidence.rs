//! Finds a small set of calls that proves a returned counter value impossible.
//!
//! *Too little*: a call returned less than had certainly been added before its invocation, counted from zero
//! or from the response of an earlier call. *Too much*: a call returned more than the sum of all additions
//! invoked before its completion.

use super::{Counter, CounterCall, Op, amount, returned};
use crate::objects::indices::indices;
use crate::objects::visibility::{Effect, Visibility, guaranteed_sizes};

/// Maximum number of earlier responses that are tried as the base of the count.
const ANCHORS_MAX: usize = 64;

/// Finds calls that contradict `call`, if all updates add the same amount. `by` is the call that moved the
/// counter past the value of `call`; `None` if the counter could not reach that value.
pub(super) fn same_amount(calls: &[CounterCall], amount: i128, call: u32, by: Option<u32>) -> Vec<u32> {
    let target = &calls[call as usize];
    let all_calls = || (0..calls.len() as u32).collect::<Vec<u32>>();
    let Some(by) = by else {
        // Too few additions had been invoked by then, so the call alone is the contradiction.
        return vec![call];
    };
    let Some(value) = returned(target) else {
        return all_calls();
    };
    let steps = value / amount - i128::from(target.input != Op::Read);
    let other = &calls[by as usize];
    // An earlier value is already too large, or two additions returned the same value.
    let is_too_much = |shown: i128| {
        if other.precedes(target) {
            shown / amount > steps
        } else {
            shown == value && other.input != Op::Read && target.input != Op::Read
        }
    };
    if returned(other).is_some_and(is_too_much) {
        return vec![call.min(by), call.max(by)];
    }
    // Count from the response of an earlier call, highest value first. If none yields a proof, count from
    // zero.
    let mut anchors: Vec<(i128, u32)> = calls
        .iter()
        .zip(0u32..)
        .filter(|(other, _)| other.precedes(target))
        .filter_map(|(other, index)| Some((returned(other)? / amount, index)))
        .collect();
    anchors.sort_unstable_by_key(|(at, index)| (std::cmp::Reverse(*at), *index));
    if let Some((at, index)) = anchors.first()
        && *at > steps
    {
        return vec![*index, call];
    }
    let starts = anchors
        .into_iter()
        .take(ANCHORS_MAX)
        .map(|(at, index)| (at, Some(index)));
    for (at, anchor) in starts.chain([(0, None)]) {
        let Ok(needed) = usize::try_from(steps - at + 1) else {
            continue;
        };
        let follows = |other: &CounterCall| anchor.is_none_or(|index| calls[index as usize].precedes(other));
        let mut found = indices(calls, |it| {
            it.input != Op::Read && it.precedes(target) && follows(it)
        });
        found.truncate(needed);
        if found.len() == needed {
            found.extend(anchor);
            found.push(call);
            found.sort_unstable();
            return found;
        }
    }
    all_calls()
}

/// For updates with arbitrary amounts: finds the first response that is outside its bounds, and the updates
/// that prove it.
pub(super) fn bounds(calls: &[CounterCall]) -> Option<Vec<u32>> {
    let mut by_end: Vec<&CounterCall> = calls.iter().filter(|call| call.is_required()).collect();
    by_end.sort_by_key(|call| call.complete);
    // Prefix sums of the additions and of the subtractions by event, once over completed calls and once over
    // invoked calls.
    let sums = |calls: &mut dyn Iterator<Item = &CounterCall>, event: &dyn Fn(&CounterCall) -> u32| {
        let mut sums = vec![(0, 0, 0)];
        for call in calls {
            let (_, up, down) = sums.last().copied().unwrap_or_default();
            let amount = amount(call).unwrap_or(0);
            sums.push((event(call), up + amount.max(0), down + amount.min(0)));
        }
        sums
    };
    let ended = sums(&mut by_end.into_iter(), &|call| call.complete);
    let begun = sums(&mut calls.iter(), &|call| call.invoke);
    let before = |sums: &[(u32, i128, i128)], event: u32| {
        let index = sums[1..].partition_point(|(at, ..)| *at < event);
        (sums[index].1, sums[index].2)
    };
    for (call, index) in calls.iter().zip(0u32..) {
        let Some(value) = returned(call) else { continue };
        let own = amount(call).unwrap_or(0);
        let (certain_up, certain_down) = before(&ended, call.invoke);
        let (all_up, all_down) = before(&begun, call.complete);
        // The sums over the invoked calls include the call itself.
        let least = certain_up + all_down - own.min(0) + own;
        let most = all_up + certain_down - own.max(0) + own;
        if value < least {
            return Some(needed_updates(calls, index, least - value, true));
        }
        if value > most {
            return Some(needed_updates(calls, index, value - most, false));
        }
    }
    None
}

/// The fewest earlier updates that prove a call wrong, and the call itself. The response misses its bound by
/// `excess`, so updates that sum to less than `excess` can be omitted.
fn needed_updates(calls: &[CounterCall], call: u32, excess: i128, upwards: bool) -> Vec<u32> {
    let target = &calls[call as usize];
    let size = |index: &u32| amount(&calls[*index as usize]).unwrap_or(0).abs();
    let binds =
        |other: &CounterCall| amount(other).is_some_and(|amount| amount != 0 && (amount > 0) == upwards);
    let mut needed_updates = indices(calls, |other| other.precedes(target) && binds(other));
    needed_updates.sort_unstable_by_key(|index| (size(index), *index));
    let mut left_out = 0;
    let is_dispensable = |index: &&u32| {
        left_out += size(index);
        left_out < excess
    };
    let dispensable = needed_updates.iter().take_while(is_dispensable).count();
    let mut suspects = needed_updates.split_off(dispensable);
    suspects.push(call);
    suspects.sort_unstable();
    suspects
}

/// Whether `suspects` is a minimal proof: the last call returned less than the other calls had added before
/// its invocation, and each of them is needed for that.
pub(super) fn is_proof(calls: &[CounterCall], suspects: &[u32]) -> bool {
    let Some((last, others)) = suspects.split_last() else {
        return false;
    };
    let target = &calls[*last as usize];
    let Some(value) = returned(target) else {
        return false;
    };
    let others = || others.iter().map(|index| &calls[*index as usize]);
    let only_adds = calls.iter().filter_map(amount).all(|amount| amount > 0);
    let amounts = || others().filter_map(amount);
    let own = amount(target).unwrap_or(0);
    let added = amounts().sum::<i128>() + own;
    only_adds
        && others().all(|other| other.precedes(target) && other.input != Op::Read)
        && added > value
        && amounts().min().is_some_and(|least| added - least <= value)
}

/// Additions are anonymous, so an addition stands for all that had completed by its end. `None` if the amounts have both
/// signs, because a lost addition then looks like a subtraction that was applied twice.
pub(super) fn visibility<'h>(calls: &[CounterCall]) -> Option<Visibility<'static, Counter<'h>>> {
    let sign = calls.iter().filter_map(amount).find(|it| *it != 0)?.signum();
    let size = move |value: i128| u128::try_from(value.checked_mul(sign)?).ok();
    // For each invocation, the sum of the additions that have begun.
    let (mut sum, mut begun) = (0, Vec::new());
    for call in calls {
        sum = size(amount(call).unwrap_or(0))?.saturating_add(sum);
        begun.push((call.invoke, sum));
    }
    let sums = guaranteed_sizes(calls, |call| size(amount(call)?));
    Some(Box::new(move |update, observer| {
        let value = size(returned(observer)?)?;
        let (_, most) = begun[begun.partition_point(|(invoke, _)| *invoke < observer.complete) - 1];
        Some(Effect::new(value >= *sums.get(&update.complete)?, value == most))
    }))
}
