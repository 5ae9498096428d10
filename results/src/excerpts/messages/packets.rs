//! Reads the packets of a run's capture, each with its sender, its receiver and its time on the run's clock.
//!
//! The harness records a packet on the interface of its receiver, or of its sender if the packet was dropped, and
//! gives the other endpoint as the packet's queue. Addresses cannot identify endpoints, because all endpoints may
//! share 127.0.0.1. The two clocks are compared only once, so setting the wall clock during a run shifts the packets.

use etherparse::{SlicedPacket, TransportSlice};
use pcap_parser::traits::{PcapNGPacketBlock, PcapReaderIterator};
use pcap_parser::{Block, EnhancedPacketBlock, OptionCode, PcapBlockOwned, PcapError, PcapNGReader};
use serde::Deserialize;
use std::fs::File;
use std::path::Path;

/// Maximum size of a block. The harness cuts packets at 256 KiB.
const BLOCK_BYTES_MAX: usize = 1 << 20;
const ENDPOINTS_MAX: usize = 200;
/// Packets are only roughly in time order, so reading continues for this long after the end.
const DISORDER_NS: u64 = 200_000_000;
/// The options `epb_flags` and `epb_queue` (draft-ietf-opsawg-pcapng, section 4.3).
const FLAGS: OptionCode = OptionCode(2);
const QUEUE: OptionCode = OptionCode(6);

/// The sender and the receiver, as indices of endpoints, and their ports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Flow {
    pub from: usize,
    pub to: usize,
    pub ports: (u16, u16),
}

impl Flow {
    pub fn reversed(self) -> Flow {
        Flow {
            from: self.to,
            to: self.from,
            ports: (self.ports.1, self.ports.0),
        }
    }
}

/// A segment or datagram with a payload, or a dropped attempt to connect.
pub struct Packet<'a> {
    /// When the packet arrived or was dropped.
    pub at_ns: u64,
    pub flow: Flow,
    /// The sequence number of a TCP segment.
    pub sequence: Option<u32>,
    pub payload: &'a [u8],
    pub is_dropped: bool,
}

/// `capture.json`.
#[derive(Deserialize)]
struct Clock {
    /// The start of the run's clock, in nanoseconds since 1970.
    zero_unix_ns: u64,
}

/// Visits the packets up to `end_ns`, and returns the names of the endpoints. A damaged capture is read up to the
/// damage. `None` if the run has no capture.
pub fn read(directory: &Path, end_ns: u64, mut visit: impl FnMut(Packet<'_>)) -> Option<Vec<String>> {
    let clock = crate::files::read(&directory.join("capture.json"), 1).ok()?;
    let clock: Clock = serde_json::from_slice(&clock).ok()?;
    let file = File::open(directory.join("capture.pcapng")).ok()?;
    let mut reader = PcapNGReader::new(BLOCK_BYTES_MAX, file).ok()?;
    let (mut endpoints, mut has_refilled) = (Vec::new(), false);
    loop {
        match reader.next() {
            Ok((bytes, PcapBlockOwned::NG(block))) => {
                match block {
                    Block::InterfaceDescription(interface) if endpoints.len() < ENDPOINTS_MAX => {
                        let name = interface.options.iter().find(|it| it.code == OptionCode::IfName);
                        let name = name.and_then(|name| name.as_bytes().ok()).unwrap_or_default();
                        endpoints.push(String::from_utf8_lossy(name).into_owned());
                    }
                    Block::EnhancedPacket(block) => {
                        let unix_ns = (u64::from(block.ts_high) << 32) | u64::from(block.ts_low);
                        let at_ns = unix_ns.saturating_sub(clock.zero_unix_ns);
                        if at_ns > end_ns.saturating_add(DISORDER_NS) {
                            return Some(endpoints);
                        }
                        let is_known = |it: &Packet<'_>| it.flow.from.max(it.flow.to) < endpoints.len();
                        if let Some(packet) = packet(&block, at_ns).filter(is_known) {
                            visit(packet);
                        }
                    }
                    _ => {}
                }
                reader.consume(bytes);
                has_refilled = false;
            }
            Err(PcapError::Incomplete(_)) if !has_refilled => {
                has_refilled = true;
                reader.refill().ok()?;
            }
            _ => return Some(endpoints),
        }
    }
}

fn packet<'a>(block: &'a EnhancedPacketBlock<'_>, at_ns: u64) -> Option<Packet<'a>> {
    const INBOUND: u32 = 1;
    let option = |code: OptionCode| {
        let option = block.options.iter().find(|option| option.code == code)?;
        let bytes = *option.value.first_chunk()?;
        Some(if block.big_endian() {
            u32::from_be_bytes(bytes)
        } else {
            u32::from_le_bytes(bytes)
        })
    };
    let (own, other) = (block.if_id as usize, option(QUEUE)? as usize);
    let is_dropped = option(FLAGS)? & 3 != INBOUND;
    let (from, to) = if is_dropped { (own, other) } else { (other, own) };
    let (ports, sequence, payload) = match SlicedPacket::from_ip(block.packet_data()).ok()?.transport? {
        TransportSlice::Tcp(tcp) if !tcp.payload().is_empty() || is_dropped && tcp.syn() && !tcp.ack() => (
            (tcp.source_port(), tcp.destination_port()),
            Some(tcp.sequence_number()),
            tcp.payload(),
        ),
        TransportSlice::Udp(udp) => ((udp.source_port(), udp.destination_port()), None, udp.payload()),
        _ => return None,
    };
    Some(Packet {
        at_ns,
        flow: Flow { from, to, ports },
        sequence,
        payload,
        is_dropped,
    })
}
