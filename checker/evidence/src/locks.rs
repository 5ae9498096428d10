//! The rule that locks are free at the end of a run, after all clients have released their locks.
//!
//! An acquire with an unknown outcome may hold a lock forever. Such a lock is reported, and neither fails nor
//! passes the rule.

use crate::{Failure, Rule, recorded, table};
use checker::{Capability, Model};
use history::text::counted;
use history::{History, Outcome};

const NAME: &str = table::LOCKS_FREE;

#[derive(Clone, Copy, Default)]
struct Lock {
    /// Numbers of successful and of refused acquires in the final phase.
    acquired: usize,
    refused: usize,
    /// Successful or possibly successful acquires, minus successful releases.
    unreleased: i64,
}

/// Checks that every lock could be acquired at the end, unless a client may still hold it. `None` if every
/// lock could be acquired, and for other models.
pub(crate) fn are_free(history: &History, model: Model) -> Option<Rule> {
    let from_ns = recorded::final_ops_ns(history).filter(|_| model.has(Capability::Lock))?;
    let mut locks = vec![Lock::default(); history.keys.len()];
    for operation in &history.operations {
        let lock = &mut locks[operation.key as usize];
        let is_final = operation.start_ns >= from_ns;
        match (history.function_name(operation), operation.outcome) {
            ("acquire", Outcome::Ok) => {
                lock.acquired += usize::from(is_final);
                lock.unreleased += 1;
            }
            ("acquire", Outcome::Info) => lock.unreleased += 1,
            ("acquire", Outcome::Fail) => lock.refused += usize::from(is_final),
            (_, Outcome::Ok) => lock.unreleased -= 1,
            (_, Outcome::Fail | Outcome::Info) => {}
        }
    }
    let is_stuck = |lock: &&Lock| lock.acquired == 0 && lock.refused > 0;
    let (held, stuck): (Vec<&Lock>, Vec<&Lock>) = locks
        .iter()
        .filter(is_stuck)
        .partition(|lock| lock.unreleased > 0);
    let (is_excused, locks, reason) = match (stuck.len(), held.len()) {
        (0, 0) => return None,
        (0, held) => (true, held, "; operations of unknown outcome may hold"),
        (stuck, _) => (false, stuck, ", although no client can have held"),
    };
    let them = if locks == 1 { "it" } else { "them" };
    let locks = counted(locks, "lock");
    let value = format!("{locks} could not be acquired at the end{reason} {them}");
    Some(if is_excused {
        Rule::not_applicable(NAME, value)
    } else {
        Rule::of_system(Failure::Suspected, NAME, false, value)
    })
}
