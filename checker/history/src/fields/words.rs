//! What a result of a decree's operation says, if it is no proposed value.

use crate::fields::outcomes::{Failure, is_applied, is_listed, is_success_word};
use crate::fields::vocabulary::{normalized, words};
use serde_json::Value as Json;

const ABSENT: &str = "none null nil na empty nothing undecided undefined unset unchosen bottom missing absent \
                      novalue nodecision notfound notset notdecided notchosen";
const WON: &str = "yes true won win winner chosen accepted decided";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Word {
    /// A placeholder for no value, such as null, `""` or `"-"`.
    Absent,
    /// A plain acknowledgement, such as `"OK"`.
    Acknowledged,
    /// An acknowledgement that suggests a victory, such as `true` or `"chosen"`.
    Won,
    Refused,
    /// An error, after which the operation may still take effect.
    Unknown,
}

impl Word {
    /// `None` if the result looks like data. A number may always be data.
    pub fn of(result: &Json) -> Option<Word> {
        match result {
            Json::Null => Some(Word::Absent),
            Json::Bool(true) => Some(Word::Won),
            Json::Bool(false) => Some(Word::Refused),
            Json::String(text) => Word::of_text(text),
            Json::Array(elements) => elements.is_empty().then_some(Word::Absent),
            Json::Object(members) if members.is_empty() => Some(Word::Absent),
            Json::Object(members) => match (is_applied(result), members.iter().next()) {
                (Some(true), _) => Some(Word::Acknowledged),
                (Some(false), _) => Some(Word::Refused),
                (None, Some((name, _))) if members.len() == 1 => {
                    Word::of_text(name).filter(|word| *word == Word::Unknown)
                }
                (None, _) => None,
            },
            Json::Number(_) => None,
        }
    }

    /// Whether the operation has, or may have, failed.
    pub fn is_failure(self) -> bool {
        matches!(self, Word::Refused | Word::Unknown)
    }

    pub fn of_text(text: &str) -> Option<Word> {
        let words = words(text);
        let failures = Vec::from_iter(words.iter().filter_map(|word| Failure::of_word(word)));
        if words.is_empty() || text.is_ascii() && is_listed(ABSENT, &normalized(text)) {
            Some(Word::Absent)
        } else if failures.iter().any(|it| *it != Failure::Refusal) {
            Some(Word::Unknown)
        } else if !failures.is_empty() {
            Some(Word::Refused)
        } else if is_listed(WON, &words.join(" ")) {
            Some(Word::Won)
        } else {
            // A longer text, such as "OK 7", may contain the decision.
            is_success_word(text.trim()).then_some(Word::Acknowledged)
        }
    }
}

/// Whether a text has a word for success among other words, as in "CHOSEN 7".
pub fn mentions_success(text: &str) -> bool {
    words(text)
        .iter()
        .any(|word| Word::of_text(word).is_some_and(|it| it != Word::Absent))
}
