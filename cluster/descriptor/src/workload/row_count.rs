//! Numbers of rows in a descriptor: `1`, or `"*"` for any number.

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{Deserialize, Deserializer, Error, Visitor};
use std::borrow::Cow;
use std::fmt;

/// The row count that a rule matches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RowCount {
    /// Any number, including zero.
    Any,
    /// This number.
    Exactly(u64),
}

impl RowCount {
    /// Whether `count` matches.
    pub fn contains(self, count: u64) -> bool {
        match self {
            RowCount::Any => true,
            RowCount::Exactly(expected) => expected == count,
        }
    }
}

impl fmt::Display for RowCount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RowCount::Any => f.write_str("*"),
            RowCount::Exactly(count) => write!(f, "{count}"),
        }
    }
}

const EXPECTED: &str = "a number of rows, or \"*\" for any number";

impl JsonSchema for RowCount {
    fn schema_name() -> Cow<'static, str> {
        "RowCount".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({"description": EXPECTED, "anyOf": [{"type": "integer", "minimum": 0}, {"const": "*"}]})
    }
}

impl<'de> Deserialize<'de> for RowCount {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(RowCountVisitor)
    }
}

struct RowCountVisitor;

impl Visitor<'_> for RowCountVisitor {
    type Value = RowCount;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(EXPECTED)
    }

    fn visit_i64<E: Error>(self, count: i64) -> Result<RowCount, E> {
        u64::try_from(count)
            .map(RowCount::Exactly)
            .map_err(|_| E::custom(format!("{count} is negative; expected {EXPECTED}")))
    }

    fn visit_u64<E: Error>(self, count: u64) -> Result<RowCount, E> {
        Ok(RowCount::Exactly(count))
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<RowCount, E> {
        match text {
            "*" => Ok(RowCount::Any),
            _ => Err(E::custom(format!("{text:?} is unknown; expected {EXPECTED}"))),
        }
    }
}
