//! Single writes to the registers of a group, and reads of the whole group, as in Jepsen's `long-fork`. Two
//! reads that disagree on the order of two writes are a long fork, which snapshot isolation forbids.
//!
//! The transactions use the descriptor's `rw-register` functions.

use super::transactions::{read_step, transaction};
use super::{FinalOps, Kind, PlannedOperation, Workload, operation_rng};
use checker::Model;
use rand::seq::SliceRandom;
use rand_chacha::ChaCha8Rng;
use serde_json::json;
use std::ops::RangeInclusive;
use std::sync::Arc;

/// Registers of a group.
const REGISTERS: u64 = 3;
/// Operations on a group, which start together: a write to each register, and reads.
const OPERATIONS: usize = 12;

pub static LONG_FORK: Kind = Kind {
    name: "long-fork",
    about: "single writes to three registers, and reads of all three: they must agree on the order of the writes; uses \
            the functions of rw-register",
    functions: &["txn"],
    optional: &[],
    returning: &["txn"],
    model: Model::RwRegister,
    make: &|rng, _, _| Arc::new(LongForkWorkload(rng)),
};

struct LongForkWorkload(ChaCha8Rng);

/// Reads all registers of a group. Groups are numbered from 1.
fn read_group(group: u64) -> PlannedOperation {
    let first = (group - 1) * REGISTERS + 1;
    transaction((first..first + REGISTERS).map(read_step).collect())
}

impl Workload for LongForkWorkload {
    fn operation(&self, number: u64) -> PlannedOperation {
        let (group, index) = (number / OPERATIONS as u64, number as usize % OPERATIONS);
        // The same order for all operations on the group.
        let mut order: Vec<u64> = (0..OPERATIONS as u64).collect();
        order.shuffle(&mut operation_rng(&self.0, group));
        match order[index] {
            register @ 0..REGISTERS => {
                let register = group * REGISTERS + register + 1;
                transaction(vec![json!(["w", register, register])])
            }
            _ => read_group(group + 1),
        }
    }

    fn burst_ending_at(&self, number: u64) -> Option<u64> {
        let is_last = (number + 1).is_multiple_of(OPERATIONS as u64);
        is_last.then_some(OPERATIONS as u64)
    }

    fn keys(&self, operations: u64) -> RangeInclusive<u64> {
        1..=operations.div_ceil(OPERATIONS as u64).max(1)
    }

    fn probe(&self, operations: u64, _: u64) -> PlannedOperation {
        read_group(*self.keys(operations).end())
    }

    fn final_ops(&self, group: u64) -> FinalOps {
        FinalOps::once(read_group(group))
    }

    /// There is no read-only operation, because the registers of earlier groups no longer change.
    fn read_only(&self, _: u64) -> Option<PlannedOperation> {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::super::Argument;
    use super::*;
    use isolation::{DataType, Level, Verdict};
    use rand::SeedableRng;

    /// Checks the transactions of a group, executed sequentially. Each read sees the writes that `is_seen`
    /// accepts for its index among the reads.
    fn check(is_seen: &dyn Fn(usize, u64) -> bool) -> isolation::Report {
        let workload = LongForkWorkload(ChaCha8Rng::seed_from_u64(5));
        let (mut writes, mut reads) = (Vec::new(), Vec::new());
        for number in 0..OPERATIONS as u64 {
            let Argument::Fixed(steps) = workload.operation(number).argument else {
                panic!("the argument of a transaction is fixed");
            };
            if steps[0][0] == "w" {
                writes.push(steps);
            } else {
                reads.push(steps);
            }
        }
        assert_eq!((writes.len() as u64, reads.len()), (REGISTERS, 9));
        for (index, steps) in reads.iter_mut().enumerate() {
            for step in steps.as_array_mut().unwrap() {
                let register = step[1].as_u64().unwrap();
                if is_seen(index, register) {
                    step[2] = json!(register);
                }
            }
        }
        let mut lines = String::new();
        for (process, steps) in writes.iter().chain(&reads).enumerate() {
            for kind in ["invoke", "ok"] {
                lines += &format!(r#"{{"process":{process},"type":"{kind}","f":"txn","value":{steps}}}"#);
                lines.push('\n');
            }
        }
        let history = history::read_bytes(lines.as_bytes()).unwrap();
        isolation::check(&history, DataType::Registers, Level::SnapshotIsolation).unwrap()
    }

    #[test]
    fn reads_that_disagree_on_the_order_of_two_writes_are_a_long_fork() {
        // The first read sees only register 1, the second only register 3.
        let report = check(&|read, register| match read {
            0 => register == 1,
            1 => register == 3,
            _ => true,
        });
        assert_eq!(report.verdict, Verdict::Broken);
        let names: Vec<&str> = report.anomalies.iter().map(|anomaly| anomaly.name).collect();
        assert!(names.contains(&"G-nonadjacent"), "{names:?}");
        // All reads agree that 1 was first.
        let report = check(&|read, register| read > 1 || register <= read as u64 + 1);
        assert_eq!(report.verdict, Verdict::Holds);
    }

    #[test]
    fn final_reads_reach_every_register() {
        let workload = LongForkWorkload(ChaCha8Rng::seed_from_u64(5));
        assert_eq!(workload.keys(25), 1..=3);
        assert_eq!(workload.final_ops(3).operation, read_group(3));
        assert_eq!(workload.operation(24).key, read_group(3).key);
    }
}
