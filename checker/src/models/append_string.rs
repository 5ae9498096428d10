//! A string per key with `get`, `put` and `append`, initially empty.
//!
//! A get returns the whole string, which reveals its history. If all appended strings are distinct and a text
//! has only one decomposition, the text identifies the last put and the order of the appends since. The
//! string can then be checked as a register: an append that some get returned is a compare-and-set, and any
//! other append is a write that is never read. The register's [`zones`](super::register::zones) algorithm
//! decides that case, and the general search decides all others.
//!
//! `get-and-put` and `get-and-append` also atomically return the text before the update.
//!
//! Read next: [`decomposition`] for how texts are decomposed, `explain` for the explanations.

mod decomposition;
pub(crate) mod definition;
mod explain;

use crate::model::responses;
use crate::objects::indices::positions;
use crate::objects::object::{Object, ParsedCall};
use crate::objects::stop;
use crate::objects::visibility::Visibility;
use crate::proof::format::{plain, plain_beside};
use crate::{Budget, CallOf, CheckError, Explanation, SearchResult, SequentialSpec, Settings, search};
use history::functions::{self, Returns};
use history::{History, Operation, Outcome, Value};
use rustc_hash::{FxHashMap, FxHashSet};
use std::ops::Range;
use std::sync::Arc;

#[derive(Debug)]
pub struct AppendString<'h> {
    history: &'h History,
    /// The decoded string of each JSON value.
    texts: FxHashMap<Value, Arc<str>>,
    /// All texts that gets returned, sorted.
    seen: Vec<Arc<str>>,
    /// Whether each function returns a text, by function number.
    returns_text: Vec<bool>,
    /// Whether puts return the previous text.
    puts_get: bool,
    /// Whether appends return the previous text.
    appends_get: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    Get,
    Put(Arc<str>),
    Append(Arc<str>),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Response {
    Text(Arc<str>),
    /// The update took effect.
    Done,
}

/// The state of the string. Texts that no get can observe are collapsed into one state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Text {
    /// The first `length` bytes of the seen texts in this range, which has all texts with that prefix. Only the empty text
    /// may have an empty range. An append then takes no time for the bytes before it.
    Known { seen: Range<usize>, length: usize },
    /// A text that is not a prefix of any text that a get returned.
    Unseen,
}

impl AppendString<'_> {
    fn appended(&self, state: &Text, more: &str) -> Text {
        let Text::Known { seen, length } = state else {
            return Text::Unseen;
        };
        let (texts, more) = (&self.seen[seen.clone()], more.as_bytes());
        let before = texts.partition_point(|text| &text.as_bytes()[*length..] < more);
        let count = texts[before..].partition_point(|text| text.as_bytes()[*length..].starts_with(more));
        if count == 0 && !more.is_empty() {
            return Text::Unseen;
        }
        Text::Known {
            seen: seen.start + before..seen.start + before + count,
            length: length + more.len(),
        }
    }

    fn text(&self, state: &Text) -> Option<&str> {
        match state {
            Text::Known { seen, length } => {
                Some(self.seen.get(seen.start).map_or("", |text| &text[..*length]))
            }
            Text::Unseen => None,
        }
    }
}

impl SequentialSpec for AppendString<'_> {
    type Input = Op;
    type Output = Response;
    type State = Text;

    fn initial(&self) -> Text {
        Text::Known {
            seen: 0..self.seen.len(),
            length: 0,
        }
    }

    fn step(&self, state: &Text, input: &Op, output: Option<&Response>) -> Option<Text> {
        let fits = match output {
            Some(Response::Text(returned)) => self.text(state) == Some(&**returned),
            Some(Response::Done) => *input != Op::Get,
            None => true,
        };
        fits.then(|| match input {
            Op::Put(text) => self.appended(&self.initial(), text),
            Op::Append(more) => self.appended(state, more),
            Op::Get => state.clone(),
        })
    }

    fn is_pure(&self, input: &Op, _: Option<&Response>) -> bool {
        *input == Op::Get
    }

    fn answer(&self, state: &Text, input: &Op) -> Option<Response> {
        match input {
            Op::Put(_) if !self.puts_get => Some(Response::Done),
            Op::Append(_) if !self.appends_get => Some(Response::Done),
            _ => self.text(state).map(|text| Response::Text(text.into())),
        }
    }

    fn state_bytes(&self, _: &Text) -> usize {
        size_of::<Text>()
    }

    fn search(&self, calls: &[CallOf<Self>], budget: &Budget) -> SearchResult {
        self.decide(calls, budget).1
    }

    /// An append is relevant only if a text of the core contains its string, and a put only if such a text
    /// starts with it.
    fn relevant(&self, core: &[&CallOf<Self>], free: &[&CallOf<Self>]) -> Vec<usize> {
        let texts: FxHashSet<&str> = core.iter().filter_map(|call| text_got(call)).collect();
        // One pass for each short length is faster than a search for each of thousands of appends.
        const SHORT: std::ops::RangeInclusive<usize> = 1..=32;
        let appended = free.iter().filter_map(|call| match &call.input {
            Op::Append(more) if SHORT.contains(&more.len()) => Some(more.as_bytes()),
            Op::Get | Op::Put(_) | Op::Append(_) => None,
        });
        let mut missing = FxHashSet::from_iter(appended);
        for length in FxHashSet::from_iter(missing.iter().map(|more| more.len())) {
            for piece in texts.iter().flat_map(|text| text.as_bytes().windows(length)) {
                missing.remove(piece);
            }
        }
        positions(free, |call| match &call.input {
            Op::Get => false,
            Op::Put(start) => texts.iter().any(|text| text.starts_with(&**start)),
            Op::Append(more) if SHORT.contains(&more.len()) => !missing.contains(more.as_bytes()),
            Op::Append(more) => texts.iter().any(|text| text.contains(&**more)),
        })
    }

    fn around(&self, core: &[&CallOf<Self>], free: Vec<CallOf<Self>>) -> Vec<CallOf<Self>> {
        let relevant = self.relevant(core, &Vec::from_iter(&free));
        let free = Vec::from_iter(relevant.into_iter().map(|index| free[index].clone()));
        decomposition::merge_appends(core, &free).unwrap_or(free)
    }

    fn show_input(&self, input: &Op) -> String {
        match input {
            Op::Get => "get".to_owned(),
            Op::Put(text) => format!("put(\"{}\")", plain(text)),
            Op::Append(more) => format!("append(\"{}\")", plain(more)),
        }
    }

    fn show_state(&self, state: &Text) -> Option<String> {
        Some(match self.text(state) {
            Some(text) => format!("\"{}\"", plain(text)),
            None => "a text that no get returned".to_owned(),
        })
    }

    fn show_output(&self, output: &Response) -> String {
        match output {
            Response::Text(text) => format!("\"{}\"", plain(text)),
            Response::Done => "ok".to_owned(),
        }
    }

    fn show_output_beside(&self, output: &Response, other: &Response) -> String {
        match (output, other) {
            (Response::Text(text), Response::Text(other)) => {
                format!("\"{}\"", plain_beside(text, [&**other]))
            }
            _ => self.show_output(output),
        }
    }

    fn tell(&self, name: &str, core: &[&CallOf<Self>]) -> Explanation {
        if core.iter().any(|call| is_update_with_text(call)) {
            Explanation::general(name, core.len())
        } else {
            explain::explain(self, name, core)
        }
    }
}

fn is_update_with_text(call: &CallOf<AppendString>) -> bool {
    call.input != Op::Get && text_got(call).is_some()
}

fn text_got<'a>(call: &'a CallOf<AppendString>) -> Option<&'a str> {
    match &call.output {
        Some(Response::Text(text)) => Some(text),
        Some(Response::Done) | None => None,
    }
}

impl<'h> AppendString<'h> {
    pub fn new(history: &'h History, _: &Settings) -> Result<Self, CheckError> {
        let mut texts = FxHashMap::from_iter([(Value::NULL, Arc::from(""))]);
        for operation in &history.operations {
            for value in [operation.input, operation.output] {
                if let std::collections::hash_map::Entry::Vacant(entry) = texts.entry(value)
                    && let Ok(text) = serde_json::from_str::<String>(&history.values.json(value))
                {
                    entry.insert(text.into());
                }
            }
        }
        let returns_text = |f: &String| functions::returns(f) != Returns::Nothing;
        let returns_text: Vec<bool> = history.functions.iter().map(returns_text).collect();
        let is_get = |it: &&Operation| it.outcome == Outcome::Ok && returns_text[usize::from(it.f)];
        let gets = history.operations.iter().filter(is_get);
        let mut seen: Vec<Arc<str>> = gets
            .filter_map(|operation| texts.get(&operation.output).cloned())
            .collect();
        seen.sort_unstable();
        seen.dedup();
        Ok(AppendString {
            history,
            texts,
            seen,
            returns_text,
            puts_get: history.function("get-and-put").is_some(),
            appends_get: history.function("get-and-append").is_some(),
        })
    }
}

impl<'h> Object<'h> for AppendString<'h> {
    fn visibility(&self, calls: &[CallOf<Self>]) -> Option<Visibility<'_, Self>> {
        Some(explain::visibility(calls))
    }

    fn parse(&self, operation: &Operation) -> Result<ParsedCall<Self>, &'static str> {
        let text = |value| self.texts.get(&value).cloned();
        let argument = || text(operation.input).ok_or("the argument of put and append must be a string");
        let input = match self.history.function_name(operation) {
            "put" | "get-and-put" => Op::Put(argument()?),
            "append" | "get-and-append" => Op::Append(argument()?),
            _ => Op::Get,
        };
        let returns_text = self.returns_text[usize::from(operation.f)];
        Ok(match (operation.outcome, returns_text) {
            (Outcome::Fail, _) => None,
            (Outcome::Info, _) => Some((input, None)),
            (Outcome::Ok, true) => {
                let returned = text(operation.output).ok_or("the response to a get must be a string")?;
                Some((input, Some(Response::Text(returned))))
            }
            (Outcome::Ok, _) => Some((input, Some(Response::Done))),
        })
    }

    /// Functions with a result get a more specific error from `parse`.
    fn contradiction(history: &History, operation: &Operation) -> Option<&'static str> {
        let has_result = || functions::returns(history.function_name(operation)) != Returns::Nothing;
        responses::contradiction(history, operation).filter(|_| !has_result())
    }

    fn decide(&self, calls: &[CallOf<Self>], budget: &Budget) -> (&'static str, SearchResult) {
        if calls.iter().any(is_update_with_text) {
            return search::decide(self, calls, budget);
        }
        match stop::result(decomposition::decide(calls, budget)) {
            Ok(Some(result)) => ("zones", result),
            // The search reaches the same limit, and reports its progress.
            Ok(None) | Err(_) => search::decide(self, calls, budget),
        }
    }
}

#[cfg(test)]
mod tests;
