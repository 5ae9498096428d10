//! The keys of a workload that the user defines: `calls` for its operations, and `model` for the program that
//! judges them.

use crate::error::invalid;
use crate::{Invalid, suggest};
use schemars::JsonSchema;
use serde::de::Error;
use serde::{Deserialize, Deserializer};
use serde_json::Value;
use std::num::NonZeroU16;

pub(crate) type ModelCommand = Vec<String>;

/// The operations and the model of a user's workload.
#[derive(Debug, Clone)]
pub struct CustomWorkload {
    model: ModelCommand,
    /// Never empty.
    pub calls: Vec<Call>,
}

impl CustomWorkload {
    /// Returns `None` for a workload with neither key.
    pub(crate) fn new(
        model: Option<ModelCommand>,
        calls: Option<Vec<Call>>,
    ) -> Result<Option<Self>, Invalid> {
        let (model, calls) = match (model, calls) {
            (None, None) => return Ok(None),
            (model, calls) => (model.unwrap_or_default(), calls.unwrap_or_default()),
        };
        if model.is_empty() {
            return Err(invalid!(
                "`calls` needs `model`, a program and its arguments, such as [\"python3\", \"{{dir}}/model.py\"]"
            ));
        }
        if let Some(word) = model.iter().find(|word| word.replace("{dir}", "").contains('{')) {
            return Err(invalid!("{word:?}: the only placeholder in `model` is {{dir}}"));
        }
        if calls.is_empty() {
            return Err(invalid!("`model` needs `calls`, such as [{{ f = \"read\" }}]"));
        }
        for Call { f, .. } in &calls {
            if !is_plain_name(f) {
                return Err(invalid!(
                    "calls: the function {f:?} may contain only letters, digits, - and _"
                ));
            }
        }
        Ok(Some(CustomWorkload { model, calls }))
    }

    /// The model program, then its arguments. `dir` is the descriptor's directory.
    pub fn model_command(&self, dir: &str) -> Vec<String> {
        let words = self.model.iter();
        words.map(|word| word.replace("{dir}", dir)).collect()
    }
}

/// Whether a name of a workload or a function is safe in paths and messages.
pub fn is_plain_name(name: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    !name.is_empty() && name.chars().all(is_plain)
}

/// A kind of operation in a user's workload.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
pub struct Call {
    /// Name of the function.
    pub f: String,
    /// How often the function is called, relative to the other calls. Default: 1.
    weight: Option<NonZeroU16>,
    /// The argument: any value, in which { range = [1, 9] }, { one_of = ["a", "b"] } and { unique = true } are
    /// drawn for each operation. Default: null.
    #[schemars(with = "Option<Value>")]
    pub argument: Option<Draw>,
}

impl Call {
    /// The relative frequency, at least 1.
    pub fn weight(&self) -> u64 {
        self.weight.map_or(1, |weight| weight.get().into())
    }
}

/// How to draw an argument, or a part of it.
#[derive(Debug, Clone)]
pub enum Draw {
    /// Always this value.
    Constant(Value),
    /// A number that differs from operation to operation.
    Unique,
    /// An integer between two inclusive bounds.
    Range(i64, i64),
    /// One of at least one choice.
    OneOf(Vec<Draw>),
    /// A list with these elements.
    List(Vec<Draw>),
    /// An object with these fields.
    Table(Vec<(String, Draw)>),
}

impl<'de> Deserialize<'de> for Draw {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Draw::parse(&Value::deserialize(deserializer)?).map_err(D::Error::custom)
    }
}

impl Draw {
    /// The parts that a drawn value can have, as paths such as `seats.0`.
    pub(crate) fn parts(&self) -> Vec<String> {
        let children: Vec<(String, &Draw)> = match self {
            Draw::OneOf(choices) => return choices.iter().flat_map(Draw::parts).collect(),
            Draw::List(items) => (0..).map(|index: usize| index.to_string()).zip(items).collect(),
            Draw::Table(fields) => fields.iter().map(|(name, it)| (name.clone(), it)).collect(),
            Draw::Constant(_) | Draw::Unique | Draw::Range(..) => Vec::new(),
        };
        let mut parts = Vec::new();
        for (name, child) in children {
            parts.extend(child.parts().iter().map(|part| format!("{name}.{part}")));
            parts.push(name);
        }
        parts
    }

    /// The TOML parser limits the depth of the recursion.
    fn parse(value: &Value) -> Result<Draw, Invalid> {
        let all = |items: &[Value]| items.iter().map(Draw::parse).collect::<Result<Vec<_>, _>>();
        let fields = match value {
            Value::Array(items) => return Ok(Draw::List(all(items)?)),
            Value::Object(fields) => fields,
            constant => return Ok(Draw::Constant(constant.clone())),
        };
        let Some((name, operand)) = fields.iter().next().filter(|_| fields.len() == 1) else {
            return Draw::table(fields);
        };
        match (name.as_str(), operand) {
            ("unique", Value::Bool(true)) => Ok(Draw::Unique),
            ("unique", _) => Err(invalid!("write {{ unique = true }}")),
            ("one_of", Value::Array(choices)) if !choices.is_empty() => Ok(Draw::OneOf(all(choices)?)),
            ("one_of", _) => Err(invalid!("`one_of` needs a list with at least one value")),
            ("range", _) => match <(i64, i64)>::deserialize(operand) {
                Ok((low, high)) if low <= high => Ok(Draw::Range(low, high)),
                _ => Err(invalid!(
                    "`range` needs the lowest and the highest integer, such as [1, 9]"
                )),
            },
            _ => match suggest::typo_of(name, ["unique", "one_of", "range"]) {
                Some(meant) if operand.is_array() || operand.is_boolean() => {
                    Err(invalid!("unknown key {name:?}; did you mean `{meant}`?"))
                }
                _ => Draw::table(fields),
            },
        }
    }

    fn table(fields: &serde_json::Map<String, Value>) -> Result<Draw, Invalid> {
        let mut table = Vec::new();
        for (name, field) in fields {
            table.push((name.clone(), Draw::parse(field)?));
        }
        Ok(Draw::Table(table))
    }
}
