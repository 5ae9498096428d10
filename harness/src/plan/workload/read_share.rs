//! `--read-share`: overrides a workload's share of reads.
//!
//! An operation that becomes a read or an update keeps its key, so the keys and bursts of the workload are
//! unchanged. For `txn` and `rw-register`, `transactions` applies the share to the steps instead.

use super::{FinalOps, PlannedOperation, Workload, operation_rng};
use nemesis::random::stream;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use std::ops::RangeInclusive;
use std::sync::Arc;

/// Random stream that decides which operations are reads.
const STREAM_READS: u64 = 103;

pub struct ReadShare {
    workload: Arc<dyn Workload>,
    rng: ChaCha8Rng,
    share: f64,
}

impl ReadShare {
    /// Changes the share of reads to `share`, from 0 to 1. A workload without reads is unchanged.
    pub fn new(workload: Arc<dyn Workload>, seed: u64, share: f64) -> ReadShare {
        let rng = stream(seed, STREAM_READS);
        ReadShare { workload, rng, share }
    }
}

impl Workload for ReadShare {
    fn operation(&self, number: u64) -> PlannedOperation {
        let planned = self.workload.operation(number);
        let mut rng = operation_rng(&self.rng, number);
        let other = match (rng.random_bool(self.share), planned.is_update()) {
            (true, true) => {
                let read = self.workload.read_only(planned.key);
                read.map(|read| read.movable(&mut rng))
            }
            (false, false) => self.workload.update(number),
            _ => None,
        };
        other.unwrap_or(planned)
    }

    fn burst_ending_at(&self, number: u64) -> Option<u64> {
        self.workload.burst_ending_at(number)
    }

    fn keys(&self, operations: u64) -> RangeInclusive<u64> {
        self.workload.keys(operations)
    }

    fn setup_ops(&self) -> Vec<PlannedOperation> {
        self.workload.setup_ops()
    }

    fn probe(&self, operations: u64, client: u64) -> PlannedOperation {
        self.workload.probe(operations, client)
    }

    fn final_ops(&self, key: u64) -> FinalOps {
        self.workload.final_ops(key)
    }

    fn read_only(&self, key: u64) -> Option<PlannedOperation> {
        self.workload.read_only(key)
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Argument, Kind};
    use super::*;
    use std::collections::BTreeSet;

    fn workload(name: &str) -> Arc<dyn Workload> {
        Kind::find(name).unwrap().make(5, 12, 8, &|_| true)
    }

    #[test]
    fn the_share_of_reads_is_the_requested_one_and_keys_stay() {
        for name in [
            "register",
            "cas-register",
            "multi-key",
            "guarded",
            "set",
            "append",
            "jobs",
        ] {
            let original = workload(name);
            for share in [0.1, 0.9] {
                let changed = ReadShare::new(workload(name), 5, share);
                let operations: Vec<_> = (0..4_000).map(|number| changed.operation(number)).collect();
                let reads = operations.iter().filter(|operation| !operation.is_update());
                let reads = reads.count() as f64 / 4_000.0;
                assert!((share - 0.03..share + 0.03).contains(&reads), "{name}: {reads}");
                for (operation, number) in operations.iter().zip(0..) {
                    assert_eq!(operation.key, original.operation(number).key, "{name}");
                }
            }
        }
    }

    #[test]
    fn reads_of_the_latest_updates_stay_as_they_are() {
        let original = workload("txn");
        let changed = ReadShare::new(Arc::clone(&original), 5, 0.9);
        // By then, the first keys are no longer in use.
        let last = original.operation(4_000);
        assert_eq!(changed.read_only(last.key), original.read_only(last.key));
    }

    #[test]
    fn every_value_is_still_written_once() {
        for name in ["register", "set", "multi-key"] {
            let changed = ReadShare::new(workload(name), 5, 0.1);
            let mut values = BTreeSet::new();
            for number in 0..4_000 {
                let operation = changed.operation(number);
                let Argument::Fixed(argument) = &operation.argument else {
                    panic!("{operation:?}");
                };
                let steps = argument.as_array().cloned();
                let steps = steps.unwrap_or_else(|| vec![serde_json::json!([operation.f, "", argument])]);
                for step in steps.iter().filter(|step| step[0] == "write" || step[0] == "add") {
                    assert!(values.insert(step[2].as_u64().unwrap()), "{name}: {step}");
                }
            }
            assert!(values.len() > 3_000, "{name}: {}", values.len());
        }
    }
}
