//! A time axis with breaks: linear, except for long gaps without relevant events.
//!
//! Each break has a separate scale. A break is narrow if it is empty, and wider if faults began or ended in
//! it. The caller draws its edges and its duration.

/// To become a break, a gap must be more than this many times as long as the median gap.
const BREAK_FACTOR: u64 = 20;
/// To become a break, a gap must also be longer than the whole time range divided by this.
const BREAK_SHARE: u64 = 3;
/// Width of an empty break, in pixels.
const BREAK_WIDTH: f64 = 58.0;
/// Total width of all breaks that contain faults.
const FAULT_BREAKS_WIDTH: f64 = 330.0;
/// Maximum width of a single break that contains faults.
const FAULT_BREAK_WIDTH_MAX: f64 = 190.0;

/// A mapping from nanoseconds to pixels.
#[derive(Clone, Debug)]
pub struct Axis {
    /// The linear parts, in order. They share one scale and are separated by breaks.
    segments: Vec<Segment>,
}

/// A range of time and the pixels that it covers.
#[derive(Clone, Copy, Debug)]
struct Segment {
    start_ns: u64,
    end_ns: u64,
    left: f64,
    right: f64,
}

impl Axis {
    /// An axis that covers `moments`, from pixel `left` to pixel `right`. Breaks that contain one of
    /// `changes` are wider.
    pub fn new(mut moments: Vec<u64>, changes: &[u64], left: f64, right: f64) -> Axis {
        if moments.is_empty() {
            moments = vec![0, 1];
        }
        moments.sort_unstable();
        moments.dedup();
        let (first, last) = (moments[0], moments[moments.len() - 1]);
        let mut gaps: Vec<u64> = moments.windows(2).map(|pair| pair[1] - pair[0]).collect();
        gaps.sort_unstable();
        let median = gaps.get(gaps.len() / 2).copied().unwrap_or(1).max(1);
        let mut starts = vec![first];
        let mut ends = Vec::new();
        for pair in moments.windows(2) {
            let gap = pair[1] - pair[0];
            if gap > median.saturating_mul(BREAK_FACTOR) && gap > (last - first) / BREAK_SHARE {
                ends.push(pair[0]);
                starts.push(pair[1]);
            }
        }
        ends.push(last);
        let widths = break_widths(&starts, &ends, changes);
        // Padding around the moments, so that nothing touches a break or the edge.
        let covered: u64 = starts.iter().zip(&ends).map(|(start, end)| end - start).sum();
        let padding = (covered / 14).max(median / 2).max(1000);
        let total = covered as f64 + 2.0 * padding as f64 * starts.len() as f64;
        let per_ns = (right - left - widths.iter().sum::<f64>()) / total;
        let mut x = left;
        let mut segments = Vec::new();
        for (index, (start, end)) in starts.iter().zip(&ends).enumerate() {
            let (start_ns, end_ns) = (start.saturating_sub(padding), end.saturating_add(padding));
            let width = (end_ns - start_ns) as f64 * per_ns;
            segments.push(Segment {
                start_ns,
                end_ns,
                left: x,
                right: x + width,
            });
            x += width + widths.get(index).copied().unwrap_or(0.0);
        }
        Axis { segments }
    }

    /// The x coordinate of a time. Times outside the axis are clamped to its edges.
    pub fn x(&self, time_ns: u64) -> f64 {
        let mut before: Option<&Segment> = None;
        for segment in &self.segments {
            if time_ns < segment.start_ns {
                let Some(before) = before else {
                    return segment.left;
                };
                let share = time_ns.saturating_sub(before.end_ns) as f64
                    / segment.start_ns.saturating_sub(before.end_ns).max(1) as f64;
                return before.right + (segment.left - before.right) * share;
            }
            if time_ns <= segment.end_ns {
                let share =
                    (time_ns - segment.start_ns) as f64 / (segment.end_ns - segment.start_ns).max(1) as f64;
                return segment.left + (segment.right - segment.left) * share;
            }
            before = Some(segment);
        }
        before.map_or(0.0, |last| last.right)
    }

    /// The breaks as (left, right, duration in nanoseconds).
    pub fn breaks(&self) -> Vec<(f64, f64, u64)> {
        let pairs = self.segments.windows(2);
        pairs
            .map(|pair| {
                let duration_ns = pair[1].start_ns.saturating_sub(pair[0].end_ns);
                (pair[0].right, pair[1].left, duration_ns)
            })
            .collect()
    }

    /// The first and the last moment on the axis.
    pub fn range(&self) -> (u64, u64) {
        let last = self.segments[self.segments.len() - 1];
        (self.segments[0].start_ns, last.end_ns)
    }

    /// Round times to label, about `spacing` pixels apart and clear of the break labels.
    pub fn ticks(&self, spacing: f64) -> Vec<u64> {
        let mut ticks = Vec::new();
        let breaks = self.breaks();
        let is_clear = |tick: &u64| {
            let x = self.x(*tick);
            breaks
                .iter()
                .all(|(left, right, _)| (x - (left + right) / 2.0).abs() > 64.0)
        };
        for segment in &self.segments {
            let wanted = ((segment.right - segment.left) / spacing).max(1.0);
            let raw = (segment.end_ns - segment.start_ns) as f64 / wanted;
            let step = (round_step(raw) as u64).max(1);
            let round = (segment.start_ns.div_ceil(step)..=segment.end_ns / step).map(|n| n * step);
            ticks.extend(round.filter(is_clear));
        }
        ticks
    }
}

/// The smallest of 1, 2, 5, 10, 20, 50, … that is at least `about`. Also works for fractions.
pub fn round_step(about: f64) -> f64 {
    let magnitude = 10f64.powf(about.max(1e-9).log10().floor());
    let steps = [1.0, 2.0, 5.0, 10.0].map(|factor| factor * magnitude);
    steps
        .into_iter()
        .find(|step| *step >= about * 0.999)
        .unwrap_or(magnitude * 10.0)
}

/// The width of each break between the segments that begin at `starts` and end at `ends`.
fn break_widths(starts: &[u64], ends: &[u64], changes: &[u64]) -> Vec<f64> {
    let breaks = ends.iter().zip(&starts[1..]);
    let has_change: Vec<bool> = breaks
        .map(|(from, to)| changes.iter().any(|change| (from..to).contains(&change)))
        .collect();
    let with_faults = has_change.iter().filter(|has_change| **has_change).count();
    let wide = (FAULT_BREAKS_WIDTH / with_faults.max(1) as f64).clamp(BREAK_WIDTH, FAULT_BREAK_WIDTH_MAX);
    has_change
        .into_iter()
        .map(|has_change| if has_change { wide } else { BREAK_WIDTH })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_is_linear_where_gaps_are_similar() {
        let axis = Axis::new(vec![0, 1_000_000, 2_000_000, 3_000_000], &[], 0.0, 100.0);
        assert!(axis.breaks().is_empty());
        let step = axis.x(1_000_000) - axis.x(0);
        assert!((axis.x(3_000_000) - axis.x(2_000_000) - step).abs() < 0.01);
    }

    #[test]
    fn a_gap_much_longer_than_the_others_becomes_a_break() {
        let moments = vec![0, 1_000_000, 2_000_000, 9_000_000_000, 9_001_000_000];
        let axis = Axis::new(moments.clone(), &[], 0.0, 800.0);
        let breaks = axis.breaks();
        assert_eq!(breaks.len(), 1);
        assert!(breaks[0].2 > 8_900_000_000);
        assert!(axis.x(2_000_000) < breaks[0].0 && axis.x(9_000_000_000) > breaks[0].1);
        let inside = axis.x(5_000_000_000);
        assert!(inside > breaks[0].0 && inside < breaks[0].1);
        let with_fault = Axis::new(moments, &[5_000_000_000], 0.0, 800.0);
        let width = |axis: &Axis| axis.breaks()[0].1 - axis.breaks()[0].0;
        assert!(
            width(&with_fault) > width(&axis),
            "a fault in the break needs space"
        );
    }

    #[test]
    fn later_moments_are_never_further_left() {
        let long = vec![5, 6, 7, 1_000_000_000, 1_000_000_001];
        for moments in [vec![], vec![7], vec![0, u64::MAX / 4], vec![u64::MAX - 1], long] {
            let axis = Axis::new(moments, &[], 0.0, 800.0);
            let (from, to) = axis.range();
            let xs: Vec<f64> = (0..=100).map(|n| axis.x(from + (to - from) / 100 * n)).collect();
            assert!(xs.windows(2).all(|pair| pair[0] <= pair[1]), "{xs:?}");
        }
    }
}
