//! The time axis of the message diagram. It is not to scale: every message gets a separate position.
//!
//! Messages come in microsecond bursts separated by idle milliseconds, so on a linear axis a burst would
//! collapse into one line. Here each moment is at least one slot after the previous moment, and idle time is
//! a few slots wide regardless of its length.

/// Width of idle time, in slots.
const IDLE_SLOTS: f64 = 6.0;
/// To count as idle time, a gap must be at least this many times as long as the median gap.
const IDLE_FACTOR: u64 = 8;
/// To count as idle time, a gap must also be at least as long as the whole time range divided by this.
const IDLE_SHARE: u64 = 25;

/// Moments with their positions, in pixels.
pub struct MessageAxis {
    /// Sorted by time.
    positions: Vec<(u64, f64)>,
    /// Idle time as (left, right, nanoseconds).
    idle: Vec<(f64, f64, u64)>,
}

impl MessageAxis {
    /// Spreads moments from `left` to `right`. Equal moments get separate slots.
    pub fn new(mut moments: Vec<u64>, left: f64, right: f64) -> MessageAxis {
        moments.sort_unstable();
        let gaps: Vec<u64> = moments.windows(2).map(|pair| pair[1] - pair[0]).collect();
        let mut sorted = gaps.clone();
        sorted.sort_unstable();
        let median = sorted.get(sorted.len() / 2).copied().unwrap_or(0).max(1);
        let whole = moments
            .last()
            .zip(moments.first())
            .map_or(0, |(last, first)| last - first);
        let is_idle = |gap: u64| gap >= median.saturating_mul(IDLE_FACTOR) && gap >= whole / IDLE_SHARE;
        let slots = |gap: u64| match is_idle(gap) {
            true => IDLE_SLOTS,
            // Longer gaps are a little wider.
            false => 1.0 + (gap as f64 / median as f64).min(2.0) / 2.0,
        };
        let total: f64 = gaps.iter().map(|gap| slots(*gap)).sum();
        let slot_width = (right - left) / total.max(1.0);
        let mut x = left;
        let mut positions: Vec<(u64, f64)> =
            moments.first().map(|first| (*first, left)).into_iter().collect();
        let mut idle = Vec::new();
        for (gap, moment) in gaps.iter().zip(moments.iter().skip(1)) {
            let next = x + slots(*gap) * slot_width;
            if is_idle(*gap) {
                idle.push((x, next, *gap));
            }
            positions.push((*moment, next));
            x = next;
        }
        MessageAxis { positions, idle }
    }

    /// The position of a moment, interpolated between the known moments.
    pub fn x(&self, moment: u64) -> f64 {
        let after = self.positions.partition_point(|(known, _)| *known < moment);
        match (
            after.checked_sub(1).map(|before| self.positions[before]),
            self.positions.get(after),
        ) {
            (_, Some((known, x))) if *known == moment => *x,
            (Some((t1, x1)), Some((t2, x2))) => {
                x1 + (x2 - x1) * (moment - t1) as f64 / (t2 - t1).max(1) as f64
            }
            (Some((_, x)), None) => x,
            (None, Some((_, x))) => *x,
            (None, None) => 0.0,
        }
    }

    /// The positions of messages, given their arrival times in ascending order. Equal times get consecutive
    /// slots.
    pub fn arrivals(&self, moments: impl IntoIterator<Item = u64>) -> Vec<f64> {
        let mut next = 0;
        let position = |moment: u64| {
            let remaining = self.positions[next.min(self.positions.len())..].iter();
            next += remaining.take_while(|(known, _)| *known < moment).count();
            let slot = self.positions.get(next).filter(|(known, _)| *known == moment);
            next += 1;
            slot.map_or_else(|| self.x(moment), |(_, x)| *x)
        };
        moments.into_iter().map(position).collect()
    }

    /// Moments to label, at least `spacing` pixels apart.
    pub fn ticks(&self, spacing: f64) -> Vec<(u64, f64)> {
        let mut ticks: Vec<(u64, f64)> = Vec::new();
        for (moment, x) in &self.positions {
            let is_clear = |last: &(u64, f64)| x - last.1 >= spacing && *moment > last.0;
            if ticks.last().is_none_or(is_clear) {
                ticks.push((*moment, *x));
            }
        }
        ticks
    }

    /// Idle time as (left, right, nanoseconds).
    pub fn idle(&self) -> &[(f64, f64, u64)] {
        &self.idle
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_is_spread_out_and_idle_time_is_short() {
        let burst = |from: u64| (0..20).map(move |number| from + number * 10);
        let moments: Vec<u64> = burst(0).chain(burst(50_000)).collect();
        let axis = MessageAxis::new(moments.clone(), 0.0, 1000.0);
        let xs = axis.arrivals(moments);
        assert!(xs.windows(2).all(|pair| pair[1] - pair[0] > 15.0), "{xs:?}");
        let &[(left, right, duration_ns)] = axis.idle() else {
            panic!("{:?}", axis.idle());
        };
        assert_eq!((left, right, duration_ns), (xs[19], xs[20], 50_000 - 190));
        assert!(right - left < 120.0 && axis.x(25_000) > left && axis.x(25_000) < right);
    }

    #[test]
    fn simultaneous_messages_are_side_by_side() {
        let axis = MessageAxis::new(vec![5, 5, 5, 9], 10.0, 110.0);
        let xs = axis.arrivals([5, 5, 5, 9]);
        assert!(xs.is_sorted() && xs[0] == 10.0 && xs[3] == 110.0, "{xs:?}");
        assert!(xs.windows(2).all(|pair| pair[1] > pair[0] + 5.0), "{xs:?}");
    }

    #[test]
    fn an_axis_may_have_one_moment_or_none() {
        let axis = MessageAxis::new(vec![7], 10.0, 110.0);
        assert_eq!(axis.arrivals([7]), [10.0]);
        let empty = MessageAxis::new(Vec::new(), 10.0, 110.0);
        assert!(empty.ticks(1.0).is_empty() && empty.x(3) == 0.0);
    }
}
