//! The isolation levels: their names, and which levels imply which.
//!
//! A level combines the kinds of dependency that must not form a cycle ([`Base`]) with the order in which
//! transactions must appear to have run ([`Order`]). The names follow Elle.

/// An isolation level.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Level {
    /// No dirty writes: the writes of transactions do not interleave.
    ReadUncommitted,
    /// Read uncommitted, and writes respect the order within each session.
    SessionReadUncommitted,
    /// Read uncommitted, and writes respect real-time order.
    StrongReadUncommitted,
    /// Reads return only committed data.
    ReadCommitted,
    /// Read committed, in an order that respects sessions.
    SessionReadCommitted,
    /// Read committed, in an order that respects real time.
    StrongReadCommitted,
    /// A transaction sees all writes or no write of another transaction, and all earlier writes of its session.
    ReadAtomic,
    /// Read atomic, and a transaction also sees everything that the transactions that it sees had seen.
    Causal,
    /// Each transaction reads from one snapshot, and no update is lost.
    SnapshotIsolation,
    /// Snapshot isolation, and a session sees its own writes.
    SessionSnapshotIsolation,
    /// Snapshot isolation, and a snapshot is never older than its transaction.
    StrongSnapshotIsolation,
    /// Values that a transaction has read do not change until it commits.
    RepeatableRead,
    /// All results match some execution of the transactions one at a time.
    Serializable,
    /// Serializable, in an order that respects sessions.
    SessionSerializable,
    /// Serializable, in an order that respects real time.
    #[default]
    StrictSerializable,
}

/// The kinds of dependency that must not form a cycle at a level. The weakest base has only ww edges.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Base {
    Writes,
    /// ww and wr edges.
    Reads,
    /// ww and wr edges, and one rw edge to a directly visible transaction; see [`crate::visibility`].
    Atomic,
    /// ww and wr edges, and one rw edge to a transitively visible transaction.
    Causal,
    /// ww, wr and rw edges, except for cycles with two consecutive rw edges.
    Snapshots,
    /// ww, wr and rw edges.
    Everything,
}

/// The required execution order of transactions: none, per process, or real time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Order {
    Any,
    Process,
    RealTime,
}

/// The names of a product, and the product's names for its levels.
type ProductLevels = (&'static [&'static str], &'static [(&'static str, Level)]);

/// Each product's names for its levels, and the level that it actually guarantees. PostgreSQL's repeatable
/// read is snapshot isolation. InnoDB's repeatable read allows lost updates and read skew, unless
/// `innodb_snapshot_isolation` is on, which is the default since MariaDB 11.6.2.
///
/// Galera detects conflicts between the writes of different nodes, but not between reads and writes.
/// Codership therefore guarantees `serializable` only for transactions on the same node, and otherwise no
/// more than InnoDB's repeatable read.
///
/// Enabled server variables may follow the product name. Disabled variables are ignored.
static PRODUCTS: [ProductLevels; 11] = [
    (
        &["postgres", "postgresql", "pg"],
        &[
            ("read-uncommitted", Level::ReadCommitted),
            ("read-committed", Level::ReadCommitted),
            ("repeatable-read", Level::SnapshotIsolation),
            ("serializable", Level::Serializable),
        ],
    ),
    (
        &["mysql", "mariadb", "innodb"],
        &[
            ("read-uncommitted", Level::ReadUncommitted),
            ("read-committed", Level::ReadCommitted),
            ("repeatable-read", Level::ReadCommitted),
            ("serializable", Level::Serializable),
        ],
    ),
    (
        &["mariadb-11.6.2", "mariadb,innodb-snapshot-isolation=on"],
        &[
            ("read-uncommitted", Level::ReadUncommitted),
            ("read-committed", Level::ReadCommitted),
            ("repeatable-read", Level::SnapshotIsolation),
            ("serializable", Level::Serializable),
        ],
    ),
    (
        &[
            "galera",
            "mariadb,wsrep-on=on",
            "mariadb,wsrep-on=on,innodb-snapshot-isolation=on",
        ],
        &[
            ("read-uncommitted", Level::ReadUncommitted),
            ("read-committed", Level::ReadCommitted),
            ("repeatable-read", Level::ReadCommitted),
            ("serializable", Level::ReadCommitted),
        ],
    ),
    (
        &["oracle"],
        &[
            ("read-committed", Level::ReadCommitted),
            ("serializable", Level::SnapshotIsolation),
        ],
    ),
    (
        &["sqlserver", "mssql"],
        &[
            ("read-uncommitted", Level::ReadUncommitted),
            ("read-committed", Level::ReadCommitted),
            ("repeatable-read", Level::RepeatableRead),
            ("snapshot", Level::SnapshotIsolation),
            ("serializable", Level::Serializable),
        ],
    ),
    (
        &["cockroachdb", "cockroach"],
        &[
            ("read-committed", Level::ReadCommitted),
            ("serializable", Level::Serializable),
        ],
    ),
    (&["sqlite"], &[("serializable", Level::Serializable)]),
    (&["etcd"], &[("serializable", Level::StrictSerializable)]),
    (&["spanner"], &[("serializable", Level::StrictSerializable)]),
    (&["foundationdb"], &[("serializable", Level::StrictSerializable)]),
];

impl Level {
    /// All levels. Each level comes after the levels that it implies.
    pub const ALL: [Level; 15] = [
        Level::ReadUncommitted,
        Level::SessionReadUncommitted,
        Level::StrongReadUncommitted,
        Level::ReadCommitted,
        Level::SessionReadCommitted,
        Level::StrongReadCommitted,
        Level::ReadAtomic,
        Level::Causal,
        Level::SnapshotIsolation,
        Level::SessionSnapshotIsolation,
        Level::StrongSnapshotIsolation,
        Level::RepeatableRead,
        Level::Serializable,
        Level::SessionSerializable,
        Level::StrictSerializable,
    ];

    /// Name of the level, as in Elle.
    pub fn name(self) -> &'static str {
        self.names()[0]
    }

    /// The name in Elle, followed by aliases.
    fn names(self) -> &'static [&'static str] {
        match self {
            Level::ReadUncommitted => &["read-uncommitted", "ru", "pl-1"],
            Level::SessionReadUncommitted => &["strong-session-read-uncommitted", "strong-session-pl-1"],
            Level::StrongReadUncommitted => &["strong-read-uncommitted", "strong-pl-1"],
            Level::ReadCommitted => &["read-committed", "rc", "pl-2"],
            Level::SessionReadCommitted => &["strong-session-read-committed", "strong-session-pl-2"],
            Level::StrongReadCommitted => &["strong-read-committed", "strong-pl-2"],
            Level::ReadAtomic => &["read-atomic", "ra"],
            Level::Causal => &["causal", "cc", "causal-consistency"],
            Level::SnapshotIsolation => &["snapshot-isolation", "si", "snapshot", "pl-si"],
            Level::SessionSnapshotIsolation => &["strong-session-snapshot-isolation", "strong-session-si"],
            Level::StrongSnapshotIsolation => &["strong-snapshot-isolation", "strong-si"],
            Level::RepeatableRead => &["repeatable-read", "rr", "pl-2.99"],
            Level::Serializable => &["serializable", "ser", "pl-3", "conflict-serializable"],
            Level::SessionSerializable => &["strong-session-serializable", "session-serializable"],
            Level::StrictSerializable => &["strict-serializable", "strong-serializable", "strict", "pl-ss"],
        }
    }

    /// Product-specific names of levels, such as `postgres:repeatable-read`, with the level that each stands
    /// for.
    pub fn product_names() -> impl Iterator<Item = (String, Level)> {
        PRODUCTS.iter().flat_map(|(products, levels)| {
            let names = levels.iter();
            names.map(move |(name, level)| (format!("{}:{name}", products[0]), *level))
        })
    }

    /// Finds a level by its name, a short name, or a product-specific name: `serializable`, `si`,
    /// `postgres:repeatable-read`, `mariadb,wsrep_on=ON:serializable`. Ignores case, and treats spaces and
    /// underscores as hyphens.
    pub fn from_name(name: &str) -> Option<Level> {
        let name = name.trim().to_lowercase().replace([' ', '_'], "-");
        if let Some((product, name)) = name.split_once(':') {
            let parts = product.split(',').filter(|part| !part.ends_with("=off"));
            let product = parts.collect::<Vec<_>>().join(",");
            let (_, levels) = PRODUCTS
                .iter()
                .find(|(products, _)| products.contains(&product.as_str()))?;
            return levels
                .iter()
                .find(|(known, _)| *known == name)
                .map(|(_, level)| *level);
        }
        let has_name = |level: &Level| level.names().contains(&name.as_str());
        Level::ALL.into_iter().find(has_name)
    }

    /// Whether the level orders a transaction after all transactions that completed before it began.
    pub fn respects_real_time(self) -> bool {
        self.order() == Order::RealTime
    }

    fn definition(self) -> (Base, Order) {
        match self {
            Level::ReadUncommitted => (Base::Writes, Order::Any),
            Level::SessionReadUncommitted => (Base::Writes, Order::Process),
            Level::StrongReadUncommitted => (Base::Writes, Order::RealTime),
            Level::ReadCommitted => (Base::Reads, Order::Any),
            Level::SessionReadCommitted => (Base::Reads, Order::Process),
            Level::StrongReadCommitted => (Base::Reads, Order::RealTime),
            Level::ReadAtomic => (Base::Atomic, Order::Process),
            Level::Causal => (Base::Causal, Order::Process),
            Level::SnapshotIsolation => (Base::Snapshots, Order::Any),
            Level::SessionSnapshotIsolation => (Base::Snapshots, Order::Process),
            Level::StrongSnapshotIsolation => (Base::Snapshots, Order::RealTime),
            Level::RepeatableRead | Level::Serializable => (Base::Everything, Order::Any),
            Level::SessionSerializable => (Base::Everything, Order::Process),
            Level::StrictSerializable => (Base::Everything, Order::RealTime),
        }
    }

    pub(crate) fn base(self) -> Base {
        self.definition().0
    }

    /// Whether [`crate::visibility`] decides the level, rather than the solver.
    pub(crate) fn is_about_visibility(self) -> bool {
        matches!(self.base(), Base::Atomic | Base::Causal)
    }

    pub(crate) fn order(self) -> Order {
        self.definition().1
    }

    /// Whether every history that satisfies this level also satisfies `other`.
    ///
    /// Snapshot isolation and repeatable read do not imply each other: one allows write skew, the
    /// other reads that differ from the transaction's own writes.
    pub fn implies(self, other: Level) -> bool {
        let implies_base = match (self, other) {
            (Level::RepeatableRead, _) => matches!(
                other,
                Level::RepeatableRead | Level::ReadCommitted | Level::ReadUncommitted
            ),
            (_, Level::RepeatableRead) => self.base() == Base::Everything,
            _ => true,
        };
        implies_base && self.forbids_cycles_of(other)
    }

    /// Whether this level forbids every cycle of dependencies that `other` forbids.
    pub(crate) fn forbids_cycles_of(self, other: Level) -> bool {
        self.base() as u8 >= other.base() as u8 && self.order() >= other.order()
    }
}

impl std::fmt::Display for Level {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}

/// The weakest of `levels`: every other level implies one of these.
pub fn weakest(levels: &[Level]) -> Vec<Level> {
    let is_weakest = |level: &Level| {
        let mut others = levels.iter().filter(|other| *other != level);
        !others.any(|other| level.implies(*other))
    };
    levels.iter().copied().filter(is_weakest).collect()
}

/// The strongest of `levels`: every other level is implied by one of these.
pub fn strongest(levels: &[Level]) -> Vec<Level> {
    let is_strongest = |level: &Level| {
        let mut others = levels.iter().filter(|other| *other != level);
        !others.any(|other| other.implies(*level))
    };
    levels.iter().copied().filter(is_strongest).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_level_is_found_by_all_its_names() {
        for (index, level) in Level::ALL.into_iter().enumerate() {
            assert_eq!(level as usize, index);
            for name in level.names() {
                assert_eq!(Level::from_name(name), Some(level), "{name}");
            }
        }
        assert_eq!(Level::from_name("Repeatable Read"), Some(Level::RepeatableRead));
        assert_eq!(Level::from_name("linearizable"), None);
    }

    #[test]
    fn product_names_map_to_the_guaranteed_levels() {
        for (name, level) in Level::product_names() {
            assert_eq!(Level::from_name(&name), Some(level), "{name}");
        }
        let repeatable_read = |product: &str| Level::from_name(&format!("{product}:repeatable-read"));
        assert_eq!(repeatable_read("pg"), Some(Level::SnapshotIsolation));
        assert_eq!(repeatable_read("mysql"), Some(Level::ReadCommitted));
        assert_eq!(repeatable_read("oracle"), None, "Oracle has no such level");
        let snapshots = Some(Level::SnapshotIsolation);
        let variables = "mariadb,wsrep_on=OFF,innodb_snapshot_isolation";
        assert_eq!(repeatable_read(&format!("{variables}=ON")), snapshots);
        assert_eq!(
            repeatable_read(&format!("{variables}=OFF")),
            repeatable_read("mariadb")
        );
        assert_eq!(repeatable_read(&format!("{variables}=maybe")), None);
        let of_cluster = Level::from_name("mariadb,wsrep_on=ON,innodb_snapshot_isolation=ON:serializable");
        assert_eq!(
            of_cluster,
            Some(Level::ReadCommitted),
            "read sets are not replicated"
        );
    }

    #[test]
    fn strict_serializability_implies_every_level_and_read_uncommitted_none() {
        for level in Level::ALL {
            assert!(Level::StrictSerializable.implies(level) && level.implies(Level::ReadUncommitted));
        }
        assert!(!Level::RepeatableRead.implies(Level::SnapshotIsolation));
        assert!(!Level::SnapshotIsolation.implies(Level::RepeatableRead));
        assert!(!Level::StrongSnapshotIsolation.implies(Level::RepeatableRead));
        assert!(Level::SessionSerializable.implies(Level::RepeatableRead));
        assert!(!Level::Serializable.implies(Level::SessionReadUncommitted));
        assert!(Level::SessionSnapshotIsolation.implies(Level::Causal));
        assert!(Level::Causal.implies(Level::ReadAtomic));
        assert!(Level::ReadAtomic.implies(Level::SessionReadCommitted));
        assert!(!Level::Serializable.implies(Level::ReadAtomic));
    }

    #[test]
    fn weakest_and_strongest_omit_implied_levels() {
        let broken = [
            Level::SnapshotIsolation,
            Level::StrongSnapshotIsolation,
            Level::RepeatableRead,
            Level::Serializable,
        ];
        assert_eq!(
            weakest(&broken),
            [Level::SnapshotIsolation, Level::RepeatableRead]
        );
        assert_eq!(
            strongest(&Level::ALL[..4]),
            [Level::StrongReadUncommitted, Level::ReadCommitted]
        );
    }
}
