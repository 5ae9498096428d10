//! The overview of the whole run: faults by node, throughput and latency on one time axis, with the
//! violations as bands.
//!
//! This drawing needs no JavaScript. In the browser, `templates/run/overview.js` marks on it the range that
//! the interactive view shows. Individual operations are not drawn here ([`super::operations`]).
//!
//! Read next: [`lanes`] for the faults, primaries and versions, `legend` for their legend.

pub mod lanes;
mod legend;
mod window;

pub use window::Window;

use super::axis::Axis;
use super::svg::Svg;
use super::untimed;
use crate::document::CoreRow;
use crate::text::{count, visible};
use evidence::coverage::Coverage;
use history::{History, Outcome};
use lanes::LaneSpan;

const WIDTH: f64 = 1240.0;
const LEFT: f64 = 92.0;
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
    fn new(history: &History, window: Window) -> Bins {
        let (start_ns, end_ns) = window.range;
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
        for operation in window.operations(history) {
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

/// Draws the run. `violations` has the listed operations of each violation that the page explains.
pub fn draw(
    history: &History,
    window: Window,
    coverage: &Coverage,
    faults: &[LaneSpan],
    violations: &[&[CoreRow]],
) -> Overview {
    let (start_ns, end_ns) = window.range;
    let axis = &Axis::linear((start_ns, end_ns), LEFT, RIGHT);
    let bins = Bins::new(history, window);
    let nodes = history.nodes.len().max(1) as f64;
    // Violation tags need an extra row under the legend.
    let lanes_top = if violations.is_empty() { 26.0 } else { 48.0 };
    let throughput_top = lanes_top + nodes * LANE + GAP;
    let latency_top = throughput_top + THROUGHPUT + GAP;
    let bottom = latency_top + if window.has_steps { -GAP } else { LATENCY };
    let mut svg = Svg::new(WIDTH, bottom + 26.0);
    bands(&mut svg, violations, axis, bottom);
    let (versions, version_names) = lanes::versions(history, coverage, end_ns);
    let primaries = lanes::primaries(history);
    lanes::draw_background(&mut svg, history, lanes_top);
    lanes::draw(&mut svg, faults, axis, lanes_top);
    if window.has_steps {
        lanes::draw_stepped_phases(&mut svg, history, axis, lanes_top);
    }
    lanes::draw(&mut svg, &versions, axis, lanes_top);
    lanes::draw(&mut svg, &primaries, axis, lanes_top);
    let main_end = Some(coverage.main_ns.1).filter(|at_ns| *at_ns < end_ns && history.header.is_some());
    let mut entries = legend::of_faults(faults);
    for (occurred, class, text) in [
        (!coverage.no_quorum.is_empty(), "no-quorum", "no quorum"),
        (
            !coverage.quorum_on_and_off.is_empty(),
            "on-and-off",
            "quorum on and off",
        ),
        (main_end.is_some(), "phase", "workload ends"),
        // Listed last, because there may be no space left if all other entries are present.
        (!primaries.is_empty(), "primary", "primary"),
    ] {
        entries.extend(occurred.then(|| (vec![class], text.to_owned())));
    }
    legend::draw(&mut svg, &[entries, version_names].concat());
    axis.shade_lost_quorum(&mut svg, coverage, throughput_top, bottom);
    let clipped = throughput(&mut svg, &bins, coverage.main_ns, axis, throughput_top);
    let operations = window.operations(history).len();
    let caption = if window.has_steps {
        "Stepped rounds have no latencies, because the harness decides when each message arrives.".to_owned()
    } else {
        let point_step = latency(&mut svg, history, window, &bins, axis, latency_top);
        caption(operations, point_step, bins.width_ns, clipped)
    };
    axis.draw_ticks(&mut svg, bottom);
    if let Some(x) = main_end.map(|at_ns| axis.x(at_ns)) {
        svg.line("phase", [x, lanes_top, x, bottom]);
    }
    tags(&mut svg, violations, axis);
    let description = format!(
        "{} operations over {:.1} seconds, {} faults, {:.1} seconds without quorum.",
        count(operations),
        (end_ns - start_ns) as f64 / 1e9,
        coverage.faults.len(),
        coverage.no_quorum_ns() as f64 / 1e9
    );
    Overview {
        svg: svg.finish("whole-run", "The whole run", &description),
        caption,
    }
}

/// Like [`draw`], for a history whose times are [positions in its file](untimed).
pub fn draw_untimed(
    history: &History,
    window: Window,
    unit: &str,
    faults: &[LaneSpan],
    violations: &[&[CoreRow]],
) -> Overview {
    let (start_ns, end_ns) = window.range;
    let axis = &Axis::linear((start_ns, end_ns), LEFT, RIGHT);
    let lanes_top = TAGS + LANE;
    let top = GAP
        + if faults.is_empty() {
            TAGS
        } else {
            lanes_top + history.nodes.len() as f64 * LANE
        };
    let bottom = top + THROUGHPUT;
    let mut svg = Svg::new(WIDTH, bottom + 26.0);
    bands(&mut svg, violations, axis, bottom);
    if !faults.is_empty() {
        lanes::draw_background(&mut svg, history, lanes_top);
        lanes::draw(&mut svg, faults, axis, lanes_top);
        legend::draw(&mut svg, &legend::of_faults(faults));
    }
    let bins = Bins::new(history, window);
    plot_title(
        &mut svg,
        "Outcomes",
        "operations, stacked: ok, failed, unknown",
        top,
    );
    let highest = bins
        .counts
        .iter()
        .map(|counts| counts.iter().sum())
        .fold(1, usize::max);
    svg.grid_line([LEFT, RIGHT], top, &count(highest));
    bars(&mut svg, &bins, highest, axis, top);
    let ticks = axis
        .ticks(110.0)
        .into_iter()
        .filter_map(|(tick, _)| Some((tick, untimed::label(unit, tick)?)));
    axis.draw_labelled_ticks(&mut svg, bottom, ticks.collect());
    tags(&mut svg, violations, axis);
    let caption = "The axis shows the order of the events, not their times.".to_owned();
    Overview {
        svg: svg.finish("whole-run", "The whole run", &caption),
        caption,
    }
}

fn bands(svg: &mut Svg, violations: &[&[CoreRow]], axis: &Axis, bottom: f64) {
    for member in violations.iter().flat_map(|members| members.chunks(1)) {
        let (left, width) = axis.extent(whole_period(member), 3.0);
        let area = [left - 1.0, TAGS, width + 2.0, bottom - TAGS];
        svg.rect("violation-band", area, "an operation of the counterexample");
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
fn tags(svg: &mut Svg, violations: &[&[CoreRow]], axis: &Axis) {
    let centre = |members: &[CoreRow]| {
        let (left, width) = axis.extent(whole_period(members), 0.0);
        left + width / 2.0
    };
    let (mut tags, word): (Vec<(f64, String)>, _) = match violations {
        [one] => (
            one.chunks(1)
                .map(|it| (centre(it), visible(&it[0].label, 10)))
                .collect(),
            "violation",
        ),
        _ => (
            violations
                .iter()
                .zip(1u32..)
                .map(|(it, number)| (centre(it), number.to_string()))
                .collect(),
            "violations",
        ),
    };
    tags.sort_by(|a, b| a.0.total_cmp(&b.0));
    if tags.len() == 1 || tags.windows(2).any(|pair| pair[1].0 - pair[0].0 < TAG_SPACING) {
        let x = (tags[0].0 + tags[tags.len() - 1].0) / 2.0;
        tags = vec![(x.max(LEFT + 34.0), word.to_owned())];
    }
    for (x, tag) in &tags {
        svg.pill("pill-violation", [*x, TAGS], tag);
    }
}

/// The time from the first start of these operations to their last known end, in nanoseconds.
pub fn whole_period(members: &[CoreRow]) -> (u64, u64) {
    let start_ns = members.iter().map(|it| it.start_ns).min();
    let end_ns = members.iter().map(|it| it.end_ns.unwrap_or(it.start_ns)).max();
    (start_ns.unwrap_or(0), end_ns.unwrap_or(0))
}

fn plot_title(svg: &mut Svg, title: &str, note: &str, top: f64) {
    svg.text("plot-title", "start", [0.0, top - 10.0], title);
    svg.text("tick", "start", [94.0, top - 10.0], note);
}

/// Draws the throughput, scaled to the main phase. Returns the highest rate per second if it was
/// clipped.
fn throughput(svg: &mut Svg, bins: &Bins, main_ns: (u64, u64), axis: &Axis, top: f64) -> Option<f64> {
    let note = "completed operations per second, stacked: ok, failed, unknown";
    plot_title(svg, "Throughput", note, top);
    let totals = || bins.counts.iter().map(|counts| counts.iter().sum::<usize>());
    let is_main = |index: usize| bins.start_of(index) >= main_ns.0 && bins.start_of(index + 1) <= main_ns.1;
    let highest = totals().max().unwrap_or(0).max(1);
    let in_main = totals().enumerate().filter(|(index, _)| is_main(*index));
    let main_highest = in_main.map(|(_, total)| total).max();
    let limit = main_highest.filter(|highest| *highest > 0).unwrap_or(highest);
    let per_s = |number: usize| number as f64 * 1e9 / bins.width_ns as f64;
    for (label, y) in [(0, top + THROUGHPUT), (limit, top)] {
        svg.grid_line([LEFT, RIGHT], y, &count(per_s(label).round() as u64));
    }
    bars(svg, bins, limit, axis, top);
    (highest > limit).then(|| per_s(highest))
}

/// Draws the outcomes of each bin. `limit` operations have the full height.
fn bars(svg: &mut Svg, bins: &Bins, limit: usize, axis: &Axis, top: f64) {
    let height_of = |number: usize| (THROUGHPUT * number as f64 / limit as f64).min(THROUGHPUT + 6.0);
    for (index, counts) in bins.counts.iter().enumerate() {
        let left = axis.x(bins.start_of(index));
        let right = axis.x(bins.start_of(index + 1));
        let mut y = top + THROUGHPUT;
        for (class, number) in ["bar-ok", "bar-failed", "bar-unknown"].into_iter().zip(counts) {
            let height = height_of(*number).min(y - top + 6.0);
            if height > 0.0 {
                y -= height;
                svg.rect(class, [left, y, (right - left + 0.2).max(0.6), height], "");
            }
        }
    }
}

/// Draws the latencies on a log scale. Returns n if every nth operation is a point.
fn latency(svg: &mut Svg, history: &History, window: Window, bins: &Bins, axis: &Axis, top: f64) -> usize {
    let note =
        "ok operations, log scale; thick line: median, thin line: 99th percentile; top: unknown outcomes";
    plot_title(svg, "Latency", note, top);
    let longest_ns = bins
        .latencies_ns
        .iter()
        .filter_map(|sorted| sorted.last().copied());
    let timeout_ns = history.header.as_ref().map(|header| header.client_timeout_ns);
    let highest_ns = longest_ns.chain(timeout_ns).fold(1_000_000, u64::max);
    let (low, high) = (5.0, (highest_ns as f64).log10() + 0.1);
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
            svg.grid_line([LEFT, RIGHT], y(time_ns), label);
        }
    }
    let operations = window.operations(history);
    let step = operations.len().div_ceil(POINTS_MAX).max(1);
    for operation in operations.iter().step_by(step) {
        match operation.outcome {
            Outcome::Ok => {
                let latency_ns = operation.end_ns.saturating_sub(operation.start_ns);
                let point = [axis.x(operation.end_ns), y(latency_ns as f64), 0.9];
                svg.circle("point", point);
            }
            Outcome::Info => {
                svg.circle("point-unknown", [axis.x(operation.start_ns), top + 4.0, 1.5]);
            }
            Outcome::Fail => {}
        }
    }
    let p99 = percentile(svg, "line-p99", bins, 0.99, axis, &y);
    let p50 = percentile(svg, "line-p50", bins, 0.5, axis, &y);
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
    axis: &Axis,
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
        let center = axis.x(bins.start_of(index).saturating_add(bins.width_ns / 2));
        let command = if pen_down { "L" } else { "M" };
        d += &format!("{command}{center:.1} {:.1}", y(value as f64));
        pen_down = true;
        last_y = Some(y(value as f64));
    }
    svg.path(class, &d);
    last_y
}
