//! Results that contain the decision among other things: `CHOSEN 7`, `[3, "a"]` or `{"ballot": 3, "value": "a"}`.
//!
//! Only a function that never returns a bare proposed value can have such results. A damaged value among good ones
//! therefore stays a violation.

use super::{Stated, proposals};
use crate::error::printable;
use crate::fields::decree::{self, Purpose};
use crate::fields::vocabulary::{self, Role};
use crate::fields::words::Word;
use crate::functions::PROPOSE;
use crate::syntax::{csv, json};
use crate::text::visible;
use crate::{History, Operation, Outcome, ReadError, Value};
use indexmap::IndexMap;
use rustc_hash::FxHashMap;

/// A longer result is a message or data.
const BYTES_MAX: usize = 1000;
const PARTS_MAX: usize = 4;

/// The proposed values.
struct Proposed {
    /// The JSON of each value, by its text.
    by_text: FxHashMap<String, String>,
    are_numbers: bool,
}

/// The parts of a result that may be the decision, as JSON.
struct Parts {
    first: String,
    last: String,
}

/// Replaces such results by their decisions, and returns a remark for each function that has them.
///
/// # Errors
/// When two parts of the results may be the decision.
pub fn unwrap(
    history: &mut History,
    stated: Stated,
    is_valid: &dyn Fn(&History) -> bool,
) -> Result<Vec<String>, ReadError> {
    let values = proposals::proposed_values(history);
    let jsons = values.iter().map(|it| history.values.json(*it));
    let proposed = Proposed {
        by_text: jsons
            .map(|it| (json::text(&it).into_owned(), it.into_owned()))
            .collect(),
        are_numbers: values.iter().all(|it| it.as_integer().is_some()),
    };
    let mut remarks = Vec::new();
    for f in 0..history.functions.len() as u8 {
        let has_result = |it: &&Operation| it.f == f && it.outcome == Outcome::Ok;
        let results = || history.operations.iter().filter(has_result);
        if results().any(|it| values.contains(&it.output)) {
            continue;
        }
        let parts = |it: &Operation| Some((it.output, proposed.parts(&history.values.json(it.output))?));
        let wrapped: IndexMap<Value, Parts> = results().filter_map(parts).collect();
        let Some(example) = results().find(|it| wrapped.contains_key(&it.output)).copied() else {
            continue;
        };
        let shown = visible(&history.values.json(example.output), 60);
        let names_decision = wrapped
            .keys()
            .any(|it| decree::mentions_decision(&history.values.json(*it)));
        if !names_decision
            && !wrapped
                .values()
                .any(|it| proposed.has(&it.first) || proposed.has(&it.last))
        {
            continue;
        }
        if wrapped.values().all(|it| proposed.has(&it.first))
            && wrapped.values().any(|it| it.first != it.last)
        {
            let problem = format!(
                "several parts of a result such as {shown} may be the decision; record only the value"
            );
            return Err(ReadError::at(example.complete as usize + 1, problem));
        }
        let recorded = history.operations.clone();
        for operation in history.operations.iter_mut().filter(|it| has_result(&&**it)) {
            if let Some(parts) = wrapped.get(&operation.output) {
                operation.output = history.values.parse(&parts.last).unwrap_or(operation.output);
            }
        }
        // `OK 7` may only repeat the argument.
        let is_proposal = history.function_name(&example) == PROPOSE;
        let repeats =
            || proposals::completed(history).all(|it| it.output == it.input || !values.contains(&it.output));
        let is_text = shown.starts_with('"') && !shown.contains(['(', '[']);
        if is_proposal
            && is_text
            && !names_decision
            && !stated.has_proposal_meaning
            && repeats()
            && !is_valid(history)
        {
            history.operations = recorded;
            continue;
        }
        remarks.push(format!(
            "A result of `{}` such as {shown} counts as the value {}.",
            printable(history.function_name(&example)),
            visible(&wrapped[&example.output].last, 60)
        ));
    }
    Ok(remarks)
}

impl Proposed {
    fn has(&self, json: &str) -> bool {
        self.by_text.contains_key(&*json::text(json))
    }

    /// `None` for a plain result, and for a result that reports a failure.
    fn parts(&self, result: &str) -> Option<Parts> {
        let parts = match result.as_bytes().first().filter(|_| result.len() <= BYTES_MAX)? {
            b'"' => self.parts_of_text(&json::text(result))?,
            b'[' => json::elements(result).into_iter().map(str::to_owned).collect(),
            b'{' => return self.parts_of_object(result),
            _ => return None,
        };
        if !(2..=PARTS_MAX).contains(&parts.len()) && !result.starts_with('"') {
            return None;
        }
        let word = |part: &String| Word::of_text(&json::text(part)).filter(|_| !self.has(part));
        if parts.iter().filter_map(word).any(Word::is_failure) {
            return None;
        }
        let may_be_value = |part: &&String| match word(part) {
            _ if self.has(part) => true,
            Some(word) => word == Word::Absent,
            None => part.parse::<f64>().is_ok() == self.are_numbers && !decree::is_filler(&json::text(part)),
        };
        let mut data = Vec::from_iter(parts.iter().filter(may_be_value));
        // A ballot may equal a proposed number, but other texts rarely equal a proposed text.
        if !self.are_numbers && data.iter().any(|part| self.has(part)) {
            data.retain(|part| self.has(part));
        }
        Some(Parts {
            first: (*data.first()?).clone(),
            last: (*data.last()?).clone(),
        })
    }

    fn parts_of_object(&self, result: &str) -> Option<Parts> {
        let members = json::members(result)?;
        let is_value = |(name, content): &&json::Member<'_>| {
            let is_decision = decree::side(name) == Some(Role::Output) && !decree::is_flag(content, None);
            is_decision || vocabulary::guess(name) == Some(Role::Value)
        };
        let is_failure = |(_, content): &json::Member<'_>| {
            !self.has(content) && Word::of_text(&json::text(content)).is_some_and(Word::is_failure)
        };
        match Vec::from_iter(members.iter().filter(is_value))[..] {
            [(_, value)] if !members.iter().any(is_failure) => Some(Parts {
                first: (*value).to_owned(),
                last: (*value).to_owned(),
            }),
            _ => None,
        }
    }

    /// The words of a text, without labelled numbers such as `ballot=3`. `None` unless the text has the marks of a response.
    fn parts_of_text(&self, text: &str) -> Option<Vec<String>> {
        let is_separator = |it: char| it.is_whitespace() || ",;:=()[]<>'\"".contains(it);
        let mut parts = Vec::new();
        let (mut rest, mut is_response) = (text.trim_matches(is_separator), false);
        let mut is_labelled = false;
        while !rest.is_empty() {
            // A proposed value may have several words.
            let (word, after) = match rest.split_once(is_separator) {
                Some(split) if !self.by_text.contains_key(rest) => split,
                _ => (rest, ""),
            };
            let known = self.by_text.get(word);
            let is_number = word.parse::<f64>().is_ok();
            let is_label = known.is_none() && !is_number && Purpose::of(word) != Purpose::Unknown;
            is_response |= is_label
                || is_number && (!self.are_numbers || text.starts_with(['(', '[']))
                || known.is_none() && (decree::is_filler(word) || Word::of_text(word).is_some());
            if !(is_label || is_labelled && is_number) {
                parts.push(known.cloned().unwrap_or_else(|| csv::to_json(word).into_owned()));
            }
            (rest, is_labelled) = (after.trim_start_matches(is_separator), is_label);
        }
        let is_plain = !text.trim().contains(is_separator) || Word::of_text(text) == Some(Word::Absent);
        (is_response && !is_plain).then_some(parts)
    }
}
