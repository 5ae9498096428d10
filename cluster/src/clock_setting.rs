//! The setting of a node's clock. Pure arithmetic.

/// Nanoseconds per second.
pub const NS: i128 = 1_000_000_000;

/// The clocks that the faults of a run can change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub enum ClockScope {
    /// Only the time of day.
    Wall,
    /// Also the monotonic clock. Every wait with a timeout then passes through the node's tracer.
    WallAndMonotonic,
}

/// The setting of a clock: an offset at the time `since_ns`, and a rate since then. Times are nanoseconds of
/// the true clock.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Setting {
    pub since_ns: i128,
    pub offset_ns: i128,
    /// The rate, in thousandths of the true rate.
    pub per_mille: u64,
}

impl Setting {
    pub const TRUE: Setting = Setting {
        since_ns: 0,
        offset_ns: 0,
        per_mille: 1000,
    };

    /// A constant offset.
    pub fn offset(offset_ns: i128) -> Setting {
        Setting {
            offset_ns,
            ..Setting::TRUE
        }
    }

    /// Changes the rate at `now_ns` without making the clock jump.
    pub fn at_rate(self, per_mille: u64, now_ns: i128) -> Setting {
        Setting {
            since_ns: now_ns,
            offset_ns: self.offset_at(now_ns),
            per_mille,
        }
    }

    /// The offset from the true time at `now_ns`.
    pub fn offset_at(&self, now_ns: i128) -> i128 {
        self.offset_ns + (now_ns - self.since_ns) * (i128::from(self.per_mille) - 1000) / 1000
    }

    /// How much time passes on this clock during `true_ns`.
    pub fn elapsed_on_clock(&self, true_ns: i128) -> i128 {
        (true_ns * i128::from(self.per_mille) + 999) / 1000
    }

    pub fn has_true_rate(&self) -> bool {
        self.per_mille == 1000
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: i128 = 1_790_000_000 * NS;

    #[test]
    fn changing_the_rate_does_not_move_the_clock() {
        for rate in [250, 500, 999, 1001, 2000, 4000] {
            let before = Setting::offset(-250_000_000);
            let during = before.at_rate(rate, NOW);
            assert_eq!(during.offset_at(NOW), before.offset_at(NOW));
            let later = NOW + 40 * NS;
            let shown_later = later + during.offset_at(later) - NOW - during.offset_at(NOW);
            assert!(
                (during.elapsed_on_clock(40 * NS) - shown_later).abs() <= 1,
                "{rate}"
            );
            let after = during.at_rate(1000, later);
            assert_eq!(after.offset_at(later), during.offset_at(later));
            assert_eq!(
                after.offset_at(later + NS),
                after.offset_at(later),
                "it no longer drifts"
            );
            let gained = during.offset_at(later) - during.offset_at(NOW);
            assert_eq!(gained, 40_000_000 * (i128::from(rate) - 1000));
        }
    }
}
