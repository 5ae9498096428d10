//! An id generator per key. All ids must be distinct.
//!
//! A history is legal if and only if no two `generate` calls of one key returned the same id. Their order
//! does not matter, and a call with an unknown outcome may have returned any unused id. The check takes O(n).
//!
//! A state holds only those issued ids that occur more than once in the history.

pub(crate) mod definition;

use crate::model::responses;
use crate::objects::object::{Object, ParsedCall};
use crate::objects::recorded;
use crate::proof::explain::Explanation;
use crate::proof::format::{client, gap, value};
use crate::verdict::sentence;
use crate::{Budget, CallOf, CheckError, SearchResult, SequentialSpec, Settings};
use definition::kinds;
use history::{History, Operation, Outcome, Value};
use rustc_hash::{FxHashMap, FxHashSet};

#[derive(Debug)]
pub struct UniqueIds<'h> {
    history: &'h History,
    /// The ids that were issued more than once for the same key.
    repeated: FxHashSet<Value>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Generate;

impl SequentialSpec for UniqueIds<'_> {
    type Input = Generate;
    type Output = Value;
    type State = Vec<Value>;

    fn initial(&self) -> Vec<Value> {
        Vec::new()
    }

    fn step(&self, issued: &Vec<Value>, _: &Generate, id: Option<&Value>) -> Option<Vec<Value>> {
        let mut issued = issued.clone();
        if let Some(id) = id.filter(|id| self.repeated.contains(id)) {
            let index = issued.binary_search(id).err()?;
            issued.insert(index, *id);
        }
        Some(issued)
    }

    fn is_pure(&self, _: &Generate, id: Option<&Value>) -> bool {
        id.is_none_or(|id| !self.repeated.contains(id))
    }

    fn state_bytes(&self, issued: &Vec<Value>) -> usize {
        size_of::<Vec<Value>>() + issued.capacity() * size_of::<Value>()
    }

    fn search(&self, calls: &[CallOf<Self>], _: &Budget) -> SearchResult {
        let mut issued: FxHashMap<Value, u32> = FxHashMap::default();
        let mut order = Vec::with_capacity(calls.len());
        for (call, index) in calls.iter().zip(0u32..) {
            let Some(id) = call.output else { continue };
            if self.repeated.contains(&id)
                && let Some(first) = issued.insert(id, index)
            {
                return SearchResult::Illegal {
                    suspects: vec![first, index],
                };
            }
            order.push(index);
        }
        SearchResult::Legal { order }
    }

    fn show_input(&self, _: &Generate) -> String {
        "generate".to_owned()
    }

    fn show_output(&self, id: &Value) -> String {
        value(&self.history.values, *id)
    }

    fn tell(&self, name: &str, core: &[&CallOf<Self>]) -> Explanation {
        let [first, second] = core else {
            return Explanation::general(name, core.len());
        };
        let id = first.output.map(|id| self.show_output(&id)).unwrap_or_default();
        let [earlier, later] = [first, second].map(|call| recorded::operation(self.history, call));
        let (a, b) = (client(self.history, earlier), client(self.history, later));
        let when = if earlier.precedes(later) {
            format!(" and,{} later,", gap(earlier, later))
        } else {
            " and, at the same time,".to_owned()
        };
        let sentence = format!(
            "Id {} was issued twice: to {a}{when} to {b}.",
            sentence::value(&id)
        );
        kinds::DUPLICATE.explanation(sentence, "Every id is issued only once.")
    }

    fn why(&self, _: &[&CallOf<Self>], _: usize, _: usize) -> Option<String> {
        Some("the second call returned an id that was already issued.".to_owned())
    }
}

impl<'h> UniqueIds<'h> {
    pub fn new(history: &'h History, _: &Settings) -> Result<Self, CheckError> {
        let mut issued = FxHashSet::default();
        let is_repeated = |it: &&Operation| it.outcome == Outcome::Ok && !issued.insert((it.key, it.output));
        let repeated = history.operations.iter().filter(is_repeated);
        Ok(UniqueIds {
            history,
            repeated: repeated.map(|operation| operation.output).collect(),
        })
    }
}

impl<'h> Object<'h> for UniqueIds<'h> {
    const ALGORITHM: &'static str = "unique ids, by hash";

    fn parse(&self, operation: &Operation) -> Result<ParsedCall<Self>, &'static str> {
        Ok(match operation.outcome {
            Outcome::Ok => Some((Generate, Some(operation.output))),
            Outcome::Info => Some((Generate, None)),
            Outcome::Fail => None,
        })
    }

    fn contradiction(history: &History, operation: &Operation) -> Option<&'static str> {
        const NO_ID: &str = "`ok` without an id: record the id, or `fail` if none was generated";
        let has_no_id = operation.output.is_null();
        has_no_id
            .then_some(NO_ID)
            .or_else(|| responses::contradiction(history, operation))
    }
}

#[cfg(test)]
mod tests;
