//! Rules, which apply an effect to selected packets on selected links.
//!
//! [`Network::install`](super::Network::install) passes a rule to the thread that moves packets;
//! [`RuleCounters`](super::RuleCounters) count its actions. A packet passes each rule of its link once, in
//! order of installation.
//!
//! Read next: `matching` for how packets are selected, `effect` for how effects work.

use history::fault::{Link, PacketEffect, PacketMatch};
use std::ops::RangeInclusive;
use std::time::Duration;

/// An effect on selected packets of selected links.
#[derive(Debug, Clone, PartialEq)]
pub struct LinkRule {
    /// Directed links, as pairs of sending and receiving endpoint. Duplicates are ignored.
    pub links: Vec<Link>,
    /// Selects packets on these links; all by default.
    pub matching: Option<PacketMatch>,
    /// What happens to the selected packets.
    pub effect: Effect,
}

/// What happens to a packet.
#[derive(Debug, Clone, PartialEq, serde::Serialize, serde::Deserialize)]
pub enum Effect {
    /// The packet is counted and passes unchanged. For [`Network::matched`](super::Network::matched).
    Pass,
    /// A fault is applied to the packet.
    Fault(PacketEffect),
    /// The packet is delayed, and other packets may overtake it.
    Latency(Latency),
    /// The packet passes through a rate limit that allows no bursts.
    Trickle {
        /// The bandwidth, including IP headers.
        bytes_per_second: u64,
    },
}

/// A distribution of latencies.
#[derive(Debug, Clone, PartialEq, serde::Serialize, serde::Deserialize)]
pub enum Latency {
    /// All times in the range are equally likely.
    Uniform(RangeInclusive<Duration>),
    /// An exponential distribution with this mean, capped at ten minutes.
    Exponential(Duration),
}

impl From<PacketEffect> for Effect {
    fn from(effect: PacketEffect) -> Effect {
        Effect::Fault(effect)
    }
}
