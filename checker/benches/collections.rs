//! Measures checks of queues, stacks, priority queues and locks, from file to verdict, compared with only
//! reading the same file.
//!
//! Ten clients run half a million operations (a million events); `CHECKER_BENCH_OPERATIONS` sets another
//! number. An argument filters the cases by a substring of their names.

#![expect(clippy::unwrap_used, reason = "a benchmark may panic")]

use checker::{Limits, Model, Settings};
use history::read_file;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use std::collections::{BTreeSet, VecDeque};
use std::fmt::Write as _;
use std::path::Path;
use std::time::{Duration, Instant};

const CLIENTS: usize = 10;

/// Parameters of a generated history.
#[derive(Clone, Copy)]
struct Case {
    name: &'static str,
    model: Model,
    /// Number of distinct values. `None` gives each operation a unique value.
    values: Option<u64>,
    /// Share of operations with an unknown outcome, in thousandths.
    unknown_permille: u32,
    /// Whether a response near the end is wrong.
    wrong: bool,
}

/// A pending operation: whether it adds, its value, and its response once it has taken effect. The inner
/// `None` means that the operation failed.
type Pending = (bool, u64, Option<Option<String>>);

/// The object that the clients use.
#[derive(Default)]
struct Object {
    queue: VecDeque<u64>,
    sorted: BTreeSet<(u64, u64)>,
    holder: Option<usize>,
    serial: u64,
}

impl Object {
    /// Applies an operation. Returns the response as JSON; `None` if the operation fails.
    fn apply(&mut self, model: Model, client: usize, adds: bool, value: u64) -> Option<String> {
        self.serial += 1;
        let element = |value: Option<u64>| Some(value.map_or("null".to_owned(), |value| value.to_string()));
        match (model, adds) {
            (Model::Mutex | Model::OwnedMutex, true) if self.holder.is_none() => {
                self.holder = Some(client);
                Some("null".to_owned())
            }
            (Model::Mutex | Model::OwnedMutex, false) if self.holder == Some(client) => {
                self.holder = None;
                Some("null".to_owned())
            }
            (Model::Mutex | Model::OwnedMutex, _) => None,
            (Model::PriorityQueue, true) => {
                self.sorted.insert((value, self.serial));
                Some(value.to_string())
            }
            (_, true) => {
                self.queue.push_back(value);
                Some(value.to_string())
            }
            (Model::PriorityQueue, false) => element(self.sorted.pop_first().map(|(value, _)| value)),
            (Model::Stack, false) => element(self.queue.pop_back()),
            (_, false) => element(self.queue.pop_front()),
        }
    }
}

/// Writes a history. Each operation takes effect at a random moment between its invocation and its
/// completion.
fn generate(path: &Path, case: Case, operations: u64) {
    let mut rng = ChaCha8Rng::seed_from_u64(1);
    let (add, remove) = match case.model {
        Model::Stack => ("push", "pop"),
        Model::PriorityQueue => ("insert", "delete-min"),
        Model::Mutex | Model::OwnedMutex => ("acquire", "release"),
        _ => ("enqueue", "dequeue"),
    };
    let mut process: Vec<usize> = (0..CLIENTS).collect();
    let mut pending: Vec<Option<Pending>> = vec![None; CLIENTS];
    let mut object = Object::default();
    let (mut started, mut time) = (0u64, 0u64);
    let mut wrong = case.wrong;
    let mut text = String::new();
    while started < operations || pending.iter().any(Option::is_some) {
        time += rng.random_range(1_000..20_000);
        let client = rng.random_range(0..CLIENTS);
        let mut line = |kind: &str, adds: bool, value: &str| {
            let f = if adds { add } else { remove };
            let process = process[client];
            writeln!(
                text,
                r#"{{"process":{process},"type":"{kind}","f":"{f}","value":{value},"time":{time}}}"#
            )
            .unwrap();
        };
        match pending[client].take() {
            None if started < operations => {
                let adds = match case.model {
                    Model::Mutex | Model::OwnedMutex => object.holder != Some(client),
                    _ => rng.random_bool(0.5),
                };
                let value = match (case.model, case.values) {
                    (Model::PriorityQueue, None) => started * 7_919 % 1_000_003,
                    (_, None) => started,
                    (_, Some(values)) => rng.random_range(0..values),
                };
                let is_lock = matches!(case.model, Model::Mutex | Model::OwnedMutex);
                let argument = if adds && !is_lock {
                    value.to_string()
                } else {
                    "null".into()
                };
                line("invoke", adds, &argument);
                pending[client] = Some((adds, value, None));
                started += 1;
            }
            None => {}
            Some((adds, value, None)) => {
                let response = object.apply(case.model, client, adds, value);
                pending[client] = Some((adds, value, Some(response)));
            }
            Some((adds, value, Some(response))) => {
                // A lock that is never released would end the run.
                let may_crash = !matches!(case.model, Model::Mutex | Model::OwnedMutex) || response.is_none();
                match response {
                    _ if may_crash && rng.random_range(0..1000) < case.unknown_permille => {
                        line("info", adds, "null");
                        process[client] += CLIENTS;
                    }
                    Some(_) if wrong && started > operations / 100 * 95 && !adds => {
                        wrong = false;
                        let is_lock = matches!(case.model, Model::Mutex | Model::OwnedMutex);
                        line(
                            "ok",
                            adds,
                            &if is_lock {
                                "null".to_owned()
                            } else {
                                value.to_string()
                            },
                        );
                        let again = format!(
                            r#"{{"process":{},"type":"invoke","f":"{add}","value":1,"time":{time}}}"#,
                            process[client]
                        );
                        if is_lock {
                            // Two other clients acquire the lock at once.
                            for number in [1, 2] {
                                let other = again.replace(
                                    &format!("\"process\":{}", process[client]),
                                    &format!("\"process\":9{number}"),
                                );
                                writeln!(text, "{other}").unwrap();
                                writeln!(text, "{}", other.replace("invoke", "ok")).unwrap();
                            }
                        }
                    }
                    Some(response) => line("ok", adds, &response),
                    None => line("fail", adds, "null"),
                }
            }
        }
    }
    std::fs::write(path, text).unwrap();
}

fn timed<T>(work: impl FnOnce() -> T) -> (T, Duration) {
    let start = Instant::now();
    let result = work();
    (result, start.elapsed())
}

fn main() {
    let operations = std::env::var("CHECKER_BENCH_OPERATIONS")
        .ok()
        .and_then(|text| text.parse().ok())
        .unwrap_or(500_000);
    let filter = std::env::args()
        .skip(1)
        .find(|argument| !argument.starts_with("--"));
    let case = |name, model| Case {
        name,
        model,
        values: None,
        unknown_permille: 0,
        wrong: false,
    };
    let mut cases = Vec::new();
    for (name, model) in [
        ("queue", Model::Queue),
        ("priority queue", Model::PriorityQueue),
        ("stack", Model::Stack),
        ("mutex", Model::Mutex),
        ("owned mutex", Model::OwnedMutex),
    ] {
        let legal = case(name, model);
        cases.extend([
            legal,
            Case { wrong: true, ..legal },
            Case {
                unknown_permille: 10,
                ..legal
            },
            Case {
                unknown_permille: 100,
                ..legal
            },
        ]);
    }
    let five = Case {
        values: Some(5),
        ..case("queue of five values", Model::Queue)
    };
    cases.extend([
        five,
        Case { wrong: true, ..five },
        Case {
            unknown_permille: 10,
            ..five
        },
    ]);
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("history.jsonl");
    let options = Settings {
        limits: Limits {
            time: Some(Duration::from_secs(60)),
            memory_bytes: Some(4 << 30),
        },
        ..Settings::default()
    };
    println!("{operations} operations, {CLIENTS} clients");
    for case in cases {
        if filter
            .as_ref()
            .is_some_and(|filter| !case.name.contains(filter.as_str()))
        {
            continue;
        }
        generate(&path, case, operations);
        let (_, read) = timed(|| read_file(&path).unwrap().operations.len());
        let (analysis, verdict) = timed(|| case.model.check(&read_file(&path).unwrap(), &options));
        let analysis = match analysis {
            Ok(analysis) => analysis,
            Err(error) => {
                println!("{:22} {error}", case.name);
                continue;
            }
        };
        let sentence = analysis
            .violations
            .first()
            .map(|violation| violation.sentence.clone());
        println!(
            "{:22} {:4} ‰ unknown {}  read {:6.3} s  to verdict {:7.3} s  {:5} MB  {:?}  {}  {}",
            case.name,
            case.unknown_permille,
            if case.wrong { "late error" } else { "          " },
            read.as_secs_f64(),
            verdict.as_secs_f64(),
            analysis.stats.peak_bytes >> 20,
            analysis.verdict,
            analysis.stats.algorithm,
            sentence.unwrap_or_default(),
        );
    }
}
