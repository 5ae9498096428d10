//! Tests of the pipeline, with a clock that the tests advance.

use super::super::counters::{RuleCounters, Traffic};
use super::super::headers::tests::{tcp, udp};
use super::super::link_rule::{Effect, LinkRule};
use super::super::queue::WAITING_BYTES_MAX;
use super::super::rules::{RuleId, Rules};
use super::*;
use history::fault::{Distribution, PacketEffect, PacketMatch};
use proptest::prelude::*;
use std::time::Duration;

const ONE_TO_TWO: Link = Link { from: 0, to: 1 };
const TWO_TO_ONE: Link = Link { from: 1, to: 0 };

/// A network of three endpoints without interfaces.
struct TestNetwork {
    rules: Rules,
    pipeline: Pipeline,
    now: Instant,
    sink: RecordingSink,
}

#[derive(Default)]
struct RecordingSink {
    arrived: Vec<(Link, Vec<u8>)>,
    /// Dropped packets, with the comment that a capture would give them.
    dropped: Vec<(Vec<u8>, String)>,
}

impl PacketSink for RecordingSink {
    fn deliver(&mut self, link: Link, bytes: &[u8], _: &[ActionRecord]) {
        self.arrived.push((link, bytes.to_vec()));
    }

    fn discard(&mut self, _: Link, bytes: &[u8], actions: &[ActionRecord]) {
        let comment: Vec<_> = actions.iter().map(ActionRecord::to_string).collect();
        self.dropped.push((bytes.to_vec(), comment.join("; ")));
    }
}

impl TestNetwork {
    fn new() -> TestNetwork {
        TestNetwork {
            rules: Rules::new(["n1", "n2", "n3"].map(str::to_owned).into(), 42),
            pipeline: Pipeline::new(3),
            now: Instant::now(),
            sink: RecordingSink::default(),
        }
    }

    fn install_on(
        &mut self,
        links: &[(&str, &str)],
        matching: Option<PacketMatch>,
        effect: impl Into<Effect>,
    ) -> RuleId {
        let links = links
            .iter()
            .map(|(from, to)| ((*from).to_owned(), (*to).to_owned()));
        let rule = LinkRule {
            links: links.collect(),
            matching,
            effect: effect.into(),
        };
        let (id, ()) = self
            .rules
            .add(&rule, |rule| self.pipeline.install(*rule))
            .unwrap();
        id
    }

    fn install(&mut self, effect: impl Into<Effect>) -> RuleId {
        self.install_on(&[("n1", "n2")], None, effect)
    }

    fn send(&mut self, link: Link, packet: &[u8]) {
        self.pipeline.enter(link, packet, self.now, &mut self.sink);
    }

    /// Sends datagrams of one letter each from n1 to n2.
    fn send_letters(&mut self, letters: &str) {
        for letter in letters.as_bytes() {
            self.send(ONE_TO_TWO, &udp(&[*letter]));
        }
    }

    fn advance(&mut self, ms: u64) {
        self.now += Duration::from_millis(ms);
        self.pipeline.pass_due(self.now, &mut self.sink);
    }

    /// Last bytes of the packets that have arrived since the last call.
    fn take_arrived(&mut self) -> String {
        let arrived = std::mem::take(&mut self.sink.arrived);
        arrived
            .iter()
            .map(|(_, bytes)| char::from(bytes[bytes.len() - 1]))
            .collect()
    }

    fn count(&self, rule: &RuleId, which: fn(&RuleCounters) -> Traffic) -> u64 {
        which(&self.rules.stats(rule).snapshot()).packets
    }

    fn heal(&mut self, rule: &RuleId) -> RuleCounters {
        self.pipeline.heal(rule.number(), self.now, &mut self.sink);
        self.rules.stats(rule).snapshot()
    }
}

fn constant_delay(ms: u64) -> PacketEffect {
    PacketEffect::Delay {
        mean_ms: ms,
        jitter_ms: 0,
        distribution: Distribution::Uniform,
    }
}

const ALL_LOST: PacketEffect = PacketEffect::Loss {
    percent: 100,
    burst: 1,
};

fn containing(payload: &str, from: u64, count: Option<u64>) -> Option<PacketMatch> {
    let payload = payload.to_owned();
    Some(PacketMatch { payload, from, count })
}

#[test]
fn only_a_link_without_rules_is_clear() {
    let mut network = TestNetwork::new();
    let rule = network.install(Effect::Pass);
    assert!(!network.pipeline.is_clear(ONE_TO_TWO));
    assert!(network.pipeline.is_clear(TWO_TO_ONE));
    network.heal(&rule);
    assert!(network.pipeline.is_clear(ONE_TO_TWO));
}

#[test]
fn a_link_stays_cut_until_its_last_cut_is_healed_and_each_cut_counts() {
    let mut network = TestNetwork::new();
    let first = network.install(PacketEffect::Drop);
    let second = network.install(PacketEffect::Drop);
    network.send_letters("a");
    assert_eq!(network.heal(&first).links[0].dropped.packets, 1);
    network.send_letters("b");
    assert_eq!(network.take_arrived(), "");
    assert_eq!(network.heal(&second).total(|link| link.dropped).packets, 2);
    network.send_letters("c");
    assert_eq!(network.take_arrived(), "c");
}

#[test]
fn a_delayed_packet_arrives_on_time_even_when_the_rule_is_healed() {
    let mut network = TestNetwork::new();
    let rule = network.install(constant_delay(10));
    network.send_letters("ab");
    assert_eq!(
        network.pipeline.next_due(),
        Some(network.now + Duration::from_millis(10))
    );
    network.advance(9);
    assert_eq!(network.take_arrived(), "");
    assert_eq!(network.heal(&rule).links[0].delayed.packets, 2);
    assert_eq!(network.take_arrived(), "");
    network.advance(1);
    assert_eq!(network.take_arrived(), "ab");
    assert_eq!(network.pipeline.next_due(), None);
    assert!(network.pipeline.waiting == WaitingBytes::default());
}

#[test]
fn delays_add_up() {
    let mut network = TestNetwork::new();
    network.install(constant_delay(10));
    network.install(constant_delay(5));
    network.send_letters("a");
    network.advance(14);
    assert_eq!(network.take_arrived(), "");
    network.advance(1);
    assert_eq!(network.take_arrived(), "a");
}

#[test]
fn packets_in_flight_are_dropped_by_a_later_cut() {
    let mut network = TestNetwork::new();
    let delay = network.install(constant_delay(10));
    let hold = network.install_on(&[("n2", "n1")], None, PacketEffect::Hold);
    network.send_letters("a");
    network.send(TWO_TO_ONE, &udp(b"b"));
    let cut = network.install_on(&[("n1", "n2"), ("n2", "n1")], None, PacketEffect::Drop);
    network.advance(10);
    network.heal(&delay);
    network.heal(&hold);
    assert_eq!(network.take_arrived(), "");
    let cut = network.heal(&cut);
    assert_eq!(cut.total(|link| link.dropped).packets, 2);
}

#[test]
fn held_packets_arrive_in_order_when_the_rule_is_healed() {
    let mut network = TestNetwork::new();
    let rule = network.install_on(&[("n1", "n2"), ("n2", "n1")], None, PacketEffect::Hold);
    network.send_letters("a");
    network.send(TWO_TO_ONE, &udp(b"b"));
    network.send_letters("c");
    assert_eq!(network.take_arrived(), "");
    let counters = network.heal(&rule);
    assert_eq!(network.take_arrived(), "abc");
    let held = counters.links.iter().map(|link| link.held.packets);
    assert_eq!(held.collect::<Vec<_>>(), [2, 1]);
}

#[test]
fn packets_beyond_the_waiting_limit_are_dropped_and_counted() {
    let mut network = TestNetwork::new();
    let rule = network.install(PacketEffect::Hold);
    let packet = udp(&[b'x'; 1400]);
    let sent = WAITING_BYTES_MAX / 1428;
    for _ in 0..sent {
        network.send(ONE_TO_TWO, &packet);
    }
    let counters = network.heal(&rule);
    let link = &counters.links[0];
    assert!(link.overflowed.packets > 0);
    assert_eq!(link.dropped, link.overflowed);
    assert_eq!(link.held.packets + link.dropped.packets, sent as u64);
    assert_eq!(network.take_arrived().len() as u64, link.held.packets);
    assert!(network.sink.dropped[0].1.ends_with("packet buffer full"));
    assert!(network.pipeline.waiting == WaitingBytes::default());
}

#[test]
fn a_copy_follows_its_original_and_is_not_copied_again() {
    let mut network = TestNetwork::new();
    let first = network.install(PacketEffect::Duplicate { percent: 100 });
    let second = network.install(PacketEffect::Duplicate { percent: 100 });
    network.send_letters("ab");
    assert_eq!(network.take_arrived(), "aaabbb");
    assert_eq!(network.count(&first, |rule| rule.links[0].duplicated), 2);
    assert_eq!(network.count(&second, |rule| rule.links[0].duplicated), 2);
}

#[test]
fn a_reordered_packet_is_overtaken_by_matching_packets_only() {
    let mut network = TestNetwork::new();
    let held_back = PacketEffect::Reorder {
        percent: 100,
        gap_packets: 2,
    };
    // The rule selects only packets with a z, so the others overtake it without being counted.
    let rule = network.install_on(&[("n1", "n2")], containing("z", 1, None), held_back);
    network.send_letters("zab");
    assert_eq!(
        network.take_arrived(),
        "ab",
        "packets that do not match do not count"
    );
    network.advance(99);
    assert_eq!(network.take_arrived(), "");
    network.advance(1);
    assert_eq!(network.take_arrived(), "z", "it arrives after the longest wait");
    assert_eq!(network.heal(&rule).links[0].reordered.packets, 1);
    let rule = network.install(PacketEffect::Reorder {
        percent: 50,
        gap_packets: 2,
    });
    let letters: String = ('a'..='z').collect();
    network.send_letters(&letters);
    network.advance(1000);
    let arrived = network.take_arrived();
    let mut sorted: Vec<_> = arrived.chars().collect();
    sorted.sort_unstable();
    assert_eq!(sorted.iter().collect::<String>(), letters, "nothing is lost");
    assert_ne!(arrived, letters);
    let reordered = network.count(&rule, |rule| rule.links[0].reordered);
    assert!((5..=20).contains(&reordered), "{reordered}");
}

#[test]
fn a_window_can_hold_the_third_match_and_its_retransmissions() {
    let mut network = TestNetwork::new();
    let third = containing("accept", 3, Some(1));
    let rule = network.install_on(&[("n1", "n2")], third, PacketEffect::Hold);
    for (sequence, text) in [
        (0, "accept 1"),
        (8, "accept 2"),
        (16, "prepare 3"),
        (25, "accept 4"),
        (25, "accept 4"),
        (33, "accept 5"),
    ] {
        network.send(ONE_TO_TWO, &tcp(sequence, text.as_bytes()));
    }
    assert_eq!(network.take_arrived(), "1235");
    let link = &network.heal(&rule).links[0];
    assert_eq!((link.matched.packets, link.held.packets), (2, 2));
    assert_eq!(network.take_arrived(), "44");
}

#[test]
fn watchers_see_matches_from_before_and_after_they_subscribed() {
    let mut network = TestNetwork::new();
    let from_the_second = containing("x", 2, None);
    let rule = network.install_on(&[("n1", "n2")], from_the_second, Effect::Pass);
    let stats = network.rules.stats(&rule);
    let early = stats.watch_matches();
    assert_eq!(*early.borrow(), 0);
    network.send_letters("axbx");
    assert_eq!(*early.borrow(), 1);
    assert_eq!(
        *stats.watch_matches().borrow(),
        1,
        "a late subscriber sees earlier matches"
    );
    drop(early);
    network.send_letters("xx");
    assert_eq!(*stats.watch_matches().borrow(), 3);
    assert_eq!(network.take_arrived(), "axbxxx");
}

#[test]
fn both_ends_of_a_connection_are_reset() {
    let mut network = TestNetwork::new();
    let before = network.install(Effect::Pass);
    let rule = network.install(PacketEffect::Reset { percent: 100 });
    network.send(ONE_TO_TWO, &tcp(1000, b"hello"));
    assert_eq!(
        network.count(&before, |rule| rule.links[0].matched),
        1,
        "the forged reset starts after the rule that made it"
    );
    let links: Vec<_> = network.sink.arrived.iter().map(|(link, _)| *link).collect();
    assert_eq!(links, [ONE_TO_TWO, TWO_TO_ONE]);
    assert_eq!(network.sink.dropped.len(), 1);
    network.take_arrived();
    network.send_letters("a");
    assert_eq!(network.take_arrived(), "a", "packets of other protocols pass");
    assert_eq!(network.heal(&rule).links[0].reset.packets, 1);
}

#[test]
fn a_cut_drops_forged_resets() {
    let mut network = TestNetwork::new();
    network.install(PacketEffect::Reset { percent: 100 });
    network.install_on(&[("n2", "n1")], None, PacketEffect::Drop);
    network.send(ONE_TO_TWO, &tcp(1000, b"hello"));
    let links: Vec<_> = network.sink.arrived.iter().map(|(link, _)| *link).collect();
    assert_eq!(links, [ONE_TO_TWO]);
}

#[test]
fn the_actions_of_all_rules_are_recorded_in_order() {
    let mut network = TestNetwork::new();
    network.install(PacketEffect::Duplicate { percent: 100 });
    network.install(constant_delay(10));
    network.install(ALL_LOST);
    network.send_letters("a");
    network.advance(10);
    let dropped = network.sink.dropped.iter();
    let comments: Vec<_> = dropped.map(|(_, comment)| comment.as_str()).collect();
    assert_eq!(
        comments,
        [
            "delayed 10ms by rule 1; dropped by rule 2",
            "copied by rule 0; delayed 10ms by rule 1; dropped by rule 2"
        ]
    );
}

#[test]
fn packets_of_other_links_pass() {
    let mut network = TestNetwork::new();
    network.install(PacketEffect::Drop);
    network.send(TWO_TO_ONE, &tcp(1, b"b"));
    network.send(ONE_TO_TWO, &tcp(1, b"c"));
    assert_eq!(network.take_arrived(), "b");
}

#[test]
fn garbage_passes_all_rules() {
    let mut network = TestNetwork::new();
    network.install_on(&[("n1", "n2")], containing("accept", 1, None), PacketEffect::Drop);
    network.install(PacketEffect::Reset { percent: 100 });
    network.install(constant_delay(0));
    for length in 0..60 {
        network.send(ONE_TO_TWO, &vec![0x4f; length]);
    }
    assert_eq!(network.sink.arrived.len(), 60);
}

/// Garbage, and packets that are truncated or have a wrong byte.
fn any_packet() -> impl Strategy<Value = Vec<u8>> {
    let damaged = |packet: Vec<u8>| {
        (0..packet.len(), any::<u8>(), 0..=packet.len()).prop_map(move |(at, value, length)| {
            let mut packet = packet.clone();
            packet[at] = value;
            packet[..length].to_vec()
        })
    };
    prop_oneof![
        proptest::collection::vec(any::<u8>(), 0..100),
        damaged(tcp(7, b"accept")),
        damaged(udp(b"accept")),
    ]
}

proptest! {
    #[test]
    fn every_packet_arrives_or_is_dropped(packets in proptest::collection::vec(any_packet(), 1..40)) {
        let mut network = TestNetwork::new();
        let corruption = |past_checksum| PacketEffect::Corrupt { percent: 50, past_checksum };
        let rules = [
            network.install(PacketEffect::Duplicate { percent: 30 }),
            network.install(corruption(true)),
            network.install(corruption(false)),
            network.install_on(&[("n1", "n2")], containing("acc", 2, Some(5)), PacketEffect::Hold),
            network.install(PacketEffect::Reset { percent: 100 }),
            network.install(PacketEffect::Loss { percent: 20, burst: 1 }),
            network.install(PacketEffect::Reorder { percent: 30, gap_packets: 2 }),
            network.install(PacketEffect::Rate { kilobytes_per_second: 50 }),
        ];
        for packet in &packets {
            network.send(ONE_TO_TWO, packet);
            network.advance(1);
        }
        network.heal(&rules[3]);
        network.advance(1_000);
        let forged = network.sink.arrived.iter().filter(|(link, _)| *link == TWO_TO_ONE).count();
        let count = |rule: usize, which: fn(&RuleCounters) -> Traffic| network.count(&rules[rule], which) as usize;
        let copies = count(0, |rule| rule.links[0].duplicated);
        let resets = count(4, |rule| rule.links[0].reset);
        // Each segment that is reset is dropped, and adds a packet for its sender and at most one
        // for its receiver.
        prop_assert_eq!(forged, resets);
        let left = network.sink.arrived.len() + network.sink.dropped.len();
        let entered = packets.len() + copies;
        prop_assert!(entered + resets <= left && left <= entered + 2 * resets);
        prop_assert!(network.pipeline.waiting == WaitingBytes::default());
        prop_assert_eq!(network.pipeline.next_due(), None);
    }
}
