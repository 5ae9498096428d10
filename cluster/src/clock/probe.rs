//! Reads the time that a program sees: runs `date` in its environment, and reads the machine's
//! clock before and after.

use crate::error::{Context, Error, failure};
use std::process::{Command, Stdio};
use std::time::{SystemTime, UNIX_EPOCH};

/// One reading of a program's clock, between two readings of the machine's clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sample {
    pub before_ns: i128,
    pub shown_ns: i128,
    pub after_ns: i128,
}

impl Sample {
    /// Offset of the program's clock, within [`Sample::uncertainty_ns`].
    pub fn offset_ns(&self) -> i128 {
        self.shown_ns - i128::midpoint(self.before_ns, self.after_ns)
    }

    /// Maximum error of the offset: the program read its clock at some point between `before_ns` and
    /// `after_ns`.
    pub fn uncertainty_ns(&self) -> i128 {
        (self.after_ns - self.before_ns) / 2 + 1
    }
}

/// The machine's time in nanoseconds since 1970.
fn now_ns() -> i128 {
    let now = SystemTime::now();
    match now.duration_since(UNIX_EPOCH) {
        Ok(since) => since.as_nanos() as i128,
        Err(before) => -(before.duration().as_nanos() as i128),
    }
}

/// Runs a command for the program `date`, and parses its output. Blocks for some milliseconds.
pub fn sample(mut date: Command) -> Result<Sample, Error> {
    date.arg("+%s.%N").stdin(Stdio::null());
    let before_ns = now_ns();
    let output = date.output().context("date")?;
    let after_ns = now_ns();
    let text = String::from_utf8_lossy(&output.stdout);
    let shown_ns = parse_nanoseconds(text.trim()).ok_or_else(|| {
        let stderr = String::from_utf8_lossy(&output.stderr);
        let stderr = history::text::visible(stderr.trim(), 200);
        failure!("date +%s.%N printed {:?} {stderr}", text.trim())
    })?;
    Ok(Sample {
        before_ns,
        shown_ns,
        after_ns,
    })
}

/// Parses seconds with nine decimals: `1790000000.000000001`.
fn parse_nanoseconds(text: &str) -> Option<i128> {
    let (seconds, fraction) = text.split_once('.')?;
    let digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    if fraction.len() != 9 || !digits(fraction) {
        return None;
    }
    let size: i128 = seconds.strip_prefix('-').unwrap_or(seconds).parse().ok()?;
    let sign = if seconds.starts_with('-') { -1 } else { 1 };
    // The fraction counts upwards even before 1970.
    Some(sign * size * 1_000_000_000 + fraction.parse::<i128>().ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_nine_decimals_are_accepted() {
        assert_eq!(
            parse_nanoseconds("1790000000.000000001"),
            Some(1_790_000_000_000_000_001)
        );
        assert_eq!(parse_nanoseconds("-1.750000000"), Some(-250_000_000));
        for wrong in [
            "",
            "1790000000",
            "1790000000.%N",
            "1.5",
            "1,500000000",
            "x.000000000",
        ] {
            assert_eq!(parse_nanoseconds(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn the_uncertainty_covers_every_time_at_which_the_program_may_have_read_its_clock() {
        let sample = Sample {
            before_ns: 100,
            shown_ns: 1_000,
            after_ns: 105,
        };
        assert_eq!((sample.offset_ns(), sample.uncertainty_ns()), (898, 3));
    }
}
