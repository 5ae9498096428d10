//! The built-in models. Each directory declares its models in `definition.rs`: names, functions, results,
//! inference, kinds of violation, and the checker. Models that share their code share a directory.
//!
//! Read next: `unique_ids` for a short sequential object, `echo` for a short list of anomalies.

pub mod append;
pub mod append_string;
pub mod bank;
pub mod collection;
pub mod counter;
pub mod custom;
pub mod decree;
pub mod echo;
pub mod eventual;
pub mod kafka;
pub mod lock;
pub mod max_register;
pub mod multi_register;
pub mod register;
pub mod semaphore;
pub mod set;
pub mod transactions;
pub mod unique_ids;
pub mod versioned_register;
pub mod watch;

use crate::model::Definition;

/// All built-in models: the variants of [`Model`](crate::Model) in their order, and then the newer models.
pub(crate) const ALL: &[&Definition] = &[
    &decree::definition::DECREE,
    &register::definition::CAS_REGISTER,
    &max_register::definition::MAX_REGISTER,
    &multi_register::definition::MULTI_REGISTER,
    &append_string::definition::APPEND_STRING,
    &append::definition::APPEND,
    &set::definition::SET,
    &counter::definition::COUNTER,
    &unique_ids::definition::UNIQUE_IDS,
    &eventual::definition::EVENTUAL_SET,
    &eventual::definition::EVENTUAL_COUNTER,
    &collection::definition::QUEUE,
    &collection::definition::PRIORITY_QUEUE,
    &collection::definition::STACK,
    &semaphore::definition::MUTEX,
    &lock::definition::OWNED_MUTEX,
    &lock::definition::REENTRANT_MUTEX,
    &lock::definition::FENCED_LOCK,
    &semaphore::definition::SEMAPHORE,
    &echo::definition::ECHO,
    &kafka::definition::KAFKA,
    &collection::definition::TOTAL_QUEUE,
    &transactions::definition::READ_UNCOMMITTED,
    &transactions::definition::READ_COMMITTED,
    &transactions::definition::LIST_APPEND,
    &transactions::definition::RW_REGISTER,
    &watch::definition::WATCH,
    &bank::definition::BANK,
    &versioned_register::definition::VERSIONED_REGISTER,
];
