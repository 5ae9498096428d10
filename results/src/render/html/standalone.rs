//! `counterexample.svg`: the report's drawing as a standalone file, for a ticket or a talk.
//!
//! The file embeds the necessary part of the page's style sheets. CSS variables are replaced by their
//! colours, because not every SVG viewer supports them. The drawing follows the viewer's dark mode.

use crate::document::Results;
use crate::render::counterexample::Counterexample;
use crate::render::html::svg::theme::{Theme, with_colours};
use crate::render::html::timeline::{self, Context};
use checker::Analysis;
use evidence::coverage::Coverage;
use history::History;

const DRAWING: &str = include_str!("../../../templates/drawing.css");

/// Draws the first violation. Returns `None` if the run has no violation.
pub fn counterexample_svg(
    results: &Results,
    history: &History,
    analysis: &Analysis,
    coverage: &Coverage,
) -> Option<String> {
    let redaction = results.redaction();
    let (history, analysis, coverage) = match &results.round {
        Some(round) => (&round.history, &round.analysis, &Coverage::new(&round.history)),
        None => (history, analysis, coverage),
    };
    let (history, analysis) = (&redaction.history(history), &redaction.analysis(analysis));
    let (counterexample, violation) = (Counterexample::first(results)?, analysis.violations.first()?);
    let timeline = timeline::draw(history, coverage, &counterexample, violation, Context::Nearby);
    Some(with_style(&timeline.drawing))
}

/// Inserts the style after the opening tag of a drawing.
fn with_style(drawing: &str) -> String {
    let (opening, rest) = drawing.split_once('>').expect("a drawing begins with a tag");
    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n{opening}><style>{}</style>{rest}\n",
        style()
    )
}

fn style() -> String {
    let background = "svg { background: var(--surface); }";
    let rules = format!("{background}\n{DRAWING}");
    format!(
        "{}\n@media (prefers-color-scheme: dark) {{\n{}\n}}",
        with_colours(&rules, Theme::Light),
        with_colours(&rules, Theme::Dark)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_variable_is_left_in_either_theme() {
        let style = style();
        assert!(!style.contains("var("), "{style}");
        let (light, dark) = style.split_once("@media").unwrap();
        assert!(light.contains("background: #ffffff"), "{light}");
        assert!(dark.contains("background: #171b21"), "{dark}");
        assert!(
            !style.contains('<') && !style.contains('&'),
            "it must be valid in XML"
        );
    }

    #[test]
    fn only_a_style_is_added_to_the_drawing() {
        let alone = with_style("<svg class=\"timeline\"><title>t</title></svg>");
        let (before, after) = alone.split_once("<style>").unwrap();
        let (_, after) = after.split_once("</style>").unwrap();
        assert!(before.ends_with("<svg class=\"timeline\">"));
        assert_eq!(after, "<title>t</title></svg>\n");
    }
}
