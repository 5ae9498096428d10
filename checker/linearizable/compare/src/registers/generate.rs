//! Generates register histories from a seed.

use history::{History, NEVER, Operation, Outcome, Value};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

/// Parameters of a generated history.
#[derive(Clone, Copy, Debug)]
pub struct Case {
    /// Number of concurrent clients.
    pub clients: usize,
    /// Number of different values; 0 if every value is written once.
    pub values: i64,
    /// Share of operations with an unknown outcome, in thousandths.
    pub unknown_permille: u32,
    /// Number of registers.
    pub keys: usize,
    /// Whether reads near the end return wrong values.
    pub wrong: bool,
}

impl Case {
    /// The name of the case, such as `v5-p10-i50-k1-legal`.
    pub fn name(&self) -> String {
        let values = match self.values {
            0 => "unique".to_owned(),
            values => format!("v{values}"),
        };
        let verdict = if self.wrong { "wrong" } else { "legal" };
        format!(
            "{values}-p{}-i{}-k{}-{verdict}",
            self.clients, self.unknown_permille, self.keys
        )
    }
}

/// The pending operation of a client.
#[derive(Clone, Copy)]
struct Pending {
    number: usize,
    has_taken_effect: bool,
}

/// Indices in `History::functions`.
const READ: u8 = 0;
const WRITE: u8 = 1;
const CAS: u8 = 2;

fn value(n: i64) -> Value {
    Value::integer(n).unwrap()
}

/// Generates a history of 50% reads, 25% writes and 25% compare-and-sets. Each client runs its operations
/// sequentially.
pub fn generate(case: Case, operations: usize, seed: u64) -> History {
    let mut history = History {
        functions: ["read", "write", "cas"].map(str::to_owned).to_vec(),
        keys: (0..case.keys as i64).map(value).collect(),
        ..History::default()
    };
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let mut pending: Vec<Option<Pending>> = vec![None; case.clients];
    let mut processes: Vec<u32> = (0..case.clients as u32).collect();
    let mut abandoned: Vec<usize> = Vec::new();
    let mut state = vec![Value::NULL; case.keys];
    let mut pairs: Vec<(Value, Value)> = Vec::new();
    let (mut event, mut written) = (0u32, 0i64);
    while history.operations.len() < operations || pending.iter().any(Option::is_some) {
        // An abandoned operation may take effect later.
        if !abandoned.is_empty() && rng.random_bool(0.01) {
            let number = abandoned.swap_remove(rng.random_range(0..abandoned.len()));
            take_effect(&mut history, &mut state, &pairs, number);
            history.operations[number].outcome = Outcome::Info;
        }
        let client = rng.random_range(0..case.clients);
        let Some(current) = &mut pending[client] else {
            if history.operations.len() < operations {
                let key = rng.random_range(0..case.keys);
                let mut new = || match case.values {
                    0 => {
                        written += 1;
                        value(written)
                    }
                    values => value(rng.random_range(0..values)),
                };
                let (input, f) = match history.operations.len() % 4 {
                    0 => (new(), WRITE),
                    1 => {
                        let new = new();
                        // Some compare-and-sets have to succeed.
                        let old = match case.values {
                            0 => state[key],
                            _ => value(rng.random_range(0..case.values)),
                        };
                        pairs.push((old, new));
                        (history.values.intern(&pair(old, new)), CAS)
                    }
                    _ => (Value::NULL, READ),
                };
                pending[client] = Some(Pending {
                    number: history.operations.len(),
                    has_taken_effect: false,
                });
                history.operations.push(Operation {
                    input,
                    output: Value::NULL,
                    start_ns: u64::from(event) * 1000,
                    end_ns: u64::MAX,
                    invoke: event,
                    complete: NEVER,
                    process: processes[client],
                    key: key as u32,
                    node: u16::MAX,
                    f,
                    outcome: Outcome::Info,
                });
                event += 1;
            }
            continue;
        };
        if !current.has_taken_effect {
            current.has_taken_effect = true;
            if rng.random_ratio(case.unknown_permille, 1000) {
                abandoned.push(current.number);
                processes[client] += case.clients as u32;
                pending[client] = None;
            } else {
                let number = current.number;
                take_effect(&mut history, &mut state, &pairs, number);
            }
        } else {
            let number = current.number;
            pending[client] = None;
            let operation = &mut history.operations[number];
            operation.end_ns = u64::from(event) * 1000;
            if operation.outcome == Outcome::Ok {
                operation.complete = event;
            } else {
                operation.outcome = Outcome::Fail;
            }
            event += 1;
        }
    }
    history.events = event as usize;
    if case.wrong {
        let late = history.operations.len() * 19 / 20;
        let is_read = |operation: &&mut Operation| operation.f == READ && operation.outcome == Outcome::Ok;
        let reads = history.operations[late..].iter_mut().filter(is_read);
        for read in reads.take(if case.values == 0 { 1 } else { 20 }) {
            read.output = match case.values {
                0 => value(written / 2 + 1),
                values => value(rng.random_range(0..values)),
            };
        }
    }
    history
}

fn pair(old: Value, new: Value) -> serde_json::Value {
    serde_json::json!([old.as_integer(), new.as_integer()])
}

/// Applies an operation to the state, and sets its output and outcome.
fn take_effect(history: &mut History, state: &mut [Value], pairs: &[(Value, Value)], number: usize) {
    let operation = &mut history.operations[number];
    let state = &mut state[operation.key as usize];
    let succeeds = match operation.f {
        WRITE => {
            *state = operation.input;
            true
        }
        CAS => {
            // Every fourth operation is a compare-and-set.
            let (old, new) = pairs[number / 4];
            let succeeds = *state == old;
            if succeeds {
                *state = new;
            }
            succeeds
        }
        _ => {
            operation.output = *state;
            true
        }
    };
    operation.outcome = if succeeds { Outcome::Ok } else { Outcome::Fail };
}
