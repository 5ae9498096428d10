//! Decompresses gzip and Zstandard, which are detected by their magic bytes.

use std::io::{self, BufRead, BufReader, Cursor, Read};

use flate2::bufread::MultiGzDecoder;
use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError};
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};

/// Returns a reader of the uncompressed content. Uncompressed input is passed through.
pub fn decompress<'a>(reader: impl Read + 'a) -> io::Result<Box<dyn Read + 'a>> {
    let mut reader = BufReader::with_capacity(64 << 10, reader);
    let mut start = Vec::new();
    reader.by_ref().take(4).read_to_end(&mut start)?;
    let kind = start.clone();
    let whole = Cursor::new(start).chain(reader);
    Ok(match kind[..] {
        [0x1f, 0x8b, ..] => Box::new(MultiGzDecoder::new(whole)),
        // The second pattern is a skippable frame, which some files start with.
        [0x28, 0xb5, 0x2f, 0xfd] | [0x50..=0x5f, 0x2a, 0x4d, 0x18] => Box::new(Zstandard {
            frame: FrameDecoder::new(),
            source: whole,
        }),
        _ => Box::new(whole),
    })
}

/// Reads a sequence of frames, because `ruzstd` decodes only one frame at a time.
struct Zstandard<R> {
    frame: FrameDecoder,
    source: R,
}

impl<R: BufRead> Read for Zstandard<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.frame.can_collect() == 0 {
            if !self.frame.is_finished() {
                let one = BlockDecodingStrategy::UptoBlocks(1);
                self.frame
                    .decode_blocks(&mut self.source, one)
                    .map_err(io::Error::other)?;
            } else if self.source.fill_buf()?.is_empty() {
                return Ok(0);
            } else {
                self.next_frame()?;
            }
        }
        self.frame.read(buffer)
    }
}

impl<R: BufRead> Zstandard<R> {
    fn next_frame(&mut self) -> io::Result<()> {
        match self.frame.reset(&mut self.source) {
            Err(FrameDecoderError::ReadFrameHeaderError(ReadFrameHeaderError::SkipFrame {
                length, ..
            })) => {
                let mut skipped = self.source.by_ref().take(length.into());
                io::copy(&mut skipped, &mut io::sink()).map(drop)
            }
            result => result.map_err(io::Error::other),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use flate2::{Compression, write::GzEncoder};
    use ruzstd::encoding::{CompressionLevel, compress_to_vec};

    use super::*;

    fn read(compressed: &[u8]) -> Vec<u8> {
        let mut content = Vec::new();
        decompress(compressed).unwrap().read_to_end(&mut content).unwrap();
        content
    }

    #[test]
    fn content_may_have_several_compressed_parts() {
        let part = vec![7; 300_000];
        let whole = [&part[..], &part[..]].concat();
        let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
        gzip.write_all(&part).unwrap();
        let gzip = gzip.finish().unwrap();
        assert!(read(&[&gzip[..], &gzip[..]].concat()) == whole);

        let skipped = [0x50, 0x2a, 0x4d, 0x18, 3, 0, 0, 0, 1, 2, 3];
        let frame = compress_to_vec(&part[..], CompressionLevel::Fastest);
        assert!(read(&[&skipped[..], &frame, &skipped, &frame, &skipped].concat()) == whole);
    }

    #[test]
    fn uncompressed_content_is_passed_through() {
        for content in ["", "ab", "plain text"] {
            assert_eq!(read(content.as_bytes()), content.as_bytes());
        }
    }
}
