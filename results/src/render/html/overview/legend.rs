//! The legend of the overview. It lists only styles that occur in the run.

use super::RIGHT;
use super::lanes::{BASELINE, LaneSpan, band};
use crate::render::html::svg::{Svg, text_width};
use crate::text::listed;
use history::fault::KINDS;
use std::collections::BTreeSet;

/// The legend begins after the title of its plot.
const LEFT: f64 = 64.0;
/// Width of a swatch and the gap after it.
const SAMPLE: f64 = 18.0;
const GAP: f64 = 14.0;

/// The CSS classes of a swatch, bottom layer first, and the text beside it.
pub type Entry = (Vec<&'static str>, String);

/// Draws as many entries as fit.
pub fn draw(svg: &mut Svg, entries: &[Entry]) {
    let mut x = LEFT;
    for (classes, text) in entries {
        let width = SAMPLE + text_width(text, 11.0);
        if x + width > RIGHT {
            break;
        }
        for class in classes {
            let height = band(class).1.min(10.0);
            match *class {
                "phase" => svg.line(class, [x + 6.0, BASELINE - 10.0, x + 6.0, BASELINE + 2.0]),
                _ => svg.rect(class, [x, BASELINE - 4.0 - height / 2.0, 12.0, height], ""),
            }
        }
        svg.text("tick", "start", [x + SAMPLE, BASELINE], text);
        x += width + GAP;
    }
}

/// The styles of stopped and partitioned nodes.
const NODE_CLASSES: [(&str, &str); 4] = [
    ("cut-minority", "✂ cut off, minority side"),
    ("cut-majority", "✂ cut off, majority side"),
    ("down", "down"),
    ("paused", "paused"),
];

pub fn of_faults(spans: &[LaneSpan]) -> Vec<Entry> {
    let has = |wanted: &dyn Fn(&LaneSpan) -> bool| spans.iter().any(wanted);
    let used = NODE_CLASSES
        .into_iter()
        .filter(|(class, _)| has(&|span| span.class == *class));
    let mut entries = Vec::from_iter(used.map(|(class, text)| (vec![class], text.to_owned())));
    // One entry is enough for all flapping faults.
    let mut classes = NODE_CLASSES.into_iter();
    let flapping = classes.find(|(class, _)| has(&|span| span.flaps && span.class == *class));
    entries.extend(flapping.map(|(class, _)| (vec![class, "flaps"], "on and off".to_owned())));
    let stripes = spans.iter().filter(|span| span.class == "disturbed");
    let position = |kind: &str| KINDS.iter().take_while(|known| **known != kind).count();
    let kinds = BTreeSet::from_iter(stripes.map(|span| (position(&span.kind), span.kind.as_str())));
    let disturbed = Vec::from_iter(
        kinds
            .into_iter()
            .map(|(_, it)| if it == "packet" { "packets" } else { it }),
    );
    entries.extend((!disturbed.is_empty()).then(|| (vec!["disturbed"], listed(&disturbed, "or"))));
    entries
}

#[cfg(test)]
mod tests {
    use super::*;

    fn span(class: &'static str, kind: &'static str, flaps: bool) -> LaneSpan {
        LaneSpan {
            class,
            kind: kind.to_owned(),
            flaps,
            ..LaneSpan::default()
        }
    }

    fn texts(spans: &[LaneSpan]) -> Vec<String> {
        of_faults(spans).into_iter().map(|(_, text)| text).collect()
    }

    #[test]
    fn only_styles_that_occur_have_an_entry() {
        assert_eq!(texts(&[]), Vec::<String>::new());
        let spans = [
            span("disturbed", "clock", false),
            span("down", "kill", true),
            span("disturbed", "packet", false),
        ];
        assert_eq!(texts(&spans), ["down", "on and off", "packets or clock"]);
    }

    #[test]
    fn all_entries_together_fit() {
        let mut texts = texts(&[
            span("cut-minority", "partition", true),
            span("cut-majority", "partition", false),
            span("down", "kill", false),
            span("paused", "pause", false),
            span("disturbed", "packet", false),
            span("disturbed", "disk", false),
            span("disturbed", "clock", false),
        ]);
        texts.extend(["no quorum", "quorum on and off", "workload ends"].map(str::to_owned));
        let all: f64 = texts
            .iter()
            .map(|text| SAMPLE + text_width(text, 11.0) + GAP)
            .sum();
        assert_eq!(texts.len(), 9);
        assert!(LEFT + all - GAP <= RIGHT, "{all}");
    }
}
