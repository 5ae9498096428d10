//! The values and errors of the embedded operations. Integers are encoded directly; everything else
//! is stored once in a table of strings.

use crate::text::visible;
use history::{Value, Values};
use indexmap::IndexSet;

/// Longer strings are truncated.
const CHARS_MAX: usize = 160;
/// Maximum size of the table.
const BYTES_MAX: usize = 3_000_000;
/// Maximum integer that JavaScript can still represent exactly after [`StringTable::code`].
const INTEGER_MAX: i64 = 1 << 50;
/// The placeholder for strings that no longer fit into the table.
const OMITTED: &str = "… (in the history file)";

#[derive(Default)]
pub struct StringTable {
    strings: IndexSet<String>,
    bytes: usize,
}

impl StringTable {
    /// The code of a value: 0 for null, odd for integers, even for strings.
    pub fn code(&mut self, values: &Values, value: Value) -> u64 {
        match value.as_integer() {
            _ if value.is_null() => 0,
            Some(n) if n.abs() <= INTEGER_MAX => zigzag(n) * 2 + 1,
            _ => (self.index(&values.json(value)) as u64 + 1) * 2,
        }
    }

    /// Makes a string printable, interns it, and returns its index.
    pub fn index(&mut self, text: &str) -> usize {
        let mut shown = visible(text, CHARS_MAX);
        if let Some(index) = self.strings.get_index_of(&shown) {
            return index;
        }
        if self.bytes + shown.len() > BYTES_MAX {
            shown = OMITTED.to_owned();
        } else {
            self.bytes += shown.len();
        }
        self.strings.insert_full(shown).0
    }

    pub fn into_list(self) -> Vec<String> {
        self.strings.into_iter().collect()
    }
}

/// Encodes a signed integer as an unsigned one: 0, -1, 1, -2 become 0, 1, 2, 3.
pub fn zigzag(n: i64) -> u64 {
    ((n << 1) ^ (n >> 63)) as u64
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn integers_are_encoded_directly_and_strings_are_stored_once() {
        let mut values = Values::default();
        let mut strings = StringTable::default();
        let mut code = |value: serde_json::Value| {
            let value = values.intern(&value);
            strings.code(&values, value)
        };
        let codes = [
            json!(null),
            json!(0),
            json!(-1),
            json!(1),
            json!("a"),
            json!("b"),
            json!("a"),
        ]
        .map(&mut code);
        assert_eq!(codes, [0, 1, 3, 5, 2, 4, 2]);
        assert_eq!(
            code(json!(i64::MAX)),
            6,
            "an integer that JavaScript cannot represent is a string"
        );
        assert_eq!(strings.into_list(), ["\"a\"", "\"b\"", "9223372036854775807"]);
    }

    #[test]
    fn the_size_of_the_table_is_limited() {
        let mut strings = StringTable::default();
        for number in 0..100_000 {
            strings.index(&format!("{number:0150}"));
        }
        assert!(strings.bytes <= BYTES_MAX);
        let last = strings.index("yet another one");
        assert_eq!(strings.into_list()[last], OMITTED);
    }
}
