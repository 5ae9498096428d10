//! Lossless parsing of JSON from a system under test.
//!
//! `serde_json` rounds integers beyond 64 bits, so two different IDs could become equal. This module keeps
//! them exact, as strings. `serde_json` also takes the last of several duplicate keys, while other parsers
//! take the first. This module makes the choice explicit: [`parse`] rejects an object with conflicting
//! duplicates, and a [`Reader`] shows whether the choice matters.

use serde::Deserialize;
use serde::de::{Deserializer, Error, MapAccess, Visitor};
use serde_json::map::Entry;
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use std::cell::RefCell;
use std::fmt;

/// Maximum nesting depth, the same as in `serde_json`.
const DEPTH_MAX: usize = 128;
/// 2^53. Above this magnitude, an `f64` cannot represent every integer.
const EXACT_MAX: f64 = 9_007_199_254_740_992.0;

/// Why JSON text cannot be parsed.
#[derive(Debug, thiserror::Error)]
pub enum JsonError {
    /// The text is not JSON.
    #[error("{0}")]
    Invalid(#[from] serde_json::Error),
    /// An object has this key twice, with different values.
    #[error("the key {0:?} occurs twice, with different values")]
    Repeated(String),
}

/// Parses JSON text.
///
/// # Errors
/// If the text is not JSON, or has duplicate keys with different values.
pub fn parse(text: &str) -> Result<Value, JsonError> {
    let reader = Reader::default();
    let value = reader.parse(text)?;
    match reader.repeated() {
        None => Ok(value),
        Some(name) => Err(JsonError::Repeated(name)),
    }
}

/// Parses the JSON in one response, and records conflicting duplicate keys. By default, the last duplicate
/// wins.
#[derive(Debug, Default)]
pub struct Reader {
    takes_first: bool,
    repeated: RefCell<Option<String>>,
}

impl Reader {
    /// A reader that keeps the first of several duplicate keys.
    pub fn of_first() -> Reader {
        Reader {
            takes_first: true,
            ..Reader::default()
        }
    }

    /// Parses `text`. Returns `None` if it is not JSON.
    pub fn read(&self, text: &str) -> Option<Value> {
        self.parse(text).ok()
    }

    /// Parses `text`. Returns it as a string value if it is not JSON.
    pub fn read_or_text(&self, text: &str) -> Value {
        self.read(text).unwrap_or_else(|| Value::from(text))
    }

    /// The first key that occurred twice in an object with different values, if any.
    pub fn repeated(&self) -> Option<String> {
        self.repeated.borrow().clone()
    }

    fn parse(&self, text: &str) -> Result<Value, serde_json::Error> {
        self.value(serde_json::from_str(text)?, 0)
    }

    fn value(&self, raw: &RawValue, depth: usize) -> Result<Value, serde_json::Error> {
        if depth > DEPTH_MAX {
            return Err(serde_json::Error::custom("nested too deeply"));
        }
        let text = raw.get();
        match text.as_bytes().first() {
            Some(b'[') => {
                let elements: Vec<&RawValue> = serde_json::from_str(text)?;
                elements
                    .into_iter()
                    .map(|element| self.value(element, depth + 1))
                    .collect()
            }
            Some(b'{') => {
                let Members(members) = serde_json::from_str(text)?;
                let mut object = Map::new();
                for (name, member) in members {
                    let value = self.value(member, depth + 1)?;
                    match object.entry(name) {
                        Entry::Vacant(entry) => {
                            entry.insert(value);
                        }
                        Entry::Occupied(mut entry) if *entry.get() != value => {
                            self.repeated
                                .borrow_mut()
                                .get_or_insert_with(|| entry.key().clone());
                            if !self.takes_first {
                                entry.insert(value);
                            }
                        }
                        Entry::Occupied(_) => {}
                    }
                }
                Ok(Value::Object(object))
            }
            Some(b'-' | b'0'..=b'9') => Ok(number(text)),
            _ => serde_json::from_str(text),
        }
    }
}

/// Parses a number, or keeps it as a string if `serde_json` might round it to a different integer.
fn number(text: &str) -> Value {
    match serde_json::from_str::<Value>(text) {
        Ok(number) if !number.is_f64() || number.as_f64().is_some_and(|number| number.abs() < EXACT_MAX) => {
            number
        }
        _ => Value::from(text),
    }
}

/// The members of an object, in order and including duplicates.
struct Members<'a>(Vec<(String, &'a RawValue)>);

impl<'de> Deserialize<'de> for Members<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct MembersVisitor;
        impl<'de> Visitor<'de> for MembersVisitor {
            type Value = Members<'de>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Members<'de>, A::Error> {
                let mut members = Vec::new();
                while let Some(member) = map.next_entry()? {
                    members.push(member);
                }
                Ok(Members(members))
            }
        }
        deserializer.deserialize_map(MembersVisitor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;
    use serde_json::json;

    #[test]
    fn integers_beyond_64_bits_stay_exact() {
        for text in [
            "36893488147419103233",
            "-36893488147419103233",
            "36893488147419103233.0",
            "1e400",
        ] {
            assert_eq!(parse(text).unwrap(), json!(text));
        }
        for (text, value) in [
            ("18446744073709551615", json!(u64::MAX)),
            ("-9223372036854775808", json!(i64::MIN)),
            ("7.0", json!(7.0)),
            ("-0", json!(-0.0)),
            ("0.1", json!(0.1)),
        ] {
            assert_eq!(parse(text).unwrap(), value);
        }
        assert_eq!(
            parse("[36893488147419103233, 1]").unwrap(),
            json!(["36893488147419103233", 1])
        );
    }

    #[test]
    fn conflicting_duplicate_keys_are_ambiguous() {
        let text = r#"{"a": {"b": 1, "b": 2}, "c": 3, "c": 3.0}"#;
        let error = parse(text).unwrap_err();
        assert_eq!(
            error.to_string(),
            "the key \"b\" occurs twice, with different values"
        );
        let (last, first) = (Reader::default(), Reader::of_first());
        assert_eq!(last.read(text).unwrap()["a"], json!({"b": 2}));
        assert_eq!(first.read(text).unwrap()["a"], json!({"b": 1}));
        assert_eq!(parse(r#"{"a": [1], "a": [1]}"#).unwrap(), json!({"a": [1]}));
    }

    #[test]
    fn non_json_text_is_rejected() {
        let deep = format!("{}{}", "[".repeat(100_000), "]".repeat(100_000));
        for text in ["", "busy", "{\"a\":}", "1 2", deep.as_str()] {
            assert!(matches!(parse(text), Err(JsonError::Invalid(_))));
        }
        assert_eq!(Reader::default().read_or_text("busy"), json!("busy"));
    }

    fn any_json() -> impl Strategy<Value = Value> {
        let leaf = prop_oneof![
            Just(Value::Null),
            any::<bool>().prop_map(Value::from),
            any::<i64>().prop_map(Value::from),
            (-1e9..1e9).prop_map(Value::from),
            ".{0,5}".prop_map(Value::from),
        ];
        leaf.prop_recursive(4, 30, 5, |inner| {
            prop_oneof![
                proptest::collection::vec(inner.clone(), 0..5).prop_map(Value::from),
                proptest::collection::btree_map(".{0,3}", inner, 0..5)
                    .prop_map(|members| Value::Object(members.into_iter().collect())),
            ]
        })
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn everything_else_is_read_as_by_serde_json(value in any_json()) {
            prop_assert_eq!(parse(&value.to_string()).unwrap(), value);
        }
    }
}
