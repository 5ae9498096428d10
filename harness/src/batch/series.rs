//! The rules for a series of runs: when the series ends, and its exit code.
//!
//! Read next: [`jobs`], which executes the runs of `--test-count` and of campaigns.

pub mod capacity;
pub mod display;
pub mod jobs;

use crate::process::exit;
use results::text::count;

/// Formats the number of runs that found a problem, per hour of wall-clock time: `96 finds per hour`.
pub fn finds_per_hour(finds: usize, took_s: f64) -> String {
    let per_hour = finds as f64 * 3600.0 / took_s.max(1.0);
    match per_hour {
        0.0 => "no finds".to_owned(),
        ..10.0 => format!("{per_hour:.1} finds per hour"),
        _ => format!("{} finds per hour", count(per_hour.round() as usize)),
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SeriesRules {
    /// Maximum number of runs; `None` to continue until a violation.
    pub count: Option<u32>,
    /// Whether to continue after a violation or an error.
    pub keep_going: bool,
}

/// The number of runs by result.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// Runs with exit code 0.
    pub valid: u32,
    /// Runs with exit code 1.
    pub invalid: u32,
    /// Runs with exit code 2.
    pub unknown: u32,
    /// Runs with any other exit code.
    pub error: u32,
    consecutive_errors: u32,
}

/// After this many errors in a row, further runs would most likely fail too.
pub const CONSECUTIVE_ERRORS_MAX: u32 = 3;

impl Tally {
    pub fn add(&mut self, code: u8) {
        match code {
            0 => self.valid += 1,
            1 => self.invalid += 1,
            2 => self.unknown += 1,
            _ => self.error += 1,
        }
        self.consecutive_errors = if code > 2 { self.consecutive_errors + 1 } else { 0 };
    }

    /// Whether so many runs in a row failed that more would be pointless.
    pub fn keeps_failing(&self) -> bool {
        self.consecutive_errors >= CONSECUTIVE_ERRORS_MAX
    }

    pub fn total(&self) -> u32 {
        self.valid + self.invalid + self.unknown + self.error
    }

    /// The exit code of the series: the first of 1, 255, 2 and 0 that occurred, so that nothing
    /// hides a violation.
    pub fn exit_code(&self) -> u8 {
        match self {
            Tally { invalid: 1.., .. } => 1,
            Tally { error: 1.., .. } => exit::ERROR,
            Tally { unknown: 1.., .. } => 2,
            _ => 0,
        }
    }

    /// Formats the counts: `valid 6  invalid 0  unknown 0`, and the errors if there are any.
    pub fn summary(&self) -> String {
        let mut text = format!(
            "valid {}  invalid {}  unknown {}",
            self.valid, self.invalid, self.unknown
        );
        if self.error > 0 {
            text += &format!("  error {}", self.error);
        }
        text
    }
}

impl SeriesRules {
    /// Whether another run follows.
    pub fn should_continue(&self, tally: &Tally) -> bool {
        if self.count.is_some_and(|count| tally.total() >= count) {
            return false;
        }
        if self.keep_going {
            return true;
        }
        let is_stopped_by_errors = match self.count {
            Some(_) => tally.error > 0,
            // A long search for a violation should survive an occasional error.
            None => tally.keeps_failing(),
        };
        tally.invalid == 0 && !is_stopped_by_errors
    }

    /// Formats the number of the next run: `7/50`, or `7` without a maximum.
    pub fn next_number(&self, tally: &Tally) -> String {
        let number = tally.total() + 1;
        match self.count {
            Some(count) => format!("{number}/{count}"),
            None => number.to_string(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tally(codes: &[u8]) -> Tally {
        let mut tally = Tally::default();
        codes.iter().for_each(|code| tally.add(*code));
        tally
    }

    #[test]
    fn a_violation_takes_precedence_in_the_exit_code() {
        assert_eq!(tally(&[1, 2, 255, 0]).exit_code(), 1);
        assert_eq!(tally(&[0, 255, 2]).exit_code(), 255);
        assert_eq!(tally(&[0, 2, 0]).exit_code(), 2);
        assert_eq!(tally(&[0, 0]).exit_code(), 0);
        assert_eq!(tally(&[143]).exit_code(), 255);
    }

    #[test]
    fn a_series_ends_at_its_maximum_or_the_first_violation_or_error() {
        let rules = |count, keep_going| SeriesRules {
            count: Some(count),
            keep_going,
        };
        assert!(rules(3, false).should_continue(&tally(&[0, 2])));
        assert!(!rules(3, false).should_continue(&tally(&[0, 2, 0])));
        assert!(!rules(3, false).should_continue(&tally(&[1])));
        assert!(!rules(3, false).should_continue(&tally(&[255])));
        assert!(rules(3, true).should_continue(&tally(&[1, 255])));
        assert!(!rules(2, true).should_continue(&tally(&[1, 255])));
    }

    #[test]
    fn without_a_maximum_only_three_errors_in_a_row_end_the_series() {
        let rules = SeriesRules {
            count: None,
            keep_going: false,
        };
        assert!(rules.should_continue(&tally(&[0, 255, 255, 0, 255, 255])));
        assert!(!rules.should_continue(&tally(&[0, 255, 255, 255])));
        assert!(!rules.should_continue(&tally(&[0, 2, 1])));
        assert_eq!(rules.next_number(&tally(&[0, 2])), "3");
    }
}
