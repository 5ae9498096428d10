//! Descriptions of the effects on packets, disks and clocks.

use crate::fault::{ClockEffect, DiskEffect, Distribution, PacketEffect};
use std::fmt;

impl fmt::Display for PacketEffect {
    /// `delay 50 ± 20 ms`
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            PacketEffect::Delay {
                mean_ms,
                jitter_ms,
                distribution,
            } => {
                let tail = if distribution == Distribution::LongTailed {
                    ", long-tailed"
                } else {
                    ""
                };
                write!(f, "delay {mean_ms} ± {jitter_ms} ms{tail}")
            }
            PacketEffect::Loss {
                percent,
                burst: 0 | 1,
            } => write!(f, "loss {percent} %"),
            PacketEffect::Loss { percent, burst } => write!(f, "loss {percent} % in bursts of {burst}"),
            PacketEffect::Duplicate { percent } => write!(f, "duplication {percent} %"),
            PacketEffect::Reorder { percent, gap_packets } => write!(
                f,
                "reordering {percent} % by {}",
                crate::text::counted(usize::from(gap_packets), "packet")
            ),
            PacketEffect::Corrupt {
                percent,
                past_checksum: false,
            } => write!(f, "corruption {percent} %"),
            PacketEffect::Corrupt { percent, .. } => write!(f, "corruption {percent} % past the checksum"),
            PacketEffect::Rate { kilobytes_per_second } => write!(f, "rate {kilobytes_per_second} kB/s"),
            PacketEffect::Stutter {
                stalled_ms,
                flowing_ms,
            } => write!(f, "stutter (stalled {stalled_ms} ms, flowing {flowing_ms} ms)"),
            PacketEffect::Hold => f.write_str("hold"),
            PacketEffect::Late { .. } => f.write_str("hold messages"),
            PacketEffect::Reset { percent } => write!(f, "TCP reset at {percent} % of packets"),
            PacketEffect::Drop => f.write_str("drop"),
        }
    }
}

impl fmt::Display for DiskEffect {
    /// `disk slow by 20 ms`
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DiskEffect::Slow { mean_ms } => write!(f, "disk slow by {mean_ms} ms"),
            DiskEffect::Full => f.write_str("disk full"),
            DiskEffect::SyncError { percent } => write!(f, "disk: {percent} % of syncs fail"),
            DiskEffect::WriteError { percent } => write!(f, "disk: {percent} % of writes fail"),
            DiskEffect::ReadError { percent } => write!(f, "disk: {percent} % of reads fail"),
            DiskEffect::OpenError { percent } => write!(f, "disk: {percent} % of opens fail"),
            DiskEffect::FlipBits { per_mille } => write!(f, "disk: bits flipped in {per_mille} ‰ of blocks"),
            DiskEffect::StaleBlocks { per_mille } => write!(f, "disk: {per_mille} ‰ of blocks stale"),
        }
    }
}

impl fmt::Display for ClockEffect {
    /// `clock +250 ms`
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            ClockEffect::Offset { ms } => write!(f, "clock {ms:+} ms"),
            ClockEffect::Strobe { ms, period_ms } => write!(f, "clock {ms:+} ms every other {period_ms} ms"),
            ClockEffect::MonotonicRate { per_mille } => {
                write!(f, "{} (monotonic too)", ClockEffect::Rate { per_mille })
            }
            ClockEffect::Rate { per_mille } => {
                write!(f, "clock at {:.3} of its rate", per_mille as f64 / 1000.0)
            }
        }
    }
}
