//! The Maelstrom workloads that have a checker.
//!
//! Only lin-kv uses many objects. The others use one object for all operations, as in Maelstrom.
//!
//! Read next: `logs` for kafka, `workload::transactions` for transactions.

mod logs;

use super::mixed::Mixed;
use super::transactions::TransactionWorkload;
use super::{Argument, FinalOps, Kind, PlannedOperation, Workload, operation_rng, recipes};
use checker::Model;
use isolation::DataType;
use protocols::maelstrom;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};
use std::ops::RangeInclusive;
use std::sync::Arc;

const ONLY_KEY: u64 = 1;
/// Share of reads. It is half, as in Maelstrom, whose statistics are per operation.
const READS: f64 = 0.5;
/// Maximum amount of one addition to a counter.
const AMOUNT_MAX: i64 = 5;

static ECHO: Kind = Kind {
    name: "echo",
    about: "requests that the node has to echo",
    functions: &["echo"],
    optional: &[],
    returning: &["echo"],
    model: Model::Echo,
    make: &|rng, _, _| Arc::new(SingleKey::new(rng, Function::Echo)),
};
static LIN_KV: Kind = Kind {
    name: "lin-kv",
    about: "reads, writes and compare-and-set on many keys; linearizable",
    functions: &["read", "write", "cas"],
    optional: &[],
    returning: &["read"],
    model: Model::CasRegister,
    make: &|rng, keys, _| Arc::new(Mixed::new(rng, keys, recipes::cas_register())),
};
static UNIQUE_IDS: Kind = Kind {
    name: "unique-ids",
    about: "ids, all of them different",
    functions: &["generate"],
    optional: &[],
    returning: &["generate"],
    model: Model::UniqueIds,
    make: &|rng, _, _| Arc::new(SingleKey::new(rng, Function::GenerateId)),
};
static BROADCAST: Kind = Kind {
    name: "broadcast",
    about: "elements that must reach every node",
    functions: &["add", "read"],
    optional: &[],
    returning: &["read"],
    model: Model::EventualSet,
    make: &|rng, _, _| Arc::new(SingleKey::new(rng, Function::AddElement)),
};
static G_SET: Kind = Kind {
    name: "g-set",
    about: "a grow-only set that must converge",
    ..BROADCAST
};
static G_COUNTER: Kind = Kind {
    name: "g-counter",
    about: "a grow-only counter that must converge",
    functions: &["add", "read"],
    optional: &[],
    returning: &["read"],
    model: Model::EventualCounter,
    make: &|rng, _, _| Arc::new(SingleKey::new(rng, Function::AddAmount { min: 0 })),
};
static PN_COUNTER: Kind = Kind {
    name: "pn-counter",
    about: "a counter that grows and shrinks, and must converge",
    make: &|rng, _, _| Arc::new(SingleKey::new(rng, Function::AddAmount { min: -AMOUNT_MAX })),
    ..G_COUNTER
};
static KAFKA: Kind = Kind {
    name: "kafka",
    about: "sends to logs with offsets, and polls",
    functions: &["send", "poll", "assign"],
    optional: &[],
    returning: &["send", "poll"],
    model: Model::Kafka,
    make: &|rng, _, _| Arc::new(logs::Logs::new(rng)),
};
static TXN_RW_REGISTER: Kind = Kind {
    name: "txn-rw-register",
    about: "transactions that read and write registers",
    functions: &["txn"],
    optional: &[],
    returning: &["txn"],
    model: Model::RwRegister,
    make: &|rng, _, options| Arc::new(TransactionWorkload::new(rng, DataType::Registers, options)),
};
static READ_UNCOMMITTED: Kind = Kind {
    model: Model::ReadUncommitted,
    ..TXN_RW_REGISTER
};
static READ_COMMITTED: Kind = Kind {
    model: Model::ReadCommitted,
    ..TXN_RW_REGISTER
};
static TXN_LIST_APPEND: Kind = Kind {
    name: "txn-list-append",
    about: "transactions that read and append to lists",
    model: Model::ListAppend,
    make: &|rng, _, options| Arc::new(TransactionWorkload::new(rng, DataType::Lists, options)),
    ..TXN_RW_REGISTER
};

pub fn kind(workload: maelstrom::Workload) -> &'static Kind {
    match workload {
        maelstrom::Workload::Echo => &ECHO,
        maelstrom::Workload::LinKv => &LIN_KV,
        maelstrom::Workload::UniqueIds => &UNIQUE_IDS,
        maelstrom::Workload::Broadcast => &BROADCAST,
        maelstrom::Workload::GSet => &G_SET,
        maelstrom::Workload::GCounter => &G_COUNTER,
        maelstrom::Workload::PnCounter => &PN_COUNTER,
        maelstrom::Workload::Kafka => &KAFKA,
        maelstrom::Workload::TxnRwRegister(maelstrom::Isolation::ReadUncommitted) => &READ_UNCOMMITTED,
        maelstrom::Workload::TxnRwRegister(maelstrom::Isolation::ReadCommitted) => &READ_COMMITTED,
        maelstrom::Workload::TxnRwRegister(maelstrom::Isolation::Other) => &TXN_RW_REGISTER,
        maelstrom::Workload::TxnListAppend => &TXN_LIST_APPEND,
    }
}

/// Function of a workload with a single key.
#[derive(Clone, Copy, Debug)]
enum Function {
    Echo,
    GenerateId,
    /// Add a unique element, or read.
    AddElement,
    /// Add an amount of at least `min`, or read.
    AddAmount {
        min: i64,
    },
}

#[derive(Clone, Debug)]
struct SingleKey {
    rng: ChaCha8Rng,
    function: Function,
}

impl SingleKey {
    fn new(rng: ChaCha8Rng, function: Function) -> SingleKey {
        SingleKey { rng, function }
    }

    /// A read. Workloads without reads use another harmless operation, which also shows that the
    /// node responds.
    fn read(&self) -> PlannedOperation {
        match self.function {
            Function::Echo => operation("echo", json!("Please echo this")),
            Function::GenerateId => operation("generate", Value::Null),
            Function::AddElement | Function::AddAmount { .. } => operation("read", Value::Null),
        }
    }
}

fn operation(f: &'static str, argument: Value) -> PlannedOperation {
    PlannedOperation::new(ONLY_KEY, f, Argument::Fixed(argument))
}

impl Workload for SingleKey {
    fn operation(&self, number: u64) -> PlannedOperation {
        let mut rng = operation_rng(&self.rng, number);
        let is_read = rng.random_bool(READS);
        match self.function {
            Function::Echo => operation("echo", json!(format!("Please echo {number}"))),
            Function::AddElement if !is_read => operation("add", json!(number + 1)),
            Function::AddAmount { min } if !is_read => {
                operation("add", json!(rng.random_range(min..=AMOUNT_MAX)))
            }
            Function::GenerateId | Function::AddElement | Function::AddAmount { .. } => self.read(),
        }
    }

    fn burst_ending_at(&self, _: u64) -> Option<u64> {
        Some(1)
    }

    fn keys(&self, _: u64) -> RangeInclusive<u64> {
        ONLY_KEY..=ONLY_KEY
    }

    fn probe(&self, _: u64, _: u64) -> PlannedOperation {
        self.read()
    }

    fn final_ops(&self, _: u64) -> FinalOps {
        FinalOps::once(self.read())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn each_workload_uses_exactly_its_functions() {
        for workload in maelstrom::Workload::ALL {
            let kind = kind(workload);
            assert_eq!(kind.name, workload.name());
            let plan = kind.make(5, 12, 4, &|_| false);
            let used: BTreeSet<&str> = (0..500).map(|number| plan.operation(number).f).collect();
            assert_eq!(used, kind.functions.iter().copied().collect());
            assert_eq!(used, workload.functions().iter().copied().collect());
        }
    }

    #[test]
    fn a_grow_only_counter_never_shrinks() {
        let amounts = |workload| -> Vec<i64> {
            let plan = kind(workload).make(5, 12, 4, &|_| false);
            let arguments = (0..500).filter_map(|number| match plan.operation(number).argument {
                Argument::Fixed(value) => value.as_i64(),
                _ => None,
            });
            arguments.collect()
        };
        assert!(
            amounts(maelstrom::Workload::GCounter)
                .iter()
                .all(|amount| *amount >= 0)
        );
        assert!(
            amounts(maelstrom::Workload::PnCounter)
                .iter()
                .any(|amount| *amount < 0)
        );
    }
}
