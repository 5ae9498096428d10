//! Output of `harness doctor SYSTEM`: a line for each check as soon as its result is known, with
//! the evidence below it if it failed.
//!
//! Everything that comes from the system is shortened and escaped here. The text of the hints is in
//! `hints`.

use crate::client::Exchange;
use crate::process::redaction;
use protocols::secret;
use results::text::{counted, visible, wrap};
use std::collections::BTreeSet;
use std::time::Duration;

/// Maximum number of bytes shown of a request or a response.
const SHOWN_BYTES_MAX: usize = 1024;
/// Maximum number of characters shown of any other line.
const LINE_CHARS_MAX: usize = 400;
/// The column where the text after a label of the evidence begins.
const TEXT_COLUMN: usize = 14;
/// The label of hints.
const HINT: &str = "hint";

/// Data that explains a failed check.
#[derive(Clone, Debug, Default)]
pub struct Evidence {
    items: Vec<Item>,
}

#[derive(Clone, Debug)]
struct Item {
    label: String,
    lines: Vec<String>,
}

impl Evidence {
    /// Adds a text, which may have several lines.
    pub fn text(self, label: &str, text: &str) -> Evidence {
        let lines = text.lines().map(|line| visible(line, LINE_CHARS_MAX));
        self.item(label, lines.collect())
    }

    /// Adds the last lines of a log.
    pub fn log(self, label: &str, lines: &[String]) -> Evidence {
        let lines = lines.iter().map(|line| visible(line, LINE_CHARS_MAX));
        self.item(label, lines.collect())
    }

    /// Adds the data sent and received. `has_rules` is true if rules of the descriptor interpret the
    /// responses.
    pub fn exchange(self, exchange: &Exchange, has_rules: bool) -> Evidence {
        let received = if exchange.received.is_empty() {
            vec!["nothing".to_owned()]
        } else {
            escape(&exchange.received)
        };
        let evidence = self
            .item("sent", escape(&exchange.sent))
            .item("received", received);
        match &exchange.rule {
            Some(rule) => evidence.item("rule", vec![visible(&rule.description, LINE_CHARS_MAX)]),
            None if has_rules && !exchange.received.is_empty() && !super::hints::is_cut(exchange) => {
                evidence.text("rule", "none of `answers` matches, so info")
            }
            None => evidence,
        }
    }

    /// Adds the response to an earlier update, and the rule that has called it ok.
    pub fn acknowledgement(self, update: &Exchange) -> Evidence {
        let rule = update.rule.as_ref().map(|rule| rule.description.as_str());
        self.item("update", escape(&update.received))
            .text("its rule", rule.unwrap_or_default())
    }

    /// Adds likely causes, each with a way to fix it.
    pub fn hints(self, hints: Vec<String>) -> Evidence {
        hints
            .iter()
            .fold(self, |evidence, hint| evidence.text(HINT, hint))
    }

    /// The items in two columns, wrapped to the width of the terminal.
    fn format(&self) -> String {
        let mut text = String::new();
        for Item { label, lines } in &self.items {
            let nothing = ["nothing".to_owned()];
            let lines = if lines.is_empty() { &nothing[..] } else { lines };
            for (index, line) in lines.iter().enumerate() {
                let label = if index == 0 { label.as_str() } else { "" };
                text += &wrapped(&format!("    {label:9} {line}"), TEXT_COLUMN);
            }
        }
        text
    }

    fn item(mut self, label: &str, lines: Vec<String>) -> Evidence {
        let label = label.to_owned();
        self.items.push(Item { label, lines });
        self
    }
}

/// Splits bytes into lines, with escapes for everything that a terminal would interpret or not
/// show. Stops after [`SHOWN_BYTES_MAX`].
fn escape(bytes: &[u8]) -> Vec<String> {
    let bytes = &*secret::mask_bytes(bytes);
    let shown = &bytes[..bytes.len().min(SHOWN_BYTES_MAX)];
    let mut text = String::new();
    for chunk in shown.utf8_chunks() {
        text.push_str(chunk.valid());
        for byte in chunk.invalid() {
            text.push_str(&format!("\\x{byte:02x}"));
        }
    }
    let mut lines: Vec<String> = text
        .split_terminator('\n')
        // An escaped byte takes four characters.
        .map(|line| visible(line, 4 * SHOWN_BYTES_MAX))
        .collect();
    if bytes.len() > SHOWN_BYTES_MAX {
        lines.push(format!("… and {} more bytes", bytes.len() - SHOWN_BYTES_MAX));
    }
    lines
}

/// Breaks a line for stdout, and ends it.
fn wrapped(line: &str, indent: usize) -> String {
    let width = crate::ui::text_width(std::io::stdout());
    // A secret that is broken across lines would no longer be recognised.
    wrap(redaction::apply(line).trim_end(), indent, width).join("\n") + "\n"
}

/// Formats a duration: `32 ms`, `1.2 s`.
pub fn format_duration(duration: Duration) -> String {
    match duration.as_millis() {
        millis @ 0..100 => format!("{millis} ms"),
        _ => format!("{:.1} s", duration.as_secs_f64()),
    }
}

/// Prints the results of the checks, and counts them.
#[derive(Default)]
pub struct Report {
    color: bool,
    is_silent: bool,
    first_hint: Option<String>,
    first_step: Option<&'static str>,
    /// Keys of the evidence that was shown already; see [`Report::is_first`].
    shown: BTreeSet<String>,
    passed: usize,
    failed: usize,
    warnings: usize,
}

impl Report {
    pub fn new(color: bool) -> Report {
        Report {
            color,
            ..Report::default()
        }
    }

    /// A report that prints nothing.
    pub fn silent() -> Report {
        Report {
            is_silent: true,
            ..Report::new(false)
        }
    }

    /// Forgets the checks so far.
    pub fn begin_again(&mut self) {
        *self = Report {
            is_silent: self.is_silent,
            ..Report::new(self.color)
        };
    }

    pub fn into_first_hint(self) -> Option<String> {
        self.first_hint
    }

    pub fn heading(&mut self, text: &str) {
        self.print(&format!("\n{}\n", visible(text, LINE_CHARS_MAX)));
    }

    pub fn pass(&mut self, line: &str) {
        self.passed += 1;
        self.print_line('✓', "32", line);
    }

    pub fn fail(&mut self, line: &str, evidence: &Evidence) {
        self.failed += 1;
        self.print_line('✕', "31", line);
        self.print_evidence(evidence);
    }

    /// Reports behaviour that only some correct systems have. It does not change the exit code.
    pub fn warn(&mut self, line: &str, evidence: &Evidence) {
        self.warnings += 1;
        self.print_line('!', "33", line);
        self.print_evidence(evidence);
    }

    /// Adds a hint to the check that failed last.
    pub fn hint(&mut self, hint: &str) {
        self.print_evidence(&Evidence::default().text(HINT, hint));
    }

    /// Prints information that is not the result of a check.
    pub fn note(&mut self, line: &str) {
        self.print_line('–', "2", line);
    }

    /// Prints lines that the user may paste, so they are not wrapped.
    pub fn listing(&mut self, lines: &[String]) {
        for line in lines {
            self.print(&format!("    {}\n", visible(line, LINE_CHARS_MAX)));
        }
    }

    /// Whether this is the first call with this key. Evidence is shown once, even if it explains
    /// several failures.
    pub fn is_first(&mut self, key: String) -> bool {
        self.shown.insert(key)
    }

    /// Ends the summary with a sentence about a remedy that many failed checks may have hidden.
    pub fn set_first_step(&mut self, sentence: &'static str) {
        self.first_step = Some(sentence);
    }

    /// Prints the summary. Returns whether all checks passed.
    pub fn finish(&mut self, system: &str) -> bool {
        let system = visible(system, 60);
        let total = self.passed + self.failed;
        let warnings = match self.warnings {
            0 => String::new(),
            warnings => format!("{} (!); ", counted(warnings, "warning")),
        };
        self.print(&match self.failed {
            0 => format!("\n{system}: {warnings}all {total} checks passed.\n"),
            failed => format!("\n{system}: {warnings}{failed} of {total} checks failed.\n"),
        });
        if let Some(sentence) = self.first_step {
            self.print(&format!("{sentence}\n"));
        }
        self.failed == 0
    }

    /// Prints evidence without the hints that were printed before.
    fn print_evidence(&mut self, evidence: &Evidence) {
        let mut evidence = evidence.clone();
        evidence.items.retain(|item| {
            if item.label != HINT {
                return true;
            }
            let hint = redaction::apply(&item.lines.join("\n")).into_owned();
            self.first_hint.get_or_insert_with(|| hint.clone());
            self.is_first(hint)
        });
        self.print(&evidence.format());
    }

    fn print(&self, text: &str) {
        if !self.is_silent {
            crate::process::stdout::print(&redaction::apply(text));
        }
    }

    fn print_line(&self, mark: char, style: &str, line: &str) {
        let mark = if self.color {
            format!("\u{1b}[{style}m{mark}\u{1b}[0m")
        } else {
            mark.to_string()
        };
        self.print(&wrapped(&format!("{mark} {}", visible(line, LINE_CHARS_MAX)), 2));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn received_data_is_escaped_and_shortened() {
        assert_eq!(
            escape(b"HTTP/1.1 200 OK\n\n\x1b[2J\xff\r\n"),
            ["HTTP/1.1 200 OK", "", "\\u{1b}[2J\\xff\\u{d}"]
        );
        let lines = escape(&[b'x'; SHOWN_BYTES_MAX + 7]);
        assert_eq!(lines[1], "… and 7 more bytes");
        // A character that is cut in half is shown as bytes.
        let half = [vec![b'x'; SHOWN_BYTES_MAX - 1], "é".into()].concat();
        assert!(escape(&half)[0].ends_with("x\\xc3"));
    }

    #[test]
    fn a_missing_rule_is_shown_only_if_rules_interpret_the_responses() {
        let exchange = Exchange {
            received: b"x".to_vec(),
            ..Exchange::default()
        };
        let labels = |evidence: Evidence| -> Vec<String> {
            evidence.items.into_iter().map(|item| item.label).collect()
        };
        let with_rules = Evidence::default().exchange(&exchange, true);
        assert_eq!(labels(with_rules), ["sent", "received", "rule"]);
        let without_rules = Evidence::default().exchange(&exchange, false);
        assert_eq!(labels(without_rules), ["sent", "received"]);
    }
}
