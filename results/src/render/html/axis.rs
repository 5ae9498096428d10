//! The time axis of a drawing: linear, except for optional breaks in long gaps without relevant events.
//!
//! Each break has a separate scale. A break is narrow if it is empty, and wider if faults began or ended in
//! it. The caller draws its edges and its duration.

use super::svg::Svg;
use evidence::coverage::Coverage;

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
    /// Times and their x. The linear parts, which share one scale, lie between the points 0 and 1, 2 and 3, and
    /// so on. The breaks lie between those parts.
    points: Vec<(u64, f64)>,
}

impl Axis {
    /// An axis without breaks.
    pub fn linear((start_ns, end_ns): (u64, u64), left: f64, right: f64) -> Axis {
        let points = vec![(start_ns, left), (end_ns, right)];
        Axis { points }
    }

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
        let mut points = Vec::new();
        for (index, (start, end)) in starts.iter().zip(&ends).enumerate() {
            let (start_ns, end_ns) = (start.saturating_sub(padding), end.saturating_add(padding));
            let width = (end_ns - start_ns) as f64 * per_ns;
            points.extend([(start_ns, x), (end_ns, x + width)]);
            x += width + widths.get(index).copied().unwrap_or(0.0);
        }
        Axis { points }
    }

    /// The x coordinate of a time. Times outside the axis are clamped to its edges.
    pub fn x(&self, time_ns: u64) -> f64 {
        match self.points.iter().position(|(at_ns, _)| time_ns <= *at_ns) {
            None => self.points[self.points.len() - 1].1,
            Some(0) => self.points[0].1,
            Some(next) => {
                let ((from_ns, left), (to_ns, right)) = (self.points[next - 1], self.points[next]);
                left + (right - left) * ((time_ns - from_ns) as f64 / (to_ns - from_ns) as f64)
            }
        }
    }

    /// The left edge and the width of a period, which is at least `width_min` wide.
    pub fn extent(&self, (start_ns, end_ns): (u64, u64), width_min: f64) -> (f64, f64) {
        let left = self.x(start_ns);
        (left, (self.x(end_ns) - left).max(width_min))
    }

    /// The breaks as (left, right, duration in nanoseconds).
    pub fn breaks(&self) -> Vec<(f64, f64, u64)> {
        let pairs = self.points.windows(2).skip(1).step_by(2);
        pairs
            .map(|pair| (pair[0].1, pair[1].1, pair[1].0.saturating_sub(pair[0].0)))
            .collect()
    }

    /// The first and the last moment on the axis.
    pub fn range(&self) -> (u64, u64) {
        (self.points[0].0, self.points[self.points.len() - 1].0)
    }

    /// Round times, about `spacing` pixels apart and clear of the break labels, and their labels: `1.25 s`.
    pub fn ticks(&self, spacing: f64) -> Vec<(u64, String)> {
        let mut ticks: Vec<u64> = Vec::new();
        for part in self.points.chunks(2) {
            let ((start_ns, left), (end_ns, right)) = (part[0], part[1]);
            let wanted = ((right - left) / spacing).max(1.0);
            let step = (round_step((end_ns - start_ns) as f64 / wanted) as u64).max(1);
            ticks.extend((start_ns.div_ceil(step)..=end_ns / step).map(|n| n * step));
        }
        for (left, right, _) in self.breaks() {
            ticks.retain(|tick| (self.x(*tick) - (left + right) / 2.0).abs() > 64.0);
        }
        let is_exact = |digits: &u32| ticks.iter().all(|tick| tick % 10u64.pow(9 - digits) == 0);
        let digits = (0..9).find(is_exact).unwrap_or(9) as usize;
        let labelled = |tick: &u64| (*tick, crate::text::clock(*tick as f64 / 1e9, digits));
        ticks.iter().map(labelled).collect()
    }

    /// Draws the ticks below a plot.
    pub fn draw_ticks(&self, svg: &mut Svg, bottom: f64) {
        // Times since 1970 have long labels.
        let chars = self
            .ticks(82.0)
            .iter()
            .map(|(_, label)| label.len())
            .max()
            .unwrap_or(0);
        self.draw_labelled_ticks(svg, bottom, self.ticks((chars as f64 * 8.0).max(82.0)));
    }

    pub fn draw_labelled_ticks(&self, svg: &mut Svg, bottom: f64, ticks: Vec<(u64, String)>) {
        for (tick, label) in ticks {
            let x = self.x(tick);
            svg.line("tick-mark", [x, bottom, x, bottom + 4.0]);
            // The last label stays within the drawing.
            let anchor = if x > svg.width() - 24.0 { "end" } else { "middle" };
            svg.text("tick", anchor, [x, bottom + 17.0], &label);
        }
    }

    /// Shades the times without a connected majority of running nodes.
    pub fn shade_lost_quorum(&self, svg: &mut Svg, coverage: &Coverage, top: f64, bottom: f64) {
        let (from_ns, to_ns) = self.range();
        for (periods, class, title) in [
            (
                &coverage.no_quorum,
                "no-quorum",
                "no connected majority of running nodes",
            ),
            (
                &coverage.quorum_on_and_off,
                "on-and-off",
                "a connected majority on and off",
            ),
        ] {
            for period in periods
                .iter()
                .filter(|(start, end)| *end > from_ns && *start < to_ns)
            {
                let (left, width) = self.extent(*period, 1.0);
                svg.rect(class, [left, top, width, bottom - top], title);
            }
        }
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
