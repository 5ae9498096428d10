//! Compares `isolation` with the crate `adya`: CPU time and peak memory from a file to its verdict.
//!
//!     cargo run --release -- [TRANSACTIONS] [LEVEL]
//!
//! Both crates check the same two files: the history of a correct store, and the same history with one read
//! skew in the middle. Each check runs in a separate process, which measures itself.
//!
//! Read next: `store` for the histories.

mod store;

use isolation::{DataType, Level, Verdict};
use nix::sys::resource::{UsageWho, getrusage};
use std::io::BufWriter;
use std::path::Path;
use std::process::{Command, ExitCode};
use std::{env, fs};

/// First argument of the processes that check a file.
const CHECK: &str = "check";

fn main() -> ExitCode {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let result = match arguments[..] {
        [CHECK, checker, path, level] => parse_level(level).and_then(|level| check(checker, path, level)),
        [] => compare("1000000", Level::default().name()),
        [transactions] => compare(transactions, Level::default().name()),
        [transactions, level] => compare(transactions, level),
        _ => Err("usage: cargo run --release -- [TRANSACTIONS] [LEVEL]".to_owned()),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::from(2)
        }
    }
}

fn parse_level(name: &str) -> Result<Level, String> {
    let names = || Level::ALL.map(Level::name).join(", ");
    Level::from_name(name).ok_or_else(|| format!("unknown level `{name}`; known are {}", names()))
}

/// Writes both histories, checks each with both crates, and prints a table.
fn compare(transactions: &str, level: &str) -> Result<(), String> {
    let level = parse_level(level)?;
    let count = transactions.parse().ok().filter(|count| *count >= 2);
    let count: usize = count.ok_or("the number of transactions must be an integer greater than one")?;
    println!("{count} transactions, {level}\n");
    println!(
        "{:16} {:10} {:8} {:>8} {:>12}",
        "history", "checker", "verdict", "CPU time", "peak memory"
    );
    for (name, has_anomaly) in [("correct", false), ("one read skew", true)] {
        let file = tempfile::NamedTempFile::new().map_err(|error| format!("no temporary file: {error}"))?;
        store::write_history(BufWriter::new(&file), count, level, has_anomaly)
            .map_err(|error| format!("cannot write {}: {error}", file.path().display()))?;
        let [ours, adya] = ["isolation", "adya"].map(|checker| measure(name, checker, file.path(), level));
        let ((our_time, our_memory), (time, memory)) = (ours?, adya?);
        let (times, memories) = (time / our_time, memory / our_memory);
        println!("{name:16} {:19} {times:7.1}x {memories:11.1}x", "ratio");
    }
    Ok(())
}

/// Checks a file in a child process. Prints the result, and returns the CPU time in seconds and the peak
/// memory in MiB.
fn measure(name: &str, checker: &str, path: &Path, level: Level) -> Result<(f64, f64), String> {
    let program = env::current_exe().map_err(|error| format!("cannot find this program: {error}"))?;
    let output = Command::new(program)
        .args([CHECK, checker])
        .arg(path)
        .arg(level.name())
        .output()
        .map_err(|error| format!("cannot start {checker}: {error}"))?;
    let text = String::from_utf8_lossy(&output.stdout);
    let words: Vec<&str> = text.split_whitespace().collect();
    let [verdict, seconds, mebibytes] = words[..] else {
        let problem = String::from_utf8_lossy(&output.stderr);
        return Err(format!("{checker} ended with {}: {problem}", output.status));
    };
    let number = |text: &str| text.parse::<f64>().map_err(|error| format!("{text}: {error}"));
    let (seconds, mebibytes) = (number(seconds)?, number(mebibytes)?);
    println!("{name:16} {checker:10} {verdict:8} {seconds:6.2} s {mebibytes:8.0} MiB");
    Ok((seconds, mebibytes))
}

/// Checks a file with one of the crates.
fn check(checker: &str, path: &str, level: Level) -> Result<(), String> {
    if checker == "isolation" {
        let history = history::read_file(Path::new(path)).map_err(|error| error.to_string())?;
        let report = isolation::check(&history, DataType::Lists, level).map_err(|error| error.to_string())?;
        return print(match report.verdict {
            Verdict::Holds => "valid",
            Verdict::Broken => "invalid",
            Verdict::Open => "unknown",
        });
    }
    // The same steps as in adya's command-line program.
    let text = fs::read_to_string(path).map_err(|error| error.to_string())?;
    let history = adya::History::parse(&text).map_err(|error| error.to_string())?;
    drop(text);
    let options = adya::Opts {
        models: vec![level.name().to_owned()],
        ..adya::Opts::default()
    };
    let report = adya::check(&history, adya::Workload::ListAppend, &options);
    print(match report.valid {
        adya::Valid::True => "valid",
        adya::Valid::False => "invalid",
        adya::Valid::Unknown => "unknown",
    })
}

/// Prints a verdict, and this process's CPU time in seconds and peak memory in MiB so far.
fn print(verdict: &str) -> Result<(), String> {
    let usage = getrusage(UsageWho::RUSAGE_SELF).map_err(|error| error.to_string())?;
    let times = [usage.user_time(), usage.system_time()];
    let seconds: f64 = times
        .iter()
        .map(|time| time.tv_sec() as f64 + time.tv_usec() as f64 / 1e6)
        .sum();
    // Linux counts in KiB.
    println!("{verdict} {seconds} {}", usage.max_rss() as f64 / 1024.0);
    Ok(())
}
