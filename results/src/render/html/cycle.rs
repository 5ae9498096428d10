//! A small diagram of the cycle of ordering constraints: the counterexample's operations are boxes, and the
//! constraints are arrows.

use super::svg::{Svg, mono_width};
use crate::highlight::palette::Palette;
use crate::highlight::span::StyledSpan;
use crate::render::counterexample::Counterexample;
use crate::text::{line, visible};

const WIDTH: f64 = 360.0;
const GAP: f64 = 24.0;

/// Draws the cycle. Returns an empty string if there is no cycle, if it has too many operations to be
/// readable, or if an operation contradicts itself.
pub fn draw(counterexample: &Counterexample<'_>, palette: &Palette<'_>) -> String {
    let (members, reasons) = (Vec::from_iter(counterexample.members()), &counterexample.reasons);
    if members.len() > 3 || reasons.is_empty() || reasons.iter().any(|reason| reason.ends.is_none()) {
        return String::new();
    }
    let mut svg = Svg::new(WIDTH, 118.0);
    let box_width = (WIDTH - 8.0 + GAP) / members.len() as f64 - GAP;
    let left = |label: &str| {
        let before = members.iter().take_while(|member| member.row.label != label);
        4.0 + before.count() as f64 * (box_width + GAP)
    };
    for member in &members {
        let (class, left) = (palette.label_class(&member.label), left(&member.row.label));
        svg.rect(&format!("loop-box {class}"), [left, 44.0, box_width, 30.0], "");
        svg.rect(&format!("loop-chip {class}"), [left + 6.0, 50.0, 18.0, 18.0], "");
        svg.text("letter", "middle", [left + 15.0, 63.3], &member.label);
        // The call gets the largest font size that fits. If even the smallest does not, the call is cut.
        let (call, room) = (visible(&member.call, 26), box_width - 36.0);
        let size = (room / mono_width(&call, 1.0)).clamp(8.0, 11.0);
        let call = StyledSpan::plain(visible(&call, (room / mono_width("x", size) + 0.01) as usize));
        svg.spans(
            "loop-text",
            [left + 30.0, 63.0],
            (size * 100.0).round() / 100.0,
            &[call],
        );
    }
    for reason in reasons {
        let [from, to] = [&reason.edge.from, &reason.edge.to].map(|label| left(label) + box_width / 2.0);
        let (class, kind) = if reason.is_real_time() {
            ("real", "real time")
        } else {
            ("value", "value")
        };
        // The first arrow runs above the boxes, the others below.
        let (start, bend, y) = if reason.mark == '①' {
            (43, 6, 14.0)
        } else {
            (75, 112, 104.0)
        };
        let curve = format!("M{from:.1} {start} C{from:.1} {bend} {to:.1} {bend} {to:.1} {start}");
        svg.path(&format!("edge {class}"), &curve);
        svg.pill(
            &format!("pill-{class}"),
            [(from + to) / 2.0, y],
            &format!("{} {kind}", reason.mark),
        );
    }
    let sentences = Vec::from_iter(reasons.iter().map(|reason| line(&reason.edge.sentence)));
    svg.finish("loop", "The reasons form a cycle", &sentences.join(" "))
}
