//! Parses single lines that Jepsen printed, after removing what terminals and log collectors have
//! added.

use crate::syntax::edn::extent::Extent;
use serde_json::Value as Json;
use std::borrow::Cow;

const TYPES: [&[u8]; 4] = [b":invoke", b":ok", b":fail", b":info"];
const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// Removes ANSI colour codes, except inside strings.
pub fn strip_colours(line: &[u8]) -> Cow<'_, [u8]> {
    if memchr::memchr(0x1b, line).is_none() {
        return Cow::Borrowed(line);
    }
    let (mut plain, mut at, mut in_string) = (Vec::with_capacity(line.len()), 0, false);
    while let Some(byte) = line.get(at) {
        if *byte == 0x1b && line.get(at + 1) == Some(&b'[') && !in_string {
            let end = line[at + 2..]
                .iter()
                .position(|byte| (0x40..=0x7e).contains(byte));
            at = end.map_or(line.len(), |length| at + 3 + length);
            continue;
        }
        in_string ^= *byte == b'"' && (!in_string || !is_escaped(&plain));
        plain.push(*byte);
        at += 1;
    }
    Cow::Owned(plain)
}

/// Whether the next character of a string is escaped, given the preceding characters.
fn is_escaped(before: &[u8]) -> bool {
    before.iter().rev().take_while(|byte| **byte == b'\\').count() % 2 == 1
}

/// Removes the container's name that `docker compose logs` writes before a line: `control-1  | `.
pub fn strip_container(line: &[u8]) -> &[u8] {
    let name_length = line
        .iter()
        .position(|byte| !byte.is_ascii_alphanumeric() && !b"-_.".contains(byte));
    let Some(name_length) = name_length.filter(|length| *length > 0) else {
        return line;
    };
    line[name_length..]
        .trim_ascii_start()
        .strip_prefix(b"| ")
        .unwrap_or(line)
}

/// Whether a text begins like `3  :invoke` or `:nemesis  :info`, even if the type is unknown.
pub fn is_event(text: &[u8]) -> bool {
    let mut words = words(text);
    let has_process = words.next().is_some_and(|(_, word)| is_process(word));
    has_process && words.next().is_some_and(|(_, word)| word.starts_with(b":"))
}

/// Finds the event in the message of a logger, which may begin with other words.
pub fn find_event(message: &[u8]) -> Option<&[u8]> {
    let mut process_at = None;
    for (at, word) in words(message) {
        if let Some(process_at) = process_at
            && TYPES.contains(&word)
        {
            return Some(&message[process_at..]);
        }
        process_at = is_process(word).then_some(at);
    }
    None
}

/// Finds the event in a line of a JSON log, which Jepsen writes with `--logging-json`.
pub fn event_in_json(line: &[u8]) -> Option<Vec<u8>> {
    let Ok(Json::Object(fields)) = serde_json::from_slice(line) else {
        return None;
    };
    let message = fields.get("message")?.as_str()?;
    find_event(message.as_bytes()).map(<[u8]>::to_vec)
}

fn is_process(word: &[u8]) -> bool {
    match word {
        [b':', name @ ..] => !name.is_empty() && !TYPES.contains(&word),
        _ => word.iter().all(u8::is_ascii_digit),
    }
}

/// The words between white space, each with its offset.
fn words(text: &[u8]) -> impl Iterator<Item = (usize, &[u8])> {
    let words = text.split(u8::is_ascii_whitespace).scan(0, |next, word| {
        let at = *next;
        *next += word.len() + 1;
        Some((at, word))
    });
    words.filter(|(_, word)| !word.is_empty())
}

/// Splits an event into process, type, function, value and error: at its tabs, or at the spaces that replace
/// the tabs in a pasted copy. Trailing fields may be missing.
pub fn fields(text: &str) -> [Option<&str>; 5] {
    let mut rest = text.trim_start();
    if rest.matches([' ', '\t']).next() == Some("\t") {
        let mut fields = rest.splitn(5, '\t');
        return std::array::from_fn(|_| fields.next());
    }
    let mut word = || {
        let (word, after) = rest.split_once(char::is_whitespace).unwrap_or((rest, ""));
        rest = after.trim_start();
        word
    };
    let (process, kind, f) = (word(), word(), word());
    // A value may contain spaces, so find the end of its EDN form.
    let length = match Extent::find(rest.as_bytes(), true) {
        Ok(Some(extent)) if !extent.is_discarded => extent.length,
        _ => rest.len(),
    };
    let (value, error) = rest.split_at(length);
    [process, kind, f, value.trim(), error.trim()].map(|field| (!field.is_empty()).then_some(field))
}

/// Converts the times of day in a log to times since the first event. All fields are in milliseconds since
/// the last midnight before the first event.
#[derive(Debug, Default)]
pub struct Clock {
    first_ms: Option<u64>,
    now_ms: u64,
}

impl Clock {
    /// Nanoseconds since the first event with a timestamp; `None` if the text before the logger name has no
    /// timestamp.
    pub fn time_ns(&mut self, before_logger: &[u8]) -> Option<u64> {
        let time_ms = parse_time_of_day(before_logger)?;
        let mut now_ms = self.now_ms / DAY_MS * DAY_MS + time_ms;
        // Lines of several threads may be slightly out of order. Only a jump back by more than half a day
        // means that midnight has passed.
        if now_ms + DAY_MS / 2 < self.now_ms {
            now_ms += DAY_MS;
        }
        self.now_ms = now_ms.max(self.now_ms);
        let first_ms = *self.first_ms.get_or_insert(self.now_ms);
        Some((self.now_ms - first_ms) * 1_000_000)
    }
}

/// Finds a time such as `03:04:05,678`, and returns it in milliseconds.
fn parse_time_of_day(text: &[u8]) -> Option<u64> {
    text.windows(12).find_map(|window| {
        let number = |at: usize, digits: usize| {
            window[at..at + digits].iter().try_fold(0, |number, byte| {
                byte.is_ascii_digit()
                    .then(|| number * 10 + u64::from(byte - b'0'))
            })
        };
        if window[2] != b':' || window[5] != b':' || !matches!(window[8], b',' | b'.') {
            return None;
        }
        let (hours, minutes) = (number(0, 2)?, number(3, 2)?);
        let (seconds, millis) = (number(6, 2)?, number(9, 3)?);
        (hours < 24 && minutes < 60).then_some(((hours * 60 + minutes) * 60 + seconds) * 1000 + millis)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn colours_are_removed_except_inside_strings() {
        let coloured = b"\x1b[32mINFO\x1b[0m 0 :ok :read \"a\\\"\x1b[31mb\" \x1b[K";
        assert_eq!(&*strip_colours(coloured), b"INFO 0 :ok :read \"a\\\"\x1b[31mb\" ");
    }

    #[test]
    fn the_name_of_a_container_is_removed() {
        assert_eq!(strip_container(b"control-1  | 0 :ok"), b"0 :ok");
        for plain in [&b"0 :ok :f \"a | b\""[..], b"| 0", b"3\t:ok\t:read\tnil"] {
            assert_eq!(strip_container(plain), plain);
        }
    }

    #[test]
    fn events_are_found_in_messages_of_a_logger() {
        let found = |message: &'static str| {
            find_event(message.as_bytes()).map(|event| std::str::from_utf8(event).unwrap())
        };
        assert_eq!(
            found(": [ 135 ] 2\t:invoke\t:read\tnil"),
            Some("2\t:invoke\t:read\tnil")
        );
        assert_eq!(
            found(" - :nemesis :info :start nil"),
            Some(":nemesis :info :start nil")
        );
        assert_eq!(found(" - Worker 3 starting"), None);
        assert_eq!(found(": {:type :info}"), None);
    }

    #[test]
    fn times_continue_after_midnight_and_never_go_back() {
        let mut clock = Clock::default();
        let times = [
            "INFO [2026-01-01 23:59:59,999] x - ",
            "00:00:01.000",
            "00:00:00.500",
            "12:00:00",
            "x",
        ];
        let times: Vec<Option<u64>> = times.iter().map(|text| clock.time_ns(text.as_bytes())).collect();
        assert_eq!(
            times,
            [Some(0), Some(1_001_000_000), Some(1_001_000_000), None, None]
        );
    }
}
