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
use crate::objects::object::{Object, ParsedCall};
use crate::objects::tally::{Observation, Tally};
use crate::proof::explain::Explanation;
use crate::search::slots::{Entry, Line, Role, scan};
use crate::verdict::elements::ElementSummary;
use crate::{Budget, CallOf, CheckError, SearchResult, SequentialSpec, Settings};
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
    /// Pairs of a key and a list that some read returned, including all prefixes; and pairs of a key and an
    /// element of those lists.
    seen: FxHashSet<(u32, u32)>,
    seen_elements: FxHashSet<(u32, u32)>,
    /// Pairs of a key and an element that has a failed append.
    failed: FxHashSet<(u32, u32)>,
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

type AppendCall<'h> = CallOf<Append<'h>>;

/// The list that a read returned.
fn list_of(call: &AppendCall<'_>) -> Option<u32> {
    match call.output {
        Some(Response::List(list)) => Some(list),
        _ => None,
    }
}

/// The element that a call appends.
fn element_of(call: &AppendCall<'_>) -> Option<u32> {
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
        let (mut entries, mut indices) = (Vec::new(), Vec::new());
        for (call, index) in calls.iter().zip(0u32..) {
            let role = match (call.input, call.output) {
                (Op::Append(element), _) => Role::Step(element),
                (Op::Read, Some(Response::List(list))) => Role::See(self.lists.length(list)),
                _ => continue,
            };
            indices.push(index);
            entries.push(Entry {
                role,
                invoke: call.invoke,
                complete: call.complete,
            });
        }
        let longest_list = self.lists.elements(longest_list);
        match scan(&entries, Line::Listed(&longest_list)) {
            Ok(order) => SearchResult::Legal {
                order: order.into_iter().map(|entry| indices[entry as usize]).collect(),
            },
            Err(broken) => {
                let index = |entry: u32| indices[entry as usize];
                let mut suspects = vec![index(broken.call), longest];
                suspects.extend(broken.by.map(index));
                let distinct: FxHashSet<&u32> = longest_list.iter().collect();
                if distinct.len() < longest_list.len() {
                    // An element repeats, so it matters which append filled which slot.
                    let begun = |index: &u32| calls[*index as usize].invoke <= broken.event;
                    suspects.extend((0..calls.len() as u32).filter(begun));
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
        let mut append = Append {
            history,
            append: history.function("append").unwrap_or(u8::MAX),
            elements: Elements::default(),
            lists: Lists::new(),
            appended: FxHashMap::default(),
            shown: FxHashMap::default(),
            seen: FxHashSet::default(),
            seen_elements: FxHashSet::default(),
            failed: FxHashSet::default(),
        };
        for operation in &history.operations {
            append.record(operation);
        }
        Ok(append)
    }
}

impl<'h> Object<'h> for Append<'h> {
    const ALGORITHM: &'static str = "append list, one scan";

    fn parse(&self, operation: &Operation) -> Result<ParsedCall<Self>, &'static str> {
        let input = match operation.f == self.append {
            true => Op::Append(self.appended[&operation.input]),
            false => Op::Read,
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

    fn element_summary(&self) -> Option<ElementSummary> {
        let mut tally = Tally::new(self.history);
        for (operation, number) in self.history.operations.iter().zip(0u32..) {
            if operation.f == self.append {
                tally.add(number, Observation::Add(self.appended[&operation.input]));
            } else if operation.outcome == Outcome::Ok {
                tally.add(number, Observation::Read(self.shown[&operation.output]));
            }
        }
        let name = |element| self.elements.show(element);
        Some(tally.finish(name, |list| self.lists.elements(list)))
    }
}

impl<'h> Append<'h> {
    /// Records the argument of an append or the result of a read. Ignores responses that are not lists.
    fn record(&mut self, operation: &'h Operation) {
        let history = self.history;
        let values = &history.values;
        if operation.f == self.append {
            let element = self.elements.intern(values, operation.input);
            self.appended.insert(operation.input, element);
            if operation.outcome == Outcome::Fail {
                self.failed.insert((operation.key, element));
            }
        } else if operation.outcome == Outcome::Ok {
            let list = match self.shown.get(&operation.output) {
                Some(known) => *known,
                None => {
                    let Some(text) = array_text(values, operation.output) else {
                        return;
                    };
                    let list = self.lists.insert(operation.key, text, &mut self.elements);
                    self.shown.insert(operation.output, list);
                    list
                }
            };
            for prefix in self.lists.prefixes(list) {
                if !self.seen.insert((operation.key, prefix)) {
                    break;
                }
                if let Some((element, _)) = self.lists.split_last(prefix) {
                    self.seen_elements.insert((operation.key, element));
                }
            }
        }
    }
}

#[cfg(test)]
mod random;
#[cfg(test)]
mod tests;
