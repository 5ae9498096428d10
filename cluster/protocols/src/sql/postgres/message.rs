//! Messages of the PostgreSQL protocol: framing, fields and error messages.
//!
//! Servers are under test and untrusted: a message never allocates more than the remaining budget, regardless
//! of its declared length.

use crate::sql::fields::{Fields, Stream, read_into, send, spend};
use crate::sql::{MESSAGE_CHARS_MAX, ServerError, SqlError};
use crate::unsolicited::{Unsolicited, arrived};
use history::text::visible;
use std::collections::VecDeque;
use std::time::Duration;
use tokio::io::BufReader;

pub const AUTHENTICATION: u8 = b'R';
pub const COMMAND_COMPLETE: u8 = b'C';
pub const DATA_ROW: u8 = b'D';
pub const EMPTY_QUERY: u8 = b'I';
pub const ERROR: u8 = b'E';
pub const KEY_DATA: u8 = b'K';
pub const NOTIFICATION: u8 = b'A';
pub const READY_FOR_QUERY: u8 = b'Z';
pub const ROW_DESCRIPTION: u8 = b'T';

/// Messages that a server may send at any time: notices, notifications and parameter status.
const ASYNCHRONOUS: [u8; 3] = [b'N', NOTIFICATION, b'S'];

/// No real message is this large. Such a length indicates that the server speaks another protocol.
const MESSAGE_BYTES_LIMIT: usize = 1 << 30;
/// Size limit of messages between two statements.
const ASYNCHRONOUS_BYTES_MAX: usize = 64 * 1024;

/// A message from the server.
#[derive(Debug)]
pub struct Message {
    pub kind: u8,
    pub payload: Vec<u8>,
}

#[derive(Debug)]
pub struct MessageStream<S> {
    stream: BufReader<S>,
    /// Notifications that arrived during responses. `None` if the connection discards notifications.
    notifications: Option<VecDeque<Message>>,
}

impl<S: Stream> MessageStream<S> {
    pub fn new(stream: S) -> MessageStream<S> {
        MessageStream {
            stream: BufReader::new(stream),
            notifications: None,
        }
    }

    /// From now on, buffers the notifications that arrive during responses.
    pub fn keep_notifications(&mut self) {
        self.notifications.get_or_insert_default();
    }

    /// Waits for the next notification. Not cancel-safe: messages may be lost if this future is dropped.
    ///
    /// # Errors
    /// If the connection is lost, or a message other than a notification, notice or parameter status arrives.
    pub async fn notification(&mut self) -> Result<Message, SqlError> {
        if let Some(message) = self.notifications.as_mut().and_then(VecDeque::pop_front) {
            return Ok(message);
        }
        loop {
            let mut budget = ASYNCHRONOUS_BYTES_MAX;
            let message = self.read_any(&mut budget).await?;
            match message.kind {
                NOTIFICATION => return Ok(message),
                ERROR => return Err(SqlError::Server(server_error(&message.payload))),
                kind if ASYNCHRONOUS.contains(&kind) => {}
                _ => return Err(malformed()),
            }
        }
    }

    /// Reads the next message of a response, skipping asynchronous messages. All messages are charged to the
    /// budget.
    ///
    /// # Errors
    /// If the connection is lost, the budget is exceeded, or the bytes are not a message.
    pub async fn read(&mut self, budget: &mut usize) -> Result<Message, SqlError> {
        loop {
            let message = self.read_any(budget).await?;
            match &mut self.notifications {
                Some(kept) if message.kind == NOTIFICATION => kept.push_back(message),
                _ if ASYNCHRONOUS.contains(&message.kind) => {}
                _ => return Ok(message),
            }
        }
    }

    async fn read_any(&mut self, budget: &mut usize) -> Result<Message, SqlError> {
        let mut header = [0; 5];
        read_into(&mut self.stream, &mut header).await?;
        let [kind, length @ ..] = header;
        // The length includes its own four bytes.
        let length = usize::try_from(u32::from_be_bytes(length)).unwrap_or(usize::MAX);
        let length = length
            .checked_sub(4)
            .filter(|length| *length < MESSAGE_BYTES_LIMIT);
        let length = length.ok_or_else(malformed)?;
        spend(budget, length + header.len())?;
        let mut payload = vec![0; length];
        read_into(&mut self.stream, &mut payload).await?;
        Ok(Message { kind, payload })
    }

    /// Writes a message. The startup message has no type byte, so its `kind` is `None`.
    ///
    /// # Errors
    /// If the payload is too long, or the connection is lost.
    pub async fn write(&mut self, kind: Option<u8>, payload: &[u8]) -> Result<(), SqlError> {
        let length = u32::try_from(payload.len() + 4).ok();
        let length = length.filter(|_| payload.len() < MESSAGE_BYTES_LIMIT);
        let length = length.ok_or_else(|| SqlError::Lost("a statement is longer than 1 GiB".to_owned()))?;
        let mut message: Vec<u8> = kind.into_iter().chain(length.to_be_bytes()).collect();
        message.extend_from_slice(payload);
        send(&mut self.stream, &message).await
    }

    /// Polls for unsolicited data since the last response, waiting up to `wait`.
    pub async fn unsolicited(&mut self, wait: Duration) -> Unsolicited {
        loop {
            let kind = match arrived(&mut self.stream, wait).await {
                None => return Unsolicited::Nothing,
                Some(bytes) => bytes.first().copied(),
            };
            match kind {
                Some(kind) if ASYNCHRONOUS.contains(&kind) => {
                    let mut budget = ASYNCHRONOUS_BYTES_MAX;
                    // If the rest of the message does not arrive promptly, the connection is unusable.
                    let message = tokio::time::timeout(Duration::from_secs(1), self.read_any(&mut budget));
                    if !matches!(message.await, Ok(Ok(_))) {
                        return Unsolicited::End;
                    }
                }
                // An unsolicited error means that the server is closing the connection.
                None | Some(ERROR) => return Unsolicited::End,
                Some(_) => return Unsolicited::Answer,
            }
        }
    }
}

/// The error for bytes that are not the expected message.
pub fn malformed() -> SqlError {
    SqlError::Lost("the response is not in the PostgreSQL protocol".to_owned())
}

/// Reads the payload of an [`ERROR`].
pub fn server_error(payload: &[u8]) -> ServerError {
    let (mut severity, mut sqlstate, mut message) = (&b""[..], &b""[..], &b""[..]);
    let mut fields = Fields(payload);
    while let Some([kind]) = fields.bytes(1)
        && let Some(text) = fields.null_terminated()
    {
        match kind {
            // Old servers send only the localized severity, `S`. Prefer the non-localized `V`.
            b'S' if severity.is_empty() => severity = text,
            b'V' => severity = text,
            b'C' => sqlstate = text,
            b'M' => message = text,
            _ => {}
        }
    }
    ServerError {
        number: None,
        sqlstate: visible(&String::from_utf8_lossy(sqlstate), 5),
        message: visible(&String::from_utf8_lossy(message), MESSAGE_CHARS_MAX),
        is_fatal: matches!(severity, b"FATAL" | b"PANIC"),
    }
}

impl<'a> Fields<'a> {
    /// Reads a big-endian 16-bit integer.
    pub fn short(&mut self) -> Option<u16> {
        let bytes = self.bytes(2)?.try_into().ok()?;
        Some(u16::from_be_bytes(bytes))
    }

    /// Reads a big-endian 32-bit integer.
    pub fn long(&mut self) -> Option<i32> {
        let bytes = self.bytes(4)?.try_into().ok()?;
        Some(i32::from_be_bytes(bytes))
    }

    /// Reads a column value, which is a string or NULL. `Some(None)` is NULL.
    pub fn text_or_null(&mut self) -> Option<Option<&'a [u8]>> {
        match self.long()? {
            -1 => Some(None),
            length => self.bytes(usize::try_from(length).ok()?).map(Some),
        }
    }
}
