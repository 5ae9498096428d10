//! What a result of a decree's operation says, if it is no proposed value.

use crate::fields::outcomes::{is_applied, is_success_word};
use crate::fields::vocabulary::{normalized, words};
use serde_json::Value as Json;

const ABSENT: &str = "none null nil na empty nothing undecided undefined unset unchosen bottom missing absent \
                      novalue nodecision notfound notset notdecided notchosen";
const REFUSED: &str =
    "no not false rejected reject refused nack nak denied lost conflict preempted superseded";
const UNKNOWN: &str = "timeout timedout timed deadline unknown indeterminate pending error err exception fail \
                       failed failure abort aborted crash crashed down unavailable unreachable busy retry quorum \
                       noquorum majority";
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

    pub fn of_text(text: &str) -> Option<Word> {
        let is_in = |list: &str, word: &str| list.split(' ').any(|known| known == word);
        let words = words(text);
        let has = |list: &str| words.iter().any(|word| is_in(list, word));
        if words.is_empty() || text.is_ascii() && is_in(ABSENT, &normalized(text)) {
            Some(Word::Absent)
        } else if has(UNKNOWN) {
            Some(Word::Unknown)
        } else if has(REFUSED) {
            Some(Word::Refused)
        } else if is_in(WON, &words.join(" ")) {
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
