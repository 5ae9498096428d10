//! The register workload for a log service without a read. Only the lines of `[[node.agreement]]` can show a violation.

use super::{Argument, FinalOps, PlannedOperation, Workload};
use std::ops::RangeInclusive;
use std::sync::Arc;

/// The values of probes and final writes begin here. Other values are smaller.
const LATE_VALUE: u64 = 999_000_000;

pub struct WriteOnly(pub Arc<dyn Workload>);

fn write(key: u64, value: u64) -> PlannedOperation {
    PlannedOperation::new(key, "write", Argument::Fixed(value.into()))
}

impl Workload for WriteOnly {
    fn operation(&self, number: u64) -> PlannedOperation {
        write(self.0.operation(number).key, number + 1)
    }

    fn burst_ending_at(&self, number: u64) -> Option<u64> {
        self.0.burst_ending_at(number)
    }

    /// One unused key, because one final write makes the nodes apply all earlier entries.
    fn keys(&self, operations: u64) -> RangeInclusive<u64> {
        let unused = self.0.keys(operations).end() + 1;
        unused..=unused
    }

    fn probe(&self, operations: u64, client: u64) -> PlannedOperation {
        write(*self.keys(operations).end(), LATE_VALUE + 1 + client)
    }

    fn final_ops(&self, key: u64) -> FinalOps {
        FinalOps::once(write(key, LATE_VALUE))
    }
}
