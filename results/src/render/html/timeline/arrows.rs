//! Draws ordering constraints as numbered arrows from the earlier to the later operation: solid for real
//! time, dashed for values.

use super::bars::Bar;
use super::labels::{Area, Label};
use super::{BAR, Drawing, LEFT, RIGHT};
use crate::render::counterexample::{Counterexample, Reason};
use crate::render::html::svg::pill_width;
use checker::Violation;

/// Minimum gap between two bars for an arrow that runs along a row.
const ALONG_MIN: f64 = 34.0;
/// Minimum and maximum distance between arrows that connect the same two bars.
const SPACING: (f64, f64) = (34.0, 90.0);
/// The places for a label on a line, as shares of its length, best first.
const SHARES: [f64; 5] = [0.5, 0.35, 0.65, 0.2, 0.8];

impl Drawing<'_> {
    /// Draws the arrows, and returns their labels.
    pub(super) fn arrows(
        &mut self,
        counterexample: &Counterexample<'_>,
        violation: &Violation,
        bars: &[Bar<'_>],
    ) -> Vec<Label> {
        let mut labels = Vec::new();
        let mut arcs = 0;
        let mut risers = Vec::new();
        let area = |index: usize| {
            let invoke = counterexample.operations[index].row.index;
            let bar = bars.iter().find(|bar| bar.operation.invoke == invoke);
            bar.expect("each member has a bar").area
        };
        for (reason, found) in counterexample.reasons.iter().zip(&violation.reasons) {
            let Some([from, to]) = reason.ends.map(|ends| ends.map(area)) else {
                continue;
            };
            let text = format!("{} {}", reason.mark, found.short);
            if reason.is_real_time() {
                labels.push(Label::pill(
                    "pill-real",
                    &self.real_time(&from, &to, &text),
                    &text,
                ));
                continue;
            }
            let (top, shift) = (10.0 + 22.0 * f64::from(arcs), 12.0 * f64::from(arcs));
            arcs += 1;
            let centres = if are_stacked(&from, &to) {
                let on_line = self.straight_between(&from, &to, rank(&counterexample.reasons, reason));
                // There is no space for text between the bars, so put only the number on the arrow, and the
                // text above.
                labels.push(Label::pill("pill-value", &on_line, &reason.mark.to_string()));
                vec![(on_line[0].0, top)]
            } else {
                self.value(&from, &to, (top, shift, pill_width(&text)), &mut risers)
            };
            labels.push(Label::pill("pill-value", &centres, &text));
        }
        labels
    }

    /// Draws a vertical arrow between concurrent bars on different rows, and returns the candidates for its
    /// number. The `count` arrows between the same bars are spread out.
    fn straight_between(&mut self, from: &Area, to: &Area, (index, count): (f64, f64)) -> Vec<(f64, f64)> {
        let (left, right) = shared_range(from, to);
        let middle = (left + right) / 2.0;
        let spacing = ((right - left) / (count + 1.0)).clamp(SPACING.0, SPACING.1);
        let x = middle + (index - (count - 1.0) / 2.0) * spacing;
        let x = x.clamp(LEFT + 12.0, RIGHT - 12.0);
        let down = if to.y > from.y { 1.0 } else { -1.0 };
        let (start, end) = if to.y > from.y {
            (from.y + BAR, to.y - 2.0)
        } else {
            (from.y, to.y + BAR + 2.0)
        };
        // Arrows bend towards a bar that is shorter than their spacing.
        let on_bar = |bar: &Area| x.max(bar.x + 2.0).min(bar.x + (bar.width - 2.0).max(2.0));
        let bend = down * ((end - start).abs() / 3.0).min(12.0);
        self.svg.path(
            "edge value",
            &format!(
                "M{:.1} {start:.1} L{x:.1} {:.1} L{x:.1} {:.1} L{:.1} {end:.1}",
                on_bar(from),
                start + bend,
                end - bend,
                on_bar(to)
            ),
        );
        self.busy_line([x, start, x, end]);
        SHARES.map(|share| (x, start + (end - start) * share)).to_vec()
    }

    /// Draws an arrow from the end of a bar to the start of another, and returns the candidates for
    /// its label.
    fn real_time(&mut self, from: &Area, to: &Area, label: &str) -> Vec<(f64, f64)> {
        let (x1, x2) = (from.x + from.width, to.x);
        let middle = |area: &Area| area.y + area.height / 2.0;
        let (y1, y2) = (middle(from), middle(to));
        if (y1 - y2).abs() < 1.0 {
            self.below([x1, x2], from.y + BAR)
        } else if x2 - x1 > ALONG_MIN {
            self.along([x1, y1], [x2, y2])
        } else {
            let x2 = (x2 + 4.0).min(x2 + to.width / 2.0);
            self.straight_down([x1 - 2.0, y1], [x2, y2], pill_width(label))
        }
    }

    /// An arrow between bars on the same row. It runs below them, clear of their labels.
    fn below(&mut self, [x1, x2]: [f64; 2], bottom: f64) -> Vec<(f64, f64)> {
        let dip = bottom + 17.0;
        let bend = ((x2 - x1) / 4.0).clamp(6.0, 40.0);
        let (x1, x2) = (x1 - 3.0, x2 + 3.0);
        self.svg.path(
            "edge real",
            &format!(
                "M{x1:.1} {bottom:.1} C{x1:.1} {dip:.1} {x1:.1} {dip:.1} {:.1} {dip:.1} L{:.1} {dip:.1} \
                 C{x2:.1} {dip:.1} {x2:.1} {dip:.1} {x2:.1} {:.1}",
                x1 + bend,
                x2 - bend,
                bottom + 2.0
            ),
        );
        self.busy_line([x1, dip, x2, dip]);
        let shifts = [0.0, 18.0, -120.0, 120.0];
        shifts.map(|shift| ((x1 + x2) / 2.0 + shift, dip)).to_vec()
    }

    /// An arrow that goes down (or up) from the end of a bar, then along a row to the other one.
    fn along(&mut self, [x1, y1]: [f64; 2], [x2, y2]: [f64; 2]) -> Vec<(f64, f64)> {
        let down = if y2 > y1 { 1.0 } else { -1.0 };
        let start = y1 + down * BAR / 2.0;
        let (x1, turn) = (x1 - 2.0, y2 - down * 14.0);
        self.svg.path(
            "edge real",
            &format!(
                "M{x1:.1} {start:.1} L{x1:.1} {turn:.1} Q{x1:.1} {y2:.1} {:.1} {y2:.1} L{:.1} {y2:.1}",
                x1 + 14.0,
                x2 - 2.0
            ),
        );
        self.busy_line([x1, y2, x2, y2]);
        self.busy_line([x1, y1, x1, y2]);
        let along = SHARES.map(|share| (x1 + (x2 - x1) * share, y2));
        let beside = [0.5, 0.3, 0.7].map(|share| (x1, y1 + (y2 - y1) * share));
        along.into_iter().chain(beside).collect()
    }

    /// An arrow between bars that follow each other closely. Its label is `width` wide, and goes on the line
    /// or to its right.
    fn straight_down(&mut self, [x1, y1]: [f64; 2], [x2, y2]: [f64; 2], width: f64) -> Vec<(f64, f64)> {
        let down = if y2 > y1 { 1.0 } else { -1.0 };
        let (start, end) = (y1 + down * BAR / 2.0, y2 - down * (BAR / 2.0 + 2.0));
        let turn = (start + end) / 2.0;
        self.svg.path(
            "edge real",
            &format!("M{x1:.1} {start:.1} C{x1:.1} {turn:.1} {x2:.1} {turn:.1} {x2:.1} {end:.1}"),
        );
        self.busy_line([x2, start, x2, end]);
        let heights = SHARES.map(|share| start + (end - start) * share);
        let on = heights.map(|y| (x2, y));
        let right = heights.map(|y| (x2 + width / 2.0 + 8.0, y));
        on.into_iter().chain(right).collect()
    }

    /// Draws an arc over all bars, and returns the candidate positions for its label, which is `width` wide.
    /// `risers` are the vertical parts of the higher arcs.
    fn value(
        &mut self,
        from: &Area,
        to: &Area,
        (top, shift, width): (f64, f64, f64),
        risers: &mut Vec<f64>,
    ) -> Vec<(f64, f64)> {
        let anchor = |area: &Area| {
            let middle = (area.width / 2.0).min(60.0);
            area.x + middle + shift.min((area.width - middle - 4.0).max(0.0))
        };
        let (x1, x2) = (anchor(from), anchor(to));
        let radius = ((x2 - x1).abs() / 2.0).min(10.0);
        let turn = if x2 < x1 { -radius } else { radius };
        let corner = top + radius;
        self.svg.path(
            "edge value",
            &format!(
                "M{x1:.1} {:.1} L{x1:.1} {corner:.1} Q{x1:.1} {top:.1} {:.1} {top:.1} L{:.1} {top:.1} \
                 Q{x2:.1} {top:.1} {x2:.1} {corner:.1} L{x2:.1} {:.1}",
                from.y,
                x1 + turn,
                x2 - turn,
                to.y - 2.0
            ),
        );
        self.busy_line([x1, top, x1, from.y]);
        self.busy_line([x2, top, x2, to.y]);
        let (left, right) = (x1.min(x2), x1.max(x2));
        let middle = (left + right) / 2.0;
        // The label goes on the line if the line is long enough, otherwise beside one of its ends.
        let beside = width / 2.0 + 6.0;
        let is_long = right - left >= width;
        let fits = |x: &f64| x - width / 2.0 >= LEFT && x + width / 2.0 <= RIGHT;
        let is_clear = |x: &f64| risers.iter().all(|riser| (riser - x).abs() > width / 2.0 + 3.0);
        let mut candidates: Vec<f64> = [right + beside, left - beside].into_iter().filter(fits).collect();
        candidates.insert(if is_long { 0 } else { candidates.len() }, middle);
        candidates.sort_by_cached_key(|x| !is_clear(x));
        risers.extend([x1, x2]);
        candidates.into_iter().map(|x| (x, top)).collect()
    }

    /// Keeps the labels of operations off a line.
    fn busy_line(&mut self, [x1, y1, x2, y2]: [f64; 4]) {
        let (width, height) = ((x1 - x2).abs() + 4.0, (y1 - y2).abs() + 4.0);
        self.space
            .mark_busy(Area::new(x1.min(x2) - 2.0, y1.min(y2) - 2.0, width, height));
    }
}

/// The horizontal range that both bars cover. The range is inverted if they do not overlap.
fn shared_range(one: &Area, other: &Area) -> (f64, f64) {
    let right = |area: &Area| area.x + area.width;
    (one.x.max(other.x), right(one).min(right(other)))
}

/// Whether two bars are on different rows and overlap in time. An arc would then cross the upper
/// bar on its way to the lower one, and seem to end there.
fn are_stacked(one: &Area, other: &Area) -> bool {
    let (left, right) = shared_range(one, other);
    (one.y - other.y).abs() > BAR && right >= left
}

/// The position of a value reason among the value reasons between the same two operations, and their number.
fn rank(reasons: &[Reason<'_>], reason: &Reason<'_>) -> (f64, f64) {
    let pair = |reason: &Reason<'_>| reason.ends.map(|[from, to]| (from.min(to), from.max(to)));
    let parallel = reasons
        .iter()
        .filter(|it| !it.is_real_time() && pair(it) == pair(reason));
    let before = parallel.clone().filter(|it| it.mark < reason.mark);
    (before.count() as f64, parallel.count() as f64)
}
