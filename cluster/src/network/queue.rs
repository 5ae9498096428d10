//! Packets in flight: the queue of delayed packets, and the limit on buffered bytes.

use super::EndpointId;
use super::counters::ActionRecord;
use std::collections::BTreeMap;
use std::time::Instant;

/// A directed link.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Link {
    pub from: EndpointId,
    pub to: EndpointId,
}

impl Link {
    pub fn new(from: EndpointId, to: EndpointId) -> Link {
        Link { from, to }
    }

    pub fn opposite(self) -> Link {
        Link::new(self.to, self.from)
    }
}

/// A packet in transit through the rules of its link.
#[derive(Debug, Clone)]
pub struct Packet {
    pub link: Link,
    /// The whole packet, including the IP header.
    pub bytes: Vec<u8>,
    /// Number of the first rule that the packet has yet to pass.
    pub next_rule: u64,
    /// Whether a rule created the packet as a duplicate.
    pub is_copy: bool,
    /// The actions of rules on the packet so far.
    pub actions: Vec<ActionRecord>,
}

impl Packet {
    /// A packet that has passed no rule yet.
    pub fn new(link: Link, bytes: Vec<u8>) -> Packet {
        Packet {
            link,
            bytes,
            next_rule: 0,
            is_copy: false,
            actions: Vec::new(),
        }
    }
}

/// Maximum number of bytes of delayed and held packets, for all rules of a network together.
pub const WAITING_BYTES_MAX: usize = 64 << 20;

/// Generous estimate of the memory overhead of a buffered packet.
const OVERHEAD_BYTES: usize = 256;

/// Number of buffered bytes, kept at or below [`WAITING_BYTES_MAX`].
#[derive(Debug, Default, PartialEq, Eq)]
pub struct WaitingBytes {
    reserved: usize,
}

impl WaitingBytes {
    /// Reserves memory for a packet. Returns false when the limit is reached.
    pub fn reserve(&mut self, packet: &Packet) -> bool {
        let reserved = self.reserved + cost(packet);
        let fits = reserved <= WAITING_BYTES_MAX;
        if fits {
            self.reserved = reserved;
        }
        fits
    }

    /// Releases the memory of a packet that is no longer buffered.
    pub fn release(&mut self, packet: &Packet) {
        self.reserved -= cost(packet);
    }
}

fn cost(packet: &Packet) -> usize {
    packet.bytes.len() + OVERHEAD_BYTES
}

/// Key of a packet in the queue: its due time, and a sequence number that keeps packets with the same due
/// time in order.
pub type QueueKey = (Instant, u64);

/// Delayed packets, ordered by due time.
#[derive(Debug, Default)]
pub struct Queue {
    packets: BTreeMap<QueueKey, Packet>,
    next_sequence: u64,
}

impl Queue {
    pub fn insert(&mut self, due: Instant, packet: Packet) -> QueueKey {
        let key = (due, self.next_sequence);
        self.next_sequence += 1;
        self.packets.insert(key, packet);
        key
    }

    /// Takes the first packet that is due by `now`, with its due time.
    pub fn take_due(&mut self, now: Instant) -> Option<(Instant, Packet)> {
        let first = self.packets.first_entry()?;
        let (due, _) = *first.key();
        (due <= now).then(|| (due, first.remove()))
    }

    /// Takes a packet before it is due. `None` when it has left the queue already.
    pub fn remove(&mut self, key: QueueKey) -> Option<Packet> {
        self.packets.remove(&key)
    }

    /// Due time of the next packet.
    pub fn next_due(&self) -> Option<Instant> {
        self.packets.first_key_value().map(|((due, _), _)| *due)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    fn packet(bytes: usize) -> Packet {
        Packet::new(Link { from: 0, to: 1 }, vec![0; bytes])
    }

    #[test]
    fn packets_leave_in_the_order_of_their_times_and_then_of_arrival() {
        let (mut queue, now) = (Queue::default(), Instant::now());
        let later = now + Duration::from_millis(1);
        for (due, bytes) in [(later, 1), (now, 2), (later, 3), (now, 4)] {
            queue.insert(due, packet(bytes));
        }
        let mut due = |at| {
            std::iter::from_fn(|| queue.take_due(at))
                .map(|(_, packet)| packet.bytes.len())
                .collect::<Vec<_>>()
        };
        assert_eq!(due(now), [2, 4]);
        assert_eq!(due(later), [1, 3]);
        assert_eq!(queue.next_due(), None);
    }

    #[test]
    fn waiting_bytes_are_bounded() {
        let mut waiting = WaitingBytes::default();
        let large = packet(1 << 20);
        let fitting = (0..100).take_while(|_| waiting.reserve(&large)).count();
        assert_eq!(fitting, 63);
        assert!(waiting.reserve(&packet(1000)));
        waiting.release(&large);
        assert!(waiting.reserve(&large));
    }
}
