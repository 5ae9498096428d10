//! The mix of operations: the share of reads, and the number of clients that only read.

use super::Subscriptions;
use crate::plan::config::RunConfig;
use crate::plan::workload::{
    Chosen, Decrees, ReadShare, SingleObject, TransactionLimits, Workload, WorkloadOptions, WriteOnly,
};
use anyhow::{Result, bail};
use checker::Model;
use std::sync::Arc;

/// By default, one in this many clients only reads.
const CLIENTS_PER_READER: usize = 12;

/// The operations of a run, and the number of read-only clients.
pub struct Mix {
    pub workload: Arc<dyn Workload>,
    pub readers: usize,
}

impl Mix {
    /// Creates the operations of the chosen workload for this number of nodes. `rewrites` is true if a
    /// transaction may write a key several times.
    pub fn new(
        config: &RunConfig,
        chosen: &Chosen,
        rewrites: bool,
        subscriptions: &Subscriptions,
        seed: u64,
        nodes: usize,
    ) -> Result<Mix> {
        let options = WorkloadOptions {
            ops_per_key: config.ops_per_key,
            key_count: config.key_count,
            has_function: &|function| {
                chosen.operations.has_optional(function) || subscriptions.contains_key(function)
            },
            transactions: TransactionLimits {
                length: config.max_txn_length,
                writes_per_key: config.max_writes_per_key,
                rewrites,
                read_share: config.read_share,
            },
        };
        let workload = chosen.kind.make_with(seed, &options);
        let workload: Arc<dyn Workload> = match chosen.kind.model {
            Model::Decree => Arc::new(Decrees {
                usual: workload,
                values: chosen.values.clone(),
                has_read: chosen.operations.has("read"),
                reads_may_lag: chosen.reads_may_lag,
            }),
            _ if chosen.kind.is_write_only(&chosen.operations) => Arc::new(WriteOnly(workload)),
            _ => workload,
        };
        let workload: Arc<dyn Workload> = if chosen.is_keyless() {
            Arc::new(SingleObject(workload))
        } else {
            workload
        };
        let has_reads = workload.read_only(1).is_some();
        let readers = match config.readers {
            Some(readers) => readers.clients(nodes),
            // No readers by default: Maelstrom's statistics are per operation, and the counters that jobs
            // share are not stored on a node.
            None if config.maelstrom.is_some() || chosen.has_locks() || !has_reads => 0,
            None => config.concurrency.clients(nodes) / CLIENTS_PER_READER,
        };
        if !has_reads && (readers > 0 || config.read_share.is_some()) {
            bail!(
                "workload {} does not support --read-share and --readers; omit them",
                chosen.name
            );
        }
        let workload: Arc<dyn Workload> = match config.read_share {
            // The transaction workload already applies the share to its steps.
            Some(_) if chosen.kind.has_isolation() => workload,
            Some(share) => Arc::new(ReadShare::new(workload, seed, share)),
            None => workload,
        };
        Ok(Mix {
            workload,
            // Keep one client that writes, even if `harness shrink` reduces the number of clients.
            readers: readers.min(config.concurrency.clients(nodes) - 1),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::config::Concurrency;
    use crate::plan::workload::{Argument, Kind, section};
    use descriptor::{ClientCommand, Operations};
    use serde::Deserialize;
    use serde_json::{Value, json};

    fn mix(workload: &str, readers: Option<Concurrency>, read_share: Option<f64>) -> Result<Mix> {
        let chosen = Chosen {
            name: workload.to_owned(),
            section: section(workload),
            kind: Kind::find(workload).unwrap(),
            values: Default::default(),
            reads_may_lag: false,
            operations: Operations::Program(ClientCommand::deserialize(json!(["client"])).unwrap()),
        };
        let config = RunConfig {
            readers,
            read_share,
            ..RunConfig::default()
        };
        Mix::new(&config, &chosen, true, &Subscriptions::new(), 5, 5)
    }

    #[test]
    fn one_client_for_each_node_only_reads_unless_another_number_is_given() {
        let readers = |workload: &str, readers| mix(workload, readers, None).unwrap().readers;
        assert_eq!(readers("register", None), 5);
        assert_eq!(readers("register", Some(Concurrency::PerNode(2))), 10);
        assert_eq!(readers("register", Some(Concurrency::Clients(0))), 0);
        assert_eq!(
            readers("register", Some(Concurrency::Clients(99))),
            59,
            "one writes"
        );
        for workload in ["queue", "lock", "jobs", "unique-ids"] {
            assert_eq!(readers(workload, None), 0, "{workload}");
        }
    }

    #[test]
    fn the_share_of_reads_applies_to_the_steps_of_transactions() {
        for share in [0.1, 0.9] {
            let workload = mix("txn", None, Some(share)).unwrap().workload;
            let (mut steps, mut reads) = (0, 0);
            for number in 0..4_000 {
                let Argument::Fixed(Value::Array(transaction)) = workload.operation(number).argument else {
                    panic!("a transaction is a list of steps");
                };
                steps += transaction.len();
                reads += transaction.iter().filter(|step| step[0] == "r").count();
            }
            let actual = reads as f64 / steps as f64;
            assert!(
                (share - 0.03..share + 0.03).contains(&actual),
                "{share}: {actual}"
            );
        }
    }

    #[test]
    fn a_workload_without_reads_rejects_read_options() {
        let one = Some(Concurrency::Clients(1));
        for refused in [mix("queue", one, None), mix("queue", None, Some(0.9))] {
            let error = refused.err().unwrap().to_string();
            assert!(error.contains("queue does not support --read-share"), "{error}");
        }
        assert!(mix("set", one, Some(0.9)).is_ok());
    }
}
