//! Counts from an earlier response, the *anchor*, on a counter whose amounts all have the same sign.
//!
//! A call that returns less than its anchor plus the additions between them is wrong, whatever the other additions did.
//! That proof needs no search, and usually only a few calls.

use super::{CounterCall, Op, amount, returned};
use crate::objects::indices::indices;

/// Maximum number of anchors that are compared for a short proof.
const ANCHORS_MAX: usize = 64;

/// The sign of all amounts; `None` if both signs occur.
pub(super) fn sign<'a>(calls: impl IntoIterator<Item = &'a CounterCall>) -> Option<i128> {
    let mut signs = calls
        .into_iter()
        .filter_map(amount)
        .map(i128::signum)
        .filter(|it| *it != 0);
    let first = signs.next()?;
    signs.all(|it| it == first).then_some(first)
}

fn size(call: &CounterCall) -> i128 {
    amount(call).unwrap_or(0).abs()
}

/// Finds calls that prove a shortfall, in one pass over the events. It tries two anchors for each call: the highest
/// response, and the response that exceeds the acknowledged additions the most.
pub(super) fn find(calls: &[CounterCall], sign: i128) -> Option<Vec<u32>> {
    let mut ends = indices(calls, CounterCall::is_required);
    ends.sort_unstable_by_key(|index| calls[*index as usize].complete);
    let mut ends = ends.into_iter().peekable();
    let (mut begun, mut ended, mut highest, mut richest) = (0, 0, (0, None), (0, None));
    for (call, index) in calls.iter().zip(0u32..).filter(|(call, _)| call.is_required()) {
        while let Some(anchor) = ends.next_if(|it| calls[*it as usize].precedes(call)) {
            ended += size(&calls[anchor as usize]);
            if let Some(value) = returned(&calls[anchor as usize]) {
                highest = highest.max((sign * value, Some(anchor)));
                richest = richest.max((sign * value - begun, Some(anchor)));
            }
        }
        begun += size(call);
        let (least, anchor) = highest.max((richest.0 + ended, richest.1));
        if returned(call).is_some_and(|value| sign * value - size(call) < least) {
            return proof(calls, sign, anchor, index);
        }
    }
    None
}

/// The shortest proof that the call `target` misses an addition.
pub(super) fn shortest(calls: &[CounterCall], target: u32) -> Option<Vec<u32>> {
    let (call, sign) = (&calls[target as usize], sign(calls)?);
    let found = sign * returned(call)? - size(call);
    let anchors = indices(calls, |it| {
        it.precedes(call) && returned(it).is_some_and(|it| sign * it <= found)
    });
    let anchors = anchors.into_iter().rev().take(ANCHORS_MAX);
    anchors
        .filter_map(|anchor| proof(calls, sign, Some(anchor), target))
        .min_by_key(Vec::len)
}

/// The anchor, the target, and the last additions between them that make the target's response too small. Without an
/// anchor, the count starts at zero.
fn proof(calls: &[CounterCall], sign: i128, anchor: Option<u32>, target: u32) -> Option<Vec<u32>> {
    let call = |index: u32| &calls[index as usize];
    let start = anchor.map_or(Some(0), |it| returned(call(it)))?;
    let mut room = sign * (returned(call(target))? - start) - size(call(target));
    let mut additions = (anchor.unwrap_or(0)..target).rev().filter(|&it| {
        size(call(it)) > 0
            && call(it).precedes(call(target))
            && anchor.is_none_or(|anchor| call(anchor).precedes(call(it)))
    });
    let mut members = vec![target];
    while room >= 0 {
        let addition = additions.next()?;
        room -= size(call(addition));
        members.push(addition);
    }
    members.extend(anchor);
    members.reverse();
    Some(members)
}

/// Replaces the relaxed additions around a core whose responses are too small or too large, so that verifying the core
/// has few choices to try. The replacements allow every order of the core that `free` allows.
pub(super) fn merge(core: &[&CounterCall], free: &[CounterCall]) -> Option<Vec<CounterCall>> {
    const UNITS_MAX: i128 = 10_000;
    let (core, template) = (Vec::from_iter(core.iter().map(|it| **it)), *free.first()?);
    let sign = sign(core.iter().chain(free))?;
    let add = |size: i128| CounterCall {
        input: Op::Add(sign * size),
        ..template
    };
    let [own, others] = [&core[..], free].map(|calls| calls.iter().map(size).sum::<i128>());
    let values = || core.iter().filter_map(returned).map(|it| sign * it);
    // The relaxed additions contribute at least this to every response.
    let base = (values().min()? - own).max(0);
    if base > others {
        return Some(vec![add(others)]);
    }
    // A shortfall holds even if the other additions can add any further amount.
    let units = values().max()? - base;
    (units <= UNITS_MAX && find(&core, sign).is_some())
        .then(|| (0..=units).map(|_| add(1)).chain([add(base)]).collect())
}
