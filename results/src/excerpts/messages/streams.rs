//! Follows the TCP connections of a capture from their start, for formats such as gob that describe a type only once.

use super::packets::{Flow, Packet};
use payload::{GrpcCalls, Stream};
use rustc_hash::FxHashMap;

/// A format shows in the first segments of a connection, after a handshake at most.
const FIRST_SEGMENTS: usize = 4;
/// The most connections and texts that are kept. When either is reached, all are forgotten.
const ENTRIES_MAX: usize = 20_000;
/// A segment that is further from the expected one belongs to a new connection with the same ports.
const DISTANCE_MAX: u32 = 1 << 20;

#[derive(Default)]
pub struct Streams {
    directions: FxHashMap<Flow, Direction>,
    /// By the direction from the endpoint with the lower index.
    calls: FxHashMap<Flow, GrpcCalls>,
    /// The texts of dropped segments, which TCP sends again, by their sequence number.
    dropped: FxHashMap<(Flow, u32), String>,
}

#[derive(Default)]
struct Direction {
    stream: Stream,
    /// The sequence number of the next new byte.
    next: u32,
    /// The number of segments in a row that had no such format.
    misses: usize,
}

impl Streams {
    /// The text of a segment, if it is in such a format and no earlier segment is missing.
    pub fn follow(&mut self, packet: &Packet<'_>) -> Option<String> {
        let sequence = packet.sequence.filter(|_| !packet.payload.is_empty())?;
        if self.directions.len().max(self.dropped.len()) == ENTRIES_MAX {
            *self = Streams::default();
        }
        let direction = self.directions.entry(packet.flow).or_default();
        let known = direction.next.wrapping_sub(sequence);
        let new = if known < DISTANCE_MAX {
            packet.payload.get(known as usize..).unwrap_or_default()
        } else {
            *direction = Direction::default();
            packet.payload
        };
        if new.is_empty() {
            return self.dropped.get(&(packet.flow, sequence)).cloned();
        }
        direction.next = sequence.wrapping_add(packet.payload.len() as u32);
        let text = (direction.misses < FIRST_SEGMENTS)
            .then(|| direction.stream.follow(new))
            .flatten();
        let duplex = std::cmp::min_by_key(packet.flow, packet.flow.reversed(), |flow| flow.from);
        let text = self
            .calls
            .entry(duplex)
            .or_default()
            .describe(&direction.stream, &[])
            .or(text);
        direction.misses = if text.is_some() { 0 } else { direction.misses + 1 };
        if packet.is_dropped {
            self.dropped
                .extend(text.clone().map(|text| ((packet.flow, sequence), text)));
        }
        text
    }
}
