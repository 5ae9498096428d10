//! Does the work that the kernel offloads to the network card. The kernel passes several TCP segments as one
//! large packet, often without a checksum.

use crate::network::corruption::set_checksum;
use crate::network::headers::Headers;

/// A payload size that fits the MTU of any common link, even through a tunnel.
const PAYLOAD_BYTES_MAX: usize = 1200;
/// The flags FIN and PSH, which only the last segment keeps.
const LAST_SEGMENT_FLAGS: u8 = 0x01 | 0x08;

/// Splits a packet into wire-sized segments and computes their checksums.
pub fn wire_segments(packet: &[u8]) -> Vec<Vec<u8>> {
    let headers = Headers::parse(packet);
    let mut segments = match headers.sequence {
        Some(sequence) if headers.payload.len() > PAYLOAD_BYTES_MAX => split(packet, &headers, sequence),
        _ => vec![packet.to_vec()],
    };
    if headers.is_whole && headers.ports.is_some() {
        for segment in &mut segments {
            let headers = Headers::parse(segment);
            set_checksum(segment, &headers);
        }
    }
    segments
}

fn split(packet: &[u8], headers: &Headers, sequence: u32) -> Vec<Vec<u8>> {
    let (tcp, payload) = (headers.body.start, &packet[headers.payload.clone()]);
    let offsets = (0..payload.len()).step_by(PAYLOAD_BYTES_MAX);
    let segments = offsets.map(|offset| {
        let end = payload.len().min(offset + PAYLOAD_BYTES_MAX);
        let mut segment = [&packet[..headers.payload.start], &payload[offset..end]].concat();
        // The kernel computes the checksum of the IP header when it sends the packet.
        let length = segment.len() as u16;
        segment[2..4].copy_from_slice(&length.to_be_bytes());
        segment[tcp + 4..tcp + 8].copy_from_slice(&sequence.wrapping_add(offset as u32).to_be_bytes());
        if end < payload.len() {
            segment[tcp + 13] &= !LAST_SEGMENT_FLAGS;
        }
        segment
    });
    segments.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::network::headers::tests::{tcp, udp};

    #[test]
    fn a_large_packet_is_split_into_segments() {
        let payload: Vec<u8> = (0..2500).map(|index| index as u8).collect();
        let first = u32::MAX - 1300;
        let segments = wire_segments(&tcp(first, &payload));
        assert_eq!(segments.len(), 3);
        for ((segment, bytes), offset) in segments.iter().zip(payload.chunks(1200)).zip([0, 1200, 2400]) {
            let expected = tcp(first.wrapping_add(offset), bytes);
            assert_eq!((&segment[..4], &segment[12..]), (&expected[..4], &expected[12..]));
        }
    }

    #[test]
    fn a_missing_checksum_is_computed() {
        for (whole, checksum) in [(tcp(7, b"propose"), 36), (udp(&[7; 2000]), 26)] {
            let mut unfinished = whole.clone();
            unfinished[checksum] ^= 0xff;
            assert_eq!(wire_segments(&unfinished), [whole]);
        }
    }
}
