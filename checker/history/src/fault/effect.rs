//! Effects of faults that disturb packets, disks and clocks.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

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
    /// Like `rate`, but also for the monotonic clock and for timeouts.
    MonotonicRate {
        /// Speed in thousandths of the correct speed; 1000 is correct.
        per_mille: u64,
    },
}
