//! Several registers that transactions read and write atomically.
//!
//! A transaction is a list of reads and writes that take effect in order, at a single point in time. The
//! initial values of the registers are usually unknown ([`Values::initial`]). The first read of a register
//! then determines its initial value. Such a read changes the state, so the search cannot apply it eagerly.
//! However, a value that was read before any write of it was invoked must be the initial value, and once the
//! initial values are known, reads are pure.
//!
//! [`super::register`] checks each register separately first: if one register has no legal order, neither has
//! the whole history. Then [`graph`] decides if each value is written once. If values repeat, [`beam`] finds
//! an order for most legal histories, and the general search decides the rest.
//!
//! Read next: [`transactions`] for the format in histories, `explain` for the explanations.

pub(crate) mod definition;
mod explain;
mod graph;
mod transactions;

use super::register::{self, op_table::OpTable};
use crate::objects::indices::first_of_each_kind;
use crate::objects::names::abridged;
use crate::objects::object::{Object, ParsedCall};
use crate::objects::visibility::{Visibility, Writes};
use crate::proof::format::value;
use crate::search::{self, beam};
use crate::{Budget, Call, CallOf, CheckError, Explanation, SearchResult, SequentialSpec, Settings};
use history::{History, Operation, Outcome, Value, Values};
use rustc_hash::{FxHashMap, FxHashSet};
use smallvec::SmallVec;
use std::collections::BTreeSet;
use std::sync::Arc;
use transactions::Transactions;

const NO_TRANSACTION: &str =
    "the argument must be a transaction [[\"read\", register, null], [\"write\", register, value], ...]";
const NO_RESPONSE: &str = "the response must be the transaction, with the values that were read; if its steps are right and \
                           those of the argument are not, pass --map txn.argument=none";

/// With at most this many calls, the general search is faster than the graph.
const FEW_CALLS: usize = 12;
/// With at least this many completed calls, the beam search runs before the general search.
const BEAM_CALLS_MIN: usize = 100;

/// One read or write of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum RegisterStep {
    Read(u32),
    Write(u32, Value),
}

impl RegisterStep {
    fn register(&self) -> u32 {
        match self {
            RegisterStep::Read(register) | RegisterStep::Write(register, _) => *register,
        }
    }
}

pub type Op = Arc<[RegisterStep]>;
pub type Response = SmallVec<Value, 2>;

#[derive(Clone, Debug)]
pub struct MultiRegister<'h> {
    history: &'h History,
    transactions: Arc<Transactions>,
    values: Arc<Values>,
    /// The initial value of each register, if known.
    initial: Vec<Option<Value>>,
}

impl SequentialSpec for MultiRegister<'_> {
    type Input = Op;
    type Output = Response;
    /// The value of each register, if known.
    type State = SmallVec<Option<Value>, 4>;

    fn initial(&self) -> Self::State {
        self.initial.iter().copied().collect()
    }

    fn step(&self, state: &Self::State, input: &Op, output: Option<&Response>) -> Option<Self::State> {
        let mut next = state.clone();
        let mut returned = output.map(|values| values.iter());
        for step in input.iter() {
            match *step {
                RegisterStep::Write(register, value) => next[register as usize] = Some(value),
                RegisterStep::Read(register) => {
                    if let Some(returned) = &mut returned {
                        let value = *returned.next()?;
                        if *next[register as usize].get_or_insert(value) != value {
                            return None;
                        }
                    }
                }
            }
        }
        Some(next)
    }

    fn is_pure(&self, input: &Op, output: Option<&Response>) -> bool {
        // Reading a register with an unknown value changes the state, by making the value known.
        input.iter().all(|step| match *step {
            RegisterStep::Read(register) => output.is_none() || self.initial[register as usize].is_some(),
            RegisterStep::Write(..) => false,
        })
    }

    fn is_read(&self, input: &Op, _: Option<&Response>) -> bool {
        writes(input).next().is_none()
    }

    fn search(&self, calls: &[CallOf<Self>], budget: &Budget) -> SearchResult {
        // The search is faster for the few calls of a counterexample.
        let by_graph =
            (calls.len() > FEW_CALLS).then(|| graph::decide(&self.with_known_initials(calls), calls, budget));
        by_graph
            .flatten()
            .or_else(|| self.search_beam(calls, budget))
            .unwrap_or_else(|| search::search(self, calls, budget))
    }

    fn state_bytes(&self, state: &Self::State) -> usize {
        let heap = if state.spilled() { state.capacity() } else { 0 };
        size_of::<Self::State>() + heap * size_of::<Option<Value>>()
    }

    /// A free transaction is relevant only if the core reads one of its writes. Identical transactions are
    /// needed at most once per call of the core.
    fn relevant(&self, core: &[&CallOf<Self>], free: &[&CallOf<Self>]) -> Vec<usize> {
        let read: FxHashSet<(u32, Value)> = core.iter().flat_map(|call| reads(call)).collect();
        first_of_each_kind(free, |call| {
            let is_read = writes(&call.input).any(|write| read.contains(&write));
            is_read.then_some((&call.input, core.len()))
        })
    }

    fn show_input(&self, input: &Op) -> String {
        let show = |step: &RegisterStep| match *step {
            RegisterStep::Read(register) => format!("read {}", self.register_name(register)),
            RegisterStep::Write(register, new) => {
                format!("{} := {}", self.register_name(register), value(&self.values, new))
            }
        };
        input.iter().map(show).collect::<Vec<_>>().join(", ")
    }

    fn show_state(&self, state: &Self::State) -> Option<String> {
        let known = state.iter().zip(0u32..).filter_map(|(held, register)| {
            let held = value(&self.values, (*held)?);
            Some(format!("{} = {held}", self.register_name(register)))
        });
        Some(abridged(known, "unknown"))
    }

    fn tell(&self, name: &str, core: &[&CallOf<Self>]) -> Explanation {
        self.classify(name, core)
    }

    fn show_output(&self, output: &Response) -> String {
        if output.is_empty() {
            "ok".to_owned()
        } else {
            let returned = output.iter().map(|read| value(&self.values, *read));
            returned.collect::<Vec<_>>().join(", ")
        }
    }
}

/// The registers and values that a call read, except for reads of its own writes.
fn reads(call: &Call<Op, Response>) -> SmallVec<(u32, Value), 4> {
    let mut written: SmallVec<u32, 4> = SmallVec::new();
    let mut read = SmallVec::new();
    let mut returned = call.output.iter().flatten();
    for step in call.input.iter() {
        match *step {
            RegisterStep::Write(register, _) => written.push(register),
            RegisterStep::Read(register) => {
                let value = returned.next().filter(|_| !written.contains(&register));
                read.extend(value.map(|value| (register, *value)));
            }
        }
    }
    read
}

/// The calls on one register without the reads that may have returned its initial value, which then does not matter.
fn without_early_reads(
    mut calls: Vec<Call<register::Op, register::Response>>,
) -> Vec<Call<register::Op, register::Response>> {
    let updates = calls.iter().filter(|call| call.input != register::Op::Read);
    let overwritten = updates.map(|call| call.complete).min().unwrap_or(history::NEVER);
    calls.retain(|call| call.invoke > overwritten || call.input != register::Op::Read);
    for call in calls.iter_mut().filter(|call| call.invoke < overwritten) {
        if let register::Op::Cas(_, new) = call.input {
            call.input = register::Op::Write(new);
        }
    }
    calls
}

/// The registers and values that a transaction writes, in order.
fn writes(steps: &[RegisterStep]) -> impl Iterator<Item = (u32, Value)> {
    steps.iter().filter_map(|step| match *step {
        RegisterStep::Write(register, value) => Some((register, value)),
        RegisterStep::Read(_) => None,
    })
}

impl<'h> MultiRegister<'h> {
    pub fn new(history: &'h History, _: &Settings) -> Result<Self, CheckError> {
        let mut values = history.values.clone();
        let transactions = Transactions::parse(history, &mut values)?;
        Ok(MultiRegister {
            history,
            initial: vec![history.values.initial(); transactions.registers()],
            transactions: Arc::new(transactions),
            values: Arc::new(values),
        })
    }
}

impl<'h> Object<'h> for MultiRegister<'h> {
    fn visibility(&self, calls: &[CallOf<Self>]) -> Option<Visibility<'_, Self>> {
        let initial = self.initial_values(calls);
        let mut registers = Vec::from_iter(initial.iter().map(|_| Writes::default()));
        for call in calls {
            writes(&call.input).for_each(|(register, value)| registers[register as usize].add(call, value));
        }
        Some(Box::new(move |update, observer| {
            let mut found = reads(observer);
            found.retain(|(read, _)| writes(&update.input).any(|(written, _)| written == *read));
            let effects = found.into_iter().map(|(register, value)| {
                let initial = initial[register as usize].unwrap_or(Value::NULL);
                registers[register as usize].effect((update, None), (observer, value), initial)
            });
            effects.min()
        }))
    }

    fn parse(&self, operation: &Operation) -> Result<ParsedCall<Self>, &'static str> {
        let op = self.transactions.op(operation.input).ok_or(NO_TRANSACTION)?;
        Ok(match operation.outcome {
            Outcome::Fail => None,
            Outcome::Info => Some((op, None)),
            Outcome::Ok => {
                let returned = self.transactions.response(&op, operation.output);
                Some((op, Some(returned.ok_or(NO_RESPONSE)?)))
            }
        })
    }

    fn setup_operation(&self, core: &[&CallOf<Self>]) -> Option<(&'static str, serde_json::Value)> {
        let json = |value| serde_json::from_str(&self.values.json(value)).unwrap_or_default();
        let steps = core.iter().flat_map(|call| call.input.iter());
        let registers: BTreeSet<u32> = steps.map(|step| step.register()).collect();
        let writes = registers.into_iter().map(|register| {
            let initial: serde_json::Value = json(self.initial[register as usize]?);
            let name: serde_json::Value = json(self.transactions.register(register));
            Some(serde_json::json!(["write", name, initial]))
        });
        Some(("txn", writes.collect::<Option<Vec<_>>>()?.into()))
    }

    fn decide(&self, calls: &[CallOf<Self>], budget: &Budget) -> (&'static str, SearchResult) {
        let known = self.with_known_initials(calls);
        for (calls, initial) in known.registers_alone(calls).into_iter().zip(&known.initial) {
            let calls = if initial.is_some() {
                calls
            } else {
                without_early_reads(calls)
            };
            if let Some(table) = OpTable::new(&calls, initial.unwrap_or(Value::NULL))
                && let Some((_, SearchResult::Illegal { suspects })) =
                    register::judge(&table, budget, &|_, _| None)
            {
                let suspects = suspects.iter().map(|it| calls[*it as usize].number).collect();
                return ("registers one by one", SearchResult::Illegal { suspects });
            }
        }
        match graph::decide(&known, calls, budget) {
            Some(result) => ("dependency graph", result),
            None => match self.search_beam(calls, budget) {
                Some(result) => ("beam search", result),
                None => search::decide(&known, calls, budget),
            },
        }
    }
}

impl MultiRegister<'_> {
    fn register_name(&self, register: u32) -> String {
        let name = value(&self.values, self.transactions.register(register));
        name.trim_matches('"').to_owned()
    }

    /// Searches a long history for a legal order; `None` if the beam search finds none.
    fn search_beam(&self, calls: &[CallOf<Self>], budget: &Budget) -> Option<SearchResult> {
        if calls.iter().filter(|call| call.is_required()).count() < BEAM_CALLS_MIN {
            return None;
        }
        let is_blind = |call: &CallOf<Self>| {
            call.input
                .iter()
                .all(|step| matches!(step, RegisterStep::Write(..)))
        };
        let order = beam::find_order(&self.with_known_initials(calls), calls, is_blind, budget)?;
        Some(SearchResult::Legal { order })
    }

    /// The same object with all initial values that follow from the calls.
    fn with_known_initials(&self, calls: &[CallOf<Self>]) -> Self {
        Self {
            initial: self.initial_values(calls),
            ..self.clone()
        }
    }

    /// The initial value of each register, if known. A value that was read before any write of it was invoked
    /// must be the initial value.
    fn initial_values(&self, calls: &[CallOf<Self>]) -> Vec<Option<Value>> {
        let mut written: FxHashMap<(u32, Value), u32> = FxHashMap::default();
        for call in calls {
            for write in writes(&call.input) {
                let first = written.entry(write).or_insert(call.invoke);
                *first = (*first).min(call.invoke);
            }
        }
        // If several such values contradict each other, the value that was read first wins.
        let mut found: Vec<Option<(u32, Value)>> = vec![None; self.initial.len()];
        for call in calls {
            for (register, value) in reads(call) {
                let first_write = written.get(&(register, value));
                if first_write.is_none_or(|first| *first > call.complete) {
                    let slot = &mut found[register as usize];
                    let read = (call.complete, value);
                    *slot = Some(slot.map_or(read, |other| other.min(read)));
                }
            }
        }
        let found = found.into_iter().map(|first| first.map(|(_, value)| value));
        let given = self.initial.iter();
        given.zip(found).map(|(given, found)| given.or(found)).collect()
    }

    /// The calls projected onto each register, numbered by their indices in `calls`.
    fn registers_alone(&self, calls: &[CallOf<Self>]) -> Vec<Vec<Call<register::Op, register::Response>>> {
        use register::Op::{Cas, Read, Write};
        use register::Response::{Done, Value as Returned};
        let mut registers: Vec<Vec<Call<_, _>>> = vec![Vec::new(); self.initial.len()];
        for (call, number) in calls.iter().zip(0u32..) {
            let reads = reads(call)
                .into_iter()
                .map(|(register, value)| (register, Read, Returned(value)));
            let writes = writes(&call.input).map(|(register, value)| (register, Write(value), Done));
            // The first value that the call read from a register, and the last value that it wrote, make one
            // call on that register.
            for (register, input, output) in reads.chain(writes) {
                let projected = &mut registers[register as usize];
                let earlier = projected.pop_if(|last| last.number == number);
                let (input, output) = match (earlier.map(|it| (it.input, it.output)), input) {
                    (Some((Read, Some(Returned(old))) | (Cas(old, _), _)), Write(new)) => {
                        (Cas(old, new), Some(Done))
                    }
                    (Some(first), Read) => first,
                    _ => (input, Some(output)),
                };
                projected.push(Call {
                    input,
                    output,
                    invoke: call.invoke,
                    complete: call.complete,
                    number,
                });
            }
        }
        registers
    }
}

#[cfg(test)]
mod tests;
