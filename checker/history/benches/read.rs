//! Measures the speed of reading history files, compared with finding newlines and with serde_json.
//!
//! The benchmark reads a million events of a register. `HISTORY_BENCH_EVENTS=10000000` sets another number.
//! It prints the CPU time of the fastest of three passes. All data is in memory.

#![expect(clippy::unwrap_used, reason = "a benchmark may panic")]

use history::{EventType, read_bytes};
use std::fmt::Write;
use std::hint::black_box;

const CLIENTS: u64 = 10;

/// Writes one event in some format.
type Layout = fn(&mut String, Line<'_>);

/// An event, with its value in JSON and in EDN.
struct Line<'a> {
    index: u64,
    process: u64,
    kind: &'a str,
    f: &'a str,
    json: &'a str,
    edn: &'a str,
}

impl Line<'_> {
    fn time(&self) -> u64 {
        self.index * 53_000 + 31_362_000_000
    }
}

fn harness_jsonl(out: &mut String, line: Line<'_>) {
    let (time, node) = (line.time(), line.process % 5 + 1);
    let Line {
        index,
        process,
        kind,
        f,
        json,
        ..
    } = line;
    writeln!(out, r#"{{"index":{index},"time":{time},"process":{process},"type":"{kind}","f":"{f}","key":7,"value":{json},"node":"n{node}"}}"#).unwrap();
}

fn minimal_jsonl(out: &mut String, line: Line<'_>) {
    let time = line.time();
    let Line {
        process,
        kind,
        f,
        json,
        ..
    } = line;
    writeln!(
        out,
        r#"{{"process":{process},"type":"{kind}","f":"{f}","value":{json},"time":{time}}}"#
    )
    .unwrap();
}

fn spaced_jsonl(out: &mut String, line: Line<'_>) {
    let time = line.time();
    let Line {
        process,
        kind,
        f,
        json,
        ..
    } = line;
    writeln!(
        out,
        r#"{{"process": {process}, "type": "{kind}", "f": "{f}", "value": {json}, "time": {time}}}"#
    )
    .unwrap();
}

fn jepsen_edn(out: &mut String, line: Line<'_>) {
    let time = line.time();
    let Line {
        index,
        process,
        kind,
        f,
        edn,
        ..
    } = line;
    writeln!(
        out,
        "{{:index {index}, :time {time}, :type :{kind}, :process {process}, :f :{f}, :value {edn}}}"
    )
    .unwrap();
}

fn jepsen_txt(out: &mut String, line: Line<'_>) {
    let Line {
        process,
        kind,
        f,
        edn,
        ..
    } = line;
    writeln!(out, "{process}\t:{kind}\t:{f}\t{edn}").unwrap();
}

const LAYOUTS: [(&str, Layout); 5] = [
    ("harness JSON Lines", harness_jsonl),
    ("minimal JSON Lines", minimal_jsonl),
    ("minimal, with spaces", spaced_jsonl),
    ("Jepsen's history.edn", jepsen_edn),
    ("Jepsen's history.txt", jepsen_txt),
];

/// Generates events of ten clients that take turns with writes, reads and compare-and-sets.
fn history(layout: Layout, events: u64) -> String {
    let mut out = String::new();
    for index in 0..events {
        let (round, process) = (index / (2 * CLIENTS), index % CLIENTS);
        let number = round % 5;
        let is_invocation = (index / CLIENTS).is_multiple_of(2);
        let f = ["write", "read", "cas"][((round + process) % 3) as usize];
        let pair = format!("[{},{}]", number, (number + 1) % 5);
        let number = number.to_string();
        let (json, edn) = match f {
            "read" if is_invocation => ("null", "nil"),
            "cas" => (&*pair, &*pair.replace(',', " ")),
            _ => (&*number, &*number),
        };
        let (json, edn) = (json.to_owned(), edn.to_owned());
        let kind = if is_invocation { "invoke" } else { "ok" };
        let line = Line {
            index,
            process,
            kind,
            f,
            json: &json,
            edn: &edn,
        };
        layout(&mut out, line);
    }
    out
}

fn count_newlines(text: &str) -> usize {
    memchr::memchr_iter(b'\n', text.as_bytes()).count()
}

/// Deserializes the same lines with serde_json, without building operations.
fn deserialize(text: &str) -> usize {
    #[derive(serde::Deserialize)]
    #[expect(dead_code, reason = "only deserialization is measured")]
    struct Any<'a> {
        process: u64,
        #[serde(rename = "type")]
        kind: EventType,
        f: &'a str,
        value: serde_json::Value,
        time: u64,
    }
    let lines = text
        .lines()
        .map(|line| black_box(serde_json::from_str::<Any<'_>>(line).unwrap()));
    lines.count()
}

/// CPU time of this thread in seconds. Unlike elapsed time, it does not depend on the load of the machine.
fn processor_s() -> f64 {
    let text = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap();
    text.split(' ').next().unwrap().parse::<f64>().unwrap() / 1e9
}

/// Runs `work` three times and prints the fastest pass.
fn print_fastest(events: u64, size: usize, name: &str, work: impl Fn() -> usize) {
    let passes = (0..3).map(|_| {
        let start = processor_s();
        black_box(work());
        processor_s() - start
    });
    let seconds = passes.fold(f64::INFINITY, f64::min);
    println!(
        "{name:24} {seconds:8.3} s {:8.2} M events/s {:8.0} MB/s",
        events as f64 / seconds / 1e6,
        size as f64 / seconds / 1e6
    );
}

fn main() {
    let events = std::env::var("HISTORY_BENCH_EVENTS")
        .ok()
        .and_then(|text| text.parse().ok())
        .unwrap_or(1_000_000);
    for (name, layout) in LAYOUTS {
        let text = history(layout, events);
        println!("\n{name}: {events} events, {:.0} MB", text.len() as f64 / 1e6);
        print_fastest(events, text.len(), "count newlines", || count_newlines(&text));
        print_fastest(events, text.len(), "read", || {
            read_bytes(text.as_bytes()).unwrap().operations.len()
        });
        if text.starts_with("{\"") {
            print_fastest(events, text.len(), "serde_json alone", || deserialize(&text));
        }
    }
}
