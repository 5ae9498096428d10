//! Wraps a chunk of a stream in a synthetic TCP segment, so that rules, counters and captures can treat it as
//! a packet.

use super::super::headers::Headers;
use etherparse::{PacketBuilder, TcpSlice};
use std::net::Ipv4Addr;
use std::ops::Range;

/// Length of the headers: 20 bytes of IP, 20 of TCP.
pub const HEADER_BYTES: usize = 40;

/// Largest payload of a chunk that passes rules or is captured, so that it fits into a packet of
/// 1500 bytes.
pub const PAYLOAD_BYTES_MAX: usize = 1460;

/// Kind of a segment, by its flags.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Syn,
    SynAck,
    Data,
    Fin,
    Reset,
}

/// The fields of a segment that the proxies use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Header {
    pub kind: Kind,
    /// Ports of the sender and the receiver.
    pub ports: (u16, u16),
    /// Sequence number of the first byte.
    pub sequence: u32,
}

/// Writes a segment from the first address to the second. `acknowledged` is the sequence number
/// that its sender expects next.
pub fn write(addresses: (Ipv4Addr, Ipv4Addr), header: Header, acknowledged: u32, payload: &[u8]) -> Vec<u8> {
    let (from, to) = addresses;
    let (from_port, to_port) = header.ports;
    let builder = PacketBuilder::ipv4(from.octets(), to.octets(), 64).tcp(
        from_port,
        to_port,
        header.sequence,
        u16::MAX,
    );
    let builder = match header.kind {
        Kind::Syn => builder.syn(),
        Kind::SynAck => builder.syn().ack(acknowledged),
        Kind::Data => builder.psh().ack(acknowledged),
        Kind::Fin => builder.fin().ack(acknowledged),
        Kind::Reset => builder.rst().ack(acknowledged),
    };
    let mut packet = Vec::with_capacity(HEADER_BYTES + payload.len());
    builder
        .write(&mut packet, payload)
        .expect("a chunk is not too long for a packet, and memory can be written to");
    packet
}

/// Reads the header of a segment, and the range of its payload.
pub fn read(packet: &[u8]) -> Option<(Header, Range<usize>)> {
    let headers = Headers::parse(packet);
    let segment = TcpSlice::from_slice(&packet[headers.body.clone()]).ok()?;
    let kind = match (segment.rst(), segment.syn(), segment.fin()) {
        (true, ..) => Kind::Reset,
        (_, true, _) if segment.ack() => Kind::SynAck,
        (_, true, _) => Kind::Syn,
        (_, _, true) => Kind::Fin,
        _ => Kind::Data,
    };
    let header = Header {
        kind,
        ports: headers.ports?,
        sequence: headers.sequence?,
    };
    Some((header, headers.payload))
}

#[cfg(test)]
mod tests {
    use super::super::super::reset::resets_for;
    use super::*;

    const ENDS: (Ipv4Addr, Ipv4Addr) = (Ipv4Addr::new(127, 1, 0, 1), Ipv4Addr::new(127, 1, 0, 2));

    #[test]
    fn a_chunk_survives_the_round_trip() {
        for kind in [Kind::Syn, Kind::SynAck, Kind::Data, Kind::Fin, Kind::Reset] {
            let header = Header {
                kind,
                ports: (40_000, 7001),
                sequence: u32::MAX,
            };
            let payload: &[u8] = if kind == Kind::Data { b"accept" } else { b"" };
            let packet = write(ENDS, header, 17, payload);
            assert_eq!(packet.len(), HEADER_BYTES + payload.len());
            let (read_header, range) = read(&packet).unwrap();
            assert_eq!((read_header, &packet[range]), (header, payload));
        }
    }

    #[test]
    fn resets_can_be_forged_for_both_ends_of_a_segment() {
        let header = Header {
            kind: Kind::Data,
            ports: (40_000, 7001),
            sequence: 5,
        };
        let resets = resets_for(&write(ENDS, header, 17, b"x")).unwrap();
        let (to_sender, _) = read(&resets.to_sender).unwrap();
        assert_eq!((to_sender.kind, to_sender.ports), (Kind::Reset, (7001, 40_000)));
        let (to_receiver, _) = read(&resets.to_receiver.unwrap()).unwrap();
        assert_eq!(
            (to_receiver.kind, to_receiver.ports),
            (Kind::Reset, (40_000, 7001))
        );
    }
}
