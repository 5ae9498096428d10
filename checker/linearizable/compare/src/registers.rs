//! Measures how long `checker`, `porcupine-rs` and `todc-utils` take to check register histories.
//!
//! The first row has all recorded register histories in this repository, or in the directory
//! `HARNESS_HISTORIES`, which needs a `verdicts.tsv` as in `checker/history/tests/histories`. The other rows
//! are generated.
//!
//! The other checkers get only the calls that may have taken effect, converted to their types. `todc-utils`
//! has no keys, so it gets each register separately. `checker` gets the unmodified history, and is measured
//! three times: for the verdict alone, with a verified order or an explained counterexample, and with the
//! general search, which does not know that the object is a register.
//!
//! Read next: `models` for the registers, `generate` for the histories.

mod generate;
mod models;

use crate::{ROUNDS, median, timed};
use checker::{Calls, Limits, Model, SearchResult, Verdict, check, check_calls};
use generate::{Case, generate};
use history::History;
use models::{Actions, Call, CustomRegister, KeyedCall, actions, calls, operations};
use porcupine_rs::{CheckResult, Operation, check_operations_timeout};
use std::path::PathBuf;
use std::time::{Duration, Instant};
use todc_utils::{History as TodcHistory, WGLChecker};

/// No further round begins after this time.
const ROW_TIME_MAX: Duration = Duration::from_secs(30);
/// Time limit of `porcupine-rs` and of the general search for each history. `todc-utils` has none.
const CHECK_TIME_MAX: Duration = Duration::from_secs(20);

/// Histories that are measured together.
struct Row {
    name: String,
    histories: Vec<History>,
    /// Whether `todc-utils` decides them within minutes.
    has_todc: bool,
}

/// Prints a row for each case with `filter` in its name.
pub fn run(filter: &str) {
    println!(
        "{:36} {:>10} {:>12} {:>15} {:>21} {:>21}",
        "milliseconds", "verdict", "with proof", "general search", "porcupine-rs", "todc-utils"
    );
    for row in rows().iter().filter(|row| row.name.contains(filter)) {
        measure(row);
    }
}

/// The recorded histories of registers.
fn recorded() -> Row {
    let default = || {
        PathBuf::from(concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../history/tests/histories"
        ))
    };
    let directory = std::env::var_os("HARNESS_HISTORIES").map_or_else(default, PathBuf::from);
    let table = std::fs::read_to_string(directory.join("verdicts.tsv")).unwrap();
    let read = |line: &str| {
        let mut fields = line.split('\t');
        let file = fields.next()?;
        (fields.next()? == "cas-register").then(|| history::read_file(&directory.join(file)).unwrap())
    };
    let histories: Vec<History> = table.lines().filter_map(read).collect();
    Row {
        name: format!("{} recorded", histories.len()),
        histories,
        has_todc: true,
    }
}

fn rows() -> Vec<Row> {
    let case = |values, clients, wrong| Case {
        clients,
        values,
        unknown_permille: 0,
        keys: 1,
        wrong,
    };
    let one = |case: Case, operations: usize, has_todc| Row {
        name: format!("{}-{operations}", case.name()),
        histories: vec![generate(case, operations, 1)],
        has_todc,
    };
    // Like Jepsen's logs of etcd: 170 operations of five clients on one register with five values,
    // up to 19 of them with an unknown outcome.
    let etcd = |wrong| {
        let case = Case {
            unknown_permille: 90,
            ..case(5, 5, wrong)
        };
        Row {
            name: format!("100 like etcd's, {}", if wrong { "wrong" } else { "legal" }),
            histories: (0..100).map(|seed| generate(case, 170, seed)).collect(),
            has_todc: true,
        }
    };
    let many_keys = Case {
        keys: 1000,
        ..case(5, 10, false)
    };
    vec![
        recorded(),
        etcd(false),
        etcd(true),
        one(case(5, 10, false), 500, true),
        one(case(5, 10, true), 500, false),
        one(case(5, 20, false), 500, true),
        one(case(5, 10, false), 5_000, true),
        one(case(5, 10, false), 50_000, false),
        one(case(0, 10, false), 500, true),
        one(case(0, 10, false), 5_000, true),
        one(case(0, 10, true), 500, true),
        one(many_keys, 50_000, true),
    ]
}

/// The histories of a row, converted for the general search and the other checkers.
struct Converted {
    calls: Vec<Vec<Calls<Call, ()>>>,
    operations: Vec<Vec<Operation<KeyedCall>>>,
    actions: Vec<Vec<Actions>>,
}

/// The verdict on each history; `None` if a search reached its limit.
type Verdicts = Vec<Option<bool>>;

fn measure(row: &Row) {
    let histories = &row.histories;
    let converted = Converted {
        calls: histories.iter().map(calls).collect(),
        operations: histories.iter().map(operations).collect(),
        actions: histories.iter().map(actions).collect(),
    };
    let mut times: [Vec<Duration>; 5] = Default::default();
    let (mut general_decides, mut porcupine_decides) = (true, true);
    let start = Instant::now();
    for round in 0..ROUNDS {
        if round > 0 && start.elapsed() > ROW_TIME_MAX {
            break;
        }
        let verdicts: Vec<bool> = timed(&mut times[0], || histories.iter().map(is_legal).collect());
        let proven: Verdicts = timed(&mut times[1], || {
            let verdict = |history: &History| check(history, Model::CasRegister).unwrap().verdict;
            let verdicts = histories.iter().map(verdict);
            verdicts.map(|verdict| Some(verdict == Verdict::Valid)).collect()
        });
        let general: Verdicts = timed(&mut times[2], || {
            converted.calls.iter().map(|keys| general_search(keys)).collect()
        });
        let porcupine: Verdicts = timed(&mut times[3], || {
            converted
                .operations
                .iter()
                .map(|history| porcupine(history))
                .collect()
        });
        assert!(agree(row, "with proof", &verdicts, &proven));
        general_decides &= agree(row, "general search", &verdicts, &general);
        porcupine_decides &= agree(row, "porcupine-rs", &verdicts, &porcupine);
        if row.has_todc {
            // `todc-utils` consumes its histories, so build them again in each round.
            let keys = |keys: &Vec<Actions>| keys.iter().cloned().map(TodcHistory::from_actions).collect();
            let histories: Vec<Vec<TodcHistory<KeyedCall>>> = converted.actions.iter().map(keys).collect();
            let todc: Verdicts = timed(&mut times[4], || histories.into_iter().map(todc).collect());
            agree(row, "todc-utils", &verdicts, &todc);
        }
    }
    let [verdict, proof, general, porcupine, todc] =
        times.map(|times| if times.is_empty() { 0.0 } else { median(times) });
    let limited = |milliseconds: f64, decides: bool| {
        if decides {
            format!("{milliseconds:.2}")
        } else {
            format!(">{milliseconds:.2}")
        }
    };
    let compared = |milliseconds: f64, decides: bool| {
        let times = milliseconds / verdict;
        format!("{} ({times:.1}x)", limited(milliseconds, decides))
    };
    println!(
        "{:36} {verdict:10.2} {proof:12.2} {:>15} {:>21} {:>21}",
        row.name,
        limited(general, general_decides),
        compared(porcupine, porcupine_decides),
        if row.has_todc {
            compared(todc, true)
        } else {
            "not measured".to_owned()
        }
    );
}

/// Panics if a verdict differs from ours. Returns whether all histories were decided.
fn agree(row: &Row, checker: &str, ours: &[bool], others: &Verdicts) -> bool {
    for (number, (ours, other)) in ours.iter().zip(others).enumerate() {
        assert!(
            other.is_none_or(|other| other == *ours),
            "{}, history {number}: {checker} has another verdict",
            row.name
        );
    }
    others.iter().all(Option::is_some)
}

/// Whether every register has a legal order.
fn is_legal(history: &History) -> bool {
    let orders = Model::CasRegister
        .witnesses(history, &checker::Settings::default())
        .unwrap();
    orders.len() == history.keys.len()
}

fn general_search(keys: &[Calls<Call, ()>]) -> Option<bool> {
    let limits = Limits {
        time: Some(CHECK_TIME_MAX),
        memory_bytes: Some(1 << 30),
    };
    let mut results = keys
        .iter()
        .map(|calls| check_calls(&CustomRegister, calls, &limits));
    match results.find(|result| !result.is_legal()) {
        None => Some(true),
        Some(SearchResult::Unknown(_)) => None,
        Some(_) => Some(false),
    }
}

fn porcupine(history: &[Operation<KeyedCall>]) -> Option<bool> {
    match check_operations_timeout(history, CHECK_TIME_MAX) {
        CheckResult::Unknown => None,
        result => Some(result == CheckResult::Ok),
    }
}

fn todc(keys: Vec<TodcHistory<KeyedCall>>) -> Option<bool> {
    Some(keys.into_iter().all(WGLChecker::<KeyedCall>::is_linearizable))
}
