//! Reads the messages in a time window from a capture (pcapng with IPv4 packets).
//!
//! The harness records a packet where its path ends: on the receiver's interface, or on the sender's if it
//! was dropped. So an endpoint's address is the destination of the packets that it received, or the source of
//! its dropped packets.

use super::packet_note::PacketComments;
use crate::report::mentions::ObjectName;
use etherparse::{NetSlice, SlicedPacket, TransportSlice};
use pcap_parser::traits::{PcapNGPacketBlock, PcapReaderIterator};
use pcap_parser::{Block, EnhancedPacketBlock, OptionCode, PcapBlockOwned, PcapError, PcapNGReader};
use rustc_hash::FxHashMap;
use std::fs::File;
use std::io::Read;
use std::net::Ipv4Addr;

/// Maximum number of bytes read from a file.
const BYTES_MAX: u64 = 8 << 30;
/// Maximum size of a block. Packets are smaller than 64 KiB.
const BLOCK_BYTES_MAX: usize = 1 << 20;
const ENDPOINTS_MAX: usize = 200;
/// Maximum number of messages to select from.
const MESSAGES_MAX: usize = 50_000;
/// How much of a payload is searched for the object.
const PAYLOAD_BYTES: usize = 16 * 1024;
/// Number of characters that an excerpt includes before the object's name.
const BEFORE_CHARS: usize = 60;
const EXCERPT_CHARS_MAX: usize = 240;
/// Packets are only roughly in time order, so reading continues for this long after the window.
const AFTER_NS: u64 = 200_000_000;

pub struct Query<'a> {
    /// The start of the run's clock, in nanoseconds since 1970.
    pub zero_unix_ns: u64,
    /// The time window on the run's clock, in nanoseconds.
    pub window: (u64, u64),
    /// The object that the messages may be about.
    pub object: ObjectName<'a>,
}

/// A segment or datagram with a payload.
#[derive(Debug)]
pub struct Message {
    /// When the message arrived or was dropped, in nanoseconds on the run's clock.
    pub at_ns: u64,
    /// The delay that network rules added.
    pub delay_ns: u64,
    pub from: Ipv4Addr,
    pub to: Ipv4Addr,
    /// Length of the payload.
    pub bytes: usize,
    /// Part of the payload as text: the part around the object's name, or else the beginning.
    pub excerpt: String,
    /// How network rules affected the message, in prose. Empty if they did not.
    pub faults: String,
    pub is_dropped: bool,
    /// Whether the message, or the request that it responds to, mentions the object.
    pub mentions_object: bool,
    /// Whether that mention includes the object's noun: `"decree":7` rather than just `7`.
    pub has_noun: bool,
}

/// The content of a capture in a time window.
#[derive(Debug, Default)]
pub struct Capture {
    /// The endpoint names, in file order.
    pub endpoints: Vec<String>,
    /// The messages, in file order.
    pub messages: Vec<Message>,
    /// Number of all messages, including those beyond the maximum.
    pub total: usize,
    /// Whether the file was too large to read completely.
    pub is_truncated: bool,
    addresses: FxHashMap<Ipv4Addr, usize>,
    /// Connections on which a request mentioned the object, keyed by the flow of the response. The value is
    /// the request's [`Message::has_noun`].
    requests: FxHashMap<Flow, bool>,
}

/// Source and destination of a connection in one direction.
type Flow = (Ipv4Addr, u16, Ipv4Addr, u16);

/// Reads a capture. Returns `None` if the file is not a capture. A capture that ends inside a block, as after
/// a killed run, is read up to that point.
pub fn read(file: File, query: &Query<'_>) -> Option<Capture> {
    let mut capture = read_blocks(file, query)?;
    // If any message mentions the object with its noun, treat bare occurrences of the key as unrelated.
    if capture.messages.iter().any(|message| message.has_noun) {
        for message in &mut capture.messages {
            message.mentions_object &= message.has_noun;
        }
    }
    Some(capture)
}

fn read_blocks(file: File, query: &Query<'_>) -> Option<Capture> {
    let mut capture = Capture::default();
    let mut reader = PcapNGReader::new(BLOCK_BYTES_MAX, file.take(BYTES_MAX)).ok()?;
    let mut read_bytes = 0u64;
    loop {
        match reader.next() {
            Ok((bytes, PcapBlockOwned::NG(block))) => {
                match block {
                    Block::InterfaceDescription(interface) if capture.endpoints.len() < ENDPOINTS_MAX => {
                        let mut options = interface.options.iter();
                        let name = options.find(|option| option.code == OptionCode::IfName);
                        let name = name.and_then(|name| name.as_bytes().ok()).unwrap_or_default();
                        capture.endpoints.push(crate::text::visible(&text(name), 14));
                    }
                    Block::EnhancedPacket(packet) => {
                        let unix_ns = (u64::from(packet.ts_high) << 32) | u64::from(packet.ts_low);
                        let at_ns = unix_ns.saturating_sub(query.zero_unix_ns);
                        if at_ns > query.window.1.saturating_add(AFTER_NS) {
                            return Some(capture);
                        }
                        capture.add(&packet, at_ns, query);
                    }
                    _ => {}
                }
                read_bytes += bytes as u64;
                reader.consume(bytes);
            }
            Ok(_) => return None,
            Err(PcapError::Incomplete(_)) => {
                if reader.refill().is_err() {
                    return Some(capture);
                }
            }
            // The end of the file, or a block that is torn or invalid.
            Err(_) => {
                capture.is_truncated = read_bytes + (BLOCK_BYTES_MAX as u64) >= BYTES_MAX;
                return (!capture.endpoints.is_empty()).then_some(capture);
            }
        }
    }
}

impl Capture {
    pub fn endpoint(&self, address: Ipv4Addr) -> Option<usize> {
        self.addresses.get(&address).copied()
    }

    /// Sender and receiver: `n1 → n2`.
    pub fn route(&self, message: &Message) -> String {
        let name = |address: Ipv4Addr| match self.endpoint(address) {
            Some(endpoint) => self.endpoints[endpoint].clone(),
            None => address.to_string(),
        };
        format!("{} → {}", name(message.from), name(message.to))
    }

    /// Learns an endpoint's address from a packet, and keeps the packet's message if it is in the window.
    fn add(&mut self, packet: &EnhancedPacketBlock<'_>, at_ns: u64, query: &Query<'_>) {
        let Ok(sliced) = SlicedPacket::from_ip(packet.packet_data()) else {
            return;
        };
        let Some(NetSlice::Ipv4(ip)) = &sliced.net else {
            return;
        };
        let (source, destination) = (ip.header().source_addr(), ip.header().destination_addr());
        let endpoint = packet.if_id as usize;
        if endpoint < self.endpoints.len() {
            let own_address = if is_inbound(packet) { destination } else { source };
            self.addresses.entry(own_address).or_insert(endpoint);
        }
        let (flow, payload) = match &sliced.transport {
            Some(TransportSlice::Tcp(tcp)) => (
                (source, tcp.source_port(), destination, tcp.destination_port()),
                tcp.payload(),
            ),
            Some(TransportSlice::Udp(udp)) => (
                (source, udp.source_port(), destination, udp.destination_port()),
                udp.payload(),
            ),
            _ => return,
        };
        if payload.is_empty() || !(query.window.0..=query.window.1).contains(&at_ns) {
            return;
        }
        self.total += 1;
        if self.messages.len() >= MESSAGES_MAX {
            return;
        }
        let text = text(&payload[..payload.len().min(PAYLOAD_BYTES)]);
        let with_noun = query.object.find_labelled(&text);
        let mention = with_noun.or_else(|| query.object.find(&text));
        // With HTTP the next response on the connection belongs to the request.
        let is_http_response = text.starts_with("HTTP/");
        let request = match is_http_response {
            true => self.requests.remove(&flow),
            false => None,
        };
        if mention.is_some() && !is_http_response {
            let response_flow = (flow.2, flow.3, flow.0, flow.1);
            self.requests.insert(response_flow, with_noun.is_some());
        }
        let comments = PacketComments::new(comments(packet));
        self.messages.push(Message {
            at_ns,
            delay_ns: comments.note.delay_ns,
            from: source,
            to: destination,
            bytes: payload.len(),
            excerpt: excerpt(&text, mention),
            faults: comments.prose,
            is_dropped: comments.note.dropped,
            mentions_object: mention.is_some() || request.is_some(),
            has_noun: with_noun.is_some() || request == Some(true),
        });
    }
}

/// Whether the interface received the packet.
fn is_inbound(packet: &EnhancedPacketBlock<'_>) -> bool {
    /// The option `epb_flags`. Its two lowest bits are the direction (section 4.3.1 of the draft).
    const FLAGS: OptionCode = OptionCode(2);
    const INBOUND: u8 = 1;
    let mut options = packet.options.iter();
    let flags = options.find(|option| option.code == FLAGS);
    flags.is_some_and(|flags| flags.value.first().is_some_and(|byte| byte & 3 == INBOUND))
}

fn comments(packet: &EnhancedPacketBlock<'_>) -> impl Iterator<Item = String> {
    let comments = packet
        .options
        .iter()
        .filter(|option| option.code == OptionCode::Comment);
    comments.filter_map(|comment| comment.as_bytes().ok().map(text))
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// The line that mentions the object, starting shortly before the mention. Without a mention, the beginning
/// of the text.
fn excerpt(text: &str, mention: Option<usize>) -> String {
    let mention = mention.unwrap_or(0);
    let line = text[..mention].rfind('\n').map_or(0, |index| index + 1);
    let before = text[line..mention].char_indices().rev().nth(BEFORE_CHARS - 1);
    let from = before.map_or(line, |(index, _)| line + index);
    // Showing each line break as one symbol keeps text protocols readable.
    let text = text[from..].trim_end().replace('\r', "").replace('\n', "⏎");
    text.chars().take(EXCERPT_CHARS_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_excerpt_contains_the_mention() {
        let text = format!("first\n{}147{}", "é".repeat(100), "b".repeat(900));
        let shown = excerpt(&text, text.find("147"));
        assert!(shown.starts_with("é") && shown.contains("147"), "{shown}");
        assert_eq!(shown.chars().take_while(|c| *c == 'é').count(), BEFORE_CHARS);
        assert_eq!(shown.chars().count(), EXCERPT_CHARS_MAX);
        assert_eq!(excerpt("GET / HTTP/1.1\r\n\r\n", None), "GET / HTTP/1.1");
    }
}
