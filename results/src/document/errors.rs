//! The most frequent errors of operations.

use crate::text::visible;
use history::{History, Outcome};
use regex::Regex;
use rustc_hash::FxHashMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::LazyLock;

/// Number of errors that the document lists.
const ERRORS_MAX: usize = 5;
const ERROR_CHARS_MAX: usize = 200;
/// Placeholder for a number that varies among the errors in a row.
const ANY_NUMBER: &str = "*";
/// Words that precede an error code. Errors with different codes are counted separately.
const CODE_NAMES: [&str; 6] = ["status", "code", "error", "errno", "sqlstate", "http"];
/// A hexadecimal ID, such as the UUID of a request, or a decimal number.
static NUMBER: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(?-u)\b[[:xdigit:]]{8,}(-[[:xdigit:]]{4,})*\b|\d+").expect("the pattern is valid")
});

/// An operation error and its frequency.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ErrorRow {
    /// The text that the clients reported, with `*` for each number that varies.
    pub error: String,
    /// Outcome of the operations: `fail` or `info`.
    pub kind: String,
    /// Number of operations.
    pub count: usize,
}

impl ErrorRow {
    /// The most frequent errors, in descending order of frequency.
    pub(super) fn most_frequent(history: &History) -> Vec<ErrorRow> {
        let mut groups: FxHashMap<(Vec<&str>, &str), Group<'_>> = FxHashMap::default();
        for (number, error) in &history.errors {
            let kind = match history.operations[*number as usize].outcome {
                Outcome::Info => "info",
                Outcome::Ok | Outcome::Fail => "fail",
            };
            let parts = parts(error);
            let group = groups.entry((pattern(&parts), kind)).or_insert_with(|| Group {
                parts: parts.clone(),
                count: 0,
                first: *number,
            });
            group.count += 1;
            group.first = group.first.min(*number);
            for (common, part) in group.parts.iter_mut().zip(parts) {
                if *common != part {
                    *common = ANY_NUMBER;
                }
            }
        }
        let mut groups = Vec::from_iter(groups);
        groups.sort_by_key(|(_, group)| (std::cmp::Reverse(group.count), group.first));
        let row = |((_, kind), group): ((_, &str), Group<'_>)| ErrorRow {
            error: visible(&group.parts.concat(), ERROR_CHARS_MAX),
            kind: kind.to_owned(),
            count: group.count,
        };
        groups.into_iter().take(ERRORS_MAX).map(row).collect()
    }
}

/// Errors that differ only in numbers such as addresses, keys, durations and IDs.
struct Group<'a> {
    /// The [`parts`] of the error text, with [`ANY_NUMBER`] where the errors differ.
    parts: Vec<&'a str>,
    count: usize,
    /// Index of the first operation with such an error.
    first: u32,
}

/// A key that errors share if they are counted together.
pub(super) fn error_pattern(error: &str) -> Vec<&str> {
    pattern(&parts(error))
}

/// Splits a text into its numbers, which get the odd indices, and the pieces around them.
fn parts(text: &str) -> Vec<&str> {
    let mut parts = Vec::new();
    let mut start = 0;
    for number in NUMBER.find_iter(text) {
        parts.extend([&text[start..number.start()], number.as_str()]);
        start = number.end();
    }
    parts.push(&text[start..]);
    parts
}

/// The grouping key of an error: its parts, with all numbers blanked except error codes.
fn pattern<'a>(parts: &[&'a str]) -> Vec<&'a str> {
    let is_code = |index: usize| {
        let before = parts[index - 1];
        let mut words = before.rsplit(|c: char| !c.is_ascii_alphabetic());
        let word = words.find(|word| !word.is_empty()).unwrap_or_default();
        // SQL errors and RESP replies begin with their code. A number followed by a dot is an IP address.
        let is_address = parts.get(index + 1).is_some_and(|after| *after == ".");
        let is_named = CODE_NAMES.iter().any(|name| word.eq_ignore_ascii_case(name));
        let is_first = index == 1 && word.is_empty()
            || index == 3 && parts[0].is_empty() && before.len() == 1 && word == before;
        let is_id = !parts[index].bytes().all(|byte| byte.is_ascii_digit());
        !is_address && !is_id && (is_named || is_first)
    };
    let shared = |(index, part): (usize, &&'a str)| {
        if index % 2 == 1 && !is_code(index) {
            ""
        } else {
            *part
        }
    };
    parts.iter().enumerate().map(shared).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The rows for failed reads with these errors: `2 × timed out`.
    fn rows(errors: &[&str]) -> Vec<String> {
        let lines = errors.iter().map(|error| {
            let event =
                |kind: &str| serde_json::json!({"process": 0, "type": kind, "f": "read", "error": error});
            format!("{}\n{}\n", event("invoke"), event("fail"))
        });
        let history = history::read_bytes(lines.collect::<String>().as_bytes()).unwrap();
        let rows = ErrorRow::most_frequent(&history).into_iter();
        rows.map(|row| format!("{} × {}", row.count, row.error)).collect()
    }

    #[test]
    fn errors_with_different_codes_are_counted_separately() {
        for (rare, frequent) in [
            ("status 500", "status 403"),
            ("status 500 matches no answer", "status 200 matches no answer"),
            ("40001 aborted", "57014 aborted"),
            ("57P01 shutdown", "57P03 shutdown"),
            (":0", ":2"),
            (r#"{"code": 14}"#, r#"{"code": 2}"#),
            ("closed (os error 104)", "closed (os error 111)"),
        ] {
            let expected = [format!("2 × {frequent}"), format!("1 × {rare}")];
            assert_eq!(rows(&[rare, frequent, frequent]), expected);
        }
    }

    #[test]
    fn other_numbers_are_shown_only_if_all_errors_of_the_row_have_them() {
        let errors = [
            "10.0.0.1:7000: status 503 after 9 ms",
            "10.0.0.2:7000: status 503 after 12 ms",
        ];
        assert_eq!(rows(&errors), ["2 × 10.0.0.*:7000: status 503 after * ms"]);
    }

    #[test]
    fn the_id_of_a_request_does_not_set_its_error_apart() {
        for ids in [
            [
                "76a9a2783adb0ae90cddef48c48c7ac4",
                "f21a393315486ba88db93225a95ccc01",
            ],
            [
                "0b7e7dee-87b3-4a0c-9c1e-2d6f1a3b4c5d",
                "C56A4180-65AA-42EC-A945-5FD21DEC0538",
            ],
        ] {
            let [first, second] = ids.map(|id| format!("error {id}: locked"));
            let other = first.replace("locked", "corrupt");
            let expected = ["2 × error *: locked".to_owned(), format!("1 × {other}")];
            assert_eq!(rows(&[&first, &second, &other]), expected);
        }
    }
}
