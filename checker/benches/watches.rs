//! Measures reading and checking a history of a million subscription events on a store with 1,000 keys.
//!
//! `cargo bench -p checker --bench watches`

#![expect(clippy::unwrap_used, reason = "a benchmark may panic")]

use checker::{Model, Verdict, check};
use std::fmt::Write;
use std::hint::black_box;
use test_support::measure;

const EVENTS: u64 = 1_000_000;
const SUBSCRIBERS: u64 = 10;
const KEYS: u64 = 1_000;

/// Generates a history that delivers every change to every subscriber.
fn history() -> String {
    let mut lines = String::new();
    let mut index = 0;
    let mut line = |time: u64, rest: std::fmt::Arguments<'_>| {
        writeln!(lines, r#"{{"index":{index},"time":{time},{rest}}}"#).unwrap();
        index += 1;
    };
    for process in 1..=SUBSCRIBERS {
        line(
            0,
            format_args!(r#""process":{process},"type":"invoke","f":"watch","value":{{"from":2}}"#),
        );
    }
    for revision in 2..EVENTS / SUBSCRIBERS + 2 {
        let (time, key) = (revision * 1_000, revision % KEYS);
        let write = format!(r#""f":"write","key":{key},"value":{revision}"#);
        line(
            time,
            format_args!(r#""process":0,"type":"invoke",{write},"node":"n1""#),
        );
        line(
            time + 1,
            format_args!(r#""process":0,"type":"ok",{write},"node":"n1","revision":{revision}"#),
        );
        for process in 1..=SUBSCRIBERS {
            line(
                time + 1 + process,
                format_args!(r#""process":{process},"type":"event",{write},"revision":{revision}"#),
            );
        }
    }
    lines
}

fn main() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("history.jsonl");
    std::fs::write(&file, history()).unwrap();
    measure("read", || history::read_file(black_box(&file)).unwrap());
    let history = history::read_file(&file).unwrap();
    measure("check", || {
        let analysis = check(black_box(&history), Model::Watch).unwrap();
        assert_eq!(analysis.verdict, Verdict::Valid);
    });
}
