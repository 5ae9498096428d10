//! Decides a lock by comparing its hold intervals.
//!
//! An owner without concurrent calls alternates between acquire and release, so each acquire has a matching
//! release. A *hold* is the interval from the completion of the acquire to the invocation of the release. The
//! lock is certainly held during that interval. Holds can be ordered if they do not overlap: when the next
//! acquire completes, every earlier release has been invoked. So a history is legal if and only if no two
//! holds overlap, each hold has a single fencing token, and the tokens increase from hold to hold.
//!
//! A release with an unknown outcome can take effect as early as needed. An acquire with an unknown outcome
//! is ignored, because its owner would hold the lock forever. A hold also ends where its owner may have lost
//! the lock ([`super::loss`]).

use super::{LockCall, Response, by_owner, token};
use crate::objects::stop::Stop;
use history::NEVER;

/// One owner's hold of the lock, from acquire to release.
struct Hold {
    /// The calls of the hold. The last call releases the lock, unless it was never released.
    calls: Vec<u32>,
    /// The completion of the acquire, and the invocation of the release.
    interval: (u32, u32),
    token: Option<i64>,
}

/// Finds a legal order, or returns `Stop::Undecided` if the intervals do not suffice.
pub(super) fn decide(calls: &[LockCall], reentrant: bool) -> Result<Vec<u32>, Stop> {
    let has_failed = calls.iter().any(|call| call.output == Some(Response::Failed));
    // If an acquire completed after the lock may already have been lost, its owner may have held the lock
    // before or after other owners.
    let is_unclear = |call: &LockCall| {
        let is_lost = call.input.acquire && call.input.lost_from != NEVER;
        is_lost && call.is_required() && (reentrant || call.input.lost_from < call.complete)
    };

    let has_token = |call: &LockCall| matches!(call.output, Some(Response::Token(_)));
    let is_without = |call: &LockCall| call.input.acquire && call.output == Some(Response::Done);
    let lacks_tokens = calls.iter().any(has_token) && calls.iter().any(is_without);
    if has_failed || lacks_tokens || calls.iter().any(is_unclear) {
        return Err(Stop::Undecided);
    }
    let no_token = |call: &LockCall| call.output == Some(Response::Token(None));
    if let Some(index) = calls.iter().position(no_token) {
        return Err(Stop::Illegal(vec![index as u32]));
    }
    let mut holds = Vec::with_capacity(calls.len() / 2);
    for (_, indices) in by_owner(calls.iter()) {
        holds_of(calls, &indices, reentrant, &mut holds)?;
    }
    holds.sort_by_key(|hold| hold.interval.0);

    let (mut previous, mut last_with_token): (Option<&Hold>, Option<&Hold>) = (None, None);
    for hold in &holds {
        let overlapping = previous.filter(|before| before.interval.1 > hold.interval.0);
        let greater = last_with_token.filter(|before| before.token >= hold.token && hold.token.is_some());
        if let Some(before) = overlapping.or(greater) {
            return Err(Stop::Illegal([&before.calls[..], &hold.calls].concat()));
        }
        previous = Some(hold);
        last_with_token = Some(hold).filter(|hold| hold.token.is_some()).or(last_with_token);
    }
    Ok(holds.into_iter().flat_map(|hold| hold.calls).collect())
}

/// Adds the holds of one owner. Stops at calls that overlap or contradict each other.
fn holds_of(calls: &[LockCall], indices: &[u32], reentrant: bool, holds: &mut Vec<Hold>) -> Result<(), Stop> {
    let mut current: Option<Hold> = None;
    let mut depth = 0;
    for (number, index) in indices.iter().enumerate() {
        let call = &calls[*index as usize];
        let is_last = number + 1 == indices.len();
        if !is_last && calls[indices[number + 1] as usize].invoke < call.complete {
            return Err(Stop::Undecided);
        }
        if call.input.acquire && call.complete == NEVER {
            continue;
        }
        // The owner may have lost the lock, and acquired it again.
        holds.extend(current.take_if(|hold| call.input.acquire && hold.interval.1 <= call.complete));
        match (call.input.acquire, &mut current) {
            (true, None) => {
                current = Some(Hold {
                    calls: vec![*index],
                    interval: (call.complete, call.input.lost_from),
                    token: token(call),
                });
                depth = 1;
            }
            (true, Some(hold)) if reentrant && token(call) == hold.token => {
                hold.calls.push(*index);
                depth += 1;
            }
            (false, Some(hold)) => {
                hold.calls.push(*index);
                depth -= 1;
                if depth == 0 {
                    hold.interval.1 = call.invoke;
                    holds.extend(current.take());
                }
            }
            // A release of unknown outcome has no effect if the lock is not held.
            (false, None) if call.complete == NEVER => {}
            (true, Some(hold)) => {
                hold.calls.push(*index);
                return Err(Stop::Illegal(hold.calls.clone()));
            }
            (false, None) => return Err(Stop::Illegal(vec![*index])),
        }
    }
    holds.extend(current);
    Ok(())
}

/// The calls in `others` that cannot be dropped: the calls of owners that occur in the core, except for
/// matched pairs of acquire and release.
pub(super) fn project(core: &[&LockCall], others: &[&LockCall]) -> Vec<usize> {
    if core.iter().any(|call| call.output == Some(Response::Failed)) {
        return (0..others.len()).collect();
    }
    let mut calls: Vec<(&LockCall, Option<usize>)> = core.iter().map(|call| (*call, None)).collect();
    calls.extend(others.iter().zip(0..).map(|(call, index)| (*call, Some(index))));
    calls.sort_unstable_by_key(|(call, _)| (call.invoke, call.number));
    let mut kept = Vec::new();
    for (_, indices) in by_owner(calls.iter().map(|(call, _)| *call)) {
        let call_at = |index: &u32| calls[*index as usize];
        if indices.iter().all(|index| call_at(index).1.is_some()) {
            continue;
        }
        let follows = |pair: &[u32]| call_at(&pair[0]).0.complete < call_at(&pair[1]).0.invoke;
        if !indices.windows(2).all(follows) {
            kept.extend(indices.iter().filter_map(|index| call_at(index).1));
            continue;
        }
        // Acquires since the last call of the core that are not yet matched with a release.
        let mut unreleased: Vec<usize> = Vec::new();
        for index in indices {
            match call_at(&index) {
                (_, None) => kept.append(&mut unreleased),
                (call, Some(index)) if call.input.acquire => unreleased.push(index),
                (_, Some(index)) if unreleased.pop().is_none() => kept.push(index),
                (_, Some(_)) => {}
            }
        }
        // The remaining acquires follow the owner's last call in the core, which cannot depend on them.
    }
    kept.sort_unstable();
    kept
}
