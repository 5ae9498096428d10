//! Wraps a message in a synthetic UDP datagram, so that rules, counters and captures can treat it as a
//! packet.
//!
//! If a message is too long for the length fields, they are set to 0, as in a jumbogram (RFC 2675) and in
//! large packets inside the kernel.

use etherparse::checksum::Sum16BitWords;
use std::net::Ipv4Addr;

/// Length of the headers: 20 bytes of IP, 8 of UDP.
pub const HEADER_BYTES: usize = 28;

/// The port of all endpoints. Maelstrom has no ports, but a fixed port makes captures easier to filter.
const PORT: u16 = 7000;

/// Protocol number of UDP in the IP header.
const UDP: u8 = 17;

/// Wraps a line in a datagram from the first address to the second.
pub fn write(addresses: (Ipv4Addr, Ipv4Addr), line: &[u8]) -> Vec<u8> {
    let length = |bytes: usize| u16::try_from(bytes).unwrap_or(0).to_be_bytes();
    let mut packet = Vec::with_capacity(HEADER_BYTES + line.len());
    packet.extend([0x45, 0]);
    packet.extend(length(HEADER_BYTES + line.len()));
    // No identification, "don't fragment", a time to live of 64.
    packet.extend([0, 0, 0x40, 0, 64, UDP, 0, 0]);
    packet.extend(addresses.0.octets());
    packet.extend(addresses.1.octets());
    // The sum already has the byte order of the input, so do not convert it.
    let sum = Sum16BitWords::new().add_slice(&packet).ones_complement();
    packet[10..12].copy_from_slice(&sum.to_ne_bytes());
    packet.extend(PORT.to_be_bytes());
    packet.extend(PORT.to_be_bytes());
    packet.extend(length(8 + line.len()));
    // Zero means no checksum, which IPv4 allows.
    packet.extend([0, 0]);
    packet.extend_from_slice(line);
    packet
}

/// The line in a datagram from [`write`].
pub fn read(packet: &[u8]) -> &[u8] {
    packet.get(HEADER_BYTES..).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::super::super::headers::{Headers, Protocol};
    use super::*;

    const ENDS: (Ipv4Addr, Ipv4Addr) = (Ipv4Addr::new(10, 0, 0, 1), Ipv4Addr::new(10, 0, 0, 2));

    #[test]
    fn a_line_of_any_length_survives_the_round_trip() {
        for bytes in [0, 5, 65_507, 65_508, 1 << 20] {
            let line = vec![b'x'; bytes];
            let packet = write(ENDS, &line);
            assert_eq!(read(&packet), line);
            let headers = Headers::parse(&packet);
            assert_eq!(headers.protocol, Some(Protocol::Udp));
            assert_eq!(headers.payload, HEADER_BYTES..packet.len(), "{bytes} bytes");
            assert!(headers.is_whole);
        }
        assert_eq!(read(b"short"), b"");
    }

    #[test]
    fn another_parser_reads_the_header() {
        let packet = write(ENDS, b"{}");
        let header = etherparse::Ipv4HeaderSlice::from_slice(&packet).unwrap();
        assert_eq!((header.source_addr(), header.destination_addr()), ENDS);
        assert_eq!(
            header.to_header().calc_header_checksum(),
            header.header_checksum()
        );
    }
}
