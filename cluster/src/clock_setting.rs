//! The setting of a node's clock, and its encoding for libfaketime. Pure arithmetic.
//!
//! libfaketime computes `anchor + offset + (now - anchor) * rate`. The anchor cancels out only at the true
//! rate. When the rate changes, the offset must compensate for all the time since the anchor, or the clock
//! would jump. So every process of a node needs the same anchor, and the harness must know it; see `faketime`.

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

    /// Formats the setting as a line of the control file. libfaketime keeps the previous rate if a line has
    /// none, so after any rate change the line needs an explicit `x1`.
    pub fn line(&self, anchor_ns: i128, rate_was_set: bool) -> String {
        if !self.has_true_rate() {
            let rate = self.per_mille as f64 / 1000.0;
            let since_anchor = (self.since_ns - anchor_ns) as f64 / NS as f64;
            let offset = self.offset_ns as f64 / NS as f64 + since_anchor * (1.0 - rate);
            return format!("{offset:+.9} x{rate}\n");
        }
        let sign = if self.offset_ns < 0 { '-' } else { '+' };
        let size = self.offset_ns.abs();
        let rate = if rate_was_set { " x1" } else { "" };
        format!("{sign}{}.{:09}{rate}\n", size / NS, size % NS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: i128 = 1_790_000_000 * NS;

    /// The time that libfaketime computes from a line.
    fn shown(line: &str, anchor: f64, now: f64) -> f64 {
        let mut words = line.split_whitespace();
        let offset: f64 = words.next().unwrap().parse().unwrap();
        let rate = words.next().map_or(1.0, |rate| rate[1..].parse().unwrap());
        anchor + offset + (now - anchor) * rate
    }

    #[test]
    fn an_offset_is_exact_to_the_nanosecond() {
        assert_eq!(Setting::TRUE.line(0, false), "+0.000000000\n");
        assert_eq!(Setting::TRUE.line(0, true), "+0.000000000 x1\n");
        assert_eq!(Setting::offset(-1).line(0, false), "-0.000000001\n");
        assert_eq!(
            Setting::offset(-1_500 * 1_000_000).line(0, false),
            "-1.500000000\n"
        );
        assert_eq!(
            Setting::offset(3_600 * NS + 7).line(5, false),
            "+3600.000000007\n"
        );
    }

    #[test]
    fn changing_the_rate_does_not_move_the_clock() {
        for rate in [250, 500, 999, 1001, 2000, 4000] {
            for anchor in [0, NOW - 3_600 * NS] {
                let before = Setting::offset(-250_000_000);
                let during = before.at_rate(rate, NOW);
                assert_eq!(during.offset_at(NOW), before.offset_at(NOW));
                let later = NOW + 40 * NS;
                let line = during.line(anchor, true);
                for now in [NOW, later] {
                    let expected = (now + during.offset_at(now)) as f64 / 1e9;
                    let shown = shown(&line, anchor as f64 / 1e9, now as f64 / 1e9);
                    assert!((shown - expected).abs() < 1e-4, "{line} {shown} {expected}");
                }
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
}
