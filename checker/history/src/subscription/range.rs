//! Subscriptions to several keys: those with a prefix, or those in a range.

use crate::{Value, Values};
use serde::{Deserialize, Serialize};

/// The keys of a subscription that covers more than one key, but not all.
///
/// [`Subscription::key`](super::Subscription::key) holds the JSON form, such as `{"key-prefix":"jobs/"}`.
/// Exports and redaction therefore treat a range like any other key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeyRange {
    /// The keys whose text begins with the text of this bound.
    #[serde(rename = "key-prefix")]
    Prefix(KeyBound),
    /// The keys from the first bound up to, but excluding, the second. `None` means no upper limit.
    #[serde(rename = "key-range")]
    Between(KeyBound, Option<KeyBound>),
}

/// A key that has an order: integers by size, strings by their bytes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(untagged)]
pub enum KeyBound {
    /// An integer key.
    Integer(i64),
    /// A string key.
    Text(String),
}

impl KeyRange {
    /// The range that the key of a subscription stands for; `None` for a single key.
    pub fn from_key(values: &Values, key: Value) -> Option<KeyRange> {
        let json = values.json(key);
        json.starts_with('{').then(|| serde_json::from_str(&json).ok())?
    }

    pub(crate) fn to_key(&self, values: &mut Values) -> Value {
        values.intern(&serde_json::to_value(self).expect("strings and integers are valid JSON"))
    }
}

impl KeyBound {
    /// Converts a key; `None` if it is neither an integer nor a string.
    pub fn from_key(values: &Values, key: Value) -> Option<KeyBound> {
        serde_json::from_str(&values.json(key)).ok()
    }

    /// Whether both keys are integers, or both are strings.
    pub fn is_comparable_to(&self, other: &KeyBound) -> bool {
        std::mem::discriminant(self) == std::mem::discriminant(other)
    }

    /// The content of a string, or the digits of an integer.
    pub fn text(&self) -> String {
        match self {
            KeyBound::Integer(number) => number.to_string(),
            KeyBound::Text(text) => text.clone(),
        }
    }
}
