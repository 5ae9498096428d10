//! Holds: the intervals in which clients believed that they held a lock, from the response to an `acquire` to
//! the start of the `release`.
//!
//! Holds show which client used a lock at a given time. Which client was entitled to the lock depends on the
//! model and on [leases](crate::Promises). [`crate::timeline`] has the time spans of faults and phases.

use crate::{History, Note, Operation, Outcome, Value};
use rustc_hash::FxHashMap;

/// One client's use of a lock, as an interval in nanoseconds on the run's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Hold {
    /// Operation number of the `acquire` that began the hold.
    pub acquire: u32,
    /// When the `acquire` completed.
    pub start_ns: u64,
    /// When the hold ended.
    pub end_ns: u64,
    /// How the hold ended.
    pub end: HoldEnd,
}

/// How a hold ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum HoldEnd {
    /// The `release` with this operation number was invoked; its outcome does not matter.
    Release(u32),
    /// The client ended.
    ClientEnd,
    /// The hold lasted until the end of the history.
    Never,
}

/// An identity that can release a lock: the process that acquired it, or the owner named in the arguments of
/// both `acquire` and `release`.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Holder {
    Process(u32),
    Named(Value),
}

impl Holder {
    fn all(operation: &Operation, has_owners: bool) -> impl Iterator<Item = Holder> {
        let is_named = has_owners && !operation.input.is_null();
        let named = is_named.then_some(Holder::Named(operation.input));
        named.into_iter().chain([Holder::Process(operation.process)])
    }
}

/// The holds of one lock, or of all locks if `key` is `None`, in the order of their acquires.
pub fn holds(history: &History, key: Option<u32>) -> Vec<Hold> {
    let mut holds: Vec<Hold> = Vec::new();
    let Some(acquire) = history.function("acquire").filter(|_| !history.has_own_model) else {
        return holds;
    };
    let (release, end_ns) = (history.function("release"), history.end_ns());
    // The arguments of a semaphore are numbers of permits.
    let has_owners = history.function("permits").is_none();
    // The possibly open holds, by lock and holder. A reentrant lock can have several.
    let mut open: FxHashMap<(u32, Holder), Vec<usize>> = FxHashMap::default();
    for (number, operation) in (0u32..).zip(&history.operations) {
        if key.is_some_and(|key| operation.key != key) {
            continue;
        }
        if operation.f == acquire && operation.outcome == Outcome::Ok {
            for holder in Holder::all(operation, has_owners) {
                open.entry((operation.key, holder)).or_default().push(holds.len());
            }
            holds.push(Hold {
                acquire: number,
                start_ns: operation.end_ns,
                end_ns: end_ns.max(operation.end_ns),
                end: HoldEnd::Never,
            });
        } else if Some(operation.f) == release {
            // A process may have several locks under different names.
            let released = Holder::all(operation, has_owners).next().and_then(|holder| {
                let indices = open.get_mut(&(operation.key, holder))?;
                // A hold is listed under both its process and its owner, and may have been released under the
                // other one.
                std::iter::from_fn(|| indices.pop()).find(|index| holds[*index].end == HoldEnd::Never)
            });
            if let Some(index) = released {
                let hold = &mut holds[index];
                hold.end_ns = operation.start_ns.max(hold.start_ns);
                hold.end = HoldEnd::Release(number);
            }
        }
    }
    end_with_clients(history, &mut holds);
    holds
}

fn end_with_clients(history: &History, holds: &mut [Hold]) {
    let ends = history.notes.iter().filter_map(|(time_ns, note)| match note {
        Note::ClientEnd { process } => Some((*process, *time_ns)),
        _ => None,
    });
    let ends: FxHashMap<u64, u64> = ends.collect();
    for hold in holds {
        let process = history.operations[hold.acquire as usize].process;
        if let Some(end_ns) = ends
            .get(&u64::from(process))
            .filter(|end_ns| **end_ns < hold.end_ns)
        {
            hold.end_ns = (*end_ns).max(hold.start_ns);
            hold.end = HoldEnd::ClientEnd;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds a history from lines `process type f value`, ten nanoseconds apart. The line `process end` ends
    /// a client.
    fn history(script: &str) -> History {
        let event = |(line, time): (&str, u64)| {
            let words: Vec<&str> = line.split_whitespace().collect();
            match words[..] {
                [process, "end"] => format!(
                    r#"{{"time":{time},"process":"harness","type":"info","f":"client-end","value":{{"process":{process}}}}}"#
                ),
                [process, kind, f, value] => format!(
                    r#"{{"time":{time},"process":{process},"type":"{kind}","f":"{f}","value":{value}}}"#
                ),
                _ => panic!("{line}"),
            }
        };
        let lines: Vec<String> = script.lines().zip((0..).step_by(10)).map(event).collect();
        crate::read_bytes(lines.join("\n").as_bytes()).unwrap()
    }

    const ACQUIRED: &str = "0 invoke acquire \"a\"\n0 ok acquire \"a\"";

    fn hold(rest: &str) -> (u64, u64, HoldEnd) {
        let hold = holds(&history(&format!("{ACQUIRED}\n{rest}")), None)[0];
        assert_eq!(hold.acquire, 0);
        (hold.start_ns, hold.end_ns, hold.end)
    }

    #[test]
    fn a_hold_ends_when_its_release_begins_even_if_that_fails() {
        let failed = "0 invoke release \"a\"\n0 fail release \"a\"\n0 invoke release \"a\"";
        assert_eq!(hold(failed), (10, 20, HoldEnd::Release(1)));
        let of_others = "1 invoke release \"b\"\n1 ok release \"b\"";
        assert_eq!(hold(of_others), (10, 30, HoldEnd::Never));
        let for_the_owner = "1 invoke release \"a\"\n1 ok release \"a\"";
        assert_eq!(hold(for_the_owner), (10, 20, HoldEnd::Release(1)));
    }

    #[test]
    fn a_hold_ends_with_its_client() {
        let later = "1 invoke acquire \"b\"\n0 end\n1 ok acquire \"b\"";
        assert_eq!(hold(later), (10, 30, HoldEnd::ClientEnd));
    }

    #[test]
    fn an_integer_names_an_owner_unless_there_are_permits() {
        let script =
            "0 invoke acquire 1\n0 ok acquire 1\n0 invoke acquire 2\n0 ok acquire 2\n1 invoke release 1";
        let ends = |script: &str| -> Vec<HoldEnd> {
            let holds = holds(&history(script), None).into_iter();
            holds.map(|hold| hold.end).collect()
        };
        assert_eq!(ends(script), [HoldEnd::Release(2), HoldEnd::Never]);
        let semaphore = format!("{script}\n2 invoke permits 2\n2 ok permits 2");
        assert_eq!(ends(&semaphore), [HoldEnd::Never; 2]);
    }

    #[test]
    fn a_reentrant_lock_is_released_as_often_as_it_was_acquired() {
        let again = "0 invoke acquire \"a\"\n0 ok acquire \"a\"";
        let released = "0 invoke release \"a\"\n0 ok release \"a\"";
        let history = history(&[ACQUIRED, again, released, released].join("\n"));
        let ends: Vec<_> = holds(&history, Some(0)).iter().map(|hold| hold.end).collect();
        assert_eq!(ends, [HoldEnd::Release(3), HoldEnd::Release(2)]);
        assert!(holds(&history, Some(1)).is_empty(), "another lock");
    }

    #[test]
    fn only_a_successful_acquire_begins_a_hold() {
        let script = "0 invoke acquire null\n0 fail acquire null\n1 invoke release null\n1 ok release null";
        assert_eq!(holds(&history(script), None), []);
    }
}
