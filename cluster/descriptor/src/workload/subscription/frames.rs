//! Splits the HTTP response of a subscription into messages.

use super::StreamFormat;
use crate::Invalid;
use crate::error::invalid;

/// Maximum length of a message. Servers batch many events after a slow client has paused.
const MESSAGE_BYTES_MAX: usize = 16 << 20;

/// An incremental splitter of a byte stream into messages.
#[derive(Debug)]
pub struct Frames {
    format: StreamFormat,
    buffer: Vec<u8>,
    /// The number of bytes at the start of the buffer that have been consumed.
    read: usize,
}

impl Frames {
    pub(super) fn new(format: StreamFormat) -> Frames {
        Frames {
            format,
            buffer: Vec::new(),
            read: 0,
        }
    }

    /// Appends bytes of the response.
    ///
    /// # Errors
    /// If a message is too long.
    pub fn feed(&mut self, bytes: &[u8]) -> Result<(), Invalid> {
        self.buffer.drain(..self.read);
        self.read = 0;
        if self.buffer.len() + bytes.len() > MESSAGE_BYTES_MAX {
            return Err(invalid!("a message is longer than {MESSAGE_BYTES_MAX} bytes"));
        }
        self.buffer.extend_from_slice(bytes);
        Ok(())
    }

    /// Returns the next complete message. Call it until it returns `None`.
    pub fn next_message(&mut self) -> Option<Vec<u8>> {
        match self.format {
            StreamFormat::JsonLines => loop {
                let line = self.line()?;
                if !line.is_empty() {
                    return Some(line);
                }
            },
            StreamFormat::ServerSentEvents => self.server_sent_event(),
        }
    }

    /// The next line, trimmed.
    fn line(&mut self) -> Option<Vec<u8>> {
        let rest = &self.buffer[self.read..];
        let length = rest.iter().position(|byte| *byte == b'\n')?;
        let line = rest[..length].trim_ascii().to_vec();
        self.read += length + 1;
        Some(line)
    }

    /// The data of the next event that has data. An empty line ends an event.
    fn server_sent_event(&mut self) -> Option<Vec<u8>> {
        let start = self.read;
        let mut data: Option<Vec<u8>> = None;
        while let Some(line) = self.line() {
            if line.is_empty() {
                match data {
                    Some(data) => return Some(data),
                    None => continue,
                }
            }
            // Ignore the other fields: event names, IDs and comments.
            if let Some(value) = line.strip_prefix(b"data:") {
                let data = data.get_or_insert_default();
                if !data.is_empty() {
                    data.push(b'\n');
                }
                data.extend_from_slice(value.trim_ascii_start());
            }
        }
        // The event is not complete yet.
        self.read = start;
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The messages of a stream that arrives in pieces of this size.
    fn messages(format: StreamFormat, stream: &str, size: usize) -> Vec<String> {
        let mut frames = Frames::new(format);
        let mut messages = Vec::new();
        for piece in stream.as_bytes().chunks(size) {
            frames.feed(piece).unwrap();
            while let Some(message) = frames.next_message() {
                messages.push(String::from_utf8(message).unwrap());
            }
        }
        messages
    }

    #[test]
    fn messages_do_not_depend_on_how_the_bytes_arrive() {
        let lines = "{\"a\":1}\n\n{\"b\":2}\r\n{\"c\":";
        let events = ": hello\n\nid: 5\ndata: {\"a\":\ndata: 1}\n\ndata:{\"b\":2}\n\ndata: {";
        for size in 1..20 {
            assert_eq!(
                messages(StreamFormat::JsonLines, lines, size),
                ["{\"a\":1}", "{\"b\":2}"]
            );
            assert_eq!(
                messages(StreamFormat::ServerSentEvents, events, size),
                ["{\"a\":\n1}", "{\"b\":2}"]
            );
        }
    }

    #[test]
    fn a_message_that_never_ends_is_refused() {
        let mut frames = Frames::new(StreamFormat::JsonLines);
        let piece = vec![b'x'; MESSAGE_BYTES_MAX / 4];
        assert!((0..4).all(|_| frames.feed(&piece).is_ok()));
        assert!(frames.feed(&piece).is_err());
    }
}
