//! Workloads for a system whose requests contain no key, such as a single-decree Paxos server.
//!
//! Such a system has one object. With several keys in the history, the checker would treat it as several
//! objects, each of which returns values that were written to another.

use super::{FinalOps, PlannedOperation, Workload};
use std::ops::RangeInclusive;
use std::sync::Arc;

/// Key of the object in the history.
const KEY: u64 = super::LASTING_KEY;

/// Wraps another workload, and moves all its operations to one object.
pub struct SingleObject(pub Arc<dyn Workload>);

fn on_the_object(operation: PlannedOperation) -> PlannedOperation {
    PlannedOperation {
        key: KEY,
        ..operation
    }
}

impl Workload for SingleObject {
    fn operation(&self, number: u64) -> PlannedOperation {
        on_the_object(self.0.operation(number))
    }

    fn update(&self, number: u64) -> Option<PlannedOperation> {
        self.0.update(number).map(on_the_object)
    }

    fn burst_ending_at(&self, number: u64) -> Option<u64> {
        self.0.burst_ending_at(number)
    }

    fn keys(&self, _operations: u64) -> RangeInclusive<u64> {
        KEY..=KEY
    }

    fn setup_ops(&self) -> Vec<PlannedOperation> {
        self.0.setup_ops().into_iter().map(on_the_object).collect()
    }

    fn probe(&self, operations: u64, client: u64) -> PlannedOperation {
        on_the_object(self.0.probe(operations, client))
    }

    fn final_ops(&self, _key: u64) -> FinalOps {
        self.0.final_ops(KEY)
    }
}

#[cfg(test)]
mod tests {
    use super::super::Kind;
    use super::*;

    #[test]
    fn every_operation_of_every_workload_has_the_same_key() {
        for kind in Kind::every().filter(|kind| !kind.has_isolation()) {
            let workload = SingleObject(kind.make(3, 12, 8, &|f| f != "txn"));
            let mut operations = workload.setup_ops();
            for number in 0..200 {
                operations.extend([workload.operation(number), workload.probe(number, 2)]);
                operations.extend(workload.update(number));
            }
            operations.extend(workload.keys(200).map(|key| workload.final_ops(key).operation));
            assert!(
                operations.iter().all(|operation| operation.key == KEY),
                "{}",
                kind.name
            );
        }
    }
}
