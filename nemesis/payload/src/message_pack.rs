//! MessagePack. It has no header, and most bytes are valid, so only maps and arrays with a word in them count.

use super::value::Value;
use rmpv::ValueRef;

/// `rmpv` counts two or three levels for each nested value.
const DEPTH_MAX: usize = 64;
const BYTES_MAX: usize = 64 << 10;

pub fn text(mut payload: &[u8]) -> Option<String> {
    let (mut lines, mut prefix) = (Vec::new(), None);
    while (1..=BYTES_MAX).contains(&payload.len()) {
        let document = rmpv::decode::read_value_ref_with_max_depth(&mut payload, DEPTH_MAX).ok()?;
        let has_words = match &document {
            ValueRef::Map(entries) => !entries.is_empty() && entries.iter().all(|(key, _)| is_word(key)),
            ValueRef::Array(items) => items.iter().any(is_word),
            _ => false,
        };
        // Many RPC protocols put the type of a request, or the error of a response, before each map.
        let is_prefix = matches!(
            document,
            ValueRef::Integer(_) | ValueRef::Nil | ValueRef::String(_)
        );
        let text = value(&document).to_string();
        match prefix.take() {
            None if is_prefix => prefix = Some(text),
            None if has_words => lines.push(text),
            Some(prefix) if has_words && matches!(document, ValueRef::Map(_)) => {
                lines.push(format!("{prefix} {text}"))
            }
            _ => return None,
        }
    }
    (!lines.is_empty() && prefix.is_none()).then(|| lines.join("\n"))
}

/// Whether a value can be the name of a field or a type.
fn is_word(value: &ValueRef<'_>) -> bool {
    matches!(value, ValueRef::String(text) if super::plain(text.as_bytes()).is_some_and(str::is_ascii))
}

fn value(packed: &ValueRef<'_>) -> Value {
    match packed {
        ValueRef::Nil => Value::null(),
        ValueRef::Boolean(value) => Value::scalar(*value),
        ValueRef::Integer(number) => number
            .as_i64()
            .map_or(Value::scalar(number.as_u64()), Value::scalar),
        ValueRef::F32(number) => Value::single(*number),
        ValueRef::F64(number) => Value::scalar(*number),
        ValueRef::String(text) => Value::bytes(text.as_bytes()),
        ValueRef::Binary(bytes) | ValueRef::Ext(_, bytes) => Value::bytes(bytes),
        ValueRef::Array(items) => Value::list(items.iter().map(value)),
        ValueRef::Map(entries) => Value::map(entries.iter().map(|(key, item)| (value(key), value(item)))),
    }
}

#[cfg(test)]
mod tests {
    use super::text;

    #[test]
    fn one_scalar_may_precede_each_map() {
        let map = b"\x81\xa4Term\x02";
        assert_eq!(text(&[b"\x01", &map[..]].concat()).unwrap(), r#"1 {"Term":2}"#);
        assert_eq!(text(&[b"\x01\x01", &map[..]].concat()), None);
        assert_eq!(text(&[&map[..], b"\x01"].concat()), None);
    }
}
