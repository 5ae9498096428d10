//! Effects of faults that disturb packets, disks and clocks.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The effect of a fault on packets. Percentages refer to the number of packets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "does", rename_all = "kebab-case", deny_unknown_fields)]
pub enum PacketEffect {
    /// Packets arrive later.
    Delay {
        /// Mean delay in milliseconds.
        mean_ms: u64,
        /// Spread in milliseconds: half the width of the range, or the standard deviation.
        jitter_ms: u64,
        /// Distribution of the delays.
        distribution: Distribution,
    },
    /// Packets are lost.
    Loss {
        /// Lost packets, in percent.
        percent: u8,
        /// Mean number of consecutive losses; 1 makes losses independent.
        burst: u16,
    },
    /// Packets arrive twice.
    Duplicate {
        /// Duplicated packets, in percent.
        percent: u8,
    },
    /// Packets arrive after packets that were sent later.
    Reorder {
        /// Reordered packets, in percent.
        percent: u8,
        /// Number of packets that overtake a reordered packet. The reordered packet waits for at most 100 ms.
        gap_packets: u16,
    },
    /// Bits of packets are flipped.
    Corrupt {
        /// Corrupted packets, in percent.
        percent: u8,
        /// Whether checksums are corrected, so that only the system itself can detect the
        /// corruption.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        past_checksum: bool,
    },
    /// Packets queue for a link of limited bandwidth.
    Rate {
        /// Bandwidth in thousands of bytes per second.
        kilobytes_per_second: u64,
    },
    /// Each link stalls repeatedly and independently of the others. Delayed packets arrive in
    /// order.
    Stutter {
        /// Mean length of a stall in milliseconds.
        stalled_ms: u64,
        /// Mean time between stalls in milliseconds.
        flowing_ms: u64,
    },
    /// Packets are held back, and all arrive, in order, when the fault is healed.
    Hold,
    /// Messages are held back until the fault is healed. TCP control packets pass, so that connections
    /// survive. The links then deliver their messages one link after another; the links from the new and the
    /// former primary come last.
    Late {
        /// Milliseconds between the releases of two links. The links of a primary are also blocked in steps,
        /// with the same interval.
        apart_ms: u64,
    },
    /// TCP connections are reset at both ends.
    Reset {
        /// Packets that reset their connection, in percent.
        percent: u8,
    },
    /// All packets are lost.
    Drop,
}

/// Distribution of random delays around their mean.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Distribution {
    /// All delays from mean minus jitter to mean plus jitter are equally likely.
    Uniform,
    /// Normal distribution.
    Normal,
    /// Most delays are short, and a few are very long.
    LongTailed,
}

/// Selects packets by their payload.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PacketMatch {
    /// Regular expression to search for in the payload of a TCP segment or UDP datagram.
    pub payload: String,
    /// First matching packet to affect, counted from 1.
    #[serde(default = "first", skip_serializing_if = "is_first")]
    pub from: u64,
    /// Number of matching packets to affect; unlimited by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub count: Option<u64>,
}

fn first() -> u64 {
    1
}

fn is_first(from: &u64) -> bool {
    *from == 1
}

/// How a disk misbehaves. Percentages refer to the number of system calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "does", rename_all = "kebab-case", deny_unknown_fields)]
pub enum DiskEffect {
    /// Reads, writes and syncs take longer.
    Slow {
        /// Mean additional time in milliseconds.
        mean_ms: u64,
    },
    /// Writes that need more space fail with ENOSPC.
    Full,
    /// Syncs fail with EIO.
    SyncError {
        /// Failing syncs, in percent.
        percent: u8,
    },
    /// Writes fail with EIO.
    WriteError {
        /// Failing writes, in percent.
        percent: u8,
    },
    /// Reads fail with EIO.
    ReadError {
        /// Failing reads, in percent.
        percent: u8,
    },
    /// Files and directories cannot be opened: ENFILE, as if the machine had too many open files.
    OpenError {
        /// Failing opens, in percent.
        percent: u8,
    },
    /// Reads return flipped bits.
    FlipBits {
        /// Affected blocks per thousand.
        per_mille: u16,
    },
    /// Reads return the content from before the last write.
    StaleBlocks {
        /// Affected blocks per thousand.
        per_mille: u16,
    },
}

/// How a clock is wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "does", rename_all = "kebab-case", deny_unknown_fields)]
pub enum ClockEffect {
    /// The clock has a constant offset.
    Offset {
        /// Milliseconds ahead, or behind if negative.
        ms: i64,
    },
    /// The clock alternates between an offset and the correct time.
    Strobe {
        /// Milliseconds ahead, or behind if negative.
        ms: i64,
        /// Length of each phase in milliseconds.
        period_ms: u64,
    },
    /// The clock runs too fast or too slow.
    Rate {
        /// Speed in thousandths of the correct speed; 1000 is correct.
        per_mille: u64,
    },
}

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
            ClockEffect::Rate { per_mille } => {
                write!(f, "clock at {:.3} of its rate", per_mille as f64 / 1000.0)
            }
        }
    }
}
