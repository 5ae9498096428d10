//! A small diagram of the cycle of ordering constraints: the counterexample's operations are boxes, and the
//! constraints are arrows.

use super::svg::Svg;
use crate::document::ViolationRow;
use crate::highlight::palette::Palette;
use crate::text::visible;
use checker::{ReasonKind, Violation};

const WIDTH: f64 = 360.0;
const GAP: f64 = 24.0;

/// Draws the cycle. Returns an empty string if there is no cycle, if it has too many operations to be
/// readable, or if an operation contradicts itself.
pub fn draw(violation: &Violation, row: &ViolationRow) -> String {
    let boxes = row.core.len();
    let reasons = &violation.reasons;
    if boxes > 3 || reasons.is_empty() || reasons.iter().any(|reason| reason.from == reason.to) {
        return String::new();
    }
    let mut svg = Svg::new(WIDTH, 118.0);
    let box_width = (WIDTH - GAP * (boxes as f64 - 1.0) - 8.0) / boxes as f64;
    let left = |index: usize| 4.0 + index as f64 * (box_width + GAP);
    let center = |index: usize| left(index) + box_width / 2.0;
    let palette = Palette::new(row);
    for (index, member) in row.core.iter().enumerate() {
        let (class, left) = (palette.operation_class(member), left(index));
        svg.rect(&format!("loop-box {class}"), [left, 44.0, box_width, 30.0], "");
        svg.rect(&format!("loop-chip {class}"), [left + 6.0, 50.0, 18.0, 18.0], "");
        svg.text("letter", "middle", [left + 15.0, 63.3], &member.label);
        let call = visible(&crate::render::counterexample::call(member, row), 26);
        svg.text_within(
            "loop-text",
            [left + 30.0, 63.0],
            &call,
            (box_width - 36.0, 11.0, 8.0),
        );
    }
    for (number, reason) in ('①'..).zip(&violation.reasons) {
        let (from, to) = (center(reason.from), center(reason.to));
        let (class, pill, kind) = match reason.kind {
            ReasonKind::RealTime { .. } => ("edge real", "pill-real", "real time"),
            ReasonKind::Value => ("edge value", "pill-value", "value"),
        };
        // The first arrow runs above the boxes, the others below.
        let (start, bend, y) = match number {
            '①' => (43.0, 6.0, 14.0),
            _ => (75.0, 112.0, 104.0),
        };
        svg.path(
            class,
            &format!("M{from:.1} {start:.1} C{from:.1} {bend:.1} {to:.1} {bend:.1} {to:.1} {start:.1}"),
        );
        svg.pill(pill, [(from + to) / 2.0, y], &format!("{number} {kind}"));
    }
    let sentences: Vec<&str> = violation
        .reasons
        .iter()
        .map(|reason| reason.sentence.as_str())
        .collect();
    svg.finish("loop", "The reasons form a cycle", &sentences.join(" "))
}
