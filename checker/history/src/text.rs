//! Formatting for reports and messages: numbers, durations, lists, commands, and printable versions of
//! untrusted text.
//!
//! Text from a system under test may contain control characters and invisible characters. [`visible`] and
//! [`line()`] escape them. Callers must still escape the result for HTML or XML.
//!
//! Read next: [`mod@fault`] for descriptions of faults.

mod beside;
pub mod fault;

pub use beside::{array_elements, beside};
pub use fault::fault;

/// Whether a character is invisible, or changes how other characters are displayed. This includes the
/// noncharacters U+FFFE and U+FFFF, which XML forbids.
pub fn is_hidden(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{ad}' | '\u{61c}' | '\u{180e}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}' | '\u{fff9}'..='\u{fffb}' | '\u{fffe}'..='\u{ffff}' | '\u{e0000}'..='\u{e0fff}')
}

/// Whether XML forbids a character even as a character reference, so that it would make a document
/// unparsable.
pub fn is_forbidden(c: char) -> bool {
    matches!(c, '\0'..='\u{8}' | '\u{b}' | '\u{c}' | '\u{e}'..='\u{1f}' | '\u{fffe}' | '\u{ffff}')
}

/// Writes forbidden characters of an XML or HTML document as visible escapes, such as `\u{1}`.
pub fn permitted(document: String) -> String {
    if document.contains(is_forbidden) {
        document.chars().fold(String::new(), |mut safe, c| {
            if is_forbidden(c) {
                safe.extend(c.escape_unicode());
            } else {
                safe.push(c);
            }
            safe
        })
    } else {
        document
    }
}

/// Removes the colour codes and other escape sequences of a terminal from a log line, and replaces each tab with four
/// spaces, because tabs indent the stack traces of Java and Go. The result still needs [`visible`].
pub fn without_terminal_codes(line: &str) -> String {
    let mut parts = line.split('\u{1b}');
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        // The sequences of ECMA-48: control sequences, commands such as links, and the choice of a character set.
        let text = match part.as_bytes() {
            [b'[', ..] => {
                part[1..]
                    .split_once(|c| matches!(c, '@'..='~'))
                    .unwrap_or_default()
                    .1
            }
            [b']', ..] => part.split_once('\u{7}').unwrap_or_default().1,
            [b'\\', ..] => &part[1..],
            [b'(', b'B', ..] => &part[2..],
            _ => {
                plain.push('\u{1b}');
                part
            }
        };
        plain += text;
    }
    plain.replace('\t', "    ")
}

/// Makes untrusted text printable: on one line, with escapes for invisible characters, and truncated after
/// `chars_max` characters.
pub fn visible(text: &str, chars_max: usize) -> String {
    let mut shown = String::new();
    for (count, c) in text.chars().enumerate() {
        if count == chars_max {
            shown.push('…');
            break;
        }
        if is_hidden(c) {
            shown.extend(c.escape_unicode());
        } else {
            shown.push(c);
        }
    }
    shown
}

/// Longest line that [`line`] returns, without the ellipsis.
const LINE_CHARS_MAX: usize = 400;

/// Makes a sentence with untrusted parts printable, on one line of bounded length.
///
/// The function is idempotent, so a sentence is byte-identical in all documents.
pub fn line(text: &str) -> String {
    // Escapes are longer than the characters that they replace, so truncate again.
    visible(&visible(text, LINE_CHARS_MAX), LINE_CHARS_MAX)
}

/// Formats a number with thousands separators: `21,372`.
pub fn count<N: TryInto<u64>>(number: N) -> String {
    let digits = number.try_into().unwrap_or(u64::MAX).to_string();
    let mut shown = String::new();
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index) % 3 == 0 {
            shown.push(',');
        }
        shown.push(digit);
    }
    shown
}

/// Formats a number with its noun: `1 kill`, `9 partitions`.
pub fn counted(number: usize, singular: &str) -> String {
    match number {
        1 => format!("1 {singular}"),
        _ => format!("{} {singular}s", count(number)),
    }
}

/// Formats a size in binary units: `12 KiB`, `512 MiB`, `2.0 GiB`.
pub fn binary(bytes: usize) -> String {
    match bytes {
        0 => "0".to_owned(),
        1..1024 => format!("{bytes} B"),
        1024..0x10_0000 => format!("{} KiB", bytes >> 10),
        0x10_0000..0x4000_0000 => format!("{} MiB", bytes >> 20),
        _ => format!("{:.1} GiB", bytes as f64 / f64::from(1 << 30)),
    }
}

/// Formats the size of files in decimal units, rounded up: `3 kB`, `1.2 MB`, `2.0 GB`.
pub fn file_size(bytes: u64) -> String {
    match bytes {
        0..1_000_000 => format!("{} kB", bytes.div_ceil(1000)),
        1_000_000..1_000_000_000 => format!("{:.1} MB", bytes as f64 / 1e6),
        _ => format!("{:.1} GB", bytes as f64 / 1e9),
    }
}

/// Formats a frequency: `never`, `once`, `5 times`.
pub fn times(number: usize) -> String {
    match number {
        0 => "never".to_owned(),
        1 => "once".to_owned(),
        _ => format!("{} times", count(number)),
    }
}

/// Formats an ordinal number: `1st`, `2nd`, `3rd`, `11th`.
pub fn ordinal(number: usize) -> String {
    let suffix = match (number % 10, number % 100) {
        (_, 11..=13) => "th",
        (1, _) => "st",
        (2, _) => "nd",
        (3, _) => "rd",
        _ => "th",
    };
    format!("{}{suffix}", count(number))
}

/// Capitalizes the first letter: `No read` for `no read`.
pub fn capitalized(text: &str) -> String {
    let mut chars = text.chars();
    match chars.next() {
        Some(first) => first.to_uppercase().chain(chars).collect(),
        None => String::new(),
    }
}

/// Formats a command for a shell. Words with special characters are quoted.
pub fn command(words: &[String]) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "_@%+=:,./-".contains(c);
    let quoted = |word: &String| {
        if !word.is_empty() && word.chars().all(is_plain) {
            word.clone()
        } else {
            format!("'{}'", word.replace('\'', r"'\''"))
        }
    };
    words.iter().map(quoted).collect::<Vec<_>>().join(" ")
}

/// A later time counts from 1970, as the dates of a file do once they are read. No other clock has run for these 40 years.
pub const DATES_FROM_S: f64 = 1_262_304_000.0;

/// Formats a time on the clock of a history: `31.406 s`, or for a date its time of day in UTC, `03:04:05.100`.
pub fn clock(time_s: f64, decimals: usize) -> String {
    let text = format!("{time_s:.decimals$}");
    let (whole, fraction) = text.split_at(text.find('.').unwrap_or(text.len()));
    match whole.parse::<u64>() {
        Ok(s) if time_s >= DATES_FROM_S => {
            format!("{:02}:{:02}:{:02}{fraction}", s / 3600 % 24, s / 60 % 60, s % 60)
        }
        _ => text + " s",
    }
}

/// Formats a time as [`clock`] does, or as `130 ns` within the first millisecond.
pub fn moment(time_ns: u64) -> String {
    match time_ns {
        1..1_000_000 => stretch(time_ns),
        _ => clock(seconds(time_ns), 3),
    }
}

/// Formats a duration: `40 ns`, `1.2 µs`, `0.21 ms`, `386 ms`, `2.09 s`.
pub fn stretch(duration_ns: u64) -> String {
    match duration_ns {
        1..1_000 => format!("{duration_ns} ns"),
        1_000..10_000 => format!("{:.1} µs", duration_ns as f64 / 1e3),
        0 | 10_000..1_000_000 => format!("{:.2} ms", duration_ns as f64 / 1e6),
        1_000_000..1_000_000_000 => format!("{:.0} ms", duration_ns as f64 / 1e6),
        _ => format!("{:.2} s", duration_ns as f64 / 1e9),
    }
}

/// Formats the duration of a computation: `<1 ms`, `7 ms`, `1.32 s`.
pub fn took(seconds: f64) -> String {
    match seconds {
        short if short < 0.001 => "<1 ms".to_owned(),
        short if short < 1.0 => format!("{:.0} ms", short * 1e3),
        long => format!("{long:.2} s"),
    }
}

/// Converts nanoseconds to seconds.
pub fn seconds(time_ns: u64) -> f64 {
    time_ns as f64 / 1e9
}

/// Joins items of a sentence: `A, B and C`.
pub fn listed<T: AsRef<str>>(items: &[T], conjunction: &str) -> String {
    let items: Vec<&str> = items.iter().map(AsRef::as_ref).collect();
    match items.as_slice() {
        [] => String::new(),
        [item] => (*item).to_owned(),
        [items @ .., last] => format!("{} {conjunction} {last}", items.join(", ")),
    }
}

/// Like [`listed`], with at most `count_max` items: `A, B and 5 more`.
pub fn first_listed(items: impl IntoIterator<Item = String>, count_max: usize, conjunction: &str) -> String {
    let mut items = items.into_iter();
    let mut first = Vec::from_iter(items.by_ref().take(count_max));
    match items.count() {
        0 => {}
        more => first.push(format!("{} more", count(more))),
    }
    listed(&first, conjunction)
}

/// Joins names of nodes: `n1 n2 n3`.
pub fn names<T: AsRef<str>>(names: &[T]) -> String {
    names
        .iter()
        .map(|name| visible(name.as_ref(), 40))
        .collect::<Vec<_>>()
        .join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn terminal_codes_are_removed_even_if_they_are_cut_off() {
        let line = "\x1b[1;96mgot\tit\x1b(B\x1b[m \x1b]8;;url\x1b\\link\x1b]8;;\x07 \x1b? \x1b[3";
        assert_eq!(without_terminal_codes(line), "got    it link \x1b? ");
    }

    #[test]
    fn a_short_time_has_a_unit_that_shows_it() {
        assert_eq!([40, 1_200, 90_000].map(stretch), ["40 ns", "1.2 µs", "0.09 ms"]);
        assert_eq!([0, 130, 2_000_000].map(moment), ["0.000 s", "130 ns", "0.002 s"]);
        let dates = [
            (1_767_323_045.1, 3),
            (1_767_311_999.999_6, 3),
            (1_767_323_045.0, 0),
        ];
        assert_eq!(
            dates.map(|(s, decimals)| clock(s, decimals)),
            ["03:04:05.100", "00:00:00.000", "03:04:05"]
        );
    }

    #[test]
    fn numbers_have_thousands_separators() {
        assert_eq!(
            [0, 999, 1000, 21_372, 1_000_000].map(count::<u64>),
            ["0", "999", "1,000", "21,372", "1,000,000"]
        );
    }

    #[test]
    fn a_file_with_content_is_never_shown_as_empty() {
        assert_eq!(
            [0, 1, 3_000, 3_001, 1_240_000, 2_000_000_000].map(file_size),
            ["0 kB", "1 kB", "3 kB", "4 kB", "1.2 MB", "2.0 GB"]
        );
    }

    #[test]
    fn items_are_joined_with_commas_and_a_conjunction() {
        assert_eq!(listed::<&str>(&[], "and"), "");
        assert_eq!(listed(&["A"], "and"), "A");
        assert_eq!(listed(&["A", "B", "C"], "or"), "A, B or C");
    }

    #[test]
    fn ordinal_numbers_have_their_suffixes() {
        assert_eq!(
            [1, 2, 3, 4, 11, 13, 22, 1_003].map(ordinal),
            ["1st", "2nd", "3rd", "4th", "11th", "13th", "22nd", "1,003rd"]
        );
    }

    #[test]
    fn a_duration_is_never_shown_as_zero() {
        assert_eq!(
            [0.0, 0.0071, 0.9, 1.318].map(took),
            ["<1 ms", "7 ms", "900 ms", "1.32 s"]
        );
    }

    #[test]
    fn a_command_can_be_pasted_into_a_shell() {
        let words = ["test", "--store", "my runs", "--name", "it's", ""].map(str::to_owned);
        assert_eq!(command(&words), r"test --store 'my runs' --name 'it'\''s' ''");
    }

    #[test]
    fn invisible_characters_are_escaped() {
        assert_eq!(
            visible("a\u{1b}[31m\u{202e}b\n\0", 100),
            "a\\u{1b}[31m\\u{202e}b\\u{a}\\u{0}"
        );
        assert_eq!(visible("abcdef", 3), "abc…");
        assert_eq!(visible("\u{ffff}\u{e0041}", 9), "\\u{ffff}\\u{e0041}");
    }

    #[test]
    fn characters_that_xml_forbids_are_escaped() {
        assert_eq!(
            permitted("<a>\u{ffff}\t\u{1}\u{202e}</a>\r\n".to_owned()),
            "<a>\\u{ffff}\t\\u{1}\u{202e}</a>\r\n"
        );
    }

    #[test]
    fn line_is_idempotent() {
        let long = format!("\u{202e}{}", "x".repeat(500));
        assert_eq!(line(&line(&long)), line(&long));
    }
}
