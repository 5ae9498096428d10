//! The built-in models, with one table row each.
//!
//! Each submodule implements an object that is checked for a legal order: its specification, the format of
//! its operations in histories, and the fastest known algorithm. `elements`, `names`, `overlap`, `recorded`,
//! `rollback`, `script` and `stop` are shared helpers.
//!
//! Read next: [`Row`] for the fields of a row; `unique_ids` for a short example of an object.

pub(crate) mod append;
pub(crate) mod append_string;
pub(crate) mod collection;
pub(crate) mod counter;
pub(crate) mod decree;
pub(crate) mod elements;
pub(crate) mod lock;
pub(crate) mod max_register;
pub(crate) mod multi_register;
mod names;
mod overlap;
mod recorded;
pub(crate) mod register;
mod rollback;
#[cfg(test)]
pub(crate) mod script;
pub(crate) mod semaphore;
pub(crate) mod set;
mod stop;
pub(crate) mod unique_ids;
pub(crate) mod versioned_register;

use crate::history_check::{boxed, check_of};
use crate::model::Check::{Anomalies, FinalReads, LegalOrder};
use crate::model::Recognition::{ByFunction, ByOperations, Subscriptions, Versions};
use crate::model::{Row, models};
use append::Append;
use append_string::AppendString;
use collection::{Collection, fifo::Fifo, lifo::Lifo, ranked::Ranked};
use counter::Counter;
use decree::Decree;
use lock::Lock;
use max_register::MaxRegister;
use multi_register::MultiRegister;
use register::Register;
use semaphore::Semaphore;
use set::Set;
use unique_ids::UniqueIds;
use versioned_register::VersionedRegister;

models! {
    /// A single-decree consensus instance: the first `propose` fixes the value, and every later
    /// operation returns it.
    Decree {
        names: &["decree", "consensus"],
        about: "the first propose fixes the value, and every later operation returns it",
        noun: "decree",
        null_meaning: "undecided",
        recognition: ByOperations,
        check: LegalOrder(check_of!(Decree)),
    }
    /// A register with read, write, delete and compare-and-set.
    CasRegister {
        names: &["cas-register", "register", "kv"],
        about: "read or get, write or put, delete, and cas [old, new]; one per key; initially null",
        noun: "register",
        recognition: ByOperations,
        check: LegalOrder(check_of!(Register)),
    }
    /// A register that keeps the largest number.
    MaxRegister {
        names: &["max-register"],
        about: "write of an integer, and read of the largest one so far; one per key; initially null",
        noun: "register",
        check: LegalOrder(check_of!(MaxRegister)),
    }
    /// Several registers that transactions read and write atomically.
    MultiRegister {
        names: &["multi-register"],
        about: "txn [[\"read\", register, null], [\"write\", register, value], ...] on several registers",
        noun: "store",
        recognition: ByOperations,
        check: LegalOrder(check_of!(MultiRegister)),
    }
    /// A string with get, put and append.
    #[serde(rename = "append-string-kv")]
    AppendString {
        names: &["append-string-kv", "append-string"],
        about: "get, put and append on a string; one per key; initially empty",
        noun: "string",
        recognition: ByOperations,
        check: LegalOrder(check_of!(AppendString)),
    }
    /// A list with append and a read of the whole list.
    Append {
        names: &["append"],
        about: "append, and read of the whole list; one per key; initially empty",
        noun: "list",
        recognition: ByOperations,
        check: LegalOrder(check_of!(Append)),
    }
    /// A set with add, remove, contains and a read of the whole set.
    Set {
        names: &["set"],
        about: "add, remove, contains, and read of the whole set; one per key; initially empty",
        noun: "set",
        recognition: ByOperations,
        check: LegalOrder(check_of!(Set)),
    }
    /// A number with additions and reads.
    Counter {
        names: &["counter"],
        about: "add, inc, dec, and read; one per key; initially 0 or null",
        noun: "counter",
        recognition: ByOperations,
        check: LegalOrder(check_of!(Counter)),
    }
    /// A generator of unique ids.
    UniqueIds {
        names: &["unique-ids"],
        about: "generate returns an id that it has never returned before",
        noun: "generator",
        recognition: ByOperations,
        check: LegalOrder(check_of!(UniqueIds)),
    }
    /// A grow-only set that converges: only final reads have to show all elements.
    EventualSet {
        names: &["eventual-set", "g-set", "broadcast"],
        about: "add, and read of the whole set; only final reads count; one per key; initially empty",
        noun: "set",
        property: "seen in the end",
        recognition: ByFunction(&["broadcast"]),
        check: FinalReads(check_of!(Set)),
    }
    /// A counter that converges: only final reads have to show all additions.
    EventualCounter {
        names: &["eventual-counter", "g-counter", "pn-counter"],
        about: "add, and read; only final reads count; one per key; initially 0",
        noun: "counter",
        property: "seen in the end",
        check: FinalReads(check_of!(Counter)),
    }
    /// A first-in, first-out queue.
    Queue {
        names: &["queue", "fifo-queue"],
        about: "enqueue, and dequeue of the oldest element, null if empty; initially empty",
        noun: "queue",
        null_meaning: "empty",
        recognition: ByOperations,
        check: LegalOrder(check_of!(Collection<Fifo>)),
    }
    /// A queue that returns the smallest element first.
    PriorityQueue {
        names: &["priority-queue"],
        about: "insert of an integer, and delete-min, null if empty; initially empty",
        noun: "priority queue",
        null_meaning: "empty",
        recognition: ByOperations,
        check: LegalOrder(check_of!(Collection<Ranked>)),
    }
    /// A last-in, first-out stack.
    Stack {
        names: &["stack"],
        about: "push, and pop of the newest element, null if empty; initially empty",
        noun: "stack",
        null_meaning: "empty",
        recognition: ByOperations,
        check: LegalOrder(check_of!(Collection<Lifo>)),
    }
    /// A lock that any process may release.
    Mutex {
        names: &["mutex"],
        about: "acquire and release, by any process; initially free",
        noun: "lock",
        null_meaning: "ok",
        recognition: ByOperations,
        check: LegalOrder(check_of!(Semaphore<true>)),
    }
    /// A lock that only its owner may release.
    OwnedMutex {
        names: &["owned-mutex", "lock"],
        about: "acquire, and release by the same process or owner; initially free",
        noun: "lock",
        null_meaning: "ok",
        recognition: ByOperations,
        check: LegalOrder(check_of!(Lock<false, false>)),
    }
    /// A lock that its owner may acquire several times.
    ReentrantMutex {
        names: &["reentrant-mutex", "reentrant-lock"],
        about: "an owned mutex that its owner may acquire again, and releases as often; acquire may return a token",
        noun: "lock",
        null_meaning: "ok",
        recognition: ByOperations,
        check: LegalOrder(|history, model, settings| match lock::has_tokens(history) {
            true => boxed::<Lock<true, true>>(history, model, settings),
            false => boxed::<Lock<true, false>>(history, model, settings),
        }),
    }
    /// A lock that returns increasing fencing tokens.
    FencedLock {
        names: &["fenced-lock", "fenced-mutex"],
        about: "an owned mutex; acquire returns a greater token each time",
        noun: "lock",
        null_meaning: "ok",
        recognition: ByOperations,
        check: LegalOrder(check_of!(Lock<false, true>)),
    }
    /// A semaphore with a fixed number of permits.
    Semaphore {
        names: &["semaphore"],
        about: "acquire and release of permits; an operation `permits` sets their number",
        noun: "semaphore",
        null_meaning: "ok",
        recognition: ByOperations,
        check: LegalOrder(check_of!(Semaphore<false>)),
    }
    /// A service that returns each request unchanged.
    Echo {
        names: &["echo"],
        about: "echo returns its input",
        noun: "service",
        property: "echoed",
        recognition: ByFunction(&["echo"]),
        check: Anomalies,
    }
    /// Kafka-style logs with offsets.
    Kafka {
        names: &["kafka"],
        about: "send, poll, txn, assign and subscribe on logs with offsets, as in Jepsen's tests of Kafka",
        noun: "set of logs",
        property: "without anomalies",
        recognition: ByFunction(&["send", "poll", "assign", "subscribe"]),
        check: Anomalies,
    }
    /// A queue that loses no element, but may deliver elements in any order.
    TotalQueue {
        names: &["total-queue"],
        about: "enqueue, and dequeue in any order, at the end until null; no element is lost, as in Jepsen's total-queue",
        noun: "queue",
        null_meaning: "empty",
        property: "without anomalies",
        check: Anomalies,
    }
    /// Registers with transactions, at isolation level read uncommitted.
    ReadUncommitted {
        names: &["read-uncommitted"],
        about: "txn [[\"r\", register, null], [\"w\", register, value], ...], each value written once; read uncommitted",
        noun: "store",
        property: "read uncommitted",
        check: Anomalies,
    }
    /// Registers with transactions, at isolation level read committed.
    ReadCommitted {
        names: &["read-committed"],
        about: "the same as read-uncommitted, at isolation level read committed",
        noun: "store",
        property: "read committed",
        check: Anomalies,
    }
    /// Lists with transactions, at any isolation level.
    ListAppend {
        names: &["list-append"],
        about: "txn [[\"append\", list, element], [\"r\", list, null], ...], each element appended once; at --isolation",
        noun: "store",
        property: "isolated",
        check: Anomalies,
    }
    /// Registers with transactions, at any isolation level.
    RwRegister {
        names: &["rw-register"],
        about: "txn [[\"w\", register, value], [\"r\", register, null], ...], each value written once; at --isolation",
        noun: "store",
        property: "isolated",
        check: Anomalies,
    }
    /// A key-value store that sends its changes to subscribers.
    Watch {
        names: &["watch"],
        about: "subscriptions to keys, whose events are compared with write, delete, txn and read",
        noun: "key",
        property: "delivered as promised",
        recognition: Subscriptions,
        check: Anomalies,
    }
    /// Accounts with a constant total.
    Bank {
        names: &["bank"],
        about: "transfer between accounts, and read of all balances; the total never changes",
        noun: "bank",
        property: "consistent",
        recognition: ByFunction(&["transfer"]),
        check: Anomalies,
    }
    /// A register whose values have growing versions. Failed operations never count, even with
    /// [`Options::strict_fail`](crate::Options::strict_fail).
    VersionedRegister {
        names: &["versioned-register"],
        about: "a register whose writes create growing versions; read returns {value, version}, and cas may expect a version",
        noun: "register",
        recognition: Versions,
        check: LegalOrder(check_of!(VersionedRegister)),
    }
}
