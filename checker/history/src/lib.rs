#![doc = include_str!("../README.md")]
//!
//! # Modules
//!
//! - [`read_file`] reads a file, [`Import`] reads a file whose names or event order need adjusting, and
//!   [`follow_file`] streams a file that is larger than memory.
//! - [`operation`] defines the input of a checker: a [`History`] with one row per operation.
//! - [`functions`] is the table of function names, and [`transaction`] parses the steps of a `txn`.
//! - [`subscription`] describes clients that subscribe to changes.
//! - [`event`], [`note`] and [`fault`] describe the lines of a file; [`Writer`] appends them, and
//!   [`mod@schema`] has their JSON Schema. [`promises`] has a system's guarantees for its queues and locks.
//! - [`timeline`] derives the time spans of faults and phases, and [`holds`] the time spans of locks.

pub mod event;
pub mod exit;
pub mod fault;
pub mod functions;
pub mod holds;
pub mod import;
pub mod note;
pub mod operation;
pub mod promises;
pub mod read;
mod renamed;
pub mod schema;
pub mod setup;
pub mod subscription;
pub mod text;
pub mod timeline;
pub mod transaction;
pub mod value;
pub mod write;

pub use event::{Event, EventType, Header, SCHEMA, WatchLine};
pub use fault::{ClientSet, Fault, Flap, SlowStart};
pub use import::{Alternatives, Import, Imported, Order, Reading, Types};
pub use note::{FaultNote, FaultStep, Note, Phase, StopReason};
pub use operation::{History, NEVER, Operation, OutOfOrderEvent, Outcome, TornTail};
pub use promises::{DeliveryOrder, EventPromise, Promises, Redelivery};
pub use read::{
    Decoded, Follow, Format, Independent, Mapping, ReadError, ReadOptions, SourceLines, decode_file,
    follow_file, read_bytes, read_bytes_as, read_file, read_file_as,
};
pub use schema::schema;
pub use setup::Setup;
pub use subscription::{Subscription, WatchEvent, WatchEventKind};
pub use value::{Value, Values};
pub use write::Writer;

#[doc(hidden)]
pub use renamed::operation::*;
