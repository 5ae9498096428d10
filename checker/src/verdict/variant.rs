//! The frozen enum of models. A variant is only a name: `models` declares the model, and new models get no
//! variant, because that would break the programs that match on the enum.

macro_rules! variants {
    ($($(#[$attribute:meta])* $model:ident,)*) => {
        /// A built-in model. The list is frozen; [`AnyModel`](crate::AnyModel) also covers newer and custom
        /// models.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum Model {
            $($(#[$attribute])* $model,)*
        }

        impl Model {
            /// All variants.
            pub const ALL: [Model; 29] = [$(Model::$model),*];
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
    #[serde(rename = "append-string-kv")]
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
    /// [`Options::strict_fail`](crate::Options::strict_fail).
    VersionedRegister,
}
