//! Parses the headers of a packet. Packets are untrusted: a header that contradicts the packet's real length
//! is treated as missing, and all ranges stay within the packet.

use etherparse::{IpNumber, Ipv4HeaderSlice, TcpSlice, UdpSlice};
use std::ops::Range;

/// A transport protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    /// Streams.
    Tcp,
    /// Datagrams.
    Udp,
}

/// The header fields of a packet, and the byte ranges of its parts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Headers {
    pub protocol: Option<Protocol>,
    /// Source and destination port. `None` for later fragments.
    pub ports: Option<(u16, u16)>,
    /// Sequence number of a TCP segment.
    pub sequence: Option<u32>,
    /// Whether the packet is a whole datagram, not a fragment.
    pub is_whole: bool,
    /// Everything after the IP header.
    pub body: Range<usize>,
    /// The application data. Equal to `body` if the protocol is unknown.
    pub payload: Range<usize>,
}

impl Headers {
    pub fn parse(packet: &[u8]) -> Headers {
        let rest = packet.len().min(20)..packet.len();
        let mut headers = Headers {
            protocol: None,
            ports: None,
            sequence: None,
            is_whole: false,
            body: rest.clone(),
            payload: rest,
        };
        let Ok(header) = Ipv4HeaderSlice::from_slice(packet) else {
            return headers;
        };
        let start = header.slice().len();
        let end = match header.total_len() {
            // Packets that are too long for the field have a length of 0.
            0 => packet.len(),
            length => usize::from(length),
        };
        if start > end || end > packet.len() {
            return headers;
        }
        let body = &packet[start..end];
        headers.body = start..end;
        headers.payload = start..end;
        headers.is_whole = !header.is_fragmenting_payload();
        headers.protocol = match header.protocol() {
            IpNumber::TCP => Some(Protocol::Tcp),
            IpNumber::UDP => Some(Protocol::Udp),
            _ => None,
        };
        if header.fragments_offset().value() > 0 {
            return headers;
        }
        match headers.protocol {
            Some(Protocol::Tcp) => {
                if let Ok(segment) = TcpSlice::from_slice(body) {
                    headers.ports = Some((segment.source_port(), segment.destination_port()));
                    headers.sequence = Some(segment.sequence_number());
                    headers.payload = start + segment.header_slice().len()..end;
                }
            }
            Some(Protocol::Udp) => {
                // Parse leniently, because the length in the UDP header covers all fragments together.
                if let Ok(datagram) = UdpSlice::from_slice_lax(body) {
                    headers.ports = Some((datagram.source_port(), datagram.destination_port()));
                    headers.payload = start + datagram.header_slice().len()..end;
                }
            }
            None => {}
        }
        headers
    }
}

#[cfg(test)]
pub mod tests {
    use super::*;
    use etherparse::{IpFragOffset, Ipv4Header, PacketBuilder};
    use proptest::prelude::*;

    /// A UDP packet from 10.0.0.1:7001 to 10.0.0.2:7002.
    pub fn udp(payload: &[u8]) -> Vec<u8> {
        let mut packet = Vec::new();
        let builder = PacketBuilder::ipv4([10, 0, 0, 1], [10, 0, 0, 2], 64).udp(7001, 7002);
        builder.write(&mut packet, payload).unwrap();
        packet
    }

    /// A TCP segment between the same addresses and ports.
    pub fn tcp(sequence: u32, payload: &[u8]) -> Vec<u8> {
        let mut packet = Vec::new();
        let builder = PacketBuilder::ipv4([10, 0, 0, 1], [10, 0, 0, 2], 64)
            .tcp(7001, 7002, sequence, 1000)
            .ack(77);
        builder.write(&mut packet, payload).unwrap();
        packet
    }

    #[test]
    fn ports_and_payload_are_parsed() {
        let found = Headers::parse(&udp(b"hello"));
        assert_eq!(
            (found.protocol, found.ports),
            (Some(Protocol::Udp), Some((7001, 7002)))
        );
        assert_eq!(
            (found.body, found.payload, found.is_whole),
            (20..33, 28..33, true)
        );
        let found = Headers::parse(&tcp(9, b"hello"));
        assert_eq!((found.protocol, found.sequence), (Some(Protocol::Tcp), Some(9)));
        assert_eq!(found.payload, 40..45);
    }

    #[test]
    fn bytes_after_the_end_of_the_packet_are_ignored() {
        let mut padded = udp(b"hello");
        padded.extend(b"padding");
        assert_eq!(Headers::parse(&padded).payload, 28..33);
    }

    #[test]
    fn options_are_not_part_of_the_payload() {
        let mut ip = Ipv4Header::new(0, 64, IpNumber::TCP, [10, 0, 0, 1], [10, 0, 0, 2]).unwrap();
        ip.options = [1; 8].into();
        let segment = &mut tcp(1, b"hello")[20..];
        segment[12] = 6 << 4;
        ip.set_payload_len(segment.len()).unwrap();
        let packet = [&ip.to_bytes()[..], segment].concat();
        assert_eq!(&packet[Headers::parse(&packet).payload], b"o");
    }

    #[test]
    fn a_later_fragment_has_no_ports() {
        let mut ip = Ipv4Header::new(8, 64, IpNumber::UDP, [10, 0, 0, 1], [10, 0, 0, 2]).unwrap();
        ip.fragment_offset = IpFragOffset::try_new(100).unwrap();
        let packet = [&ip.to_bytes()[..], b"abcdefgh"].concat();
        let found = Headers::parse(&packet);
        assert_eq!(
            (found.protocol, found.ports, found.is_whole),
            (Some(Protocol::Udp), None, false)
        );
        assert_eq!(found.payload, 20..28);
    }

    proptest! {
        #[test]
        fn ranges_stay_within_any_garbage(packet in proptest::collection::vec(any::<u8>(), 0..120)) {
            let found = Headers::parse(&packet);
            prop_assert!(packet.get(found.body.clone()).is_some());
            prop_assert!(packet.get(found.payload.clone()).is_some());
            prop_assert!(found.payload.start >= found.body.start && found.payload.end <= found.body.end);
        }

        #[test]
        fn ranges_stay_within_a_damaged_segment(
            at in 0usize..45, value in any::<u8>(), length in 0usize..=45
        ) {
            let mut packet = tcp(1, b"hello");
            packet[at] = value;
            let found = Headers::parse(&packet[..length]);
            prop_assert!(packet[..length].get(found.body).is_some());
            prop_assert!(packet[..length].get(found.payload).is_some());
        }
    }
}
