//! The readable form of the bytes of a message.
//!
//! A format that identifies itself becomes text when the message is sent, with JSON for its values. The search, step
//! files and stories then treat it like any text. Other content stays binary, and [`guess()`] reads it for a story.
//!
//! The bytes are untrusted: nothing is executed, and `reader`, `value` and `inflate` bound depth, work and size. The
//! caller removes secrets from the results, and escapes them.
//!
//! Read next: `format` and `stream`, then any format.

mod abridge;
mod base64_text;
mod format;
mod gob;
mod grpc;
mod grpc_calls;
mod guess;
mod http;
mod http2;
mod inflate;
mod java;
mod message_pack;
mod named;
mod pickle;
mod protobuf;
mod raw;
mod reader;
mod stream;
#[cfg(test)]
mod tests;
mod value;
mod websocket;
mod xml_rpc;

pub use abridge::abridged;
pub use base64_text::base64_text;
pub use grpc_calls::GrpcCalls;
pub use guess::{Guess, guess, protobuf_texts};
pub use http::{StartLine, http, http_body};
pub use http2::CONTROL_FRAMES;
pub use named::messages_of_type;
pub use raw::{from_hex, hex, spelled, whole_hex};
pub use stream::{PARTIAL_MESSAGE, Stream};

/// The sizes of a length prefix.
const PREFIX_BYTES: [usize; 3] = [2, 4, 8];
/// The most compressed streams that are inflated from one message, which bounds the time and memory for its label.
const STREAMS_MAX: usize = 64;

/// The text of a message that needs no earlier message. `None` for binary content of an unknown format.
pub fn text(payload: &[u8]) -> Option<String> {
    http::summary(payload).or_else(|| body(payload))
}

/// Whether the content is a text as it stands, or after a length prefix.
pub fn is_text(payload: &[u8]) -> bool {
    let are_plain = |frames: Vec<&[u8]>| frames.len() == 1 && plain(frames[0]).is_some();
    plain(payload).is_some() || framings(payload).any(are_plain)
}

/// Whether the content or its HTTP body begins like a stream of zlib or gzip, as it stands or after a length prefix.
pub fn is_compressed(payload: &[u8]) -> bool {
    let body = http::Message::parse(payload).map(|message| message.content());
    let content = body.as_deref().unwrap_or(payload);
    plain(content).is_none() && compressed_frames(content).is_some()
}

/// The text of a message or of the body of an HTTP or WebSocket message.
fn body(payload: &[u8]) -> Option<String> {
    uncompressed(payload).or_else(|| compressed(payload))
}

/// The text of compressed streams, with `…` for those beyond the limits. Their content is not inflated again.
fn compressed(payload: &[u8]) -> Option<String> {
    let mut lines: Vec<String> = Vec::new();
    for mut rest in compressed_frames(payload)? {
        while !rest.is_empty() {
            if lines.len() == STREAMS_MAX
                || lines.iter().map(String::len).sum::<usize>() > format::TEXT_BYTES_MAX
            {
                // A sender that spins repeats one message.
                lines.dedup();
                return Some(lines.join("\n") + "\n…");
            }
            let content = inflate::next(&mut rest)?;
            lines.push(pickle::with_inner_values(&content).or_else(|| uncompressed(&content))?);
        }
    }
    Some(lines.join("\n"))
}

/// The frames of the content, or else the whole content, if each begins like a compressed stream.
fn compressed_frames(payload: &[u8]) -> Option<Vec<&[u8]>> {
    let mut splits = framings(payload).chain([vec![payload]]);
    splits.find(|frames| frames.iter().all(|frame| inflate::has_header(frame)))
}

fn uncompressed(payload: &[u8]) -> Option<String> {
    let lines = |frames: Vec<&[u8]>| frames.into_iter().map(document).collect::<Option<Vec<_>>>();
    document(payload).or_else(|| Some(framings(payload).find_map(lines)?.join("\n")))
}

/// The text of content without framing.
fn document(payload: &[u8]) -> Option<String> {
    match plain(payload).map(str::trim) {
        Some(text) => Some(xml_rpc::text(text).unwrap_or_else(|| text.to_owned())),
        None => stream::whole(payload).or_else(|| message_pack::text(payload)),
    }
}

/// Content without control characters. C programs often send the zeros after a string too.
fn plain(payload: &[u8]) -> Option<&str> {
    let text = std::str::from_utf8(payload).ok()?.trim_end_matches('\0');
    let is_readable = |char: char| !char.is_control() || char.is_ascii_whitespace();
    (!text.is_empty() && text.chars().all(is_readable)).then_some(text)
}

/// The ways to split the content into frames that each follow their length, in either byte order.
fn framings(payload: &[u8]) -> impl Iterator<Item = Vec<&[u8]>> {
    let forms = PREFIX_BYTES
        .into_iter()
        .flat_map(|bytes| [(bytes, true), (bytes, false)]);
    forms.filter_map(move |(bytes, is_big_endian)| {
        let (mut rest, mut frames) = (payload, Vec::new());
        while !rest.is_empty() {
            let (prefix, after) = rest.split_at_checked(bytes)?;
            let length = if is_big_endian {
                reader::big_endian(prefix)
            } else {
                reader::little_endian(prefix)
            };
            let (frame, after) = after.split_at_checked(usize::try_from(length).ok()?)?;
            frames.push(Some(frame).filter(|frame| !frame.is_empty())?);
            rest = after;
        }
        (!frames.is_empty()).then_some(frames)
    })
}
