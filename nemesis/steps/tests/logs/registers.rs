//! The state machine of the replicas, and a check of its calls by brute force.

use std::collections::BTreeMap;

use serde_json::Value;
use steps::{Attempt, Call, Outcome};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Command {
    #[default]
    Nothing,
    Read(u64),
    Write(u64, i64),
    Cas(u64, i64, i64),
}

#[derive(Debug, Clone, Default)]
pub struct Registers(BTreeMap<u64, i64>);

impl Command {
    pub fn of(call: &Call) -> Command {
        let number = |value: &Value| value.as_i64().unwrap();
        match &call.argument {
            None => Command::Read(call.key),
            Some(Value::Array(pair)) => Command::Cas(call.key, number(&pair[0]), number(&pair[1])),
            Some(value) => Command::Write(call.key, number(value)),
        }
    }
}

impl Registers {
    pub fn get(&self, key: u64) -> Option<i64> {
        self.0.get(&key).copied()
    }

    pub fn execute(&mut self, command: Command) -> Outcome {
        match command {
            Command::Read(key) => return Outcome::Ok(self.get(key).into()),
            Command::Cas(key, old, _) if self.0.get(&key) != Some(&old) => return Outcome::Fail,
            Command::Write(key, value) | Command::Cas(key, _, value) => drop(self.0.insert(key, value)),
            Command::Nothing => {}
        }
        Outcome::Ok(Value::Null)
    }
}

/// Whether the calls on a decree agree.
pub fn has_one_value(calls: &[Call]) -> bool {
    let mut values = calls
        .iter()
        .filter(|call| call.is_ok() && call.outcome != Outcome::Ok(Value::Null));
    values
        .next()
        .is_none_or(|first| values.all(|call| call.outcome == first.outcome))
}

/// The index of the call that a call repeats, or else of the call itself.
pub fn first_attempt(calls: &[Call], index: usize) -> usize {
    let is_first = |call: &Call| call.attempt != Attempt::Retry && call.has_request_of(&calls[index]);
    calls[..=index].iter().rposition(is_first).unwrap_or(index)
}

/// The calls on a key, with all attempts of an update as one call.
fn operations(calls: &[Call], key: u64) -> Vec<Call> {
    let mut operations = BTreeMap::new();
    for (index, call) in calls.iter().enumerate().filter(|(_, call)| call.key == key) {
        let first = operations
            .entry(first_attempt(calls, index))
            .or_insert(call.clone());
        if !first.is_ok() {
            (first.ended, first.outcome) = (call.ended, call.outcome.clone());
        }
    }
    operations.into_values().collect()
}

pub fn is_linearizable(calls: &[Call], key: u64) -> bool {
    let calls = operations(calls, key);
    let is_seen = |value: i64| {
        calls.iter().any(|call| {
            call.outcome == Outcome::Ok(value.into())
                || matches!(Command::of(call), Command::Cas(_, old, _) if old == value)
        })
    };
    // An open update that no call has seen can take effect last. Trying its other positions would take exponential time.
    let matters = |call: &&Call| match Command::of(call) {
        _ if call.is_ok() => true,
        Command::Write(_, value) | Command::Cas(_, _, value) => {
            call.outcome != Outcome::Fail && is_seen(value)
        }
        _ => false,
    };
    let calls = Vec::from_iter(calls.iter().filter(matters));
    has_order(&calls, &Registers::default())
}

fn has_order(calls: &[&Call], state: &Registers) -> bool {
    let Some(first_end) = calls
        .iter()
        .filter(|call| call.is_ok())
        .filter_map(|call| call.ended)
        .min()
    else {
        return true;
    };
    (0..calls.len())
        .filter(|&next| calls[next].started <= first_end)
        .any(|next| {
            let mut state = state.clone();
            let outcome = state.execute(Command::of(calls[next]));
            (!calls[next].is_ok() || calls[next].outcome == outcome)
                && has_order(&[&calls[..next], &calls[next + 1..]].concat(), &state)
        })
}
