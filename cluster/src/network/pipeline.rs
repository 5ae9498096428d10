//! Passes packets through the rules of their links, and stores delayed and held packets. Does no I/O and
//! reads no clock: the caller provides both.
//!
//! Packets pass the rules of their link in order of installation. A delayed or held packet continues after
//! the rule that stopped it, so it also meets rules that were installed in the meantime. Once a link is cut,
//! nothing arrives on it, not even packets that were in flight.
//!
//! Read next: `matching` for which packets a rule acts on, `effect` for what it does to them.

use super::counters::{Action, ActionRecord, RuleStats};
use super::effect::{LinkEffect, PacketAction};
use super::matching::Matcher;
use super::queue::{Link, Packet, Queue, QueueKey, WaitingBytes};
use super::reset::{Resets, resets_for};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Maximum time that a reordered packet waits to be overtaken.
const REORDER_WAIT_MAX: Duration = Duration::from_millis(100);

/// Receives the packets that leave the pipeline.
pub trait PacketSink {
    /// Delivers a packet to its receiver.
    fn deliver(&mut self, link: Link, bytes: &[u8], actions: &[ActionRecord]);
    /// Records a packet that a rule dropped.
    fn discard(&mut self, link: Link, bytes: &[u8], actions: &[ActionRecord]);
}

/// An installed rule. A `link_index` is the index of a link in the rule.
#[derive(Debug)]
pub struct ActiveRule {
    id: u64,
    is_cut: bool,
    stats: Arc<RuleStats>,
    matcher: Matcher,
    /// Effect on each link.
    effects: Vec<LinkEffect>,
    /// Packets that the rule reorders, for each link.
    held_back: Vec<Vec<HeldBack>>,
    /// Packets that the rule holds.
    held: Vec<Packet>,
}

/// A packet that waits in the queue to be overtaken.
#[derive(Debug)]
struct HeldBack {
    key: QueueKey,
    /// Number of packets that have yet to overtake it.
    gap_packets: u32,
}

impl ActiveRule {
    /// Rules must be created with increasing numbers.
    pub fn new(
        id: u64,
        is_cut: bool,
        stats: Arc<RuleStats>,
        matcher: Matcher,
        effects: Vec<LinkEffect>,
    ) -> ActiveRule {
        assert_eq!(stats.links.len(), effects.len());
        let held_back = effects.iter().map(|_| Vec::new()).collect();
        ActiveRule {
            id,
            is_cut,
            stats,
            matcher,
            effects,
            held_back,
            held: Vec::new(),
        }
    }

    /// Counts the packet if the rule selects it. Returns whether the rule acts on it.
    fn acts_on(&mut self, link_index: usize, packet: &Packet) -> bool {
        let is_match = self.matcher.is_match(link_index, &packet.bytes);
        if is_match {
            self.stats.record_match(link_index, packet.bytes.len());
        }
        is_match
    }

    fn duplicate(&self, link_index: usize, packet: &Packet) -> Packet {
        let mut copy = packet.clone();
        copy.is_copy = true;
        self.record(link_index, Action::Duplicated, &mut copy);
        copy
    }

    /// Adds an action to the rule's counters and to the packet.
    fn record(&self, link_index: usize, action: Action, packet: &mut Packet) {
        self.stats.record_action(link_index, action, packet.bytes.len());
        packet.actions.push(ActionRecord {
            action,
            rule: self.id,
        });
    }
}

/// A rule that applies to a link.
#[derive(Debug, Clone, Copy)]
struct RuleOnLink {
    /// Index into [`Pipeline::rules`].
    rule_index: usize,
    link_index: usize,
}

/// All rules and all queued packets of a network.
#[derive(Debug)]
pub struct Pipeline {
    endpoints: usize,
    /// Sorted by rule number.
    rules: Vec<ActiveRule>,
    /// Rules of each link, in the same order.
    by_link: Vec<Vec<RuleOnLink>>,
    queue: Queue,
    waiting: WaitingBytes,
}

impl Pipeline {
    pub fn new(endpoints: usize) -> Pipeline {
        Pipeline {
            endpoints,
            rules: Vec::new(),
            by_link: vec![Vec::new(); endpoints * endpoints],
            queue: Queue::default(),
            waiting: WaitingBytes::default(),
        }
    }

    /// Whether a link has no rules. Its packets may then bypass the pipeline.
    pub fn is_clear(&self, link: Link) -> bool {
        self.by_link[self.position(link)].is_empty()
    }

    /// Accepts a packet from its sender.
    pub fn enter(&mut self, link: Link, bytes: &[u8], now: Instant, sink: &mut impl PacketSink) {
        // Otherwise this packet could overtake earlier ones only because the timer is a little
        // late.
        self.pass_due(now, sink);
        self.pass(Packet::new(link, bytes.to_vec()), now, sink);
    }

    /// Resumes all delayed packets that are due by `now`.
    pub fn pass_due(&mut self, now: Instant, sink: &mut impl PacketSink) {
        while let Some((due, packet)) = self.queue.take_due(now) {
            self.waiting.release(&packet);
            // Later rules see the packet's due time, not the current time, so that timer delays do not add
            // up.
            self.pass(packet, due, sink);
        }
    }

    /// Resumes all delayed packets immediately, whenever they are due.
    pub fn flush(&mut self, sink: &mut impl PacketSink) {
        while let Some(due) = self.next_due() {
            self.pass_due(due, sink);
        }
    }

    /// Due time of the next delayed packet.
    pub fn next_due(&self) -> Option<Instant> {
        self.queue.next_due()
    }

    /// Adds a rule after all others.
    pub fn install(&mut self, rule: ActiveRule) {
        assert!(self.rules.last().is_none_or(|last| last.id < rule.id));
        self.rules.push(rule);
        self.index_rules();
    }

    /// Removes a rule and releases its held packets in arrival order. Packets that it delayed stay delayed.
    pub fn heal(&mut self, rule: u64, now: Instant, sink: &mut impl PacketSink) {
        let Ok(index) = self.rules.binary_search_by_key(&rule, |known| known.id) else {
            return;
        };
        let rule = self.rules.remove(index);
        self.index_rules();
        for packet in rule.held {
            self.waiting.release(&packet);
            self.pass(packet, now, sink);
        }
    }

    /// Passes a packet through the rules, and then the packets that this creates or releases.
    fn pass(&mut self, packet: Packet, now: Instant, sink: &mut impl PacketSink) {
        let mut pending = VecDeque::from([packet]);
        while let Some(packet) = pending.pop_front() {
            self.pass_one(packet, now, &mut pending, sink);
        }
    }

    /// Passes a packet through its remaining rules, until a rule drops, delays or holds it. Adds packets that
    /// must follow it to `pending`.
    fn pass_one(
        &mut self,
        mut packet: Packet,
        now: Instant,
        pending: &mut VecDeque<Packet>,
        sink: &mut impl PacketSink,
    ) {
        let link = self.position(packet.link);
        for position in 0..self.by_link[link].len() {
            let entry = self.by_link[link][position];
            let link_index = entry.link_index;
            let rule = &mut self.rules[entry.rule_index];
            if rule.id < packet.next_rule || !rule.acts_on(link_index, &packet) {
                continue;
            }
            packet.next_rule = rule.id + 1;
            let action = rule.effects[link_index].apply(&mut packet.bytes, now);
            if !matches!(action, PacketAction::HoldBack { .. } | PacketAction::Drop) {
                self.release_overtaken(entry, pending);
            }
            let rule = &mut self.rules[entry.rule_index];
            let must_wait = matches!(
                action,
                PacketAction::DelayUntil(_) | PacketAction::HoldBack { .. } | PacketAction::Hold
            );
            if must_wait && !self.waiting.reserve(&packet) {
                rule.record(link_index, Action::Overflowed, &mut packet);
                return sink.discard(packet.link, &packet.bytes, &packet.actions);
            }
            match action {
                PacketAction::Pass => {}
                PacketAction::PassCorrupted => rule.record(link_index, Action::Corrupted, &mut packet),
                PacketAction::Duplicate if packet.is_copy => {}
                // At the front, before the packets that were overtaken.
                PacketAction::Duplicate => pending.push_front(rule.duplicate(link_index, &packet)),
                PacketAction::Drop => {
                    rule.record(link_index, Action::Dropped, &mut packet);
                    self.count_in_later_cuts(link, position + 1, &packet);
                    return sink.discard(packet.link, &packet.bytes, &packet.actions);
                }
                PacketAction::Reset => {
                    if let Some(resets) = resets_for(&packet.bytes) {
                        rule.record(link_index, Action::Reset, &mut packet);
                        sink.discard(packet.link, &packet.bytes, &packet.actions);
                        return pending.extend(forged_packets(resets, rule.id, packet.link));
                    }
                }
                PacketAction::DelayUntil(due) => {
                    rule.record(link_index, Action::Delayed(due - now), &mut packet);
                    self.queue.insert(due, packet);
                    return;
                }
                PacketAction::HoldBack { gap_packets } => {
                    rule.record(link_index, Action::Reordered, &mut packet);
                    let key = self.queue.insert(now + REORDER_WAIT_MAX, packet);
                    let held_back = &mut rule.held_back[link_index];
                    held_back.retain(|HeldBack { key: (due, _), .. }| *due > now);
                    held_back.push(HeldBack { key, gap_packets });
                    return;
                }
                PacketAction::Hold => {
                    rule.record(link_index, Action::Held, &mut packet);
                    rule.held.push(packet);
                    return;
                }
            }
        }
        sink.deliver(packet.link, &packet.bytes, &packet.actions);
    }

    /// Counts one overtaking packet for each packet that a rule holds back on a link. Moves packets that have
    /// been overtaken often enough to `pending`.
    fn release_overtaken(&mut self, entry: RuleOnLink, pending: &mut VecDeque<Packet>) {
        let held_back = &mut self.rules[entry.rule_index].held_back[entry.link_index];
        held_back.retain_mut(|late| {
            late.gap_packets -= 1;
            if late.gap_packets > 0 {
                return true;
            }
            // The packet has already left the queue if its wait timed out.
            if let Some(packet) = self.queue.remove(late.key) {
                self.waiting.release(&packet);
                pending.push_back(packet);
            }
            false
        });
    }

    /// Counts a dropped packet in the later cuts of its link too: each cut counts every packet that it would
    /// block, even if an earlier rule has already dropped the packet.
    fn count_in_later_cuts(&mut self, link: usize, first: usize, packet: &Packet) {
        for entry in &self.by_link[link][first..] {
            let rule = &mut self.rules[entry.rule_index];
            if rule.is_cut && rule.acts_on(entry.link_index, packet) {
                rule.stats
                    .record_action(entry.link_index, Action::Dropped, packet.bytes.len());
            }
        }
    }

    /// Index of a link in [`Pipeline::by_link`].
    fn position(&self, link: Link) -> usize {
        link.from * self.endpoints + link.to
    }

    fn index_rules(&mut self) {
        let mut by_link = vec![Vec::new(); self.endpoints * self.endpoints];
        for (rule_index, rule) in self.rules.iter().enumerate() {
            for (link_index, link) in rule.stats.links.iter().enumerate() {
                by_link[self.position(*link)].push(RuleOnLink {
                    rule_index,
                    link_index,
                });
            }
        }
        self.by_link = by_link;
    }
}

/// Resets that a rule forges for a segment on `link`.
fn forged_packets(resets: Resets, rule: u64, link: Link) -> impl Iterator<Item = Packet> {
    let actions = vec![ActionRecord {
        action: Action::Forged,
        rule,
    }];
    // The reset to the receiver replaces the segment and continues after this rule. The reset to the sender
    // passes all rules of the opposite link, as a real reply would.
    let to_receiver = resets.to_receiver.map(|bytes| Packet {
        next_rule: rule + 1,
        actions: actions.clone(),
        ..Packet::new(link, bytes)
    });
    let to_sender = Packet {
        actions,
        ..Packet::new(link.opposite(), resets.to_sender)
    };
    to_receiver.into_iter().chain([to_sender])
}

#[cfg(test)]
mod tests;
