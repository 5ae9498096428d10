//! Checks at which isolation levels the transactions of a history could have run.
//!
//! Transactions read and append to lists, or read and write registers. A history satisfies a level
//! if some order of the writes explains every read without a cycle that the level forbids (Adya,
//! 1999). Levels and anomalies are named as in Elle.
//!
//! ```
//! use isolation::{DataType, Level, Verdict};
//!
//! let history = history::read_bytes(
//!     br#"{"process":0,"type":"invoke","f":"txn","value":[["append","x",1]]}
//! {"process":0,"type":"ok","f":"txn","value":[["append","x",1]]}
//! {"process":1,"type":"invoke","f":"txn","value":[["r","x",null]]}
//! {"process":1,"type":"ok","f":"txn","value":[["r","x",[]]]}
//! "#,
//! )?;
//! let report = isolation::check(&history, DataType::Lists, Level::StrictSerializable)?;
//! assert_eq!(report.verdict, Verdict::Broken);
//! assert_eq!(report.anomalies[0].name, "G-single-realtime");
//! assert!(report.held.contains(&Level::Serializable));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! Both verdicts come with a proof. For a broken level, the proof is a few transactions that contradict each
//! other, with each reason derived from their texts alone. For a level that holds, the proof is an order of
//! the transactions whose replay reproduces every read.
//!
//! Read next: `transactions` for how a history is parsed, `direct` for anomalies that single reads show,
//! `solver` for cycles, `cycle_proof` for the proof of a violation, `replay` for the proof that a level
//! holds, `visibility` for read atomic and causal consistency, and `losses` for lost data, which is
//! independent of the level.

mod accesses;
mod anomaly;
mod candidate;
mod components;
mod cycle_proof;
mod cycles;
mod direct;
mod explain;
mod explain_reads;
mod graph;
mod guess;
mod level;
mod link;
mod losses;
mod matrix;
mod minimise;
mod name;
mod own_view;
mod record;
mod region;
mod replay;
mod report;
mod solver;
mod steps;
mod transactions;
mod visibility;

pub use anomaly::{Anomaly, Edge, EdgeKind, Part, Sentence};
pub use level::{Level, strongest, weakest};
pub use losses::Loss;
pub use report::{Report, Verdict, check, check_level, check_until};
pub use transactions::{data_type, response_problem};

/// Returns whether the time limit was reached. Once true, it stays true.
type IsLate<'a> = &'a dyn Fn() -> bool;

/// The data type stored under each key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum DataType {
    /// Append-only lists: steps `append` and `r`.
    Lists,
    /// Registers that are overwritten: steps `w` and `r`.
    Registers,
}

/// Why a history cannot be checked.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// An operation is not a transaction.
    #[error("`{0}` is not a transaction; all operations have to be `txn`")]
    UnknownFunction(String),
    /// The operations have different values in their field `key`.
    #[error("the transactions are on several stores (field `key`); check one with --key")]
    SeveralObjects,
    /// A transaction is malformed.
    #[error("line {line}: {problem}")]
    Malformed {
        /// Line of the invocation, if the file has one event per line.
        line: u32,
        /// The problem, and how to fix it.
        problem: &'static str,
    },
    /// A value was written to a key twice, so reads are ambiguous.
    #[error(
        "the transactions on lines {first} and {second} both write {value} to key {key}; every value may be written \
         to a key only once, since reads would be ambiguous"
    )]
    WrittenTwice {
        /// The value as JSON text.
        value: String,
        /// The key as JSON text.
        key: String,
        /// Line of the first invocation, if the file has one event per line.
        first: u32,
        /// Line of the second invocation.
        second: u32,
    },
}
