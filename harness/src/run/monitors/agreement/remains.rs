//! Looks for the remains of mixing in the output around a line.
//!
//! A pipe shows in how many writes a line was printed. But `cout`, `printf` and Rust's `print!` collect the pieces of all
//! threads in one buffer, so even a single write may be mixed. Mixing loses no text, however: the line then contains the
//! beginning of another line, and the missing end of one of the two follows later.

use std::collections::{HashMap, HashSet, VecDeque};

/// The lines on each side of a line that are examined.
const WINDOW_LINES: usize = 64;
/// Threads that run in parallel complete their lines within so many further lines.
const NEAR_LINES: usize = 3;
pub const KEPT_LINES: usize = 8192;
const KEPT_LINE_BYTES: usize = 1024;
/// The beginning of a line is recognised by this many characters, or by a shorter line with at least `HEAD_CHARS_MIN`.
const HEAD_CHARS: usize = 6;
const HEAD_CHARS_MIN: usize = 3;

/// The latest lines of one stream of a node.
#[derive(Default)]
pub struct RecentLines {
    /// Each line, and whether it matches a pattern.
    lines: VecDeque<(String, bool)>,
    forgotten: usize,
}

/// The text of a line, and its value. A line without a value has an empty one.
#[derive(Clone, Copy)]
pub struct Text<'a> {
    pub line: &'a str,
    pub value: &'a str,
}

/// What suggests that a line is a mixed form of the expected line.
#[derive(Clone, Copy, Debug, Default)]
pub struct Remains {
    /// The beginning of another line is inside the line.
    pub has_second_head: bool,
    /// A later line is the missing end of the value, or only the newline that belongs after the value.
    pub has_orphan: bool,
    /// The only empty line of the window follows.
    pub has_lone_newline: bool,
    /// The line and the unusual lines among the next few have all characters of the expected value, in order.
    pub has_value_near: bool,
    /// The same, and there is such an unusual line.
    pub has_fragment: bool,
    /// The line and all later lines of the window have these characters.
    pub has_value: bool,
    /// The few lines before and after the line all look like several other lines.
    pub has_usual_neighbours: bool,
}

impl Remains {
    pub fn exist(self) -> bool {
        self.has_second_head || self.has_orphan || self.has_fragment
    }
}

impl RecentLines {
    /// The number of the next line.
    pub fn end(&self) -> usize {
        self.forgotten + self.lines.len()
    }

    pub fn push(&mut self, line: &str, is_match: bool) {
        if self.lines.len() == KEPT_LINES {
            self.lines.pop_front();
            self.forgotten += 1;
        }
        let kept = &line[..line.floor_char_boundary(KEPT_LINE_BYTES)];
        self.lines.push_back((kept.trim().to_owned(), is_match));
    }

    /// Examines the line with this number, whose text is `own`. A forgotten line has no remains.
    pub fn remains(&self, number: usize, own: Text<'_>, expected: Text<'_>) -> Remains {
        let Some(index) = number.checked_sub(self.forgotten) else {
            return Remains::default();
        };
        let end = self.lines.len().min(index + 1 + WINDOW_LINES);
        let window = || {
            let lines = self.lines.range(index.saturating_sub(WINDOW_LINES)..end);
            lines.map(|(line, _)| line.as_str())
        };
        // A line for another position may have the expected value too, if the node applies its entries in a wrong order.
        let later = |count| {
            let lines = self.lines.range(index + 1..end).take(count);
            lines
                .filter(|(_, is_match)| !is_match)
                .map(|(line, _)| line.as_str())
        };

        let heads = HashSet::from_iter(window().chain([expected.line]).filter_map(head));
        // The expected line may have been mixed with the same text.
        let is_match = |(_, is_match): &&(String, bool)| *is_match;
        let neighbours = [
            self.lines.range(..index).rev().take(WINDOW_LINES).find(is_match),
            self.lines.range(index + 1..end).find(is_match),
        ];
        let mut neighbours = neighbours.into_iter().flatten().peekable();
        let has_second_head = has_more_heads(own.line, expected.line, &heads)
            || neighbours.peek().is_some()
                && own.line.len() <= KEPT_LINE_BYTES
                && neighbours.all(|(other, _)| has_more_heads(own.line, other, &heads));

        let common = own
            .value
            .chars()
            .zip(expected.value.chars())
            .take_while(|(a, b)| a == b);
        let missing = expected.value[common.map(|(it, _)| it.len_utf8()).sum()..].trim();
        // A program that prints empty lines on purpose prints more than one.
        let has_lone_newline =
            later(WINDOW_LINES).any(str::is_empty) && window().filter(|line| line.is_empty()).count() == 1;
        let has_orphan = if missing.is_empty() {
            has_lone_newline
        } else {
            let expected_line = expected.line.trim_end();
            let from_difference = expected_line
                .rfind(missing)
                .map_or(missing, |at| &expected_line[at..]);
            later(WINDOW_LINES).any(|line| {
                line.len() >= from_difference.len()
                    && line.len() < expected_line.len()
                    && expected_line.ends_with(line)
            })
        };

        let mut shapes: HashMap<String, usize> = HashMap::new();
        window().for_each(|line| *shapes.entry(shape(line)).or_default() += 1);
        let is_unusual = |line: &&str| shapes[&shape(line)] == 1;
        let unusual = Vec::from_iter(later(NEAR_LINES).filter(is_unusual));
        let has_value_near = contains_in_order(own.line, unusual.iter().copied(), own.value, expected.value);
        let mut near = self
            .lines
            .range(index.saturating_sub(NEAR_LINES)..end.min(index + 1 + NEAR_LINES));
        Remains {
            has_usual_neighbours: near.all(|(line, _)| shapes[&shape(line)] > 2),
            has_second_head,
            has_orphan,
            has_lone_newline,
            has_value_near,
            has_fragment: has_value_near && !unusual.is_empty() && is_unusual(&self.lines[index].0.as_str()),
            has_value: contains_in_order(own.line, later(WINDOW_LINES), own.value, expected.value),
        }
    }
}

/// Whether `line` from its `value` on, followed by `later`, has the characters of `wanted` in their order.
fn contains_in_order<'a>(
    line: &'a str,
    later: impl Iterator<Item = &'a str>,
    value: &str,
    wanted: &str,
) -> bool {
    let start = line.rfind(value).unwrap_or(0);
    let mut text = line[start..].chars().chain(later.flat_map(str::chars));
    let mut wanted = wanted.chars().filter(|it| !it.is_whitespace());
    wanted.all(|wanted| text.any(|it| it == wanted))
}

fn head(line: &str) -> Option<String> {
    let head = String::from_iter(without_digits(line).take(HEAD_CHARS));
    (head.len() >= HEAD_CHARS_MIN && head.contains(|it| !" #".contains(it))).then_some(head)
}

/// Whether some head occurs inside `line` more often than inside `other`.
fn has_more_heads(line: &str, other: &str, heads: &HashSet<String>) -> bool {
    let [line, other] = [line, other].map(|it| String::from_iter(without_digits(it.trim()).skip(1)));
    heads
        .iter()
        .any(|head| line.matches(head).count() > other.matches(head).count())
}

/// Replaces each number with `#`.
fn without_digits(text: &str) -> impl Iterator<Item = char> {
    let mut is_in_number = false;
    text.chars().filter_map(move |it| {
        let was_in_number = std::mem::replace(&mut is_in_number, it.is_ascii_digit());
        match (is_in_number, was_in_number) {
            (true, true) => None,
            (true, false) => Some('#'),
            (false, _) => Some(it),
        }
    })
}

/// The text that the lines of one print statement have in common.
pub fn shape(line: &str) -> String {
    without_digits(line).collect()
}
