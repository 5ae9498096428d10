//! Measures checks of registers, from operations in memory to the verdict with its proof.
//!
//! `cargo bench -p checker --bench register` prints a line for each case: values, clients, unknown outcomes
//! in thousandths, registers, and whether reads near the end are wrong. `CHECKER_BENCH_OPERATIONS` sets the
//! number of operations (default: 500,000, which are a million events). An argument filters the cases by a
//! substring of their names.

#![expect(clippy::unwrap_used, reason = "a benchmark may panic")]

#[path = "register/generate.rs"]
mod generate;

use checker::{Limits, Model, Options, check_with};
use generate::{Case, generate};
use std::time::{Duration, Instant};

/// Peak memory of this process since the previous call, in MiB.
fn peak_memory_mib() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let peak = line.and_then(|line| line.split_whitespace().next()?.parse::<u64>().ok());
    // Reset the peak. If the kernel refuses, the peak covers the whole life of the process.
    std::fs::write("/proc/self/clear_refs", "5").unwrap_or_default();
    peak.unwrap_or(0) / 1024
}

/// CPU time of this process in seconds. Unlike wall-clock time, it does not depend on background load.
fn processor_s() -> f64 {
    let stat = std::fs::read_to_string("/proc/self/stat").unwrap_or_default();
    let fields = stat.rsplit(") ").next().unwrap_or_default().split(' ');
    let ticks = fields
        .skip(11)
        .take(2)
        .filter_map(|field| field.parse::<u64>().ok());
    ticks.sum::<u64>() as f64 / 100.0
}

fn main() {
    let operations = std::env::var("CHECKER_BENCH_OPERATIONS")
        .ok()
        .and_then(|text| text.parse().ok())
        .unwrap_or(500_000);
    let filter = std::env::args()
        .skip(1)
        .find(|argument| !argument.starts_with("--"));
    let options = Options {
        limits: Limits {
            time: Some(Duration::from_secs(60)),
            memory_bytes: Some(4 << 30),
        },
        strict_fail: false,
        ..Options::default()
    };
    let mut cases = Vec::new();
    for (values, keys) in [(0, 1), (5, 1), (5, 1000)] {
        for clients in [5, 10, 20, 50] {
            for unknown_permille in [0, 10, 50, 500] {
                for wrong in [false, true] {
                    cases.push(Case {
                        clients,
                        values,
                        unknown_permille,
                        keys,
                        wrong,
                    });
                }
            }
        }
    }
    for case in cases {
        let name = case.name();
        if filter.as_ref().is_some_and(|filter| !name.contains(filter)) {
            continue;
        }
        let history = generate(case, operations, 1);
        peak_memory_mib();
        let (start, start_processor_s) = (Instant::now(), processor_s());
        let analysis = check_with(&history, Model::CasRegister, &options).unwrap();
        let took = start.elapsed();
        println!(
            "{name:24} {:8.3} s, processor {:5.2} s {:6} MiB  {:?} by {}{}",
            took.as_secs_f64(),
            processor_s() - start_processor_s,
            peak_memory_mib(),
            analysis.verdict,
            analysis.stats.algorithm,
            analysis
                .violations
                .first()
                .map_or(String::new(), |violation| format!(
                    ": {} operations, {} checks: {}",
                    violation.core.len(),
                    violation.shrink.checks,
                    violation.sentence
                ))
        );
    }
}
