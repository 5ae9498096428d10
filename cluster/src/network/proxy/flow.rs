//! One direction of a connection: tracks which data has been sent, has arrived and has been written. Does no
//! I/O and reads no clock.
//!
//! This is a minimal TCP for links on which only rules delay or drop anything. Chunks have sequence numbers
//! and are delivered in order, whatever rules did to individual chunks. Chunks that a cut dropped are
//! retransmitted with exponential backoff, as in a kernel.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// Maximum number of bytes in flight before the sender of a flow has to wait.
pub const WINDOW_BYTES: u64 = 256 << 10;

/// Time to the first retransmission of a dropped chunk. Doubles for each further one.
const RETRANSMIT_FIRST: Duration = Duration::from_millis(200);

/// Number of times that the interval doubles, up to 3.2 s.
const DOUBLINGS_MAX: u32 = 4;

/// A part of a stream.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Chunk {
    /// The start of the stream: a SYN or SYN-ACK.
    Begin,
    Bytes(Vec<u8>),
    /// The end: a FIN.
    End,
}

impl Chunk {
    /// The number of sequence numbers that the chunk occupies. `Begin` and `End` occupy one each, like SYN
    /// and FIN.
    pub fn length(&self) -> u64 {
        match self {
            Chunk::Begin | Chunk::End => 1,
            Chunk::Bytes(bytes) => bytes.len() as u64,
        }
    }
}

/// One direction of a connection. Positions in the stream are counted from 0, and sequence numbers
/// are positions relative to `first`, modulo 2^32.
#[derive(Debug, Default)]
pub struct Flow {
    /// Sequence number of position 0.
    first: u32,
    /// Position after everything that was sent.
    sent: u64,
    /// Position after everything that has arrived in order.
    arrived: u64,
    /// Position after everything that the receiver's kernel has accepted.
    written: u64,
    /// Chunks that arrived before earlier ones, by position.
    out_of_order: BTreeMap<u64, Chunk>,
    /// Dropped chunks as packets, by position.
    lost: BTreeMap<u64, Vec<u8>>,
    retry_at: Option<Instant>,
    /// Number of losses in a row.
    losses: u32,
    /// Whether the sender has closed its direction.
    pub has_ended: bool,
}

impl Flow {
    /// Creates a flow with the initial sequence number `first`.
    pub fn new(first: u32) -> Flow {
        Flow {
            first,
            ..Flow::default()
        }
    }

    /// Counts a chunk of this length as sent. Returns its sequence number.
    pub fn send(&mut self, length: u64) -> u32 {
        let sequence = self.sequence(self.sent);
        self.sent += length;
        sequence
    }

    /// Counts a chunk of this length as sent and arrived. No other chunk may be in flight.
    pub fn send_at_once(&mut self, length: u64) {
        debug_assert!(self.is_idle());
        self.sent += length;
        self.arrived += length;
    }

    /// Handles an arriving chunk. Returns the chunks that can now be delivered, in order. Ignores chunks that
    /// were never sent.
    pub fn arrive(&mut self, sequence: u32, chunk: Chunk) -> Vec<Chunk> {
        let position = self.position(sequence);
        if position + chunk.length() > self.sent {
            return Vec::new();
        }
        self.losses = 0;
        self.out_of_order.insert(position, chunk);
        let mut in_order = Vec::new();
        while let Some(chunk) = self.out_of_order.remove(&self.arrived) {
            self.arrived += chunk.length();
            in_order.push(chunk);
        }
        in_order
    }

    /// Counts bytes that the receiver's kernel has accepted, or that were discarded because the receiver is
    /// gone.
    pub fn record_written(&mut self, length: u64) {
        self.written += length;
    }

    /// Number of bytes that the harness keeps for this flow.
    pub fn buffered(&self) -> u64 {
        self.sent - self.written
    }

    /// Whether everything that was sent has arrived.
    pub fn is_idle(&self) -> bool {
        self.sent == self.arrived
    }

    /// Whether the sender has to wait.
    pub fn is_blocked(&self) -> bool {
        self.buffered() >= WINDOW_BYTES || !self.lost.is_empty()
    }

    /// Sequence number that the receiver expects next.
    pub fn next_expected(&self) -> u32 {
        self.sequence(self.arrived)
    }

    /// Stores a dropped packet for retransmission. Returns the retransmission time, or `None` if one is
    /// already scheduled.
    pub fn lose(&mut self, sequence: u32, packet: Vec<u8>, now: Instant) -> Option<Instant> {
        let position = self.position(sequence);
        self.lost.insert(position, packet);
        if self.retry_at.is_some() {
            return None;
        }
        let interval = RETRANSMIT_FIRST * 2_u32.pow(self.losses.min(DOUBLINGS_MAX));
        self.losses += 1;
        self.retry_at = Some(now + interval);
        self.retry_at
    }

    /// Whether `at` is the time set for the next retransmission.
    pub fn is_retry_time(&self, at: Instant) -> bool {
        self.retry_at == Some(at)
    }

    /// Takes the first dropped packet for retransmission, with its position.
    pub fn take_lost(&mut self) -> Option<(u64, Vec<u8>)> {
        self.retry_at = None;
        self.lost.pop_first()
    }

    /// Whether the packet at this position was dropped again.
    pub fn is_lost(&self, position: u64) -> bool {
        self.lost.contains_key(&position)
    }

    fn sequence(&self, position: u64) -> u32 {
        self.first.wrapping_add(position as u32)
    }

    /// Position of a sequence number. A number from before `arrived` wraps around to a position beyond
    /// `sent`.
    fn position(&self, sequence: u32) -> u64 {
        let ahead = sequence.wrapping_sub(self.sequence(self.arrived));
        self.arrived + u64::from(ahead)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bytes(text: &str) -> Chunk {
        Chunk::Bytes(text.as_bytes().to_vec())
    }

    #[test]
    fn chunks_arrive_in_order_even_if_others_overtook_them() {
        // The sequence numbers wrap around in the middle.
        let mut flow = Flow::new(u32::MAX - 2);
        let sequences = [1, 3, 2, 1].map(|length| flow.send(length));
        assert_eq!(flow.arrive(sequences[2], bytes("de")), []);
        assert_eq!(flow.arrive(sequences[0], Chunk::Begin), [Chunk::Begin]);
        assert_eq!(flow.arrive(sequences[3], Chunk::End), []);
        let rest = flow.arrive(sequences[1], bytes("abc"));
        assert_eq!(rest, [bytes("abc"), bytes("de"), Chunk::End]);
        assert!(flow.is_idle());
    }

    #[test]
    fn chunks_that_were_never_sent_are_ignored() {
        let mut flow = Flow::new(7);
        let first = flow.send(3);
        assert_eq!(flow.arrive(first.wrapping_sub(1), bytes("a")), []);
        assert_eq!(flow.arrive(first, bytes("abcd")), []);
        assert_eq!(flow.arrive(first, bytes("abc")), [bytes("abc")]);
        assert_eq!(flow.arrive(first, bytes("abc")), [], "a duplicate");
    }

    #[test]
    fn a_sender_is_blocked_while_the_window_is_full() {
        let mut flow = Flow::new(0);
        flow.send_at_once(WINDOW_BYTES - 1);
        assert!(!flow.is_blocked());
        flow.send(1);
        assert!(flow.is_blocked());
        flow.record_written(2);
        assert!(!flow.is_blocked());
    }

    #[test]
    fn retransmission_intervals_double_until_a_chunk_arrives() {
        let (mut flow, now) = (Flow::new(0), Instant::now());
        let sequence = flow.send(1);
        let mut waits = Vec::new();
        for _ in 0..7 {
            let at = flow.lose(sequence, vec![1], now).unwrap();
            assert!(flow.is_blocked() && flow.is_retry_time(at));
            assert_eq!(flow.lose(sequence, vec![1], now), None, "the time is set already");
            waits.push((at - now).as_millis());
            assert_eq!(flow.take_lost(), Some((0, vec![1])));
        }
        assert_eq!(waits, [200, 400, 800, 1600, 3200, 3200, 3200]);
        assert_eq!(flow.arrive(sequence, Chunk::Begin), [Chunk::Begin]);
        let sequence = flow.send(1);
        let at = flow.lose(sequence, vec![2], now).unwrap();
        assert_eq!((at - now).as_millis(), 200);
    }

    #[test]
    fn dropped_chunks_are_retransmitted_in_order() {
        let (mut flow, now) = (Flow::new(0), Instant::now());
        let [one, two] = [1, 1].map(|length| flow.send(length));
        flow.lose(two, vec![2], now);
        flow.lose(one, vec![1], now);
        assert_eq!(flow.take_lost(), Some((0, vec![1])));
        assert!(flow.is_lost(1) && !flow.is_lost(0));
    }
}
