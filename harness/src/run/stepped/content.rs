//! The readable form of a message: its text, the essence of an HTTP message, or its first bytes.

use steps::payload::{self, StartLine};

/// The most characters of a text that a trace keeps.
const TEXT_CHARS_MAX: usize = 2000;

/// The text of a message, without secrets. `None` for binary content.
pub fn text(payload: &[u8]) -> Option<String> {
    let text = payload::text(payload)?;
    let text = http(text).unwrap_or_else(|| text.trim().to_owned());
    Some(
        protocols::secret::mask(&text)
            .chars()
            .take(TEXT_CHARS_MAX)
            .collect(),
    )
}

/// The first bytes in hexadecimal. `None` if the content has a secret.
pub fn hex(payload: &[u8]) -> Option<String> {
    let lossy = String::from_utf8_lossy(payload);
    (protocols::secret::mask(&lossy) == lossy).then(|| payload::hex(payload))
}

/// The path and body of a request, or the body of a response, after its status unless that is 200.
fn http(text: &str) -> Option<String> {
    let (start, body) = payload::http(text.as_bytes())?;
    let body = String::from_utf8_lossy(&body);
    let start = match start {
        StartLine::Response("200") if !body.trim().is_empty() => "",
        StartLine::Response(status) => status,
        StartLine::Request(_, path) => path,
    };
    Some(format!("{start} {}", body.trim()).trim().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_shown_without_its_framing() {
        let cases: [(&[u8], &str); 8] = [
            (b"PREPARE 3\n", "PREPARE 3"),
            (b"PREPARE 3\0\0\0", "PREPARE 3"),
            (b"\0\0\0\x02{}", "{}"),
            (b"\x02\0\0\0{}", "{}"),
            (
                b"POST /accept HTTP/1.1\r\nHost: a\r\n\r\n{\"n\":1}",
                "/accept {\"n\":1}",
            ),
            (b"HTTP/1.1 200 OK\r\n\r\n{\"n\":1}\n", "{\"n\":1}"),
            (b"HTTP/1.0 409 Conflict\r\n\r\n", "409"),
            (
                b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n1\r\nb\r\n0\r\n\r\n",
                "ab",
            ),
        ];
        for (payload, expected) in cases {
            assert_eq!(text(payload).as_deref(), Some(expected));
        }
    }

    #[test]
    fn binary_content_has_no_text() {
        for payload in [&b""[..], b"\0\0", b"\x01\0\0\0\x07", b"\xff\xfe", b"\x1b[2J"] {
            assert_eq!(text(payload), None, "{payload:?}");
        }
        assert_eq!(hex(b"\x01\xff").as_deref(), Some("01ff"));
    }
}
