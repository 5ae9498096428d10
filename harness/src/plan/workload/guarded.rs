//! Registers that are written in transactions conditional on *all* keys. The system has to read a thousand
//! keys before it writes one, which widens the window for races between the reads and the write.
//!
//! Each of the thousand guard keys is written once, before the first fault. The other keys are used as in
//! `register`.

use super::mixed::Mixed;
use super::{Argument, PlannedOperation, Workload};
use serde_json::{Value, json};
use std::ops::RangeInclusive;

/// Number of keys that exist from the beginning.
const GUARDS: u64 = 1000;

/// Wraps a plain register workload, and shifts its keys and values past the guard keys.
pub struct GuardedWorkload(pub Mixed);

impl Workload for GuardedWorkload {
    fn operation(&self, number: u64) -> PlannedOperation {
        shifted(self.0.operation(number))
    }

    fn update(&self, number: u64) -> Option<PlannedOperation> {
        self.0.update(number).map(shifted)
    }

    fn burst_ending_at(&self, number: u64) -> Option<u64> {
        self.0.burst_ending_at(number)
    }

    fn keys(&self, operations: u64) -> RangeInclusive<u64> {
        1..=*self.0.keys(operations).end() + GUARDS
    }

    fn setup_ops(&self) -> Vec<PlannedOperation> {
        let write = |key: u64| PlannedOperation::new(key, "write", Argument::Fixed(json!(key)));
        (1..=GUARDS).map(write).collect()
    }
}

/// The same operation with a key and a value that the setup does not use.
fn shifted(operation: PlannedOperation) -> PlannedOperation {
    PlannedOperation {
        key: operation.key + GUARDS,
        argument: match operation.argument {
            Argument::Fixed(Value::Number(value)) => {
                Argument::Fixed(json!(value.as_u64().map(|value| value + GUARDS)))
            }
            other => other,
        },
        ..operation
    }
}

#[cfg(test)]
mod tests {
    use super::super::Kind;
    use super::*;

    #[test]
    fn later_writes_repeat_neither_the_keys_nor_the_values_of_the_setup() {
        let workload = Kind::find("guarded").unwrap().make(3, 12, 8, &|_| true);
        let setup = workload.setup_ops();
        assert_eq!(setup.len() as u64, GUARDS);
        for number in 0..5_000 {
            let operation = workload.operation(number);
            assert!(operation.key > GUARDS && workload.keys(number + 1).contains(&operation.key));
            let is_new = |other: &PlannedOperation| other.argument != operation.argument;
            assert!(operation.f == "read" || setup.iter().all(is_new));
        }
    }
}
