//! A set per key with `add`, `remove`, `contains`, and a `read` that returns all elements.
//!
//! Without reads, every element is an independent object. Reads couple the elements, but only at their
//! linearization points. [`scan`] decides both cases in one scan over the events, however many outcomes are
//! unknown.
//!
//! An `add` or `remove` returns `[v, true]` if it changed the set, `[v, false]` if it did not, and `v` or
//! null if the system does not report that. A read returns an array of all elements, in any order.
//!
//! Read next: `scan` for the algorithm, `context` for how thousands of updates around a counterexample are
//! merged, `explain` for the explanations.

mod context;
pub(crate) mod definition;
mod explain;
mod members;
mod scan;

use crate::model::responses;
use crate::objects::elements::{Elements, array_elements, array_text};
use crate::objects::object::{Object, ParsedCall};
use crate::objects::tally::{Observation, Tally};
use crate::proof::explain::Explanation;
use crate::verdict::elements::{ElementSummary, Latencies};
use crate::{Budget, CallOf, CheckError, SearchResult, SequentialSpec, Settings};
use history::{History, Operation, Outcome, Value};
use members::{Members, mix};
use rustc_hash::{FxHashMap, FxHashSet};
use std::sync::Arc;

const NO_ELEMENTS: &str = "a read of a set must return an array of its elements, or null if it is empty";
const NO_ELEMENT: &str = "the response about an element must be [element, true] or [element, false]";
const OTHER_ELEMENT: &str = "the response is about another element than the operation";

#[derive(Debug)]
pub struct Set<'h> {
    history: &'h History,
    functions: Vec<Function>,
    elements: Elements,
    /// The element number of each argument.
    arguments: FxHashMap<Value, u32>,
    /// The element and the flag of each `[v, flag]` response. The flag means "changed" or "present".
    element_responses: FxHashMap<Value, (u32, bool)>,
    /// The index in `read_sets` of each read response.
    read_responses: FxHashMap<Value, u32>,
    read_sets: Vec<ReadSet>,
    /// Pairs of a key and an element that some operation observed.
    seen: FxHashSet<(u32, u32)>,
    /// Pairs of a key and an element that has a failed `add`.
    failed: FxHashSet<(u32, u32)>,
}

#[derive(Debug)]
pub(crate) struct ReadSet {
    /// The elements, sorted and without duplicates.
    pub elements: Box<[u32]>,
    /// A hash of the elements; see [`Members`].
    fingerprint: u64,
    /// An element that the response contains twice.
    duplicate: Option<u32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Function {
    Add,
    Remove,
    Contains,
    Read,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    Add(u32),
    Remove(u32),
    Contains(u32),
    Read,
    /// The merged adds of these elements. Only `context` creates this variant.
    AddAll(Arc<[u32]>),
    /// The merged removes of these elements.
    RemoveAll(Arc<[u32]>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Response {
    /// Whether the update changed the set, or whether the element is present.
    Bool(bool),
    /// The update took effect; whether it changed the set is unknown.
    Done,
    Set(u32),
}

type SetCall<'h> = CallOf<Set<'h>>;

impl SequentialSpec for Set<'_> {
    type Input = Op;
    type Output = Response;
    type State = Members;

    fn initial(&self) -> Members {
        Members::default()
    }

    fn step(&self, members: &Members, input: &Op, output: Option<&Response>) -> Option<Members> {
        let (next, answer) = match input {
            Op::Add(element) => (members.with(*element), !members.has(*element)),
            Op::Remove(element) => (members.without(*element), members.has(*element)),
            Op::Contains(element) => (members.clone(), members.has(*element)),
            Op::AddAll(all) => {
                return Some(
                    all.iter()
                        .fold(members.clone(), |members, element| members.with(*element)),
                );
            }
            Op::RemoveAll(all) => {
                return Some(
                    all.iter()
                        .fold(members.clone(), |members, element| members.without(*element)),
                );
            }
            Op::Read => {
                let Some(Response::Set(number)) = output else {
                    return Some(members.clone());
                };
                return members
                    .matches(&self.read_sets[*number as usize])
                    .then(|| members.clone());
            }
        };
        match output {
            Some(Response::Bool(changed)) => (*changed == answer).then_some(next),
            _ => Some(next),
        }
    }

    fn is_pure(&self, input: &Op, output: Option<&Response>) -> bool {
        match input {
            Op::Contains(_) | Op::Read => true,
            Op::Add(_) | Op::Remove(_) => output == Some(&Response::Bool(false)),
            Op::AddAll(_) | Op::RemoveAll(_) => false,
        }
    }

    fn answer(&self, members: &Members, input: &Op) -> Option<Response> {
        match input {
            Op::Add(element) => Some(Response::Bool(!members.has(*element))),
            Op::Remove(element) | Op::Contains(element) => Some(Response::Bool(members.has(*element))),
            Op::Read | Op::AddAll(_) | Op::RemoveAll(_) => None,
        }
    }

    fn search(&self, calls: &[CallOf<Self>], budget: &Budget) -> SearchResult {
        scan::scan(self, calls, budget)
    }

    fn relevant(&self, core: &[&CallOf<Self>], free: &[&CallOf<Self>]) -> Vec<usize> {
        context::relevant(self, core, free)
    }

    fn around(&self, core: &[&CallOf<Self>], free: Vec<CallOf<Self>>) -> Vec<CallOf<Self>> {
        context::merge_updates(self, core, free)
    }

    fn show_input(&self, input: &Op) -> String {
        let show = |element: &u32| self.elements.show(*element);
        match input {
            Op::Add(element) => format!("add({})", show(element)),
            Op::Remove(element) => format!("remove({})", show(element)),
            Op::Contains(element) => format!("contains({})", show(element)),
            Op::Read => "read".to_owned(),
            Op::AddAll(all) => format!("add {}", self.elements.show_all(all, ['{', '}'])),
            Op::RemoveAll(all) => format!("remove {}", self.elements.show_all(all, ['{', '}'])),
        }
    }

    fn show_state(&self, members: &Members) -> Option<String> {
        let mut all: Vec<u32> = members.iter().collect();
        all.sort_unstable();
        Some(self.elements.show_all(&all, ['{', '}']))
    }

    fn show_output(&self, output: &Response) -> String {
        match output {
            Response::Bool(changed) => changed.to_string(),
            Response::Done => "ok".to_owned(),
            Response::Set(number) => self
                .elements
                .show_all(&self.read_sets[*number as usize].elements, ['{', '}']),
        }
    }

    fn tell(&self, name: &str, core: &[&CallOf<Self>]) -> Explanation {
        self.classify(name, core)
    }

    fn why(&self, core: &[&CallOf<Self>], first: usize, second: usize) -> Option<String> {
        self.explain_order(core, first, second)
    }
}

impl<'h> Set<'h> {
    pub fn new(history: &'h History, _: &Settings) -> Result<Self, CheckError> {
        let functions = history.functions.iter().map(|f| match f.as_str() {
            "add" => Function::Add,
            "remove" => Function::Remove,
            "contains" => Function::Contains,
            _ => Function::Read,
        });
        let mut set = Set {
            history,
            functions: functions.collect(),
            elements: Elements::default(),
            arguments: FxHashMap::default(),
            element_responses: FxHashMap::default(),
            read_responses: FxHashMap::default(),
            read_sets: Vec::new(),
            seen: FxHashSet::default(),
            failed: FxHashSet::default(),
        };
        for operation in &history.operations {
            set.record(operation);
        }
        Ok(set)
    }
}

impl<'h> Object<'h> for Set<'h> {
    const ALGORITHM: &'static str = "set, one scan by element and read";

    fn parse(&self, operation: &Operation) -> Result<ParsedCall<Self>, &'static str> {
        let f = self.functions[operation.f as usize];
        let element = || self.arguments[&operation.input];
        let input = match f {
            Function::Add => Op::Add(element()),
            Function::Remove => Op::Remove(element()),
            Function::Contains => Op::Contains(element()),
            Function::Read => Op::Read,
        };
        let response = match operation.outcome {
            Outcome::Fail => return Ok(None),
            Outcome::Info => None,
            Outcome::Ok if f == Function::Read => {
                let elements = self.read_responses.get(&operation.output);
                Some(Response::Set(*elements.ok_or(NO_ELEMENTS)?))
            }
            Outcome::Ok if self.is_echo(operation) => Some(Response::Done),
            Outcome::Ok => {
                let response = self.element_responses.get(&operation.output);
                let (returned, flag) = response.ok_or(NO_ELEMENT)?;
                if *returned != element() {
                    return Err(OTHER_ELEMENT);
                }
                Some(Response::Bool(*flag))
            }
        };
        Ok(Some((input, response)))
    }

    fn contradiction(history: &History, operation: &Operation) -> Option<&'static str> {
        responses::contradiction(history, operation).filter(|_| history.function_name(operation) == "add")
    }

    fn element_summary(&self) -> Option<ElementSummary> {
        let name = |element| self.elements.show(element);
        Some(self.tally().finish(name, |number| self.returned(number)))
    }
}

impl Set<'_> {
    /// Whether the response to an update says only that it took effect.
    fn is_echo(&self, operation: &Operation) -> bool {
        let is_query = self.functions[operation.f as usize] == Function::Contains;
        !is_query && (operation.output.is_null() || operation.output == operation.input)
    }

    fn tally(&self) -> Tally<'_> {
        let mut tally = Tally::new(self.history);
        for (operation, number) in self.history.operations.iter().zip(0u32..) {
            let f = self.functions[operation.f as usize];
            let is_ok = operation.outcome == Outcome::Ok;
            if f == Function::Read {
                if is_ok {
                    tally.add(number, Observation::Read(self.read_responses[&operation.output]));
                }
                continue;
            }
            let element = self.arguments[&operation.input];
            let response =
                (is_ok && !self.is_echo(operation)).then(|| self.element_responses[&operation.output].1);
            match (f, response) {
                (Function::Contains, Some(is_present)) => {
                    tally.add(number, Observation::Contains(element, is_present))
                }
                (Function::Add, Some(false)) => tally.add(number, Observation::Contains(element, true)),
                (Function::Add, _) => tally.add(number, Observation::Add(element)),
                (Function::Remove, _) => tally.add(number, Observation::Remove(element)),
                _ => {}
            }
        }
        tally
    }

    /// See [`crate::eventual::stable_latencies`].
    pub fn stable_latencies(&self) -> Option<Latencies> {
        self.tally().stable_latencies(|number| self.returned(number))
    }

    fn returned(&self, number: u32) -> Vec<u32> {
        let read_set = self.read_set(number);
        let elements = read_set.elements.iter().copied();
        elements.chain(read_set.duplicate).collect()
    }

    fn read_set(&self, number: u32) -> &ReadSet {
        &self.read_sets[number as usize]
    }

    /// Records the argument and the response of an operation. Ignores malformed responses.
    fn record(&mut self, operation: &Operation) {
        let values = &self.history.values;
        let f = self.functions[operation.f as usize];
        if f == Function::Read {
            if operation.outcome != Outcome::Ok {
                return;
            }
            let number = match self.read_responses.get(&operation.output) {
                Some(known) => *known,
                None => {
                    let Some(text) = array_text(values, operation.output) else {
                        return;
                    };
                    let elements = array_elements(text, 1)
                        .map(|(json, _)| self.elements.intern_json(json))
                        .collect();
                    self.read_sets.push(ReadSet::new(elements));
                    let number = self.read_sets.len() as u32 - 1;
                    self.read_responses.insert(operation.output, number);
                    number
                }
            };
            let elements = &self.read_sets[number as usize].elements;
            self.seen
                .extend(elements.iter().map(|element| (operation.key, *element)));
            return;
        }
        let element = self.elements.intern(values, operation.input);
        self.arguments.insert(operation.input, element);
        if f == Function::Add && operation.outcome == Outcome::Fail {
            self.failed.insert((operation.key, element));
        }
        if operation.outcome != Outcome::Ok || self.is_echo(operation) {
            return;
        }
        let flag = match self.element_responses.get(&operation.output) {
            Some((_, flag)) => *flag,
            None => {
                let text = array_text(values, operation.output).unwrap_or_default();
                let mut parts = array_elements(text, 1).map(|(json, _)| json);
                let (returned, flag) = match (parts.next(), parts.next(), parts.next()) {
                    (Some(element), Some("true"), None) => (element, true),
                    (Some(element), Some("false"), None) => (element, false),
                    _ => return,
                };
                let returned = self.elements.intern_json(returned);
                self.element_responses.insert(operation.output, (returned, flag));
                flag
            }
        };
        if flag && f == Function::Contains || !flag && f == Function::Add {
            self.seen.insert((operation.key, element));
        }
    }
}

impl ReadSet {
    fn new(mut elements: Vec<u32>) -> ReadSet {
        elements.sort_unstable();
        let duplicate = elements
            .windows(2)
            .find(|pair| pair[0] == pair[1])
            .map(|pair| pair[0]);
        elements.dedup();
        ReadSet {
            fingerprint: elements
                .iter()
                .fold(0, |fingerprint, element| fingerprint ^ mix(*element)),
            elements: elements.into_boxed_slice(),
            duplicate,
        }
    }

    pub fn has(&self, element: u32) -> bool {
        self.elements.binary_search(&element).is_ok()
    }
}

#[cfg(test)]
mod random;
#[cfg(test)]
mod tests;
