//! Finds the ends of values in valid JSON text, without parsing or copying them.

/// The JSON texts in the content of a list: a text from [`Values::json`](crate::Values::json) without its
/// brackets.
#[inline]
pub fn elements(mut content: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let (element, rest) = split_value(content)?;
        content = rest.strip_prefix(',').unwrap_or(rest);
        Some(element)
    })
}

/// Splits off the first value of a text that has no white space between its tokens.
#[inline]
pub fn split_value(text: &str) -> Option<(&str, &str)> {
    let bytes = text.as_bytes();
    let length = match bytes.first()? {
        b'"' => string_length(bytes)?,
        b'[' => nested_length(bytes, b'[', b']')?,
        b'{' => nested_length(bytes, b'{', b'}')?,
        b',' | b']' | b' ' => return None,
        _ => memchr::memchr2(b',', b']', bytes).unwrap_or(bytes.len()),
    };
    Some(text.split_at(length))
}

/// The length of the JSON or EDN string at the beginning of `bytes`, including its quotes.
pub fn string_length(bytes: &[u8]) -> Option<usize> {
    let mut index = 1;
    loop {
        index += memchr::memchr2(b'"', b'\\', bytes.get(index..)?)?;
        match bytes[index] {
            b'"' => return Some(index + 1),
            // The escaped character may be a quote.
            _ => index += 2,
        }
    }
}

fn nested_length(bytes: &[u8], open: u8, close: u8) -> Option<usize> {
    let (mut index, mut depth) = (0, 0usize);
    loop {
        index += memchr::memchr3(open, close, b'"', &bytes[index..])?;
        match bytes[index] {
            b'"' => index += string_length(&bytes[index..])? - 1,
            byte if byte == open => depth += 1,
            _ if depth == 1 => return Some(index + 1),
            _ => depth -= 1,
        }
        index += 1;
    }
}
