//! A register per key whose values have versions, as in etcd and ZooKeeper.
//!
//! Every write gives the register a greater version. The step may have any size, because many stores number
//! the changes of all keys together. A deletion removes the version, so the next write may start again with
//! any version. An update may be conditional on the version or on the value.
//!
//! A write need not return its version, and never does if its outcome is unknown. The state then has only a
//! lower bound, and the next read fixes the version. Reads are therefore not pure.
//!
//! Read next: `parse` for the operations in a history, `values` and `narrowed` for the search, `relevant`
//! for the calls that matter to a counterexample, `explain` for the explanations.

pub(crate) mod definition;
mod explain;
mod narrowed;
mod parse;
mod relevant;
mod values;

use crate::objects::object::{Object, ParsedCall};
use crate::objects::visibility::{Effect, Visibility, Writes};
use crate::proof::format::value;
use crate::{Budget, Call, CheckError, Explanation, SearchResult, SequentialSpec, Settings, Violation};
use history::{History, Operation, Value};
use parse::Parser;
use std::sync::Arc;

#[derive(Clone, Debug)]
pub struct VersionedRegister<'h> {
    history: &'h History,
    parser: Arc<Parser<'h>>,
    initial: Value,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    Read,
    /// Stores a value if the condition holds. Null deletes the register.
    Update(Condition, Value),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Condition {
    Always,
    /// The register holds this value. Null means that it is absent.
    Value(Value),
    /// The register has this version. As in etcd, 0 also matches an absent register.
    Version(u64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Response {
    /// A read found no value.
    Absent,
    /// A read found this value and version.
    Found(Value, u64),
    /// An update took effect, and created this version if it returned one.
    Done(Option<u64>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct State {
    /// Null if the register is absent.
    value: Value,
    /// The version if `is_exact`, otherwise its lower bound.
    version: u64,
    is_exact: bool,
}

type VersionedCall = Call<Op, Response>;

impl State {
    fn at_least(value: Value, version: u64) -> State {
        State {
            value,
            version,
            is_exact: false,
        }
    }

    /// The state once the version is known to be `version`; `None` if that is impossible.
    fn with_version(self, version: u64) -> Option<State> {
        let is_possible = version == self.version || !self.is_exact && version > self.version;
        (is_possible && !self.value.is_null()).then_some(State {
            version,
            is_exact: true,
            ..self
        })
    }

    /// The lowest version that an update can create; `None` if its condition cannot hold.
    fn next_version(self, condition: Condition) -> Option<u64> {
        let is_absent = self.value.is_null();
        match condition {
            Condition::Value(expected) if expected != self.value => None,
            Condition::Version(0) if is_absent => Some(0),
            Condition::Version(expected) => self.with_version(expected).map(|_| expected + 1),
            Condition::Always | Condition::Value(_) => Some(if is_absent { 0 } else { self.version + 1 }),
        }
    }

    /// See [`SequentialSpec::step`].
    fn step(self, input: Op, output: Option<Response>) -> Option<State> {
        match (input, output) {
            (Op::Read, None) => Some(self),
            (Op::Read, Some(Response::Absent)) => self.value.is_null().then_some(self),
            (Op::Read, Some(Response::Found(value, version))) => {
                self.with_version(version).filter(|_| value == self.value)
            }
            (Op::Update(condition, value), None) => Some(self.updated(condition, value).unwrap_or(self)),
            (Op::Update(condition, value), Some(Response::Done(version))) => {
                let next = self.updated(condition, value)?;
                version.map_or(Some(next), |version| next.with_version(version))
            }
            (Op::Read | Op::Update(..), Some(_)) => None,
        }
    }

    fn updated(self, condition: Condition, value: Value) -> Option<State> {
        let version = self.next_version(condition)?;
        Some(State::at_least(value, if value.is_null() { 0 } else { version }))
    }
}

/// The value and the version that the response of a call shows.
fn shown_version(call: &VersionedCall) -> Option<(Value, u64)> {
    match (call.input, call.output?) {
        (Op::Read, Response::Found(value, version))
        | (Op::Update(_, value), Response::Done(Some(version))) => Some((value, version)),
        _ => None,
    }
}

/// The value that a read returned, or that an update expects.
fn needed_value(call: &VersionedCall) -> Option<Value> {
    match (call.input, call.output) {
        (Op::Read, Some(Response::Absent)) => Some(Value::NULL),
        (Op::Read, Some(Response::Found(value, _))) | (Op::Update(Condition::Value(value), _), _) => {
            Some(value)
        }
        _ => None,
    }
}

fn written_value(call: &VersionedCall) -> Option<Value> {
    match call.input {
        Op::Read => None,
        Op::Update(_, value) => Some(value),
    }
}

impl VersionedRegister<'_> {
    fn show(&self, shown: Value) -> String {
        value(self.parser.values(), shown)
    }
}

impl SequentialSpec for VersionedRegister<'_> {
    type Input = Op;
    type Output = Response;
    type State = State;

    fn initial(&self) -> State {
        State::at_least(self.initial, 0)
    }

    fn step(&self, state: &State, input: &Op, output: Option<&Response>) -> Option<State> {
        state.step(*input, output.copied())
    }

    fn is_pure(&self, input: &Op, output: Option<&Response>) -> bool {
        *input == Op::Read && !matches!(output, Some(Response::Found(..)))
    }

    fn is_read(&self, input: &Op, _: Option<&Response>) -> bool {
        *input == Op::Read
    }

    fn search(&self, calls: &[VersionedCall], budget: &Budget) -> SearchResult {
        self.decide(calls, budget).1
    }

    fn relevant(&self, core: &[&VersionedCall], free: &[&VersionedCall]) -> Vec<usize> {
        relevant::relevant(core, free)
    }

    fn around(&self, core: &[&VersionedCall], free: Vec<VersionedCall>) -> Vec<VersionedCall> {
        let relevant = relevant::relevant(core, &free.iter().collect::<Vec<_>>());
        let mut free: Vec<VersionedCall> = relevant.into_iter().map(|index| free[index]).collect();
        let needed = core
            .iter()
            .copied()
            .chain(&free)
            .filter_map(needed_value)
            .collect();
        relevant::merge_unobserved(&mut free, &needed);
        free
    }

    fn show_input(&self, input: &Op) -> String {
        let Op::Update(condition, new) = *input else {
            return "read".to_owned();
        };
        match (condition, new.is_null()) {
            (Condition::Always, true) => "delete".to_owned(),
            (Condition::Always, false) => format!("write({})", self.show(new)),
            (Condition::Version(version), true) => format!("delete(version {version})"),
            (Condition::Version(version), false) => format!("cas(version {version}, {})", self.show(new)),
            (Condition::Value(old), _) => format!("cas({}, {})", self.show(old), self.show(new)),
        }
    }

    fn show_output(&self, output: &Response) -> String {
        match *output {
            Response::Absent => "null".to_owned(),
            Response::Found(value, version) => format!("{} with version {version}", self.show(value)),
            Response::Done(Some(version)) => format!("version {version}"),
            Response::Done(None) => "ok".to_owned(),
        }
    }

    fn show_state(&self, state: &State) -> Option<String> {
        let or_later = if state.is_exact { "" } else { " or later" };
        Some(if state.value.is_null() {
            "nothing".to_owned()
        } else {
            format!(
                "{} with version {}{or_later}",
                self.show(state.value),
                state.version
            )
        })
    }

    fn tell(&self, name: &str, core: &[&VersionedCall]) -> Explanation {
        explain::explain(self, name, core)
    }

    fn why(&self, core: &[&VersionedCall], first: usize, second: usize) -> Option<String> {
        explain::explain_order(self, core, first, second)
    }
}

impl<'h> VersionedRegister<'h> {
    pub fn new(history: &'h History, _: &Settings) -> Result<Self, CheckError> {
        Ok(VersionedRegister {
            history,
            parser: Arc::new(Parser::new(history)),
            initial: history.values.initial().unwrap_or(Value::NULL),
        })
    }
}

impl<'h> Object<'h> for VersionedRegister<'h> {
    fn visibility(&self, calls: &[VersionedCall]) -> Option<Visibility<'_, Self>> {
        let writes = Writes::new(calls, written_value);
        Some(Box::new(move |update, observer| {
            let found = needed_value(observer)?;
            let by_value = writes.effect((update, needed_value(update)), (observer, found), self.initial);
            // An equal value may be the result of an older write.
            Some(match (shown_version(update), shown_version(observer)) {
                (Some((_, created)), Some((_, read))) if by_value == Effect::Visible && read < created => {
                    Effect::Missing
                }
                _ => by_value,
            })
        }))
    }

    fn parse(&self, operation: &Operation) -> Result<ParsedCall<Self>, &'static str> {
        self.parser.parse(operation)
    }

    fn decide(&self, calls: &[VersionedCall], budget: &Budget) -> (&'static str, SearchResult) {
        let deletes = calls.iter().any(|call| written_value(call) == Some(Value::NULL));
        let refuted = deletes
            .then(|| values::refute(self.initial, calls, budget))
            .flatten();
        refuted.unwrap_or_else(|| narrowed::decide(self.initial(), calls, budget))
    }

    fn with_found_initial(&self, violation: &Violation) -> Option<(Self, String)> {
        let [member] = violation.core.as_slice() else {
            return None;
        };
        let operation = &self.history.operations[member.operation as usize];
        let (_, Some(Response::Found(initial, _))) = self.parse(operation).ok()?? else {
            return None;
        };
        let json = self.parser.values().json(initial).into_owned();
        Some((
            Self {
                initial,
                ..self.clone()
            },
            json,
        ))
    }

    fn setup_operation(&self, _: &[&VersionedCall]) -> Option<(&'static str, serde_json::Value)> {
        (!self.initial.is_null()).then(|| ("write", self.parser.values().to_json(self.initial)))
    }
}
