//! The calls of one register in a compact form, with values as small numbers.
//!
//! Read next: [`super::zones`] and [`super::beam`], which check them.

use super::{Op, Response};
use crate::Call;
use history::Value;
use rustc_hash::FxHashMap;

/// The number of the initial value.
pub const INITIAL: u32 = 0;

/// The effect of a call on the register, if it takes effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Action {
    /// No observable effect.
    Noop,
    Read(u32),
    Write(u32),
    /// Replaces the first value by the second, which is different.
    Cas(u32, u32),
    /// Observes any value other than this one.
    FailedCas(u32),
}

impl Action {
    /// The value that the register must hold before the call.
    pub fn expected(self) -> Option<u32> {
        match self {
            Action::Read(value) | Action::Cas(value, _) => Some(value),
            Action::Noop | Action::Write(_) | Action::FailedCas(_) => None,
        }
    }

    /// The value that the register holds after the call; `None` if the call does not change it.
    pub fn written(self) -> Option<u32> {
        match self {
            Action::Write(value) | Action::Cas(_, value) => Some(value),
            Action::Noop | Action::Read(_) | Action::FailedCas(_) => None,
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub struct Entry {
    pub action: Action,
    pub invoke: u32,
    /// The event of its completion; [`history::NEVER`] if it need not take effect.
    pub complete: u32,
}

impl Entry {
    /// Whether the call certainly took effect.
    pub fn is_required(&self) -> bool {
        self.complete != history::NEVER
    }
}

#[derive(Debug)]
pub struct OpTable {
    /// In the order of their invocations.
    pub entries: Vec<Entry>,
    /// The number of values, which are numbered from [`INITIAL`].
    pub values: u32,
}

impl OpTable {
    /// Creates the table for a register with the initial value `initial`; `None` if a response does not fit
    /// its operation.
    pub fn new(calls: &[Call<Op, Response>], initial: Value) -> Option<OpTable> {
        let mut numbers = Numbers::new(calls.len(), initial);
        let mut entries = Vec::with_capacity(calls.len());
        for call in calls {
            // The response of an optional call is ignored.
            let output = call.output.filter(|_| call.is_required());
            let action = match (call.input, output) {
                (Op::Read, None) => Action::Noop,
                (Op::Read, Some(Response::Value(value))) => Action::Read(numbers.get(value)),
                (Op::Write(value), None | Some(Response::Done)) => Action::Write(numbers.get(value)),
                (Op::Cas(old, new), output) => {
                    let (old, new) = (numbers.get(old), numbers.get(new));
                    match output {
                        None if old == new => Action::Noop,
                        Some(Response::Done) if old == new => Action::Read(old),
                        None | Some(Response::Done) => Action::Cas(old, new),
                        Some(Response::Failed) => Action::FailedCas(old),
                        Some(Response::Value(_)) => return None,
                    }
                }
                (Op::Read | Op::Write(_), Some(_)) => return None,
            };
            entries.push(Entry {
                action,
                invoke: call.invoke,
                complete: call.complete,
            });
        }
        Some(OpTable {
            entries,
            values: numbers.next,
        })
    }

    pub fn bytes(&self) -> usize {
        self.entries.capacity() * size_of::<Entry>()
    }
}

/// Numbers values in order of first occurrence. Small integers use an array, and all other values use a hash
/// map.
struct Numbers {
    /// For each small integer, its number plus one; 0 if it has no number yet.
    small: Vec<u32>,
    others: FxHashMap<Value, u32>,
    next: u32,
}

impl Numbers {
    /// Reserves space for about `values` values, and assigns [`INITIAL`] to `initial`.
    fn new(values: usize, initial: Value) -> Numbers {
        let mut numbers = Numbers {
            small: vec![0; values * 2 + 16],
            others: FxHashMap::default(),
            next: INITIAL,
        };
        numbers.get(initial);
        numbers
    }

    fn get(&mut self, value: Value) -> u32 {
        let small = value.as_integer().and_then(|n| usize::try_from(n).ok());
        let next = self.next;
        let number = match small.and_then(|n| self.small.get_mut(n)) {
            Some(number) if *number == 0 => {
                *number = next + 1;
                next
            }
            Some(number) => *number - 1,
            None => *self.others.entry(value).or_insert(next),
        };
        self.next += u32::from(number == next);
        number
    }
}
