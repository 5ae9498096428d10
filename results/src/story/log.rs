//! The log lines of a step: which of them a story shows, and in what form.

use super::json::Json;
use super::log_prefix::LogPrefix;
use super::{Span, Story, Style, keys, values};
use history::exit::Severity;
use history::text::without_terminal_codes;
use regex::Regex;
use std::sync::LazyLock;
use steps::{LogLine, Trace};

/// Matches the date and time at the start of a log line. The step number says when the line was written.
static TIMESTAMP: LazyLock<Regex> = LazyLock::new(|| {
    let pattern =
        r"^(time=)?\[?(\d{4}[-/]\d\d[-/]\d\d[T ])?\d\d:\d\d:\d\d([.,]\d+)?(Z|[-+]\d\d:?\d\d)?\]?:?\s+(- )?";
    Regex::new(pattern).expect("the pattern is valid")
});

/// The fields of a log line in JSON that have its time, its level and its message.
const TIME_FIELDS: [&str; 4] = ["time", "timestamp", "@timestamp", "ts"];
const LEVEL_FIELDS: [&str; 3] = ["level", "@level", "severity"];
const MESSAGE_FIELDS: [&str; 3] = ["msg", "message", "@message"];

impl<'a> Story<'a> {
    /// At most `count` log lines of a step, in their order. A disagreement and exceptions come first. Rare lines come
    /// before lines that every step has, and before the further lines of a long entry.
    pub fn notable_lines(&self, step: usize, count: usize) -> Vec<&'a LogLine> {
        let mut lines = Vec::from_iter(self.trace.steps[step].log.iter().enumerate());
        lines.sort_by_cached_key(|(_, line)| {
            let continues =
                line.text.starts_with([' ', '{', '}', '\'', '"']) && structured(&line.text).is_none();
            (
                !self.trace.disagrees(line),
                Severity::of(&line.text) < Severity::Exception,
                continues,
                self.log_wordings[&wording(&line.text)],
            )
        });
        lines.truncate(count);
        lines.sort_by_cached_key(|(position, _)| *position);
        lines.into_iter().map(|(_, line)| line).collect()
    }

    /// A log line without its timestamp, and without the prefix that the lines have in common.
    pub fn log_line(&self, text: &str, step: usize, columns_max: usize) -> Vec<Span> {
        let text = self.log_prefix.strip(&readable(text));
        let text = keys::shorten(self.trace, &values::one_line(&text));
        values::fit(self.values.mark(&text, step, Style::Quiet), columns_max)
    }
}

pub(super) fn common_prefix(trace: &Trace) -> LogPrefix {
    let lines = trace.steps.iter().flat_map(|step| &step.log);
    let lines = lines.filter(|line| Severity::of(&line.text) < Severity::Exception);
    LogPrefix::new(&Vec::from_iter(
        lines.map(|line| (line.node, readable(&line.text))),
    ))
}

fn readable(line: &str) -> String {
    structured(line).unwrap_or_else(|| without_timestamp(line))
}

/// A log line without its colours and the time at its start.
pub(crate) fn without_timestamp(line: &str) -> String {
    TIMESTAMP.replace(&without_terminal_codes(line), "").into_owned()
}

/// The letters of a log line, without its numbers and punctuation.
pub(super) fn wording(line: &str) -> String {
    line.matches(char::is_alphabetic).collect()
}

/// A line of a logger that writes JSON, as its message and its further fields: `vote granted term=2`.
fn structured(line: &str) -> Option<String> {
    let mut json: Json = serde_json::from_str(line).ok()?;
    let fields = json.scalars();
    let (name, message) = fields.iter().find(|(name, _)| MESSAGE_FIELDS.contains(name))?;
    let (message_field, message) = (name.to_string(), message.trim_matches('"').to_owned());
    json.remove(&|name, _| {
        name == message_field || TIME_FIELDS.contains(&name) || LEVEL_FIELDS.contains(&name)
    });
    Some(if json.scalars().is_empty() {
        message
    } else {
        format!("{message} {}", json.compact(false))
    })
}
