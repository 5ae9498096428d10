//! A max register per key: a read returns the largest number written so far, or null before the first write.
//!
//! For a number v, let r(v) be the first completion of a call that wrote or returned v or more. By then, the
//! register has reached v. A history is legal if and only if, for each read that returned v:
//!
//! 1. the read was invoked before any call with a greater number completed;
//! 2. some write of v was invoked before r(v), unless v is null.
//!
//! *Necessary*: the register never decreases. *Sufficient*: let each call with the number v take effect just
//! before r(v), or at its own invocation if that is later. Break ties by smaller numbers first, then writes
//! before reads. A write with an unknown outcome takes effect only if a read needs it.
//!
//! The algorithm visits the numbers in descending order, in O(n log n).

pub(crate) mod definition;

use crate::objects::indices::{indices, positions};
use crate::objects::names::upper_first;
use crate::objects::object::{Object, ParsedCall};
use crate::objects::recorded::wait;
use crate::objects::visibility::{Effect, Visibility};
use crate::proof::parts::letter;
use crate::verdict::sentence;
use crate::{Budget, Call, CheckError, Explanation, SearchResult, SequentialSpec, Settings};
use definition::kinds;
use history::{History, Operation, Outcome};
use rustc_hash::FxHashMap;
use rustc_hash::FxHashSet;
use std::cmp::Reverse;

const RULE: &str = "A max register returns the largest number written so far.";
const NO_ARGUMENT: &str = "the argument of a write must be an integer of at most 61 bits";
const NO_RESULT: &str = "a read must return an integer of at most 61 bits, or null";

#[derive(Debug)]
pub struct MaxRegister<'h> {
    history: &'h History,
    /// The number of the function `write`, if the history has it.
    write: Option<u8>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    Read,
    Write(i64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Response {
    /// The largest number; `None` before the first write.
    Largest(Option<i64>),
    Done,
}

type MaxRegisterCall = Call<Op, Response>;

impl SequentialSpec for MaxRegister<'_> {
    type Input = Op;
    type Output = Response;
    type State = Option<i64>;

    fn initial(&self) -> Option<i64> {
        None
    }

    fn step(&self, largest: &Option<i64>, input: &Op, output: Option<&Response>) -> Option<Option<i64>> {
        let (next, answer) = match input {
            Op::Read => (*largest, Response::Largest(*largest)),
            Op::Write(number) => ((*largest).max(Some(*number)), Response::Done),
        };
        output.is_none_or(|response| *response == answer).then_some(next)
    }

    fn is_pure(&self, input: &Op, _: Option<&Response>) -> bool {
        *input == Op::Read
    }

    fn answer(&self, largest: &Option<i64>, input: &Op) -> Option<Response> {
        Some(match input {
            Op::Read => Response::Largest(*largest),
            Op::Write(_) => Response::Done,
        })
    }

    fn search(&self, calls: &[MaxRegisterCall], _: &Budget) -> SearchResult {
        match legal_order(calls) {
            Ok(order) => SearchResult::Legal { order },
            Err(suspects) => SearchResult::Illegal { suspects },
        }
    }

    /// One write of each number that the core returned.
    fn relevant(&self, core: &[&MaxRegisterCall], free: &[&MaxRegisterCall]) -> Vec<usize> {
        let reads = core.iter().filter(|call| call.input == Op::Read);
        let mut returned: FxHashSet<i64> = reads.filter_map(|call| number(call)).collect();
        positions(free, |call| {
            number(call).is_some_and(|number| returned.remove(&number))
        })
    }

    fn show_input(&self, input: &Op) -> String {
        match input {
            Op::Read => "read".to_owned(),
            Op::Write(number) => format!("write({number})"),
        }
    }

    fn show_output(&self, output: &Response) -> String {
        match output {
            Response::Largest(Some(number)) => number.to_string(),
            Response::Largest(None) => "null".to_owned(),
            Response::Done => "ok".to_owned(),
        }
    }

    fn show_state(&self, largest: &Option<i64>) -> Option<String> {
        Some(largest.map_or("nothing".to_owned(), |number| number.to_string()))
    }

    fn tell(&self, name: &str, core: &[&MaxRegisterCall]) -> Explanation {
        let reads = core.iter().filter(|call| call.input == Op::Read);
        let read = reads.min_by_key(|call| number(call));
        let greatest = core.iter().max_by_key(|call| number(call));
        let (Some(read), Some(greatest)) = (read, greatest) else {
            return Explanation::general(name, core.len());
        };
        let (subject, returned, other) = (upper_first(name), show(read), show(greatest));
        let (kind, shown) = match (core.len(), greatest.input) {
            (1, _) => (
                kinds::READ_FROM_NOWHERE,
                format!("{returned}, which had not been written"),
            ),
            (2, Op::Read) => {
                let wait = wait(self.history, greatest, read);
                (kinds::GOING_BACK, format!("{other} and,{wait} later, {returned}"))
            }
            (2, Op::Write(_)) => (
                kinds::MISSED_UPDATE,
                format!("{returned} after {other} had been written"),
            ),
            _ => (
                kinds::MISSED_UPDATE,
                format!("{returned}, which was written only after {other}"),
            ),
        };
        kind.explanation(format!("{subject} returned {shown}."), RULE)
    }

    fn why(&self, core: &[&MaxRegisterCall], first: usize, second: usize) -> Option<String> {
        let smaller = number(core[first]);
        if smaller > number(core[second]) {
            return None;
        }
        let returned_it = |call: &&MaxRegisterCall| call.input == Op::Read && number(call) == smaller;
        let read = core.iter().position(returned_it)?;
        Some(format!("{} returned {}.", letter(read), show(core[read])))
    }
}

impl<'h> MaxRegister<'h> {
    pub fn new(history: &'h History, _: &Settings) -> Result<Self, CheckError> {
        Ok(MaxRegister {
            history,
            write: history.function("write"),
        })
    }
}

impl<'h> Object<'h> for MaxRegister<'h> {
    const ALGORITHM: &'static str = "max register, by number";

    fn visibility(&self, calls: &[MaxRegisterCall]) -> Option<Visibility<'_, Self>> {
        // For each number, the first invocation of a write, and the number of writes.
        let mut writes: FxHashMap<Option<i64>, (u32, usize)> = FxHashMap::from_iter([(None, (0, 0))]);
        for call in calls.iter().filter(|call| call.input != Op::Read) {
            writes.entry(number(call)).or_insert((call.invoke, 0)).1 += 1;
        }
        Some(Box::new(move |update, observer| {
            let (written, read) = (number(update), number(observer));
            let (first, count) = *writes.get(&read)?;
            let effect = Effect::new(read >= written, read == written && count == 1);
            (observer.input == Op::Read && first < observer.complete).then_some(effect)
        }))
    }

    fn parse(&self, operation: &Operation) -> Result<ParsedCall<Self>, &'static str> {
        let input = if self.write == Some(operation.f) {
            Op::Write(operation.input.as_integer().ok_or(NO_ARGUMENT)?)
        } else {
            Op::Read
        };
        let output = match (operation.outcome, input) {
            (Outcome::Fail, _) => return Ok(None),
            (Outcome::Info, _) => None,
            (Outcome::Ok, Op::Write(_)) => Some(Response::Done),
            (Outcome::Ok, Op::Read) => match operation.output.as_integer() {
                None if !operation.output.is_null() => return Err(NO_RESULT),
                largest => Some(Response::Largest(largest)),
            },
        };
        Ok(Some((input, output)))
    }
}

/// The number that a call wrote or returned. `None`, for null or an unknown response, sorts before every
/// number.
fn number(call: &MaxRegisterCall) -> Option<i64> {
    match (call.input, call.output) {
        (Op::Write(number), _) => Some(number),
        (Op::Read, Some(Response::Largest(largest))) => largest,
        (Op::Read, _) => None,
    }
}

fn show(call: &MaxRegisterCall) -> String {
    let number = number(call);
    sentence::value(&number.map_or("null".to_owned(), |number| number.to_string()))
}

/// A legal order, as indices of `calls`.
///
/// # Errors
/// Returns the indices of calls that have no legal order.
fn legal_order(calls: &[MaxRegisterCall]) -> Result<Vec<u32>, Vec<u32>> {
    let call = |index: u32| &calls[index as usize];
    let is_read = |index: &u32| call(*index).input == Op::Read;
    // A read without a response says nothing.
    let mut indices = indices(calls, |call| call.is_required() || call.input != Op::Read);
    // The sort is stable: calls with the same number stay in the order of their invocations.
    indices.sort_by_key(|index| Reverse(number(call(*index))));
    let mut placed = Vec::with_capacity(indices.len());
    // The first call to complete among those with greater numbers.
    let mut exceeded: Option<u32> = None;
    for same in indices.chunk_by(|a, b| number(call(*a)) == number(call(*b))) {
        let required = same.iter().copied().filter(|index| call(*index).is_required());
        let Some(first) = required.chain(exceeded).min_by_key(|index| call(*index).complete) else {
            continue;
        };
        let reached = call(first).complete;
        let (reads, writes): (Vec<u32>, Vec<u32>) = same.iter().copied().partition(is_read);
        if let Some(greater) = exceeded
            && let Some(late) = reads.iter().find(|read| call(greater).precedes(call(**read)))
        {
            return Err(vec![greater, *late]);
        }
        if let Some(read) = reads.first()
            && number(call(*read)).is_some()
            && writes.first().is_none_or(|write| call(*write).invoke > reached)
        {
            return Err([writes.as_slice(), &[first, *read]].concat());
        }
        let is_seen = !reads.is_empty();
        let takes_effect =
            |index: &u32| call(*index).is_required() || is_seen && writes.first() == Some(index);
        for index in same.iter().copied().filter(takes_effect) {
            // Event numbers are doubled, so that there is a position before and after each event.
            let invoke = 2 * u64::from(call(index).invoke) + 1;
            let place = invoke.max(2 * u64::from(reached) - 1);
            placed.push((place, number(call(index)), is_read(&index), index));
        }
        exceeded = Some(first);
    }
    placed.sort_unstable();
    Ok(placed.into_iter().map(|(.., index)| index).collect())
}
