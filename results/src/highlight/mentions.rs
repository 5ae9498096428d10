//! Finds an object and values in free text, such as node log lines.
//!
//! The format of such text is unknown, so only whole words match, and a preceding noun says what a word
//! names: in `decree=5 value=5` the first 5 is the decree. The checker's sentences are not searched; see
//! [`super::span`].

use super::span::StyledSpan;
use regex::Regex;
use std::sync::LazyLock;

/// How free text may name an object: by its key, `7`, or by noun and key, `decree=7`.
#[derive(Clone, Copy)]
pub struct ObjectName<'a> {
    /// The key without quotes.
    pub key: &'a str,
    /// The model's noun for its objects, such as `decree`.
    pub noun: &'a str,
}

/// The word that most programs use for an object, whatever its model calls it.
const KEY_LABEL: &str = "key";

/// Matches the text before a number that is not a key: a counter or a header with its name, the day of a month, or a
/// field of an access log.
static BEFORE_NO_KEY: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r#"(?xi)
        (length|len|size|bytes|count|term|epoch|ballot|index|idx|commit|offset|value|status|port|pid|line|timeout|max-age)
            ["']?\s*[=:]?\s*["']?$
        | \b(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*\.?[\ /-]+$
        | \d:\d\d,$
        | HTTP/[\d.]+"?\ (\d+\ )?$"#;
    Regex::new(pattern).expect("the pattern is valid")
});

/// Matches the text after a number that is not a key: a month or a unit.
static AFTER_NO_KEY: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r"(?xi)
        ^[\ /-](jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[\ /-]\d
        | ^\ ?%
        | ^\ (bytes?|[kmg]i?b|[mun]?s|seconds?|entry|entries|records?|keys|votes?)\b";
    Regex::new(pattern).expect("the pattern is valid")
});

impl ObjectName<'_> {
    /// The index of the first mention by noun and key.
    pub fn find_labelled(self, text: &str) -> Option<usize> {
        find_words(text, self.key).find(|index| self.is_labelled(text, *index))
    }

    /// The index of the first mention of any kind.
    pub fn find(self, text: &str) -> Option<usize> {
        find_words(text, self.key).find(|index| self.may_be_key(text, *index))
    }

    /// Whether a text names an object with its noun and a number, such as `decree=8`.
    pub fn names_any(self, text: &str) -> bool {
        let mut numbers = text.match_indices(|c: char| c.is_ascii_digit());
        numbers.any(|(index, _)| has_label(text, index, self.noun) || has_label(text, index, KEY_LABEL))
    }

    /// Whether to highlight the key or a value at an index. In `decree=5 value=5`, the first 5 is only the decree, and
    /// the second only the value.
    pub fn is_highlighted(self, text: &str, index: usize, is_key: bool) -> bool {
        if is_key {
            self.may_be_key(text, index)
        } else {
            !self.is_labelled(text, index)
        }
    }

    /// Whether the word at an index follows the noun or `key`, or is a segment of a path: `/kv/7`.
    pub fn is_labelled(self, text: &str, index: usize) -> bool {
        let is_in_path = text[..index].ends_with('/') && !text[..index].ends_with("HTTP/");
        is_in_path && self.may_be_key(text, index)
            || has_label(text, index, self.noun)
            || has_label(text, index, KEY_LABEL)
    }

    fn may_be_key(self, text: &str, index: usize) -> bool {
        let is_number = self.key.chars().all(|c| c.is_ascii_digit());
        let after = text.get(index + self.key.len()..).unwrap_or_default();
        !is_number || !BEFORE_NO_KEY.is_match(&text[..index]) && !AFTER_NO_KEY.is_match(after)
    }
}

fn is_word_char(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// The indices of all whole-word occurrences of `word`. A dot continues a word: ballot `17.n1` does not
/// contain 17. Neither do the date `2026-12-17` and the time `12:17:01`.
pub fn find_words<'a>(text: &'a str, word: &'a str) -> impl Iterator<Item = usize> + 'a {
    let is_number = word.chars().all(|c| c.is_ascii_digit());
    // Whether a separator joins this number to another number, as in a date or time.
    let is_joined = move |separator: Option<char>, beyond: Option<char>| {
        is_number && matches!(separator, Some(':' | '-' | '/')) && beyond.is_some_and(|c| c.is_ascii_digit())
    };
    let stands_alone = move |index: &usize| {
        let mut before = text[..*index].chars().rev();
        let mut after = text[index + word.len()..].chars();
        let (previous, before_it) = (before.next(), before.next());
        let (next, after_it) = (after.next(), after.next());
        let continues = match next {
            Some('.') => after_it.is_some_and(is_word_char),
            next => next.is_some_and(is_word_char) || is_joined(next, after_it),
        };
        let is_continuation = previous.is_some_and(|c| is_word_char(c) || c == '.');
        !continues && !is_continuation && !is_joined(previous, before_it)
    };
    let matches = text.match_indices(word).filter(|(_, found)| !found.is_empty());
    matches.map(|(index, _)| index).filter(stands_alone)
}

/// Whether the word at an index follows a noun: `decree=1`, `"decree": 1`, `decree 1`,
/// `/decrees/1`.
fn has_label(text: &str, index: usize, noun: &str) -> bool {
    const SEPARATORS: [char; 9] = ['=', ':', ' ', '"', '\'', '#', '(', '[', '/'];
    let before = text[..index].trim_end_matches(SEPARATORS);
    let singular = before
        .strip_suffix('s')
        .filter(|label| label.ends_with(noun))
        .unwrap_or(before);
    let rest = singular.strip_suffix(noun).filter(|_| before.len() < index);
    rest.is_some_and(|rest| !rest.chars().next_back().is_some_and(is_word_char))
}

/// Highlights words in a line. Each word comes with its CSS class. `is_match(text, index, class)` decides
/// whether an occurrence counts.
pub fn highlighted(
    line: &str,
    words: &[(String, String)],
    is_match: impl Fn(&str, usize, &str) -> bool,
) -> Vec<StyledSpan> {
    let mut spans = Vec::new();
    let mut rest = line;
    loop {
        let first = words
            .iter()
            .filter_map(|(word, class)| {
                let index = find_words(rest, word).find(|index| is_match(rest, *index, class))?;
                Some((index, word, class))
            })
            .min_by_key(|(index, ..)| *index);
        let Some((index, word, class)) = first else { break };
        if index > 0 {
            spans.push(StyledSpan::plain(&rest[..index]));
        }
        spans.push(StyledSpan {
            text: word.clone(),
            class: format!("found {class}"),
        });
        rest = &rest[index + word.len()..];
    }
    if !rest.is_empty() {
        spans.push(StyledSpan::plain(rest));
    }
    spans
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_found_as_a_whole_word_only() {
        let contains = |text, word| find_words(text, word).next().is_some();
        assert!(contains("accepted decree=147 ballot=1.n1", "147"));
        assert!(!contains("accepted decree=1478 ballot=1.n1", "147"));
        assert!(!contains("accepted decree=3 ballot=147.n1", "147"));
        assert!(contains("first as 17, then as 42.", "42"));
        for part in ["12", "20", "10", "01", "15"] {
            assert!(
                !contains("2026-12-20 10:01:15,814 INFO: no action", part),
                "{part}"
            );
        }
        assert!(contains("{\"key\":15}", "15") && contains("x = -15", "15"));
    }

    #[test]
    fn dates_sizes_and_counters_are_not_mentions() {
        let object = ObjectName {
            key: "12",
            noun: "register",
        };
        for text in [
            "Content-Length: 12",
            "Date: Sat, 12 Dec 2026 10:01:15 GMT",
            "Dec 12 10:01:15 started",
            "[12/Dec/2026 10:01:15] started",
            "2026/12/20 10:01:15,12 started",
            "\"GET /status HTTP/1.1\" 200 12",
            "{\"prevLogIndex\":12} in term 12",
            "loaded 12 entries in 12 ms",
        ] {
            assert_eq!(object.find(text), None, "{text}");
        }
        for text in ["GET /kv/12 HTTP/1.1", "{\"key\": \"12\"}", "register 12"] {
            assert!(object.find_labelled(text).is_some(), "{text}");
        }
        assert!(object.find("SET 12 7").is_some() && object.find("slot=12").is_some());
    }

    #[test]
    fn a_preceding_noun_labels_a_word() {
        let is_labelled = |line: &str| {
            let index = find_words(line, "1").next().unwrap();
            has_label(line, index, "decree")
        };
        for line in [
            "decree=1",
            "x decree 1",
            "{\"decree\": 1}",
            "GET /decrees/1 HTTP/1.1",
            "(decree #1)",
        ] {
            assert!(is_labelled(line), "{line}");
        }
        for line in [
            "start 1",
            "value=1",
            "subdecree=1",
            "1 decree",
            "decree=2 value=1",
            "decreed 1",
        ] {
            assert!(!is_labelled(line), "{line}");
        }
    }

    #[test]
    fn highlighting_does_not_change_the_text() {
        let line = "accepted value=42 again 42 ballot=42.n1";
        let spans = highlighted(line, &[("42".into(), "value-1".into())], |_, _, _| true);
        let text: String = spans.iter().map(|span| span.text.as_str()).collect();
        assert_eq!(text, line);
        assert_eq!(spans.iter().filter(|span| !span.class.is_empty()).count(), 2);
    }
}
