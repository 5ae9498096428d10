//! Splits JSON objects and arrays into their parts. The parts stay JSON text, so numbers of any size are exact.

pub mod splitter;

use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;
use std::borrow::Cow;

/// The name or path of a field, and its content.
pub type Member<'a> = (Cow<'a, str>, &'a str);

/// The fields of an object, in their order.
pub type Members<'a> = Vec<Member<'a>>;

/// Parses a JSON text; `None` if it has another type.
pub fn parse<'a, T: Deserialize<'a>>(json: &'a str) -> Option<T> {
    serde_json::from_str(json).ok()
}

/// The content of a string; `None` for other values.
pub fn string(json: &str) -> Option<Cow<'_, str>> {
    let inner = json.strip_prefix('"')?.strip_suffix('"')?;
    if inner.contains('\\') {
        return parse(json).map(Cow::Owned);
    }
    Some(Cow::Borrowed(inner))
}

/// The content of a string, or the JSON text of another value.
pub fn text(json: &str) -> Cow<'_, str> {
    string(json).unwrap_or(Cow::Borrowed(json))
}

/// Whether a content is null or the zero value of its type, which Go writes for unused fields.
pub fn is_zero(json: &str) -> bool {
    matches!(json, "null" | "\"\"" | "0" | "false" | "[]" | "{}")
}

/// The message of an error, without its position.
pub fn message(error: &serde_json::Error) -> String {
    let text = error.to_string();
    text.split(" at line ").next().unwrap_or(&text).to_owned()
}

/// The fields of a text that is exactly one object.
pub fn object(json: &str) -> Result<Members<'_>, serde_json::Error> {
    serde_json::from_str(json).map(|Object(members)| members)
}

/// The object at the beginning of `bytes`, and its length.
///
/// # Errors
/// When `bytes` does not begin with a JSON object.
pub fn first_object(bytes: &[u8]) -> Result<(Members<'_>, usize), serde_json::Error> {
    let mut objects = serde_json::Deserializer::from_slice(bytes).into_iter::<Object<'_>>();
    let object = objects
        .next()
        .unwrap_or_else(|| Err(serde::de::Error::custom("expected an object")))?;
    Ok((object.0, objects.byte_offset()))
}

/// `None` if `json` is not an object.
pub fn members(json: &str) -> Option<Members<'_>> {
    json.starts_with('{').then(|| object(json).ok()).flatten()
}

/// Empty if `json` is not an array.
pub fn elements(json: &str) -> Vec<&str> {
    let elements: Vec<&RawValue> = parse(json).unwrap_or_default();
    elements.into_iter().map(RawValue::get).collect()
}

struct Object<'a>(Members<'a>);

#[derive(serde::Deserialize)]
struct Name<'a>(#[serde(borrow)] Cow<'a, str>);

impl<'de> Deserialize<'de> for Object<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Object<'de>, D::Error> {
        deserializer.deserialize_map(ObjectVisitor)
    }
}

struct ObjectVisitor;

impl<'de> Visitor<'de> for ObjectVisitor {
    type Value = Object<'de>;

    fn expecting(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.write_str("an object with the fields of an event")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Object<'de>, A::Error> {
        let mut members = Vec::with_capacity(10);
        while let Some((Name(name), json)) = map.next_entry::<Name<'de>, &'de RawValue>()? {
            members.push((name, json.get()));
        }
        Ok(Object(members))
    }
}
