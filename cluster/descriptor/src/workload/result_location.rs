//! The location and encoding of an operation's result in a response.
//!
//! This is the `value` of a rule in `answers`: a JSON pointer, or a table.

use crate::Invalid;
use crate::error::invalid;
use crate::placeholders::RequestVariable;
use crate::validated::validated;
use crate::workload::condition::Pointer;
use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use history::text::visible;
use history::transaction::is_read;
use protocols::json::{self, JsonError};
use schemars::JsonSchema;
use serde::de::value::MapAccessDeserializer;
use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use serde_json::Value;
use std::fmt;

/// Placeholder for the 0-based step index in the location of a transaction's reads.
const STEP: &str = "{step}";

/// Location of a result in a response.
#[derive(Debug, Clone)]
pub(crate) struct ResultLocation {
    pub(crate) at: Pointer,
    /// A pointer into each list element, if the result is a list of one field from each element.
    each: Option<Pointer>,
    encoding: Encoding,
    /// The result if there is no value at `at`. If this is `None`, the outcome is unknown.
    missing: Option<Missing>,
}

/// Encoding of a result.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Encoding {
    /// Plain JSON.
    #[default]
    Json,
    /// A string that contains JSON. If it does not, the result is the string itself.
    Text,
    /// As `text`, but in base64 with padding (RFC 4648, section 4).
    Base64,
}

/// The result if the response contains none: null, a number or an empty list.
#[derive(Debug, Clone, serde::Deserialize, JsonSchema)]
#[serde(try_from = "Value")]
struct Missing(Value);

impl TryFrom<Value> for Missing {
    type Error = Invalid;

    fn try_from(value: Value) -> Result<Self, Invalid> {
        match value {
            Value::String(text) if text == "null" => Ok(Missing(Value::Null)),
            Value::Number(_) => Ok(Missing(value)),
            Value::Array(list) if list.is_empty() => Ok(Missing(Value::Array(list))),
            other => Err(invalid!(
                "{other} cannot replace a missing result; expected \"null\", a number or []"
            )),
        }
    }
}

/// A location as written in a descriptor: a JSON pointer, or a table.
#[derive(JsonSchema)]
#[schemars(untagged, rename = "ResultPlace")]
enum RawLocation {
    Pointer(String),
    Table(RawTable),
}

impl<'de> Deserialize<'de> for RawLocation {
    /// Chooses the variant by the type of the input. Serde's `untagged` would try both variants and discard
    /// the relevant error message.
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<RawLocation, D::Error> {
        struct LocationVisitor;
        impl<'de> Visitor<'de> for LocationVisitor {
            type Value = RawLocation;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a JSON pointer, or a table")
            }

            fn visit_str<E: serde::de::Error>(self, pointer: &str) -> Result<RawLocation, E> {
                Ok(RawLocation::Pointer(pointer.to_owned()))
            }

            fn visit_map<A: MapAccess<'de>>(self, table: A) -> Result<RawLocation, A::Error> {
                RawTable::deserialize(MapAccessDeserializer::new(table)).map(RawLocation::Table)
            }
        }
        deserializer.deserialize_any(LocationVisitor)
    }
}

#[derive(serde::Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "ResultPlaceTable")]
struct RawTable {
    /// A JSON pointer into the response; "" is the whole response.
    at: String,
    /// A JSON pointer into every element of a list; the result is the list of these values.
    each: Option<Pointer>,
    /// How the result is encoded.
    #[serde(default)]
    encoding: Encoding,
    /// The result if the response has no value at `at`: "null", a number or []. Without this key, the outcome
    /// is info.
    missing: Option<Missing>,
}

impl TryFrom<RawLocation> for ResultLocation {
    type Error = Invalid;

    fn try_from(raw: RawLocation) -> Result<Self, Invalid> {
        let table = match raw {
            RawLocation::Table(table) => table,
            RawLocation::Pointer(at) => RawTable {
                at,
                each: None,
                encoding: Encoding::Json,
                missing: None,
            },
        };
        Ok(ResultLocation {
            at: Pointer::try_from(table.at)?,
            each: table.each,
            encoding: table.encoding,
            missing: table.missing,
        })
    }
}

validated!(ResultLocation from RawLocation, "a JSON pointer, or a table with at, each, encoding and missing");

impl ResultLocation {
    pub(crate) fn pointers(&self) -> impl Iterator<Item = &Pointer> {
        [&self.at].into_iter().chain(&self.each)
    }

    /// Replaces the placeholders of a request.
    pub(crate) fn filled(&self, value_of: impl Fn(RequestVariable) -> String + Copy) -> ResultLocation {
        ResultLocation {
            at: self.at.filled(value_of),
            each: self.each.as_ref().map(|each| each.filled(value_of)),
            ..self.clone()
        }
    }

    /// Reads the result of an operation with this argument.
    ///
    /// # Errors
    /// If the response does not contain a valid result.
    pub(crate) fn read(&self, document: Option<&Value>, argument: &Value) -> Result<Value, Invalid> {
        if self.at.0.contains(STEP) {
            return self.read_steps(document, argument);
        }
        self.read_at(document, &self.at.0)
    }

    /// Reads a revision, which is a non-negative integer.
    ///
    /// # Errors
    /// If the response does not contain a valid revision.
    pub(crate) fn read_revision(&self, document: Option<&Value>) -> Result<u64, Invalid> {
        let value = self.read_at(document, &self.at.0)?;
        value
            .as_u64()
            .ok_or_else(|| invalid!("the revision at {:?} is not a non-negative integer", self.at.0))
    }

    /// Reads the result of a transaction: its steps, with the values of the reads filled in.
    fn read_steps(&self, document: Option<&Value>, argument: &Value) -> Result<Value, Invalid> {
        let mut result = argument.clone();
        let steps = result
            .as_array_mut()
            .ok_or_else(|| invalid!("{:?} is for transactions only", self.at.0))?;
        for (index, step) in steps.iter_mut().enumerate() {
            if is_read(step) {
                let at = self.at.0.replace(STEP, &index.to_string());
                step[2] = self.read_at(document, &at)?;
            }
        }
        Ok(result)
    }

    fn read_at(&self, document: Option<&Value>, at: &str) -> Result<Value, Invalid> {
        let found = document.and_then(|document| document.pointer(at));
        match (found, &self.each, &self.missing) {
            (Some(value), None, _) => self.encoding.decode(value, at),
            (Some(Value::Array(list)), Some(each), _) => {
                let decode = |element: &Value| match element.pointer(&each.0) {
                    Some(value) => self.encoding.decode(value, &format!("{at}/…{}", each.0)),
                    None => Err(invalid!("an element of {at:?} has no {:?}", each.0)),
                };
                list.iter().map(decode).collect()
            }
            (Some(_), Some(_), _) => Err(invalid!("{at:?} is not a list")),
            // A response that is not JSON does not prove that the result is missing.
            (None, _, Some(Missing(value))) if document.is_some() => Ok(value.clone()),
            (None, ..) => Err(invalid!("the response has no {at:?}")),
        }
    }
}

impl Encoding {
    /// Decodes a value. `at` is its location, for errors.
    ///
    /// # Errors
    /// If the value does not have this encoding.
    pub fn decode(self, encoded: &Value, at: &str) -> Result<Value, Invalid> {
        let parse = |text: &str| match json::parse(text) {
            Ok(value) => Ok(value),
            Err(JsonError::Invalid(_)) => Ok(Value::from(text)),
            Err(ambiguous) => Err(invalid!("in {at:?}, {}", visible(&ambiguous.to_string(), 200))),
        };
        match (self, encoded) {
            (Encoding::Json, value) => Ok(value.clone()),
            (Encoding::Text, Value::String(text)) => parse(text),
            (Encoding::Text, _) => Err(invalid!("{at:?} is not a string")),
            (Encoding::Base64, Value::String(text)) => {
                let bytes = BASE64
                    .decode(text)
                    .map_err(|_| invalid!("{at:?} is not base64"))?;
                parse(&String::from_utf8_lossy(&bytes))
            }
            (Encoding::Base64, _) => Err(invalid!("{at:?} is not a string in base64")),
        }
    }
}
