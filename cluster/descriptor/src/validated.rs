//! Deserialization that validates each value right after reading it.
//!
//! A `toml` error has the position of the innermost value that was being read when it was raised.
//! With `#[serde(try_from)]`, validation runs after the value was read, so an error in one element
//! of a list would point to the whole list. The macro `validated!` runs it earlier.

use serde::de::{Deserialize, Deserializer, Error, IntoDeserializer, MapAccess, SeqAccess, Visitor, value};
use std::fmt;
use std::marker::PhantomData;

/// Reads a string, a list or a table as `Raw` and converts it to `Valid`. `expected` describes the
/// input in errors about its type.
pub fn deserialize<'de, D, Raw, Valid>(deserializer: D, expected: &'static str) -> Result<Valid, D::Error>
where
    D: Deserializer<'de>,
    Raw: Deserialize<'de>,
    Valid: TryFrom<Raw, Error: fmt::Display>,
{
    deserializer.deserialize_any(ValidatingVisitor {
        expected,
        types: PhantomData::<(Raw, Valid)>,
    })
}

/// Implements `Deserialize` for a type by converting it from a raw type with `TryFrom`. The type
/// has the JSON Schema of the raw type.
macro_rules! validated {
    ($valid:ident $(<$parameter:ident: $bound:path>)? from $raw:ty, $expected:literal) => {
        impl<'de, $($parameter: $bound)?> serde::Deserialize<'de> for $valid<$($parameter)?> {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                crate::validated::deserialize::<D, $raw, Self>(deserializer, $expected)
            }
        }

        impl<$($parameter: $bound)?> schemars::JsonSchema for $valid<$($parameter)?> {
            fn schema_name() -> std::borrow::Cow<'static, str> {
                <$raw as schemars::JsonSchema>::schema_name()
            }

            fn inline_schema() -> bool {
                <$raw as schemars::JsonSchema>::inline_schema()
            }

            fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
                <$raw as schemars::JsonSchema>::json_schema(generator)
            }
        }
    };
}
pub(super) use validated;

struct ValidatingVisitor<Raw, Valid> {
    expected: &'static str,
    types: PhantomData<(Raw, Valid)>,
}

impl<'de, Raw, Valid> Visitor<'de> for ValidatingVisitor<Raw, Valid>
where
    Raw: Deserialize<'de>,
    Valid: TryFrom<Raw, Error: fmt::Display>,
{
    type Value = Valid;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.expected)
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Valid, E> {
        let text: value::StrDeserializer<'_, E> = text.into_deserializer();
        Valid::try_from(Raw::deserialize(text)?).map_err(E::custom)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<Valid, A::Error> {
        let raw = Raw::deserialize(value::SeqAccessDeserializer::new(list))?;
        Valid::try_from(raw).map_err(A::Error::custom)
    }

    fn visit_map<A: MapAccess<'de>>(self, table: A) -> Result<Valid, A::Error> {
        let raw = Raw::deserialize(value::MapAccessDeserializer::new(table))?;
        Valid::try_from(raw).map_err(A::Error::custom)
    }
}
