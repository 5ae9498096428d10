//! zlib and gzip. Both identify themselves by a header and a checksum.

use flate2::bufread::{GzDecoder, ZlibDecoder};
use std::io::Read;

/// The most bytes that one stream may inflate to.
const BYTES_MAX: usize = 256 << 10;

/// Whether the content has the header of zlib (RFC 1950) or gzip (RFC 1952).
pub fn has_header(bytes: &[u8]) -> bool {
    match *bytes {
        [0x1f, 0x8b, 8, ..] => true,
        [method, flags, ..] => method & 0x8f == 8 && u16::from_be_bytes([method, flags]).is_multiple_of(31),
        _ => false,
    }
}

/// Inflates the stream at the beginning of `rest`, and advances `rest`. `None` if the stream is damaged or too large.
pub fn next(rest: &mut &[u8]) -> Option<Vec<u8>> {
    let decoder: Box<dyn Read + '_> = match rest.first() {
        _ if !has_header(rest) => return None,
        Some(0x1f) => Box::new(GzDecoder::new(rest)),
        _ => Box::new(ZlibDecoder::new(rest)),
    };
    let mut bytes = Vec::new();
    let length = decoder.take(BYTES_MAX as u64 + 1).read_to_end(&mut bytes).ok()?;
    (length <= BYTES_MAX).then_some(bytes)
}

/// Inflates content that is exactly one stream.
pub fn whole(mut bytes: &[u8]) -> Option<Vec<u8>> {
    next(&mut bytes).filter(|_| bytes.is_empty())
}
