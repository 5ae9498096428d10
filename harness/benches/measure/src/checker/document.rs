//! The results of `measure checker`, as `--format json` prints them.

use super::cases::Case;
use super::measure::Measured;
use crate::checker::options::CheckerBenchOptions;
use checker::Verdict;
use serde::Serialize;

/// All results.
#[derive(Clone, Debug, Serialize)]
pub struct Document {
    pub time_limit_s: f64,
    pub memory_limit_bytes: usize,
    pub processors: usize,
    pub cases: Vec<Row>,
    /// The cases without a result.
    pub failures: Vec<Failure>,
}

/// The process of a case crashed or reached the process memory limit.
#[derive(Clone, Debug, Serialize)]
pub struct Failure {
    pub name: String,
    /// Exit code or signal, with the output on stderr.
    pub problem: String,
}

/// Results of one case.
#[derive(Clone, Debug, Serialize)]
pub struct Row {
    pub name: String,
    /// Number of concurrent clients.
    pub processes: usize,
    /// Percentage of operations with an unknown outcome.
    pub unknown_percent: u32,
    pub expected: Verdict,
    #[serde(flatten)]
    pub measured: Measured,
    /// Time to read and check, divided by the time to decode the lines.
    pub ratio: f64,
    /// The same ratio in CPU time, which depends less on other load.
    pub processor_ratio: f64,
}

impl Document {
    pub fn new(options: &CheckerBenchOptions) -> Document {
        Document {
            time_limit_s: options.checker_timeout.as_secs_f64(),
            memory_limit_bytes: options.checker_memory.as_u64() as usize,
            processors: std::thread::available_parallelism().map_or(1, usize::from),
            cases: Vec::new(),
            failures: Vec::new(),
        }
    }

    /// The cases with a wrong verdict, which are defects of the checker. `Unknown` is not wrong.
    pub fn defects(&self) -> impl Iterator<Item = &Row> {
        self.cases.iter().filter(|row| row.is_wrong())
    }
}

impl Row {
    pub fn new(case: &Case, measured: Measured) -> Row {
        let wall_s = measured.read_s + measured.check_s;
        Row {
            name: case.name.clone(),
            processes: case.plan.processes,
            unknown_percent: case.plan.unknown_percent,
            expected: match case.plan.wrong {
                Some(_) => Verdict::Invalid,
                None => Verdict::Valid,
            },
            ratio: wall_s / measured.decode_s.max(f64::MIN_POSITIVE),
            // The kernel's resolution is a microsecond at best, so the time may be zero.
            processor_ratio: measured.processor_s / measured.decode_processor_s.max(1e-6),
            measured,
        }
    }

    pub fn is_wrong(&self) -> bool {
        self.measured.verdict != Verdict::Unknown && self.measured.verdict != self.expected
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checker::cases;

    #[test]
    fn a_wrong_verdict_is_a_defect_but_unknown_is_not() {
        let cases = cases::all(1000, 1);
        let case = cases.iter().find(|case| case.plan.wrong.is_some()).unwrap();
        let row = |verdict| {
            let measured = Measured {
                events: 1000,
                bytes: 90_000,
                newlines_s: 0.001,
                decode_s: 0.01,
                read_s: 0.015,
                check_s: 0.005,
                decode_processor_s: 0.01,
                processor_s: 0.03,
                peak_bytes: 1 << 20,
                search_peak_bytes: 0,
                verdict,
                algorithm: "intervals".to_owned(),
                sentence: None,
            };
            Row::new(case, measured)
        };
        assert!(row(Verdict::Valid).is_wrong());
        assert!(!row(Verdict::Invalid).is_wrong());
        assert!(!row(Verdict::Unknown).is_wrong());
        let row = row(Verdict::Invalid);
        assert!((row.ratio - 2.0).abs() < 1e-9 && (row.processor_ratio - 3.0).abs() < 1e-9);
    }
}
