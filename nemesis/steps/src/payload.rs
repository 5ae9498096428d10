//! The readable form of the bytes of a message: its text without framing, or the parts of an HTTP message.
//!
//! The results come from the tested system. The caller removes secrets and escapes them.

use std::fmt::Write;

/// The most bytes of binary content that [`hex`] keeps.
const BYTES_MAX: usize = 256;
/// The longest binary header before a text, such as a length prefix.
const PREFIX_BYTES_MAX: usize = 8;

/// The first line of an HTTP/1 message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StartLine<'a> {
    /// The method and the path of a request.
    Request(&'a str, &'a str),
    /// The status code of a response.
    Response(&'a str),
}

impl StartLine<'_> {
    /// `None` unless the content begins like an HTTP/1 message.
    pub fn parse(payload: &[u8]) -> Option<StartLine<'_>> {
        let (line, _) = split_once(payload, b"\r\n")?;
        let words: Vec<&str> = plain(line)?.splitn(3, ' ').collect();
        match words[..] {
            [version, status, ..] if version.starts_with("HTTP/") => Some(StartLine::Response(status)),
            [method, path, version] if version.starts_with("HTTP/") => Some(StartLine::Request(method, path)),
            _ => None,
        }
    }
}

/// The first line and the body of an HTTP/1 message. `None` unless the content has all headers.
pub fn http(payload: &[u8]) -> Option<(StartLine<'_>, Vec<u8>)> {
    let start = StartLine::parse(payload)?;
    let (head, body) = split_once(payload, b"\r\n\r\n")?;
    let head = String::from_utf8_lossy(head).to_ascii_lowercase();
    if head.contains("transfer-encoding: chunked") {
        return Some((start, join_chunks(body)));
    }
    Some((start, body.to_vec()))
}

/// The content of a chunked body, which may be cut off.
fn join_chunks(mut rest: &[u8]) -> Vec<u8> {
    let mut body = Vec::new();
    while let Some((size, after)) = split_once(rest, b"\r\n")
        && let Some(size) = plain(size).and_then(|line| line.split(';').next())
        && let Ok(size @ 1..) = usize::from_str_radix(size.trim(), 16)
    {
        let (chunk, after) = after.split_at(size.min(after.len()));
        body.extend(chunk);
        rest = after.get(2..).unwrap_or_default();
    }
    body
}

fn split_once<'a>(bytes: &'a [u8], separator: &[u8]) -> Option<(&'a [u8], &'a [u8])> {
    let index = bytes.windows(separator.len()).position(|it| it == separator)?;
    Some((&bytes[..index], &bytes[index + separator.len()..]))
}

/// The text of a message, without a length prefix. `None` for binary content.
pub fn text(payload: &[u8]) -> Option<&str> {
    plain(payload).or_else(|| framed(payload))
}

/// The first bytes in hexadecimal.
pub fn hex(payload: &[u8]) -> String {
    let bytes = payload.iter().take(BYTES_MAX);
    bytes.fold(String::new(), |mut digits, byte| {
        // Writing to a string cannot fail.
        let _ = write!(digits, "{byte:02x}");
        digits
    })
}

/// Content without control characters. C programs often send the zeros after a string too.
fn plain(payload: &[u8]) -> Option<&str> {
    let text = std::str::from_utf8(payload).ok()?.trim_end_matches('\0');
    let is_readable = |char: char| !char.is_control() || char.is_ascii_whitespace();
    (!text.is_empty() && text.chars().all(is_readable)).then_some(text)
}

/// A text after its length, in either byte order.
fn framed(payload: &[u8]) -> Option<&str> {
    [2, 4, PREFIX_BYTES_MAX].into_iter().find_map(|bytes| {
        let (prefix, rest) = payload.split_at_checked(bytes)?;
        let add = |number: u64, byte: &u8| number << 8 | u64::from(*byte);
        let lengths = [prefix.iter().fold(0, add), prefix.iter().rev().fold(0, add)];
        lengths.contains(&(rest.len() as u64)).then(|| plain(rest))?
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chunks_may_contain_line_breaks_and_be_cut_off() {
        let body = |chunks: &str| {
            let response = format!("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n{chunks}");
            String::from_utf8(http(response.as_bytes()).unwrap().1).unwrap()
        };
        assert_eq!(body("4\r\na\r\nb\r\n1;x=y\r\nc\r\n0\r\n\r\n"), "a\r\nbc");
        assert_eq!(body("ffffffffffffffff\r\nab"), "ab");
        assert_eq!(body("no size\r\nab"), "");
    }

    #[test]
    fn an_http_message_may_have_a_binary_body() {
        let request = http(b"POST /vote HTTP/1.1\r\nHost: a\r\n\r\n\xff\x01").unwrap();
        assert_eq!(request, (StartLine::Request("POST", "/vote"), vec![0xff, 1]));
        assert_eq!(http(b"SET a b\r\n\r\n"), None);
    }
}
