//! Joins the frames of each gRPC call into messages, in one direction of a connection.

use crate::reader::big_endian;
use crate::{inflate, spelled};
use std::collections::BTreeMap;

/// The most calls of a connection that are followed. Beyond that, the oldest call is forgotten.
pub(super) const CALLS_MAX: usize = 1024;
/// The flag for compression, and the length.
const PREFIX_BYTES: usize = 5;
/// Only this much of a message is kept.
const MESSAGE_BYTES_MAX: usize = 256 << 10;
/// The most compressed messages that are unpacked from one write.
const UNPACKED_MAX: usize = 64;

/// A part of a call.
pub struct Event {
    /// The number of the HTTP/2 stream.
    pub stream: u64,
    pub is_request: bool,
    pub part: Part,
}

#[derive(PartialEq)]
pub enum Part {
    /// Headers or trailers. `text` lacks the standard headers.
    Headers {
        path: Option<String>,
        text: String,
    },
    Message(Vec<u8>),
    /// The size of a message that is too large, or has an unknown compression.
    Unread(usize),
    /// Bytes of a message that a later frame completes.
    Fragment,
    End,
    Reset,
}

#[derive(Default)]
pub struct Direction {
    pub is_client: bool,
    pub events: Vec<Event>,
    /// The unfinished message of each open call, by its stream.
    buffers: BTreeMap<u64, Buffer>,
}

#[derive(Default)]
struct Buffer {
    kept: Vec<u8>,
    /// The number of bytes so far, with the prefix.
    length: usize,
}

impl Buffer {
    /// The number of bytes up to the end of the prefix, and then up to the end of the message.
    fn missing(&self) -> usize {
        PREFIX_BYTES + self.kept.get(1..PREFIX_BYTES).map_or(0, big_endian) as usize - self.length
    }
}

impl Direction {
    /// Marks a stream as a gRPC call.
    pub fn open(&mut self, stream: u64) {
        if self.buffers.len() == CALLS_MAX {
            self.buffers.pop_first();
        }
        self.buffers.entry(stream).or_default();
    }

    /// Records a part, if the stream is a call. A reset can follow the end of a call's direction.
    pub fn add(&mut self, stream: u64, part: Part) {
        if self.buffers.contains_key(&stream) || part == Part::Reset {
            if matches!(part, Part::End | Part::Reset) {
                self.buffers.remove(&stream);
            }
            self.events.push(Event {
                stream,
                is_request: self.is_client,
                part,
            });
        }
    }

    /// Returns a line for each message that a DATA frame completes. `None` if the stream is no call.
    pub fn read(&mut self, stream: u64, mut data: &[u8]) -> Option<String> {
        let mut text = String::new();
        while !data.is_empty() {
            let buffer = self.buffers.get_mut(&stream)?;
            let bytes = data.split_off(..buffer.missing().min(data.len()))?;
            buffer.kept.extend(bytes);
            buffer.kept.truncate(MESSAGE_BYTES_MAX);
            buffer.length += bytes.len();
            if buffer.missing() == 0 {
                let whole = std::mem::take(buffer);
                text += &(self.complete(stream, &whole) + "\n");
            } else if data.is_empty() {
                self.add(stream, Part::Fragment);
            }
        }
        Some(text)
    }

    fn complete(&mut self, stream: u64, Buffer { kept, length }: &Buffer) -> String {
        let content = &kept[PREFIX_BYTES..];
        let (text, message) = match kept[0] {
            // The fields that are cut off would read as zeros.
            _ if kept.len() < *length => (None, None),
            0 => (unnamed(content), Some(content.to_vec())),
            _ if self.events.len() < UNPACKED_MAX => (None, inflate::whole(content)),
            _ => (None, None),
        };
        self.add(
            stream,
            message.map_or(Part::Unread(length - PREFIX_BYTES), Part::Message),
        );
        text.unwrap_or_else(|| spelled(kept))
    }

    pub fn has_partial_message(&self) -> bool {
        self.events.iter().any(|event| event.part == Part::Fragment)
    }
}

/// The text of a message without a schema. Some programs send JSON or pickles in place of protobuf.
pub(super) fn unnamed(message: &[u8]) -> Option<String> {
    super::protobuf::message(message)
        .map(|value| value.to_string())
        .or_else(|| super::body(message))
}
