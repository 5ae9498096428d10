//! Durations in a descriptor. They are validated during deserialization, so that an error points at the
//! number itself.

use serde::de::{Deserialize, Deserializer, Error, Visitor};
use std::fmt;
use std::time::Duration;

/// `failover_ms`: the time that a connected majority may need after a fault before it serves requests again,
/// including failure detection and leader election.
///
/// It determines how long faults that target the primary last, and how soon after a fault operations must
/// succeed again: see `nemesis/src/schedule/failovers.rs` and `checker/evidence/src/coverage/progress.rs`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Failover(pub Duration);

impl<'de> Deserialize<'de> for Failover {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        // Ten minutes. The limit catches typos that would effectively disable the liveness check.
        let limits = Limits {
            min: 1,
            max: 600_000,
            advice: "; omit it if the system needs no failover",
        };
        deserializer.deserialize_i64(limits).map(Failover)
    }
}

/// A duration of up to an hour, written in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Milliseconds(pub Duration);

impl Milliseconds {
    /// One hour. The limit catches typos that would make a run hang.
    pub const MAX: i64 = 3_600_000;
}

impl<'de> Deserialize<'de> for Milliseconds {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let limits = Limits {
            min: 0,
            max: Milliseconds::MAX,
            advice: "",
        };
        deserializer.deserialize_i64(limits).map(Milliseconds)
    }
}

/// Reads a number of milliseconds within these limits.
struct Limits {
    min: i64,
    max: i64,
    /// Appended to the error for an out-of-range number.
    advice: &'static str,
}

impl Visitor<'_> for Limits {
    type Value = Duration;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a whole number of milliseconds")
    }

    fn visit_i64<E: Error>(self, ms: i64) -> Result<Duration, E> {
        let Limits { min, max, advice } = self;
        if (min..=max).contains(&ms) {
            Ok(Duration::from_millis(ms.unsigned_abs()))
        } else {
            Err(E::custom(format!(
                "{ms} is not from {min} to {max} milliseconds{advice}"
            )))
        }
    }
}
