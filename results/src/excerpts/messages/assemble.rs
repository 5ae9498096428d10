//! Turns packets into messages. A message is a datagram, an HTTP/1 message, or a segment of another TCP stream.

use super::packets::{Flow, Packet};
use payload::StartLine;
use rustc_hash::{FxHashMap, FxHashSet};

/// Maximum number of messages to select from, per operation of the counterexample.
const MESSAGES_MAX: usize = 2000;
/// Number of bytes that are kept of a message.
const PAYLOAD_BYTES_MAX: usize = 16 * 1024;

pub struct Message {
    /// When the first packet arrived or was dropped.
    pub at_ns: u64,
    pub flow: Flow,
    pub is_tcp: bool,
    /// The beginning of the content. Empty for an attempt to connect.
    pub payload: Vec<u8>,
    /// The text, if decoding it needs the earlier segments of the connection.
    pub text: Option<String>,
    /// The size of the whole content.
    pub bytes: usize,
    pub is_dropped: bool,
    /// The index of the request if this is an HTTP response, and otherwise the message's own index.
    pub exchange: usize,
}

#[derive(Default)]
pub struct Assembler {
    pub messages: Vec<Message>,
    /// Whether there were too many messages.
    pub is_partial: bool,
    counts: FxHashMap<usize, usize>,
    /// The last HTTP message of each flow, and the sequence number that would continue it.
    open: FxHashMap<Flow, (usize, u32)>,
    segments: FxHashSet<(Flow, u32, bool)>,
}

impl Assembler {
    /// Adds a packet from the time of the operation with index `operation`.
    pub fn add(&mut self, packet: &Packet<'_>, text: Option<String>, operation: usize) {
        let count = self.counts.entry(operation).or_default();
        if *count == MESSAGES_MAX {
            self.is_partial = true;
            return;
        }
        let (flow, index) = (packet.flow, self.messages.len());
        let mut exchange = index;
        if let Some(sequence) = packet.sequence {
            // TCP repeats a segment until it is acknowledged.
            if !self.segments.insert((flow, sequence, packet.is_dropped)) {
                return;
            }
            let next = sequence.wrapping_add(packet.payload.len() as u32);
            let start = StartLine::parse(packet.payload);
            if start.is_none()
                && let Some((open, expected)) = self.open.get_mut(&flow)
                && let message = &mut self.messages[*open]
                && (*expected, message.is_dropped) == (sequence, packet.is_dropped)
            {
                *expected = next;
                return message.extend(packet.payload);
            }
            if let (Some(StartLine::Response(_)), Some((request, _))) =
                (start, self.open.get(&flow.reversed()))
            {
                exchange = *request;
            }
            // After status 101, the connection has another protocol.
            if start == Some(StartLine::Response("101")) {
                self.open.remove(&flow.reversed());
            } else if start.is_some() {
                self.open.insert(flow, (index, next));
            }
        }
        *count += 1;
        let mut message = Message {
            at_ns: packet.at_ns,
            flow,
            is_tcp: packet.sequence.is_some(),
            payload: Vec::new(),
            text,
            bytes: 0,
            is_dropped: packet.is_dropped,
            exchange,
        };
        message.extend(packet.payload);
        self.messages.push(message);
    }
}

impl Message {
    fn extend(&mut self, payload: &[u8]) {
        let room = PAYLOAD_BYTES_MAX - self.payload.len();
        self.payload.extend(&payload[..payload.len().min(room)]);
        self.bytes += payload.len();
    }
}
