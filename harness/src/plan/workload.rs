//! Operations of the clients, as a function of the seed.
//!
//! Operation `n` of a run depends only on the seed and `n`. Which client performs it, and when, depends on
//! how fast the system responds. Its key also depends on that in two cases (see [`PlannedOperation`]) and in
//! systems with a primary (see `run::load`).
//!
//! Read next: [`ALL`] for the workloads; `keys` for the key of an operation; `recipes` for workloads that
//! draw each operation independently; `set`, `multi_key`, `guarded`, `transactions`, `bank` and `watch` for
//! the others; `read_share` for `--read-share`; `jobs` and `long_fork` for workloads that use the functions
//! of another workload; `single_object` for systems without keys; `decrees` for system-specific decree
//! values; `maelstrom` for Maelstrom's workloads; `custom` for the workloads that a descriptor defines.

mod bank;
mod choice;
mod custom;
mod decrees;
mod guarded;
mod interfaces;
pub mod jobs;
mod keys;
mod long_fork;
pub mod maelstrom;
mod mixed;
mod multi_key;
mod open_keys;
mod read_share;
mod recipes;
mod set;
mod single_object;
mod transactions;
mod watch;
mod write_only;

use bank::BankWorkload;
use checker::{Capability, Model};
pub use choice::{Chosen, choose, section};
pub use custom::{FIRST_UNNUMBERED, numbered};
pub use decrees::Decrees;
use guarded::GuardedWorkload;
use isolation::DataType;
pub use jobs::JOBS;
use keys::Keys;
use long_fork::LONG_FORK;
use mixed::Mixed;
use multi_key::MultiKeyWorkload;
use nemesis::random::stream;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
pub use read_share::ReadShare;
use serde_json::Value;
use set::SetWorkload;
pub use single_object::SingleObject;
use std::ops::RangeInclusive;
use std::sync::Arc;
use transactions::TransactionWorkload;
pub use watch::LASTING_KEY;
use watch::WatchWorkload;
pub use write_only::WriteOnly;

/// Random stream of the operations. Fault schedules use other streams.
const STREAM_OPERATIONS: u64 = 100;
/// Random stream of the order of bursts.
const STREAM_BURSTS: u64 = 102;

/// Share of operations with [`PlannedOperation::retries_key`].
const RETRIES_KEY: f64 = 0.75;
/// Share of reads with [`PlannedOperation::follows_update`].
const FOLLOWS_UPDATE: f64 = 0.5;

#[derive(Clone, Debug, PartialEq)]
pub struct PlannedOperation {
    /// Name of the function: `propose`, `read`.
    pub f: &'static str,
    pub key: u64,
    pub argument: Argument,
    /// Whether a client whose last operation was not *ok* uses that operation's key instead. This revisits an
    /// update that a fault may have left half done.
    pub retries_key: bool,
    /// Whether to use the key of the latest acknowledged update of any client instead. All nodes must now
    /// return that update, so the best time to read is before a stale node receives it.
    pub follows_update: bool,
    /// In a custom workload, whether the function is read-only. The name decides in other workloads.
    pub is_declared_read: Option<bool>,
}

impl PlannedOperation {
    /// An operation that always uses this key.
    pub fn new(key: u64, f: &'static str, argument: Argument) -> Self {
        Self {
            f,
            key,
            argument,
            retries_key: false,
            follows_update: false,
            is_declared_read: None,
        }
    }

    /// Draws whether the operation may move to another key.
    fn movable(mut self, rng: &mut ChaCha8Rng) -> Self {
        self.retries_key = rng.random_bool(RETRIES_KEY);
        // The element of a `contains` belongs to its planned key.
        self.follows_update = !self.is_update() && self.f != "contains" && rng.random_bool(FOLLOWS_UPDATE);
        self
    }

    /// Whether the operation changes the state if it succeeds.
    pub fn is_update(&self) -> bool {
        if let Some(is_read) = self.is_declared_read {
            return !is_read;
        }
        match &self.argument {
            Argument::Fixed(argument) | Argument::Unnumbered(argument) => is_update(self.f, argument),
            Argument::Replace(_) | Argument::Owner => true,
            Argument::Revision { .. } => false,
        }
    }
}

/// Whether a function with this argument changes the state if it succeeds.
pub fn is_update(f: &str, argument: &Value) -> bool {
    match (f, argument) {
        ("txn", Value::Array(steps)) => !steps.iter().all(history::transaction::is_read),
        _ => !history::functions::is_read_only(f) && f != "compact",
    }
}

#[derive(Clone, Debug, PartialEq)]
pub enum Argument {
    /// A value; null if the function has no argument.
    Fixed(Value),
    /// A value of a custom workload that may be sent repeatedly, so each request needs [`numbered`].
    Unnumbered(Value),
    /// Compare-and-set from the value that any client last saw to this value: `[seen, new]`. It is a
    /// write if none has seen a value.
    Replace(Value),
    /// A new owner name for a lock. A client that holds a lock, or may hold one, releases it
    /// instead.
    Owner,
    /// The latest revision that any client has seen, or the revision of the latest deletion.
    Revision { is_deletion: bool },
}

impl Argument {
    pub const NONE: Argument = Argument::Fixed(Value::Null);
}

/// Final operations on one key through one node, after all faults have healed.
#[derive(Clone, Debug, PartialEq)]
pub struct FinalOps {
    pub operation: PlannedOperation,
    pub repeat: Repeat,
}

/// Repetition of a final operation.
#[derive(Clone, Debug, PartialEq)]
pub enum Repeat {
    /// Perform the operation once.
    Never,
    /// Perform the operation twice; the second `acquire` becomes a `release`.
    Once,
    /// Repeat the operation until its result is empty.
    UntilEmpty,
    /// Perform the given operation first, then repeat the final operation until its result stays empty for a
    /// while. Start over after a failure.
    UntilDrained(Box<PlannedOperation>),
}

impl FinalOps {
    pub fn once(operation: PlannedOperation) -> FinalOps {
        FinalOps {
            operation,
            repeat: Repeat::Never,
        }
    }
}

/// The operations of a run.
pub trait Workload: Send + Sync {
    /// Returns an operation by its number, from 0.
    fn operation(&self, number: u64) -> PlannedOperation;

    /// Operations start in bursts. Returns the size of the burst that ends with this operation, or
    /// `None` if the burst continues.
    fn burst_ending_at(&self, number: u64) -> Option<u64>;

    /// Keys that the first `operations` operations may have used, for [`Workload::final_ops`].
    fn keys(&self, operations: u64) -> RangeInclusive<u64>;

    /// Operations to perform before the load and the faults begin, in any order.
    fn setup_ops(&self) -> Vec<PlannedOperation> {
        Vec::new()
    }

    /// The operation with which this client checks whether its node has recovered, after
    /// `operations` operations.
    fn probe(&self, operations: u64, _client: u64) -> PlannedOperation {
        read(*self.keys(operations).end())
    }

    /// Final operations on a key, through each node.
    fn final_ops(&self, key: u64) -> FinalOps {
        FinalOps::once(read(key))
    }

    /// An operation that reads a key and changes nothing; `None` if the workload has none.
    fn read_only(&self, key: u64) -> Option<PlannedOperation> {
        let FinalOps { operation, repeat } = self.final_ops(key);
        (repeat == Repeat::Never && !operation.is_update()).then_some(operation)
    }

    /// An update that replaces the operation with this number, on the same key; `None` if the workload cannot
    /// replace its reads.
    fn update(&self, _number: u64) -> Option<PlannedOperation> {
        None
    }
}

pub struct Kind {
    pub name: &'static str,
    /// Description for lists.
    pub about: &'static str,
    /// Functions that the system must have.
    pub functions: &'static [&'static str],
    /// Functions that are used if the system has them.
    pub optional: &'static [&'static str],
    /// The checker needs the results of these functions. For the others, *ok* is enough.
    pub returning: &'static [&'static str],
    pub model: Model,
    make: Make,
}

/// Creates the operations from a random stream, the order of keys, and the options.
type Make = &'static (dyn Fn(ChaCha8Rng, Keys, &WorkloadOptions<'_>) -> Arc<dyn Workload> + Sync);

/// The options of a run, and the properties of its system, that determine the operations.
pub struct WorkloadOptions<'a> {
    /// Number of operations on a key before a new one replaces it.
    pub ops_per_key: u32,
    /// Number of keys in use at a time.
    pub key_count: u32,
    /// Whether the system has an optional function.
    pub has_function: &'a dyn Fn(&str) -> bool,
    pub transactions: TransactionLimits,
}

/// Limits of transactions, and their share of reads.
#[derive(Clone, Copy, Debug)]
pub struct TransactionLimits {
    /// Maximum number of steps.
    pub length: u32,
    /// Approximate number of writes to the longest-lived keys.
    pub writes_per_key: u32,
    /// Whether a transaction may write a key several times.
    pub rewrites: bool,
    /// Requested share of reads among the steps. The default is about half.
    pub read_share: Option<f64>,
}

impl Default for TransactionLimits {
    fn default() -> TransactionLimits {
        TransactionLimits {
            length: 4,
            writes_per_key: 128,
            rewrites: true,
            read_share: None,
        }
    }
}

/// All workloads that define their own functions; see [`Kind::every`] for the others. A system's default
/// workload is the first that it supports.
pub const ALL: [Kind; 16] = [
    Kind {
        name: "decree",
        about: "proposals and reads on contended decrees (a decree is one consensus instance)",
        functions: &["propose", "read"],
        optional: &[],
        returning: &["propose", "read"],
        model: Model::Decree,
        make: &|rng, keys, _| Arc::new(Mixed::new(rng, keys, recipes::decree())),
    },
    Kind {
        name: "register",
        about: "writes of unique values, and reads",
        functions: &["write", "read"],
        optional: &[],
        returning: &["read"],
        model: Model::CasRegister,
        make: &|rng, keys, _| Arc::new(Mixed::new(rng, keys, recipes::register())),
    },
    Kind {
        name: "cas-register",
        about: "register, and compare-and-set of the value that a client last saw",
        functions: &["write", "cas", "read"],
        optional: &[],
        returning: &["read"],
        model: Model::CasRegister,
        make: &|rng, keys, _| Arc::new(Mixed::new(rng, keys, recipes::cas_register())),
    },
    Kind {
        name: "multi-key",
        about: "transactions that read and write two or three of the four registers of a key",
        functions: &["txn"],
        optional: &[],
        returning: &["txn"],
        model: Model::MultiRegister,
        make: &|rng, keys, _| Arc::new(MultiKeyWorkload { rng, keys }),
    },
    Kind {
        name: "guarded",
        about: "register, with writes in transactions conditional on a thousand keys",
        functions: &["write", "read"],
        optional: &[],
        returning: &["read"],
        model: Model::CasRegister,
        make: &|rng, keys, _| Arc::new(GuardedWorkload(Mixed::new(rng, keys, recipes::register()))),
    },
    Kind {
        name: "set",
        about: "additions of unique elements, and reads of the whole set; contains and remove if the system has them",
        functions: &["add", "read"],
        optional: &["contains", "remove"],
        returning: &["read", "contains"],
        model: Model::Set,
        make: &|rng, keys, options| Arc::new(SetWorkload::new(rng, keys, options.has_function)),
    },
    Kind {
        name: "append",
        about: "appends of unique elements to a list, and reads of the whole list",
        functions: &["append", "read"],
        optional: &[],
        returning: &["read"],
        model: Model::Append,
        make: &|rng, keys, _| Arc::new(Mixed::new(rng, keys, recipes::append())),
    },
    Kind {
        name: "queue",
        about: "enqueues and dequeues on first-in-first-out queues, which are emptied at the end",
        functions: &["enqueue", "dequeue"],
        optional: &[],
        returning: &["dequeue"],
        model: Model::Queue,
        make: &|rng, keys, _| Arc::new(Mixed::new(rng, keys, recipes::queue())),
    },
    Kind {
        name: "counter",
        about: "increments by one, and reads",
        functions: &["add", "read"],
        optional: &[],
        returning: &["read"],
        model: Model::Counter,
        make: &|rng, keys, _| Arc::new(Mixed::new(rng, keys, recipes::counter())),
    },
    Kind {
        name: "lock",
        about: "acquires of free locks, and releases by their owners",
        functions: &["acquire", "release"],
        optional: &[],
        returning: &[],
        model: Model::OwnedMutex,
        make: &|rng, keys, _| Arc::new(Mixed::new(rng, keys, recipes::lock())),
    },
    Kind {
        name: "fenced-lock",
        about: "lock, where each acquire returns a greater token",
        functions: &["acquire", "release"],
        optional: &[],
        returning: &["acquire"],
        model: Model::FencedLock,
        make: &|rng, keys, _| Arc::new(Mixed::new(rng, keys, recipes::lock())),
    },
    Kind {
        name: "unique-ids",
        about: "ids from one generator, all of them different",
        functions: &["generate"],
        optional: &[],
        returning: &["generate"],
        model: Model::UniqueIds,
        make: &|rng, keys, _| Arc::new(Mixed::new(rng, keys, recipes::unique_ids())),
    },
    Kind {
        name: "txn",
        about: "transactions that read and append to several lists; checked at --isolation",
        functions: &["txn"],
        optional: &[],
        returning: &["txn"],
        model: Model::ListAppend,
        make: &|rng, _, options| Arc::new(TransactionWorkload::new(rng, DataType::Lists, options)),
    },
    Kind {
        name: "rw-register",
        about: "transactions that read and write several registers; checked at --isolation",
        functions: &["txn"],
        optional: &[],
        returning: &["txn"],
        model: Model::RwRegister,
        make: &|rng, _, options| Arc::new(TransactionWorkload::new(rng, DataType::Registers, options)),
    },
    Kind {
        name: "bank",
        about: "transfers between eight accounts, and reads of all balances, whose total must not change",
        functions: &["transfer", "read"],
        optional: &[],
        returning: &["read"],
        model: Model::Bank,
        make: &|rng, _, _| Arc::new(BankWorkload(rng)),
    },
    Kind {
        name: "watch",
        about: "subscriptions to keys that others write, delete and read; no event may be lost, repeated or late",
        functions: &["write", "read"],
        optional: &["delete", "txn", "compact"],
        returning: &["read"],
        model: Model::Watch,
        make: &|rng, keys, options| Arc::new(WatchWorkload::new(rng, keys, options.has_function)),
    },
];

impl Kind {
    /// Whether a system runs this workload as [`WriteOnly`].
    pub fn is_write_only(&self, operations: &descriptor::Operations) -> bool {
        self.name == "register" && !operations.has("read")
    }

    /// All kinds, including workloads that use the functions of another workload.
    pub fn every() -> impl Iterator<Item = &'static Kind> {
        ALL.iter().chain(&JOBS).chain([&LONG_FORK])
    }

    /// Finds the kind of a workload by its name. A name can have a variant, which the system
    /// defines: `register/stale`.
    pub fn find(workload: &str) -> Option<&'static Kind> {
        let name = workload.split_once('/').map_or(workload, |(name, _)| name);
        Kind::every().find(|kind| kind.name == name)
    }

    /// Whether the workload is checked at a configurable isolation level.
    pub fn has_isolation(&self) -> bool {
        self.model.has(Capability::IsolationLevel)
    }

    pub fn make_with(&self, seed: u64, options: &WorkloadOptions<'_>) -> Arc<dyn Workload> {
        let keys = Keys::new(
            stream(seed, STREAM_BURSTS),
            options.ops_per_key,
            options.key_count,
        );
        (self.make)(stream(seed, STREAM_OPERATIONS), keys, options)
    }
}

/// Random numbers of one operation: 64 words of the stream that no other operation uses.
fn operation_rng(stream: &ChaCha8Rng, number: u64) -> ChaCha8Rng {
    let mut rng = stream.clone();
    rng.set_word_pos(u128::from(number) * 64);
    rng
}

fn read(key: u64) -> PlannedOperation {
    PlannedOperation::new(key, "read", Argument::NONE)
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Kind {
        /// Creates the workload of a seed, with the default limits of transactions.
        pub fn make(
            &self,
            seed: u64,
            ops_per_key: u32,
            key_count: u32,
            has_function: &dyn Fn(&str) -> bool,
        ) -> Arc<dyn Workload> {
            let options = WorkloadOptions {
                ops_per_key,
                key_count,
                has_function,
                transactions: TransactionLimits::default(),
            };
            self.make_with(seed, &options)
        }
    }

    #[test]
    fn only_objects_that_can_be_read_have_a_read() {
        let read = |name: &str| Kind::find(name).unwrap().make(5, 12, 8, &|_| true).read_only(7);
        for (name, f) in [
            ("register", "read"),
            ("set", "read"),
            ("guarded", "read"),
            ("multi-key", "txn"),
        ] {
            let read = read(name).unwrap();
            assert_eq!((read.f, read.key, read.is_update()), (f, 7, false), "{name}");
        }
        for name in ["queue", "lock", "unique-ids"] {
            assert_eq!(read(name), None, "{name}");
        }
    }

    #[test]
    fn half_of_the_reads_follow_an_update_and_no_update_does() {
        for (name, least) in [("decree", 400), ("set", 150), ("multi-key", 200), ("queue", 0)] {
            let workload = Kind::find(name).unwrap().make(5, 12, 8, &|_| true);
            let operations: Vec<_> = (0..2000).map(|number| workload.operation(number)).collect();
            let is_read = |operation: &&PlannedOperation| !operation.is_update() && operation.f != "contains";
            let reads = operations.iter().filter(is_read).count();
            let following: Vec<_> = operations
                .iter()
                .filter(|operation| operation.follows_update)
                .collect();
            assert!(following.iter().all(is_read), "{name}");
            let count = following.len();
            assert!(count >= least, "{name}: {count} of {reads}");
            assert!(count * 10 <= reads * 6, "{name}: {count} of {reads}");
            assert!(operations.iter().any(PlannedOperation::is_update), "{name}");
        }
    }
}
