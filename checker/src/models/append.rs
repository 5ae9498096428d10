//! A list per key, with `append` and a `read` that returns the whole list, as in Jepsen.
//!
//! Reads determine the order. In a legal history, every list that was read is a prefix of the longest list.
//! The longest list therefore gives the order of its appends, and all other appends came later. This makes
//! the list a line of slots ([`crate::search::slots`]), which a single scan decides in O(n log n) plus the
//! size of the lists, even with unknown outcomes and repeated elements.
//!
//! A state is the number of a list that some read returned, or of a prefix of such a list. All other lists
//! share the state `UNSEEN`, because no read returns them or any of their extensions.
//!
//! Read next: `lists` for how lists are stored, `context` for how thousands of appends around a
//! counterexample are merged, `explain` for the explanations.

mod context;
pub(crate) mod definition;
mod explain;
mod lists;

use crate::objects::elements::{Elements, array_text};
use crate::objects::indices::counts;
use crate::objects::indices::{indices, scan_line};
use crate::objects::object::{Object, ParsedCall};
use crate::objects::tally::{Observation, Tally};
use crate::objects::visibility::{Effect, Visibility, guaranteed_sizes};
use crate::proof::explain::Explanation;
use crate::search::slots::{Line, Role};
use crate::verdict::elements::ElementSummary;
use crate::{Budget, CallOf, CheckError, Diagnoses, SearchResult, SequentialSpec, Settings};
use history::{History, Operation, Outcome, Value};
use linearizable_core::call::by_completion;
use lists::{EMPTY, Lists, UNSEEN};
use rustc_hash::{FxHashMap, FxHashSet};

const NO_LIST: &str = "a read of an append list returns an array of its elements, or null if it is empty";

#[derive(Debug)]
pub struct Append<'h> {
    history: &'h History,
    append: u8,
    elements: Elements,
    lists: Lists<'h>,
    /// The element number of each append argument, and the list number of each read response.
    appended: FxHashMap<Value, u32>,
    shown: FxHashMap<Value, u32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    Read,
    Append(u32),
    /// The merged appends that lead from one list to another. Only `context` creates this variant.
    Between(u32, u32),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Response {
    List(u32),
    Done,
}

type AppendCall = crate::Call<Op, Response>;

/// The list that a read returned.
fn list_of(call: &AppendCall) -> Option<u32> {
    match call.output {
        Some(Response::List(list)) => Some(list),
        _ => None,
    }
}

/// The element that a call appends.
fn element_of(call: &AppendCall) -> Option<u32> {
    match call.input {
        Op::Append(element) => Some(element),
        _ => None,
    }
}

impl SequentialSpec for Append<'_> {
    type Input = Op;
    type Output = Response;
    type State = u32;

    fn initial(&self) -> u32 {
        EMPTY
    }

    fn step(&self, list: &u32, input: &Op, output: Option<&Response>) -> Option<u32> {
        match (input, output) {
            (Op::Read, Some(response)) => (*response == Response::List(*list)).then_some(*list),
            (Op::Read, None) => Some(*list),
            (Op::Append(element), _) if *list != UNSEEN => Some(self.lists.extended(*list, *element)),
            (Op::Append(_), _) => Some(UNSEEN),
            (Op::Between(from, to), _) => (from == list).then_some(*to),
        }
    }

    fn is_pure(&self, input: &Op, _: Option<&Response>) -> bool {
        *input == Op::Read
    }

    fn answer(&self, list: &u32, input: &Op) -> Option<Response> {
        match input {
            Op::Read => (*list != UNSEEN).then_some(Response::List(*list)),
            Op::Append(_) | Op::Between(..) => Some(Response::Done),
        }
    }

    fn relevant(&self, core: &[&CallOf<Self>], free: &[&CallOf<Self>]) -> Vec<usize> {
        context::relevant(&self.lists, core, free)
    }

    fn around(&self, core: &[&CallOf<Self>], free: Vec<CallOf<Self>>) -> Vec<CallOf<Self>> {
        context::merge_appends(&self.lists, core, free)
    }

    fn search(&self, calls: &[CallOf<Self>], budget: &Budget) -> SearchResult {
        let mut account = budget.account();
        if let Err(limit) = account.set_held_bytes(calls.len() * 48) {
            return SearchResult::not_begun(limit, calls);
        }
        let reads = || {
            (0u32..)
                .zip(calls)
                .filter_map(|(index, call)| Some((index, list_of(call)?)))
        };
        let Some((longest, longest_list)) = reads().max_by_key(|(_, list)| self.lists.length(*list)) else {
            let order = by_completion(calls);
            return SearchResult::Legal { order };
        };
        let prefixes: FxHashSet<u32> = self.lists.prefixes(longest_list).collect();
        if let Some((other, _)) = reads().find(|(_, list)| !prefixes.contains(list)) {
            return SearchResult::Illegal {
                suspects: vec![other, longest],
            };
        }
        let roles = calls.iter().map(|call| match element_of(call) {
            Some(element) => Some(Role::Step(element)),
            None => list_of(call).map(|list| Role::See(self.lists.length(list))),
        });
        let longest_list = self.lists.elements(longest_list);
        match scan_line(calls, roles, Line::Listed(&longest_list)) {
            Ok(order) => SearchResult::Legal { order },
            Err(broken) => {
                let mut suspects = vec![broken.call, longest];
                suspects.extend(broken.by);
                let distinct: FxHashSet<&u32> = longest_list.iter().collect();
                if distinct.len() < longest_list.len() {
                    // An element repeats, so it matters which append filled which slot.
                    suspects.extend(indices(calls, |call| call.invoke <= broken.event));
                }
                SearchResult::Illegal { suspects }
            }
        }
    }

    fn show_input(&self, input: &Op) -> String {
        match input {
            Op::Read => "read".to_owned(),
            Op::Append(element) => format!("append({})", self.elements.show(*element)),
            Op::Between(..) => "other appends".to_owned(),
        }
    }

    fn show_state(&self, list: &u32) -> Option<String> {
        Some(match *list {
            UNSEEN => "a list that no read returned".to_owned(),
            list => self.elements.show_all(&self.lists.elements(list), ['[', ']']),
        })
    }

    fn show_output(&self, output: &Response) -> String {
        match output {
            Response::List(list) => self.elements.show_all(&self.lists.elements(*list), ['[', ']']),
            Response::Done => "ok".to_owned(),
        }
    }

    fn show_output_beside(&self, output: &Response, other: &Response) -> String {
        match (output, other) {
            (Response::List(list), Response::List(other)) => {
                let [list, other] = [list, other].map(|list| self.lists.elements(*list));
                self.elements.show_list_beside(&list, &other)
            }
            _ => self.show_output(output),
        }
    }

    fn tell(&self, name: &str, core: &[&CallOf<Self>]) -> Explanation {
        self.classify(name, core)
    }

    fn why(&self, core: &[&CallOf<Self>], first: usize, second: usize) -> Option<String> {
        self.explain_order(core, first, second)
    }
}

impl<'h> Append<'h> {
    pub fn new(history: &'h History, _: &Settings) -> Result<Self, CheckError> {
        let (values, append) = (&history.values, history.function("append").unwrap_or(u8::MAX));
        let (mut elements, mut lists) = (Elements::default(), Lists::new());
        let (mut appended, mut shown) = (FxHashMap::default(), FxHashMap::default());
        for operation in &history.operations {
            if operation.f == append {
                appended.insert(operation.input, elements.intern(values, operation.input));
            } else if operation.outcome == Outcome::Ok
                && !shown.contains_key(&operation.output)
                && let Some(text) = array_text(values, operation.output)
            {
                shown.insert(operation.output, lists.insert(operation.key, text, &mut elements));
            }
        }
        Ok(Append {
            history,
            append,
            elements,
            lists,
            appended,
            shown,
        })
    }
}

impl<'h> Object<'h> for Append<'h> {
    const ALGORITHM: &'static str = "append list, one scan";

    fn visibility(&self, calls: &[CallOf<Self>]) -> Option<Visibility<'_, Self>> {
        let appends = counts(calls.iter().filter_map(element_of));
        let lengths = guaranteed_sizes(calls, |call| element_of(call).map(|_| 1));
        Some(Box::new(move |update, observer| {
            let (element, list) = (element_of(update)?, list_of(observer)?);
            // Only the length shows that one of several equal elements is missing.
            let is_unique = appends[&element] == 1;
            let is_long_enough =
                is_unique || u128::from(self.lists.length(list)) >= lengths[&update.complete];
            Some(Effect::new(
                is_long_enough && self.lists.contains(list, element),
                is_unique,
            ))
        }))
    }

    fn parse(&self, operation: &Operation) -> Result<ParsedCall<Self>, &'static str> {
        let input = if operation.f == self.append {
            Op::Append(self.appended[&operation.input])
        } else {
            Op::Read
        };
        Ok(match (operation.outcome, input) {
            (Outcome::Ok, Op::Read) => {
                let list = self.shown.get(&operation.output).ok_or(NO_LIST)?;
                Some((input, Some(Response::List(*list))))
            }
            (Outcome::Ok, _) => Some((input, Some(Response::Done))),
            (Outcome::Info, _) => Some((input, None)),
            (Outcome::Fail, _) => None,
        })
    }

    fn element_summary(&self, diagnoses: &mut Diagnoses) -> Option<ElementSummary> {
        let mut tally = Tally::new(self.history);
        for (operation, number) in self.history.operations.iter().zip(0u32..) {
            if operation.f == self.append {
                tally.add(number, Observation::Add(self.appended[&operation.input]));
            } else if operation.outcome == Outcome::Ok {
                tally.add(number, Observation::Read(self.shown[&operation.output]));
            }
        }
        let name = |element| self.elements.show(element);
        Some(tally.finish(name, |list| self.lists.elements(list), diagnoses))
    }
}

#[cfg(test)]
mod tests;
