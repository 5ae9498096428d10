//! Ordered collections: queue, priority queue and stack. All are initially empty.
//!
//! This module holds the shared parts: the format in histories, the choice of algorithm, and projection (a
//! legal history stays legal if all calls on some elements are removed). The differences are in
//! [`Discipline`].
//!
//! If every element is added once, the responses identify which call removed which element, and an interval
//! algorithm decides in O(n log n): [`fifo`], [`lifo`], [`ranked`]. [`elements`] has the rules that hold for
//! all three. If some elements are added more than once, the history is first checked without those elements,
//! which can only refute it. Then a search decides: [`sequence`] for a queue, the general search for the
//! others.
//!
//! An addition with an unknown outcome is ignored if no call returned its element, because assuming that it
//! took effect never makes another response possible. A removal with an unknown outcome may have removed any
//! element or none, so it can explain a missing element.
//!
//! Read next: [`elements`], then one of the disciplines, then `explain`.

pub(crate) mod definition;
mod delivery_order;
pub(crate) mod elements;
mod explain;
pub(crate) mod fifo;
pub(crate) mod lifo;
mod missing;
pub(crate) mod ranked;
pub(crate) mod sequence;
mod summary;
mod total_queue;

use crate::objects::indices::{counts, first_of_each_kind, positions};
use crate::objects::names;
use crate::objects::object::{Object, ParsedCall};
use crate::objects::stop::{self, Stop};
use crate::objects::visibility::Visibility;
use crate::proof::explain::Explanation;
use crate::proof::format;
use crate::search::{self, SearchResult};
use crate::verdict::elements::ElementSummary;
use crate::{Budget, CheckError, Diagnoses, Kind, SequentialSpec, Settings};
use elements::Elements;
use history::{History, Operation, Outcome, Redelivery, Value};
use rustc_hash::FxHashSet;
use std::fmt::Debug;
use std::hash::Hash;
use std::marker::PhantomData;
use summary::summarize;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Op {
    Add(Value),
    Remove,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Response {
    Done,
    Element(Value),
    /// The collection was empty.
    Empty,
}

pub(crate) type CollectionCall = crate::Call<Op, Response>;

/// The removal order of a collection (FIFO, LIFO or by priority), and its vocabulary for explanations.
pub(crate) trait Discipline: Debug + Send + Sync + Sized + 'static {
    type State: Clone + Debug + Default + Eq + Hash + Send + Sync;

    /// Names of the functions that add, and of the functions that remove. The canonical name comes first.
    const NAMES: [&'static [&'static str]; 2];
    /// Past participles of adding and removing, for sentences.
    const PAST: [&'static str; 2];
    /// The noun for the object in a sentence.
    const NOUN: &'static str;
    /// Name of the algorithm for histories with unique elements.
    const MONITOR: &'static str;
    /// Name of the algorithm for all other histories.
    const SEARCH: &'static str;
    /// The rule that violations break, as a sentence.
    const RULE: &'static str;

    /// Whether the newest element is removed first; `None` if the order of additions does not matter.
    const IS_LAST_FIRST: Option<bool>;
    const KINDS: explain::Kinds;

    /// The reason why a value cannot be an element, if there is one.
    fn problem(_element: Value) -> Option<&'static str> {
        None
    }

    fn add(state: &mut Self::State, element: Value);

    fn remove(state: &mut Self::State) -> Option<Value>;

    fn next(state: &Self::State) -> Option<Value>;

    fn len(state: &Self::State) -> usize;

    /// Finds a legal order of a history with unique elements.
    fn decide(elements: &mut Elements, budget: &Budget) -> Result<Vec<u32>, Stop>;

    /// The kind and the sentence for a core that removes elements in the wrong order.
    fn disorder(object: &Collection<'_, Self>, core: &[&CollectionCall]) -> Option<(Kind, String)>;

    fn search(object: &Collection<'_, Self>, calls: &[CollectionCall], budget: &Budget) -> SearchResult {
        search::search(object, calls, budget)
    }
}

#[derive(Debug)]
pub(crate) struct Collection<'h, D> {
    history: &'h History,
    /// Whether each function adds an element, by function number.
    adds: Vec<bool>,
    discipline: PhantomData<D>,
}

impl<D: Discipline> SequentialSpec for Collection<'_, D> {
    type Input = Op;
    type Output = Response;
    type State = D::State;

    fn initial(&self) -> D::State {
        D::State::default()
    }

    fn step(&self, state: &D::State, input: &Op, output: Option<&Response>) -> Option<D::State> {
        // Most steps of a search fail. Checking the response first avoids cloning the state.
        if output.is_some_and(|response| Some(*response) != self.answer(state, input)) {
            return None;
        }
        self.advance(state.clone(), input, output)
    }

    fn advance(&self, mut state: D::State, input: &Op, output: Option<&Response>) -> Option<D::State> {
        let answer = match input {
            Op::Add(element) => {
                D::add(&mut state, *element);
                Response::Done
            }
            Op::Remove => D::remove(&mut state).map_or(Response::Empty, Response::Element),
        };
        output.is_none_or(|response| *response == answer).then_some(state)
    }

    fn search(&self, calls: &[CollectionCall], budget: &Budget) -> SearchResult {
        self.decide(calls, budget).1
    }

    fn is_pure(&self, _: &Op, output: Option<&Response>) -> bool {
        output == Some(&Response::Empty)
    }

    fn answer(&self, state: &D::State, input: &Op) -> Option<Response> {
        Some(match input {
            Op::Add(_) => Response::Done,
            Op::Remove => D::next(state).map_or(Response::Empty, Response::Element),
        })
    }

    fn state_bytes(&self, state: &D::State) -> usize {
        size_of::<D::State>() + 16 * D::len(state)
    }

    /// Drops the calls on elements that do not occur in the core.
    fn project(&self, core: &[&CollectionCall], others: &[&CollectionCall]) -> Vec<usize> {
        let core_elements: FxHashSet<Value> = core.iter().filter_map(|call| element(call)).collect();
        positions(others, |call| {
            element(call).is_none_or(|value| core_elements.contains(&value))
        })
    }

    /// A free addition is relevant only if the core removes its element, and a free removal only if the core
    /// adds an element. An element that only free calls add and remove has no influence on the core.
    fn relevant(&self, core: &[&CollectionCall], free: &[&CollectionCall]) -> Vec<usize> {
        let counterparts = counts(core.iter().filter_map(|call| match call.input {
            Op::Add(_) => Some(Op::Remove),
            Op::Remove => element(call).map(Op::Add),
        }));
        first_of_each_kind(free, |call| Some((call.input, *counterparts.get(&call.input)?)))
    }

    fn show_input(&self, input: &Op) -> String {
        match input {
            Op::Add(element) => format!("{}({})", D::NAMES[0][0], self.show(*element)),
            Op::Remove => D::NAMES[1][0].to_owned(),
        }
    }

    /// Lists the elements in removal order.
    fn show_state(&self, state: &D::State) -> Option<String> {
        let mut rest = state.clone();
        let elements = std::iter::from_fn(|| D::remove(&mut rest));
        Some(names::abridged(elements.map(|it| self.show(it)), "empty"))
    }

    fn show_output(&self, output: &Response) -> String {
        match output {
            Response::Done => "ok".to_owned(),
            Response::Element(element) => self.show(*element),
            Response::Empty => "empty".to_owned(),
        }
    }

    fn show_output_beside(&self, output: &Response, other: &Response) -> String {
        match (output, other) {
            (Response::Element(element), Response::Element(other)) => {
                format::value_beside(&self.history.values, *element, [*other])
            }
            _ => self.show_output(output),
        }
    }

    fn tell(&self, name: &str, core: &[&CollectionCall]) -> Explanation {
        explain::explain(self, name, core)
    }

    fn why(&self, core: &[&CollectionCall], first: usize, second: usize) -> Option<String> {
        explain::explain_order(self, core, first, second)
    }
}

impl<'h, D: Discipline> Collection<'h, D> {
    pub fn new(history: &'h History, _: &Settings) -> Result<Self, CheckError> {
        let is_add = |f: &String| D::NAMES[0].contains(&f.as_str());
        Ok(Collection {
            history,
            adds: history.functions.iter().map(is_add).collect(),
            discipline: PhantomData,
        })
    }

    fn show(&self, element: Value) -> String {
        format::value(&self.history.values, element)
    }
}

impl<'h, D: Discipline> Object<'h> for Collection<'h, D> {
    const ALGORITHM: &'static str = D::MONITOR;

    fn visibility(&self, calls: &[CollectionCall]) -> Option<Visibility<'_, Self>> {
        Some(explain::visibility::<D>(calls))
    }

    fn describe_loss(&self, _: &str, evidence: &[CollectionCall]) -> Option<String> {
        let ([added, removed], shown) = (D::PAST, self.show_value(element(evidence.first()?)?));
        Some(format!("{shown} was {added} but never {removed}."))
    }

    fn parse(&self, operation: &Operation) -> Result<ParsedCall<Self>, &'static str> {
        let input = if !self.adds[operation.f as usize] {
            Op::Remove
        } else if operation.input.is_null() {
            return Err("an element must not be null, which stands for `empty`");
        } else {
            Op::Add(operation.input)
        };
        let element = match input {
            Op::Add(element) => element,
            Op::Remove => operation.output,
        };
        if let Some(problem) = D::problem(element).filter(|_| !element.is_null()) {
            return Err(problem);
        }
        Ok(match (operation.outcome, input) {
            (Outcome::Fail, _) => None,
            (Outcome::Info, _) => Some((input, None)),
            (Outcome::Ok, Op::Add(_)) => Some((input, Some(Response::Done))),
            (Outcome::Ok, Op::Remove) if element.is_null() => Some((input, Some(Response::Empty))),
            (Outcome::Ok, Op::Remove) => Some((input, Some(Response::Element(element)))),
        })
    }

    fn decide(&self, calls: &[CollectionCall], budget: &Budget) -> (&'static str, SearchResult) {
        match stop::result(monitor::<D>(calls, budget)) {
            Ok(Some(result)) => (D::MONITOR, result),
            Ok(None) => (D::SEARCH, D::search(self, calls, budget)),
            Err(limit) => (D::MONITOR, SearchResult::not_begun(limit, calls)),
        }
    }

    fn element_summary(&self, _: &mut Diagnoses) -> Option<ElementSummary> {
        let is_fifo = D::IS_LAST_FIRST == Some(false);
        Some(summarize(self.history, &self.adds, is_fifo, Redelivery::Never))
    }

    fn name(&self, history: &History, key: u32) -> String {
        names::with_noun(history, key, &format!("The {}", D::NOUN), D::NOUN)
    }
}

/// Decides using only the elements that were added once. If there are other elements, it can only refute the
/// history.
fn monitor<D: Discipline>(calls: &[CollectionCall], budget: &Budget) -> Result<Vec<u32>, Stop> {
    let mut account = budget.account();
    account.set_held_bytes(size_of_val(calls) * 4)?;
    let mut elements = Elements::new(calls)?;
    let order = D::decide(&mut elements, budget)?;
    if elements.has_repeated {
        Err(Stop::Undecided)
    } else {
        Ok(order)
    }
}

fn element(call: &CollectionCall) -> Option<Value> {
    match (call.input, call.output) {
        (Op::Add(element), _) | (Op::Remove, Some(Response::Element(element))) => Some(element),
        (Op::Remove, _) => None,
    }
}
