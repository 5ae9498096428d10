//! Flips bits in a packet, and either leaves the checksum invalid or recomputes it.

use super::headers::{Headers, Protocol};
use etherparse::checksum::Sum16BitWords;
use etherparse::{TcpSlice, UdpHeader, UdpSlice};
use rand::Rng;
use rand::seq::index;
use std::ops::Range;

/// Number of flipped bits in a corrupted packet.
const BITS: usize = 3;

/// Flips [`BITS`] distinct bits, or all bits if there are fewer. Returns false if the packet has no eligible
/// bits.
///
/// With `past_checksum`, the checksum is recomputed, so the program receives the corrupted data. This models
/// a bit flip in a router's memory, and only changes the payload of unfragmented TCP and UDP packets.
/// Otherwise the receiving kernel discards the packet, unless it is a UDP packet without a checksum.
pub fn corrupt(packet: &mut [u8], past_checksum: bool, rng: &mut impl Rng) -> bool {
    let headers = Headers::parse(packet);
    if past_checksum {
        let has_checksum = headers.is_whole && headers.ports.is_some();
        let is_changed = has_checksum && flip(&mut packet[headers.payload.clone()], BITS, rng);
        if is_changed {
            set_checksum(packet, &headers);
        }
        return is_changed;
    }
    let range = reliably_summed(&headers);
    let before = sum(&packet[range.clone()]);
    if flip(&mut packet[range.clone()], BITS, rng) && sum(&packet[range.clone()]) == before {
        // The flips cancelled each other out in the sum. A single flip always changes it.
        flip(&mut packet[range.clone()], 1, rng);
    }
    !range.is_empty()
}

/// The part of a packet in which the checksum detects every flip. For UDP, this excludes the length, which
/// determines the summed range, and the checksum, which could become zero and so mean "no checksum".
fn reliably_summed(headers: &Headers) -> Range<usize> {
    match headers.protocol {
        Some(Protocol::Udp) if headers.ports.is_some() => {
            let ports = headers.body.start..headers.body.start + 4;
            if headers.payload.is_empty() {
                ports
            } else {
                headers.payload.clone()
            }
        }
        _ => headers.body.clone(),
    }
}

fn sum(bytes: &[u8]) -> u16 {
    Sum16BitWords::new().add_slice(bytes).ones_complement()
}

fn flip(bytes: &mut [u8], bits: usize, rng: &mut impl Rng) -> bool {
    let available = bytes.len() * 8;
    for bit in index::sample(rng, available, available.min(bits)) {
        bytes[bit / 8] ^= 1 << (bit % 8);
    }
    available > 0
}

/// Recomputes the checksum of an unfragmented TCP or UDP packet.
pub fn set_checksum(packet: &mut [u8], headers: &Headers) {
    let Some((source, destination)) = super::packet::addresses(packet) else {
        return;
    };
    let (source, destination) = (source.octets(), destination.octets());
    let body = &packet[headers.body.clone()];
    let sum_and_offset = match headers.protocol {
        Some(Protocol::Tcp) => TcpSlice::from_slice(body)
            .ok()
            .and_then(|segment| segment.calc_checksum_ipv4(source, destination).ok())
            .map(|sum| (sum, 16)),
        // A datagram without a checksum stays without one.
        Some(Protocol::Udp) => UdpSlice::from_slice_lax(body)
            .ok()
            .filter(|datagram| datagram.checksum() != 0)
            .and_then(|datagram| {
                let header: UdpHeader = datagram.to_header();
                let payload = &packet[headers.payload.clone()];
                header.calc_checksum_ipv4_raw(source, destination, payload).ok()
            })
            .map(|sum| (sum, 6)),
        None => None,
    };
    if let Some((sum, offset)) = sum_and_offset {
        let at = headers.body.start + offset;
        packet[at..at + 2].copy_from_slice(&sum.to_be_bytes());
    }
}

#[cfg(test)]
mod tests {
    use super::super::headers::tests::{tcp, udp};
    use super::*;
    use rand::SeedableRng;
    use rand_chacha::ChaCha8Rng;

    /// Whether the receiver's kernel would accept the packet: the sum over the pseudo-header and
    /// the body is all ones.
    fn has_valid_checksum(packet: &[u8]) -> bool {
        let body = &packet[20..];
        let sum = Sum16BitWords::new()
            .add_slice(&packet[12..20])
            .add_2bytes([0, packet[9]])
            .add_2bytes((body.len() as u16).to_be_bytes())
            .add_slice(body);
        sum.ones_complement() == 0
    }

    fn rng() -> ChaCha8Rng {
        ChaCha8Rng::seed_from_u64(7)
    }

    #[test]
    fn the_checksum_always_reveals_corruption_that_it_should_catch() {
        let mut rng = rng();
        for packet in [
            tcp(1, b"some payload"),
            udp(b"some payload"),
            tcp(1, b""),
            udp(b""),
        ] {
            assert!(has_valid_checksum(&packet));
            // Sometimes the flips cancel out in the sum.
            for _ in 0..5000 {
                let mut damaged = packet.clone();
                assert!(corrupt(&mut damaged, false, &mut rng));
                assert!(!has_valid_checksum(&damaged));
                assert_eq!(damaged[..20], packet[..20], "the IP header is unchanged");
            }
        }
    }

    #[test]
    fn the_checksum_never_reveals_corruption_that_it_should_hide() {
        let mut rng = rng();
        for packet in [tcp(1, b"some payload"), udp(b"odd payload")] {
            for _ in 0..2000 {
                let mut damaged = packet.clone();
                assert!(corrupt(&mut damaged, true, &mut rng));
                assert!(has_valid_checksum(&damaged));
                let pairs = damaged
                    .iter()
                    .zip(&packet)
                    .skip(Headers::parse(&packet).payload.start);
                let flipped: u32 = pairs.map(|(after, before)| (after ^ before).count_ones()).sum();
                assert_eq!(flipped, BITS as u32);
            }
        }
    }

    #[test]
    fn packets_without_bits_to_flip_stay_unchanged() {
        let mut rng = rng();
        let mut empty = tcp(1, b"");
        assert!(!corrupt(&mut empty, true, &mut rng));
        assert_eq!(empty, tcp(1, b""));
        assert!(!corrupt(&mut [0x45; 20], false, &mut rng));
        assert!(!corrupt(&mut [], false, &mut rng));
    }

    #[test]
    fn a_datagram_without_a_checksum_stays_without_one() {
        let mut packet = udp(b"some payload");
        packet[26..28].copy_from_slice(&[0, 0]);
        assert!(corrupt(&mut packet, true, &mut rng()));
        assert_eq!(packet[26..28], [0, 0]);
    }
}
