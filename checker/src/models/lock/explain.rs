//! Explanations of violations of a lock with owners: the kind, its sentence, and the reasons for an
//! order.

use super::definition::kinds;
use super::{Lock, LockCall, Owner, Response, token};
use crate::Explanation;
use crate::objects::overlap::two_holders;
use crate::objects::recorded;
use crate::verdict::sentence;
use crate::verdict::sentence::lower_first;
use history::{History, NEVER};

const ONE_HOLDER: &str = "Only one owner holds a lock at a time.";
const OWNER_RELEASES: &str = "Only the owner of a lock can release it.";

/// Explains a core: returns the kind of violation, its sentence and the violated rule.
pub(super) fn explain<const REENTRANT: bool, const FENCED: bool>(
    lock: &Lock<'_, REENTRANT, FENCED>,
    name: &str,
    core: &[&LockCall],
) -> Explanation {
    let history = lock.history;
    let client = |call: &LockCall| recorded::client(history, call);
    let lock = lower_first(name);
    if let Some(failed) = core.iter().find(|call| call.output == Some(Response::Failed)) {
        let client = client(failed);
        return match failed.input.acquire {
            true => kinds::REFUSED_WHILE_FREE.explanation(
                format!("Client {client} failed to acquire {lock} although no client can have held it."),
                "An acquire fails only while the lock is held.",
            ),
            false => kinds::REFUSED_WHILE_HELD.explanation(
                format!("Client {client} failed to release {lock} although it held it."),
                "The owner of a lock can release it.",
            ),
        };
    }
    let acquires: Vec<&LockCall> = core
        .iter()
        .copied()
        .filter(|call| call.input.acquire && call.output.is_some())
        .collect();
    match *acquires.as_slice() {
        [acquire] if FENCED && token(acquire).is_none() => kinds::NO_TOKEN.explanation(
            format!(
                "Client {} acquired {lock} without a fencing token.",
                client(acquire)
            ),
            "Every acquire of a fenced lock returns a token.",
        ),
        [] | [_] => {
            let client = acquires.first().or(core.first()).map_or(0, |call| client(call));
            let sentence = format!("Client {client} released {lock} without holding it.");
            kinds::RELEASED_NOT_HELD.explanation(sentence, OWNER_RELEASES)
        }
        [first, second] if first.input.owner != second.input.owner => {
            // A lock that can be lost may temporarily have two owners, but its tokens must still increase.
            let can_be_lost = first.input.lost_from != NEVER;
            if has_wrong_tokens(first, second) && (can_be_lost || first.precedes(second)) {
                explain_tokens(&lock, first, second)
            } else if !is_released(core, first, second) {
                kinds::TWO_HOLDERS.explanation(
                    two_holders(history, name, first.number, second.number),
                    ONE_HOLDER,
                )
            } else {
                Explanation::general(name, core.len())
            }
        }
        [first, second]
            if REENTRANT && token(first) != token(second) && !is_released(core, first, second) =>
        {
            let [before, after] =
                [first, second].map(|call| sentence::value(&token(call).unwrap_or_default().to_string()));
            kinds::TOKEN_CHANGED.explanation(format!(
                    "Client {} acquired {lock} again while it held it, and its fencing token changed from {before} to {after}.",
                    client(second)
                ),
                "An owner that acquires a reentrant lock again gets the same fencing token.",
            )
        }
        [first, second] if core.len() == 2 => {
            if has_wrong_tokens(first, second) && (REENTRANT || was_released(history, first, second)) {
                explain_tokens(&lock, first, second)
            } else {
                kinds::ACQUIRED_TWICE.explanation(
                    format!(
                        "Client {} acquired {lock} again without having released it.",
                        client(second)
                    ),
                    "A lock that is held cannot be acquired again.",
                )
            }
        }
        _ => Explanation::general(name, core.len()),
    }
}

/// Whether the owner of the first acquire released the lock before the second began.
fn is_released(core: &[&LockCall], first: &LockCall, second: &LockCall) -> bool {
    core.iter()
        .any(|call| !call.input.acquire && call.input.owner == first.input.owner && call.precedes(second))
}

/// Whether the history has a release by the same owner between two acquires. The release need not be in the
/// core.
fn was_released(history: &History, first: &LockCall, second: &LockCall) -> bool {
    let key = history.operations[first.number as usize].key;
    let between = first.number as usize..second.number as usize;
    history.operations[between].iter().any(|operation| {
        operation.key == key
            && history.function_name(operation) == "release"
            && Owner::new(operation) == first.input.owner
    })
}

/// Whether the second acquire's token fails to exceed the first acquire's token.
fn has_wrong_tokens(first: &LockCall, second: &LockCall) -> bool {
    token(first).is_some() && token(first) >= token(second)
}

fn explain_tokens(lock: &str, first: &LockCall, second: &LockCall) -> Explanation {
    let [first, second] = [first, second].map(|call| token(call).unwrap_or_default());
    let shown = [first, second].map(|token| sentence::value(&token.to_string()));
    let (kind, sentence) = match first == second {
        true => (
            kinds::TOKEN_REPEATED,
            format!("Fencing token {} of {lock} was issued twice.", shown[0]),
        ),
        false => (
            kinds::TOKEN_WENT_BACK,
            format!(
                "The fencing token of {lock} went back from {} to {}.",
                shown[0], shown[1]
            ),
        ),
    };
    kind.explanation(sentence, "A fencing token is greater than all earlier ones.")
}

/// Explains why one call of a core must come before another, as the end of a sentence.
pub(super) fn explain_order(first: &LockCall, second: &LockCall) -> Option<String> {
    if let (Some(smaller), Some(greater)) = (token(first), token(second))
        && smaller < greater
    {
        let [smaller, greater] = [smaller, greater].map(|token| sentence::value(&token.to_string()));
        return Some(format!("token {smaller} is less than token {greater}."));
    }
    let is_same_owner = first.input.owner == second.input.owner;
    match (first.input.acquire, second.input.acquire) {
        (true, false) if is_same_owner => {
            Some("an owner must acquire the lock before it releases it.".to_owned())
        }
        (false, true) => Some("the lock must be released before it is acquired again.".to_owned()),
        _ => None,
    }
}
