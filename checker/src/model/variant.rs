//! The enum of models. A variant is only a name: `models` maps it to its definition.

use super::Definition;
use std::hash::{Hash, Hasher};

macro_rules! variants {
    ($($(#[$attribute:meta])* $model:ident,)*) => {
        /// The rules that a history has to follow: a built-in model, or a [custom](Model::custom) one.
        ///
        /// ```
        /// use checker::{Model, Settings, Verdict};
        ///
        /// let history = history::read_bytes(br#"{"process":0,"type":"invoke","f":"push","value":1}"#)?;
        /// assert_eq!(Model::from_name("stack"), Some(Model::Stack));
        /// assert_eq!(Model::Stack.check(&history, &Settings::default())?.verdict, Verdict::Valid);
        /// # Ok::<(), Box<dyn std::error::Error>>(())
        /// ```
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum Model {
            $($(#[$attribute])* $model,)*
            /// The result of [`Model::custom`].
            Custom(CustomModel),
        }

        impl Model {
            /// All built-in models.
            pub const ALL: [Model; [$(Model::$model),*].len()] = [$(Model::$model),*];
        }
    };
}

variants! {
    /// A single-decree consensus instance: the first `propose` fixes the value, and every later
    /// operation returns it.
    Decree,
    /// A register with read, write, delete and compare-and-set.
    CasRegister,
    /// A register that keeps the largest number.
    MaxRegister,
    /// Several registers that transactions read and write atomically.
    MultiRegister,
    /// A string with get, put and append.
    AppendString,
    /// A list with append and a read of the whole list.
    Append,
    /// A set with add, remove, contains and a read of the whole set.
    Set,
    /// A number with additions and reads.
    Counter,
    /// A generator of unique ids.
    UniqueIds,
    /// A grow-only set that converges: only final reads have to show all elements.
    EventualSet,
    /// A counter that converges: only final reads have to show all additions.
    EventualCounter,
    /// A first-in, first-out queue.
    Queue,
    /// A queue that returns the smallest element first.
    PriorityQueue,
    /// A last-in, first-out stack.
    Stack,
    /// A lock that any process may release.
    Mutex,
    /// A lock that only its owner may release.
    OwnedMutex,
    /// A lock that its owner may acquire several times.
    ReentrantMutex,
    /// A lock that returns increasing fencing tokens.
    FencedLock,
    /// A semaphore with a fixed number of permits.
    Semaphore,
    /// A service that returns each request unchanged.
    Echo,
    /// Kafka-style logs with offsets.
    Kafka,
    /// A queue that loses no element, but may deliver elements in any order.
    TotalQueue,
    /// Registers with transactions, at isolation level read uncommitted.
    ReadUncommitted,
    /// Registers with transactions, at isolation level read committed.
    ReadCommitted,
    /// Lists with transactions, at any isolation level.
    ListAppend,
    /// Registers with transactions, at any isolation level.
    RwRegister,
    /// A key-value store that sends its changes to subscribers.
    Watch,
    /// Accounts with a constant total.
    Bank,
    /// A register whose values have growing versions. Failed operations never count, even with
    /// [`Settings::strict_fail`](crate::Settings::strict_fail).
    VersionedRegister,
}

/// The definition of a custom model. It equals only itself.
#[derive(Clone, Copy)]
pub struct CustomModel(pub(crate) &'static Definition);

impl PartialEq for CustomModel {
    fn eq(&self, other: &CustomModel) -> bool {
        std::ptr::eq(self.0, other.0)
    }
}

impl Eq for CustomModel {}

impl Hash for CustomModel {
    fn hash<H: Hasher>(&self, state: &mut H) {
        std::ptr::hash(self.0, state);
    }
}

// A check keeps its state to itself, except for the first error of a custom model.
impl std::panic::UnwindSafe for CustomModel {}
impl std::panic::RefUnwindSafe for CustomModel {}

impl std::fmt::Debug for CustomModel {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.0.names[0])
    }
}
