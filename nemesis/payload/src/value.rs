//! A decoded value, kept as JSON of a bounded size, with its fields in the order of the message.

use std::fmt;
use std::sync::Arc;

/// The size beyond which the parts of a value are replaced with `…`. A part is never cut, because a part of a
/// secret could not be masked.
const BYTES_MAX: usize = 1500;
const OMITTED: &str = "\"…\"";

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Value(Arc<str>);

impl Value {
    pub fn null() -> Value {
        Value("null".into())
    }

    /// Stands for a value that is too large, or that contains itself.
    pub fn omitted() -> Value {
        Value(OMITTED.into())
    }

    /// A boolean, number or string.
    pub fn scalar(value: impl Into<serde_json::Value>) -> Value {
        let json = value.into().to_string();
        Value(if json.len() > BYTES_MAX { OMITTED } else { &json }.into())
    }

    /// A float with the digits that its program prints: 1.1, where a conversion to `f64` gives 1.100000023841858.
    pub fn single(number: f32) -> Value {
        Value::scalar(number.to_string().parse::<f64>().ok())
    }

    /// A string, or a byte array.
    pub fn bytes(bytes: &[u8]) -> Value {
        match str::from_utf8(bytes) {
            Ok(text) if text.is_empty() || super::plain(bytes) == Some(text) => Value::scalar(text),
            _ => Value::scalar(super::spelled(bytes)),
        }
    }

    pub fn list(items: impl IntoIterator<Item = Value>) -> Value {
        let mut json = String::new();
        for item in items {
            json.push(if json.is_empty() { '[' } else { ',' });
            if json.len() + item.0.len() > BYTES_MAX {
                json += OMITTED;
                break;
            }
            json += &item.0;
        }
        Value(if json.is_empty() { "[]".into() } else { json + "]" }.into())
    }

    pub fn record<N: AsRef<str>>(fields: impl IntoIterator<Item = (N, Value)>) -> Value {
        let mut json = String::new();
        for (name, value) in fields {
            json.push(if json.is_empty() { '{' } else { ',' });
            if json.len() > BYTES_MAX + BYTES_MAX / 4 {
                json += &format!("{OMITTED}:{OMITTED}");
                break;
            }
            let fits = json.len() + value.0.len() <= BYTES_MAX || value.0.len() <= 20;
            let value = if fits { &value.0 } else { OMITTED };
            json += &format!("{}:{value}", Value::scalar(name.as_ref()));
        }
        Value(if json.is_empty() { "{}".into() } else { json + "}" }.into())
    }

    /// A map, whose keys need not be strings.
    pub fn map(entries: impl IntoIterator<Item = (Value, Value)>) -> Value {
        Value::record(entries.into_iter().map(|(key, value)| (key.text(), value)))
    }

    /// The value with the name of its type, without the type's package or outer class.
    pub fn named(self, name: &str) -> Value {
        match name.rsplit(['.', '$']).next() {
            Some(short) if !short.is_empty() => Value(format!("{{{}:{self}}}", Value::scalar(short)).into()),
            _ => self,
        }
    }

    /// The content of a string, and the JSON of any other value.
    pub fn text(&self) -> String {
        serde_json::from_str(&self.0).unwrap_or_else(|_| self.to_string())
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
