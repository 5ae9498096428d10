//! The profile of a search that reached a limit: its memory, states and progress against time.

use super::axis::{Axis, round_step};
use super::svg::{Svg, text_width};
use crate::document::{LimitsRow, SampleRow, UndecidedRow};
use crate::text::{binary, clock, count};
use std::collections::BTreeSet;

const WIDTH: f64 = 400.0;
const HEIGHT: f64 = 176.0;
const LEFT: f64 = 58.0;
const RIGHT: f64 = 390.0;
const TOP: f64 = 40.0;
const BOTTOM: f64 = 148.0;
/// Approximate number of grid lines.
const GRID_LINES: f64 = 3.0;

/// A measure to plot against time.
struct Curve<'a> {
    title: &'a str,
    note: &'a str,
    /// Reads the measure from a sample.
    value: fn(&SampleRow) -> usize,
    format: fn(usize) -> String,
    /// The bound that ends the search, and its label: `limit`, `all`.
    end: Option<(usize, &'a str)>,
    /// Whether the scale has steps in powers of two.
    is_binary: bool,
}

/// Draws one plot each for memory, states and placed operations. Empty if there are no samples.
pub fn draw(row: &UndecidedRow, limits: Option<&LimitsRow>) -> Vec<String> {
    if row.course.is_empty() {
        return Vec::new();
    }
    let memory_max = limits.and_then(|limits| limits.memory_bytes);
    let curves = [
        Curve {
            title: "Memory",
            note: "of the search",
            value: |sample| sample.held_bytes,
            format: binary,
            end: memory_max.map(|bytes| (bytes, "limit")),
            is_binary: true,
        },
        Curve {
            title: "States",
            note: "visited by this search",
            value: |sample| sample.states,
            format: short,
            end: None,
            is_binary: false,
        },
        Curve {
            title: "Operations placed",
            note: "by this search",
            value: |sample| sample.placed,
            format: short,
            end: Some((row.of, "all")),
            is_binary: false,
        },
    ];
    let time_max = limits
        .filter(|_| row.limit == "time")
        .and_then(|limits| limits.time_s);
    curves
        .iter()
        .map(|curve| plot(curve, &row.course, time_max))
        .collect()
}

fn plot(curve: &Curve<'_>, samples: &[SampleRow], time_max_s: Option<f64>) -> String {
    let last = &samples[samples.len() - 1];
    let highest = samples.iter().map(curve.value).max().unwrap_or(0);
    // A bound far above the curve would flatten it, so such a bound gets only a label.
    let end = curve.end.filter(|(end, _)| *end <= highest.saturating_mul(4));
    let top = highest.max(end.map_or(0, |(end, _)| end)).max(1) as f64 * 1.06;
    let until_s = last.at_s.max(time_max_s.unwrap_or(0.0)).max(1e-6) * 1.02;
    let axis = Axis::linear((0, (until_s * 1e9) as u64), LEFT, RIGHT);
    let x = |at_s: f64| axis.x((at_s * 1e9) as u64);
    let y = |value: usize| BOTTOM - (BOTTOM - TOP) * value as f64 / top;
    let mut svg = Svg::new(WIDTH, HEIGHT);
    svg.text("plot-title", "start", [0.0, 14.0], curve.title);
    // The title is bold, which is wider.
    let note_x = text_width(curve.title, 14.5) + 10.0;
    svg.text("tick", "start", [note_x, 14.0], curve.note);
    let step = grid_step(top, curve.is_binary);
    let grid = (0..)
        .map(|line| line * step)
        .take_while(|value| (*value as f64) < top);
    for value in grid {
        let is_near_end = value > 0 && end.is_some_and(|(end, _)| (y(end) - y(value)).abs() < 12.0);
        let label = if is_near_end {
            String::new()
        } else {
            (curve.format)(value)
        };
        svg.grid_line([LEFT, RIGHT], y(value), &label);
    }
    svg.line("tick-mark", [LEFT, BOTTOM, RIGHT, BOTTOM]);
    axis.draw_ticks(&mut svg, BOTTOM);
    if let Some(at_s) = time_max_s {
        svg.line("course-limit", [x(at_s), TOP - 6.0, x(at_s), BOTTOM]);
        svg.text("tick limit", "end", [x(at_s), TOP - 10.0], "time limit");
    }
    match (end, curve.end) {
        (Some((end, name)), _) => {
            svg.line("course-limit", [LEFT, y(end), RIGHT, y(end)]);
            let label = format!("{name} {}", (curve.format)(end));
            svg.text("tick limit", "start", [LEFT + 4.0, y(end) - 5.0], &label);
        }
        (None, Some((end, name))) => {
            let label = format!("{name} {}, above", (curve.format)(end));
            svg.text("tick limit", "start", [LEFT + 4.0, TOP - 10.0], &label);
        }
        (None, None) => {}
    }
    let points = samples
        .iter()
        .map(|sample| format!("{:.1} {:.1}", x(sample.at_s), y((curve.value)(sample))));
    let d = format!("M{}", points.collect::<Vec<_>>().join("L"));
    svg.path("course", &d);
    svg.circle("course-end", [x(last.at_s), y((curve.value)(last)), 3.5]);
    svg.finish("course-plot", curve.title, &description(curve, samples))
}

/// A text description of a curve: its first, middle and last sample.
fn description(curve: &Curve<'_>, samples: &[SampleRow]) -> String {
    let text = |index: usize| {
        let sample = &samples[index];
        format!(
            "{} at {}",
            (curve.format)((curve.value)(sample)),
            clock(sample.at_s, 3)
        )
    };
    let indices = BTreeSet::from([0, samples.len() / 2, samples.len() - 1]);
    let texts = Vec::from_iter(indices.into_iter().map(text)).join(", then ");
    let limit = curve
        .end
        .map(|(end, name)| format!("; {name}: {}", (curve.format)(end)));
    format!(
        "{}, {}: {texts}{}.",
        curve.title,
        curve.note,
        limit.unwrap_or_default()
    )
}

/// The distance between grid lines.
fn grid_step(top: f64, is_binary: bool) -> usize {
    let about = top / GRID_LINES;
    if is_binary {
        (about.max(1.0) as usize).next_power_of_two()
    } else {
        (round_step(about) as usize).max(1)
    }
}

/// Abbreviates a number for an axis label: `1,200`, `48 k`, `1.2 M`.
fn short(number: usize) -> String {
    match number {
        0..10_000 => count(number),
        10_000..1_000_000 => format!("{} k", number / 1000),
        1_000_000..1_000_000_000 => format!("{:.1} M", number as f64 / 1e6),
        _ => format!("{:.1} G", number as f64 / 1e9),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(limit: &str, samples: &[(f64, usize, usize, usize)]) -> UndecidedRow {
        UndecidedRow {
            key: "x".into(),
            limit: limit.to_owned(),
            placed: 40,
            of: 50,
            widened_at_s: Some(1.0),
            width: 9,
            suspects: Vec::new(),
            course: samples
                .iter()
                .map(|(at_s, placed, states, held_bytes)| SampleRow {
                    at_s: *at_s,
                    placed: *placed,
                    states: *states,
                    held_bytes: *held_bytes,
                })
                .collect(),
        }
    }

    fn limits(time_s: Option<f64>, memory_bytes: Option<usize>) -> LimitsRow {
        LimitsRow {
            time_s,
            memory_bytes,
            hit: None,
        }
    }

    #[test]
    fn a_limit_is_a_line_if_the_curve_came_near_it_and_a_label_otherwise() {
        let samples = [
            (0.5, 20, 1000, 1 << 20),
            (2.0, 40, 9000, 3 << 20),
            (4.0, 40, 90_000, 8 << 20),
        ];
        let drawn = draw(
            &row("memory", &samples),
            Some(&limits(Some(300.0), Some(8 << 20))),
        );
        assert_eq!(drawn.len(), 3);
        assert!(drawn[0].contains("limit 8 MiB") && drawn[0].contains("course-limit"));
        assert!(!drawn[0].contains("time limit"), "it was not reached");
        assert!(drawn[1].contains("States") && !drawn[1].contains("course-limit"));
        assert!(drawn[2].contains("all 50"));
        let drawn = draw(&row("time", &samples), Some(&limits(Some(4.0), Some(2 << 30))));
        assert!(drawn.iter().all(|plot| plot.contains("time limit")));
        assert!(drawn[0].contains("limit 2.0 GiB, above"));
    }

    #[test]
    fn a_plot_has_a_description_for_screen_readers() {
        let samples = [
            (0.5, 20, 1000, 1 << 20),
            (2.0, 40, 9000, 3 << 20),
            (4.0, 40, 90_000, 8 << 20),
        ];
        let drawn = draw(&row("memory", &samples), Some(&limits(None, Some(8 << 20))));
        assert!(drawn[0].contains(
            "<desc>Memory, of the search: 1 MiB at 0.500 s, then 3 MiB at 2.000 s, then 8 MiB at 4.000 s; \
             limit: 8 MiB.</desc>"
        ), "{}", drawn[0]);
    }

    #[test]
    fn one_sample_draws_a_point_and_no_samples_draw_nothing() {
        let drawn = draw(&row("memory", &[(0.0, 0, 0, 64)]), Some(&limits(None, Some(64))));
        assert!(
            drawn
                .iter()
                .all(|plot| plot.contains("course-end") && !plot.contains("NaN"))
        );
        assert!(draw(&row("memory", &[]), None).is_empty());
    }

    #[test]
    fn scales_have_few_lines_at_round_numbers() {
        assert_eq!(grid_step(1318.0, false), 500);
        assert_eq!(grid_step(9.0, false), 5);
        assert_eq!(grid_step(1.0, false), 1);
        assert_eq!(grid_step((2u64 << 30) as f64, true), 1 << 30);
        assert_eq!(grid_step((8 << 20) as f64, true), 4 << 20);
        assert_eq!(short(48_200), "48 k");
    }
}
