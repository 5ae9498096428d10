//! The single-decree register, the object that consensus implements. A *decree* (Lamport's term) is one
//! consensus instance: the first `propose` decides its value, and every later operation returns that value. A
//! `read` before the decision returns null.
//!
//! The check takes linear time. Let the *decision* d be a value that some operation returned, and t0 the
//! first completion of an operation that returned d. The history of one decree is legal if and only if:
//!
//! 1. no `ok` operation returned a value other than d, and no `ok` propose returned null;
//! 2. some propose of d that did not fail was invoked before t0;
//! 3. no `ok` read that returned null was invoked after t0.
//!
//! *Necessary*: the winning propose of d takes effect after its invocation and no later than t0, since the
//! operation that completed at t0 saw its value. A null read takes effect before the winner.
//!
//! *Sufficient*: let the winner take effect at a point p before t0, after its own invocation and after the
//! invocations of all null reads. Every null read can take effect just before p. Every operation that
//! returned d can take effect just after p or at its own invocation, whichever is later. All these points lie
//! within their operations, because no operation that returned d completes before t0. Other proposals with an
//! unknown outcome need never take effect, and failed proposals must not. If no operation returned a value,
//! no proposal has to take effect.
//!
//! If the nodes choose [their own values](history::Setup::own_values), condition 2 does not apply: the operation
//! that completes at t0 takes the place of the winner.
//!
//! Read next: `explain` for how contradictions are reported.

pub(crate) mod definition;
mod explain;
pub mod online;

use crate::objects::indices::indices;
use crate::objects::names;
use crate::objects::object::{KeyHistory, Object, ParsedCall};
use crate::proof::format::value;
use crate::{Budget, CallOf, CheckError, SearchResult, SequentialSpec, Settings, Violation};
use history::{History, Operation, Outcome, Value};

#[derive(Clone, Copy, Debug)]
pub struct Decree<'h> {
    history: &'h History,
    /// The number of the function `propose`, or an unused number if the history has no proposals.
    propose: u8,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    /// Proposes this value. It becomes the decision unless another value is already decided.
    Propose(Value),
    Read,
}

const NULL_PROPOSED: &str = "a proposal must not be null, which stands for `undecided`";

/// Parses a proposal or a read.
pub fn op(is_propose: bool, input: Value) -> Result<Op, &'static str> {
    if !is_propose {
        Ok(Op::Read)
    } else if input.is_null() {
        Err(NULL_PROPOSED)
    } else {
        Ok(Op::Propose(input))
    }
}

/// The decided value after an operation; `None` if the response is illegal in this state.
pub fn step(state: &Value, input: &Op, output: Option<&Value>) -> Option<Value> {
    let next = match input {
        Op::Propose(value) if state.is_null() => *value,
        Op::Propose(_) | Op::Read => *state,
    };
    output.is_none_or(|returned| *returned == next).then_some(next)
}

impl SequentialSpec for Decree<'_> {
    type Input = Op;
    type Output = Value;
    /// The decided value; null before the decision.
    type State = Value;

    fn initial(&self) -> Value {
        Value::NULL
    }

    fn step(&self, state: &Value, input: &Op, output: Option<&Value>) -> Option<Value> {
        if !self.has_own_values() {
            return step(state, input, output);
        }
        match output {
            None => Some(*state),
            Some(null) if null.is_null() => step(state, input, output),
            Some(decision) => step(state, &Op::Propose(*decision), output),
        }
    }

    fn is_pure(&self, input: &Op, output: Option<&Value>) -> bool {
        *input == Op::Read && !(self.has_own_values() && output.is_some_and(|value| !value.is_null()))
    }

    fn search(&self, calls: &[CallOf<Self>], _: &Budget) -> SearchResult {
        match find_winner(calls, self.has_own_values()) {
            Some(winner) => SearchResult::Legal {
                order: legal_order(calls, winner),
            },
            // `explain` finds the contradiction by the rules of a decree.
            None => SearchResult::Illegal { suspects: Vec::new() },
        }
    }

    fn show_input(&self, input: &Op) -> String {
        match input {
            Op::Propose(proposed) => format!("propose({})", value(&self.history.values, *proposed)),
            Op::Read => "read".to_owned(),
        }
    }

    fn show_state(&self, decided: &Value) -> Option<String> {
        Some(if decided.is_null() {
            "undecided".to_owned()
        } else {
            self.show_output(decided)
        })
    }

    fn show_output(&self, output: &Value) -> String {
        value(&self.history.values, *output)
    }
}

impl<'h> Decree<'h> {
    pub fn new(history: &'h History, _: &Settings) -> Result<Self, CheckError> {
        Ok(Decree {
            history,
            propose: history.function("propose").unwrap_or(u8::MAX),
        })
    }

    fn has_own_values(&self) -> bool {
        self.history.setup.own_values
    }

    fn is_propose(&self, operation: &Operation) -> bool {
        operation.f == self.propose
    }
}

impl<'h> Object<'h> for Decree<'h> {
    const ALGORITHM: &'static str = "decree, linear";

    fn parse(&self, operation: &Operation) -> Result<ParsedCall<Self>, &'static str> {
        let input = op(self.is_propose(operation), operation.input)?;
        Ok(match operation.outcome {
            Outcome::Ok => Some((input, Some(operation.output))),
            Outcome::Info => Some((input, None)),
            Outcome::Fail => None,
        })
    }

    fn name(&self, history: &History, key: u32) -> String {
        // The key of a stepped round is a large number that the user has never seen.
        let number = history.keys[key as usize].as_integer();
        let number = number.and_then(|it| u64::try_from(it).ok());
        match number.zip(history.setup.first_stepped_key) {
            Some((number, first)) if number >= first => {
                format!("The decree of stepped round {}", number - first + 1)
            }
            _ => names::with_noun(history, key, "The decree", "Decree"),
        }
    }

    fn explain(&self, part: &KeyHistory<'_, Self>, _: &[u32], _: &Budget) -> Result<Violation, String> {
        explain::explain(self, part)
    }
}

/// Finds the winning proposal, as an index of `calls`. Returns `Some(None)` if no value was decided, and
/// `None` if there is no legal order.
fn find_winner(calls: &[CallOf<Decree>], has_own_values: bool) -> Option<Option<u32>> {
    let returned = || calls.iter().filter_map(|call| Some((call, call.output?)));
    let with_value = returned().filter(|(_, value)| !value.is_null());
    let Some((first, decision)) = with_value.min_by_key(|(call, _)| call.complete) else {
        let has_null_proposal = returned().any(|(call, _)| call.input != Op::Read);
        return (!has_null_proposal).then_some(None);
    };
    let t0 = first.complete;
    let fits = |(call, value): (&CallOf<Decree>, Value)| {
        if value.is_null() {
            call.input == Op::Read && call.invoke < t0
        } else {
            value == decision
        }
    };
    if !returned().all(fits) {
        return None;
    }
    if has_own_values {
        return Some(Some(
            calls.iter().position(|call| std::ptr::eq(call, first))? as u32
        ));
    }
    // Calls are in invocation order, so if the first proposal of the decision was too late, all were.
    let winner = calls
        .iter()
        .position(|call| call.input == Op::Propose(decision))?;
    (calls[winner].invoke < t0).then_some(Some(winner as u32))
}

/// A legal order, as indices of `calls`.
fn legal_order(calls: &[CallOf<Decree>], winner: Option<u32>) -> Vec<u32> {
    let before = indices(calls, |call| call.output == Some(Value::NULL));
    let after = indices(calls, |call| call.output.is_some_and(|value| !value.is_null()));
    let after = after.into_iter().filter(|index| Some(*index) != winner);
    before.into_iter().chain(winner).chain(after).collect()
}

#[cfg(test)]
mod tests;
