//! WebSocket frames (RFC 6455): masked, fragmented, or compressed (RFC 7692).

use super::format::Format;
use super::http::Message;
use super::reader::{Error, Reader, Result, ensure};
use flate2::{Decompress, FlushDecompress};

const FINAL: u8 = 0x80;
const COMPRESSED: u8 = 0x40;
const MASKED: u8 = 0x80;
const MESSAGE_BYTES_MAX: usize = 256 << 10;

#[derive(Default)]
pub struct WebSocket {
    is_open: bool,
    /// The fragments of the current message.
    message: Vec<u8>,
    is_compressed: bool,
    /// A compressed message can refer to the earlier messages.
    inflater: Option<Decompress>,
}

impl WebSocket {
    /// Both directions begin with an HTTP message.
    pub fn begins(start: &[u8]) -> bool {
        Message::parse(start).is_some_and(|message| message.has("upgrade", "websocket"))
    }

    fn end_message(&mut self) -> Result<String> {
        let mut message = std::mem::take(&mut self.message);
        if std::mem::take(&mut self.is_compressed) {
            message.extend([0, 0, 0xff, 0xff]);
            let mut inflated = Vec::with_capacity(MESSAGE_BYTES_MAX);
            let inflater = self.inflater.get_or_insert_with(|| Decompress::new(false));
            let status = inflater.decompress_vec(&message, &mut inflated, FlushDecompress::Sync);
            ensure(status.is_ok() && inflated.len() < MESSAGE_BYTES_MAX)?;
            message = inflated;
        }
        Ok(super::body(&message).unwrap_or_else(|| super::spelled(&message)) + "\n")
    }
}

impl Format for WebSocket {
    fn read(&mut self, input: &mut Reader<'_>) -> Result<String> {
        if !std::mem::replace(&mut self.is_open, true) {
            let frames = Message::parse(input.rest()).ok_or(Error::Invalid)?.rest;
            input.take((input.rest().len() - frames.len()) as u64)?;
            return Ok(String::new());
        }
        let (first, second) = (input.byte()?, input.byte()?);
        let length = match second & !MASKED {
            126 => input.big_endian(2)?,
            127 => input.big_endian(8)?,
            short => short.into(),
        };
        let mask = if second & MASKED == 0 {
            &[0]
        } else {
            input.take(4)?
        };
        let content = input.take(length)?.iter().zip(mask.iter().cycle());
        match first & 0x0f {
            0..=2 => self.message.extend(content.map(|(byte, mask)| byte ^ mask)),
            8 => return Ok("(WebSocket close)\n".to_owned()),
            9 | 10 => return Ok(String::new()),
            _ => return Err(Error::Invalid),
        }
        self.is_compressed |= first & COMPRESSED != 0;
        ensure(self.message.len() <= MESSAGE_BYTES_MAX)?;
        if first & FINAL == 0 {
            return Ok(String::new());
        }
        self.end_message()
    }

    fn framing(&self) -> &'static str {
        "WebSocket frames without content"
    }
}
