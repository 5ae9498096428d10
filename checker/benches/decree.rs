//! Measures checks of decrees, from file to verdict, compared with only reading the same file.
//!
//! The history has a million operations; `CHECKER_BENCH_OPERATIONS=10000000` sets another number.

#![expect(clippy::unwrap_used, reason = "a benchmark may panic")]

use checker::{Model, Verdict, check};
use history::{Event, EventType, Header, Writer, read_file};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use std::fs::File;
use std::io::{BufRead, BufReader, BufWriter};
use std::path::Path;
use std::time::{Duration, Instant};

const CLIENTS: usize = 10;
const OPERATIONS_PER_DECREE: u64 = 12;

/// Writes a valid history of ten clients, with a new decree (consensus instance) every twelve operations. 1%
/// of the operations have an unknown outcome, and 1% fail.
fn generate(path: &Path, operations: u64) {
    let header = Header {
        schema: history::SCHEMA.into(),
        run: "bench".into(),
        system: "paxos".into(),
        workload: "decree".into(),
        model: "decree".into(),
        seed: 1,
        nodes: (1..=5).map(|number| format!("n{number}")).collect(),
        clients: CLIENTS as u64,
        nemesis: vec![],
        client_timeout_ns: 1_000_000_000,
        failover_ns: None,
        served_by_primary: false,
        started_at: "2026-11-23T06:45:12Z".into(),
    };
    let mut writer = Writer::new(
        BufWriter::with_capacity(1 << 20, File::create(path).unwrap()),
        &header,
    )
    .unwrap();
    let mut rng = ChaCha8Rng::seed_from_u64(1);
    let mut process: Vec<u64> = (0..CLIENTS as u64).collect();
    let mut pending: Vec<Option<Event>> = vec![None; CLIENTS];
    let mut decided = std::collections::HashMap::<u64, u64>::new();
    let (mut started, mut time) = (0, 0);
    while started < operations || pending.iter().any(Option::is_some) {
        time += rng.random_range(10_000..200_000);
        let client = rng.random_range(0..CLIENTS);
        let Some(mut event) = pending[client].take() else {
            if started < operations {
                let key = started / OPERATIONS_PER_DECREE;
                let is_proposal = rng.random_bool(0.5);
                let mut event = Event {
                    index: 0,
                    time,
                    process: process[client],
                    kind: EventType::Invoke,
                    f: if is_proposal {
                        "propose".into()
                    } else {
                        "read".into()
                    },
                    key: Some(key.into()),
                    value: if is_proposal {
                        (started + 1).into()
                    } else {
                        serde_json::Value::Null
                    },
                    node: Some(format!("n{}", client % 5 + 1)),
                    error: None,
                };
                writer.event(&mut event).unwrap();
                pending[client] = Some(event);
                started += 1;
            }
            continue;
        };
        event.time = time;
        let key = event.key.as_ref().and_then(serde_json::Value::as_u64).unwrap();
        match rng.random_range(0..100) {
            0 => {
                event.kind = EventType::Info;
                event.value = serde_json::Value::Null;
                event.error = Some("timed out".into());
                process[client] += CLIENTS as u64;
            }
            1 => {
                event.kind = EventType::Fail;
                event.value = serde_json::Value::Null;
                event.error = Some("no majority answered in time".into());
            }
            _ => {
                if event.f == "propose" {
                    decided.entry(key).or_insert(event.value.as_u64().unwrap());
                }
                event.kind = EventType::Ok;
                event.value = decided
                    .get(&key)
                    .map_or(serde_json::Value::Null, |value| (*value).into());
                // Clients do not return to old decrees.
                if let Some(old) = key.checked_sub(1000) {
                    decided.remove(&old);
                }
            }
        }
        writer.event(&mut event).unwrap();
    }
}

fn file_to_verdict(path: &Path) -> usize {
    let history = read_file(path).unwrap();
    let analysis = check(&history, Model::Decree).unwrap();
    assert_eq!(analysis.verdict, Verdict::Valid);
    history.operations.len()
}

/// Deserializes the same lines with serde_json, without building operations.
fn deserialize(path: &Path) -> usize {
    let lines = BufReader::with_capacity(1 << 20, File::open(path).unwrap()).lines();
    let events = lines
        .skip(1)
        .map(|line| serde_json::from_str::<Event>(&line.unwrap()).unwrap());
    events.filter(|event| event.kind == EventType::Invoke).count()
}

fn timed(name: &str, operations: u64, work: impl FnOnce() -> usize) -> Duration {
    let start = Instant::now();
    std::hint::black_box(work());
    let took = start.elapsed();
    println!(
        "{name:24} {:8.3} s   {:8.2} M operations/s",
        took.as_secs_f64(),
        operations as f64 / took.as_secs_f64() / 1e6
    );
    took
}

/// Peak memory of this process in MiB.
fn peak_memory_mib() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    line.and_then(|line| line.split_whitespace().next()?.parse::<u64>().ok())
        .unwrap_or(0)
        / 1024
}

fn main() {
    let operations = std::env::var("CHECKER_BENCH_OPERATIONS")
        .ok()
        .and_then(|text| text.parse().ok())
        .unwrap_or(1_000_000);
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("history.jsonl");
    generate(&path, operations);
    let size = std::fs::metadata(&path).unwrap().len();
    println!("{operations} operations, {:.0} MB", size as f64 / 1e6);
    // Alternate the two measurements, so that background load affects both. The fastest passes are compared.
    let (mut read, mut verdict) = (Duration::MAX, Duration::MAX);
    for _ in 0..3 {
        let read_only = || read_file(&path).unwrap().operations.len();
        read = read.min(timed("read only", operations, read_only));
        verdict = verdict.min(timed("file to verdict", operations, || file_to_verdict(&path)));
    }
    println!(
        "file to verdict runs at {:.0} % of the speed of reading; peak memory {} MiB",
        read.as_secs_f64() / verdict.as_secs_f64() * 100.0,
        peak_memory_mib()
    );
    timed("serde_json alone", operations, || deserialize(&path));
    let history = read_file(&path).unwrap();
    timed("check alone", operations, || {
        check(&history, Model::Decree).unwrap().violations.len()
    });
}
