//! Overwrites the secrets in a finished capture.
//!
//! The writer sees one packet at a time. It misses a secret that is split across TCP segments, IP fragments or
//! the chunks of an HTTP body, and a token that becomes a secret only after its response. Readers such as the
//! report reassemble packets, so this module does too.

use super::super::headers::Headers;
use super::super::pcapng;
use etherparse::Ipv4HeaderSlice;
use protocols::secret;
use regex::bytes::Regex;
use std::collections::HashMap;
use std::fs::File;
use std::io::{self, BufReader};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::LazyLock;

/// A stream is reassembled in windows of this size. It divides 2^32, where sequence numbers wrap.
const WINDOW_BYTES: u32 = 1 << 20;
/// Windows overlap, so that one of them has both the segment in which a secret begins and the whole secret.
const OVERLAP_BYTES: u32 = (64 << 10) + secret::ENCODED_BYTES_MAX as u32;
/// The byte that [`secret::overwrite`] writes.
const MASK: u8 = b'*';

/// The end of a chunk of an HTTP body, and the size of the next chunk (RFC 9112, section 7.1).
static CHUNK_BOUNDARY: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"\r\n[0-9a-fA-F]+(;[ -~]*)?\r\n").expect("the expression is valid"));

/// The bytes that a reader would reassemble, between two addresses.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Stream {
    /// One direction of a TCP connection, by its ports.
    Tcp(u16, u16),
    /// A fragmented datagram, by its identification.
    Fragments(u16),
}

#[derive(PartialEq, Eq, Hash)]
struct Window {
    addresses: [[u8; 4]; 2],
    stream: Stream,
    /// Position of the window in the stream.
    start: u32,
}

/// The payload of one packet.
struct Piece {
    file_offset: u64,
    /// The bytes of its window that the payload has.
    range: Range<usize>,
}

/// Overwrites the secrets that this process knows.
pub fn overwrite(path: &Path) -> io::Result<()> {
    if !secret::exist() {
        return Ok(());
    }
    let file = File::options().read(true).write(true).open(path)?;
    let mut windows: HashMap<Window, Vec<Piece>> = HashMap::new();
    pcapng::read_packets(BufReader::new(&file), |offset, packet| {
        for (window, piece) in pieces(packet, offset) {
            windows.entry(window).or_default().push(piece);
        }
        if secret::overwrite(packet) {
            file.write_all_at(packet, offset)?;
        }
        Ok(())
    })?;
    windows
        .values()
        .try_for_each(|pieces| overwrite_window(&file, pieces))
}

/// The place of a packet's payload in one or two windows. Empty if the packet is not part of a stream.
fn pieces(packet: &[u8], file_offset: u64) -> Vec<(Window, Piece)> {
    let (Ok(ip), headers) = (Ipv4HeaderSlice::from_slice(packet), Headers::parse(packet)) else {
        return Vec::new();
    };
    let (stream, position, payload) = match headers.ports.zip(headers.sequence) {
        _ if headers.payload.is_empty() => return Vec::new(),
        _ if !headers.is_whole => {
            let position = u32::from(ip.fragments_offset().value()) * 8;
            (Stream::Fragments(ip.identification()), position, headers.body)
        }
        Some(((from, to), sequence)) => (Stream::Tcp(from, to), sequence, headers.payload),
        None => return Vec::new(),
    };
    let own = position - position % WINDOW_BYTES;
    let previous = (position - own < OVERLAP_BYTES).then_some(own.wrapping_sub(WINDOW_BYTES));
    let place = |start: u32| {
        let window = Window {
            addresses: [ip.source(), ip.destination()],
            stream,
            start,
        };
        let from = position.wrapping_sub(start) as usize;
        let piece = Piece {
            file_offset: file_offset + payload.start as u64,
            range: from..from + payload.len(),
        };
        (window, piece)
    };
    previous.into_iter().chain([own]).map(place).collect()
}

/// Reassembles a window, and overwrites its secrets in every packet that has a part of them.
fn overwrite_window(file: &File, pieces: &[Piece]) -> io::Result<()> {
    let start = pieces.iter().map(|piece| piece.range.start).min().unwrap_or(0);
    let end = pieces.iter().map(|piece| piece.range.end).max().unwrap_or(0);
    let read = |piece: &Piece| {
        let mut payload = vec![0; piece.range.len()];
        file.read_exact_at(&mut payload, piece.file_offset)
            .map(|()| payload)
    };
    let mut stream = vec![0; end - start];
    for piece in pieces {
        // A retransmission may have the whole secret, which the writer has overwritten.
        let places = stream[piece.range.start - start..].iter_mut().zip(read(piece)?);
        places
            .filter(|(known, _)| **known != MASK)
            .for_each(|(known, byte)| *known = byte);
    }
    secret::overwrite(&mut stream);
    overwrite_across_chunks(&mut stream);
    for piece in pieces {
        let places = piece.range.start - start..piece.range.end - start;
        if stream[places.clone()].contains(&MASK) {
            let mut payload = read(piece)?;
            let bytes = payload.iter_mut().zip(&stream[places]);
            bytes
                .filter(|(_, known)| **known == MASK)
                .for_each(|(byte, _)| *byte = MASK);
            file.write_all_at(&payload, piece.file_offset)?;
        }
    }
    Ok(())
}

/// Overwrites the secrets that appear when the chunks of HTTP bodies are joined.
fn overwrite_across_chunks(stream: &mut [u8]) {
    let (mut chunks, mut start) = (Vec::new(), 0);
    for boundary in CHUNK_BOUNDARY.find_iter(stream) {
        chunks.push(start..boundary.start());
        start = boundary.end();
    }
    chunks.push(start..stream.len());
    let positions = || chunks.iter().cloned().flatten();
    let mut joined: Vec<u8> = positions().map(|position| stream[position]).collect();
    if secret::overwrite(&mut joined) {
        positions()
            .zip(joined)
            .for_each(|(position, byte)| stream[position] = byte);
    }
}

#[cfg(test)]
mod tests {
    use super::super::super::headers::tests::{tcp, udp};
    use super::super::{Link, start};
    use super::*;
    use etherparse::{IpFragOffset, IpNumber, Ipv4Header};

    const SECRET: &str = "sword+fish";

    /// The payloads in a capture of these packets. `afterwards` gets the finished file.
    fn captured_with(packets: &[Vec<u8>], afterwards: impl FnOnce(&Path)) -> Vec<String> {
        secret::hide(SECRET);
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("capture.pcapng");
        let (capture, tap) = start(0, &path, &["n1".to_owned(), "n2".to_owned()]).unwrap();
        for packet in packets {
            tap.delivered(Link { from: 0, to: 1 }, packet, &[]);
        }
        drop(tap);
        capture.finish().unwrap();
        afterwards(&path);
        let mut payloads = Vec::new();
        let collect = |_, packet: &mut [u8]| {
            payloads.push(String::from_utf8_lossy(&packet[Headers::parse(packet).payload]).into_owned());
            Ok(())
        };
        pcapng::read_packets(BufReader::new(File::open(path).unwrap()), collect).unwrap();
        payloads
    }

    fn captured(packets: &[Vec<u8>]) -> Vec<String> {
        captured_with(packets, |_| {})
    }

    #[test]
    fn a_secret_is_overwritten_wherever_two_segments_split_it() {
        let (text, masked) = (format!("pw={SECRET};"), "pw=**********;");
        // The later streams cross the end of a window, and the end of the sequence numbers.
        let firsts = [7 * WINDOW_BYTES / 2, WINDOW_BYTES - 7, u32::MAX - 7];
        for cut in 1..text.len() {
            let (head, tail) = text.as_bytes().split_at(cut);
            let segments = firsts.map(|first| [tcp(first, head), tcp(first.wrapping_add(cut as u32), tail)]);
            assert_eq!(
                captured(&segments.concat()),
                [&masked[..cut], &masked[cut..]].repeat(3)
            );
        }
    }

    #[test]
    fn reordered_and_retransmitted_segments_keep_no_part_of_a_secret() {
        let reordered = [tcp(7, b"ish."), tcp(5, b"+f"), tcp(0, b"sword"), tcp(5, b"+f")];
        assert_eq!(captured(&reordered), ["***.", "**", "*****", "**"]);
        let joined = [tcp(0, b"a sword"), tcp(0, b"a sword+fish."), tcp(0, b"a sword+")];
        assert_eq!(captured(&joined), ["a *****", "a **********.", "a ******"]);
    }

    #[test]
    fn packets_that_no_reader_would_join_are_unchanged() {
        let packets = [tcp(0, b"sword"), tcp(6, b"+fish"), udp(b"sword"), udp(b"+fish")];
        assert_eq!(captured(&packets), ["sword", "+fish", "sword", "+fish"]);
    }

    #[test]
    fn a_secret_is_overwritten_across_http_chunks() {
        let packets = [tcp(0, b"5\r\nsword\r\n6"), tcp(11, b"\r\n+fish.\r\n0\r\n\r\n")];
        assert_eq!(captured(&packets), ["5\r\n*****\r\n6", "\r\n*****.\r\n0\r\n\r\n"]);
    }

    #[test]
    fn a_secret_is_overwritten_across_ip_fragments() {
        let datagram = udp(b"pw=sword+fish.");
        let fragment = |offset: u16, body: &[u8]| {
            let (from, to) = ([10, 0, 0, 1], [10, 0, 0, 2]);
            let mut header = Ipv4Header::new(body.len() as u16, 64, IpNumber::UDP, from, to).unwrap();
            header.more_fragments = offset == 0;
            header.fragment_offset = IpFragOffset::try_new(offset).unwrap();
            [&header.to_bytes()[..], body].concat()
        };
        let packets = [fragment(0, &datagram[20..36]), fragment(2, &datagram[36..])];
        assert_eq!(captured(&packets), ["pw=*****", "*****."]);
    }

    #[test]
    fn a_token_that_became_a_secret_after_its_packet_is_overwritten() {
        let payloads = captured_with(&[udp(b"token late-9")], |path| {
            secret::hide("late-9");
            overwrite(path).unwrap();
        });
        assert_eq!(payloads, ["token ******"]);
    }
}
