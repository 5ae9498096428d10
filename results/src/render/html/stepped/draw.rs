//! Writes the space-time diagram as SVG.

use super::shapes::{Diagram, GUTTER, Kind, LINE_HEIGHT, Label, Row, WIDTH};
use crate::highlight::palette::value_class;
use crate::highlight::span::StyledSpan;
use crate::render::html::svg::Svg;
use crate::story::{Span, Story, Style};

/// Maximum number of steps in a slice. A printed page has room for several slices.
const SLICE_STEPS: usize = 12;

pub fn styled(spans: &[Span]) -> Vec<StyledSpan> {
    let styled = |span: &Span| StyledSpan {
        text: span.text.clone(),
        class: match span.style {
            Style::Plain | Style::Message => String::new(),
            Style::Value(colour) => format!("step-value {}", value_class(colour)),
            Style::Quiet => "step-quiet".to_owned(),
            Style::Fault => "step-fault".to_owned(),
        },
    };
    spans.iter().map(styled).collect()
}

pub fn lane_names(diagram: &Diagram) -> String {
    let mut svg = Svg::new(WIDTH, 28.0);
    svg.text("tick", "end", [GUTTER - 8.0, 18.0], "step");
    for (name, x) in &diagram.lanes {
        svg.text("lane-name", "middle", [*x, 18.0], name);
    }
    if diagram.right < WIDTH {
        svg.text(
            "tick",
            "start",
            [diagram.right + 11.0, 18.0],
            "logged in this step",
        );
    }
    svg.line("grid", [0.0, 27.5, WIDTH, 27.5]);
    let names: Vec<&str> = diagram.lanes.iter().map(|(name, _)| name.as_str()).collect();
    svg.finish("step-lanes", "Nodes", &names.join(", "))
}

pub fn slices(diagram: &Diagram, story: &Story<'_>) -> Vec<String> {
    let slice = |(number, rows): (usize, &[Row])| {
        let steps = rows[0].steps.start..rows[rows.len() - 1].steps.end;
        let sentences: Vec<String> = steps.clone().map(|step| story.sentence(step)).collect();
        let title = format!("Steps {} to {}", steps.start + 1, steps.end);
        draw(diagram, story, number * SLICE_STEPS, rows).finish("step-slice", &title, &sentences.join(" "))
    };
    let slices = diagram.rows.chunks(SLICE_STEPS).enumerate();
    slices.map(slice).collect()
}

/// Draws consecutive rows, and the parts of later arrows that cross them.
fn draw(diagram: &Diagram, story: &Story<'_>, first: usize, rows: &[Row]) -> Svg {
    let (top, bottom) = (rows[0].top, rows[rows.len() - 1].bottom);
    let is_accused = |row: usize| story.is_accused(diagram.rows[row].steps.start);
    let band = |step: usize| {
        if is_accused(step) {
            "step-band accused"
        } else if step % 2 == 1 {
            "step-band shaded"
        } else {
            "step-band"
        }
    };
    let mut svg = Svg::new(WIDTH, bottom - top);
    svg.shifted_up(top, |svg| {
        for (step, row) in (first..).zip(rows) {
            svg.rect(band(step), [0.0, row.top, WIDTH, row.bottom - row.top], "");
            if is_accused(step) {
                svg.rect(
                    "step-accused",
                    [0.0, row.top, 4.0, row.bottom - row.top],
                    "The explanation cites this step.",
                );
            }
            svg.text(
                "step-number",
                "end",
                [GUTTER - 8.0, row.top + 16.5],
                &(row.steps.start + 1).to_string(),
            );
        }
        for (_, x) in &diagram.lanes {
            svg.line("step-lane", [*x, top, *x, bottom]);
        }
        if diagram.right < WIDTH {
            svg.line("grid", [diagram.right, top, diagram.right, bottom]);
        }
        let arrows = diagram.rows[first..].iter().flat_map(|row| &row.arrows);
        for arrow in arrows.filter(|arrow| arrow.top < bottom) {
            svg.group("step-flight", &arrow.title, |svg| {
                svg.path(&format!("step-arrow {}", arrow.class), &arrow.line);
                svg.path(&format!("step-tip {}", arrow.class), &arrow.tip);
            });
        }
        for (step, row) in (first..).zip(rows) {
            for x in &row.dots {
                svg.circle("step-dot", [*x, row.y, 3.0]);
            }
            for label in &row.labels {
                draw_label(svg, label, band(step));
            }
        }
    });
    svg
}

fn draw_label(svg: &mut Svg, label: &Label, band: &str) {
    let (padding, height) = label.kind.padding_and_height();
    let (class, size) = (label.kind.class(), label.kind.font_size());
    let background = match (
        label.kind,
        label.lines.iter().flatten().last().map(|span| span.style),
    ) {
        (Kind::Message | Kind::Lost | Kind::Log, _) => band.to_owned(),
        (Kind::Response, Some(Style::Value(colour))) => format!("step-box {class} {}", value_class(colour)),
        _ => format!("step-box {class}"),
    };
    svg.group("step-label", &label.title, |svg| {
        svg.rect(
            &background,
            [
                label.left,
                label.middle - height / 2.0,
                label.width(),
                height + label.extra_height(),
            ],
            "",
        );
        for (number, line) in label.lines.iter().enumerate() {
            let position = [
                label.left + padding,
                label.middle + size * 0.35 + LINE_HEIGHT * number as f64,
            ];
            svg.spans(&format!("step-text {class}"), position, size, &styled(line));
        }
    });
}
