//! Breaks lines between words, so that they fit a terminal.

use super::{command, line};
use unicode_width::UnicodeWidthChar;

/// Units that stay on the line of their number.
const UNITS: [&str; 5] = ["s", "ms", "µs", "ns", "%"];
/// A parenthesis up to this width stays on one line.
const PARENTHESIS_COLUMNS_MAX: usize = 24;

/// The width of printable text in a terminal. Colour sequences take no space.
pub fn columns(text: &str) -> usize {
    let plain = history::text::without_terminal_codes(text);
    plain.chars().map(|c| c.width().unwrap_or(0)).sum()
}

/// Breaks a line at spaces into lines of at most `width` columns, and indents the continuation by `indent`.
///
/// A long list without spaces is broken after its commas. Any other word stays whole, so that a path can be
/// copied: it gets less indentation, or exceeds the width. Text in braces, such as a rule for a descriptor, stays
/// on one line if it fits.
pub fn wrap(line: &str, indent: usize, width: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    let mut used = 0;
    for piece in pieces(line, width.saturating_sub(indent)) {
        let needed = columns(piece.trim_end());
        // A break after the label only helps a word that then fits.
        let helps = used > indent || needed <= width;
        if let Some(last) = lines.last_mut().filter(|last| !last.trim().is_empty())
            && used + needed > width
            && helps
        {
            last.truncate(last.trim_end().len());
            used = width.checked_sub(needed).map_or(indent, |room| room.min(indent));
            lines.push(" ".repeat(used));
        }
        used += columns(piece);
        lines.last_mut().into_iter().for_each(|last| last.push_str(piece));
    }
    lines
}

/// The parts of a line that are not broken, each with the spaces after it.
fn pieces(line: &str, room: usize) -> Vec<&str> {
    let mut pieces = Vec::new();
    let mut start = 0;
    for end in line.match_indices(' ').map(|(at, _)| at + 1).chain([line.len()]) {
        let (piece, rest) = (&line[start..end], &line[end..]);
        let next = rest.split([' ', ',', '.', ';', ':', ')']).next().unwrap_or("");
        let is_number = piece.trim_end().ends_with(|c: char| c.is_ascii_digit());
        let in_parenthesis = piece.contains('(')
            && !piece.contains(')')
            && rest
                .split_once(')')
                .is_some_and(|(inner, _)| columns(piece) + columns(inner) < PARENTHESIS_COLUMNS_MAX);
        let braced = piece.contains('{').then(|| braced(&line[start..]));
        let in_braces = braced.is_some_and(|it| it.len() > piece.len() && columns(it) <= room);
        if rest.starts_with(' ') || in_parenthesis || in_braces || (is_number && UNITS.contains(&next)) {
            continue;
        }
        if columns(piece.trim_end()) > room {
            pieces.extend(piece.split_inclusive(','));
        } else {
            pieces.push(piece);
        }
        start = end;
    }
    pieces.retain(|piece| !piece.is_empty());
    pieces
}

/// The beginning of a text, up to its first space outside braces.
fn braced(text: &str) -> &str {
    let mut depth = 0;
    let end = text.find(|c: char| {
        depth += i32::from(c == '{') - i32::from(c == '}');
        c == ' ' && depth <= 0
    });
    &text[..end.unwrap_or(text.len())]
}

/// Writes a shell command after `start`, continued with backslashes so that it can be pasted. A flag stays on
/// the line of its value.
pub fn wrap_command(start: &str, words: &[String], indent: usize, width: usize) -> Vec<String> {
    let mut lines = vec![start.to_owned()];
    for option in words.chunk_by(|word, next| word.starts_with('-') && !next.starts_with('-')) {
        let option = line(&command(option));
        let last = lines.len() - 1;
        if columns(&lines[last]) + columns(&option) + " ".len() + " \\".len() <= width {
            lines[last] += &format!(" {option}");
        } else {
            lines[last] += " \\";
            let room = width.saturating_sub(columns(&option) + " \\".len());
            lines.push(format!("{}{option}", " ".repeat(indent.min(room))));
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_break_between_words() {
        assert_eq!(wrap(" a  one two three", 4, 11), [" a  one two", "    three"]);
        assert_eq!(wrap("", 4, 11), [""]);
        assert_eq!(wrap("it took 12 ms.", 0, 11), ["it took", "12 ms."]);
        assert_eq!(wrap("to n1 (never n3)", 0, 13), ["to n1", "(never n3)"]);
        assert_eq!(wrap("日本語 日本語", 0, 12), ["日本語", "日本語"]);
        let coloured = "\x1b[1;31mone\x1b[0m two";
        assert_eq!(wrap(coloured, 0, 7), [coloured]);
    }

    #[test]
    fn a_long_word_stays_whole_unless_it_is_a_list() {
        assert_eq!(wrap("in  /a/b/c/d", 4, 10), ["in", "  /a/b/c/d"]);
        assert_eq!(wrap("in  /a/b/c/d/e/f", 4, 10), ["in  /a/b/c/d/e/f"]);
        assert_eq!(wrap("r [10,20,30,40]", 2, 10), ["r [10,20,", "  30,40]"]);
    }

    #[test]
    fn text_in_braces_stays_on_one_line_if_it_fits() {
        let rule = "{ a = 1, b = { c = 2 } }";
        assert_eq!(wrap(&format!("add {rule} to it"), 0, 25), ["add", rule, "to it"]);
        assert_eq!(wrap("{ a = 1, b = 2 }", 0, 9), ["{ a = 1,", "b = 2 }"]);
        assert_eq!(wrap("a { b c", 0, 4), ["a {", "b c"]);
    }

    #[test]
    fn a_command_is_continued_between_its_options() {
        let words = ["test", "--seed", "7", "--set", "a=b c", "-v"].map(str::to_owned);
        assert_eq!(
            wrap_command("harness", &words, 2, 24),
            ["harness test --seed 7 \\", "  --set 'a=b c' -v"]
        );
    }
}
