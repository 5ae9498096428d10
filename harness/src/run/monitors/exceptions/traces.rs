//! Recognises stack traces in the lines of one stream, between which other threads may print.
//!
//! | format | exception | place in the code |
//! |---|---|---|
//! | Python | the line after the frames of `Traceback …` | the last `File "…", line N` |
//! | Python's rich | the line after the box with the title `Traceback …` | the last `file.py:N in f` |
//! | Java, Node.js, .NET | the line with a class before the first frame | the first `at …` |
//! | Go | the line before `goroutine N [running…]:` | the first `file.go:N` after `panic(` |
//! | Rust | `panicked at PLACE:` and the next line | in the same line |
//! | Ruby | `PLACE:in 'f': message (Class)` | in the same line |
//! | C, C++ | the line before the first frame | the first frame, `#0 …` or `program(f+0x1)[0x2]` |
//!
//! A frame of the program is preferred to a frame of the language's runtime.

use history::text::visible;
use std::collections::VecDeque;

/// A message can have several lines, and other threads can print between the lines of a trace.
pub const GAP_LINES_MAX: usize = 12;
const TEXT_CHARS_MAX: usize = 160;
const RUNTIME_FRAMES: [&str; 9] = [
    "at java.",
    "at jdk.",
    "at sun.",
    "at System.",
    "node:",
    "/src/runtime/",
    "/src/net/http/",
    "<frozen ",
    "libc.so",
];

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StackTrace {
    /// Such as `KeyError`, or `panic`.
    pub class: String,
    /// The class and the message.
    pub text: String,
    pub frame: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Format {
    Python,
    /// Within the box of the library rich, and after its end.
    Rich,
    AfterRich,
    At,
    Go,
    Rust,
    Native,
}

#[derive(Default)]
pub struct TraceReader {
    /// The latest lines that belong to no trace.
    earlier: VecDeque<String>,
    open: Option<(Format, StackTrace)>,
    /// The lines since the last line of the open trace.
    gap: usize,
    /// The text before the last `Traceback`. Some loggers repeat it on each line, with other digits.
    prefix: String,
}

/// What a line adds.
pub enum Event {
    Trace(StackTrace),
    /// The last trace was only the cause of the next one.
    Superseded,
}

impl TraceReader {
    /// `line` has spaces in place of tabs.
    pub fn read(&mut self, line: &str) -> Option<Event> {
        let line = self.without_prefix(line);
        let text = line.trim();
        if text.starts_with("During handling of the above exception")
            || text.starts_with("The above exception was the direct cause")
        {
            return Some(Event::Superseded);
        }
        if let Some(begun) = self.begin(line) {
            self.earlier.clear();
            self.gap = 0;
            // The members of an exception group belong to the group.
            let is_member = begun.0 == Format::Python && text.starts_with('|');
            let ended = self.end();
            self.open = (!is_member).then_some(begun);
            return ended.map(Event::Trace);
        }
        if let Some(trace) = ruby(text) {
            self.gap = 0;
            return Some(Event::Trace(trace));
        }
        let (is_part, is_last) = match &mut self.open {
            Some((format, trace)) => extend(format, trace, line),
            None => (false, false),
        };
        self.gap = if is_part { 0 } else { self.gap + 1 };
        if !is_part && !text.is_empty() {
            if self.earlier.len() == GAP_LINES_MAX {
                self.earlier.pop_front();
            }
            self.earlier.push_back(text.to_owned());
        }
        if is_last || self.gap > GAP_LINES_MAX {
            return self.end().map(Event::Trace);
        }
        None
    }

    fn without_prefix<'a>(&mut self, line: &'a str) -> &'a str {
        if let Some((prefix, _)) = line.split_once("Traceback (most recent call last):") {
            let is_of_logger = prefix.contains(char::is_alphanumeric) && !prefix.contains("Exception Group");
            self.prefix = if is_of_logger {
                prefix.to_owned()
            } else {
                String::new()
            };
            return line;
        }
        let is_alike =
            |(own, other): (u8, u8)| own == other || own.is_ascii_digit() && other.is_ascii_digit();
        let has_prefix = matches!(self.open, Some((Format::Python, _)))
            && line.bytes().zip(self.prefix.bytes()).all(is_alike);
        line.get(self.prefix.len()..)
            .filter(|_| has_prefix)
            .unwrap_or(line)
    }

    pub fn has_open_trace(&self) -> bool {
        self.open.is_some()
    }

    /// Whether the last line was part of a trace.
    pub fn is_in_trace(&self) -> bool {
        self.gap == 0
    }

    /// Whether the last line has completed a trace.
    pub fn is_at_end_of_trace(&self) -> bool {
        self.gap == 0 && self.open.is_none()
    }

    /// The trace whose end has not been seen, if it names its exception.
    pub fn end(&mut self) -> Option<StackTrace> {
        let (_, trace) = self.open.take_if(|(format, trace)| {
            ![Format::Python, Format::Rich, Format::AfterRich].contains(format)
                || !trace.class.is_empty()
                || self.gap > GAP_LINES_MAX
        })?;
        (!trace.class.is_empty() && !trace.frame.is_empty()).then(|| StackTrace {
            class: visible(&trace.class, TEXT_CHARS_MAX),
            text: visible(&trace.text, TEXT_CHARS_MAX),
            frame: visible(&short_frame(&trace.frame), TEXT_CHARS_MAX),
        })
    }

    fn begin(&self, line: &str) -> Option<(Format, StackTrace)> {
        let text = line.trim();
        let trace = |class: &str, text: &str, frame: &str| StackTrace {
            class: class.to_owned(),
            text: text.to_owned(),
            frame: frame.to_owned(),
        };
        let mut earlier = self.earlier.iter().rev().map(String::as_str);
        if text.contains("Traceback (most recent call last):") {
            Some((Format::Python, StackTrace::default()))
        } else if text.contains("─ Traceback (most recent call last) ─") {
            Some((Format::Rich, StackTrace::default()))
        } else if let Some((_, rest)) = text
            .split_once("' panicked at ")
            .or(text.split_once(") panicked at "))
        {
            // Before Rust 1.73, the message preceded the place.
            Some(match rest.strip_suffix(':') {
                Some(place) => (Format::Rust, trace("panic", "", place)),
                None => {
                    let (message, place) = rest.rsplit_once(", ")?;
                    (Format::Rust, trace("panic", &format!("panic: {message}"), place))
                }
            })
        } else if text.ends_with("]:") && (text.contains("[running]") || text.contains("[running, ")) {
            let (before, _) = text.rsplit_once("goroutine ")?;
            let mut lines = [before.trim()]
                .into_iter()
                .chain(earlier)
                .filter(|it| !it.is_empty());
            let message = lines
                .clone()
                .take(3)
                .find(|it| it.contains("panic"))
                .or(lines.next());
            let message = message.map_or("panic", |it| &it[it.find("panic").unwrap_or(0)..]);
            Some((Format::Go, trace("panic", message, "")))
        } else if is_at_frame(line) {
            let (class, message) = earlier.clone().find_map(exception_in).or_else(|| {
                // A class with any name, such as `app.NotLeader: n2`, directly precedes its frames.
                let last = earlier.next().filter(|_| self.open.is_none() || self.gap > 0)?;
                let class = class_at_start(last).filter(|it| it.contains('.') || self.open.is_none())?;
                Some((class, last))
            })?;
            Some((Format::At, trace(class, message, text)))
        } else if is_native_frame(text) && !matches!(self.open, Some((Format::Native, _)) if self.gap == 0) {
            Some((Format::Native, trace("stack trace", earlier.next()?, text)))
        } else {
            None
        }
    }
}

/// Adds a line to an open trace. Returns whether the line is part of the trace, and whether it is the last part.
fn extend(format: &mut Format, trace: &mut StackTrace, line: &str) -> (bool, bool) {
    let text = line.trim();
    let mut add_frame = |frame: &str, is_outermost_first: bool| {
        let is_better = if is_outermost_first {
            is_runtime(&trace.frame) || !is_runtime(frame)
        } else {
            is_runtime(&trace.frame) && !is_runtime(frame)
        };
        if trace.frame.is_empty() || is_better {
            frame.clone_into(&mut trace.frame);
        }
        (true, false)
    };
    match format {
        Format::Python => {
            let in_group = text.strip_prefix("| ").unwrap_or(line);
            if in_group.trim_start().starts_with("File \"") {
                add_frame(in_group.trim_start(), true)
            } else if let Some(class) = class_at_start(in_group).filter(|_| !trace.frame.is_empty()) {
                (trace.class, trace.text) = (class.to_owned(), in_group.to_owned());
                (true, true)
            } else {
                (in_group.starts_with(' '), false)
            }
        }
        Format::Rich if text.starts_with(['╰', '└']) => {
            *format = Format::AfterRich;
            (true, false)
        }
        Format::Rich => match text.strip_prefix("│ ").map(|it| it.trim_end_matches([' ', '│'])) {
            Some(inner) if is_rich_frame(inner) => add_frame(inner.trim_end_matches(" in"), true),
            inner => (inner.is_some(), false),
        },
        Format::AfterRich => match class_at_start(text) {
            Some(class) => {
                (trace.class, trace.text) = (class.to_owned(), text.to_owned());
                (true, true)
            }
            None => (false, false),
        },
        Format::At if is_at_frame(line) => add_frame(text, false),
        Format::At => {
            let is_part = ["Caused by: ", "Suppressed: ", "... ", "[cause]: "];
            (is_part.iter().any(|start| text.starts_with(start)), false)
        }
        Format::Go if text.starts_with("panic(") => {
            trace.frame.clear();
            (true, false)
        }
        Format::Go if line.starts_with(' ') && text.contains(".go:") => {
            add_frame(text.split(" +0x").next().unwrap_or(text), false)
        }
        Format::Go => (text.ends_with(')') || text.starts_with("created by "), false),
        Format::Rust => {
            let is_message = trace.text.is_empty();
            if is_message {
                trace.text = format!("panic: {text}");
            }
            (is_message, true)
        }
        Format::Native if is_native_frame(text) => add_frame(text, false),
        Format::Native => (text.starts_with('#') || text.contains("# "), false),
    }
}

fn is_runtime(frame: &str) -> bool {
    RUNTIME_FRAMES.iter().any(|it| frame.contains(it))
        || frame.contains("/lib/python") && !frame.contains("-packages/")
}

/// `at a.B.f(B.java:3)`, `at f (/a.js:3:9)` or `at /a.js:3:9`, but no frame of a Rust backtrace.
fn is_at_frame(line: &str) -> bool {
    let Some(frame) = line.trim().strip_prefix("at ").filter(|_| line.starts_with(' ')) else {
        return false;
    };
    let frame = frame.trim_end_matches(" {");
    let has_line_number = frame
        .rsplit_once(':')
        .is_some_and(|(file, number)| file.contains(['.', '/']) && number.parse::<u32>().is_ok());
    (frame.contains('(') && frame.contains(')') || has_line_number) && !frame.contains(".rs:")
}

/// `/app/node.py:144 in handle`. A narrow box wraps the line, even within the path. Lines of code are indented or marked.
fn is_rich_frame(text: &str) -> bool {
    let place = text.split(' ').next().unwrap_or_default();
    let rest = &text[place.len()..];
    let has_line_number = place
        .rsplit_once(':')
        .is_some_and(|(_, it)| it.parse::<u32>().is_ok());
    has_line_number && (rest.is_empty() || rest.starts_with(" in"))
}

fn is_native_frame(text: &str) -> bool {
    text.starts_with("#0 ") && text.contains(" 0x")
        || text.starts_with("0# ")
        || text.ends_with(']') && (text.contains(")[0x") || text.contains(") [0x"))
}

/// The class that a line such as `socket.timeout: timed out` or `KeyError` begins with.
fn class_at_start(line: &str) -> Option<&str> {
    let class = line
        .split_once(": ")
        .map_or(line.trim_end_matches(':'), |(class, _)| class);
    let is_name = class
        .chars()
        .all(|it| it.is_alphanumeric() || "._$<>".contains(it))
        && class.starts_with(|it: char| it.is_alphabetic() || it == '_')
        && class.contains(char::is_lowercase);
    (is_name && class.contains(|it: char| it.is_uppercase() || it == '.')).then_some(class)
}

/// The first word of a line that names a class of exceptions, and the line from that word on.
fn exception_in(line: &str) -> Option<(&str, &str)> {
    let mut start = 0;
    for word in line.split(' ') {
        let rest = &line[start..];
        start += word.len() + 1;
        let class = word.trim_end_matches(':');
        let has_suffix = ["Exception", "Error", "Throwable"]
            .iter()
            .any(|it| class.ends_with(it));
        let is_complete = word.ends_with(':') || rest == word || rest[word.len()..].starts_with(" [");
        if has_suffix && is_complete && class_at_start(class).is_some() {
            return Some((class, rest));
        }
    }
    None
}

fn ruby(text: &str) -> Option<StackTrace> {
    let (rest, class) = text.strip_suffix(')')?.rsplit_once(" (")?;
    let (place, rest) = rest.split_once(":in ")?;
    let (_, message) = rest.split_once("': ").filter(|_| place.contains(".rb:"))?;
    Some(StackTrace {
        class: visible(class, TEXT_CHARS_MAX),
        text: visible(&format!("{class}: {message}"), TEXT_CHARS_MAX),
        frame: visible(&short_frame(place), TEXT_CHARS_MAX),
    })
}

/// Removes directories and addresses, which differ between nodes, and the words around the place.
fn short_frame(frame: &str) -> String {
    let frame = frame.strip_prefix("at ").unwrap_or(frame).trim_end_matches(" {");
    let frame = match frame
        .strip_prefix("File \"")
        .and_then(|it| it.split_once("\", line "))
    {
        Some((file, rest)) => format!("{file}:{}", rest.replacen(',', "", 1)),
        None => frame.split("[0x").next().unwrap_or(frame).to_owned(),
    };
    let words = frame.split_whitespace().filter(|word| !word.starts_with("0x"));
    let words = words.map(|word| match word.rsplit_once('/') {
        Some((directory, file)) if directory.starts_with('(') => format!("({file}"),
        Some((_, file)) => file.to_owned(),
        None => word.to_owned(),
    });
    Vec::from_iter(words).join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn traces(output: &str) -> Vec<String> {
        let (mut reader, mut found) = (TraceReader::default(), Vec::new());
        for line in output.replace('\t', "    ").lines() {
            match reader.read(line) {
                Some(Event::Trace(trace)) => found.push(trace),
                Some(Event::Superseded) => drop(found.pop()),
                None => {}
            }
        }
        found.extend(reader.end());
        Vec::from_iter(found.iter().map(|it| format!("{} @ {}", it.text, it.frame)))
    }

    #[test]
    fn each_trace_counts_once_with_its_exception_and_the_innermost_frame_of_the_program() {
        for case in include_str!("traces.txt").split("\n\n\n") {
            let (expected, output) = case.split_once('\n').unwrap();
            let expected = Vec::from_iter(expected.strip_prefix("=> "));
            assert_eq!(traces(output), expected, "{output}");
            let twice = traces(&format!("{output}\nsent 1\n{output}"));
            assert_eq!(twice, expected.repeat(2), "{output}");
        }
    }
}
