//! The overview of the whole run: faults by node, throughput and latency on one time axis, with the
//! violations as bands.
//!
//! This drawing needs no JavaScript. In the browser, `templates/run/overview.js` marks on it the range that
//! the interactive view shows. Individual operations are not drawn here ([`super::operations`]).
//!
//! Read next: [`lanes`] for the faults, `versions` for upgrades, `legend` for the legend of both.

pub mod lanes;
mod legend;
mod versions;

use super::svg::Svg;
use crate::text::count;
use evidence::coverage::Coverage;
use history::{History, Outcome};
use lanes::LaneSpan;
use versions::Versions;

const WIDTH: f64 = 1240.0;
const LEFT: f64 = 64.0;
const RIGHT: f64 = 1206.0;
const LANE: f64 = 15.0;
const THROUGHPUT: f64 = 96.0;
const LATENCY: f64 = 132.0;
const GAP: f64 = 34.0;
/// Minimum distance between operation tags. Tags that would be closer are replaced by a single word.
const TAG_SPACING: f64 = 26.0;
/// The y coordinate of the violation tags. `templates/run/layout.js` has the same number.
const TAGS: f64 = 33.0;
/// Maximum number of operations that are drawn as points. Lines and bars use all operations.
const POINTS_MAX: usize = 4000;
/// Minimum distance between the labels of the two percentile lines.
const LINE_NAMES_SPACING: f64 = 13.0;

pub struct Overview {
    pub svg: String,
    /// Says what the drawing omits or clips.
    pub caption: String,
}

/// Maps moments to the common x axis.
#[derive(Clone, Copy)]
struct TimeScale {
    start_ns: u64,
    end_ns: u64,
}

impl TimeScale {
    fn x(self, time_ns: u64) -> f64 {
        let share = time_ns.saturating_sub(self.start_ns) as f64 / (self.end_ns - self.start_ns) as f64;
        LEFT + (RIGHT - LEFT) * share.min(1.0)
    }
}

/// Operations binned by completion time.
struct Bins {
    start_ns: u64,
    width_ns: u64,
    /// Operation counts per bin, indexed by [`Outcome`].
    counts: Vec<[usize; 3]>,
    /// The sorted latencies of the successful operations in each bin.
    latencies_ns: Vec<Vec<u64>>,
}

impl Bins {
    fn new(history: &History, start_ns: u64, end_ns: u64) -> Bins {
        // Half a second or a 120th of the run, whichever is less, but at most 600 bins.
        let duration_ns = end_ns - start_ns;
        let width_ns = (duration_ns / 120).min(500_000_000).max(duration_ns / 600).max(1);
        let length = (duration_ns / width_ns + 1) as usize;
        let mut bins = Bins {
            start_ns,
            width_ns,
            counts: vec![[0; 3]; length],
            latencies_ns: vec![Vec::new(); length],
        };
        for operation in &history.operations {
            let end = operation.known_end_ns();
            let bin = ((end.saturating_sub(start_ns) / width_ns) as usize).min(length - 1);
            bins.counts[bin][operation.outcome as usize] += 1;
            if operation.outcome == Outcome::Ok {
                bins.latencies_ns[bin].push(end.saturating_sub(operation.start_ns));
            }
        }
        for latencies in &mut bins.latencies_ns {
            latencies.sort_unstable();
        }
        bins
    }

    /// The start time of a bin. Saturates, because a history file can contain arbitrary times.
    fn start_of(&self, index: usize) -> u64 {
        self.start_ns
            .saturating_add(self.width_ns.saturating_mul(index as u64))
    }
}

/// The time range of the overview, in nanoseconds: from the first operation to the last event.
/// Never empty.
pub fn time_range(history: &History) -> (u64, u64) {
    let end_ns = history.end_ns().max(1);
    let first = history.operations.first();
    (
        first.map_or(0, |operation| operation.start_ns).min(end_ns - 1),
        end_ns,
    )
}

/// Draws the run. For each violation that the page explains, `violations` has the time ranges of its
/// counterexample's operations.
pub fn draw(
    history: &History,
    coverage: &Coverage,
    lanes: &[Vec<LaneSpan>],
    violations: &[Vec<(u64, u64)>],
) -> Overview {
    let (start_ns, end_ns) = time_range(history);
    let scale = TimeScale { start_ns, end_ns };
    let bins = Bins::new(history, start_ns, end_ns);
    let nodes = history.nodes.len().max(1) as f64;
    // Violation tags need an extra row under the legend.
    let lanes_top = if violations.is_empty() { 26.0 } else { 48.0 };
    let throughput_top = lanes_top + nodes * LANE + GAP;
    let latency_top = throughput_top + THROUGHPUT + GAP;
    let bottom = latency_top + LATENCY;
    let mut svg = Svg::new(WIDTH, bottom + 26.0);
    for (start, end) in violations.iter().flatten() {
        let (left, right) = (scale.x(*start), scale.x(*end).max(scale.x(*start) + 3.0));
        svg.rect(
            "violation-band",
            [left - 1.0, TAGS, right - left + 2.0, bottom - TAGS],
            "an operation of the counterexample",
        );
    }
    lanes::draw(&mut svg, history, lanes, scale, lanes_top);
    lanes::draw_stepped_phases(&mut svg, history, scale, lanes_top);
    let versions = Versions::new(history, coverage, end_ns);
    versions.draw(&mut svg, history, scale, lanes_top);
    let primary = history::timeline::primary_claims(history);
    lanes::draw_primary(&mut svg, history, &primary, scale, lanes_top);
    let main_end = coverage.main_ns.1;
    let has_main_end = main_end < end_ns && history.header.is_some();
    let extras = legend::Extras {
        no_quorum: !coverage.no_quorum.is_empty(),
        on_and_off: !coverage.quorum_on_and_off.is_empty(),
        main_end: has_main_end,
        primary: !primary.is_empty(),
        versions: versions.legend(),
    };
    legend::draw(&mut svg, lanes, &extras);
    quorum(&mut svg, coverage, scale, throughput_top, bottom);
    let clipped = throughput(&mut svg, &bins, coverage.main_ns, scale, throughput_top);
    let point_step = latency(&mut svg, history, &bins, scale, latency_top);
    time_axis(&mut svg, scale, bottom);
    if has_main_end {
        let x = scale.x(main_end);
        svg.line("phase", [x, lanes_top, x, bottom]);
    }
    tags(&mut svg, violations, scale);
    let description = format!(
        "{} operations over {:.1} seconds, {} faults, {:.1} seconds without quorum.",
        count(history.operations.len()),
        (end_ns - start_ns) as f64 / 1e9,
        coverage.faults.len(),
        coverage.no_quorum_ns() as f64 / 1e9
    );
    Overview {
        svg: svg.finish("whole-run", "The whole run", &description),
        caption: caption(history.operations.len(), point_step, bins.width_ns, clipped),
    }
}

/// Explains what the drawing samples, groups and clips.
fn caption(operations: usize, point_step: usize, bin_ns: u64, clipped: Option<f64>) -> String {
    let mut caption = match point_step {
        0 | 1 => "Latency shows every operation.".to_owned(),
        step => format!(
            "Latency shows every {} operation as a point, {} of {}; lines and bars include all.",
            crate::text::ordinal(step),
            count(operations.div_ceil(step)),
            count(operations)
        ),
    };
    caption += &format!(" Lines and bars use bins of {}.", crate::text::stretch(bin_ns));
    if let Some(per_s) = clipped {
        let per_s = count(per_s.round() as u64);
        caption += &format!(" The final reads have no rate limit: up to {per_s} per second, clipped here.");
    }
    caption
}

/// Tags the operations of a single violation with their letters, or several violations with their numbers. If
/// the tags would overlap, draws one word instead.
fn tags(svg: &mut Svg, violations: &[Vec<(u64, u64)>], scale: TimeScale) {
    let center = |spans: &[(u64, u64)]| {
        let (from, to) = spans.iter().fold((RIGHT, LEFT), |(low, high), (start, end)| {
            (low.min(scale.x(*start)), high.max(scale.x(*end)))
        });
        (from + to) / 2.0
    };
    let mut tags: Vec<(f64, String)> = Vec::new();
    let word = match violations {
        [] => return,
        [one] => {
            for (span, letter) in one.iter().zip('A'..) {
                tags.push((center(&[*span]), letter.to_string()));
            }
            "violation"
        }
        several => {
            for (spans, number) in several.iter().zip(1..) {
                tags.push((center(spans), number.to_string()));
            }
            "violations"
        }
    };
    tags.sort_by(|a, b| a.0.total_cmp(&b.0));
    let is_crowded = tags.windows(2).any(|pair| pair[1].0 - pair[0].0 < TAG_SPACING);
    if is_crowded || tags.len() == 1 {
        let (first, last) = (tags[0].0, tags[tags.len() - 1].0);
        let x = ((first + last) / 2.0).max(LEFT + 34.0);
        svg.pill("pill-violation", [x, TAGS], word);
        return;
    }
    for (x, tag) in &tags {
        svg.pill("pill-violation", [*x, TAGS], tag);
    }
}

fn quorum(svg: &mut Svg, coverage: &Coverage, scale: TimeScale, top: f64, bottom: f64) {
    let none = coverage.no_quorum.iter();
    let none = none.map(|span| (span, "no-quorum", "no connected majority of running nodes"));
    let intermittent = coverage.quorum_on_and_off.iter();
    let intermittent = intermittent.map(|span| (span, "on-and-off", "a connected majority on and off"));
    for ((start, end), class, title) in none.chain(intermittent) {
        let width = (scale.x(*end) - scale.x(*start)).max(1.0);
        svg.rect(class, [scale.x(*start), top, width, bottom - top], title);
    }
}

fn plot_title(svg: &mut Svg, title: &str, note: &str, top: f64) {
    svg.text("plot-title", "start", [0.0, top - 10.0], title);
    svg.text("tick", "start", [94.0, top - 10.0], note);
}

/// Draws the throughput, scaled to the main phase. Returns the highest rate per second if it was
/// clipped.
fn throughput(svg: &mut Svg, bins: &Bins, main_ns: (u64, u64), scale: TimeScale, top: f64) -> Option<f64> {
    let note = "completed operations per second, stacked: ok, failed, unknown";
    plot_title(svg, "Throughput", note, top);
    let totals = || bins.counts.iter().map(|counts| counts.iter().sum::<usize>());
    let is_main = |index: usize| {
        let start = bins.start_of(index);
        start >= main_ns.0 && bins.start_of(index + 1) <= main_ns.1
    };
    let highest = totals().max().unwrap_or(0).max(1);
    let main_highest = totals()
        .enumerate()
        .filter(|(index, _)| is_main(*index))
        .map(|(_, total)| total)
        .max();
    let limit = main_highest.filter(|highest| *highest > 0).unwrap_or(highest);
    let per_s = |number: usize| number as f64 * 1e9 / bins.width_ns as f64;
    let height_of = |number: usize| (THROUGHPUT * number as f64 / limit as f64).min(THROUGHPUT + 6.0);
    for (label, y) in [(0, top + THROUGHPUT), (limit, top)] {
        svg.line("grid", [LEFT, y, RIGHT, y]);
        let text = count(per_s(label).round() as u64);
        svg.text("tick", "end", [LEFT - 8.0, y + 4.0], &text);
    }
    for (index, counts) in bins.counts.iter().enumerate() {
        let left = scale.x(bins.start_of(index));
        let right = scale.x(bins.start_of(index + 1));
        let mut y = top + THROUGHPUT;
        for (class, number) in ["bar-ok", "bar-failed", "bar-unknown"].into_iter().zip(counts) {
            let height = height_of(*number).min(y - top + 6.0);
            if height > 0.0 {
                y -= height;
                svg.rect(class, [left, y, (right - left + 0.2).max(0.6), height], "");
            }
        }
    }
    (highest > limit).then(|| per_s(highest))
}

/// Draws the latencies on a log scale. Returns n if every nth operation is a point.
fn latency(svg: &mut Svg, history: &History, bins: &Bins, scale: TimeScale, top: f64) -> usize {
    let note =
        "ok operations, log scale; thick line: median, thin line: 99th percentile; top: unknown outcomes";
    plot_title(svg, "Latency", note, top);
    let longest = bins
        .latencies_ns
        .iter()
        .filter_map(|latencies| latencies.last())
        .max()
        .copied()
        .unwrap_or(1);
    let timeout = history
        .header
        .as_ref()
        .map_or(0, |header| header.client_timeout_ns);
    let (low, high) = (5.0, (longest.max(timeout).max(1_000_000) as f64).log10() + 0.1);
    let y = |time_ns: f64| {
        let share = (time_ns.max(1.0).log10().max(low) - low) / (high - low);
        top + LATENCY - (LATENCY - 14.0) * share.min(1.0)
    };
    for (time_ns, label) in [
        (1e5_f64, "0.1 ms"),
        (1e6, "1 ms"),
        (1e7, "10 ms"),
        (1e8, "0.1 s"),
        (1e9, "1 s"),
        (1e10, "10 s"),
    ] {
        if time_ns.log10() <= high {
            svg.line("grid", [LEFT, y(time_ns), RIGHT, y(time_ns)]);
            svg.text("tick", "end", [LEFT - 8.0, y(time_ns) + 4.0], label);
        }
    }
    let step = history.operations.len().div_ceil(POINTS_MAX).max(1);
    for operation in history.operations.iter().step_by(step) {
        match operation.outcome {
            Outcome::Ok => {
                let latency_ns = operation.end_ns.saturating_sub(operation.start_ns);
                let point = [scale.x(operation.end_ns), y(latency_ns as f64), 0.9];
                svg.circle("point", point);
            }
            Outcome::Info => {
                svg.circle("point-unknown", [scale.x(operation.start_ns), top + 4.0, 1.5]);
            }
            Outcome::Fail => {}
        }
    }
    let p99 = percentile(svg, "line-p99", bins, 0.99, scale, &y);
    let p50 = percentile(svg, "line-p50", bins, 0.5, scale, &y);
    // If the lines end close together, stack their labels.
    if let (Some(p99), Some(p50)) = (p99, p50) {
        let p99 = p99.min(p50 - LINE_NAMES_SPACING);
        for (name, y) in [("p99", p99), ("p50", p50)] {
            svg.text("tick", "start", [RIGHT + 4.0, y + 4.0], name);
        }
    }
    step
}

/// Draws the line of a percentile, with gaps at empty bins. Returns the y coordinate of its last point.
fn percentile(
    svg: &mut Svg,
    class: &str,
    bins: &Bins,
    share: f64,
    scale: TimeScale,
    y: &dyn Fn(f64) -> f64,
) -> Option<f64> {
    let mut d = String::new();
    let mut pen_down = false;
    let mut last_y = None;
    for (index, latencies) in bins.latencies_ns.iter().enumerate() {
        let Some(last) = latencies.len().checked_sub(1) else {
            pen_down = false;
            continue;
        };
        let value = latencies[(last as f64 * share).round() as usize];
        let center = scale.x(bins.start_of(index).saturating_add(bins.width_ns / 2));
        let command = if pen_down { "L" } else { "M" };
        d += &format!("{command}{center:.1} {:.1}", y(value as f64));
        pen_down = true;
        last_y = Some(y(value as f64));
    }
    svg.path(class, &d);
    last_y
}

fn time_axis(svg: &mut Svg, scale: TimeScale, bottom: f64) {
    let (start_s, end_s) = (scale.start_ns as f64 / 1e9, scale.end_ns as f64 / 1e9);
    let duration_s = (scale.end_ns - scale.start_ns) as f64 / 1e9;
    let steps = [
        0.1, 0.2, 0.5, 1.0, 2.0, 5.0, 10.0, 30.0, 60.0, 300.0, 600.0, 3600.0,
    ];
    let step = steps
        .into_iter()
        .find(|step| duration_s / step <= 14.0)
        .unwrap_or((duration_s / 14.0).ceil());
    let digits = usize::from(step < 1.0);
    let mut tick = (start_s / step).ceil();
    while tick * step <= end_s {
        let x = scale.x((tick * step * 1e9) as u64);
        svg.line("tick-mark", [x, bottom, x, bottom + 4.0]);
        let text = format!("{:.digits$} s", tick * step);
        svg.text("tick", "middle", [x, bottom + 17.0], &text);
        tick += 1.0;
    }
}
