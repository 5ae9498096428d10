//! Converts the text that Python prints for dictionaries and lists to JSON, line for line.

/// Whether a file begins with a dictionary or a list of dictionaries whose keys have single quotes.
pub fn is_match(head: &[u8]) -> bool {
    let head = head.trim_ascii_start();
    let first = head.strip_prefix(b"[").unwrap_or(head).trim_ascii_start();
    first
        .strip_prefix(b"{")
        .is_some_and(|rest| rest.trim_ascii_start().starts_with(b"'"))
}

/// Anything that is no literal stays as it is, for the JSON parser to refuse.
pub fn to_json(text: &[u8]) -> Vec<u8> {
    let mut json = Vec::with_capacity(text.len());
    let mut rest = text;
    while let [first, after @ ..] = rest {
        let word = rest.iter().take_while(|it| it.is_ascii_alphabetic()).count();
        rest = match first {
            b'\'' | b'"' => string(after, *first, &mut json),
            _ if word > 0 => {
                let (word, after) = rest.split_at(word);
                json.extend_from_slice(match word {
                    b"None" => b"null",
                    b"True" => b"true",
                    b"False" => b"false",
                    b"inf" => b"\"inf\"",
                    // The prefix of a byte string.
                    b"b" if matches!(after.first(), Some(b'\'' | b'"')) => b"",
                    other => other,
                });
                after
            }
            _ => {
                json.push(match first {
                    b'(' => b'[',
                    b')' => b']',
                    b',' if matches!(after.trim_ascii_start().first(), Some(b')' | b']' | b'}')) => b' ',
                    other => *other,
                });
                after
            }
        };
    }
    json
}

/// Converts the string that `rest` continues, and returns the text after it. A string ends with its line.
fn string<'a>(mut rest: &'a [u8], quote: u8, json: &mut Vec<u8>) -> &'a [u8] {
    json.push(b'"');
    loop {
        let (converted, length): (&[u8], usize) = match rest {
            [] | [b'\n', ..] => return rest,
            [first, after @ ..] if *first == quote => {
                json.push(b'"');
                return after;
            }
            [b'"', ..] => (b"\\\"", 1),
            [b'\\', b'\'', ..] => (b"'", 2),
            [b'\\', b'x', ..] => (b"\\u00", 2),
            [b'\\', _, ..] => (&rest[..2], 2),
            _ => (&rest[..1], 1),
        };
        json.extend_from_slice(converted);
        rest = &rest[length..];
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn literals_become_json() {
        let text = br#"{'a': None, 'b': (True, False,), 'c': "it's (None)", 'd': b'\x01 \'"\\', 'e': 1e-05}"#;
        assert!(is_match(text) && is_match(b"[ {\n'a'") && !is_match(br#"{"a":"'"}"#));
        let converted: serde_json::Value = serde_json::from_slice(&to_json(text)).unwrap();
        let expected =
            json!({"a": null, "b": [true, false], "c": "it's (None)", "d": "\u{1} '\"\\", "e": 0.00001});
        assert_eq!(converted, expected);
    }
}
