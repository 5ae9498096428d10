//! Recognises doubly encoded values: JSON in a string or in base64, or a list of these.

use descriptor::Encoding;
use serde_json::Value;

pub fn name(encoding: Encoding) -> &'static str {
    match encoding {
        Encoding::Json => "json",
        Encoding::Text => "text",
        Encoding::Base64 => "base64",
    }
}

pub fn describe(encoding: Encoding) -> &'static str {
    match encoding {
        Encoding::Json => "JSON",
        Encoding::Text => "JSON in a string",
        Encoding::Base64 => "JSON in base64",
    }
}

/// Finds the encoding that turns a value into one of the expected values.
pub fn detect(encoded: &Value, expected: &[Value]) -> Option<Encoding> {
    let decode = |encoding: Encoding| match encoded {
        Value::Array(elements) if !elements.is_empty() => elements
            .iter()
            .map(|element| encoding.decode(element, ""))
            .collect(),
        value => encoding.decode(value, ""),
    };
    let is_expected =
        |encoding: &Encoding| decode(*encoding).is_ok_and(|value: Value| expected.contains(&value));
    [Encoding::Text, Encoding::Base64].into_iter().find(is_expected)
}
