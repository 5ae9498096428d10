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
pub(super) fn explain(lock: &Lock<'_>, name: &str, core: &[&LockCall]) -> Explanation {
    let (history, kind) = (lock.history, lock.kind);
    let lock = lower_first(name);
    // The sentences about one call differ only in the verb and the ending.
    let about = |call: &LockCall, verb: &str, ending: &str| {
        let client = recorded::client(history, call);
        format!("Client {client} {verb} {lock} {ending}.")
    };
    if let Some(failed) = core.iter().find(|call| call.output == Some(Response::Failed)) {
        return if failed.input.acquire {
            let sentence = about(failed, "failed to acquire", "although no client can have held it");
            kinds::REFUSED_WHILE_FREE.explanation(sentence, "An acquire fails only while the lock is held.")
        } else {
            let sentence = about(failed, "failed to release", "although it held it");
            kinds::REFUSED_WHILE_HELD.explanation(sentence, "The owner of a lock can release it.")
        };
    }
    let acquires: Vec<&LockCall> = core
        .iter()
        .copied()
        .filter(|call| call.input.acquire && call.output.is_some())
        .collect();
    match *acquires.as_slice() {
        [acquire] if kind.is_fenced && token(acquire).is_none() => {
            let sentence = about(acquire, "acquired", "without a fencing token");
            kinds::NO_TOKEN.explanation(sentence, "Every acquire of a fenced lock returns a token.")
        }
        [] | [_] if let Some(call) = acquires.first().or(core.first()) => kinds::RELEASED_NOT_HELD
            .explanation(about(call, "released", "without holding it"), OWNER_RELEASES),
        [first, second] if first.input.owner != second.input.owner => {
            // A lock that can be lost may temporarily have two owners, but its tokens must still increase.
            let can_be_lost = first.input.lost_from != NEVER;
            if has_wrong_tokens(first, second) && (can_be_lost || first.precedes(second)) {
                explain_tokens(&lock, first, second)
            } else if !is_released(core, first, second) {
                let sentence = two_holders(history, name, first.number, second.number);
                kinds::TWO_HOLDERS.explanation(sentence, ONE_HOLDER)
            } else {
                Explanation::general(name, core.len())
            }
        }
        [first, second]
            if kind.is_reentrant && token(first) != token(second) && !is_released(core, first, second) =>
        {
            let [before, after] = [first, second].map(show_token);
            let ending =
                format!("again while it held it, and its fencing token changed from {before} to {after}");
            let rule = "An owner that acquires a reentrant lock again gets the same fencing token.";
            kinds::TOKEN_CHANGED.explanation(about(second, "acquired", &ending), rule)
        }
        [first, second] if core.len() == 2 => {
            if has_wrong_tokens(first, second) && (kind.is_reentrant || was_released(history, first, second))
            {
                explain_tokens(&lock, first, second)
            } else {
                let sentence = about(second, "acquired", "again without having released it");
                kinds::ACQUIRED_TWICE.explanation(sentence, "A lock that is held cannot be acquired again.")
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
    let [first, second] = [first, second].map(show_token);
    let rule = "A fencing token is greater than all earlier ones.";
    if first == second {
        let sentence = format!("Fencing token {first} of {lock} was issued twice.");
        return kinds::TOKEN_REPEATED.explanation(sentence, rule);
    }
    let sentence = format!("The fencing token of {lock} went back from {first} to {second}.");
    kinds::TOKEN_WENT_BACK.explanation(sentence, rule)
}

fn show_token(call: &LockCall) -> String {
    sentence::value(&token(call).unwrap_or_default().to_string())
}

/// Explains why one call of a core must come before another, as the end of a sentence.
pub(super) fn explain_order(first: &LockCall, second: &LockCall) -> Option<String> {
    if token(first).is_some() && token(first) < token(second) {
        let [smaller, greater] = [first, second].map(show_token);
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
