//! Packets of the MySQL protocol: framing, fields and error packets.
//!
//! Servers are under test and untrusted: a packet never allocates more than the remaining budget, regardless
//! of its declared length.

use crate::sql::fields::{Fields, Stream, read_into, send, spend};
use crate::sql::{MESSAGE_CHARS_MAX, ServerError, SqlError};
use crate::unsolicited::{Unsolicited, arrived};
use history::text::visible;
use std::time::Duration;
use tokio::io::BufReader;

/// First byte of a packet that reports success.
pub const OK: u8 = 0;
/// First byte of a packet that reports an error.
pub const ERROR: u8 = 0xff;
/// First byte of a packet that ends a list.
pub const END: u8 = 0xfe;
/// The byte that encodes NULL.
const NULL: u8 = 0xfb;

/// A payload of this size or more continues in the next packet, which is not supported.
const PAYLOAD_BYTES_LIMIT: usize = 0xff_ffff;

/// Errors after which the server closes the connection: shutdown, `KILL`, and idle timeout.
const FATAL: [u16; 3] = [1053, 1927, 4031];

/// A stream of packets, which have sequence numbers within each exchange.
#[derive(Debug)]
pub struct PacketStream<S> {
    stream: BufReader<S>,
    next_number: u8,
}

impl<S: Stream> PacketStream<S> {
    pub fn new(stream: S) -> PacketStream<S> {
        PacketStream {
            stream: BufReader::new(stream),
            next_number: 0,
        }
    }

    /// Replaces the stream, as a TLS handshake does, and keeps the sequence number. Bytes that arrived before
    /// the handshake are dropped, because they are not authenticated.
    pub async fn upgrade<T: Stream, F>(
        self,
        upgrade: impl FnOnce(S) -> F,
    ) -> Result<PacketStream<T>, SqlError>
    where
        F: Future<Output = std::io::Result<T>>,
    {
        Ok(PacketStream {
            stream: BufReader::new(upgrade(self.stream.into_inner()).await?),
            next_number: self.next_number,
        })
    }

    /// Begins an exchange: the next packet is a command.
    pub fn begin_exchange(&mut self) {
        self.next_number = 0;
    }

    /// Reads the payload of a packet, and charges the whole packet to the budget.
    ///
    /// # Errors
    /// If the connection is lost, the budget is exceeded, or the sequence number is wrong.
    pub async fn read(&mut self, budget: &mut usize) -> Result<Vec<u8>, SqlError> {
        let mut header = [0; 4];
        read_into(&mut self.stream, &mut header).await?;
        let [low, middle, high, number] = header;
        if number != self.next_number {
            return Err(malformed());
        }
        self.next_number = number.wrapping_add(1);
        let length = usize::from(low) | (usize::from(middle) << 8) | (usize::from(high) << 16);
        spend(budget, length + header.len())?;
        let mut payload = vec![0; length];
        read_into(&mut self.stream, &mut payload).await?;
        Ok(payload)
    }

    /// Writes a packet.
    ///
    /// # Errors
    /// If the payload is too long, or the connection is lost.
    pub async fn write(&mut self, payload: &[u8]) -> Result<(), SqlError> {
        if payload.len() >= PAYLOAD_BYTES_LIMIT {
            return Err(SqlError::Lost("a statement is longer than 16 MiB".to_owned()));
        }
        let mut packet = payload.len().to_le_bytes()[..3].to_vec();
        packet.push(self.next_number);
        packet.extend_from_slice(payload);
        self.next_number = self.next_number.wrapping_add(1);
        send(&mut self.stream, &packet).await
    }

    /// Polls for unsolicited data since the last response, waiting up to `wait`.
    pub async fn unsolicited(&mut self, wait: Duration) -> Unsolicited {
        match arrived(&mut self.stream, wait).await {
            None => Unsolicited::Nothing,
            // An error packet with sequence number 0 means that the server is closing the connection.
            Some([] | [_, _, _, 0, ERROR, ..]) => Unsolicited::End,
            Some(_) => Unsolicited::Answer,
        }
    }
}

/// The error for bytes that are not the expected packet.
pub fn malformed() -> SqlError {
    SqlError::Lost("the response is not in the MySQL protocol".to_owned())
}

/// Reads the error in a packet that begins with [`ERROR`].
pub fn server_error(payload: &[u8]) -> SqlError {
    let mut fields = Fields(payload);
    let number = fields
        .bytes(3)
        .map(|bytes| u16::from_le_bytes([bytes[1], bytes[2]]));
    let Some(number) = number else {
        return malformed();
    };
    // Errors from before the login have no SQLSTATE.
    let (sqlstate, message) = match fields.0.strip_prefix(b"#") {
        Some(rest) => rest.split_at(rest.len().min(5)),
        None => (&b"HY000"[..], fields.0),
    };
    SqlError::Server(ServerError {
        number: Some(number),
        sqlstate: visible(&String::from_utf8_lossy(sqlstate), 5),
        message: visible(&String::from_utf8_lossy(message), MESSAGE_CHARS_MAX),
        is_fatal: FATAL.contains(&number),
    })
}

impl<'a> Fields<'a> {
    /// Reads a little-endian integer of `length` bytes, at most eight.
    pub fn number(&mut self, length: usize) -> Option<u64> {
        let bytes = self.bytes(length)?.iter().rev();
        Some(bytes.fold(0_u64, |number, byte| (number << 8) | u64::from(*byte)))
    }

    /// Reads a length-encoded integer.
    pub fn length_encoded_int(&mut self) -> Option<u64> {
        match self.number(1)? {
            0xfc => self.number(2),
            0xfd => self.number(3),
            0xfe => self.number(8),
            small if small < u64::from(NULL) => Some(small),
            _ => None,
        }
    }

    /// Reads a length-encoded string.
    pub fn text(&mut self) -> Option<&'a [u8]> {
        let length = usize::try_from(self.length_encoded_int()?).ok()?;
        self.bytes(length)
    }

    /// Reads a column value, which is a string or NULL. `Some(None)` is NULL.
    pub fn value(&mut self) -> Option<Option<&'a [u8]>> {
        match self.0.strip_prefix(&[NULL]) {
            Some(rest) => {
                self.0 = rest;
                Some(None)
            }
            None => self.text().map(Some),
        }
    }
}
