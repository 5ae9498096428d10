//! A register per key with `read`, `write`, `cas` (compare-and-set) and `delete`, which writes null. It is
//! initially null, unless the history sets another initial value ([`Values::initial`]).
//!
//! Six algorithms are tried, cheapest first, until one reaches a verdict:
//!
//! | name in results | decides | time |
//! |---|---|---|
//! | `zones` | registers whose values identify the call that wrote them ([`zones`]) | sorting |
//! | `values with one writer` | contradictions among such values, if others repeat ([`refute`]) | sorting |
//! | `narrow frontier` | most legal histories, with few configurations ([`beam`]) | linear |
//! | `relaxed frontier` | most others, by letting calls take effect repeatedly ([`beam`]) | linear |
//! | `frontier` | the rest, with increasingly many configurations ([`beam`]) | exponential at worst |
//! | `frontier search` | more pending calls than [`beam`] can hold ([`search`]) | exponential at worst |
//!
//! Read next: [`judge`] for this choice, [`op_table`] for the input of the algorithms, `explain` for the
//! explanations, [`relevant`] for the calls that are relevant to a counterexample.

pub(crate) mod beam;
pub(crate) mod definition;
mod deletions;
mod explain;
pub(crate) mod functions;
pub(crate) mod op_table;
mod refute;
mod relevant;
pub(crate) mod results;
pub(crate) mod zones;

use crate::objects::object::{Access, Object, ParsedCall};
use crate::objects::stop;
use crate::objects::visibility::{Visibility, Writes};
use crate::proof::explain::Explanation;
use crate::proof::format::{value, value_beside};
use crate::proof::shrink;
use crate::search::{self, Inconclusive};
use crate::{
    Budget, CallOf, CheckError, Consistency, Limit, SearchResult, SequentialSpec, Settings, Violation,
};
use beam::Recent;
pub(crate) use explain::{REPLACED_STAYS, WRITTEN_FIRST, with_initial};
use functions::Function;
use history::{Cause, History, Operation, Outcome, Value, Values};
use op_table::OpTable;
pub(crate) use relevant::leading_to;
use rustc_hash::{FxHashMap, FxHashSet};
use std::borrow::Cow;

const CAS_ARGUMENT: &str = "the argument of a cas must be [old, new]";

/// Sizes of the windows of recent calls that are checked separately if a narrow search gets stuck.
const RECENT: [u32; 2] = [16, 64];

#[derive(Clone, Debug)]
pub struct Register<'h> {
    history: &'h History,
    /// The values of the history, extended by the elements of its cas arguments.
    values: Cow<'h, Values>,
    functions: Vec<Function>,
    /// The pairs of all compare-and-sets, by argument.
    pairs: FxHashMap<Value, (Value, Value)>,
    initial: Value,
    strict_fail: bool,
    /// The invocations of the operations that failed with [`Cause::Mismatch`].
    mismatches: FxHashSet<u32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    Read,
    Write(Value),
    /// Replaces the first value by the second; fails if the register holds a different value.
    Cas(Value, Value),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Response {
    Value(Value),
    Done,
    /// The compare-and-set found another value.
    Failed,
}

impl SequentialSpec for Register<'_> {
    type Input = Op;
    type Output = Response;
    type State = Value;

    fn initial(&self) -> Value {
        self.initial
    }

    fn step(&self, state: &Value, input: &Op, output: Option<&Response>) -> Option<Value> {
        let (next, answer) = match input {
            Op::Read => (*state, Response::Value(*state)),
            Op::Write(value) => (*value, Response::Done),
            Op::Cas(old, new) if old == state => (*new, Response::Done),
            Op::Cas(..) => (*state, Response::Failed),
        };
        output.is_none_or(|response| *response == answer).then_some(next)
    }

    fn is_pure(&self, input: &Op, output: Option<&Response>) -> bool {
        *input == Op::Read || output == Some(&Response::Failed)
    }

    fn answer(&self, state: &Value, input: &Op) -> Option<Response> {
        Some(match input {
            Op::Read => Response::Value(*state),
            Op::Cas(old, _) if old != state => Response::Failed,
            Op::Write(_) | Op::Cas(..) => Response::Done,
        })
    }

    fn show_input(&self, input: &Op) -> String {
        let show = |shown: &Value| value(&self.values, *shown);
        match input {
            Op::Read => "read".to_owned(),
            Op::Write(new) if self.is_deletion(*new) => "delete".to_owned(),
            Op::Write(new) => format!("write({})", show(new)),
            Op::Cas(old, new) => format!("cas({}, {})", show(old), show(new)),
        }
    }

    fn show_state(&self, state: &Value) -> Option<String> {
        Some(if state.is_null() && self.initial.is_null() {
            "nothing".to_owned()
        } else {
            value(&self.values, *state)
        })
    }

    fn show_output(&self, output: &Response) -> String {
        match output {
            Response::Value(read) => value(&self.values, *read),
            Response::Done => "ok".to_owned(),
            Response::Failed => "no match".to_owned(),
        }
    }

    fn show_output_beside(&self, output: &Response, other: &Response) -> String {
        match (output, other) {
            (Response::Value(read), Response::Value(other)) => value_beside(&self.values, *read, [*other]),
            _ => self.show_output(output),
        }
    }

    fn search(&self, calls: &[CallOf<Self>], budget: &Budget) -> SearchResult {
        self.decide(calls, budget).1
    }

    fn relevant(&self, core: &[&CallOf<Self>], free: &[&CallOf<Self>]) -> Vec<usize> {
        relevant::relevant(core, free)
    }

    fn tell(&self, name: &str, core: &[&CallOf<Self>]) -> Explanation {
        explain::explain(self, name, core)
    }

    fn why(&self, core: &[&CallOf<Self>], first: usize, second: usize) -> Option<String> {
        explain::explain_order(self, core, first, second)
    }
}

impl<'h> Register<'h> {
    pub fn new(history: &'h History, options: &Settings) -> Result<Self, CheckError> {
        let functions = history.functions.iter().map(|f| Function::new(f));
        let mut register = Register {
            history,
            values: Cow::Borrowed(&history.values),
            functions: functions.collect(),
            pairs: FxHashMap::default(),
            initial: history.values.initial().unwrap_or(Value::NULL),
            strict_fail: options.strict_fail,
            mismatches: mismatches(history, options),
        };
        for operation in &history.operations {
            if register.functions[operation.f as usize] == Function::Cas
                && !register.pairs.contains_key(&operation.input)
            {
                let elements = register.values.to_mut().elements(operation.input);
                let Some([old, new]) = elements.as_deref() else {
                    return Err(CheckError::malformed(operation.invoke, CAS_ARGUMENT));
                };
                register.pairs.insert(operation.input, (*old, *new));
            }
        }
        Ok(register)
    }
}

/// The weaker consistency models ignore mismatches, because their search keeps only some of the updates that could
/// explain one.
fn mismatches(history: &History, options: &Settings) -> FxHashSet<u32> {
    if options.consistency != Consistency::Linearizable {
        return FxHashSet::default();
    }
    let failed = (0..)
        .zip(&history.operations)
        .filter(|(_, it)| it.outcome == Outcome::Fail);
    failed
        .filter(|(number, _)| history.cause(*number) == Some(Cause::Mismatch))
        .map(|(_, operation)| operation.invoke)
        .collect()
}

impl<'h> Object<'h> for Register<'h> {
    fn visibility(&self, calls: &[CallOf<Self>]) -> Option<Visibility<'_, Self>> {
        let writes = Writes::new(calls, explain::value_written);
        Some(Box::new(move |update, observer| {
            let (replaced, found) = (explain::value_found(update), explain::value_found(observer)?);
            Some(writes.effect((update, replaced), (observer, found), self.initial))
        }))
    }

    fn describe_loss(&self, name: &str, evidence: &[CallOf<Self>]) -> Option<String> {
        explain::describe_loss(self, name, &Vec::from_iter(evidence))
    }

    fn parse(&self, operation: &Operation) -> Result<ParsedCall<Self>, &'static str> {
        let f = self.functions[operation.f as usize];
        let input = self.op(operation).ok_or(CAS_ARGUMENT)?;
        Ok(match (operation.outcome, f) {
            (Outcome::Ok, Function::Read) => Some((input, Some(Response::Value(operation.output)))),
            (Outcome::Ok, _) => Some((input, Some(Response::Done))),
            (Outcome::Fail, Function::Cas)
                if self.strict_fail || self.mismatches.contains(&operation.invoke) =>
            {
                Some((input, Some(Response::Failed)))
            }
            (Outcome::Fail, _) => None,
            (Outcome::Info, _) => Some((input, None)),
        })
    }

    fn access(&self, operation: &Operation) -> Access {
        let (needs, writes) = match self.op(operation).filter(|_| operation.outcome != Outcome::Fail) {
            None => (None, None),
            Some(Op::Read) => (Some(operation.output), None),
            Some(Op::Write(new)) => (None, Some(new)),
            Some(Op::Cas(old, new)) => (Some(old), Some(new)),
        };
        Access { needs, writes }
    }

    fn with_found_initial(&self, violation: &Violation) -> Option<(Self, String)> {
        let [member] = violation.core.as_slice() else {
            return None;
        };
        let operation = &self.history.operations[member.operation as usize];
        let found = match self.op(operation)? {
            Op::Read => operation.output,
            Op::Cas(old, _) => old,
            Op::Write(_) => return None,
        };
        let register = Register {
            initial: found,
            ..self.clone()
        };
        // The old value of a cas may be missing from the values of the history.
        Some((register, self.values.json(found).into_owned()))
    }

    fn setup_operation(&self, _: &[&CallOf<Self>]) -> Option<(&'static str, serde_json::Value)> {
        let json = self.values.json(self.initial);
        (!self.initial.is_null()).then(|| ("write", serde_json::from_str(&json).unwrap_or_default()))
    }

    fn decide(&self, calls: &[CallOf<Self>], budget: &Budget) -> (&'static str, SearchResult) {
        let Some(table) = OpTable::new(calls, self.initial) else {
            return search::decide(self, calls, budget);
        };
        let recent = |begun, steps| self.recent(calls, begun, &budget.at_most_steps(steps));
        judge(&table, budget, &recent).unwrap_or_else(|| search::decide(self, calls, budget))
    }
}

impl Register<'_> {
    /// Returns the last few of the first `begun` calls, if they have no legal order even when all other calls
    /// may take effect at any time or never.
    fn recent(&self, calls: &[CallOf<Self>], begun: u32, budget: &Budget) -> Option<Vec<u32>> {
        // A window with all completed calls would only repeat the search.
        let completed = calls[..begun as usize].iter().filter(|call| call.is_required());
        let completed = completed.take(RECENT[RECENT.len() - 1] as usize + 1).count() as u32;
        RECENT
            .into_iter()
            .filter(|count| *count < completed)
            .find_map(|count| {
                let kept: Vec<u32> = (begun.saturating_sub(count)..begun).collect();
                let mut calls_alone = shrink::free(self, calls, &kept);
                calls_alone.extend(kept.iter().map(|index| calls[*index as usize]));
                let table = OpTable::new(&calls_alone, self.initial)?;
                let (_, judgement) = beam::judge(&table, budget, &|_, _| None)?;
                judgement.is_illegal().then_some(kept)
            })
    }

    /// Whether explanations call an update to this value a deletion.
    fn is_deletion(&self, new: Value) -> bool {
        new.is_null() && self.functions.contains(&Function::Delete)
    }

    /// The operation of a history entry; `None` if its argument is malformed.
    fn op(&self, operation: &Operation) -> Option<Op> {
        Some(match self.functions[operation.f as usize] {
            Function::Read => Op::Read,
            Function::Swap if operation.outcome == Outcome::Ok => Op::Cas(operation.output, operation.input),
            Function::Write | Function::Swap => Op::Write(operation.input),
            Function::Delete => Op::Write(Value::NULL),
            Function::Cas => {
                let (old, new) = *self.pairs.get(&operation.input)?;
                Op::Cas(old, new)
            }
        })
    }
}

/// Checks a register with the best algorithm for its calls, and returns the name of that algorithm with the
/// result. `None` if only the general search can decide. For `recent`, see [`beam::judge`].
pub(crate) fn judge(
    table: &OpTable,
    budget: &Budget,
    recent: Recent<'_>,
) -> Option<(&'static str, SearchResult)> {
    let zones = match stop::result(zones::judge(table, &mut budget.account())) {
        Ok(result) => result,
        Err(limit) => Some(SearchResult::Unknown(stuck(table, limit))),
    };
    let single_writers = || {
        let suspects = refute::refute(table)?;
        Some(("values with one writer", SearchResult::Illegal { suspects }))
    };
    zones
        .map(|result| ("zones", result))
        .or_else(single_writers)
        .or_else(|| beam::judge(table, budget, recent))
}

/// The report of a limit that was reached before any call was placed.
fn stuck(table: &OpTable, limit: Limit) -> Inconclusive {
    Inconclusive {
        limit,
        placed: 0,
        of: table.entries.iter().filter(|entry| entry.is_required()).count(),
        event: 0,
        width: 0,
        open: Vec::new(),
        course: Vec::new(),
    }
}

#[cfg(test)]
mod tests;
