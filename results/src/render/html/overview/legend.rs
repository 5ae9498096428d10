//! The legend of the overview. It lists only styles that occur in the run.

use super::lanes::{BASELINE, LaneSpan, PRIMARY_STRIPE, STRIPE};
use super::versions::BAND;
use super::{LEFT, RIGHT};
use crate::render::html::svg::{Svg, text_width};
use crate::text::listed;
use history::fault::KINDS;
use std::collections::BTreeSet;

/// Width of a swatch and the gap after it.
const SAMPLE: f64 = 18.0;
const GAP: f64 = 14.0;

/// One legend entry.
struct Entry {
    /// The CSS classes of the swatch, bottom layer first.
    classes: Vec<&'static str>,
    text: String,
}

/// Which elements the overview shows in addition to the fault lanes.
pub struct Extras {
    /// Periods without a quorum.
    pub no_quorum: bool,
    /// Periods with an intermittent quorum.
    pub on_and_off: bool,
    pub main_end: bool,
    pub primary: bool,
    /// Style and name of each version, in a run with upgrades.
    pub versions: Vec<(&'static str, String)>,
}

pub fn draw(svg: &mut Svg, lanes: &[Vec<LaneSpan>], extras: &Extras) {
    let mut x = LEFT;
    for entry in entries(lanes, extras) {
        let width = SAMPLE + text_width(&entry.text, 11.0);
        // Stop before the entries overflow the drawing.
        if x + width > RIGHT {
            break;
        }
        for class in entry.classes {
            match class {
                "disturbed" => svg.rect(class, [x, BASELINE - 4.0, 12.0, STRIPE], ""),
                "primary" => svg.rect(class, [x, BASELINE - 7.0, 12.0, PRIMARY_STRIPE], ""),
                _ if class.starts_with("version") => svg.rect(class, [x, BASELINE - 5.0, 12.0, BAND], ""),
                "phase" => svg.line(class, [x + 6.0, BASELINE - 10.0, x + 6.0, BASELINE + 2.0]),
                _ => svg.rect(class, [x, BASELINE - 9.0, 12.0, 10.0], ""),
            }
        }
        svg.text("tick", "start", [x + SAMPLE, BASELINE], &entry.text);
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

fn entries(lanes: &[Vec<LaneSpan>], extras: &Extras) -> Vec<Entry> {
    let has = |wanted: &dyn Fn(&LaneSpan) -> bool| lanes.iter().flatten().any(wanted);
    let mut entries: Vec<Entry> = Vec::new();
    let mut add = |classes: &[&'static str], text: &str| {
        entries.push(Entry {
            classes: classes.to_vec(),
            text: text.to_owned(),
        });
    };
    for (class, text) in NODE_CLASSES {
        if has(&|span| span.class == class) {
            add(&[class], text);
        }
    }
    // One entry is enough for all flapping faults.
    let flapping = NODE_CLASSES
        .into_iter()
        .find(|(class, _)| has(&|span| span.flaps && span.class == *class));
    if let Some((class, _)) = flapping {
        add(&[class, "flaps"], "on and off");
    }
    let stripes = lanes.iter().flatten().filter(|span| span.class == "disturbed");
    let position = |kind: &str| KINDS.iter().take_while(|known| **known != kind).count();
    let kinds: BTreeSet<_> = stripes
        .map(|span| (position(&span.kind), span.kind.as_str()))
        .collect();
    let disturbed: Vec<&str> = kinds
        .into_iter()
        .map(|(_, kind)| if kind == "packet" { "packets" } else { kind })
        .collect();
    if !disturbed.is_empty() {
        add(&["disturbed"], &listed(&disturbed, "or"));
    }
    for (occurred, class, text) in [
        (extras.no_quorum, "no-quorum", "no quorum"),
        (extras.on_and_off, "on-and-off", "quorum on and off"),
        (extras.main_end, "phase", "main phase ends"),
        // Listed last, because there may be no space left if all other entries are present.
        (extras.primary, "primary", "primary"),
    ] {
        if occurred {
            add(&[class], text);
        }
    }
    for (class, name) in &extras.versions {
        add(&[class], name);
    }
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
            start_ns: 0,
            end_ns: 1,
            title: String::new(),
            label: String::new(),
        }
    }

    fn texts(lanes: &[Vec<LaneSpan>], no_quorum: bool) -> Vec<String> {
        let extras = Extras {
            no_quorum,
            on_and_off: false,
            main_end: false,
            primary: false,
            versions: Vec::new(),
        };
        let entries = entries(lanes, &extras).into_iter();
        entries.map(|entry| entry.text).collect()
    }

    #[test]
    fn only_styles_that_occur_have_an_entry() {
        assert_eq!(texts(&[], false), Vec::<String>::new());
        assert_eq!(texts(&[vec![]], true), ["no quorum"]);
        let lanes = [
            vec![span("disturbed", "clock", false), span("down", "kill", true)],
            vec![span("disturbed", "packet", false)],
        ];
        let expected = ["down", "on and off", "packets or clock"];
        assert_eq!(texts(&lanes, false), expected);
    }

    #[test]
    fn all_entries_together_fit() {
        let lanes = [vec![
            span("cut-minority", "partition", true),
            span("cut-majority", "partition", false),
            span("down", "kill", false),
            span("paused", "pause", false),
            span("disturbed", "packet", false),
            span("disturbed", "disk", false),
            span("disturbed", "clock", false),
        ]];
        let extras = Extras {
            no_quorum: true,
            on_and_off: true,
            main_end: true,
            primary: false,
            versions: Vec::new(),
        };
        let entries = entries(&lanes, &extras);
        let all: f64 = entries
            .iter()
            .map(|entry| SAMPLE + text_width(&entry.text, 11.0) + GAP)
            .sum();
        assert_eq!(entries.len(), 9);
        assert!(LEFT + all - GAP <= RIGHT, "{all}");
    }
}
