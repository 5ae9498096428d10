//! The values that clients propose: `values` of `[workload.decree]`.

use crate::Invalid;
use crate::error::invalid;
use crate::one_or_list::{OneOrList, one_or_list};
use schemars::{Schema, json_schema};
use serde_json::Value;

/// The values that a system accepts in proposals.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Values {
    /// 1, 2, 3 and so on.
    #[default]
    Numbers,
    /// "v1", "v2", "v3" and so on.
    Strings,
    /// These values, in rotation.
    List(Vec<Value>),
}

impl Values {
    /// The value with this 1-based number.
    pub fn nth(&self, number: u64) -> Value {
        match self {
            Values::Numbers => number.into(),
            Values::Strings => format!("v{number}").into(),
            Values::List(values) => values[(number.saturating_sub(1) % values.len() as u64) as usize].clone(),
        }
    }

    /// Maps a result back to the proposed value. Text protocols do not distinguish 5 from "5", and some
    /// systems return numbers as strings.
    pub fn normalize(&self, result: Value) -> Value {
        match (self, &result) {
            (Values::Numbers, Value::String(text)) => {
                let number = text
                    .parse::<u64>()
                    .ok()
                    .filter(|number| number.to_string() == *text);
                number.map_or(result, Value::from)
            }
            (Values::List(values), _) if !result.is_null() => {
                let same = values.iter().find(|value| plain(value) == plain(&result));
                same.cloned().unwrap_or(result)
            }
            _ => result,
        }
    }

    pub(crate) fn check(&self) -> Result<(), Invalid> {
        let Values::List(values) = self else { return Ok(()) };
        let is_repeated =
            |(index, value): (usize, &Value)| values[..index].iter().any(|it| plain(it) == plain(value));
        if values.len() < 2 || values.iter().enumerate().any(is_repeated) {
            return Err(invalid!("`values` needs at least two values, each of them once"));
        }
        match values
            .iter()
            .all(|value| value.is_string() || value.is_i64() || value.is_boolean())
        {
            true => Ok(()),
            false => Err(invalid!(
                "`values` may contain only strings, whole numbers, true and false"
            )),
        }
    }
}

/// A string without its quotes; any other value as JSON.
pub(crate) fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

one_or_list!(Values);

impl OneOrList for Values {
    const EXPECTED: &'static str =
        "\"numbers\", \"strings\", or a list of the values that the system accepts";
    type Element = Value;

    fn schema_of_one() -> Schema {
        json_schema!({"type": ["string", "integer", "boolean"]})
    }

    fn of_text(kind: &str) -> Result<Values, Invalid> {
        match kind {
            "numbers" => Ok(Values::Numbers),
            "strings" => Ok(Values::Strings),
            _ => Err(invalid!(
                "unknown kind of values {kind:?}; expected {}",
                Self::EXPECTED
            )),
        }
    }

    fn of_list(values: Vec<Value>) -> Values {
        Values::List(values)
    }
}
