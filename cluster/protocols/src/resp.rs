//! RESP, the Redis protocol: encodes commands and reads replies.
//!
//! Follows version 2 of the [specification](https://redis.io/docs/latest/develop/reference/protocol-spec/),
//! and also accepts the null type of version 3.
//!
//! Replies come from a system under test and are untrusted: their size and nesting are limited, and an
//! array's declared length does not preallocate memory. This module exists because other RESP libraries
//! preallocate, or recurse into nested arrays.
//!
//! The `descriptor` crate interprets the replies.

use crate::connector::{Connector, Rejection, Stream};
use crate::json;
use history::text::visible;
use serde_json::Value;
use std::io;
use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt, BufReader};

/// Size limit of a reply.
pub const REPLY_BYTES_MAX: usize = 1 << 20;
/// Nesting limit of the arrays in a reply.
pub const REPLY_DEPTH_MAX: usize = 32;

/// Length limit of a printed reply, in characters.
const PRINTED_CHARS_MAX: usize = 300;

/// A reply of a server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reply {
    /// `+OK`.
    Simple(String),
    /// `-READONLY You can't write against a read only replica.`
    Error(String),
    /// `:1`.
    Integer(i64),
    /// `$5` and five bytes. Invalid UTF-8 is replaced.
    Bulk(String),
    /// `*2` and two replies.
    Array(Vec<Reply>),
    /// `$-1`, `*-1` or `_`.
    Null,
}

/// Why no reply could be read.
#[derive(Debug, thiserror::Error)]
pub enum ReplyError {
    /// The connection failed, or closed before the end of the reply.
    #[error("{0}")]
    Io(#[from] std::io::Error),
    /// The bytes are not RESP, or exceed a limit.
    #[error("{0}")]
    Malformed(String),
}

impl Reply {
    /// Converts the reply to JSON. A string that contains JSON becomes that JSON value.
    pub fn to_json(&self) -> Value {
        self.read_json(&json::Reader::default())
    }

    /// Like [`Reply::to_json`], with this reader for strings that contain JSON.
    pub fn read_json(&self, reader: &json::Reader) -> Value {
        match self {
            Reply::Simple(text) | Reply::Bulk(text) => reader.read_or_text(text),
            Reply::Error(text) => Value::from(text.as_str()),
            Reply::Integer(number) => Value::from(*number),
            // The recursion is bounded by REPLY_DEPTH_MAX.
            Reply::Array(items) => items.iter().map(|item| item.read_json(reader)).collect(),
            Reply::Null => Value::Null,
        }
    }

    /// The rejection that the reply implies, if the server demands a login.
    pub fn rejection(&self) -> Option<Rejection> {
        let is_demand = matches!(self, Reply::Error(text) if text.starts_with("NOAUTH"));
        is_demand.then(|| Rejection::no_login(self.printable().trim_end_matches('.')))
    }

    /// Formats the reply in one line, in the notation of the protocol: `-READONLY You can't ...`.
    pub fn printable(&self) -> String {
        let text = match self {
            Reply::Simple(text) => format!("+{text}"),
            Reply::Error(text) => format!("-{text}"),
            Reply::Integer(number) => format!(":{number}"),
            Reply::Bulk(text) => format!("${text}"),
            Reply::Array(items) => format!("*{} ({})", items.len(), self.to_json()),
            Reply::Null => "_".to_owned(),
        };
        visible(&text, PRINTED_CHARS_MAX)
    }
}

/// Opens a connection, and logs in with `AUTH` if the connector has a password for the port.
///
/// # Errors
/// If the connection or the login fails; see [`Rejection::of`].
pub async fn connect(connector: &Connector, host: &str, port: u16) -> io::Result<Stream> {
    let mut stream = connector.connect(host, port).await?;
    let login = connector.login(port);
    let Some((user, password)) = login
        .as_ref()
        .and_then(|it| Some((&it.user, it.password.as_deref()?)))
    else {
        return Ok(stream);
    };
    let words: Vec<&str> = ["AUTH"]
        .into_iter()
        .chain(user.as_deref())
        .chain([password])
        .collect();
    stream.send(&command(words.into_iter())).await?;
    // A larger buffer could swallow an extra reply, which the caller has to see.
    match read_reply(&mut BufReader::with_capacity(1, &mut stream)).await {
        Ok(reply @ Reply::Error(_)) => Err(Rejection::login(reply.printable().trim_end_matches('.')).into()),
        Ok(_) => Ok(stream),
        Err(ReplyError::Io(error)) => Err(error),
        Err(malformed) => Err(io::Error::other(malformed)),
    }
}

/// Sends a command over a new connection and reads the reply.
///
/// # Errors
/// As [`connect`] and [`read_reply`].
pub async fn ask(
    connector: &Connector,
    host: &str,
    port: u16,
    words: &[String],
) -> Result<Reply, ReplyError> {
    let mut stream = connect(connector, host, port).await?;
    stream.send(&command(words.iter().map(String::as_str))).await?;
    read_reply(&mut BufReader::new(stream)).await
}

/// Encodes a command, which is an array of words.
pub fn command<'a>(words: impl ExactSizeIterator<Item = &'a str>) -> Vec<u8> {
    let mut bytes = format!("*{}\r\n", words.len()).into_bytes();
    for word in words {
        bytes.extend_from_slice(format!("${}\r\n{word}\r\n", word.len()).as_bytes());
    }
    bytes
}

/// Reads exactly one reply.
///
/// # Errors
/// If the connection fails, or the reply is malformed, too long or nested too deeply. The caller must then
/// close the connection, because the start of the next reply is unknown.
pub async fn read_reply(stream: &mut (impl AsyncBufRead + Unpin)) -> Result<Reply, ReplyError> {
    let mut budget = REPLY_BYTES_MAX;
    // Incomplete arrays, outermost first: the elements so far, and the number of missing elements.
    let mut open: Vec<(Vec<Reply>, usize)> = Vec::new();
    loop {
        let mut complete = match read_part(stream, &mut budget).await? {
            Part::Complete(reply) => reply,
            Part::Array(0) => Reply::Array(Vec::new()),
            Part::Array(_) if open.len() == REPLY_DEPTH_MAX => {
                let reason = format!("a reply nests deeper than {REPLY_DEPTH_MAX} arrays");
                return Err(ReplyError::Malformed(reason));
            }
            Part::Array(length) => {
                open.push((Vec::new(), length));
                continue;
            }
        };
        loop {
            match open.pop() {
                None => return Ok(complete),
                Some((mut items, missing)) => {
                    items.push(complete);
                    if missing > 1 {
                        open.push((items, missing - 1));
                        break;
                    }
                    complete = Reply::Array(items);
                }
            }
        }
    }
}

/// A complete reply, or the start of an array of this length.
enum Part {
    Complete(Reply),
    Array(usize),
}

async fn read_part(stream: &mut (impl AsyncBufRead + Unpin), budget: &mut usize) -> Result<Part, ReplyError> {
    let line = read_line(stream, budget).await?;
    let malformed = || ReplyError::Malformed(format!("not a RESP reply: {}", visible(&line, 80)));
    let mut rest = line.chars();
    let kind = rest.next().ok_or_else(malformed)?;
    let rest = rest.as_str();
    let number = || rest.parse::<i64>().map_err(|_| malformed());
    let length = || number().and_then(|length| usize::try_from(length).map_err(|_| malformed()));
    Ok(match kind {
        '+' => Part::Complete(Reply::Simple(rest.to_owned())),
        '-' => Part::Complete(Reply::Error(rest.to_owned())),
        ':' => Part::Complete(Reply::Integer(number()?)),
        '_' if rest.is_empty() => Part::Complete(Reply::Null),
        '$' | '*' if rest == "-1" => Part::Complete(Reply::Null),
        '$' => Part::Complete(Reply::Bulk(read_bulk(stream, length()?, budget).await?)),
        '*' => Part::Array(length()?),
        _ => return Err(malformed()),
    })
}

/// Reads a line and strips its CR LF.
async fn read_line(
    stream: &mut (impl AsyncBufRead + Unpin),
    budget: &mut usize,
) -> Result<String, ReplyError> {
    let mut line = Vec::new();
    let limit = u64::try_from(*budget).unwrap_or(u64::MAX);
    stream.take(limit).read_until(b'\n', &mut line).await?;
    *budget -= line.len();
    match line.strip_suffix(b"\r\n") {
        Some(line) => Ok(String::from_utf8_lossy(line).into_owned()),
        None if *budget == 0 => Err(too_long()),
        None if line.ends_with(b"\n") => {
            let reason = "a line of a reply does not end with CR LF".to_owned();
            Err(ReplyError::Malformed(reason))
        }
        None => Err(std::io::Error::from(std::io::ErrorKind::UnexpectedEof).into()),
    }
}

async fn read_bulk(
    stream: &mut (impl AsyncBufRead + Unpin),
    length: usize,
    budget: &mut usize,
) -> Result<String, ReplyError> {
    let with_end = length.checked_add(2).filter(|bytes| bytes <= budget);
    let with_end = with_end.ok_or_else(too_long)?;
    let mut bytes = vec![0; with_end];
    stream.read_exact(&mut bytes).await?;
    *budget -= with_end;
    match bytes.strip_suffix(b"\r\n") {
        Some(bytes) => Ok(String::from_utf8_lossy(bytes).into_owned()),
        None => Err(ReplyError::Malformed(
            "a bulk string does not end with CR LF".to_owned(),
        )),
    }
}

fn too_long() -> ReplyError {
    ReplyError::Malformed(format!("a reply is longer than {REPLY_BYTES_MAX} bytes"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    /// Reads the first reply. Returns it with the remaining bytes.
    fn read(mut bytes: &[u8]) -> (Result<Reply, String>, Vec<u8>) {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let reply = runtime.block_on(read_reply(&mut bytes));
        (reply.map_err(|error| error.to_string()), bytes.to_vec())
    }

    #[test]
    fn a_command_is_an_array_of_words_without_escaping() {
        let encoded = command(["SET", "k\r\n", "é"].into_iter());
        assert_eq!(
            encoded,
            "*3\r\n$3\r\nSET\r\n$3\r\nk\r\n\r\n$2\r\né\r\n".as_bytes()
        );
    }

    #[test]
    fn every_kind_of_reply_is_read_up_to_its_end() {
        for (bytes, json) in [
            ("+OK\r\n", json!("OK")),
            ("-ERR no\r\n", json!("ERR no")),
            (":-7\r\n", json!(-7)),
            ("$2\r\n17\r\n", json!(17)),
            ("$4\r\na\r\nb\r\n", json!("a\r\nb")),
            ("$-1\r\n", json!(null)),
            ("*-1\r\n", json!(null)),
            ("_\r\n", json!(null)),
            ("*0\r\n", json!([])),
            ("*3\r\n*1\r\n:1\r\n*0\r\n$1\r\nx\r\n", json!([[1], [], "x"])),
        ] {
            let (reply, rest) = read(format!("{bytes}+NEXT\r\n").as_bytes());
            assert_eq!(reply.unwrap().to_json(), json, "{bytes:?}");
            assert_eq!(rest, b"+NEXT\r\n");
        }
    }

    #[test]
    fn malformed_and_oversized_replies_are_rejected() {
        for (bytes, reason) in [
            ("HTTP/1.1 400\r\n", "not a RESP reply: HTTP/1.1 400"),
            ("\r\n", "not a RESP reply: "),
            ("+OK\n", "does not end with CR LF"),
            ("$x\r\n", "not a RESP reply"),
            ("$-2\r\n", "not a RESP reply"),
            ("*99999999999999999999\r\n", "not a RESP reply"),
            ("$1099511627776\r\n", "longer than 1048576 bytes"),
            ("$18446744073709551615\r\n", "not a RESP reply"),
            ("$9223372036854775807\r\n", "longer than 1048576 bytes"),
            ("$1\r\nabc", "a bulk string does not end with CR LF"),
            ("*9223372036854775807\r\n", "unexpected end of file"),
            ("$3\r\nab", "early eof"),
            ("", "unexpected end of file"),
        ] {
            let error = read(bytes.as_bytes()).0.unwrap_err();
            assert!(error.contains(reason), "{bytes:?}: {error}");
        }
        let deep = "*1\r\n".repeat(100_000);
        assert!(read(deep.as_bytes()).0.unwrap_err().contains("deeper than 32"));
        let long = format!("+{}", "x".repeat(2 << 20));
        assert!(read(long.as_bytes()).0.unwrap_err().contains("longer than"));
        let many = format!("*1000000\r\n{}", "*0\r\n".repeat(1_000_000));
        assert!(read(many.as_bytes()).0.unwrap_err().contains("longer than"));
    }

    #[test]
    fn a_printed_reply_has_no_control_characters() {
        let (reply, _) = read(b"-ERR \x1b[2J\r\n");
        assert_eq!(reply.unwrap().printable(), "-ERR \\u{1b}[2J");
    }
}
