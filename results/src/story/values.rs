//! Styled text, in which the conflicting values of a round have colours, and how such text is shortened.

use history::text::visible;
use serde_json::Value;
use std::collections::BTreeMap;
use steps::{Outcome, Trace};

/// Number of values that can have a colour.
const COLOURS: usize = 4;
const VALUE_CHARS_MAX: usize = 24;
/// A longer run of letters, or a run with digits, is data, which may break anywhere.
const WORD_CHARS_MAX: usize = 32;

/// The meaning of a piece of text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Style {
    Plain,
    /// The content of a message.
    Message,
    /// A value, with the number of its colour.
    Value(usize),
    /// Log lines, and messages that never arrive.
    Quiet,
    /// A crash, or a late or duplicated message that the violation needs.
    Fault,
}

/// A piece of printable text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Span {
    pub text: String,
    pub style: Style,
}

impl Span {
    pub fn new(text: impl Into<String>, style: Style) -> Span {
        Span {
            text: text.into(),
            style,
        }
    }

    pub fn plain(text: impl Into<String>) -> Span {
        Span::new(text, Style::Plain)
    }
}

/// The values that have a colour.
pub struct Values {
    /// In the order of the colours: each value, and the step in which a client first proposed it.
    coloured: Vec<(String, usize)>,
    /// The value that the system got in place of a number.
    substitutes: BTreeMap<i64, String>,
    /// Whether the headline names a value that no call of the trace has written or returned.
    pub differ_from_headline: bool,
}

impl Values {
    /// Colours the values that calls returned. If these are fewer than two, as after a lost write, the
    /// arguments of the calls are added.
    pub fn new(trace: &Trace, headline: &[&Value]) -> Values {
        let text = |value: &Value| text_of(value, &trace.values);
        let mut calls: Vec<_> = trace.calls.iter().collect();
        calls.sort_by_key(|call| call.ended.unwrap_or(usize::MAX));
        let results = calls.iter().filter_map(|call| match &call.outcome {
            Outcome::Ok(value) if !value.is_null() => Some(text(value)),
            _ => None,
        });
        let arguments = calls.iter().filter_map(|call| call.argument.as_ref().map(text));
        let results = results.map(|text| (text, COLOURS));
        let mut texts: Vec<String> = Vec::new();
        for (text, count_max) in results.chain(arguments.map(|text| (text, 2))) {
            if texts.len() < count_max && !texts.contains(&text) {
                texts.push(text);
            }
        }
        let headline: Vec<String> = headline
            .iter()
            .map(|value| text_of(value, &BTreeMap::new()))
            .collect();
        // A value of the headline keeps its colour.
        for (colour, value) in headline.iter().enumerate().take(texts.len()) {
            if let Some(position) = texts.iter().position(|text| text == value) {
                texts.swap(colour, position);
            }
        }
        let is_in_trace = |wanted: &String| {
            calls.iter().any(|call| {
                call.function != "propose"
                    && call.argument.as_ref().is_some_and(|value| text(value) == *wanted)
                    || matches!(&call.outcome, Outcome::Ok(value) if text(value) == *wanted)
            })
        };
        let differ_from_headline =
            trace.is_violation && !headline.iter().all(|it| texts.contains(it) || is_in_trace(it));
        let with_step = |coloured: String| {
            let mut calls = trace.calls.iter();
            let first = calls.find(|call| {
                call.argument
                    .as_ref()
                    .is_some_and(|value| text(value) == coloured)
            });
            (coloured, first.map_or(0, |call| call.started))
        };
        Values {
            coloured: texts.into_iter().map(with_step).collect(),
            substitutes: trace.values.clone(),
            differ_from_headline,
        }
    }

    /// An argument or a result, in its colour if it has one.
    pub fn span(&self, value: &Value) -> Span {
        let text = text_of(value, &self.substitutes);
        let colour = self.coloured.iter().position(|(known, _)| *known == text);
        Span::new(text, colour.map_or(Style::Plain, Style::Value))
    }

    /// Colours the values in a text from a step. Only whole numbers match: neither `1350`, `n135`, `-135` nor
    /// the ballot `135.2` contains 135. Before a value was proposed, the same number means something else.
    pub fn mark(&self, text: &str, step: usize, style: Style) -> Vec<Span> {
        let mut found: Vec<(usize, &str, usize)> = Vec::new();
        for (colour, (value, proposed)) in self.coloured.iter().enumerate() {
            let matches = text.match_indices(value.as_str()).map(|(start, _)| start);
            let matches = matches.filter(|start| is_whole(&text[..*start], &text[start + value.len()..]));
            if step >= *proposed && !value.is_empty() {
                found.extend(matches.map(|start| (start, value.as_str(), colour)));
            }
        }
        found.sort_unstable();
        let (mut spans, mut position) = (Vec::new(), 0);
        for (start, value, colour) in found {
            if start >= position {
                spans.push(Span::new(&text[position..start], style));
                spans.push(Span::new(value, Style::Value(colour)));
                position = start + value.len();
            }
        }
        spans.push(Span::new(&text[position..], style));
        spans.retain(|span| !span.text.is_empty());
        spans
    }
}

fn text_of(value: &Value, substitutes: &BTreeMap<i64, String>) -> String {
    // The lists of a log differ at their ends.
    if let Some([earlier @ .., before_last, last]) = value.as_array().map(Vec::as_slice)
        && value.to_string().len() > VALUE_CHARS_MAX
        && !earlier.is_empty()
        && last.is_number()
    {
        return visible(
            &format!("[{} more,{before_last},{last}]", earlier.len()),
            VALUE_CHARS_MAX,
        );
    }
    let substitute = value.as_i64().and_then(|number| substitutes.get(&number));
    let text = substitute
        .map(String::as_str)
        .or(value.as_str())
        .map_or_else(|| value.to_string(), str::to_owned);
    visible(&visible(&text, VALUE_CHARS_MAX), VALUE_CHARS_MAX)
}

/// Whether the text between `before` and `after` is a whole word.
pub fn is_whole(before: &str, after: &str) -> bool {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    let continues = |first: Option<char>, second: Option<char>| match first {
        Some('.') => second.is_some_and(is_word),
        first => first.is_some_and(is_word),
    };
    let is_negative = before
        .strip_suffix('-')
        .is_some_and(|rest| !rest.ends_with(is_word));
    let (mut before, mut after) = (before.chars().rev(), after.chars());
    !is_negative && !continues(before.next(), before.next()) && !continues(after.next(), after.next())
}

/// Makes untrusted text printable on one line, with single spaces.
pub fn one_line(text: &str) -> String {
    let lines = text
        .lines()
        .map(|line| line.split_ascii_whitespace().collect::<Vec<_>>().join(" "));
    let lines: Vec<String> = lines.filter(|line| !line.is_empty()).collect();
    visible(&lines.join(" ¶ "), usize::MAX)
}

/// East Asian characters and emoji are twice as wide as others in a monospace font.
fn char_columns(c: char) -> usize {
    1 + usize::from(matches!(c, '\u{1100}'..='\u{115f}' | '\u{2600}'..='\u{27bf}' | '\u{2b00}'..))
}

/// The width of a text in a monospace font.
pub fn columns(spans: &[Span]) -> usize {
    spans
        .iter()
        .flat_map(|span| span.text.chars())
        .map(char_columns)
        .sum()
}

/// Shortens a text to `columns_max`. Coloured values from the removed part are kept after the ellipsis.
pub fn fit(spans: Vec<Span>, columns_max: usize) -> Vec<Span> {
    if columns(&spans) <= columns_max {
        return spans;
    }
    let is_value = |span: &&Span| matches!(span.style, Style::Value(_));
    let style = spans.iter().find(|span| !is_value(span));
    let style = style.map_or(Style::Plain, |span| span.style);
    // Each kept value makes the head shorter, which can remove a further value.
    let mut tail: Vec<Span> = Vec::new();
    loop {
        let mut head = prefix(&spans, columns_max.saturating_sub(columns(&tail) + 1));
        let mut values = spans.iter().filter(is_value);
        let missing = values.find(|value| !head.contains(value) && !tail.contains(value));
        match missing.map(|value| [Span::new(" ", style), value.clone()]) {
            Some(more) if columns(&tail) + columns(&more) <= columns_max / 2 => tail.extend(more),
            _ => {
                head.push(Span::new("…", style));
                return [head, tail].concat();
            }
        }
    }
}

/// Breaks a text into lines of at most `columns_max`: at spaces if possible, otherwise after punctuation. A word
/// that does not fit makes its line longer, up to [`WORD_CHARS_MAX`].
pub fn wrap(spans: &[Span], columns_max: usize) -> Vec<Vec<Span>> {
    let chars = Vec::from_iter(
        spans
            .iter()
            .flat_map(|span| span.text.chars().map(|c| (c, span.style))),
    );
    let (mut rest, mut lines) = (&chars[..], Vec::new());
    while !rest.is_empty() {
        let mut used = 0;
        let overflow = rest.iter().position(|(c, _)| {
            used += char_columns(*c);
            used > columns_max
        });
        let (line, next) = rest.split_at(overflow.map_or(rest.len(), |fitting| line_end(rest, fitting)));
        let span = |run: &[(char, Style)]| Span::new(String::from_iter(run.iter().map(|(c, _)| c)), run[0].1);
        lines.push(line.chunk_by(|a, b| a.1 == b.1).map(span).collect());
        rest = &next[next.iter().take_while(|(c, _)| *c == ' ').count()..];
    }
    lines
}

/// The length of the first line of a text, of which `fitting` characters fit.
fn line_end(text: &[(char, Style)], fitting: usize) -> usize {
    let follows = |marks: &str, end: usize| text.get(end - 1).is_some_and(|(c, _)| marks.contains(*c));
    let is_at_space = |end: &usize| follows(" ", *end) || follows(" ", end + 1);
    let is_at_mark = |end: &usize| follows(",;|&=:/({[…", *end);
    let mut earlier = (1..=fitting).rev();
    let letters = text
        .iter()
        .take(WORD_CHARS_MAX)
        .take_while(|(c, _)| c.is_ascii() && !c.is_ascii_digit())
        .count();
    earlier
        .clone()
        .find(is_at_space)
        .or_else(|| earlier.clone().find(|end| follows(",;|&", *end)))
        .or_else(|| earlier.find(is_at_mark))
        .or_else(|| {
            (fitting + 1..=letters).find(|end| *end == text.len() || is_at_space(end) || is_at_mark(end))
        })
        .unwrap_or(fitting.max(1))
}

/// The longest start of a text that fits. A value is never split.
fn prefix(spans: &[Span], mut columns_left: usize) -> Vec<Span> {
    let mut head = Vec::new();
    for span in spans {
        let mut text = String::new();
        for c in span.text.chars() {
            let Some(left) = columns_left.checked_sub(char_columns(c)) else {
                if !matches!(span.style, Style::Value(_)) {
                    head.push(Span::new(text, span.style));
                }
                return head;
            };
            columns_left = left;
            text.push(c);
        }
        head.push(span.clone());
    }
    head
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Marks a text in which 135 was proposed in step 0 and 139 in step 5, and puts brackets around values.
    fn marked(text: &str, step: usize, columns_max: usize) -> String {
        let values = Values {
            coloured: vec![("135".to_owned(), 0), ("139".to_owned(), 5)],
            substitutes: BTreeMap::new(),
            differ_from_headline: false,
        };
        let spans = fit(values.mark(text, step, Style::Message), columns_max);
        assert!(columns(&spans) <= columns_max);
        let bracketed = spans.iter().map(|span| match span.style {
            Style::Value(_) => format!("<{}>", span.text),
            _ => span.text.clone(),
        });
        bracketed.collect()
    }

    #[test]
    fn only_whole_numbers_that_were_proposed_have_a_colour() {
        assert_eq!(
            marked("A:12:135|139, 2-135.", 5, 80),
            "A:12:<135>|<139>, 2-<135>."
        );
        assert_eq!(marked("135 139", 4, 80), "<135> 139");
        let others = "1350 2135 n135 135x -135 135.2 0.135 a_135";
        assert_eq!(marked(others, 5, 80), others);
    }

    #[test]
    fn a_line_breaks_between_words() {
        let lines = |text: &str| {
            Vec::from_iter(
                wrap(&[Span::plain(text)], 12)
                    .concat()
                    .into_iter()
                    .map(|span| span.text),
            )
        };
        assert_eq!(lines("a leaderCommit=3 b"), ["a ", "leaderCommit=", "3 b"]);
        assert_eq!(
            lines("AppendEntriesReply v=[(1,100),(2,200)]"),
            ["AppendEntriesReply", "v=[(1,100),", "(2,200)]"]
        );
        assert_eq!(lines(&"a".repeat(100))[0].len(), 12);
    }

    #[test]
    fn a_shortened_text_keeps_its_values_and_invents_none() {
        assert_eq!(
            marked("promise a=135 bbbbbbbbbbbb c=139", 5, 20),
            "promise a=<135> b… <139>"
        );
        assert_eq!(
            marked("promise aa=135 bbbbbbbbbb c=139", 5, 17),
            "promise … <139> <135>"
        );
        assert_eq!(marked("ballot 13579", 5, 11), "ballot 135…");
        assert_eq!(marked("提案提案提案", 5, 6), "提案…");
    }

    #[test]
    fn a_value_without_a_colour_is_not_from_another_execution() {
        use serde_json::json;
        let calls = [1, 2, 3].map(
            |value| json!({"node": 0, "function": "write", "argument": value, "started": 0, "ended": 0, "outcome": {"ok": null}}),
        );
        let trace = Trace {
            calls: serde_json::from_value(json!(calls)).unwrap(),
            is_violation: true,
            ..Trace::default()
        };
        assert!(!Values::new(&trace, &[&json!(3)]).differ_from_headline);
        assert!(Values::new(&trace, &[&json!(4)]).differ_from_headline);
    }
}
