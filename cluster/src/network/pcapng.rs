//! Encodes the blocks of a pcapng file, following draft-ietf-opsawg-pcapng, sections 4.1 to 4.4 and 4.6.
//! Wireshark, tshark and tcpdump can read the result.
//!
//! The older pcap format has neither packet comments nor named interfaces. With comments, Wireshark can show
//! and filter by the actions of rules: `frame.comment contains "rule 3"`.

use std::io::{self, Read};
use std::time::Duration;

const SECTION_HEADER: u32 = 0x0A0D_0D0A;
const INTERFACE_DESCRIPTION: u32 = 1;
const INTERFACE_STATISTICS: u32 = 5;
const ENHANCED_PACKET: u32 = 6;

// Option codes. Codes above 1 have a different meaning in each kind of block.
const END_OF_OPTIONS: u16 = 0;
const COMMENT: u16 = 1;
const SECTION_USER_APPLICATION: u16 = 4;
const INTERFACE_NAME: u16 = 2;
const INTERFACE_TIME_RESOLUTION: u16 = 9;
/// Packets lost between the interface and the file (isb_osdrop).
const STATISTICS_DROPPED: u16 = 7;
const PACKET_FLAGS: u16 = 2;
/// The queue of the interface (epb_queue). Each interface has one queue per other endpoint.
const PACKET_QUEUE: u16 = 6;

/// Link type of packets that begin with an IPv4 header. LINKTYPE_RAW (101) means the same, but
/// libpcap, and so tcpdump, refuses a file with two such interfaces, because its internal number
/// for that type differs.
const LINKTYPE_IPV4: u16 = 228;

/// Maximum packet length that libpcap (and so tcpdump) and Wireshark accept; they stop reading a file at a
/// longer packet. Only Maelstrom messages can be that long.
pub const CAPTURED_BYTES_MAX: usize = 262_144;

/// Direction of a packet through an endpoint's interface.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    Inbound,
    Outbound,
}

/// The beginning of a file, with one interface per name. Interfaces are numbered from 0.
pub fn file_header<'a>(interfaces: impl IntoIterator<Item = &'a str>) -> Vec<u8> {
    let mut section = Vec::new();
    section.extend(0x1A2B_3C4D_u32.to_ne_bytes());
    section.extend(1u16.to_ne_bytes());
    section.extend(0u16.to_ne_bytes());
    // The length of the section is unknown.
    section.extend((-1i64).to_ne_bytes());
    option(
        &mut section,
        SECTION_USER_APPLICATION,
        concat!("harness ", env!("CARGO_PKG_VERSION")).as_bytes(),
    );
    option(&mut section, END_OF_OPTIONS, &[]);
    let mut file = Vec::new();
    block(&mut file, SECTION_HEADER, &section);
    for name in interfaces {
        let mut interface = Vec::new();
        interface.extend(LINKTYPE_IPV4.to_ne_bytes());
        interface.extend(0u16.to_ne_bytes());
        // No limit on the length of packets; `CAPTURED_BYTES_MAX` applies to each packet.
        interface.extend(0u32.to_ne_bytes());
        option(&mut interface, INTERFACE_NAME, name.as_bytes());
        // In units of 10^-9 seconds.
        option(&mut interface, INTERFACE_TIME_RESOLUTION, &[9]);
        option(&mut interface, END_OF_OPTIONS, &[]);
        block(&mut file, INTERFACE_DESCRIPTION, &interface);
    }
    file
}

/// Adds a packet, truncated to [`CAPTURED_BYTES_MAX`]. `time` is the time since the Unix epoch. `peer` is the
/// interface at the other end of the packet's link, which addresses do not show on a shared localhost.
pub fn add_packet(
    file: &mut Vec<u8>,
    (interface, peer): (u32, Option<u32>),
    direction: Direction,
    time: Duration,
    bytes: &[u8],
    comments: &[String],
) {
    let mut packet = Vec::with_capacity(bytes.len() + 256);
    interface_and_time(&mut packet, interface, time);
    let captured = &bytes[..bytes.len().min(CAPTURED_BYTES_MAX)];
    for length in [captured.len(), bytes.len()] {
        let length = u32::try_from(length).expect("messages are far shorter than 4 GiB");
        packet.extend(length.to_ne_bytes());
    }
    padded(&mut packet, captured);
    let flags: u32 = match direction {
        Direction::Inbound => 1,
        Direction::Outbound => 2,
    };
    option(&mut packet, PACKET_FLAGS, &flags.to_ne_bytes());
    if let Some(peer) = peer {
        option(&mut packet, PACKET_QUEUE, &peer.to_ne_bytes());
    }
    for comment in comments {
        option(&mut packet, COMMENT, comment.as_bytes());
    }
    option(&mut packet, END_OF_OPTIONS, &[]);
    block(file, ENHANCED_PACKET, &packet);
}

/// Adds a statistics block with the number of an interface's packets that were omitted from the file.
pub fn add_left_out(file: &mut Vec<u8>, interface: u32, time: Duration, packets: u64) {
    let mut statistics = Vec::new();
    interface_and_time(&mut statistics, interface, time);
    option(&mut statistics, STATISTICS_DROPPED, &packets.to_ne_bytes());
    option(&mut statistics, END_OF_OPTIONS, &[]);
    block(file, INTERFACE_STATISTICS, &statistics);
}

/// Visits the packets of a file that this process wrote, each with its position in the file. Stops at a block that
/// is cut off.
pub fn read_packets(
    mut file: impl Read,
    mut visit: impl FnMut(u64, &mut [u8]) -> io::Result<()>,
) -> io::Result<()> {
    /// The type and the length of a block.
    const HEAD_BYTES: usize = 8;
    /// The positions of the captured length and of the packet in a block.
    const LENGTH_AT: usize = 20;
    const PACKET_AT: usize = 28;
    let word = |block: &[u8], at: usize| Some(u32::from_ne_bytes(*block.get(at..)?.first_chunk()?) as usize);
    let (mut block, mut position) = (Vec::new(), 0);
    loop {
        block.clear();
        file.by_ref().take(HEAD_BYTES as u64).read_to_end(&mut block)?;
        let length = word(&block, 4).unwrap_or(0).max(HEAD_BYTES);
        file.by_ref()
            .take((length - HEAD_BYTES) as u64)
            .read_to_end(&mut block)?;
        if block.len() < length {
            return Ok(());
        }
        if word(&block, 0) == Some(ENHANCED_PACKET as usize)
            && let Some(bytes) = word(&block, LENGTH_AT)
            && let Some(packet) = block.get_mut(PACKET_AT..PACKET_AT + bytes)
        {
            visit(position + PACKET_AT as u64, packet)?;
        }
        position += length as u64;
    }
}

fn interface_and_time(block: &mut Vec<u8>, interface: u32, time: Duration) {
    let time = u64::try_from(time.as_nanos()).unwrap_or(u64::MAX);
    for word in [interface, (time >> 32) as u32, time as u32] {
        block.extend(word.to_ne_bytes());
    }
}

fn block(file: &mut Vec<u8>, kind: u32, body: &[u8]) {
    let length = u32::try_from(body.len() + 12).expect("a block is a packet and a few words");
    file.extend(kind.to_ne_bytes());
    file.extend(length.to_ne_bytes());
    file.extend(body);
    file.extend(length.to_ne_bytes());
}

fn option(block: &mut Vec<u8>, code: u16, value: &[u8]) {
    // Longer values are cut, but names and comments are always shorter.
    let value = &value[..value.len().min(usize::from(u16::MAX))];
    block.extend(code.to_ne_bytes());
    block.extend((value.len() as u16).to_ne_bytes());
    padded(block, value);
}

fn padded(block: &mut Vec<u8>, bytes: &[u8]) {
    block.extend(bytes);
    block.resize(block.len().next_multiple_of(4), 0);
}

#[cfg(test)]
mod tests {
    use super::*;
    use pcap_parser::traits::{PcapNGPacketBlock, PcapReaderIterator};
    use pcap_parser::{Block, OptionCode, PcapBlockOwned, PcapError, PcapNGReader};

    #[test]
    fn another_parser_reads_everything_back() {
        let mut file = file_header(["n1", "client"]);
        let time = Duration::new(1_700_000_000, 123_456_789);
        let comments = ["delayed by rule 3", "harness:{}"].map(str::to_owned);
        add_packet(
            &mut file,
            (1, Some(0)),
            Direction::Inbound,
            time,
            &[0x45, 2, 3],
            &comments,
        );
        add_packet(&mut file, (0, None), Direction::Outbound, time, &[0x45; 40], &[]);
        let long = vec![0x45; CAPTURED_BYTES_MAX + 1];
        add_packet(&mut file, (0, None), Direction::Outbound, time, &long, &[]);
        add_left_out(&mut file, 1, time, 9);
        let mut reader = PcapNGReader::new(1 << 20, file.as_slice()).unwrap();
        let (mut names, mut packets, mut lengths, mut statistics) = (Vec::new(), Vec::new(), Vec::new(), 0);
        loop {
            match reader.next() {
                Ok((bytes, PcapBlockOwned::NG(block))) => {
                    match block {
                        Block::SectionHeader(_) => {}
                        Block::InterfaceDescription(interface) => {
                            assert_eq!(interface.linktype.0, 228);
                            assert_eq!(interface.ts_resolution(), Some(1_000_000_000));
                            names.push(interface.options[0].as_bytes().unwrap().to_vec());
                        }
                        Block::EnhancedPacket(found) => {
                            let comments = found
                                .options
                                .iter()
                                .filter(|option| option.code == OptionCode::Comment);
                            let comments: Vec<_> = comments
                                .map(|option| String::from_utf8(option.as_bytes().unwrap().to_vec()).unwrap())
                                .collect();
                            assert_eq!(found.decode_ts(0, 1_000_000_000), (1_700_000_000, 123_456_789));
                            assert!(found.caplen as usize <= CAPTURED_BYTES_MAX);
                            lengths.push(found.origlen as usize);
                            packets.push((found.if_id, found.packet_data().to_vec(), comments));
                        }
                        Block::InterfaceStatistics(found) => statistics += found.if_id,
                        other => panic!("{other:?}"),
                    }
                    reader.consume(bytes);
                }
                Ok(_) => panic!("not pcapng"),
                Err(PcapError::Eof) => break,
                Err(PcapError::Incomplete(_)) => reader.refill().unwrap(),
                Err(why) => panic!("{why:?}"),
            }
        }
        assert_eq!(names, [b"n1".to_vec(), b"client".to_vec()]);
        assert_eq!(packets[0], (1, vec![0x45, 2, 3], comments.to_vec()));
        assert_eq!(packets[1], (0, vec![0x45; 40], vec![]));
        assert_eq!(lengths, [3, 40, CAPTURED_BYTES_MAX + 1]);
        assert_eq!((packets.len(), statistics), (3, 1));
    }
}
