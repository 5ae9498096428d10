//! The built-in models. Each directory declares its models in `definition.rs`: names, functions, results,
//! inference, kinds of violation, and the checker. Models that share their code share a directory. A new
//! model also gets a variant in `model/variant.rs`, and an arm below.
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

use crate::Model;
use crate::model::Definition;

impl Model {
    pub(crate) const fn definition(self) -> &'static Definition {
        match self {
            Model::Decree => &decree::definition::DECREE,
            Model::CasRegister => &register::definition::CAS_REGISTER,
            Model::MaxRegister => &max_register::definition::MAX_REGISTER,
            Model::MultiRegister => &multi_register::definition::MULTI_REGISTER,
            Model::AppendString => &append_string::definition::APPEND_STRING,
            Model::Append => &append::definition::APPEND,
            Model::Set => &set::definition::SET,
            Model::Counter => &counter::definition::COUNTER,
            Model::UniqueIds => &unique_ids::definition::UNIQUE_IDS,
            Model::EventualSet => &eventual::definition::EVENTUAL_SET,
            Model::EventualCounter => &eventual::definition::EVENTUAL_COUNTER,
            Model::Queue => &collection::definition::QUEUE,
            Model::PriorityQueue => &collection::definition::PRIORITY_QUEUE,
            Model::Stack => &collection::definition::STACK,
            Model::Mutex => &semaphore::definition::MUTEX,
            Model::OwnedMutex => &lock::definition::OWNED_MUTEX,
            Model::ReentrantMutex => &lock::definition::REENTRANT_MUTEX,
            Model::FencedLock => &lock::definition::FENCED_LOCK,
            Model::Semaphore => &semaphore::definition::SEMAPHORE,
            Model::Echo => &echo::definition::ECHO,
            Model::Kafka => &kafka::definition::KAFKA,
            Model::TotalQueue => &collection::definition::TOTAL_QUEUE,
            Model::ReadUncommitted => &transactions::definition::READ_UNCOMMITTED,
            Model::ReadCommitted => &transactions::definition::READ_COMMITTED,
            Model::ListAppend => &transactions::definition::LIST_APPEND,
            Model::RwRegister => &transactions::definition::RW_REGISTER,
            Model::Watch => &watch::definition::WATCH,
            Model::Bank => &bank::definition::BANK,
            Model::VersionedRegister => &versioned_register::definition::VERSIONED_REGISTER,
            Model::Custom(custom) => custom.0,
        }
    }
}
