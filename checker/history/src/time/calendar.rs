//! Parses dates and times of day as loggers, spreadsheets and people write them.
//!
//! `jiff` parses ISO 8601. It has no parser for a text of unknown layout, and this module must also tell an
//! ambiguous date from an invalid one.

use jiff::civil::{Date, DateTime, Time};
use jiff::{Timestamp, tz::TimeZone};

const SECOND_NS: i128 = 1_000_000_000;
pub const DAY_NS: u64 = 24 * 3600 * SECOND_NS as u64;
/// No date is longer.
const TEXT_BYTES_MAX: usize = 100;
const MONTHS: &str = "january february march april may june july august september october november december";
const WEEKDAYS: &str = "monday tuesday wednesday thursday friday saturday sunday";

/// The order of the day and the month in a date such as 01/02/2026.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DateOrder {
    DayFirst,
    MonthFirst,
}

impl DateOrder {
    /// Parses the name in `--map time=dmy`.
    pub fn from_name(name: &str) -> Option<DateOrder> {
        match name {
            "dmy" => Some(DateOrder::DayFirst),
            "mdy" => Some(DateOrder::MonthFirst),
            _ => None,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Moment {
    /// Nanoseconds since 1970, and whether the date has a time zone.
    Date(u64, bool),
    /// Nanoseconds since midnight, and whether the time has a time zone.
    TimeOfDay(u64, bool),
    /// A date that needs a [`DateOrder`].
    Ambiguous,
}

pub fn parse_iso(text: &str) -> Option<Moment> {
    match text.parse::<Timestamp>() {
        Ok(timestamp) => Some(Moment::Date(timestamp.as_nanosecond().try_into().ok()?, true)),
        Err(_) => since_1970(text.parse().ok()?, None),
    }
}

/// `None` if the text is neither a date nor a time of day.
pub fn parse(text: &str, order: Option<DateOrder>) -> Option<Moment> {
    if let Some(moment) = parse_iso(text) {
        return Some(moment);
    }
    if text.len() > TEXT_BYTES_MAX {
        return None;
    }
    let text = text.to_lowercase();
    let (before, clock, after) = split_at_clock(&text)?;
    let suffix = Suffix::parse(after)?;
    let time = time(clock, suffix.is_afternoon)?;
    let date_text = format!("{} {}", before.trim_end_matches('t'), suffix.date);
    let is_separator = |c: char| !c.is_alphanumeric() || "年月日".contains(c);
    let parts = date_text.split(is_separator);
    let parts = Vec::from_iter(parts.filter(|part| !part.is_empty() && position(WEEKDAYS, part).is_none()));
    if parts.is_empty() {
        // A weekday or a sign would change the order of the times.
        if date_text.contains(|c: char| c.is_alphabetic() || c == '-') {
            return None;
        }
        let local_ns = time.duration_since(Time::midnight()).as_nanos();
        let utc_ns = local_ns - i128::from(suffix.offset_s.unwrap_or(0)) * SECOND_NS;
        let time_ns = utc_ns.rem_euclid(DAY_NS.into()) as u64;
        return Some(Moment::TimeOfDay(time_ns, suffix.offset_s.is_some()));
    }
    // No country writes the month first with points between the numbers.
    let has_points = date_text.matches('.').count() >= 2;
    match date(&parts, order, has_points)? {
        Some(date) => since_1970(date.to_datetime(time), suffix.offset_s),
        None => Some(Moment::Ambiguous),
    }
}

fn since_1970(local: DateTime, offset_s: Option<i32>) -> Option<Moment> {
    let local_ns = TimeZone::UTC.to_timestamp(local).ok()?.as_nanosecond();
    let time_ns = local_ns - i128::from(offset_s.unwrap_or(0)) * SECOND_NS;
    Some(Moment::Date(time_ns.try_into().ok()?, offset_s.is_some()))
}

/// The text before the hour, the digits from the hour to the fraction of the second, and the text after them.
fn split_at_clock(text: &str) -> Option<(&str, &str, &str)> {
    let start = text.match_indices(':').find_map(|(colon, _)| {
        let start = text[..colon].trim_end_matches(|c: char| c.is_ascii_digit()).len();
        // A web server's log has a colon after the year.
        (1..=2).contains(&(colon - start)).then_some(start)
    })?;
    let rest = &text[start..];
    let after = rest.trim_start_matches(|c: char| c.is_ascii_digit() || ":.,".contains(c));
    let clock = rest[..rest.len() - after.len()].trim_end_matches(',');
    Some((&text[..start], clock, after))
}

fn time(clock: &str, is_afternoon: Option<bool>) -> Option<Time> {
    let mut parts = clock.splitn(3, ':');
    let hour: i8 = parts.next()?.parse().ok()?;
    let minute: i8 = parts.next()?.parse().ok()?;
    let seconds = parts.next().unwrap_or("0");
    let (second, fraction) = match seconds.split_once(':') {
        Some((second, milliseconds)) => (second, Some(milliseconds).filter(|it| it.len() == 3)?),
        None => seconds.split_once(['.', ',']).unwrap_or((seconds, "")),
    };
    let nanosecond = format!("{fraction:0<9.9}").parse().ok()?;
    let hour = match is_afternoon {
        None => hour,
        Some(_) if !(1..=12).contains(&hour) => return None,
        Some(is_afternoon) => hour % 12 + 12 * i8::from(is_afternoon),
    };
    Time::new(hour, minute, second.parse().ok()?, nanosecond).ok()
}

/// The words after the clock.
#[derive(Default)]
struct Suffix {
    is_afternoon: Option<bool>,
    offset_s: Option<i32>,
    /// The remaining words, such as the year of `ctime`.
    date: String,
}

impl Suffix {
    fn parse(text: &str) -> Option<Suffix> {
        let mut suffix = Suffix::default();
        for word in text.split_whitespace() {
            let offset = word.trim_start_matches("utc").trim_start_matches("gmt");
            match word {
                "am" | "a.m." | "pm" | "p.m." => suffix.is_afternoon = Some(word.starts_with('p')),
                // Go adds the name of the zone and its monotonic clock.
                _ if suffix.offset_s.is_some() && word.starts_with(char::is_alphabetic) => {}
                "z" | "utc" | "gmt" => suffix.offset_s = Some(0),
                _ if offset.starts_with(['+', '-']) => suffix.offset_s = Some(offset_s(offset)?),
                _ => suffix.date += &format!(" {word}"),
            }
        }
        Some(suffix)
    }
}

/// Converts `+02:00`, `-0530` or `+8`.
fn offset_s(text: &str) -> Option<i32> {
    let digits = text[1..].replace(':', "");
    let number = i32::from(digits.parse::<u16>().ok()?);
    let minutes = match digits.len() {
        1 | 2 => number * 60,
        3 | 4 => number / 100 * 60 + number % 100,
        _ => return None,
    };
    Some(if text.starts_with('-') { -60 } else { 60 } * minutes)
}

/// The position of the name that a word abbreviates.
fn position(names: &str, word: &str) -> Option<usize> {
    let mut names = names.split(' ');
    names.position(|name| word.len() >= 3 && name.starts_with(word))
}

/// `None` if the parts are no date, and `Some(None)` if they could be several.
fn date(parts: &[&str], order: Option<DateOrder>, has_points: bool) -> Option<Option<Date>> {
    let number = |part: &str| part.parse::<i16>().ok();
    let new = |year: i16, month: i16, day: i16| {
        let year = if year < 100 { 2000 + year } else { year };
        Date::new(year, month.try_into().ok()?, day.try_into().ok()?).ok()
    };
    let month = |part: &str| Some(position(MONTHS, part)? as i16 + 1);
    let &[first, second, third] = parts else {
        return None;
    };
    if first.len() == 4 && number(first).is_some() {
        return new(number(first)?, number(second).or(month(second))?, number(third)?).map(Some);
    }
    let year = number(third).filter(|_| matches!(third.len(), 2 | 4))?;
    if let Some(month) = month(first) {
        return new(year, month, number(second)?).map(Some);
    }
    if let Some(month) = month(second) {
        return new(year, month, number(first)?).map(Some);
    }
    let day_first = new(year, number(second)?, number(first)?);
    let month_first = new(year, number(first)?, number(second)?);
    match (order, day_first, month_first) {
        (Some(DateOrder::DayFirst), date, _) | (Some(DateOrder::MonthFirst), _, date) => date.map(Some),
        (None, None, None) => None,
        // The year could also be the first number.
        _ if third.len() == 2 => Some(None),
        (None, Some(date), _) if has_points => Some(Some(date)),
        (None, Some(one), Some(other)) if one != other => Some(None),
        (None, one, other) => Some(one.or(other)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn common_dates_equal_their_iso_form() {
        for (iso, texts) in [
            (
                "2026-01-03T22:00:01",
                &[
                    "2026/1/3 22:00:01",
                    "2026-1-3T22:00:01",
                    "2026.01.03 22:00:01",
                    "2026年1月3日 22:00:01",
                    "3.1.2026 22:00:01",
                    "Jan 3, 2026, 10:00:01 PM",
                    "3 January 2026 22:00:01",
                    "03-Jan-26 22:00:01",
                    "Sat Jan  3 22:00:01 2026",
                    "22:00:01 2026/01/03",
                ][..],
            ),
            (
                "2026-01-13T00:05:00.25",
                &[
                    "13/01/2026 0:05:00,25",
                    "1/13/2026 12:05:00.250 am",
                    "2026/1/13 00:05:00:250",
                ],
            ),
            ("2026-03-03T10:00:00", &["03/03/2026 10:00"]),
            (
                "2026-01-03T08:00:01Z",
                &[
                    "03/Jan/2026:10:00:01 +0200",
                    "Sat, 03 Jan 2026 08:00:01 GMT",
                    "2026-01-03 09:00:01 +0100 CET m=+0.000012",
                    "2026/1/3 02:30:01-05:30",
                    "Sat Jan  3 08:00:01 UTC 2026",
                ],
            ),
        ] {
            assert!(matches!(parse(iso, None), Some(Moment::Date(..))));
            for text in texts {
                assert_eq!(parse(text, None), parse(iso, None), "{text}");
            }
        }
    }

    #[test]
    fn a_time_of_day_counts_from_midnight() {
        for (text, milliseconds, has_zone) in [
            ("0:00:01", 1_000, false),
            ("10:00:01.5", 36_001_500, false),
            ("[10:00]", 36_000_000, false),
            ("1:00:00 PM", 46_800_000, false),
            ("01:00:00+02:00", 82_800_000, true),
        ] {
            let expected = Moment::TimeOfDay(milliseconds * 1_000_000, has_zone);
            assert_eq!(parse(text, None), Some(expected), "{text}");
        }
    }

    #[test]
    fn an_ambiguous_date_needs_its_order() {
        for text in ["01/02/2026 10:00:00", "1-2-2026 10:00:00", "01.02.26 10:00:00"] {
            assert_eq!(parse(text, None), Some(Moment::Ambiguous), "{text}");
            for (order, iso) in [
                (DateOrder::DayFirst, "2026-02-01T10:00:00"),
                (DateOrder::MonthFirst, "2026-01-02T10:00:00"),
            ] {
                assert_eq!(parse(text, Some(order)), parse(iso, None), "{text}");
            }
        }
        assert_eq!(parse("1/13/2026 10:00", Some(DateOrder::DayFirst)), None);
    }

    #[test]
    fn other_texts_are_no_times() {
        for text in [
            "24:00:01",
            "10:61",
            "00:01.5",
            "13:00 pm",
            "-10:00:01",
            "Mon 10:00:01",
            "Jan 3 10:00:01",
            "2026/2/30 10:00:01",
            "2026/1/3 10:00:01 CET",
            "2026/1/3 下午 1:00:01",
            "10:00 +",
            "é:1",
            ":",
        ] {
            assert_eq!(parse(text, None), None, "{text}");
        }
    }
}
