//! Explanations of violations of a semaphore or mutex, and the reasons for an order.

use super::definition::kinds;
use super::{Response, Semaphore, SemaphoreCall};
use crate::objects::overlap::two_holders;
use crate::objects::recorded;
use crate::verdict::sentence::lower_first;
use crate::{Explanation, Kind};

const ONE_HOLDER: &str = "Only one client holds a lock at a time.";
const ACQUIRED_FIRST: &str = "A release needs an acquire before it.";

/// Explains a core: returns the kind of violation, its sentence and the violated rule.
pub(super) fn explain<const MUTEX: bool>(
    semaphore: &Semaphore<'_, MUTEX>,
    name: &str,
    core: &[&SemaphoreCall],
) -> Explanation {
    let history = semaphore.history;
    let client = |call: &SemaphoreCall| recorded::client(history, call);
    let calls = |acquire: bool, output: Response| {
        let fits = move |call: &&SemaphoreCall| call.input.acquire == acquire && call.output == Some(output);
        core.iter().copied().filter(fits)
    };
    let choose = |mutex, semaphore| if MUTEX { mutex } else { semaphore };
    let kind = |mutex: Kind, semaphore| if MUTEX { mutex } else { semaphore };
    let released_while_free = kind(
        kinds::MUTEX_RELEASED_WHILE_FREE,
        kinds::SEMAPHORE_RELEASED_WHILE_FREE,
    );
    let lock = lower_first(name);
    if let Some(failed) = calls(true, Response::Failed).next() {
        return kind(
            kinds::MUTEX_REFUSED_WHILE_FREE,
            kinds::SEMAPHORE_REFUSED_WHILE_FREE,
        )
        .explanation(
            format!(
                "Client {} failed to acquire {lock} although {}.",
                client(failed),
                choose("it must have been free", "permits must have been free")
            ),
            choose(
                "An acquire fails only while the lock is held.",
                "An acquire fails only if there are too few free permits.",
            ),
        );
    }
    if let Some(failed) = calls(false, Response::Failed).next() {
        return kind(
            kinds::MUTEX_REFUSED_WHILE_HELD,
            kinds::SEMAPHORE_REFUSED_WHILE_HELD,
        )
        .explanation(
            format!(
                "Client {} failed to release {lock} although {}.",
                client(failed),
                choose("it was held", "permits were taken")
            ),
            choose(
                "A lock that is held can be released.",
                "Permits that are taken can be released.",
            ),
        );
    }
    let acquires: Vec<&SemaphoreCall> = calls(true, Response::Done).collect();
    let releases: Vec<&SemaphoreCall> = calls(false, Response::Done).collect();
    let permits = core.first().map_or(1, |call| call.input.permits);
    match (acquires.as_slice(), releases.as_slice()) {
        ([first, second], []) if MUTEX => kinds::TWO_HOLDERS.explanation(
            two_holders(history, name, first.number, second.number),
            ONE_HOLDER,
        ),
        ([], [release]) => released_while_free.explanation(
            format!(
                "Client {} released {lock} while no client held it.",
                client(release)
            ),
            ACQUIRED_FIRST,
        ),
        (acquires, releases) if acquires.len() > releases.len() && !MUTEX => kinds::TOO_MANY_HOLDERS
            .explanation(
                format!("More than {permits} permits of {lock} were taken at the same time."),
                "A semaphore never hands out more permits than it has.",
            ),
        (acquires, releases) if acquires.len() > releases.len() => kinds::TWO_HOLDERS.explanation(
            format!("{name} was acquired again before it can have been released."),
            ONE_HOLDER,
        ),
        (acquires, releases) if acquires.len() < releases.len() => released_while_free.explanation(
            format!("{name} was released more often than it was acquired."),
            ACQUIRED_FIRST,
        ),
        _ => Explanation::general(name, core.len()),
    }
}

/// Explains why one call of a core must come before another, as the end of a sentence.
pub(super) fn explain_order<const MUTEX: bool>(
    first: &SemaphoreCall,
    second: &SemaphoreCall,
) -> Option<String> {
    let object = if MUTEX { "the lock" } else { "a permit" };
    match (first.input.acquire, second.input.acquire) {
        (true, false) => Some(format!("{object} must be acquired before it is released.")),
        (false, true) => Some(format!("{object} must be released before it is acquired again.")),
        _ => None,
    }
}
