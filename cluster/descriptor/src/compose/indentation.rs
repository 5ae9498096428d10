//! Accepts the indentation that Docker Compose accepts.
//!
//! YAML demands that all lines of a `[list]`, a `{mapping}` or a quoted string are indented further than their
//! key. Compose does not, and many files have a closing bracket below the key. Leading spaces mean nothing in
//! these places, so adding some changes neither a value nor a line number.

use saphyr_parser::{Parser, ScanError};

/// Maximum number of repairs. Each one parses the file again.
const REPAIRS_MAX: usize = 500;
/// Number of spaces that one repair adds to a line.
const PADDING: usize = 64;

/// Indents the lines in brackets and quotes that the parser would refuse. Other errors remain.
pub fn repair(mut text: String) -> String {
    for _ in 0..REPAIRS_MAX {
        let error = Parser::new_from_str(&text).find_map(Result::err);
        let Some(numbers) = error.and_then(|error| lines_to_indent(&text, &error)) else {
            break;
        };
        let mut indented = String::new();
        for (number, line) in (1..).zip(text.split_inclusive('\n')) {
            if numbers.contains(&number) {
                indented.push_str(&" ".repeat(PADDING));
            }
            indented.push_str(line);
        }
        text = indented;
    }
    text
}

/// The 1-based numbers of the lines that cause the error, if it is about indentation in brackets or quotes.
fn lines_to_indent(text: &str, error: &ScanError) -> Option<std::ops::RangeInclusive<usize>> {
    let line = error.marker().line();
    match error.info() {
        // Outside brackets, less indentation ends a block and causes neither error.
        "invalid indentation" | "invalid indentation in flow construct" => Some(line..=line),
        "invalid indentation in quoted scalar" => {
            let from_line = text.split_inclusive('\n').skip(line.checked_sub(1)?);
            let quoted = from_line.flat_map(str::chars).skip(error.marker().col());
            Some(line + 1..=line + line_breaks_in_string(quoted)?)
        }
        _ => None,
    }
}

/// The number of line breaks in the quoted string with which the text begins. `None` if the string has no end.
fn line_breaks_in_string(text: impl Iterator<Item = char>) -> Option<usize> {
    let mut text = text.peekable();
    let (quote, mut breaks) = (text.next()?, 0);
    loop {
        match text.next()? {
            '\n' => breaks += 1,
            '\\' if quote == '"' => drop(text.next_if(|escaped| *escaped != '\n')),
            '\'' if quote == '\'' && text.next_if_eq(&'\'').is_some() => {}
            other if other == quote => return Some(breaks),
            _ => {}
        }
    }
}
