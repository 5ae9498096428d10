//! Forges the resets that end a TCP connection, one for each end (RFC 9293, 3.5.2).
//!
//! The reset to the sender has the sequence number that the sender expects next, unless more data is in
//! flight to it. The reset to the receiver is in sequence unless earlier segments are missing. An
//! out-of-sequence reset triggers a challenge ACK (RFC 5961), to which the peer, whose connection is gone,
//! replies with an in-sequence reset.

use super::headers::{Headers, Protocol};
use etherparse::{PacketBuilder, TcpSlice};

/// The two resets for a connection. Each appears to come from the other end.
#[derive(Debug, PartialEq, Eq)]
pub struct Resets {
    pub to_sender: Vec<u8>,
    /// `None` for the first segment of a connection, because the receiver does not know the connection yet.
    pub to_receiver: Option<Vec<u8>>,
}

/// Forges the resets for a packet. `None` unless the packet is an unfragmented TCP segment and not itself a
/// reset.
pub fn resets_for(packet: &[u8]) -> Option<Resets> {
    let headers = Headers::parse(packet);
    if headers.protocol != Some(Protocol::Tcp) || !headers.is_whole {
        return None;
    }
    let segment = TcpSlice::from_slice(&packet[headers.body]).ok()?;
    if segment.rst() {
        return None;
    }
    let (source, destination) = super::packet::addresses(packet)?;
    let (from, to) = (
        (source.octets(), segment.source_port()),
        (destination.octets(), segment.destination_port()),
    );
    let acknowledged = segment.ack().then(|| segment.acknowledgment_number());
    // SYN and FIN take one sequence number each.
    let length = segment.payload().len() as u32 + u32::from(segment.syn()) + u32::from(segment.fin());
    let after = segment.sequence_number().wrapping_add(length);
    Some(Resets {
        to_sender: reset(to, from, acknowledged.unwrap_or(0), after),
        to_receiver: acknowledged.map(|ack| reset(from, to, segment.sequence_number(), ack)),
    })
}

fn reset(
    (source, source_port): ([u8; 4], u16),
    (destination, destination_port): ([u8; 4], u16),
    sequence: u32,
    acknowledgment: u32,
) -> Vec<u8> {
    let mut packet = Vec::new();
    PacketBuilder::ipv4(source, destination, 64)
        .tcp(source_port, destination_port, sequence, 0)
        .rst()
        .ack(acknowledgment)
        .write(&mut packet, &[])
        .expect("a packet without a payload is not too long, and memory can be written to");
    packet
}

#[cfg(test)]
mod tests {
    use super::super::headers::tests::{tcp, udp};
    use super::*;

    fn flags_and_numbers(packet: &[u8]) -> (bool, bool, u32, u32) {
        let segment = TcpSlice::from_slice(&packet[20..]).unwrap();
        let sum = segment.calc_checksum_ipv4(
            packet[12..16].try_into().unwrap(),
            packet[16..20].try_into().unwrap(),
        );
        assert_eq!(sum.unwrap(), segment.checksum());
        (
            segment.rst(),
            segment.ack(),
            segment.sequence_number(),
            segment.acknowledgment_number(),
        )
    }

    #[test]
    fn each_end_gets_a_reset_that_the_other_could_have_sent() {
        let answer = resets_for(&tcp(1000, b"hello")).unwrap();
        assert_eq!(flags_and_numbers(&answer.to_sender), (true, true, 77, 1005));
        assert_eq!(
            flags_and_numbers(&answer.to_receiver.unwrap()),
            (true, true, 1000, 77)
        );
    }

    #[test]
    fn the_first_segment_of_a_connection_is_refused() {
        let mut syn = Vec::new();
        let builder = PacketBuilder::ipv4([10, 0, 0, 1], [10, 0, 0, 2], 64)
            .tcp(7001, 7002, u32::MAX, 1000)
            .syn();
        builder.write(&mut syn, &[]).unwrap();
        let answer = resets_for(&syn).unwrap();
        assert_eq!(flags_and_numbers(&answer.to_sender), (true, true, 0, 0));
        assert_eq!(answer.to_receiver, None);
    }

    #[test]
    fn no_resets_are_forged_for_resets_or_other_protocols() {
        let answer = resets_for(&tcp(1, b"hello")).unwrap();
        assert_eq!(resets_for(&answer.to_sender), None);
        assert_eq!(resets_for(&udp(b"hello")), None);
        assert_eq!(resets_for(b"garbage"), None);
    }
}
