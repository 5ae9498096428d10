//! Renders sentences as spans: values in their colour, and operations as letter chips.
//!
//! The checker marks values and operations ([`checker::Span`]), so this module does not search prose. Free
//! text, such as a log line, is highlighted by [`super::mentions`].

use super::palette::Palette;
use crate::document::SpanRow;
use crate::text::visible;
use checker::SpanKind;

/// Longer sentences are truncated and lose their colours.
const CHARS_MAX: usize = 400;

/// A piece of text and its CSS classes. Without classes, the text is plain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StyledSpan {
    /// The text, printable but not escaped.
    pub text: String,
    pub class: String,
}

impl StyledSpan {
    pub fn plain(text: impl Into<String>) -> StyledSpan {
        StyledSpan {
            text: text.into(),
            class: String::new(),
        }
    }

    /// The chip of a counterexample operation, in the colour of its value.
    pub fn operation(label: &str, palette: &Palette<'_>) -> StyledSpan {
        StyledSpan {
            text: visible(label, CHARS_MAX),
            class: format!("letter-chip {}", palette.label_class(label)),
        }
    }
}

/// Styles a sentence from the checker, given as typed parts. Values get the CSS class `value_style` in
/// addition to their colour class.
///
/// Runs from older versions have no parts, and redaction can make the parts differ from the sentence. In both
/// cases the sentence is rendered plain.
pub fn styled(
    sentence: &str,
    parts: &[SpanRow],
    palette: &Palette<'_>,
    value_style: &str,
) -> Vec<StyledSpan> {
    let sentence = visible(sentence, CHARS_MAX);
    let values = palette.value_texts();
    let style = |part: &SpanRow| {
        let text = visible(&part.text, usize::MAX);
        match part.kind {
            SpanKind::Text => StyledSpan::plain(text),
            SpanKind::Operation => StyledSpan::operation(&text, palette),
            SpanKind::Value => match values.iter().find(|(value, _)| *value == text) {
                Some((_, class)) => StyledSpan {
                    class: format!("{value_style} {class}"),
                    text,
                },
                None => StyledSpan::plain(text),
            },
        }
    };
    let spans: Vec<StyledSpan> = parts.iter().map(style).collect();
    let joined: String = spans.iter().map(|span| span.text.as_str()).collect();
    if joined == sentence {
        spans
    } else {
        vec![StyledSpan::plain(sentence)]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::{Results, ViolationRow};

    /// Operation A returned 150, operation B returned 143.
    fn violation() -> ViolationRow {
        let document = include_str!("../../tests/report/golden/results-first.json");
        let mut results = Results::from_json(document.as_bytes()).unwrap();
        results.violations.swap_remove(0)
    }

    fn rows(parts: &[(&str, SpanKind)]) -> Vec<SpanRow> {
        let row = |(text, kind): &(&str, SpanKind)| SpanRow {
            text: (*text).to_owned(),
            kind: *kind,
        };
        parts.iter().map(row).collect()
    }

    #[test]
    fn only_marked_values_and_operations_are_styled() {
        let row = violation();
        let parts = [
            ("Client 143 read ", SpanKind::Text),
            ("143", SpanKind::Value),
            (" and not ", SpanKind::Text),
            ("7", SpanKind::Value),
            (" after A decree, in ", SpanKind::Text),
            ("A", SpanKind::Operation),
            (".", SpanKind::Text),
        ];
        let sentence = "Client 143 read 143 and not 7 after A decree, in A.";
        let spans = styled(sentence, &rows(&parts), &Palette::new(&row), "chip");
        let text: String = spans.iter().map(|span| span.text.as_str()).collect();
        assert_eq!(text, sentence);
        let classes: Vec<&str> = spans.iter().map(|span| span.class.as_str()).collect();
        assert_eq!(
            classes,
            ["", "chip value-1", "", "", "", "letter-chip value-0", ""]
        );
    }

    #[test]
    fn a_sentence_that_differs_from_its_parts_is_plain() {
        let row = violation();
        let palette = Palette::new(&row);
        let plain = [StyledSpan::plain("███ was read.")];
        assert_eq!(styled("███ was read.", &[], &palette, "chip"), plain);
        let parts = [("143", SpanKind::Value), (" was read.", SpanKind::Text)];
        assert_eq!(styled("███ was read.", &rows(&parts), &palette, "chip"), plain);
    }
}
