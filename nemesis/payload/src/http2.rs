//! HTTP/2 without encryption (RFC 9113). `grpc` reads the streams that are gRPC calls.

use super::format::Format;
use super::grpc::{Direction, Event, Part};
use super::reader::{Error, Reader, Result, ensure};

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const CONTINUATION: u8 = 9;
const END_STREAM: u8 = 0x01;
const END_HEADERS: u8 = 0x04;
const PADDED: u8 = 0x08;
const PRIORITY: u8 = 0x20;
/// The limit on a block of headers, on its text, and on the table that compresses headers.
const HEADER_BYTES_MAX: usize = 64 << 10;

/// The text, in parentheses, of a message that only maintains an HTTP/2 connection.
pub const CONTROL_FRAMES: &str = "HTTP/2 frames without content";

pub struct Http2 {
    table: loona_hpack::Decoder<'static>,
    /// The fragments of a block of headers that a later frame completes.
    block: Vec<u8>,
    /// Whether that block is the last part of its stream.
    block_ends_stream: bool,
    grpc: Direction,
}

impl Default for Http2 {
    fn default() -> Http2 {
        let mut table = loona_hpack::Decoder::new();
        table.set_max_allowed_table_size(HEADER_BYTES_MAX);
        Http2 {
            table,
            block: Vec::new(),
            block_ends_stream: false,
            grpc: Direction::default(),
        }
    }
}

impl Http2 {
    /// A client begins with the preface, and a server with its settings.
    pub fn begins(start: &[u8]) -> bool {
        let is_setting = |setting: &[u8]| setting[0] != 0 || setting[1] != 0;
        match start {
            [0, 0, length, SETTINGS, 0, 0, 0, 0, 0, rest @ ..] if length % 6 == 0 => {
                // A struct of integers that begins with 4 and 0 looks like empty settings, and then like DATA.
                let is_frame = |next: &[u8]| next.is_empty() || matches!(next, [_, _, _, 1..=9, ..]);
                let parts = rest.split_at_checked(usize::from(*length));
                parts.is_some_and(|(settings, next)| settings.chunks(6).all(is_setting) && is_frame(next))
            }
            _ => start.starts_with(PREFACE),
        }
    }

    fn headers(&mut self, stream: u64) -> Result<String> {
        let mut path = None;
        let mut text = String::new();
        let block = std::mem::take(&mut self.block);
        let decoded = self.table.decode_with_cb(&block, |name, value| {
            if text.len() > HEADER_BYTES_MAX {
                return;
            }
            match (
                &*String::from_utf8_lossy(&name),
                &*String::from_utf8_lossy(&value),
            ) {
                (":status", "200") | ("grpc-status", "0") | ("grpc-message", "") => {}
                ("content-type", value) if value.starts_with("application/grpc") => self.grpc.open(stream),
                (":path", value) => path = Some(value.to_owned()),
                (":status", value) => text.insert_str(0, &format!("{value} ")),
                (name, _) if name.starts_with(':') => {}
                (name, value) => text.extend(super::http::own_header(name, value)),
            }
        });
        decoded.map_err(|_| Error::Invalid)?;
        let whole = path
            .as_ref()
            .map_or_else(|| text.clone(), |path| format!("{path} {text}"));
        self.grpc.add(stream, Part::Headers { path, text });
        if self.block_ends_stream {
            self.grpc.add(stream, Part::End);
        }
        Ok(whole)
    }
}

impl Format for Http2 {
    fn read(&mut self, input: &mut Reader<'_>) -> Result<String> {
        if input.skip(PREFACE) {
            self.grpc.is_client = true;
            return Ok(String::new());
        }
        let (length, kind, flags) = (input.big_endian(3)?, input.byte()?, input.byte()?);
        let (stream, mut content) = (input.big_endian(4)?, input.take(length)?);
        if matches!(kind, DATA | HEADERS) && flags & PADDED != 0 {
            let (padding, rest) = content.split_first().ok_or(Error::Invalid)?;
            content = &rest[..rest
                .len()
                .checked_sub(usize::from(*padding))
                .ok_or(Error::Invalid)?];
        }
        if kind == HEADERS && flags & PRIORITY != 0 {
            content = content.get(5..).ok_or(Error::Invalid)?;
        }
        match kind {
            DATA => {
                let text = self.grpc.read(stream, content);
                if flags & END_STREAM != 0 {
                    self.grpc.add(stream, Part::End);
                }
                Ok(match text {
                    Some(text) => text,
                    None if content.is_empty() => String::new(),
                    None => super::body(content).unwrap_or_else(|| super::spelled(content)) + "\n",
                })
            }
            HEADERS | CONTINUATION => {
                if kind == HEADERS {
                    self.block_ends_stream = flags & END_STREAM != 0;
                }
                self.block.extend(content);
                ensure(self.block.len() <= HEADER_BYTES_MAX)?;
                if flags & END_HEADERS == 0 {
                    return Ok(String::new());
                }
                self.headers(stream)
            }
            RST_STREAM => {
                self.grpc.add(stream, Part::Reset);
                Ok("(request cancelled)\n".to_owned())
            }
            _ => Ok(String::new()),
        }
    }

    fn framing(&self) -> &'static str {
        if self.grpc.has_partial_message() {
            "part of a message"
        } else {
            CONTROL_FRAMES
        }
    }

    fn take_events(&mut self) -> Vec<Event> {
        std::mem::take(&mut self.grpc.events)
    }
}
