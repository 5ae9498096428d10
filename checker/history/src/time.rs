//! Converts the timestamps of other recorders. All timestamps of a file must have the same unit.
//!
//! The unit is inferred from dates, from decimals, from the magnitude of Unix times, or from a field name
//! such as `time_ms`. Integers without such a hint are nanoseconds, as in Jepsen. A file may begin with
//! integers and reveal the unit later; [`Clock::read`] then converts the earlier timestamps.
//! [`detect_unix_time_unit`] detects integer Unix times by looking at all timestamps of the file. `calendar` parses dates
//! and times of day.

mod calendar;

pub use calendar::DateOrder;

use crate::History;
use crate::error::{Problem, printable};
use crate::value::normal;
use calendar::{DAY_NS, Moment};

/// A unit of time. The discriminant is the number of decimal places between the unit and nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    Nanoseconds = 0,
    Microseconds = 3,
    Milliseconds = 6,
    Seconds = 9,
}

/// The years 2010 to 2039, in seconds since 1970.
const UNIX_TIME_RANGE: (u64, u64) = (1_262_304_000, 2_208_988_799);
/// Decimal times above this number, eleven days in seconds, are probably in another unit.
const SECONDS_MAX: u64 = 1_000_000;
/// Times of day that are further apart could be from different days, or from a clock with twelve hours.
const TIMES_OF_DAY_HOURS_MAX: u64 = 8;

impl Unit {
    const ALL: [Unit; 4] = [
        Unit::Nanoseconds,
        Unit::Microseconds,
        Unit::Milliseconds,
        Unit::Seconds,
    ];

    /// The symbol, the noun, and other names.
    fn names(self) -> &'static [&'static str] {
        match self {
            Unit::Nanoseconds => &["ns", "nanoseconds", "nano", "nanos"],
            Unit::Microseconds => &["us", "microseconds", "µs", "micro", "micros"],
            Unit::Milliseconds => &["ms", "milliseconds", "milli", "millis"],
            Unit::Seconds => &["s", "seconds", "sec", "secs"],
        }
    }

    /// Parses a unit name, as in `--map time=ms` or at the end of `timestamp_ms`.
    pub fn from_name(name: &str) -> Option<Unit> {
        Unit::ALL.into_iter().find(|unit| unit.names().contains(&name))
    }

    pub fn name(self) -> &'static str {
        self.names()[0]
    }

    pub fn noun(self) -> &'static str {
        self.names()[1]
    }

    pub fn nanoseconds(self) -> u64 {
        10u64.pow(self as u32)
    }

    /// The range of plausible Unix times in this unit.
    fn since_1970(self) -> (u64, u64) {
        let per_second = 1_000_000_000 / self.nanoseconds();
        (
            UNIX_TIME_RANGE.0 * per_second,
            (UNIX_TIME_RANGE.1 + 1) * per_second - 1,
        )
    }

    /// The unit that makes a number a plausible Unix time.
    pub fn of_magnitude(number: u64) -> Option<Unit> {
        let is_match = |unit: &Unit| is_within(number, unit.since_1970());
        Unit::ALL.into_iter().find(is_match)
    }
}

fn is_within(number: u64, (least, most): (u64, u64)) -> bool {
    (least..=most).contains(&number)
}

/// The form of all timestamps in a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scale {
    Numbers {
        unit: Unit,
        range: (u64, u64),
    },
    Dates,
    LocalDates,
    TimesOfDay {
        has_zone: bool,
    },
    /// Each time has its unit, as in `398.411ms`.
    Durations,
}

impl Scale {
    pub fn of_unit(unit: Unit) -> Scale {
        let range = (0, u64::MAX);
        Scale::Numbers { unit, range }
    }

    /// The scale that a decimal number implies; `None` if its unit is ambiguous.
    fn of_decimal(whole: u64) -> Option<Scale> {
        match Unit::of_magnitude(whole) {
            Some(unit) => Some(Scale::Numbers {
                unit,
                range: unit.since_1970(),
            }),
            None => (whole < SECONDS_MAX).then_some(Scale::Numbers {
                unit: Unit::Seconds,
                range: (0, SECONDS_MAX),
            }),
        }
    }

    /// The length of the unit in nanoseconds; 1 for dates.
    pub fn unit_ns(self) -> u64 {
        match self {
            Scale::Numbers { unit, .. } => unit.nanoseconds(),
            Scale::Dates | Scale::LocalDates | Scale::TimesOfDay { .. } | Scale::Durations => 1,
        }
    }

    /// Converts an integer to nanoseconds; `None` if it does not fit the scale. 0 means a missing timestamp.
    #[inline]
    pub fn nanoseconds(self, integer: u64) -> Option<u64> {
        match self {
            _ if integer == 0 => Some(0),
            Scale::Numbers { unit, range } if is_within(integer, range) => {
                integer.checked_mul(unit.nanoseconds())
            }
            _ => None,
        }
    }
}

enum Timestamp {
    /// None, 0, or a negative number: Jepsen writes -1.
    Missing,
    /// A positive number in normal form, and whether it was written as a decimal.
    Number(String, bool),
    Calendar(Moment),
    /// The nanoseconds of a time with a unit.
    Duration(u64),
}

impl Timestamp {
    fn parse(text: &str, order: Option<DateOrder>) -> Option<Timestamp> {
        let text = text.trim();
        let unsigned = text.trim_start_matches(['+', '-']);
        if unsigned.starts_with(|first: char| first.is_ascii_digit()) && unsigned.parse::<f64>().is_ok() {
            let number = normal::number(unsigned);
            return Some(if number == "0" || text.starts_with('-') {
                Timestamp::Missing
            } else {
                Timestamp::Number(number, unsigned.contains(['.', 'e', 'E']))
            });
        }
        let duration = parse_duration(text).map(Timestamp::Duration);
        duration.or_else(|| calendar::parse(text, order).map(Timestamp::Calendar))
    }
}

/// Splits a time such as `398.411ms` into its number and its unit.
pub fn split_unit(text: &str) -> Option<(&str, Unit)> {
    let number = text.trim_end_matches(char::is_alphabetic);
    Some((number.trim(), Unit::from_name(&text[number.len()..])?))
}

/// Parses a time as Go and Rust print a duration: `398.411ms` or `1m2.5s`.
fn parse_duration(text: &str) -> Option<u64> {
    let (number, unit) = split_unit(text.trim_start_matches('+'))?;
    let (minutes, number) = number.split_once('m').unwrap_or(("0", number));
    let is_plain = number.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    let time_ns = scaled(number, unit).filter(|_| is_plain && !number.is_empty())?;
    let minutes_ns = minutes
        .parse::<u64>()
        .ok()?
        .checked_mul(60 * Unit::Seconds.nanoseconds())?;
    minutes_ns.checked_add(time_ns)
}

/// The integer part of a positive number in normal form.
fn whole_part(number: &str) -> Option<u64> {
    match number.split_once('e') {
        Some((_, exponent)) => exponent.starts_with('-').then_some(0),
        None => number.split('.').next()?.parse().ok(),
    }
}

/// Converts a positive number in normal form to nanoseconds, without rounding.
fn scaled(number: &str, unit: Unit) -> Option<u64> {
    if number.contains('e') {
        // A small fraction: larger numbers have no exponent in normal form.
        return Some((number.parse::<f64>().ok()? * unit.nanoseconds() as f64) as u64);
    }
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let fraction = fraction.chars().chain(std::iter::repeat('0'));
    let digits: String = whole.chars().chain(fraction.take(unit as usize)).collect();
    digits.parse().ok()
}

/// The scale of a file's timestamps, if known yet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Clock {
    /// `None` as long as all timestamps have been plain integers.
    scale: Option<Scale>,
    /// Whether an option decided the unit.
    is_given: bool,
    date_order: Option<DateOrder>,
    is_informal: bool,
    /// The earliest and the latest time of day so far, from the midnight before the day of the first one.
    times_of_day_ns: Option<(u64, u64)>,
}

impl Clock {
    /// `unit` is the unit from an option, if any.
    pub fn with_unit(unit: Option<Unit>) -> Clock {
        Clock {
            scale: unit.map(Scale::of_unit),
            is_given: unit.is_some(),
            ..Clock::default()
        }
    }

    pub fn with_date_order(self, date_order: Option<DateOrder>) -> Clock {
        Clock { date_order, ..self }
    }

    /// Whether the first timestamp is a time of day, or a date that is not in ISO 8601. Such times are made for people,
    /// and often have only whole seconds.
    pub fn is_informal(self) -> bool {
        self.is_informal
    }

    /// Puts a time of day on the day that is nearest to the earlier times, so that a history may pass midnight.
    /// `None` if the times are too far apart for that.
    fn place_time_of_day(&mut self, time_ns: u64) -> Option<u64> {
        let (earliest_ns, latest_ns) = self
            .times_of_day_ns
            .unwrap_or((DAY_NS + time_ns, DAY_NS + time_ns));
        let days = (0..3).map(|day| day * DAY_NS + time_ns);
        let placed_ns = days.min_by_key(|it| it.abs_diff(earliest_ns))?;
        let span_ns = (earliest_ns.min(placed_ns), latest_ns.max(placed_ns));
        if span_ns.1 - span_ns.0 > DAY_NS / 24 * TIMES_OF_DAY_HOURS_MAX {
            return None;
        }
        self.times_of_day_ns = Some(span_ns);
        Some(placed_ns)
    }

    /// Why a text that is a date or a time of day does not name one moment.
    pub fn ambiguity(mut self, text: &str) -> Option<Problem> {
        let shown = printable(text);
        match calendar::parse(text.trim(), self.date_order)? {
            Moment::Ambiguous => Some(Problem::semantic(format!(
                "the date {shown} is ambiguous; pass --map time=dmy if it begins with the day, or --map time=mdy if it \
                 begins with the month, or write the year first, with four digits"
            ))),
            Moment::TimeOfDay(time_ns, _) if self.place_time_of_day(time_ns).is_none() => {
                Some(Problem::semantic(format!(
                    "the time {shown} is more than {TIMES_OF_DAY_HOURS_MAX} hours from another time, so their order is \
                     unclear; add the dates, and count the hours up to 23"
                )))
            }
            Moment::TimeOfDay(..) | Moment::Date(..) => None,
        }
    }

    /// Whether all timestamps so far were integers without a hint of their unit.
    pub fn is_undecided(self) -> bool {
        self.scale.is_none()
    }

    /// Whether an option decided the unit.
    pub fn is_given(self) -> bool {
        self.is_given
    }

    /// The unit of the timestamps; `None` if it is undecided, or they are dates.
    pub fn unit(self) -> Option<Unit> {
        match self.scale? {
            Scale::Numbers { unit, .. } => Some(unit),
            Scale::Dates | Scale::LocalDates | Scale::TimesOfDay { .. } | Scale::Durations => None,
        }
    }

    /// Converts an integer to nanoseconds; `None` if it does not fit the scale of the earlier timestamps.
    #[inline]
    pub fn integer(self, time: u64) -> Option<u64> {
        match self.scale {
            None => Some(time),
            Some(scale) => scale.nanoseconds(time),
        }
    }

    /// Converts a number or date to nanoseconds; 0 for a missing timestamp.
    ///
    /// `named` is the unit in the field name, if any. If this timestamp is the first to reveal the scale,
    /// `convert_earlier` is called to convert all earlier integers. It returns false if one of them does not
    /// fit the scale.
    ///
    /// # Errors
    /// When the text is not a timestamp, or its scale differs from the scale of earlier timestamps.
    pub fn read(
        &mut self,
        text: &str,
        named: Option<Unit>,
        convert_earlier: impl FnOnce(Scale) -> bool,
    ) -> Result<u64, Problem> {
        let timestamp = Timestamp::parse(text, self.date_order).ok_or_else(|| invalid(text))?;
        let named = named.filter(|_| !self.is_given);
        let shown = match &timestamp {
            // Even a time of 0 shows the unit in its name, so that a duration can be added to it.
            Timestamp::Missing => {
                let scale = named.map(Scale::of_unit).filter(|_| self.is_undecided());
                if scale.is_some_and(convert_earlier) {
                    self.scale = scale;
                }
                return Ok(0);
            }
            Timestamp::Calendar(Moment::Date(_, true)) => Some(Scale::Dates),
            Timestamp::Calendar(Moment::Date(_, false)) => Some(Scale::LocalDates),
            Timestamp::Calendar(Moment::TimeOfDay(_, has_zone)) => {
                Some(Scale::TimesOfDay { has_zone: *has_zone })
            }
            Timestamp::Calendar(Moment::Ambiguous) => None,
            Timestamp::Duration(_) => Some(Scale::Durations),
            Timestamp::Number(..) if named.is_some() => named.map(Scale::of_unit),
            Timestamp::Number(number, true) if self.is_undecided() => {
                let whole = whole_part(number).ok_or_else(|| invalid(text))?;
                Some(
                    Scale::of_decimal(whole)
                        .ok_or_else(|| ask_unit(text, "may be in seconds or in another unit"))?,
                )
            }
            Timestamp::Number(..) => None,
        };
        if let (None, Some(scale)) = (self.scale, shown) {
            if !convert_earlier(scale) {
                return Err(other_unit(text));
            }
            self.scale = shown;
            self.is_informal =
                matches!(timestamp, Timestamp::Calendar(_)) && calendar::parse_iso(text.trim()).is_none();
        }
        let nanoseconds = match (&timestamp, self.scale) {
            _ if shown.is_some() && shown != self.scale => None,
            (Timestamp::Calendar(Moment::Date(nanoseconds, _)) | Timestamp::Duration(nanoseconds), _) => {
                Some(*nanoseconds)
            }
            (Timestamp::Calendar(Moment::TimeOfDay(time_ns, _)), _) => self.place_time_of_day(*time_ns),
            (Timestamp::Number(number, _), None) => Some(number.parse().map_err(|_| invalid(text))?),
            (Timestamp::Number(number, _), Some(Scale::Numbers { unit, range })) => whole_part(number)
                .filter(|whole| is_within(*whole, range))
                .and_then(|_| scaled(number, unit)),
            _ => None,
        };
        nanoseconds.ok_or_else(|| self.ambiguity(text).unwrap_or_else(|| other_unit(text)))
    }
}

/// Makes the times of a history with only operations small, and keeps their seconds.
pub fn count_from_first_minute(history: &mut History) {
    const MINUTE_NS: u64 = 60_000_000_000;
    if !history.notes.is_empty() || !history.subscriptions.is_empty() || !history.nemesis_actions.is_empty() {
        return;
    }
    let starts_ns = history.operations.iter().map(|it| it.start_ns);
    // 0 would mean a missing time.
    let first_ns = starts_ns.min().unwrap_or(0).saturating_sub(1);
    let origin_ns = first_ns - first_ns % MINUTE_NS;
    for operation in &mut history.operations {
        operation.start_ns -= origin_ns;
        if operation.end_ns != u64::MAX {
            operation.end_ns = operation.end_ns.saturating_sub(origin_ns);
        }
    }
}

fn invalid(text: &str) -> Problem {
    Problem::semantic(format!(
        "invalid time {}; use a number, a time of day or a date such as 2026-01-02T03:04:05Z, or pass --map time=none \
         if the lines are in the order of events",
        printable(text)
    ))
}

fn other_unit(text: &str) -> Problem {
    ask_unit(text, "has another unit than those before it")
}

fn ask_unit(text: &str, reason: &str) -> Problem {
    Problem::semantic(format!(
        "the time {} {reason}; pass --map time=UNIT with ns, us, ms or s, or --map time=none if the lines are in the order \
         of events",
        printable(text)
    ))
}

/// Integers are only recognised as Unix times if they span at most this many days.
const DAYS_MAX: u64 = 30;
/// Timestamps with a smaller average distance cannot be nanoseconds, because recorded events are further
/// apart.
const EVENT_DISTANCE_NS_MIN: u64 = 10_000;
/// Timestamps with a larger average distance, in seconds, might not be Unix times.
const EVENT_DISTANCE_SECONDS_MAX: u64 = 10;

/// The unit of integer timestamps that look like Unix times, and whether that unit is certain. `None` if the
/// timestamps are nanoseconds, since 1970 or since any other moment.
///
/// The unit is uncertain if the timestamps are far enough apart to be nanoseconds since the computer booted.
pub fn detect_unix_time_unit(times: impl Iterator<Item = u64>) -> Option<(Unit, bool)> {
    let mut times = times.filter(|time| *time > 0);
    let first = times.next()?;
    let unit = Unit::of_magnitude(first).filter(|unit| *unit != Unit::Nanoseconds)?;
    let (mut least, mut most, mut count) = (first, first, 1);
    for time in times {
        if !is_within(time, unit.since_1970()) {
            return None;
        }
        (least, most, count) = (least.min(time), most.max(time), count + 1);
    }
    let length = most - least;
    let second = 1_000_000_000 / unit.nanoseconds();
    let is_certain = length / count < EVENT_DISTANCE_NS_MIN.min(EVENT_DISTANCE_SECONDS_MAX * second);
    (1..=DAYS_MAX * 24 * 60 * 60 * second)
        .contains(&length)
        .then_some((unit, is_certain))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads a sequence of timestamps, as the history reader does.
    fn read_all(texts: &[&str]) -> Result<Vec<u64>, String> {
        let (mut clock, mut times) = (Clock::default(), Vec::new());
        for text in texts {
            let convert = |scale: Scale| {
                times.iter_mut().all(|time| {
                    let converted = scale.nanoseconds(*time);
                    *time = converted.unwrap_or_default();
                    converted.is_some()
                })
            };
            let time = clock.read(text, None, convert).map_err(|problem| problem.text)?;
            times.push(time);
        }
        Ok(times)
    }

    #[test]
    fn timestamps_are_read_in_all_usual_units() {
        for (text, expected) in [
            ("0", 0),
            ("10234", 10_234),
            ("-1", 0),
            ("1.5", 1_500_000_000),
            ("1766177000.0", 1_766_177_000_000_000_000),
            ("1766177000.123456789", 1_766_177_000_123_456_789),
            ("1766177000123.5", 1_766_177_000_123_500_000),
            ("1.741000000125E12", 1_741_000_000_125_000_000),
            ("1.65E12", 1_650_000_000_000_000_000),
            ("1766177000123456.25", 1_766_177_000_123_456_250),
            ("0.000000001", 1),
            ("2.5e-1", 250_000_000),
            ("1970-01-01T00:00:01.25Z", 1_250_000_000),
            ("1970-01-01T02:00:00.000000001+02:00", 1),
            ("1970-01-01 00:00:01,25", 1_250_000_000),
        ] {
            assert_eq!(read_all(&[text]), Ok(vec![expected]), "{text}");
        }
        for text in [
            "yesterday",
            "[1]",
            "99999999999999999999999",
            "1e999",
            "01/02/2026",
            "7,8",
            "",
        ] {
            assert!(
                read_all(&[text]).unwrap_err().starts_with("invalid time"),
                "{text}"
            );
        }
    }

    #[test]
    fn one_decimal_sets_the_unit_of_all_timestamps() {
        let seconds = |texts: &[&str]| {
            read_all(texts).map(|times| times.iter().map(|time| *time as f64 / 1e9).collect())
        };
        assert_eq!(seconds(&["7", "7.8", "9"]), Ok(vec![7.0, 7.8, 9.0]));
        assert_eq!(seconds(&["0", "1", "2.0", "3"]), Ok(vec![0.0, 1.0, 2.0, 3.0]));
        let since_1970 = ["1766177000", "1766177000.5", "-1"];
        assert_eq!(
            seconds(&since_1970),
            Ok(vec![1_766_177_000.0, 1_766_177_000.5, 0.0])
        );
    }

    #[test]
    fn timestamps_of_different_units_are_refused() {
        for texts in [
            ["7.5", "1766177000123"],
            ["1766177000123", "7.5"],
            ["1766177000123.5", "1766177000"],
            ["2026-01-02T03:04:05Z", "7"],
            ["7", "2026-01-02T03:04:05Z"],
            ["2026-01-02T03:04:05Z", "2026-01-02T03:04:05"],
            ["7", "5000000.5"],
        ] {
            let refused = read_all(&texts).unwrap_err();
            assert!(refused.contains("--map time=UNIT"), "{texts:?}: {refused}");
        }
    }

    #[test]
    fn each_time_may_have_its_own_unit() {
        let times = read_all(&["0s", "12.5µs", "398.411ms", "1.2 s", "1m2.5s"]);
        assert_eq!(
            times,
            Ok(vec![0, 12_500, 398_411_000, 1_200_000_000, 62_500_000_000])
        );
        for texts in [["5", "6ms"], ["6ms", "7"], ["6ms", "ms"], ["6ms", "7kg"]] {
            assert!(read_all(&texts).is_err(), "{texts:?}");
        }
    }

    #[test]
    fn times_of_day_may_pass_midnight_but_not_span_half_a_day() {
        for texts in [["23:59:59", "0:00:01"], ["0:00:01", "23:59:59"]] {
            let times = read_all(&texts).unwrap();
            assert_eq!(times[0].abs_diff(times[1]), 2_000_000_000);
            assert_eq!(times[0] < times[1], texts[0] == "23:59:59");
        }
        for texts in [&["12:59:59", "1:00:00"][..], &["12:00:00", "19:00:00", "5:00:00"]] {
            assert!(read_all(texts).unwrap_err().contains("add the dates"));
        }
        assert!(read_all(&["10:00:01", "2026/1/3 10:00:02"]).is_err());
    }

    #[test]
    fn a_known_unit_converts_every_number() {
        for (unit, text, expected) in [
            (Unit::Milliseconds, "1766177000123", 1_766_177_000_123_000_000),
            (Unit::Milliseconds, "12.345", 12_345_000),
            (Unit::Seconds, "5000000.5", 5_000_000_500_000_000),
            (Unit::Nanoseconds, "12345.0", 12_345),
        ] {
            for (mut clock, named) in [
                (Clock::with_unit(Some(unit)), None),
                (Clock::default(), Some(unit)),
            ] {
                let time = clock.read(text, named, |_| true);
                assert_eq!(time.map_err(|problem| problem.text), Ok(expected), "{text}");
            }
        }
    }

    #[test]
    fn integer_unix_times_are_detected_by_their_magnitude() {
        let unit = |times: &[u64]| detect_unix_time_unit(times.iter().copied());
        assert_eq!(
            unit(&[0, 1_766_177_000_123, 1_766_177_000_125]),
            Some((Unit::Milliseconds, true))
        );
        assert_eq!(unit(&[1_766_177_000, 1_766_177_003]), Some((Unit::Seconds, true)));
        assert_eq!(
            unit(&[1_766_177_000_123_456, 1_766_177_000_123_999]),
            Some((Unit::Microseconds, true))
        );
        // These could equally be nanoseconds of a program that started 1.5 s ago.
        assert_eq!(
            unit(&[1_500_000_000, 1_500_002_000]),
            Some((Unit::Seconds, false))
        );
        let of_uptime = [1_766_177_000_123_456, 1_766_177_003_123_456];
        assert_eq!(unit(&of_uptime), Some((Unit::Microseconds, false)));
        for relative in [
            &[1_766_177_000_123_456_789][..],
            &[5, 1_766_177_000_123],
            &[1_300_000_000, 2_000_000_000],
            &[1_000_000_000, 1_000_000_005],
            &[],
        ] {
            assert_eq!(unit(relative), None, "{relative:?}");
        }
    }
}
