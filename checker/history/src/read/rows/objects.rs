//! Splits JSON objects and arrays into their parts, which stay JSON text.

use crate::read::fields::parse;
use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;
use std::borrow::Cow;

/// The names and contents of an object's fields, in their order.
pub type Members<'a> = Vec<(Cow<'a, str>, &'a str)>;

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
    json.starts_with('{')
        .then(|| parse::<Object<'_>>(json))
        .flatten()
        .map(|object| object.0)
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
        out.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Object<'de>, A::Error> {
        let mut members = Vec::with_capacity(8);
        while let Some((Name(name), json)) = map.next_entry::<Name<'de>, &'de RawValue>()? {
            members.push((name, json.get()));
        }
        Ok(Object(members))
    }
}
