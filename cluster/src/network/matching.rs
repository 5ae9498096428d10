//! Decides whether a rule acts on a packet, and counts matches for the rule's window.
//!
//! Packets are not reassembled, so text that is split across two segments is not found. A TCP segment with
//! the same sequence number as an earlier match counts as the same match and is treated the same way. So a
//! retransmission cannot carry a held message past the rule.

use super::headers::Headers;
use history::fault::PacketMatch;
use regex::bytes::Regex;
use std::collections::{HashMap, VecDeque};

/// Number of recent matching segments that a rule remembers to recognise retransmissions.
const REMEMBERED_SEGMENTS: usize = 4096;

/// A compiled [`PacketMatch`] with its match count.
#[derive(Debug)]
pub struct Matcher {
    /// The pattern to search for in the payload. `None` matches every packet.
    payload: Option<Regex>,
    /// Number of the first match that the rule acts on, starting at 1.
    first: u64,
    at_most: Option<u64>,
    matches: u64,
    remembered: RememberedSegments,
}

impl Matcher {
    /// Compiles a match; `None` selects all packets.
    ///
    /// # Errors
    /// When the regular expression is invalid, or needs more than the ten megabytes that `regex`
    /// allows.
    pub fn new(matching: Option<&PacketMatch>) -> Result<Matcher, regex::Error> {
        Ok(Matcher {
            payload: matching
                .map(|matching| Regex::new(&matching.payload))
                .transpose()?,
            first: matching.map_or(1, |matching| matching.from),
            at_most: matching.and_then(|matching| matching.count),
            matches: 0,
            remembered: RememberedSegments::default(),
        })
    }

    /// Whether the rule acts on a packet. `link` is any number that is unique to the packet's link.
    pub fn is_match(&mut self, link: usize, packet: &[u8]) -> bool {
        let Some(payload) = &self.payload else {
            return true;
        };
        let headers = Headers::parse(packet);
        if !payload.is_match(&packet[headers.payload.clone()]) {
            return false;
        }
        if self.first <= 1 && self.at_most.is_none() {
            return true;
        }
        let number = self.match_number(link, &headers);
        number >= self.first && self.at_most.is_none_or(|at_most| number - self.first < at_most)
    }

    /// Number of a match, starting at 1. A retransmission gets the number of the original segment.
    fn match_number(&mut self, link: usize, headers: &Headers) -> u64 {
        let segment = match (headers.ports, headers.sequence) {
            (Some(ports), Some(sequence)) if !headers.payload.is_empty() => (link, ports, sequence),
            _ => {
                self.matches += 1;
                return self.matches;
            }
        };
        if let Some(number) = self.remembered.number(&segment) {
            return number;
        }
        self.matches += 1;
        self.remembered.add(segment, self.matches);
        self.matches
    }
}

/// A TCP segment: its link, its ports, and the sequence number of its first byte.
type Segment = (usize, (u16, u16), u32);

/// Match numbers of the last segments that matched, at most [`REMEMBERED_SEGMENTS`].
#[derive(Debug, Default)]
struct RememberedSegments {
    numbers: HashMap<Segment, u64>,
    order: VecDeque<Segment>,
}

impl RememberedSegments {
    fn number(&self, segment: &Segment) -> Option<u64> {
        self.numbers.get(segment).copied()
    }

    fn add(&mut self, segment: Segment, number: u64) {
        if self.order.len() == REMEMBERED_SEGMENTS
            && let Some(oldest) = self.order.pop_front()
        {
            self.numbers.remove(&oldest);
        }
        self.numbers.insert(segment, number);
        self.order.push_back(segment);
    }
}

#[cfg(test)]
mod tests {
    use super::super::headers::tests::{tcp, udp};
    use super::*;

    fn matcher(payload: &str, from: u64, count: Option<u64>) -> Matcher {
        let payload = payload.to_owned();
        Matcher::new(Some(&PacketMatch { payload, from, count })).unwrap()
    }

    #[test]
    fn text_is_searched_in_the_payload_only() {
        let mut text = matcher(r"(?-u)ballot=\d+\xff$", 1, None);
        assert!(text.is_match(0, &udp(b"ballot=12\xff")));
        assert!(text.is_match(0, &tcp(1, b"ballot=12\xff")));
        assert!(!text.is_match(0, &udp(b"ballot=\xff")));
        // The addresses are 10.0.0.1 and 10.0.0.2, in the header.
        let mut header = matcher(r"(?-u)\x0a\x00\x00\x01", 1, None);
        assert!(!header.is_match(0, &udp(b"nothing")));
    }

    #[test]
    fn the_rule_acts_on_matches_in_the_window_only() {
        let mut third = matcher("x", 3, Some(2));
        let sent = [b"x", b"y", b"x", b"x", b"x", b"x"];
        let is_match = sent.map(|payload| third.is_match(0, &udp(payload)));
        assert_eq!(is_match, [false, false, false, true, true, false]);
    }

    #[test]
    fn a_retransmission_follows_the_first_segment() {
        let mut second = matcher("x", 2, Some(1));
        let is_match = [1, 1, 100, 200, 100, 1].map(|sequence| second.is_match(0, &tcp(sequence, b"x")));
        assert_eq!(is_match, [false, false, true, false, true, false]);
    }

    #[test]
    fn the_same_sequence_number_on_another_link_is_another_segment() {
        let mut second = matcher("x", 2, Some(1));
        assert!(!second.is_match(0, &tcp(1, b"x")));
        assert!(second.is_match(1, &tcp(1, b"x")));
    }

    #[test]
    fn the_number_of_remembered_segments_is_bounded() {
        let mut first = matcher("x", 1, Some(1));
        for sequence in 0..=REMEMBERED_SEGMENTS as u32 {
            first.is_match(0, &tcp(sequence, b"x"));
        }
        assert_eq!(first.remembered.numbers.len(), REMEMBERED_SEGMENTS);
        assert_eq!(first.remembered.order.len(), REMEMBERED_SEGMENTS);
        assert!(!first.is_match(0, &tcp(0, b"x")), "forgotten");
    }
}
