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
use crate::objects::visibility::Visibility;
use crate::proof::explain::Explanation;
use crate::verdict::elements::{ElementSummary, Latencies};
use crate::{Budget, CallOf, CheckError, Diagnoses, SearchResult, SequentialSpec, Settings};
use history::{History, Operation, Outcome, Value};
use members::{Members, mix};
use rustc_hash::FxHashMap;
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
    /// Merged updates that make these elements present, or absent. Only `context` creates this variant.
    Merged(Arc<[u32]>, bool),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Response {
    /// Whether the update changed the set, or whether the element is present.
    Bool(bool),
    /// The update took effect; whether it changed the set is unknown.
    Done,
    Set(u32),
}

type SetCall = crate::Call<Op, Response>;

impl SequentialSpec for Set<'_> {
    type Input = Op;
    type Output = Response;
    type State = Members;

    fn initial(&self) -> Members {
        Members::default()
    }

    fn step(&self, members: &Members, input: &Op, output: Option<&Response>) -> Option<Members> {
        let fits = match output {
            Some(Response::Set(number)) => members.matches(self.read_set(*number)),
            Some(flag @ Response::Bool(_)) => self.answer(members, input) == Some(*flag),
            Some(Response::Done) | None => true,
        };
        let mut next = fits.then(|| members.clone())?;
        match input {
            Op::Add(element) => next.set(*element, true),
            Op::Remove(element) => next.set(*element, false),
            Op::Merged(all, is_present) => all.iter().for_each(|element| next.set(*element, *is_present)),
            Op::Contains(_) | Op::Read => {}
        }
        Some(next)
    }

    fn is_pure(&self, input: &Op, output: Option<&Response>) -> bool {
        match input {
            Op::Contains(_) | Op::Read => true,
            Op::Add(_) | Op::Remove(_) => output == Some(&Response::Bool(false)),
            Op::Merged(..) => false,
        }
    }

    fn answer(&self, members: &Members, input: &Op) -> Option<Response> {
        match input {
            Op::Add(element) => Some(Response::Bool(!members.has(*element))),
            Op::Remove(element) | Op::Contains(element) => Some(Response::Bool(members.has(*element))),
            Op::Read | Op::Merged(..) => None,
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
            Op::Merged(all, true) => format!("add {}", self.show_all(all)),
            Op::Merged(all, false) => format!("remove {}", self.show_all(all)),
        }
    }

    fn show_state(&self, members: &Members) -> Option<String> {
        let mut all: Vec<u32> = members.iter().collect();
        all.sort_unstable();
        Some(self.show_all(&all))
    }

    fn show_output(&self, output: &Response) -> String {
        match output {
            Response::Bool(changed) => changed.to_string(),
            Response::Done => "ok".to_owned(),
            Response::Set(number) => self.show_all(&self.read_set(*number).elements),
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
        };
        for operation in &history.operations {
            set.record(operation);
        }
        Ok(set)
    }
}

impl<'h> Object<'h> for Set<'h> {
    const ALGORITHM: &'static str = "set, one scan by element and read";

    fn visibility(&self, calls: &[CallOf<Self>]) -> Option<Visibility<'_, Self>> {
        Some(self.element_visibility(calls))
    }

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

    fn element_summary(&self, diagnoses: &mut Diagnoses) -> Option<ElementSummary> {
        let name = |element| self.elements.show(element);
        Some(
            self.tally()
                .finish(name, |number| self.returned(number), diagnoses),
        )
    }
}

impl Set<'_> {
    fn show_all(&self, elements: &[u32]) -> String {
        self.elements.show_all(elements, ['{', '}'])
    }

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

    /// See [`crate::stable_latencies`].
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
        let (values, output) = (&self.history.values, operation.output);
        let is_read = self.functions[operation.f as usize] == Function::Read;
        if !is_read {
            let element = self.elements.intern(values, operation.input);
            self.arguments.insert(operation.input, element);
        }
        if operation.outcome != Outcome::Ok || !is_read && self.is_echo(operation) {
            return;
        }
        let Some(text) = array_text(values, output) else {
            return;
        };
        let mut parts = array_elements(text, 1).map(|(json, _)| json);
        if is_read {
            self.read_responses.entry(output).or_insert_with(|| {
                let elements = parts.map(|json| self.elements.intern_json(json));
                self.read_sets.push(ReadSet::new(elements.collect()));
                self.read_sets.len() as u32 - 1
            });
        } else if !self.element_responses.contains_key(&output)
            && let (Some(element), Some(flag @ ("true" | "false")), None) =
                (parts.next(), parts.next(), parts.next())
        {
            let response = (self.elements.intern_json(element), flag == "true");
            self.element_responses.insert(output, response);
        }
    }
}

impl ReadSet {
    fn new(mut elements: Vec<u32>) -> ReadSet {
        elements.sort_unstable();
        let duplicate = elements.windows(2).find(|it| it[0] == it[1]).map(|it| it[0]);
        elements.dedup();
        ReadSet {
            fingerprint: elements.iter().fold(0, |all, element| all ^ mix(*element)),
            elements: elements.into_boxed_slice(),
            duplicate,
        }
    }

    pub fn has(&self, element: u32) -> bool {
        self.elements.binary_search(&element).is_ok()
    }
}

#[cfg(test)]
mod tests;
