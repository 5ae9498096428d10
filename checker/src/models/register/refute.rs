//! Refutes register histories in one pass, before any search, using the values that only one call wrote.
//! Other values may repeat.
//!
//! The register holds such a value during a single interval, which extends at least from the earliest
//! completion of a call that wrote or read it to the latest invocation of a call that read it. So there is no
//! legal order if:
//!
//! 1. a call read a value that no call wrote, or completed before the only writer was invoked;
//! 2. two compare-and-sets replaced the value; or
//! 3. another call ran entirely within that interval, and observed or wrote a different value.
//!
//! The initial value counts if no call writes it; its interval begins at the start. If no rule applies, the
//! history may still be illegal.

use super::op_table::{Action, Entry, INITIAL, OpTable};
use super::zones::{Mark, NONE};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Writer {
    None,
    One(u32),
    Several,
}

#[derive(Clone, Copy, Debug)]
struct ValueCalls {
    writer: Writer,
    /// The earliest completion of a call that read the value.
    first: Mark,
    /// The latest invocation of a call that read the value.
    last: Mark,
    /// The compare-and-set that replaced the value.
    replaced: Option<u32>,
}

const UNUSED: ValueCalls = ValueCalls {
    writer: Writer::None,
    first: Mark::END,
    last: Mark::START,
    replaced: None,
};

/// The indices of a few calls that have no legal order, regardless of the other calls.
pub fn refute(table: &OpTable) -> Option<Vec<u32>> {
    let mut values = vec![UNUSED; table.values as usize];
    for (entry, index) in table.entries.iter().zip(0u32..) {
        if let Some(value) = entry.action.written() {
            let writer = &mut values[value as usize].writer;
            *writer = match writer {
                Writer::None => Writer::One(index),
                Writer::One(_) | Writer::Several => Writer::Several,
            };
        }
        if let Some(value) = entry.action.expected().filter(|_| entry.is_required()) {
            let calls = &mut values[value as usize];
            let [began, ended] = [entry.invoke, entry.complete].map(|at| Mark { at, call: index });
            (calls.first, calls.last) = (calls.first.earlier(ended), began.later(calls.last));
        }
    }
    // A value that is in the register only once can be replaced only once.
    for (entry, index) in table.entries.iter().zip(0u32..) {
        if let (Action::Cas(value, _), true) = (entry.action, entry.is_required()) {
            let calls = &mut values[value as usize];
            match calls.replaced {
                Some(other) if is_once(value, calls) => return Some(vec![other, index]),
                Some(_) => {}
                None => calls.replaced = Some(index),
            }
        }
    }
    let mut zones = Vec::new();
    for (calls, value) in values.iter().zip(0u32..) {
        let reader = calls.first.call;
        if reader == NONE || !is_once(value, calls) {
            continue;
        }
        let first = match calls.writer {
            Writer::None if value != INITIAL => return Some(vec![reader]),
            Writer::None => Mark::START,
            Writer::One(writer) => {
                let entry = &table.entries[writer as usize];
                if calls.first.at < entry.invoke {
                    return Some(sorted(vec![reader, writer]));
                }
                calls.first.earlier(Mark {
                    at: entry.complete,
                    call: writer,
                })
            }
            Writer::Several => continue,
        };
        if first.at < calls.last.at {
            zones.push((first, calls.last, value));
        }
    }
    find_intruder(table, zones)
}

/// Whether the register holds the value during at most one interval.
fn is_once(value: u32, calls: &ValueCalls) -> bool {
    match calls.writer {
        Writer::None => true,
        Writer::One(_) => value != INITIAL,
        Writer::Several => false,
    }
}

/// Finds a call that ran entirely while the register certainly held a value, but observed or wrote a
/// different value.
fn find_intruder(table: &OpTable, mut zones: Vec<(Mark, Mark, u32)>) -> Option<Vec<u32>> {
    zones.sort_by_key(|(first, ..)| std::cmp::Reverse(first.at));
    let mut entries = table.entries.iter().enumerate().rev().peekable();
    // Among the calls invoked later: the call that completed first, and the first to complete with a value
    // different from that call's.
    let mut earliest: [Option<(u32, u32, Option<u32>)>; 2] = [None; 2];
    for (first, last, value) in zones {
        while let Some((index, entry)) = entries.next_if(|(_, entry)| entry.invoke > first.at) {
            let Some(own_value) = compatible_value(entry) else {
                continue;
            };
            let next = (entry.complete, index as u32, own_value);
            let is_earlier =
                |other: &Option<(u32, u32, Option<u32>)>| other.is_none_or(|other| next.0 < other.0);
            let is_same = own_value.is_some() && earliest[0].is_some_and(|(.., other)| other == own_value);
            if is_earlier(&earliest[0]) {
                if !is_same {
                    earliest[1] = earliest[0];
                }
                earliest[0] = Some(next);
            } else if !is_same && is_earlier(&earliest[1]) {
                earliest[1] = Some(next);
            }
        }
        let mut others = earliest.iter().flatten();
        let other = others.find(|(.., own_value)| *own_value != Some(value));
        if let Some((_, index, _)) = other.filter(|(complete, ..)| *complete < last.at) {
            return Some(sorted(vec![first.call, *index, last.call]));
        }
    }
    None
}

/// The only value that can be in the register both before and after the call. `Some(None)` if there is no
/// such value, and `None` if the call imposes no constraint.
fn compatible_value(entry: &Entry) -> Option<Option<u32>> {
    match entry.action {
        _ if !entry.is_required() => None,
        Action::Read(value) | Action::Write(value) => Some(Some(value)),
        Action::Cas(..) => Some(None),
        Action::Noop | Action::FailedCas(_) => None,
    }
}

fn sorted(mut indices: Vec<u32>) -> Vec<u32> {
    indices.retain(|index| *index != NONE);
    indices.sort_unstable();
    indices.dedup();
    indices
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::models::register::tests::generate_any;
    use crate::models::register::{Op, Register, Response};
    use crate::proof::shrink::free;
    use crate::search::frontier;
    use crate::{Budget, Calls, Limits, Settings};
    use history::{History, Value};
    use rand::SeedableRng;
    use rand_chacha::ChaCha8Rng;

    fn value(number: i64) -> Value {
        Value::integer(number).unwrap()
    }

    /// Runs `refute` on sequential calls. Two writes of 7 come first, so that the zones algorithm would not
    /// apply.
    fn refuted(ops: &[(Op, Response)]) -> Option<Vec<u32>> {
        let mut calls = Calls::new();
        let again = (Op::Write(value(7)), Response::Done);
        for (op, response) in [again, again].iter().chain(ops) {
            let call = calls.invoke(*op);
            calls.ok(call, *response);
        }
        refute(&OpTable::new(calls.as_slice(), Value::NULL).unwrap())
    }

    #[test]
    fn each_rule_names_the_calls_that_break_it() {
        let write = |number| (Op::Write(value(number)), Response::Done);
        let read = |number| (Op::Read, Response::Value(value(number)));
        let cas = |old, new| (Op::Cas(value(old), value(new)), Response::Done);
        assert_eq!(refuted(&[read(1)]), Some(vec![2]), "never written");
        assert_eq!(refuted(&[read(1), write(1)]), Some(vec![2, 3]), "written later");
        assert_eq!(
            refuted(&[write(1), cas(1, 7), cas(1, 7)]),
            Some(vec![3, 4]),
            "replaced twice"
        );
        assert_eq!(
            refuted(&[write(1), read(7), read(1)]),
            Some(vec![2, 3, 4]),
            "another value in between"
        );
        assert_eq!(
            refuted(&[write(1), write(7), read(1)]),
            Some(vec![2, 3, 4]),
            "overwritten"
        );
        let null = (Op::Read, Response::Value(Value::NULL));
        assert_eq!(refuted(&[null]), Some(vec![0, 2]), "the initial value is gone");
        assert_eq!(
            refuted(&[write(1), read(1), cas(1, 7), read(7), write(7), read(7)]),
            None
        );
    }

    #[test]
    fn refuted_calls_are_illegal_regardless_of_other_calls() {
        let history = History::default();
        let register = Register::new(&history, &Settings::default()).unwrap();
        let budget = Budget::new(&Limits::default());
        let mut rng = ChaCha8Rng::seed_from_u64(21);
        let mut found = 0;
        for number in 0..3_000 {
            let calls = generate_any(&mut rng);
            let calls = calls.as_slice();
            let Some(indices) = refute(&OpTable::new(calls, Value::NULL).unwrap()) else {
                continue;
            };
            let mut calls_alone = free(&register, calls, &indices);
            calls_alone.extend(indices.iter().map(|index| calls[*index as usize]));
            calls_alone.sort_by_key(|call| call.invoke);
            let judged = frontier::search(&register, &calls_alone, &budget);
            assert!(judged.is_illegal(), "history {number}, {indices:?}: {calls:?}");
            found += 1;
        }
        assert!(found > 200, "{found}");
    }
}
