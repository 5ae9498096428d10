//! Packet counters: per link, per rule and link, and for packets that belong to no link. Only the
//! thread that moves packets writes them; any thread can read them.

use super::HostId;
use super::queue::Link;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::watch;

/// Number of packets and their bytes, including IP headers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Traffic {
    /// Packets.
    pub packets: u64,
    /// Bytes.
    pub bytes: u64,
}

/// Counters of one rule on one of its links.
#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct RuleLinkCounters {
    /// Sending host.
    pub from: String,
    /// Receiving host.
    pub to: String,
    /// Packets that the rule acted on, including those that its random choice spared.
    pub matched: Traffic,
    /// Packets dropped by a cut, by loss, because the queue of a rate was full, or because too many
    /// bytes were waiting.
    pub dropped: Traffic,
    /// Those of the dropped packets that found too many bytes waiting. This is a limit of the
    /// harness, not the requested fault.
    pub overflowed: Traffic,
    /// Packets delayed by a delay or a rate.
    pub delayed: Traffic,
    /// Packets sent twice.
    pub duplicated: Traffic,
    /// Packets held back so that others could overtake them.
    pub reordered: Traffic,
    /// Packets with flipped bits.
    pub corrupted: Traffic,
    /// Packets held.
    pub held: Traffic,
    /// Packets dropped and answered with resets.
    pub reset: Traffic,
}

/// Counters of one rule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RuleCounters {
    /// One entry per link, in the order in which the rule names them.
    pub links: Vec<RuleLinkCounters>,
}

impl RuleCounters {
    /// Sum of one counter over all links: `counters.total(|link| link.dropped)`.
    pub fn total(&self, which: impl Fn(&RuleLinkCounters) -> Traffic) -> Traffic {
        self.links
            .iter()
            .map(which)
            .fold(Traffic::default(), |sum, next| Traffic {
                packets: sum.packets + next.packets,
                bytes: sum.bytes + next.bytes,
            })
    }
}

/// Counters of one directed link.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LinkCounters {
    /// Sending host.
    pub from: String,
    /// Receiving host.
    pub to: String,
    /// Packets delivered. Counted just after delivery, so the receiver may have more already.
    pub packets: u64,
    /// Bytes of the delivered packets, including IP headers.
    pub bytes: u64,
    /// Packets dropped by rules, including those answered with resets.
    pub dropped: u64,
}

/// Number of packets that belong to no link of the network.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Strays {
    /// Packets whose source is not the address of the sending host.
    pub spoofed: u64,
    /// Packets to an address that no other host has, including broadcast and multicast.
    pub unroutable: u64,
    /// Packets of other protocols than IPv4.
    pub not_ipv4: u64,
    /// Packets refused by the interface of the receiving host.
    pub undeliverable: u64,
}

/// [`Traffic`] that is still being counted.
#[derive(Debug, Default)]
struct TrafficCounter {
    packets: AtomicU64,
    bytes: AtomicU64,
}

impl TrafficCounter {
    fn add(&self, bytes: usize) {
        self.packets.fetch_add(1, Ordering::Relaxed);
        self.bytes.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    fn set(&self, traffic: Traffic) {
        self.packets.store(traffic.packets, Ordering::Relaxed);
        self.bytes.store(traffic.bytes, Ordering::Relaxed);
    }

    fn read(&self) -> Traffic {
        Traffic {
            packets: self.packets.load(Ordering::Relaxed),
            bytes: self.bytes.load(Ordering::Relaxed),
        }
    }
}

/// What a rule did to a packet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    Dropped,
    /// Dropped because too many bytes were waiting.
    Overflowed,
    Delayed(Duration),
    Duplicated,
    Reordered,
    Corrupted,
    Held,
    /// Dropped and answered with resets.
    Reset,
    /// Made by the rule: a reset for a segment that it dropped.
    Forged,
}

/// An action and the rule that took it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ActionRecord {
    pub action: Action,
    /// Number of the rule.
    pub rule: u64,
}

impl fmt::Display for ActionRecord {
    /// Part of a packet's comment in a capture.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rule = self.rule;
        match self.action {
            Action::Dropped => write!(f, "dropped by rule {rule}"),
            Action::Overflowed => write!(f, "dropped by rule {rule}, no room to wait"),
            Action::Delayed(time) => write!(f, "delayed {time:?} by rule {rule}"),
            Action::Duplicated => write!(f, "copied by rule {rule}"),
            Action::Reordered => write!(f, "held back by rule {rule}"),
            Action::Corrupted => write!(f, "corrupted by rule {rule}"),
            Action::Held => write!(f, "held by rule {rule}"),
            Action::Reset => write!(f, "answered with resets by rule {rule}"),
            Action::Forged => write!(f, "made by rule {rule}"),
        }
    }
}

#[derive(Debug, Default)]
struct RuleLinkStats {
    matched: TrafficCounter,
    dropped: TrafficCounter,
    overflowed: TrafficCounter,
    delayed: TrafficCounter,
    duplicated: TrafficCounter,
    reordered: TrafficCounter,
    corrupted: TrafficCounter,
    held: TrafficCounter,
    reset: TrafficCounter,
}

/// Live counters of a rule, shared between the thread that moves packets and readers.
///
/// A `link_index` is an index into `links`.
#[derive(Debug)]
pub struct RuleStats {
    names: Arc<[String]>,
    pub links: Vec<Link>,
    by_link: Vec<RuleLinkStats>,
    matches: AtomicU64,
    published_matches: watch::Sender<u64>,
}

impl RuleStats {
    pub fn new(names: Arc<[String]>, links: Vec<Link>) -> RuleStats {
        let by_link = links.iter().map(|_| RuleLinkStats::default()).collect();
        RuleStats {
            names,
            links,
            by_link,
            matches: AtomicU64::new(0),
            published_matches: watch::Sender::new(0),
        }
    }

    /// Counts a packet that the rule acts on, and wakes those who wait for one.
    pub fn record_match(&self, link_index: usize, bytes: usize) {
        self.by_link[link_index].matched.add(bytes);
        self.matches.fetch_add(1, Ordering::Relaxed);
        // Usually nobody waits, and publishing takes locks.
        if self.published_matches.receiver_count() > 0 {
            self.publish_matches();
        }
    }

    pub fn record_action(&self, link_index: usize, action: Action, bytes: usize) {
        let stats = &self.by_link[link_index];
        match action {
            Action::Dropped => stats.dropped.add(bytes),
            Action::Overflowed => {
                stats.dropped.add(bytes);
                stats.overflowed.add(bytes);
            }
            Action::Delayed(_) => stats.delayed.add(bytes),
            Action::Duplicated => stats.duplicated.add(bytes),
            Action::Reordered => stats.reordered.add(bytes),
            Action::Corrupted => stats.corrupted.add(bytes),
            Action::Held => stats.held.add(bytes),
            Action::Reset => stats.reset.add(bytes),
            Action::Forged => {}
        }
    }

    /// Takes over what somebody else has counted since the rule was installed.
    pub fn set(&self, link_index: usize, counted: &RuleLinkCounters) {
        let stats = &self.by_link[link_index];
        stats.matched.set(counted.matched);
        stats.dropped.set(counted.dropped);
        stats.overflowed.set(counted.overflowed);
        stats.delayed.set(counted.delayed);
        stats.duplicated.set(counted.duplicated);
        stats.reordered.set(counted.reordered);
        stats.corrupted.set(counted.corrupted);
        stats.held.set(counted.held);
        stats.reset.set(counted.reset);
    }

    /// Number of packets that the rule has acted on, as it changes.
    pub fn watch_matches(&self) -> watch::Receiver<u64> {
        // Subscribes first: a match in between is then published twice, not missed.
        let receiver = self.published_matches.subscribe();
        self.publish_matches();
        receiver
    }

    fn publish_matches(&self) {
        self.published_matches
            .send_modify(|published| *published = (*published).max(self.matches.load(Ordering::Relaxed)));
    }

    pub fn snapshot(&self) -> RuleCounters {
        let links = self
            .links
            .iter()
            .zip(&self.by_link)
            .map(|(link, stats)| RuleLinkCounters {
                from: self.names[link.from].clone(),
                to: self.names[link.to].clone(),
                matched: stats.matched.read(),
                dropped: stats.dropped.read(),
                overflowed: stats.overflowed.read(),
                delayed: stats.delayed.read(),
                duplicated: stats.duplicated.read(),
                reordered: stats.reordered.read(),
                corrupted: stats.corrupted.read(),
                held: stats.held.read(),
                reset: stats.reset.read(),
            });
        RuleCounters {
            links: links.collect(),
        }
    }
}

/// Live counters of all links and of stray packets.
#[derive(Debug)]
pub struct Counters {
    names: Arc<[String]>,
    delivered: Vec<TrafficCounter>,
    dropped: Vec<AtomicU64>,
    /// See [`Strays::spoofed`].
    pub spoofed: AtomicU64,
    /// See [`Strays::unroutable`].
    pub unroutable: AtomicU64,
    /// See [`Strays::not_ipv4`].
    pub not_ipv4: AtomicU64,
    /// See [`Strays::undeliverable`].
    pub undeliverable: AtomicU64,
}

impl Counters {
    pub fn new(names: Arc<[String]>) -> Counters {
        let links = names.len() * names.len();
        Counters {
            names,
            delivered: (0..links).map(|_| TrafficCounter::default()).collect(),
            dropped: (0..links).map(|_| AtomicU64::default()).collect(),
            spoofed: AtomicU64::default(),
            unroutable: AtomicU64::default(),
            not_ipv4: AtomicU64::default(),
            undeliverable: AtomicU64::default(),
        }
    }

    /// Counts a packet that arrived.
    pub fn record_delivery(&self, link: Link, bytes: usize) {
        self.delivered[self.index(link.from, link.to)].add(bytes);
    }

    /// Counts a packet that a rule dropped.
    pub fn record_drop(&self, link: Link) {
        self.add_drops(link, 1);
    }

    /// Takes over what somebody else has counted since the start.
    pub fn set_delivered(&self, link: Link, traffic: Traffic) {
        self.delivered[self.index(link.from, link.to)].set(traffic);
    }

    pub fn add_drops(&self, link: Link, packets: u64) {
        self.dropped[self.index(link.from, link.to)].fetch_add(packets, Ordering::Relaxed);
    }

    fn index(&self, from: HostId, to: HostId) -> usize {
        from * self.names.len() + to
    }

    /// Counters of each link between two different hosts.
    pub fn links(&self) -> Vec<LinkCounters> {
        let mut links = Vec::new();
        for (from, from_name) in self.names.iter().enumerate() {
            for (to, to_name) in self.names.iter().enumerate() {
                if from == to {
                    continue;
                }
                let index = self.index(from, to);
                let delivered = self.delivered[index].read();
                links.push(LinkCounters {
                    from: from_name.clone(),
                    to: to_name.clone(),
                    packets: delivered.packets,
                    bytes: delivered.bytes,
                    dropped: self.dropped[index].load(Ordering::Relaxed),
                });
            }
        }
        links
    }

    pub fn strays(&self) -> Strays {
        Strays {
            spoofed: self.spoofed.load(Ordering::Relaxed),
            unroutable: self.unroutable.load(Ordering::Relaxed),
            not_ipv4: self.not_ipv4.load(Ordering::Relaxed),
            undeliverable: self.undeliverable.load(Ordering::Relaxed),
        }
    }
}
